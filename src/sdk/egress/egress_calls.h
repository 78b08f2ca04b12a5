// Changes a running pod's egress rules, and lists what they have refused. Both calls update an
// annotation and wait for the node's answer in another, so they need the rights to get, update and
// watch the pod. `pod` may be an old version; its UID identifies it.
//
// Threads: as Objects. The calls block.
#pragma once

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "sdk/objects/objects.h"
#include "sdk/waits/cluster_access.h"
#include "skiff/egress.h"

namespace skiff::sdk {

inline constexpr absl::Duration kEgressTimeout = absl::Seconds(30);

// Returns when the node enforces `egress` and has ended the connections that it does not allow. A
// pod that was created with kAll, kPublic or kAllow takes any mode. One that was created with kNone
// has no network interface, and takes only kNone; create it with an empty kAllow instead.
// kFailedPrecondition: that, or the pod shares its node's network or is not running.
// kUnimplemented: its node is not Skiff's, or too old. kNotFound: the pod is gone.
// kInvalidArgument: a destination. kUnavailable: the node failed, and why. After that and after
// kDeadlineExceeded, the old or the new rules hold, and the node goes on trying.
absl::Status SetEgress(Objects& objects, const api::Object& pod, const Egress& egress,
                       absl::Duration timeout = kEgressTimeout);

// Returns what was refused up to this call, also if the pod has ended. It is empty for a pod that
// never had rules, which includes one that was created with kNone. kNotFound: the pod is gone.
// kDeadlineExceeded: its node does not answer.
absl::StatusOr<Refusals> ListRefusals(Objects& objects, const api::Object& pod,
                                      absl::Duration timeout = kEgressTimeout);

// The same for all pods of a Job together.
absl::StatusOr<Refusals> ListJobRefusals(ClusterAccess* cluster, const ObjectRef& job);

}  // namespace skiff::sdk
