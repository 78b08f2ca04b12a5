#include "runtime/linux/user.h"

#include <algorithm>
#include <limits>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "runtime/image/layer_stack.h"

namespace skiff::runtime {
namespace {

constexpr size_t kMaxFile = 1 << 20;

// The line of a colon-separated table whose field `column` is `value`.
std::vector<std::string> Row(const std::string& table, size_t column, absl::string_view value) {
  for (const absl::string_view line : absl::StrSplit(table, '\n')) {
    std::vector<std::string> fields = absl::StrSplit(line, ':');
    if (fields.size() > column && fields.size() >= 3 && fields[column] == value) return fields;
  }
  return {};
}

absl::Status NoSuch(absl::string_view what, absl::string_view name) {
  return absl::FailedPreconditionError(
      absl::StrCat("unable to find ", what, " ", name, ": no matching entries in the image"));
}

void AddOnce(int64_t group, std::vector<int64_t>* groups) {
  if (std::find(groups->begin(), groups->end(), group) == groups->end()) groups->push_back(group);
}

// The groups of /etc/group whose member lists name the user.
void AddMemberships(const std::string& table, const std::string& name,
                    std::vector<int64_t>* groups) {
  for (const absl::string_view line : absl::StrSplit(table, '\n')) {
    const std::vector<std::string> fields = absl::StrSplit(line, ':');
    int64_t gid = 0;
    if (fields.size() < 4 || !absl::SimpleAtoi(fields[2], &gid)) continue;
    for (const absl::string_view member : absl::StrSplit(fields[3], ',')) {
      if (member == name) AddOnce(gid, groups);
    }
  }
}

}  // namespace

absl::StatusOr<User> ResolveUser(const ContainerSpec& container, const Image& image) {
  return ResolveUser(container, image.user,
                     ReadLayeredFile(image.layer_dirs, "etc/passwd", kMaxFile),
                     ReadLayeredFile(image.layer_dirs, "etc/group", kMaxFile));
}

absl::StatusOr<User> ResolveUser(const ContainerSpec& container, const std::string& image_user,
                                 const std::string& passwd, const std::string& group) {
  const std::pair<std::string, std::string> written =
      absl::StrSplit(image_user, absl::MaxSplits(':', 1));
  User user;
  std::vector<std::string> row;
  if (container.uid) {
    user.uid = *container.uid;
    row = Row(passwd, 2, absl::StrCat(user.uid));
  } else if (!written.first.empty() && !absl::SimpleAtoi(written.first, &user.uid)) {
    row = Row(passwd, 0, written.first);
    if (row.empty() || !absl::SimpleAtoi(row[2], &user.uid)) return NoSuch("user", written.first);
    if (container.run_as_non_root) {
      return absl::InvalidArgumentError(
          absl::StrCat("container has runAsNonRoot and image has non-numeric user (", written.first,
                       "), cannot verify user is non-root: set runAsUser"));
    }
  } else {
    row = Row(passwd, 2, absl::StrCat(user.uid));
  }
  if (row.size() > 3 && !absl::SimpleAtoi(row[3], &user.gid)) user.gid = 0;
  if (row.size() > 5 && !row[5].empty()) user.home = row[5];
  if (container.gid) {
    user.gid = *container.gid;
  } else if (!container.uid && !written.second.empty() &&
             !absl::SimpleAtoi(written.second, &user.gid)) {
    const std::vector<std::string> found = Row(group, 0, written.second);
    if (found.empty() || !absl::SimpleAtoi(found[2], &user.gid)) {
      return NoSuch("group", written.second);
    }
  }
  if (container.run_as_non_root && user.uid == 0) {
    return absl::InvalidArgumentError(
        "container has runAsNonRoot and image will run as root: set runAsUser");
  }
  // Its own group, those that the image puts it into, and those that the pod adds.
  user.groups.push_back(user.gid);
  if (!row.empty() && !container.strict_groups) AddMemberships(group, row[0], &user.groups);
  for (const int64_t extra : container.supplemental_groups) AddOnce(extra, &user.groups);
  // The kernel would look at 32 bits of it, and see root in 4294967296 (CVE-2024-40635).
  constexpr int64_t kMost = std::numeric_limits<int32_t>::max();
  const auto is_wrong = [](int64_t id) { return id < 0 || id > kMost; };
  if (is_wrong(user.uid) || std::any_of(user.groups.begin(), user.groups.end(), is_wrong)) {
    return absl::InvalidArgumentError(
        absl::StrCat("user and group numbers must be from 0 to ", kMost));
  }
  return user;
}

}  // namespace skiff::runtime
