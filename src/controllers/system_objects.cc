#include "controllers/system_objects.h"

#include "absl/strings/str_cat.h"
#include "api/system_objects.h"
#include "controllers/controllers.h"

namespace skiff::controllers {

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
  Runner* runner = Add("system-objects-controller", [this, objects](const std::string& key) {
    const auto& [resource, wanted] = system_objects_.at(key);
    return ReconcileSystemObject(*wanted,
                                 informers_.Of(*resource).Get(key.substr(key.find('|') + 1)));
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
