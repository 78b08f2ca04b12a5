#include "operations/manifests/manifests_component.h"

#include <algorithm>
#include <functional>

#include "base/status.h"
#include "loops/await.h"

namespace skiff::operations::manifests {

absl::Status ManifestsComponent::Start() {
  server::ServerContext& context = base_.context;
  const ClusterOptions& options = context.options;
  if (options.manifest_dir.empty()) return absl::OkStatus();
  SKIFF_ASSIGN_OR_RETURN(
      directory_,
      ManifestDirectory::Open({options.manifest_dir, base_.files.home().path(),
                               options.member ? options.member->name : "",
                               std::bind_front(&ManifestsComponent::HasLeft, this), objects_.get(),
                               std::bind_front(&ManifestsComponent::CallServer, this),
                               &context.metrics, context.Log("manifests")}));
  return absl::OkStatus();
}

bool ManifestsComponent::HasLeft(const std::string& server) const {
  // Servers on etcd have no list of members.
  if (base_.settings.datastore() != nullptr) return false;
  if (!base_.context.options.member.has_value()) return true;
  const auto members = plane_.members()->List();
  return members.ok() &&
         std::ranges::none_of(*members, [&](const MemberInfo& one) { return one.name == server; });
}

absl::Status ManifestsComponent::CallServer(const ServerRequest& request) const {
  Executor* const front = base_.loops.front();
  VirtualTime* const time = base_.loops.virtual_time();
  const auto start = [&](client::Callback<bool> done) {
    plane_.WithReachableMember(
        [front, time, request, done = std::move(done)](server::ControlPlane* member) mutable {
          if (member == nullptr) return std::move(done)(absl::UnavailableError("no member is up"));
          if (time != nullptr) done = time->Passing(std::move(done));
          request(member->server(), front, std::move(done));
        });
  };
  return Await<bool>(front, start).status();
}

}  // namespace skiff::operations::manifests
