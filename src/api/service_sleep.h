// Services that sleep while idle: the annotations and the condition through which users, the
// controller and the nodes communicate. docs/idle-services.md describes the behaviour, and
// network/wake/README.md the protocol.
//
// Threads: any; pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "api/json_value.h"
#include "api/object.h"

namespace skiff::api {

// Users set these on a Service.
inline constexpr char kIdleAfterAnnotation[] = "skiff.dev/idle-after";
inline constexpr char kWakeTimeoutAnnotation[] = "skiff.dev/wake-timeout";
inline constexpr char kMaxHeldAnnotation[] = "skiff.dev/max-held-connections";

struct SleepSettings {
  absl::Duration idle_after = absl::Minutes(10);
  absl::Duration wake_timeout = absl::Minutes(2);
  uint32_t max_held = 256;  // On each node.
};

inline bool HasIdleTime(const metav1::ObjectMeta& service) {
  return !service.annotations().empty() && service.annotations().contains(kIdleAfterAnnotation);
}
// kInvalidArgument names the annotation and the values that it takes.
absl::StatusOr<SleepSettings> SleepSettingsOf(const metav1::ObjectMeta& service);

// The controller sets this condition on every Service that has an idle time. Its reason is the name
// of the phase, and it is True in the phase kAsleep.
inline constexpr char kAsleepCondition[] = "skiff.dev/Asleep";

enum class SleepPhase : uint8_t {
  kNone,  // The Service has no such condition.
  kUnsupported,
  kNoWorkload,
  kScaledToZero,
  // In the remaining phases, nodes hold the connections for which they have no endpoint.
  kAwake,
  kIdle,  // The pods still run. Nodes hold new connections, and confirm that none is open.
  kAsleep,
  kWaking,
};

const char* SleepPhaseName(SleepPhase phase);
SleepPhase SleepPhaseOf(const corev1::Service& service);
constexpr bool HoldsConnections(SleepPhase phase) { return phase >= SleepPhase::kAwake; }

// What nodes need besides the phase. The controller writes it to this annotation of the Service.
inline constexpr char kSleepStateAnnotation[] = "skiff.dev/sleep-state";

struct SleepState {
  // EndpointSlices up to this revision may list pods from before the sleep.
  uint64_t stale_slices_revision = 0;
  // One for each workload, with the namespace, labels and named ports of its pods.
  std::vector<corev1::Pod> pods;

  std::string Encode() const;
  // Returns an empty state if the annotation is missing or malformed.
  static SleepState Of(const metav1::ObjectMeta& service);
};

// On a sleeping Deployment or StatefulSet: the number of replicas to return to.
inline constexpr char kAsleepReplicasAnnotation[] = "skiff.dev/asleep-replicas";
// On a workload and its pods: the Services' target ports, as in "8080/TCP,dns/UDP".
inline constexpr char kWakePortsAnnotation[] = "skiff.dev/wake-ports";

// Returns the number of replicas to return to, or 0 unless `object` is a sleeping workload.
int32_t AsleepReplicasOf(const google::protobuf::Message& object);
// Whether `object` is a Deployment or StatefulSet that has kAsleepReplicasAnnotation.
bool HasAsleepReplicas(const google::protobuf::Message& object);
// Zero replicas do not change a sleeping workload, so the result of a write does not show that the
// user wants them. If `request`, a manifest or a patch, sets them, this removes the annotation.
void EndSleepIfScaledToZero(const JsonValue& request, google::protobuf::Message* object);
// Does the same for a patch of `old` whose result is `object`. It also puts the annotation back if
// the patch has dropped it along with all others, as that of `kubectl rollout undo` does.
void ApplySleepToPatch(const google::protobuf::Message& old, absl::string_view patch,
                       google::protobuf::Message* object);

// Each node has a Lease in this namespace, on which it reports what it knows of connections.
inline constexpr char kActivityNamespace[] = "kube-system";
inline constexpr char kActivityLeasePrefix[] = "service-activity-";
std::string ActivityLeaseName(absl::string_view node);

// Returns the short form of a Service's UID by which reports name it.
std::string ActivityIdOf(const metav1::ObjectMeta& service);

struct ActivityReport {
  // The Services that have had a connection through the node within their idle time.
  std::set<std::string> busy;
  // The revisions at which Services were in the phase kIdle, and the node has confirmed it.
  std::map<std::string, uint64_t> confirmed;

  void WriteTo(metav1::ObjectMeta* lease) const;
  static ActivityReport Of(const metav1::ObjectMeta& lease);
  bool operator==(const ActivityReport&) const = default;
};

}  // namespace skiff::api
