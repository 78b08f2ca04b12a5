#include "node/pods/address_claim.h"

#include "absl/strings/str_cat.h"
#include "api/container_annotations.h"
#include "api/time.h"
#include "base/status.h"

namespace skiff::node {
namespace {

// After this the pod takes another address, so that a pod that never ends cannot block it.
constexpr absl::Duration kLongestAddressWait = absl::Seconds(30);
constexpr size_t kMaxAddressKey = 253;
constexpr char kAddressInUse[] = "the pod that had the address is still stopping";

}  // namespace

AddressClaim::AddressClaim(const NodeContext& node, const corev1::Pod& pod)
    : uid_(pod.metadata().uid()) {
  const std::string name = api::PodAnnotation(pod, api::kKeepAddressAnnotation);
  if (name.empty()) return;
  key_ = absl::StrCat(pod.metadata().namespace_(), "/", name.substr(0, kMaxAddressKey));
  const absl::Duration age =
      node.loop->clock().Now() - api::ToAbsl(pod.metadata().creation_timestamp());
  if (absl::AbsDuration(age) > kLongestAddressWait) return;
  for (const auto& [uid, other] : node.pods) {
    if (other->object == nullptr || other->gone || other->memory.released ||
        other->object->meta().has_deletion_timestamp()) {
      leaving_.insert(uid);
    }
  }
}

absl::Status AddressClaim::Submit(network::PodNetwork* network) const {
  if (key_.empty() || network == nullptr) return absl::OkStatus();
  SKIFF_ASSIGN_OR_RETURN(const bool leased, network->KeepAddress(uid_, key_, leaving_));
  return leased ? absl::OkStatus() : absl::UnavailableError(kAddressInUse);
}

bool AddressClaim::MustWait(const absl::Status& status) {
  return status.message() == kAddressInUse;
}

}  // namespace skiff::node
