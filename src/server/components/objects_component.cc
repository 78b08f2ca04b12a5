#include "server/components/objects_component.h"

#include "base/status.h"

namespace skiff::server {

absl::Status ObjectsComponent::Start() {
  objects_ = std::make_unique<sdk::Objects>(plane_.host_client(), base_.loops.front());
  // In a new cluster of members, the first leader creates the default namespace after Open has
  // begun. A member that is not alone has joined a cluster that has it; virtual time settles later.
  const bool first_member = base_.context.options.member && plane_.single()->store().alone();
  if (first_member || plane_.paced() || base_.settings.datastore() != nullptr) {
    SKIFF_RETURN_IF_ERROR(
        objects_->Wait({"namespaces", "", "default"}, "create", absl::Seconds(30)));
  }
  return base_.context.overrides.bare ? RemoveSkiffObjects(*objects_) : absl::OkStatus();
}

}  // namespace skiff::server
