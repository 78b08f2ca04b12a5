#include "runtime/rootless/mount_flags.h"

#include <sys/mount.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/read_file.h"
#include "base/replace_file.h"
#include "base/status.h"

namespace skiff::runtime {
namespace {

// No volume has such a name.
std::string MountFlagsFile(const std::string& dir) { return dir + "..mount-flags"; }

}  // namespace

absl::Status RecordMountFlags(const std::string& dir, unsigned long flags) {
  return ReplacePrivateFile(MountFlagsFile(dir), absl::StrCat(flags));
}

absl::Status AddRecordedMountFlags(const std::string& dir, Script* script) {
  const std::string path = MountFlagsFile(dir);
  if (access(path.c_str(), F_OK) != 0) return absl::OkStatus();
  uint64_t flags = 0;
  struct statvfs present {};
  if (!absl::SimpleAtoi(ReadFileContents(path).value_or(""), &flags) ||
      statvfs(dir.c_str(), &present) != 0) {
    return absl::InternalError(absl::StrCat("cannot read the mount flags of ", dir));
  }
  // A user namespace may not clear the flags of a mount that it has inherited.
  if ((present.f_flag & ST_NOEXEC) != 0) flags |= MS_NOEXEC;
  flags = (flags & MS_NOEXEC) | MS_NOSUID | MS_NODEV | MS_BIND | MS_REMOUNT;
  script->Step({"mount", dir, dir, "", absl::StrCat(MS_BIND), ""});
  script->Step({"mount", dir, dir, "", absl::StrCat(flags), ""});
  return absl::OkStatus();
}

}  // namespace skiff::runtime
