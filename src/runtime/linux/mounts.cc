#include "runtime/linux/mounts.h"

#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "runtime/linux/records.h"

namespace skiff::runtime {
namespace {

constexpr char kShmPath[] = "/dev/shm";

const Mount& MountOf(const Mount& mount) { return mount; }
const Mount& MountOf(const PlannedMount& planned) { return planned.mount; }

template <typename T>
void SortByDepth(std::vector<T>* mounts) {
  std::multimap<int64_t, T> by_depth;  // Equal keys keep their order.
  for (T& each : *mounts) {
    const std::string target = CleanMountPath(MountOf(each).target);
    const int64_t depth = target == "/" ? 0 : std::count(target.begin(), target.end(), '/');
    by_depth.emplace(depth, std::move(each));
  }
  mounts->clear();
  for (auto& entry : by_depth) mounts->push_back(std::move(entry.second));
}

absl::Status MakeVolumeDirectory(const std::string& path) {
  std::error_code error;
  std::filesystem::create_directories(path, error);
  if (error) return ErrnoStatus(error.value(), path);
  return chmod(path.c_str(), 0755) == 0 ? absl::OkStatus() : ErrnoStatus(errno, path);
}

// Returns whether `target` lies in a read-only mount that has no mount point for it.
bool LacksMountPoint(const std::vector<PlannedMount>& mounts, const std::string& target) {
  const Mount* parent = nullptr;
  for (const PlannedMount& each : mounts) {
    if (!absl::StartsWith(target, each.mount.target + "/")) continue;
    if (parent == nullptr || each.mount.target.size() > parent->target.size()) parent = &each.mount;
  }
  return parent != nullptr && parent->read_only &&
         access((parent->source + target.substr(parent->target.size())).c_str(), F_OK) != 0;
}

void AddDevicesBelow(const std::string& dir, Script* script) {
  // The container has its own of these, or they belong to the host's container manager.
  constexpr absl::string_view kSkipped[] = {"console", "fd",   "mqueue",      "pts",
                                            "shm",     ".lxc", ".lxd-mounts", ".udev"};
  std::error_code error;
  for (std::filesystem::directory_iterator it(dir, error), end; !error && it != end;
       it.increment(error)) {
    const std::string path = it->path();
    const std::string name = it->path().filename();
    struct stat info;
    if (std::find(std::begin(kSkipped), std::end(kSkipped), name) != std::end(kSkipped) ||
        lstat(path.c_str(), &info) != 0) {
      continue;
    }
    if (S_ISDIR(info.st_mode)) AddDevicesBelow(path, script);
    if (!S_ISCHR(info.st_mode) && !S_ISBLK(info.st_mode)) continue;
    script->Step({"node", path, absl::StrCat(info.st_mode), absl::StrCat(info.st_rdev),
                  absl::StrCat(info.st_uid), absl::StrCat(info.st_gid)});
  }
}

}  // namespace

std::string CleanMountPath(const std::string& path) {
  std::string clean = (std::filesystem::path("/") / path).lexically_normal();
  while (clean.size() > 1 && clean.back() == '/') clean.pop_back();
  return clean;
}

void SortMounts(std::vector<Mount>* mounts) { SortByDepth(mounts); }

absl::StatusOr<std::vector<PlannedMount>> PlanMounts(const PodSpec& pod,
                                                     const ContainerSpec& container,
                                                     const Image& image, const std::string& dir,
                                                     bool with_defaults) {
  std::vector<PlannedMount> out;
  std::set<std::string> taken = {"/"};
  for (Mount mount : container.mounts) {
    mount.target = CleanMountPath(mount.target);
    taken.insert(mount.target);
    out.push_back({PlannedMount::Kind::kPlain, std::move(mount)});
  }
  if (with_defaults && taken.insert(kShmPath).second && !LacksMountPoint(out, kShmPath)) {
    if (!pod.host_ipc) {
      out.push_back({PlannedMount::Kind::kPodShm, {"", kShmPath}});
    } else if (access(kShmPath, F_OK) == 0) {
      out.push_back({PlannedMount::Kind::kPlain, {kShmPath, kShmPath}});
    }
  }
  for (const std::string& volume : image.volumes) {
    const std::string target = CleanMountPath(volume);
    if (!with_defaults || !taken.insert(target).second || LacksMountPoint(out, target)) continue;
    const std::string source = absl::StrCat(dir, "/volumes/", out.size());
    SKIFF_RETURN_IF_ERROR(MakeVolumeDirectory(source));
    out.push_back({PlannedMount::Kind::kImageVolume, {source, target}});
  }
  SortByDepth(&out);
  return out;
}

void OpenSharedMountSources(const std::vector<PlannedMount>& mounts, Script* script) {
  for (size_t i = 0; i < mounts.size(); ++i) {
    if (!mounts[i].mount.propagate_to_host) continue;
    script->Step({"tree", absl::StrCat(i), mounts[i].mount.source, "1"});
  }
}

void OpenMountSources(const std::vector<PlannedMount>& mounts, Script* script) {
  for (size_t i = 0; i < mounts.size(); ++i) {
    if (mounts[i].kind == PlannedMount::Kind::kPodShm) {
      script->Step({"pod-shm", absl::StrCat(i)});
    } else if (!mounts[i].mount.source.empty() && !mounts[i].mount.propagate_to_host) {
      script->Step({"tree", absl::StrCat(i), mounts[i].mount.source, "1"});
    }
  }
}

void FillImageVolumes(const std::vector<PlannedMount>& mounts, bool keep, Script* script) {
  for (size_t i = 0; i < mounts.size(); ++i) {
    if (mounts[i].kind != PlannedMount::Kind::kImageVolume) continue;
    script->Step({"image-volume", absl::StrCat(i, keep ? ",keep" : ""), mounts[i].mount.target});
  }
}

void AttachMounts(const std::vector<PlannedMount>& mounts, Script* script) {
  for (size_t i = 0; i < mounts.size(); ++i) {
    const Mount& mount = mounts[i].mount;
    if (mounts[i].kind == PlannedMount::Kind::kPlain && mount.source.empty()) {
      const std::string size = mount.size_bytes > 0 ? absl::StrCat(",size=", mount.size_bytes) : "";
      const int flags = MS_NOSUID | MS_NODEV | (mount.no_exec ? MS_NOEXEC : 0);
      script->Step({"mount", "tmpfs", mount.target, "tmpfs", absl::StrCat(flags),
                    absl::StrCat("mode=1777", size, mount.tmpfs_data)});
    } else {
      const char* const one_way = mount.propagate_from_host ? "1" : "0";
      script->Step({"attach", absl::StrCat(i), mount.target, mount.read_only ? "1" : "0",
                    mount.propagate_to_host ? "2" : one_way});
    }
  }
}

void AddHostDevices(Script* script) { AddDevicesBelow("/dev", script); }

absl::Status WriteInlineFiles(const std::string& dir, std::vector<Mount>* mounts) {
  int count = 0;
  for (Mount& mount : *mounts) {
    if (!mount.content) continue;
    mount.source = absl::StrCat(dir, "/file-", count++);
    SKIFF_RETURN_IF_ERROR(WriteNewRecord(mount.source, *mount.content));
    if (chmod(mount.source.c_str(), 0644) != 0) return ErrnoStatus(errno, mount.source);
  }
  return absl::OkStatus();
}

}  // namespace skiff::runtime
