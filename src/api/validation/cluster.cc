#include <algorithm>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/same.h"
#include "api/time.h"
#include "api/validation/addresses.h"
#include "api/validation/kinds.h"
#include "api/validation/names.h"

namespace skiff::api {
namespace {

void CheckTaints(const corev1::NodeSpec& spec, ErrorList* errors) {
  std::set<std::string> seen;
  for (int i = 0; i < spec.taints_size(); ++i) {
    const corev1::Taint& taint = spec.taints(i);
    // That is where Kubernetes says they are.
    const Path at = Path("metadata.taints")[i];
    errors->InvalidEach(at / "key", taint.key(), CheckQualifiedName(taint.key()));
    const Sentences faults = CheckLabelValue(taint.value());
    if (!faults.empty()) {
      errors->Invalid(at / "value", taint.value(), absl::StrJoin(faults, ";"));
    }
    if (taint.effect().empty()) {
      errors->Required(at / "effect");
    } else {
      errors->OneOf(at / "effect", taint.effect(), {"NoSchedule", "PreferNoSchedule", "NoExecute"});
    }
    if (!seen.insert(absl::StrCat(taint.key(), ":", taint.effect())).second) {
      errors->Duplicate(at, taint, "taints must be unique by key and effect pair");
    }
  }
}

void CheckPodCidrs(const corev1::NodeSpec& spec, ErrorList* errors) {
  const Path path("spec.podCIDRs");
  int six = 0;
  for (int i = 0; i < spec.pod_cidrs_size(); ++i) {
    errors->InvalidEach(path[i], spec.pod_cidrs(i), CheckNetworkLoosely(spec.pod_cidrs(i)));
    six += absl::StrContains(spec.pod_cidrs(i), ':') ? 1 : 0;
  }
  if (spec.pod_cidrs_size() > 2 || (spec.pod_cidrs_size() == 2 && six != 1)) {
    errors->Invalid(path, spec.pod_cidrs(), "may specify no more than one CIDR for each IP family");
  }
}

}  // namespace

void CheckNamespace(const corev1::Namespace& space, ErrorList* errors) {
  for (const std::string& finalizer : space.spec().finalizers()) {
    errors->InvalidEach(Path("spec.finalizers"), finalizer, CheckQualifiedName(finalizer));
    if (!IsKnownFinalizer(finalizer)) {
      errors->Invalid(Path("spec.finalizers"), finalizer,
                      "name is neither a standard finalizer name nor is it fully qualified");
    }
  }
}

void CheckNamespaceStatus(const corev1::Namespace& now, const corev1::Namespace&,
                          ErrorList* errors) {
  const bool is_going = now.metadata().has_deletion_timestamp();
  const std::string& phase = now.status().phase();
  if (phase == (is_going ? "Terminating" : "Active")) return;
  errors->Invalid(Path("status.Phase"), phase,
                  is_going ? "may only be 'Terminating' if `deletionTimestamp` is not empty"
                           : "may only be 'Active' if `deletionTimestamp` is empty");
}

void CheckNode(const corev1::Node& node, ErrorList* errors) {
  CheckTaints(node.spec(), errors);
  CheckNodeResources(node.status().capacity(), Path("status.capacity"), errors);
  CheckNodeResources(node.status().allocatable(), Path("status.allocatable"), errors);
  if (const auto& swap = node.status().node_info().swap();
      swap.has_capacity() && swap.capacity() <= 0) {
    errors->Invalid(Path("metadata.nodeSwapStatus.capacity"), swap.capacity(),
                    "must be greater than zero");
  }
  CheckPodCidrs(node.spec(), errors);
}

void CheckNodeUpdate(const corev1::Node& now, const corev1::Node& old, ErrorList* errors) {
  CheckNode(now, errors);
  const corev1::NodeSpec& before = old.spec();
  const corev1::NodeSpec& after = now.spec();
  if (!before.pod_cidrs().empty() &&
      !std::equal(before.pod_cidrs().begin(), before.pod_cidrs().end(), after.pod_cidrs().begin(),
                  after.pod_cidrs().end())) {
    errors->Forbidden(Path("spec.podCIDRs"),
                      "node updates may not change podCIDR except from \"\" to valid");
  }
  if (!before.provider_id().empty() && before.provider_id() != after.provider_id()) {
    errors->Forbidden(Path("spec.providerID"),
                      "node updates may not change providerID except from \"\" to valid");
  }
  if (!before.external_id().empty() && before.external_id() != after.external_id()) {
    errors->Forbidden(Path("spec.externalID"), "may not be updated");
  }
  std::set<std::string> addresses;
  for (int i = 0; i < now.status().addresses_size(); ++i) {
    const corev1::NodeAddress& address = now.status().addresses(i);
    if (!addresses.insert(absl::StrCat(address.type(), "/", address.address())).second) {
      errors->Duplicate(Path("status.addresses")[i], address);
    }
  }
}

void CheckLease(const coordinationv1::Lease& lease, ErrorList* errors) {
  const coordinationv1::LeaseSpec& spec = lease.spec();
  if (spec.has_lease_duration_seconds() && spec.lease_duration_seconds() <= 0) {
    errors->Invalid(Path("spec.leaseDurationSeconds"), spec.lease_duration_seconds(),
                    "must be greater than 0");
  }
  errors->NotNegative(Path("spec.leaseTransitions"), spec.lease_transitions());
}

void CheckRuntimeClass(const nodev1::RuntimeClass& runtime, ErrorList* errors) {
  errors->InvalidEach(Path("handler"), runtime.handler(), CheckDns1123Label(runtime.handler()));
  CheckOverhead(runtime.overhead().pod_fixed(), Path("overhead"), errors);
  CheckLabels(runtime.scheduling().node_selector(), Path("scheduling.nodeSelector"), errors);
  const auto& tolerations = runtime.scheduling().tolerations();
  const Path path("scheduling.tolerations");
  CheckTolerations(tolerations, path, errors);
  for (int i = 0; i < tolerations.size(); ++i) {
    corev1::Toleration lasting = tolerations[i];
    lasting.clear_toleration_seconds();  // However long it tolerates.
    const auto same = [&lasting](corev1::Toleration other) {
      other.clear_toleration_seconds();
      return LooksSame(other, lasting);
    };
    if (std::any_of(tolerations.begin(), tolerations.begin() + i, same)) {
      errors->Duplicate(path[i], tolerations[i]);
    }
  }
}

void CheckRuntimeClassUpdate(const nodev1::RuntimeClass& now, const nodev1::RuntimeClass& old,
                             ErrorList* errors) {
  CheckRuntimeClass(now, errors);
  if (now.handler() != old.handler()) errors->Invalid(Path("handler"), now.handler(), kImmutable);
}

}  // namespace skiff::api
