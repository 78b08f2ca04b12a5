#include "server/workers/node_address.h"

#include <algorithm>
#include <utility>

#include "api/conditions.h"
#include "api/node_network.h"
#include "apiserver/auth/node_identity.h"
#include "client/remote/worker_protocol.h"
#include "server/workers/cluster_nodes.h"

namespace skiff::server {

api::ObjectPtr HolderOfAddress(const store::Snapshot& state, const std::string& address,
                               const std::string& except) {
  api::ObjectPtr holder;
  if (address.starts_with("127.") || address == "::1") return holder;  // Every machine has these.
  state.Scan(store::Prefix(api::ResourceOf<corev1::Node>()), "",
             [&](absl::string_view, const api::ObjectPtr& node) {
               if (node->meta().name() == except) return true;
               for (const auto& one : node->As<corev1::Node>().status().addresses()) {
                 if (one.type() == "InternalIP" && one.address() == address) holder = node;
               }
               return holder == nullptr;
             });
  return holder;
}

bool IsSilentWorker(const api::Object& node) {
  const auto* ready = api::FindCondition(node.As<corev1::Node>().status().conditions(), "Ready");
  return !apiserver::KeyIdOf(node).empty() && ready != nullptr && ready->status() == "Unknown";
}

client::Write ReleaseAddress(const api::Object& node, const std::string& why, absl::Time now) {
  auto released = node.CopyAs<corev1::Node>();
  auto& annotations = *released->mutable_metadata()->mutable_annotations();
  annotations.erase(api::kUnderlayAddressAnnotation);
  annotations.erase(client::kKubeletAddressAnnotation);
  auto& addresses = *released->mutable_status()->mutable_addresses();
  addresses.erase(std::remove_if(addresses.begin(), addresses.end(),
                                 [](const auto& one) { return one.type() == "InternalIP"; }),
                  addresses.end());
  api::SetCondition("Ready", IsSilentWorker(node) ? "Unknown" : "False", "NodeAddressLost", why,
                    now, released->mutable_status()->mutable_conditions());
  return client::Write::Update(std::move(released), "status");
}

}  // namespace skiff::server
