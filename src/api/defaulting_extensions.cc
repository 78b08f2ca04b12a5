// What CustomResourceDefinitions and APIServices mean where they are silent.
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "api/defaulting_internal.h"
#include "k8s.io/apiextensions_apiserver/pkg/apis/apiextensions/v1/generated.pb.h"
#include "k8s.io/kube_aggregator/pkg/apis/apiregistration/v1/generated.pb.h"

namespace skiff::api {

void CustomDefinitionDefaults(apiextensionsv1::CustomResourceDefinition* definition) {
  auto* spec = definition->mutable_spec();
  auto* names = spec->mutable_names();
  if (names->singular().empty()) names->set_singular(absl::AsciiStrToLower(names->kind()));
  if (names->list_kind().empty() && !names->kind().empty()) {
    names->set_list_kind(absl::StrCat(names->kind(), "List"));
  }
  if (!spec->has_conversion()) spec->mutable_conversion()->set_strategy("None");
  if (spec->conversion().webhook().client_config().has_service()) {
    auto* service =
        spec->mutable_conversion()->mutable_webhook()->mutable_client_config()->mutable_service();
    if (!service->has_port()) service->set_port(443);
  }
  if (const auto& webhook = spec->conversion().webhook();
      !webhook.has_client_config() && webhook.conversion_review_versions().empty()) {
    spec->mutable_conversion()->clear_webhook();
  }
  if (!definition->status().stored_versions().empty()) return;
  for (const auto& version : spec->versions()) {
    if (!version.storage()) continue;
    definition->mutable_status()->add_stored_versions(version.name());
    return;
  }
}

void ApiServiceDefaults(apiregistrationv1::APIService* service) {
  apiregistrationv1::APIServiceSpec* spec = service->mutable_spec();
  if (spec->has_service() && !spec->service().has_port()) spec->mutable_service()->set_port(443);
}

}  // namespace skiff::api
