#include "runtime/rootless/id_mapping.h"

#include <fcntl.h>
#include <pwd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <optional>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/mutex.h"
#include "base/socket_pair.h"
#include "base/status.h"
#include "base/user_namespace.h"
#include "runtime/linux/head_process.h"
#include "runtime/linux/records.h"

namespace skiff::runtime {
namespace {

// Set while AsFileOwner runs its work.
thread_local const UserNamespace* file_owner_namespace = nullptr;

struct SubordinateRange {
  int64_t first = 0;
  int64_t count = 0;
};

// The user's name, or the number if there is none.
std::string LoginName() {
  passwd entry{};
  passwd* found = nullptr;
  char buffer[4096];
  getpwuid_r(geteuid(), &entry, buffer, sizeof buffer, &found);
  return found != nullptr ? found->pw_name : absl::StrCat(geteuid());
}

// The user's largest range in /etc/subuid or /etc/subgid.
SubordinateRange ReadSubordinateRange(const std::string& file) {
  SubordinateRange largest;
  const std::string text = ReadRecord(file);
  if (text.empty()) return largest;
  const std::string name = LoginName();
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    const std::vector<std::string> fields = absl::StrSplit(line, ':');
    SubordinateRange range;
    if (fields.size() == 3 && (fields[0] == name || fields[0] == absl::StrCat(geteuid())) &&
        absl::SimpleAtoi(fields[1], &range.first) && absl::SimpleAtoi(fields[2], &range.count) &&
        range.count > largest.count) {
      largest = range;
    }
  }
  return largest;
}

// `mapping` is what follows `userns` in head/userns.c.
absl::StatusOr<UniqueFd> CreateUserNamespace(const std::vector<std::string>& mapping) {
  SKIFF_ASSIGN_OR_RETURN(const UniqueFd shim, LoadHead());
  UniqueFd ours;
  UniqueFd theirs;
  SKIFF_RETURN_IF_ERROR(MakeSocketPair(&ours, &theirs));
  std::vector<std::string> words = {"skiff-head", "userns"};
  words.insert(words.end(), mapping.begin(), mapping.end());
  SKIFF_RETURN_IF_ERROR(RunHead(shim, words, theirs).status());
  theirs.Reset();
  HeadMessage answer = Hear(ours);
  if (answer.passed.valid()) return std::move(answer.passed);
  return absl::PermissionDeniedError(absl::StripAsciiWhitespace(answer.text));
}

absl::StatusOr<UserNamespace> CreateWithBestMapping() {
  const SubordinateRange users = ReadSubordinateRange("/etc/subuid");
  const SubordinateRange groups = ReadSubordinateRange("/etc/subgid");
  if (const int64_t count = std::min(users.count, groups.count); count > 0) {
    // This fails without newuidmap, or where no_new_privs disables its set-user-ID bit.
    auto wide = CreateUserNamespace({FindProgram("newuidmap"), absl::StrCat(users.first),
                                     FindProgram("newgidmap"), absl::StrCat(groups.first),
                                     absl::StrCat(count)});
    if (wide.ok()) return UserNamespace{*std::move(wide), count + 1};
  }
  SKIFF_ASSIGN_OR_RETURN(UniqueFd single, CreateUserNamespace({}));
  return UserNamespace{std::move(single), 1};
}

}  // namespace

absl::StatusOr<std::shared_ptr<const UserNamespace>> OpenUserNamespace() {
  struct Held {
    Mutex mutex;
    std::weak_ptr<const UserNamespace> space ABSL_GUARDED_BY(mutex);
  };
  static Held* const held = new Held;
  MutexLock lock(&held->mutex);
  if (auto space = held->space.lock()) return space;
  SKIFF_ASSIGN_OR_RETURN(UserNamespace created, CreateWithBestMapping());
  auto space = std::make_shared<const UserNamespace>(std::move(created));
  held->space = space;
  return space;
}

absl::StatusOr<std::shared_ptr<const UserNamespace>> UserNamespaceOf(int64_t pid) {
  const std::string dir = absl::StrCat("/proc/", pid);
  UserNamespace space{UniqueFd(open((dir + "/ns/user").c_str(), O_RDONLY | O_CLOEXEC)), 0};
  if (!space.fd.valid()) return ErrnoStatus(errno, dir + "/ns/user");
  const std::vector<std::string> words =
      absl::StrSplit(ReadRecord(dir + "/uid_map"), absl::ByAnyChar(" \n"), absl::SkipEmpty());
  for (size_t i = 2; i < words.size(); i += 3) {
    if (int64_t count = 0; absl::SimpleAtoi(words[i], &count)) space.ids += count;
  }
  return std::make_shared<const UserNamespace>(std::move(space));
}

std::string UserNamespaceRemedy() {
  constexpr const char* kSwitches[][3] = {
      {"kernel/apparmor_restrict_unprivileged_userns", "1\n",
       "kernel.apparmor_restrict_unprivileged_userns=0"},
      {"kernel/unprivileged_userns_clone", "0\n", "kernel.unprivileged_userns_clone=1"},
      {"user/max_user_namespaces", "0\n", "user.max_user_namespaces=15000"}};
  for (const auto& [file, forbidding, setting] : kSwitches) {
    if (ReadRecord(absl::StrCat("/proc/sys/", file)) == forbidding) {
      return absl::StrCat("sudo sysctl ", setting);
    }
  }
  return "allow unshare(2) in the seccomp and AppArmor profiles that confine this process";
}

std::string SubordinateIdsRemedy() {
  return absl::StrCat(
      "install newuidmap (sudo apt install uidmap) and give the user a range in /etc/subuid and "
      "/etc/subgid (sudo usermod --add-subuids 100000-165535 --add-subgids 100000-165535 ",
      LoginName(), ")");
}

absl::Status AsFileOwner(absl::FunctionRef<absl::Status()> work) {
  if (!Rootless() || InUserNamespace()) return work();
  const auto space = OpenUserNamespace();
  if (!space.ok()) return work();  // No container can run, and the user owns every file.
  file_owner_namespace = space->get();
  absl::Status result = RunInNamespace((*space)->fd.get(), -1, -1, work);
  file_owner_namespace = nullptr;
  return result;
}

uint32_t MappedId(int64_t id) {
  if (!Rootless()) return static_cast<uint32_t>(id);
  if (file_owner_namespace == nullptr) return static_cast<uint32_t>(-1);  // chown(2): no change.
  return id < file_owner_namespace->ids ? static_cast<uint32_t>(id) : 0;
}

std::string OverlayXattr(const char* name) {
  return absl::StrCat(Rootless() ? "user" : "trusted", ".overlay.", name);
}

std::string FindProgram(const std::string& name) {
  const char* const path = std::getenv("PATH");
  const std::string dirs = absl::StrCat(path != nullptr ? path : "", ":/usr/bin:/bin");
  for (const absl::string_view dir : absl::StrSplit(dirs, ':', absl::SkipEmpty())) {
    std::string file = absl::StrCat(dir, "/", name);
    if (dir.front() == '/' && access(file.c_str(), X_OK) == 0) return file;
  }
  return "";
}

}  // namespace skiff::runtime
