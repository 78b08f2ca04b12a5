#include "server/serving/api_overrides.h"

#include <algorithm>

#include "api/system_objects.h"
#include "apiserver/admission/admission.h"
#include "apiserver/auth/authorizer.h"
#include "base/status.h"
#include "controllers/controllers.h"
#include "sdk/objects/objects.h"

namespace skiff::server {
namespace {

// Anonymous requests keep their usual rights, since Kubernetes never gives them AlwaysAllow.
class AlwaysAllowAuthorizer final : public apiserver::Authorizer {
 public:
  apiserver::Decision Authorize(const apiserver::Attributes& attributes) const override {
    if (!IsAuthenticated(*attributes.user)) return others_.Authorize(attributes);
    return {apiserver::Decision::Kind::kAllow, ""};
  }

  std::vector<apiserver::Rule> RulesOf(const apiserver::User& user,
                                       absl::string_view name_space) const override {
    if (!IsAuthenticated(user)) return others_.RulesOf(user, name_space);
    return {{.verbs = {"*"}, .groups = {"*"}, .resources = {"*"}},
            {.verbs = {"*"}, .paths = {"*"}}};
  }

 private:
  static bool IsAuthenticated(const apiserver::User& user) {
    return std::ranges::find(user.groups, apiserver::kUnauthenticated) == user.groups.end();
  }

  apiserver::AdminAuthorizer others_;
};

}  // namespace

std::shared_ptr<const apiserver::Authorizer> FirstAuthorizer(const ApiOverrides& overrides) {
  if (overrides.always_allow) return std::make_shared<AlwaysAllowAuthorizer>();
  return std::make_shared<apiserver::AdminAuthorizer>();
}

absl::Status RemoveSkiffObjects(sdk::Objects& objects) {
  for (const char* kind : {"ingressclasses", "runtimeclasses", "storageclasses"}) {
    SKIFF_ASSIGN_OR_RETURN(const client::ListResult list, objects.List({.kind = kind}));
    for (const api::ObjectPtr& object : list.items) {
      SKIFF_RETURN_IF_ERROR(objects.Delete({kind, "", object->meta().name()}, std::nullopt));
    }
  }
  return objects.Delete({"services", api::kDnsServiceNamespace, api::kDnsServiceName},
                        std::nullopt);
}

std::set<std::string> AdmissionPluginNames() {
  std::set<std::string> names;
  for (const apiserver::AdmissionPlugin& plugin : apiserver::DefaultAdmission()) {
    names.insert(plugin.name);
  }
  names.erase("RoleGrants");  // In Kubernetes the escalation check is part of RBAC.
  return names;
}

std::set<std::string> ControllerNames() { return controllers::ControllerManager::Names(); }

}  // namespace skiff::server
