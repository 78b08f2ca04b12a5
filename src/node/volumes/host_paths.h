// The directories at which add-ons expect a kubelet: /var/lib/kubelet, /var/log/pods and
// /var/log/containers. A node uses these standard paths if it may and no other node or kubelet has
// them, and otherwise private directories in its state directory. It chooses, and creates them, at
// their first use, and finds the same ones after a restart.
//
// Threads: any. The constructor, Use* and Resolve block on the disk.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/log.h"
#include "base/mutex.h"

namespace skiff::node {

// The standard paths, which pods and plugins use on every node.
inline constexpr char kKubeletDir[] = "/var/lib/kubelet";
inline constexpr char kPodLogsDir[] = "/var/log/pods";
inline constexpr char kContainerLogsDir[] = "/var/log/containers";

class HostPaths {
 public:
  // `standard`: this is the only node of a server or a worker, and so may use the standard paths.
  // It still does not without root, or with SKIFF_HOST_PATHS=private in the environment.
  HostPaths(std::string state_dir, bool standard, Logger logger);

  // Returns the node's real /var/lib/kubelet. The first call creates it, with the subdirectories
  // device-plugins, plugins, plugins_registry and pods.
  absl::StatusOr<std::string> UseKubeletDir();
  // Returns that directory, or nothing if it has never been used.
  std::optional<std::string> kubelet_dir() const;
  // Calls `used` once: now if kubelet_dir() is set, and otherwise on the thread that first uses the
  // directory, which is before the first container that mounts a part of it starts.
  void OnKubeletDirUsed(std::function<void()> used);

  // The same for the directory that holds the node's real `pods` and `containers`.
  absl::StatusOr<std::string> UseLogDir();
  std::optional<std::string> log_dir() const;
  void OnLogDirUsed(std::function<void()> used);
  // Whether programs on the host may look for the node's logs, so that any pod is a use.
  bool prefers_standard() const { return standard_; }

  // Returns the real path for a path that a pod or a plugin names. A path in one of the three
  // directories is a use of that directory; any other is returned as it is.
  absl::StatusOr<std::string> Resolve(const std::string& path);

  const std::string& state_dir() const { return state_dir_; }

 private:
  struct Directory {
    std::optional<std::string> path;
    std::vector<std::function<void()>> listeners;
  };
  struct Layout;
  absl::StatusOr<std::string> Use(const Layout& layout, Directory* directory);
  void Listen(Directory* directory, std::function<void()> used);

  const std::string state_dir_;
  const bool standard_;
  const Logger logger_;
  mutable Mutex mutex_;  // Guards the two directories.
  Directory kubelet_;
  Directory logs_;
};

// Whether `path` is `dir` or lies below it. Both are absolute and normalized.
bool IsPathWithin(absl::string_view path, absl::string_view dir);
// Removes ".", "..", and repeated and trailing slashes.
std::string NormalizedPath(const std::string& path);

// Whether Kubernetes' own kubelet has files on this machine.
bool MachineHasKubelet();

// Returns the kubelet directories in which the node may have files. They need not exist.
std::vector<std::string> KubeletDirsOf(const std::string& state_dir);

// Unmounts what drivers have mounted in the kubelet directory of a node whose pods have stopped.
absl::Status DetachPluginMounts(const std::string& state_dir);
// Does that, gives up the standard paths that the node has, and removes its links to logs and its
// emptyDirs there.
absl::Status ReleaseHostPaths(const std::string& state_dir);

}  // namespace skiff::node
