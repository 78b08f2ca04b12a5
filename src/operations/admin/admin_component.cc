#include "operations/admin/admin_component.h"

namespace skiff::operations {

absl::Status AdminComponent::Start() {
  const server::ServerContext& context = base_.context;
  const bool is_member = base_.credentials.identity().has_value();
  // Besides members, `skiff dev` and other clusters with a listener serve `skiff snapshot save`.
  const bool has_listener = !context.options.listen.empty() && !context.overrides.bare;
  if (plane_.single() == nullptr || !(is_member || has_listener || backups_.get() != nullptr)) {
    return absl::OkStatus();
  }
  loop_ = std::make_unique<UvExecutor>("skiff-admin");
  admin_ = std::make_unique<Admin>(plane_.members(), loop_.get(), backups_.get());
  // The user may have chosen a link to keep the path short.
  absl::Status listening = admin_->Listen(base_.files.given_path());
  if (is_member || listening.ok()) return listening;
  context.Log("cluster").Warning("`skiff snapshot save` cannot reach this cluster: %s",
                                 listening.message());
  return absl::OkStatus();
}

absl::Status AdminComponent::Stop(const StopRequest& /*request*/) {
  admin_.reset();
  return absl::OkStatus();
}

}  // namespace skiff::operations
