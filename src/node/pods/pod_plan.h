// What the node should do next for a pod, given what the API wants of it and what the runtime has
// of it. Pure: the same inputs give the same plan, and a plan that was carried out leads to the
// next.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "api/types.h"
#include "node/pods/pod_refusal.h"
#include "runtime/runtime.h"

namespace skiff::node {

// A container that could not be started, or that waits to be tried again.
struct StartFailure {
  int attempt = 0;
  bool terminal =
      false;           // It counts as an end with exit code 128 (StartError); else it is retried.
  std::string reason;  // "ErrImagePull", "CreateContainerConfigError", "CreateContainerError",
                       // "StartError"; empty: a volume cannot be made yet.
  std::string message;
  absl::Time at;
  int count = 1;
  std::string image = "";  // The image that is unavailable: the container's, or a volume's.
};

// A container that is being stopped: its preStop hook, SIGTERM, and at the end of the grace
// SIGKILL.
struct ContainerStop {
  enum class Hook { kNotRun, kRunning, kDone };
  absl::Time since;
  int64_t grace_seconds = 0;
  Hook hook = Hook::kNotRun;
  std::optional<absl::Time> term_sent;
  bool killed = false;
};

// Why running containers do not get the resources that they are to have.
struct ResizeDelay {
  std::string reason;  // "Deferred": others have them; "Infeasible": the node has not as much.
  std::string message;
};

// What the node remembers of giving a pod's containers other resources than they were made with.
struct ResizeMemory {
  std::map<std::string, corev1::ResourceRequirements> given;  // By container: what it runs with.
  std::map<std::string, int> ended;  // By container: its attempt that was ended only to run again.
  std::optional<ResizeDelay> delay;  // Of all that the pod asks for anew; nothing: it gets it.
  std::string error;                 // Of the last try, which is made again
  absl::Time retry = absl::InfinitePast();  // not before then.
  std::string told;  // What the last event about it said, and of which generation: "Started 2".
};

// What the condition kPausedCondition is to say.
struct PauseReport {
  bool frozen = false;
  std::string reason;
  std::string message;
};

// What the node remembers of a pod between plans.
struct PodMemory {
  std::map<std::string, StartFailure> failures;  // By container.
  std::map<std::string, int> crashes;            // Ends in a row, for the back-off.
  std::map<std::string, ContainerStop> stops;    // By container, while it is being stopped.
  std::optional<absl::Time> ending_since;        // When the whole pod began to be stopped.
  std::set<std::string> post_start;              // Containers whose postStart hook runs.
  std::map<std::string, bool> started;  // What the startup probe says; without an entry: it has.
  // By container: the attempt that a probe has found unhealthy, and the grace that it has then.
  struct Unhealthy {
    int attempt;
    int64_t grace_seconds;
    std::string why;
  };
  std::map<std::string, Unhealthy> unhealthy;
  bool released = false;  // The sandbox of a finished pod was given up.
  ResizeMemory resize;
  std::optional<std::string> eviction;  // Why it has to go, though it runs (DiskExcess).
  std::optional<Refusal> refusal;       // Of the node, when it came (RefusalBy).
  bool evicted_for_pressure = false;    // The node, not the pod, is the cause of `eviction`.
  // For pods of `run`: the last pull can never succeed; storing the outputs is over, and its error.
  bool image_unavailable = false;
  bool outputs_done = false;
  std::string output_error;
  std::string input_error;                  // Why a blob among the inputs cannot be had.
  std::optional<absl::Time> shim_deadline;  // What this kubelet last told the pod's shim.
  // What the pod asks for and the host cannot provide, a line each. Nothing until it is checked.
  std::optional<std::string> unmet_requests;
  int64_t signal_serial = 0;         // Of the last api::SignalRequest that was handled.
  std::optional<PauseReport> pause;  // Nothing for a pod that has never been asked to pause.
  bool suspends_probes = false;
};

// The pod asks for other images than it did: what became of the old ones says nothing of these, and
// nobody waits for their sake.
void ForgetOldImages(const corev1::Pod& before, const corev1::Pod& now, PodMemory* memory);

struct PodPlan {
  enum class Action {
    kNone,
    kStartSandbox,
    kStartContainer,    // `container`, `attempt`
    kResizeContainer,   // `container` is to have other resources
    kReplaceContainer,  // `container` is to run again: it is unhealthy, or of another image
    kPreStop,           // run the preStop hook of `container`
    kStopContainer,     // SIGTERM (or its stop signal) to `container`
    kKillContainer,     // SIGKILL to `container`
    kRelease,           // all is over: the sandbox goes, records and logs stay
    kRemove,            // everything goes, and then the pod's object
  };
  Action action = Action::kNone;
  std::string container;
  int attempt = 0;
  bool init = false;
  bool whole_pod = false;     // The whole pod is being stopped, also where there is only to wait.
  int64_t grace_seconds = 0;  // Of the stop.
  // When to plan again though nothing changes.
  absl::Time wake_at = absl::InfiniteFuture();
};

PodPlan PlanPod(const corev1::Pod& pod, const std::optional<runtime::PodState>& state,
                const PodMemory& memory, absl::Time now);

// As PlanPod, for a node that stops with its pods: only stops the containers that run.
PodPlan PlanShutdown(const corev1::Pod& pod, const std::optional<runtime::PodState>& state,
                     const PodMemory& memory, absl::Time now);

// The grace period of the pod's deletion, or else that of its spec.
int64_t GraceSecondsOf(const corev1::Pod& pod);

// The pause before the next start of a container that has ended `crashes` times: 10 s, doubling, at
// most 5 minutes; none before the first restart.
absl::Duration CrashBackoff(int crashes);

// Of the pod's specification, and no longer valid than that; or made from it, of a container that
// was added to the pod later.
using ContainerPtr = std::shared_ptr<const corev1::Container>;

// The container, init container or ephemeral container of that name; null if there is none. What is
// ephemeral is never restarted, and says so.
ContainerPtr FindSpec(const corev1::Pod& pod, const std::string& name);
ContainerPtr SpecOf(const corev1::EphemeralContainer& added);

// "web_default(6b1c…)": as kubelet names pods to people.
std::string FullNameOf(const metav1::ObjectMeta& pod);

// The state of a container, or null if it was never started.
const runtime::ContainerState* FindContainer(const std::optional<runtime::PodState>& state,
                                             const std::string& name);

// The end of the latest attempt, whether the container ran or could not start; nothing while it
// runs or waits. An attempt that was reported and that the runtime does not know any more has ended
// too: as reported, or with 137 where no end was. (An init container's is forgotten instead when it
// has to run again.)
struct ContainerEnd {
  int attempt = 0;
  int exit_code = 0;
  absl::Time at;
  bool replaced = false;  // It was ended only to run again as the pod asks now.
};
std::optional<ContainerEnd> EndOf(const corev1::Pod& pod, const corev1::Container& container,
                                  bool init, const std::optional<runtime::PodState>& state,
                                  const PodMemory& memory);

// An init container that goes on beside the others (restartPolicy: Always).
bool IsSidecar(const corev1::Container& container, bool init);

// Whether the container's restart rules and policy, or the pod's where it has none, start it again
// after that end.
bool Restarts(const corev1::Pod& pod, const corev1::Container& container, bool init,
              const ContainerEnd& end);

// Whether all is over: no container will run any more (sidecars apart).
bool IsFinished(const corev1::Pod& pod, const std::optional<runtime::PodState>& state,
                const PodMemory& memory, bool* failed);

// Whether a container runs.
bool AnyRunning(const std::optional<runtime::PodState>& state);

// Whether status.phase is Succeeded or Failed.
bool IsTerminal(const corev1::Pod& pod);

// Whether spec.activeDeadlineSeconds has passed since status.startTime.
bool DeadlineExceeded(const corev1::Pod& pod, absl::Time now);

}  // namespace skiff::node
