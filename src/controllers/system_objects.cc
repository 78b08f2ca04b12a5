#include "controllers/system_objects.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/system_objects.h"
#include "controllers/controllers.h"

namespace skiff::controllers {
namespace {

// Running pods know the previous address of cluster DNS, so the Service gets that one if it is
// free, otherwise the usual one, otherwise any.
void ChooseDnsAddress(const client::Informer& services, const std::string& previous,
                      corev1::Service* dns) {
  const auto is_free = [&](const std::string& ip) {
    return std::none_of(services.objects().begin(), services.objects().end(), [&](const auto& one) {
      const auto& ips = one.second->template As<corev1::Service>().spec().cluster_ips();
      return std::find(ips.begin(), ips.end(), ip) != ips.end();
    });
  };
  if (!previous.empty() && previous != "None" && is_free(previous)) {
    dns->mutable_spec()->set_cluster_ip(previous);
  } else if (!is_free(dns->spec().cluster_ip())) {
    dns->mutable_spec()->clear_cluster_ip();
  }
}

}  // namespace

Plan ReconcileSystemObject(const google::protobuf::Message& wanted, const api::ObjectPtr& found) {
  Plan plan;
  if (found != nullptr) return plan;
  api::MessagePtr missing(wanted.New());
  missing->CopyFrom(wanted);
  plan.writes.push_back(client::Write::Create(std::move(missing)));
  return plan;
}

void ControllerManager::AddSystemObjects(const api::ClusterNetwork& network) {
  // By the resource and the key there: "services|default/kubernetes".
  const auto key_of = [](const api::ResourceInfo& resource, const metav1::ObjectMeta& meta) {
    return absl::StrCat(resource.qualified(), "|", meta.namespace_(), "/", meta.name());
  };
  std::set<const api::ResourceInfo*> resources;
  // The reconcile function keeps the objects alive.
  const auto objects = api::SystemObjects(!authority_pem_.empty(), network);
  for (const auto& object : *objects) {
    const api::ResourceInfo& resource = api::ResourceOfDescriptor(object->GetDescriptor());
    resources.insert(&resource);
    std::string key = key_of(resource, *api::MetaOf(*object));
    system_objects_[std::move(key)] = {&resource, object.get()};
  }
  const auto dns_address = std::make_shared<std::string>();
  informers_.Of<corev1::Service>().AddHandler(
      [dns_address](const api::ObjectPtr& before, const api::ObjectPtr&) {
        if (before != nullptr && before->meta().name() == api::kDnsServiceName &&
            before->meta().namespace_() == api::kDnsServiceNamespace) {
          *dns_address = before->As<corev1::Service>().spec().cluster_ip();
        }
      });
  Runner* runner =
      Add("system-objects-controller", [this, objects, dns_address](const std::string& key) {
        const auto& [resource, wanted] = system_objects_.at(key);
        const client::Informer& informer = informers_.Of(*resource);
        Plan plan = ReconcileSystemObject(*wanted, informer.Get(key.substr(key.find('|') + 1)));
        for (client::Write& write : plan.writes) {
          if (auto* dns = api::AsDnsService(write.object.get())) {
            ChooseDnsAddress(informer, *dns_address, dns);
          }
        }
        return plan;
      });
  for (const api::ResourceInfo* resource : resources) {
    informers_.Of(*resource).AddHandler(
        [this, runner, resource, key_of](const api::ObjectPtr& before, const api::ObjectPtr& now) {
          if (now != nullptr) return;
          if (before != nullptr) {
            const std::string key = key_of(*resource, before->meta());
            if (system_objects_.contains(key)) runner->Enqueue(key);
            return;
          }
          for (const auto& [key, one] : system_objects_) {  // The view is complete.
            if (one.first == resource) runner->Enqueue(key);
          }
        });
  }
}

}  // namespace skiff::controllers
