#include "network/egress/rule_records.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/list_directory.h"
#include "base/pending_file.h"
#include "base/read_file.h"
#include "base/status.h"

namespace skiff::network::egress {

bool RuleRecords::Exists() const { return access(dir_.c_str(), F_OK) == 0 || errno != ENOENT; }

absl::Status RuleRecords::Create() const {
  if (mkdir(dir_.c_str(), 0700) == 0 || errno == EEXIST) return absl::OkStatus();
  return ErrnoStatus(errno, dir_);
}

void RuleRecords::RemoveIfEmpty() const { rmdir(dir_.c_str()); }

absl::StatusOr<std::map<std::string, api::EgressRules>> RuleRecords::Read() const {
  std::map<std::string, api::EgressRules> out;
  absl::Status listed;
  for (const std::string& name : ListDirectory(dir_, &listed)) {
    if (absl::StrContains(name, '.')) {
      Remove(name);  // It was never completed.
      continue;
    }
    SKIFF_ASSIGN_OR_RETURN(const std::string text, ReadFileContents(absl::StrCat(dir_, "/", name)));
    out[name] = api::EgressRules::Parse(text).value_or(api::EgressRules());
  }
  SKIFF_RETURN_IF_ERROR(listed);
  return out;
}

absl::Status RuleRecords::Write(const std::string& uid, const api::EgressRules& rules) const {
  const std::string path = absl::StrCat(dir_, "/", uid);
  absl::Status written = ReplaceFileContents(path, rules.ToString(), FileSync::kNone);
  if (written.ok()) return written;
  const UniqueFd empty(open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  return empty.valid() ? absl::OkStatus() : written;
}

void RuleRecords::Remove(const std::string& uid) const {
  unlink(absl::StrCat(dir_, "/", uid).c_str());
}

}  // namespace skiff::network::egress
