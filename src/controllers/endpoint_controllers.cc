// The manager's part of what tells where services answer: what wakes its three controllers, and
// what they see.
#include "absl/strings/str_cat.h"
#include "api/labels.h"
#include "controllers/controllers.h"
#include "controllers/endpoint_slices.h"
#include "controllers/endpoints.h"
#include "controllers/informer_index.h"
#include "controllers/selection_index.h"
#include "controllers/service_pods.h"
#include "controllers/slice_mirroring.h"
#include "controllers/slice_packing.h"

namespace skiff::controllers {
namespace {

using discoveryv1::EndpointSlice;

void WakeServicesOf(const api::Object& pod, SelectionIndex* selection, Runner* runner) {
  for (const std::string& key : selection->ServicesOf(pod)) runner->Enqueue(key);
}

void OnPodsOfServices(client::Informer& pods, SelectionIndex* selection, Runner* runner) {
  pods.AddHandler([selection, runner](const api::ObjectPtr& before, const api::ObjectPtr& now) {
    if (before != nullptr && now != nullptr &&
        !AnswersOtherwise(before->As<corev1::Pod>(), now->As<corev1::Pod>())) {
      return;
    }
    for (const api::ObjectPtr& pod : {before, now}) {
      if (pod != nullptr) WakeServicesOf(*pod, selection, runner);
    }
  });
}

// Returns the key of the Service or the Endpoints that a slice belongs to.
std::string ServiceKeyOf(const api::Object& slice) {
  return absl::StrCat(slice.meta().namespace_(), "/", api::LabelOf(slice.meta(), kSliceService));
}

// Those that one controller keeps for the service or the Endpoints of that key.
std::vector<api::ObjectPtr> SlicesOf(const std::string& key, const char* manager,
                                     InformerIndex* by_service) {
  std::vector<api::ObjectPtr> out = by_service->With(key);
  std::erase_if(out, [&](const api::ObjectPtr& slice) {
    return api::LabelOf(slice->meta(), kSliceManager) != manager;
  });
  return out;
}

// What others do to them is put right.
void OnSlices(const char* manager, client::Informer& slices, Runner* runner) {
  slices.AddHandler([manager, runner](const api::ObjectPtr& before, const api::ObjectPtr& now) {
    for (const api::ObjectPtr& slice : {before, now}) {
      if (slice == nullptr || api::LabelOf(slice->meta(), kSliceManager) != manager) continue;
      runner->Enqueue(ServiceKeyOf(*slice));
    }
  });
}

}  // namespace

void ControllerManager::AddEndpointSlices() {
  client::Informer& services = informers_.Of<corev1::Service>();
  client::Informer& pods = informers_.Of<corev1::Pod>();
  if (selection_ == nullptr) selection_ = SelectionIndex::Follow(services, pods);
  client::Informer& nodes = informers_.Of<corev1::Node>();
  client::Informer& slices = informers_.Of<EndpointSlice>();
  const auto by_service = InformerIndex::Follow(slices, ServiceKeyOf);
  Runner* runner =
      Add("endpointslice-controller",
          [&, by_service, times = TriggerTimes()](const std::string& key) mutable -> Plan {
            EndpointSlicesObserved observed;
            observed.service = services.Get(key);
            if (observed.service == nullptr) {
              times.Forget(key);
              return {};
            }
            observed.pods = selection_->PodsOf(*observed.service);
            observed.slices = SlicesOf(key, kSliceController, by_service.get());
            observed.node = [&nodes](const std::string& name) {
              return nodes.Get(absl::StrCat("/", name));
            };
            observed.trigger = times.Next(*observed.service, observed.pods);
            return ReconcileEndpointSlices(observed);
          });
  OnOwn(services.resource(), runner);
  OnPodsOfServices(pods, selection_.get(), runner);
  OnSlices(kSliceController, slices, runner);
  // Pods may be seen before their node, and a zone may be told late.
  const auto on_nodes = IndexPodsByNode(pods);
  nodes.AddHandler([&, runner, on_nodes](const api::ObjectPtr& before, const api::ObjectPtr& now) {
    const api::ObjectPtr& node = now != nullptr ? now : before;
    if (node == nullptr || !nodes.synced()) return;  // At the start every service is looked at.
    if (before != nullptr && now != nullptr &&
        api::LabelOf(before->meta(), kZone) == api::LabelOf(now->meta(), kZone)) {
      return;
    }
    for (const api::ObjectPtr& pod : on_nodes->With(node->meta().name())) {
      WakeServicesOf(*pod, selection_.get(), runner);
    }
  });
}

void ControllerManager::AddEndpoints() {
  client::Informer& services = informers_.Of<corev1::Service>();
  client::Informer& pods = informers_.Of<corev1::Pod>();
  if (selection_ == nullptr) selection_ = SelectionIndex::Follow(services, pods);
  client::Informer& endpoints = informers_.Of<corev1::Endpoints>();
  Runner* runner =
      Add("endpoints-controller", [&, times = TriggerTimes()](const std::string& key) mutable {
        EndpointsObserved observed;
        observed.endpoints = endpoints.Get(key);
        observed.service = services.Get(key);
        if (observed.service == nullptr) {
          times.Forget(key);
        } else {
          observed.pods = selection_->PodsOf(*observed.service);
          observed.trigger = times.Next(*observed.service, observed.pods);
        }
        return ReconcileEndpoints(observed);
      });
  OnOwn(services.resource(), runner);
  OnOwn(endpoints.resource(), runner);
  OnPodsOfServices(pods, selection_.get(), runner);
}

void ControllerManager::AddSliceMirroring() {
  client::Informer& services = informers_.Of<corev1::Service>();
  client::Informer& endpoints = informers_.Of<corev1::Endpoints>();
  client::Informer& slices = informers_.Of<EndpointSlice>();
  const auto by_service = InformerIndex::Follow(slices, ServiceKeyOf);
  Runner* runner =
      Add("endpointslice-mirroring-controller", [&, by_service](const std::string& key) {
        return ReconcileMirror({endpoints.Get(key), services.Get(key),
                                SlicesOf(key, kMirrorController, by_service.get())});
      });
  OnOwn(services.resource(), runner);
  OnOwn(endpoints.resource(), runner);
  OnSlices(kMirrorController, slices, runner);
}

}  // namespace skiff::controllers
