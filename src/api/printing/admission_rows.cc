#include "absl/strings/str_cat.h"
#include "api/printing/rows.h"
#include "k8s.io/api/admissionregistration/v1/generated.pb.h"

namespace skiff::api::printing {
namespace {

using AdmissionPolicy = admissionregistrationv1::ValidatingAdmissionPolicy;
using AdmissionBinding = admissionregistrationv1::ValidatingAdmissionPolicyBinding;
using MutatingPolicy = admissionregistrationv1::MutatingAdmissionPolicy;
using MutatingBinding = admissionregistrationv1::MutatingAdmissionPolicyBinding;
using MutatingWebhooks = admissionregistrationv1::MutatingWebhookConfiguration;
using ValidatingWebhooks = admissionregistrationv1::ValidatingWebhookConfiguration;

constexpr Column kWebhooks[] = {
    kName,
    {"Webhooks", "integer", "", "How many webhooks it names.", 0},
    kAge,
};
constexpr Column kAdmissionPolicy[] = {
    kName,
    {"Validations", "integer", "", "How many rules it has.", 0},
    {"ParamKind", "string", "", "The kind of its parameters.", 0},
    kAge,
};
constexpr Column kMutatingPolicy[] = {
    kName,
    {"Mutations", "integer", "", "How many mutations it has.", 0},
    {"ParamKind", "string", "", "The kind of its parameters.", 0},
    kAge,
};
constexpr Column kAdmissionBinding[] = {
    kName,
    {"PolicyName", "string", "", "The policy that is bound.", 0},
    {"ParamRef", "string", "", "The parameters that the policy is asked with.", 0},
    kAge,
};

template <typename Configuration>
Cells WebhooksRow(const Configuration& configuration, absl::Time now) {
  return {configuration.metadata().name(), int64_t{configuration.webhooks_size()},
          Age(configuration.metadata(), now)};
}

template <typename Spec>
std::string ParamKindText(const Spec& spec) {
  if (!spec.has_param_kind()) return "<unset>";
  return absl::StrCat(spec.param_kind().api_version(), "/", spec.param_kind().kind());
}

Cells AdmissionPolicyRow(const AdmissionPolicy& policy, absl::Time now) {
  return {policy.metadata().name(), int64_t{policy.spec().validations_size()},
          ParamKindText(policy.spec()), Age(policy.metadata(), now)};
}

Cells MutatingPolicyRow(const MutatingPolicy& policy, absl::Time now) {
  return {policy.metadata().name(), int64_t{policy.spec().mutations_size()},
          ParamKindText(policy.spec()), Age(policy.metadata(), now)};
}

std::string ParamRefText(const admissionregistrationv1::ParamRef& ref) {
  if (ref.name().empty()) return SelectorText(ref.selector());
  return absl::StrCat(ref.namespace_().empty() ? "*" : ref.namespace_(), "/", ref.name());
}

template <typename Binding>
Cells AdmissionBindingRow(const Binding& binding, absl::Time now) {
  const auto& spec = binding.spec();
  return {binding.metadata().name(), spec.policy_name(),
          spec.has_param_ref() ? ParamRefText(spec.param_ref()) : "<unset>",
          Age(binding.metadata(), now)};
}

}  // namespace

std::span<const Table> AdmissionTables() {
  static const Table kTables[] = {
      MakeTable<AdmissionPolicy, AdmissionPolicyRow>(kAdmissionPolicy),
      MakeTable<AdmissionBinding, AdmissionBindingRow<AdmissionBinding>>(kAdmissionBinding),
      MakeTable<MutatingPolicy, MutatingPolicyRow>(kMutatingPolicy),
      MakeTable<MutatingBinding, AdmissionBindingRow<MutatingBinding>>(kAdmissionBinding),
      MakeTable<MutatingWebhooks, WebhooksRow<MutatingWebhooks>>(kWebhooks),
      MakeTable<ValidatingWebhooks, WebhooksRow<ValidatingWebhooks>>(kWebhooks),
  };
  return kTables;
}

}  // namespace skiff::api::printing
