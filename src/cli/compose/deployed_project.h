// The objects of a Compose project in a cluster.
//
// Threads: one at a time; the calls block.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "cli/compose/compose.h"
#include "cli/session.h"

namespace skiff::cli::compose {

// The namespace given with -n, or else the project's name.
std::string NamespaceOf(const Common& common, const Project& project);

// Sleeps. Returns false once SIGINT or SIGTERM has come; from the first call on, they do not end
// the process.
bool SleepUnlessInterrupted(absl::Duration duration);

class DeployedProject {
 public:
  // kAlreadyExists: the namespace has another project whose name gives the same DNS label.
  static absl::StatusOr<DeployedProject> Open(const Common& common, const Project& project);

  const std::string& name() const { return name_; }
  const std::string& name_space() const { return name_space_; }

  // The project's objects of one kind, of one service unless that is empty. Each has its `kind`.
  absl::StatusOr<std::vector<api::JsonValue>> List(const std::string& kind,
                                                   const std::string& service = "");
  // The same for the whole namespace.
  absl::StatusOr<std::vector<api::JsonValue>> ListAll(const std::string& kind);
  bool Owns(const api::JsonValue& object) const;
  // Waits until the services that `matches` have no pods.
  absl::Status AwaitNoPods(absl::FunctionRef<bool(const std::string& service)> matches,
                           absl::Duration timeout);
  // Whether the cluster runs with `--disable network-policy`. False if the user may not know.
  bool DisablesNetworkPolicy();
  absl::Status CreateNamespace();
  // Server-side apply. kAlreadyExists: an object of that name is not the project's.
  absl::Status Apply(api::JsonValue object);
  // Records the names of the project and of its volume on a claim from an earlier version.
  absl::Status RecordNames(const api::JsonValue& claim, const std::string& volume);
  absl::Status Delete(const api::JsonValue& object);
  // Waits until `obstacle` returns "". After `timeout`, the error has its last text.
  static absl::Status Await(absl::Duration timeout,
                            absl::FunctionRef<absl::StatusOr<std::string>()> obstacle);

  // Prints the log lines that earlier calls have not, each after its service's name.
  absl::Status PrintNewLogs(const std::set<std::string>& services, int64_t tail);

 private:
  struct LogPosition {
    absl::Time time = absl::InfinitePast();
    int lines = 0;         // How many lines with this time were printed.
    std::string restarts;  // The container's count when they were.
  };
  DeployedProject(Session session, const Project& project, std::string name_space);
  absl::Status CheckProjectName();
  absl::StatusOr<std::string> PathOf(const std::string& kind, const std::string& name = "");
  absl::StatusOr<std::vector<api::JsonValue>> Select(const std::string& kind,
                                                     const std::string& selector);

  Session session_;
  std::string name_;
  std::string own_name_;  // Before it was made a DNS label.
  std::string name_space_;
  std::map<std::string, LogPosition> logs_;  // By pod.
};

inline constexpr const char* kWorkloadKinds[] = {"Deployment", "DaemonSet", "Job"};

const std::string& NameOf(const api::JsonValue& object);
const std::string& ServiceOf(const api::JsonValue& object);
const api::JsonValue& AnnotationsOf(const api::JsonValue& object);
// Null unless the object is a workload.
const api::JsonValue& TemplateOf(const api::JsonValue& workload);

// The state of the container of a service's pod.
struct ContainerState {
  enum class Phase : uint8_t { kWaiting, kRunning, kExited, kStopping };
  Phase phase = Phase::kWaiting;
  std::string reason;  // Why it is waiting, if that is known.
  std::string message;
  std::string exit_code;
  bool has_health_check = false;
  bool healthy = false;  // It is running, and passes its health check if it has one.
};
ContainerState StateOf(const api::JsonValue& pod);
// "running", "running (healthy)", "exited (1)", "waiting (ErrImagePull: ...)" and so on.
std::string DisplayText(const ContainerState& state);

}  // namespace skiff::cli::compose
