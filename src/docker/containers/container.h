// A Docker container, as read from its pod. The pod lives from create to remove, and its
// annotations hold the record.
//
// Threads: a snapshot is immutable, and any thread may read it.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "api/json_value.h"
#include "api/object.h"
#include "api/types.h"

namespace skiff::docker {

// The name of the pod's one container.
inline constexpr char kMainContainer[] = "main";
// On every such pod, with the first 32 digits of the container's ID.
inline constexpr char kContainerLabel[] = "docker.skiff.dev/container";

enum class ContainerStatus { kCreated, kRunning, kPaused, kRestarting, kExited, kRemoving, kDead };

// "created", "running" and so on.
absl::string_view NameOf(ContainerStatus status);

// What a create request has fixed, and rename and update change.
struct ContainerRecord {
  std::string id;    // 64 hexadecimal digits.
  std::string name;  // Without the leading slash.
  absl::Time created;
  std::string image_id;   // "sha256:..."
  api::JsonValue config;  // The API's Config, merged with the image's.
  api::JsonValue host_config;
  api::JsonValue networking_config;           // As in the request; an empty object if it had none.
  std::map<std::string, std::string> labels;  // Config.Labels
  bool tty = false;
  bool open_stdin = false;
  bool stdin_once = false;
  bool auto_remove = false;
};

struct HealthResult {
  absl::Time start;
  absl::Time end;
  int exit_code = 0;
  std::string output;
};

struct Health {
  std::string status = "starting";  // Or "healthy", or "unhealthy".
  int failing_streak = 0;
  std::vector<HealthResult> log;  // The last five.
};

struct Container : ContainerRecord {
  api::ObjectPtr object;  // The pod; null in ContainerHooks::Configure.
  ContainerStatus status = ContainerStatus::kCreated;
  // How many runs have begun and ended. A start that failed counts as both. Run N is the attempt
  // N - 1 of the pod's container.
  int runs_started = 0;
  int runs_ended = 0;
  int exit_code = 0;  // Of the last run that ended.
  bool oom_killed = false;
  std::string error;  // Why the last start failed, or why the container is dead.
  int64_t pid = 0;    // On its node, while it runs.
  absl::Time started_at = absl::InfinitePast();  // By the node's clock.
  absl::Time finished_at = absl::InfinitePast();
  int restart_count = 0;  // Restarts by its policy since the last start request.
  std::optional<Health> health;
  bool removed = false;  // Only in the last snapshot, which Await and AfterRemove get.

  const corev1::Pod& pod() const { return object->As<corev1::Pod>(); }
  const std::string& pod_name() const { return object->meta().name(); }
  // Whether its process exists, paused or not.
  bool running() const { return runs_started > runs_ended; }
  bool paused() const { return status == ContainerStatus::kPaused; }
};
using ContainerPtr = std::shared_ptr<const Container>;

}  // namespace skiff::docker
