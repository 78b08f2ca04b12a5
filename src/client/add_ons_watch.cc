#include "client/add_ons_watch.h"

#include <utility>

#include "k8s.io/api/networking/v1/generated.pb.h"

namespace skiff::client {

AddOnsWatch::AddOnsWatch(Client* client, Executor* executor,
                         std::function<void(const api::AddOns&)> changed)
    : ranges_(client, executor, api::ResourceOf<networkingv1::ServiceCIDR>()) {
  ranges_.AddHandler(
      [this, changed = std::move(changed)](const api::ObjectPtr&, const api::ObjectPtr& now) {
        // A deleted ServiceCIDR is created again with the same options.
        if (now == nullptr || now->meta().name() != "kubernetes") return;
        const auto& annotations = now->meta().annotations();
        const auto found = annotations.find(api::kAddOnsAnnotation);
        api::AddOns published =
            found == annotations.end() ? api::AddOns() : api::AddOns::Decode(found->second);
        if (add_ons_ == published) return;
        add_ons_ = std::move(published);
        changed(*add_ons_);
      });
  ranges_.Start();
}

}  // namespace skiff::client
