#include "runtime/linux/cgroup_mounts.h"

#include <map>
#include <tuple>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"

namespace skiff::runtime {
namespace {

struct MountInfoLine {
  absl::string_view id;
  absl::string_view parent;
  absl::string_view device;  // The same for all mounts of one hierarchy.
  absl::string_view root;
  absl::string_view path;
  absl::string_view type;
  absl::string_view options;
  bool writable = false;
};

std::vector<MountInfoLine> ParseMountInfo(absl::string_view text) {
  std::vector<MountInfoLine> out;
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    const std::pair<absl::string_view, absl::string_view> sides =
        absl::StrSplit(line, absl::MaxSplits(" - ", 1));
    const std::vector<absl::string_view> mount = absl::StrSplit(sides.first, ' ');
    const std::vector<absl::string_view> system = absl::StrSplit(sides.second, ' ');
    if (mount.size() < 6 || system.size() < 3) continue;
    out.push_back({mount[0], mount[1], mount[2], mount[3], mount[4], system[0], system[2],
                   absl::StartsWith(mount[5], "rw")});
  }
  return out;
}

// A mount is hidden by a child on its own mount point, by a sibling on a directory above it, or
// because its parent is hidden.
bool IsHiddenMount(const MountInfoLine& mount, const std::vector<MountInfoLine>& all) {
  const MountInfoLine* below = nullptr;
  const MountInfoLine* current = &mount;
  for (size_t depth = 0; current != nullptr && current->path != "/" && depth < all.size();
       ++depth) {
    const MountInfoLine* parent = nullptr;
    for (const MountInfoLine& other : all) {
      if (&other == current || &other == below) continue;
      if (other.id == current->parent) parent = &other;
      if (other.parent == current->id && other.path == current->path) return true;
      if (other.parent == current->parent &&
          absl::StartsWith(current->path, absl::StrCat(other.path, "/"))) {
        return true;
      }
    }
    below = std::exchange(current, parent);
  }
  return false;
}

auto MountPreference(const MountInfoLine& mount) {
  return std::tuple(mount.writable, mount.root == "/",
                    absl::StartsWith(mount.path, "/sys/fs/cgroup"));
}

}  // namespace

std::vector<CgroupMount> ChooseCgroupMounts(absl::string_view mountinfo) {
  const std::vector<MountInfoLine> all = ParseMountInfo(mountinfo);
  std::map<absl::string_view, const MountInfoLine*> chosen;  // By device.
  for (const MountInfoLine& mount : all) {
    if ((mount.type != "cgroup" && mount.type != "cgroup2") || IsHiddenMount(mount, all)) continue;
    const MountInfoLine*& best = chosen[mount.device];
    if (best == nullptr || MountPreference(mount) > MountPreference(*best)) best = &mount;
  }
  std::vector<CgroupMount> out;
  for (const auto& [device, mount] : chosen) {
    out.push_back(
        {absl::StrReplaceAll(mount->path,
                             {{"\\040", " "}, {"\\011", "\t"}, {"\\012", "\n"}, {"\\134", "\\"}}),
         mount->type == "cgroup2", absl::StrSplit(mount->options, ',')});
  }
  return out;
}

}  // namespace skiff::runtime
