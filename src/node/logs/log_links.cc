#include "node/logs/log_links.h"

#include <unistd.h>

#include <climits>
#include <filesystem>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/containers.h"
#include "base/list_directory.h"
#include "base/paths.h"
#include "base/status.h"
#include "node/volumes/host_paths.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kLogLinkDelay = absl::Milliseconds(50);
constexpr absl::Duration kLogLinkRetry = absl::Seconds(5);
constexpr char kPodLinkPrefix[] = "pods/";

// Shortens the pod's name where the file name would be too long. The UID or ID keeps it unique.
std::string LogLinkName(absl::string_view before, absl::string_view pod, absl::string_view after) {
  return absl::StrCat(before, pod.substr(0, NAME_MAX - before.size() - after.size()), after);
}

absl::Status WriteLogLink(const std::string& path, const std::string& target) {
  if (target.empty()) {
    return unlink(path.c_str()) == 0 || errno == ENOENT ? absl::OkStatus()
                                                        : ErrnoStatus(errno, path);
  }
  if (symlink(target.c_str(), path.c_str()) == 0) return absl::OkStatus();
  std::error_code error;
  if (errno == ENOENT) {  // Somebody has cleaned /var/log.
    CreateOwnedDirectories(std::filesystem::path(path).parent_path(), error);
  } else if (std::filesystem::read_symlink(path, error) == target) {
    return absl::OkStatus();
  }
  std::filesystem::remove(path, error);  // An older link, or an empty directory.
  return symlink(target.c_str(), path.c_str()) == 0 ? absl::OkStatus() : ErrnoStatus(errno, path);
}

// Removes the links to pods' logs that are not `wanted`, and then the container links that dangle.
void RemoveStaleLogLinks(const std::string& dir, const std::map<std::string, std::string>& wanted) {
  std::error_code error;
  for (const char* const part : {kPodLinkPrefix, "containers/"}) {
    for (const std::string& name : ListDirectory(absl::StrCat(dir, "/", part))) {
      const std::string path = absl::StrCat(dir, "/", part, name);
      if (wanted.contains(part + name) || !std::filesystem::is_symlink(path, error)) continue;
      if (absl::string_view(part) == kPodLinkPrefix || access(path.c_str(), F_OK) != 0) {
        unlink(path.c_str());
      }
    }
  }
}

absl::Status WriteLogLinks(HostPaths& paths, const std::map<std::string, std::string>& links,
                           bool complete) {
  if (links.empty() && !paths.log_dir()) return absl::OkStatus();
  SKIFF_ASSIGN_OR_RETURN(const std::string dir, paths.UseLogDir());
  // A private directory has the standard path only in pods, so its links are relative.
  const std::string root = dir + "/pods" == kPodLogsDir ? dir : "..";
  absl::Status result;
  // In reverse, pods/ comes first: a shipper that is notified of a container's link can open it.
  for (auto link = links.rbegin(); link != links.rend(); ++link) {
    const bool is_container = absl::StartsWith(link->second, kPodLinkPrefix);
    result.Update(
        WriteLogLink(absl::StrCat(dir, "/", link->first),
                     is_container ? absl::StrCat(root, "/", link->second) : link->second));
  }
  if (complete) RemoveStaleLogLinks(dir, links);
  return result;
}

}  // namespace

void LogLinks::Start() {
  HostPaths* const paths = node_.options.host_paths.get();
  if (paths == nullptr || std::exchange(started_, true)) return;
  if (paths->prefers_standard()) return PublishAll();
  paths->OnLogDirUsed([this, loop = node_.loop, alive = node_.alive] {
    loop->Post([this, alive] {
      if (*alive) PublishAll();
    });
  });
}

void LogLinks::PublishAll() {
  active_ = complete_ = true;
  published_.clear();
  pending_.clear();
  for (const auto& [uid, pod] : node_.pods) Update(uid, *pod);
  ScheduleWrite();
}

void LogLinks::Update(const std::string& uid, const PodRecord& pod) {
  if (!active_) return;
  if (pod.removed) {
    const auto entry = published_.extract(uid);
    if (entry.empty()) return;
    pending_[kPodLinkPrefix + entry.mapped().name].clear();
    for (const auto& [path, link] : entry.mapped().containers) pending_[path].clear();
    return ScheduleWrite();
  }
  if (pod.object == nullptr || !pod.state || !pod.runtime->HasShims()) return;
  const auto& typed = pod.object->As<corev1::Pod>();
  PodLinks& links = published_[uid];
  if (links.name.empty()) {
    links.name =
        LogLinkName(typed.metadata().namespace_() + "_", typed.metadata().name(), "_" + uid);
    pending_[kPodLinkPrefix + links.name] = node_.workers.PlacesOf(uid, pod).log_dir;
  }
  for (const runtime::ContainerState& state : pod.state->containers) {
    AddContainer(pod, {state.name, state.attempt}, state.id, &links);
    const corev1::ContainerStatus* status = api::FindContainerStatus(typed, state.name);
    if (status != nullptr && status->container_id() == state.id && state.attempt > 0) {
      const std::string& last = status->last_state().terminated().container_id();
      if (last != state.id) AddContainer(pod, {state.name, state.attempt - 1}, last, &links);
    }
    // The runtime keeps the logs of the last two attempts.
    std::erase_if(links.containers, [&](const auto& entry) {
      const bool old =
          entry.second.container == state.name && entry.second.attempt < state.attempt - 1;
      if (old) pending_[entry.first].clear();
      return old;
    });
  }
  ScheduleWrite();
}

void LogLinks::AddContainer(const PodRecord& pod, const ContainerLink& link, absl::string_view id,
                            PodLinks* links) {
  if (id.empty()) return;
  const metav1::ObjectMeta& meta = pod.object->meta();
  const std::string path = LogLinkName("", meta.name(),
                                       absl::StrCat("_", meta.namespace_(), "_", link.container,
                                                    "-", id.substr(id.rfind('/') + 1), ".log"))
                               .insert(0, "containers/");
  if (!links->containers.emplace(path, link).second) return;
  pending_[path] =
      absl::StrCat(kPodLinkPrefix, links->name, "/", link.container, "/", link.attempt, ".log");
}

void LogLinks::ScheduleWrite() {
  if ((pending_.empty() && !complete_) || std::exchange(writing_, true)) return;
  node_.loop->PostAfter(failing_ ? kLogLinkRetry : kLogLinkDelay, [this, alive = node_.alive] {
    if (*alive && node_.running) Write();
  });
}

void LogLinks::Write() {
  pool_->Run([this, alive = node_.alive, loop = node_.loop, paths = node_.options.host_paths,
              links = std::exchange(pending_, {}), complete = std::exchange(complete_, false)] {
    loop->Post([this, alive, status = WriteLogLinks(*paths, links, complete)] {
      if (*alive) OnWritten(status);
    });
  });
}

void LogLinks::OnWritten(const absl::Status& status) {
  writing_ = false;
  const bool was_failing = std::exchange(failing_, !status.ok());
  if (status.ok()) return ScheduleWrite();
  if (!was_failing) {
    node_.logger.Warning("cannot publish container logs for log shippers, and will try again: %s",
                         status.message());
  }
  PublishAll();
}

}  // namespace skiff::node
