// ValidatingAdmissionPolicy: asks the policies that are bound to requests of that kind.
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "api/errors.h"
#include "apiserver/admission/compiled_objects.h"
#include "apiserver/admission/policy.h"
#include "apiserver/admission/policy_params.h"
#include "apiserver/admission/request_match.h"
#include "apiserver/admission/seen_request.h"
#include "base/status.h"

namespace skiff::apiserver {
namespace {

using google::protobuf::Message;
using Policy = admissionregistrationv1::ValidatingAdmissionPolicy;
using PolicyBinding = admissionregistrationv1::ValidatingAdmissionPolicyBinding;

constexpr size_t kLongestExpressionMessage = 5 << 10;

// Why a request is refused; a reason of Kubernetes' API, or "".
struct Refusal {
  std::string message;
  std::string reason;
};

int32_t CodeOfReason(const std::string& reason) {
  if (reason == "Forbidden") return 403;
  if (reason == "Unauthorized") return 401;
  if (reason == "RequestEntityTooLarge") return 413;
  return 422;
}

absl::Status StatusOf(const AdmissionRequest& request, const Refusal& refusal) {
  metav1::Status status =
      api::ToMetaStatus(api::Forbidden(*request.resource, request.name, refusal.message));
  const std::string reason = refusal.reason.empty() ? "Invalid" : refusal.reason;
  status.set_code(CodeOfReason(reason));
  status.set_reason(reason);
  status.mutable_details()->add_causes()->set_message(refusal.message);
  return api::FromMetaStatus(status);
}

// One policy, with one binding and one parameter: what is wrong with the request.
class Evaluation {
 public:
  Evaluation(const AdmissionPolicy& policy, RequestValues* values)
      : policy_(policy), values_(*values) {}

  std::vector<Refusal> Run() {
    const absl::StatusOr<bool> meant = AllHold(policy_.conditions, &values_);
    if (!meant.ok()) return Failure(meant.status());
    if (!*meant) return {};
    meant_ = true;
    std::vector<Refusal> out;
    for (const PolicyValidation& validation : policy_.validations) {
      const auto result = values_.Evaluate(validation.rule, &budget_);
      if (absl::IsResourceExhausted(result.status())) return Failure(result.status());
      if (!result.ok()) {
        for (Refusal& one : Failure(result.status())) out.push_back(std::move(one));
      } else if (!result->is_true()) {
        out.push_back({MessageOf(validation), validation.reason});
      }
    }
    return out;
  }

  // Nobody keeps a record of requests that annotations could be written to: all that there is to
  // them is whether they can be made.
  absl::Status CheckAnnotations() {
    if (!meant_) return absl::OkStatus();
    int64_t budget = cel::kCostBudget;
    for (const NamedExpression& annotation : policy_.annotations) {
      const auto result = values_.Evaluate(annotation.expression, &budget);
      if (!result.ok() && !policy_.ignores_failures()) return result.status();
    }
    return absl::OkStatus();
  }

 private:
  std::vector<Refusal> Failure(const absl::Status& why) const {
    if (policy_.ignores_failures()) return {};
    return {{std::string(why.message()), ""}};
  }

  // What the rule's own expression says, if it says something that fits in a line.
  std::string MessageOf(const PolicyValidation& validation) {
    if (validation.message.source.empty()) return validation.text;
    const auto result = values_.Evaluate(validation.message, &budget_);
    if (!result.ok() || result->kind() != cel::Kind::kString) return validation.text;
    const absl::string_view text = absl::StripAsciiWhitespace(result->text());
    const bool fits = !text.empty() && text.size() <= kLongestExpressionMessage &&
                      text.find('\n') == absl::string_view::npos;
    return fits ? std::string(text) : validation.text;
  }

  const AdmissionPolicy& policy_;
  RequestValues& values_;
  int64_t budget_ = cel::kCostBudget;
  bool meant_ = false;  // The policy, of this request.
};

// One request on its way through all policies that are bound.
class PolicyRun {
 public:
  PolicyRun(const AdmissionRequest& request, const Message* object)
      : request_(request), object_(object) {}

  void Ask(const AdmissionPolicy& policy, const std::vector<api::ObjectPtr>& bindings) {
    const auto meant = MatchRequest(policy.spec->match_constraints(), request_, object_);
    if (!meant.ok()) return Misconfigured(policy, nullptr, meant.status());
    if (*meant == nullptr) return;
    for (const api::ObjectPtr& one : bindings) AskBound(policy, one->As<PolicyBinding>(), **meant);
  }

  absl::Status Verdict() const {
    return refusal_ ? StatusOf(request_, *refusal_) : absl::OkStatus();
  }

 private:
  void AskBound(const AdmissionPolicy& policy, const PolicyBinding& binding,
                const api::ResourceInfo& resource) {
    if (binding.spec().has_match_resources()) {
      const auto meant = MatchRequest(binding.spec().match_resources(), request_, object_);
      if (!meant.ok()) return Misconfigured(policy, &binding, meant.status());
      if (*meant == nullptr) return;
    }
    const auto params = FindParams(*policy.spec, binding.spec(), request_);
    if (!params.ok()) return Misconfigured(policy, &binding, params.status());
    for (const api::ObjectPtr& param : *params) {
      SeenRequest& seen = SeenAs(resource);
      seen.values().SetParams(param.get());
      seen.values().SetVariables(policy.variables);
      Evaluation evaluation(policy, &seen.values());
      for (const Refusal& refusal : evaluation.Run()) Act(policy, binding, refusal);
      const absl::Status annotated = evaluation.CheckAnnotations();
      if (!annotated.ok()) Refuse(policy, &binding, {std::string(annotated.message()), ""});
    }
  }

  SeenRequest& SeenAs(const api::ResourceInfo& resource) {
    std::unique_ptr<SeenRequest>& seen = seen_[&resource];
    if (seen == nullptr) seen = std::make_unique<SeenRequest>(request_, object_, resource);
    return *seen;
  }

  void Act(const AdmissionPolicy& policy, const PolicyBinding& binding, const Refusal& refusal) {
    for (const std::string& action : binding.spec().validation_actions()) {
      if (action == "Deny") Refuse(policy, &binding, refusal);
      if (action != "Warn") continue;
      request_.warnings->push_back(absl::StrCat("Validation failed for ValidatingAdmissionPolicy '",
                                                policy.object->meta().name(), "' with binding '",
                                                binding.metadata().name(), "': ", refusal.message));
    }
  }

  void Misconfigured(const AdmissionPolicy& policy, const PolicyBinding* binding,
                     const absl::Status& why) {
    if (policy.ignores_failures()) return;
    Refuse(policy, binding,
           {absl::StrCat("failed to configure ", binding == nullptr ? "policy" : "binding", ": ",
                         why.message()),
            ""});
  }

  // The first one is what is answered.
  void Refuse(const AdmissionPolicy& policy, const PolicyBinding* binding, const Refusal& refusal) {
    if (refusal_) return;
    const std::string with =
        binding == nullptr ? "" : absl::StrCat(" with binding '", binding->metadata().name(), "'");
    refusal_ = {absl::StrCat("ValidatingAdmissionPolicy '", policy.object->meta().name(), "'", with,
                             " denied request: ", refusal.message),
                refusal.reason};
  }

  const AdmissionRequest& request_;
  const Message* const object_;
  std::map<const api::ResourceInfo*, std::unique_ptr<SeenRequest>> seen_;
  std::optional<Refusal> refusal_;
};

}  // namespace

AdmissionPlugin ValidatingAdmissionPolicies() {
  const auto check = [cache = std::make_shared<CompiledObjects<AdmissionPolicy>>(CompilePolicy)](
                         const AdmissionRequest& request, const Message* object) {
    static const api::ResourceInfo& policies = api::ResourceOf<Policy>();
    static const api::ResourceInfo& bindings = api::ResourceOf<PolicyBinding>();
    // No policy is held to policies: who shuts himself out must be able to come in again.
    if (IsPolicyOrBinding(*request.resource)) {
      if (request.operation == AdmissionRequest::Operation::kDelete) cache->Forget(request.name);
      return request.subresource.empty() ? CheckParamAccess(request, object) : absl::OkStatus();
    }
    std::map<std::string, std::vector<api::ObjectPtr>> bound;  // By policy.
    request.list(bindings, "", [&](const api::ObjectPtr& one) {
      bound[one->As<PolicyBinding>().spec().policy_name()].push_back(one);
    });
    if (bound.empty()) return absl::OkStatus();
    PolicyRun run(request, object);
    for (const auto& [name, its_bindings] : bound) {
      const api::ObjectPtr policy = request.find(policies, "", name);
      if (policy != nullptr) run.Ask(*cache->Find(policy), its_bindings);
    }
    return run.Verdict();
  };
  return {"ValidatingAdmissionPolicy", nullptr, check, /*all_paths=*/true};
}

}  // namespace skiff::apiserver
