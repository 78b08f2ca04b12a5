// What admission policies and webhooks mean where they are silent.
#include "api/defaulting_internal.h"
#include "k8s.io/api/admissionregistration/v1/generated.pb.h"

namespace skiff::api {
namespace {

void MatchDefaults(admissionregistrationv1::MatchResources* match) {
  if (!match->has_match_policy()) match->set_match_policy("Equivalent");
  match->mutable_namespace_selector();  // Everything.
  match->mutable_object_selector();
  for (auto* rules : {match->mutable_resource_rules(), match->mutable_exclude_resource_rules()}) {
    for (auto& named : *rules) {
      admissionregistrationv1::Rule* rule = named.mutable_rule_with_operations()->mutable_rule();
      if (!rule->has_scope()) rule->set_scope("*");
    }
  }
}

template <typename Spec>
void PolicySpecDefaults(Spec* spec) {
  if (!spec->has_failure_policy()) spec->set_failure_policy("Fail");
  if (spec->has_match_constraints()) MatchDefaults(spec->mutable_match_constraints());
}

template <typename Binding>
void PolicyBindingDefaults(Binding* binding) {
  if (binding->spec().has_match_resources()) {
    MatchDefaults(binding->mutable_spec()->mutable_match_resources());
  }
}

template <typename Webhook>
void WebhookDefaults(Webhook* webhook) {
  if (!webhook->has_failure_policy()) webhook->set_failure_policy("Fail");
  if (!webhook->has_match_policy()) webhook->set_match_policy("Equivalent");
  webhook->mutable_namespace_selector();  // Everything.
  webhook->mutable_object_selector();
  if (!webhook->has_timeout_seconds()) webhook->set_timeout_seconds(10);
  for (auto& rule : *webhook->mutable_rules()) {
    if (!rule.rule().has_scope()) rule.mutable_rule()->set_scope("*");
  }
  if (webhook->client_config().has_service()) {
    auto* service = webhook->mutable_client_config()->mutable_service();
    if (!service->has_port()) service->set_port(443);
  }
}

}  // namespace

void MutatingWebhookDefaults(admissionregistrationv1::MutatingWebhookConfiguration* webhooks) {
  for (auto& webhook : *webhooks->mutable_webhooks()) {
    WebhookDefaults(&webhook);
    if (!webhook.has_reinvocation_policy()) webhook.set_reinvocation_policy("Never");
  }
}

void ValidatingWebhookDefaults(admissionregistrationv1::ValidatingWebhookConfiguration* webhooks) {
  for (auto& webhook : *webhooks->mutable_webhooks()) WebhookDefaults(&webhook);
}

void AdmissionPolicyDefaults(admissionregistrationv1::ValidatingAdmissionPolicy* policy) {
  PolicySpecDefaults(policy->mutable_spec());
}

void AdmissionBindingDefaults(admissionregistrationv1::ValidatingAdmissionPolicyBinding* binding) {
  PolicyBindingDefaults(binding);
}

void MutatingPolicyDefaults(admissionregistrationv1::MutatingAdmissionPolicy* policy) {
  PolicySpecDefaults(policy->mutable_spec());
}

void MutatingBindingDefaults(admissionregistrationv1::MutatingAdmissionPolicyBinding* binding) {
  PolicyBindingDefaults(binding);
}

}  // namespace skiff::api
