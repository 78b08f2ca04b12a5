#include "apiserver/admission/mutating_policy.h"

#include <map>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/errors.h"
#include "api/same.h"
#include "apiserver/admission/compiled_objects.h"
#include "apiserver/admission/mutated_object.h"
#include "apiserver/admission/policy.h"
#include "apiserver/admission/policy_params.h"
#include "apiserver/admission/request_match.h"
#include "apiserver/admission/webhook_calls.h"
#include "base/status.h"
#include "cel/patterns.h"

namespace skiff::apiserver {
namespace {

using admissionregistrationv1::MutatingAdmissionPolicy;
using admissionregistrationv1::MutatingAdmissionPolicyBinding;

// One request on its way through the bound policies, in the order of their names.
class MutatingPolicyRun {
 public:
  MutatingPolicyRun(const AdmissionRequest& request, google::protobuf::Message* object)
      : request_(request), round_(*request.round), object_(object) {}

  // Rules and selectors see the object before any policy has changed it.
  void Select(const std::shared_ptr<const MutatingPolicy>& policy,
              const std::vector<api::ObjectPtr>& bindings) {
    const auto resource = MatchRequest(policy->spec->match_constraints(), request_, object_);
    if (!resource.ok()) return Misconfigured(*policy, nullptr, resource.status());
    if (*resource == nullptr) return;
    for (const api::ObjectPtr& binding : bindings) {
      const auto& spec = binding->As<MutatingAdmissionPolicyBinding>().spec();
      if (spec.has_match_resources()) {
        const auto bound = MatchRequest(spec.match_resources(), request_, object_);
        if (!bound.ok()) Misconfigured(*policy, binding.get(), bound.status());
        if (!bound.ok() || *bound == nullptr) continue;
      }
      const auto params = FindParams(*policy->spec, spec, request_);
      if (!params.ok()) {
        Misconfigured(*policy, binding.get(), params.status());
        continue;
      }
      for (const api::ObjectPtr& param : *params) {
        invocations_.push_back({policy, binding, param, *resource});
      }
    }
  }

  // Reinvocation is tracked together with that of webhooks, because each causes the other's.
  absl::Status Run() {
    if (round_.second && round_.last != nullptr && !api::LooksSame(*round_.last, *object_)) {
      round_.AskAgain();
    }
    for (const Invocation& invocation : invocations_) SKIFF_RETURN_IF_ERROR(Invoke(invocation));
    if (AwaitsConversion(request_)) return AwaitWebhooks();
    if (failure_.has_message()) return api::FromMetaStatus(failure_);
    // As in Kubernetes, any mutation causes a second round, also for its own policy.
    if (applied_) {
      round_.AskAgain();
      round_.changed = true;
    }
    if (!round_.second && !round_.asked.empty()) {
      round_.last.reset(object_->New());
      round_.last->CopyFrom(*object_);
    }
    return absl::OkStatus();
  }

 private:
  struct Invocation {
    std::shared_ptr<const MutatingPolicy> policy;
    api::ObjectPtr binding;
    api::ObjectPtr param;               // May be null.
    const api::ResourceInfo* resource;  // The version that the policy matched.

    // No webhook's ID contains a space.
    std::string Id() const {
      return absl::StrCat("binding ", binding->meta().name(), " ",
                          param == nullptr ? "" : param->meta().name());
    }
  };

  // Each expression sees the object as the previous mutation left it, and so do the variables.
  std::unique_ptr<SeenRequest> See(const Invocation& invocation) const {
    auto seen = std::make_unique<SeenRequest>(request_, object_, *invocation.resource);
    if (AwaitsConversion(request_)) return nullptr;
    seen->values().SetParams(invocation.param.get());
    seen->values().SetVariables(invocation.policy->variables);
    return seen;
  }

  absl::Status Invoke(const Invocation& invocation) {
    const MutatingPolicy& policy = *invocation.policy;
    if (round_.second && !round_.again.contains(invocation.Id())) return absl::OkStatus();
    if (!policy.conditions.empty()) {
      const auto seen = See(invocation);
      if (seen == nullptr) return AwaitWebhooks();
      const absl::StatusOr<bool> holds = AllHold(policy.conditions, &seen->values());
      if (!holds.ok()) Fail(policy, invocation.binding.get(), holds.status().message(), "Invalid");
      if (!holds.ok() || !*holds) return absl::OkStatus();
    }
    for (const CompiledMutation& mutation : policy.mutations) {
      SKIFF_RETURN_IF_ERROR(Apply(invocation, mutation));
    }
    if (policy.spec->reinvocation_policy() == "IfNeeded") round_.asked.insert(invocation.Id());
    return absl::OkStatus();
  }

  absl::Status Apply(const Invocation& invocation, const CompiledMutation& mutation) {
    const auto seen = See(invocation);
    if (seen == nullptr) return AwaitWebhooks();
    auto mutated = ApplyMutation(mutation, request_, seen.get());
    if (absl::IsInternal(mutated.status())) return mutated.status();
    if (mutated.ok() && request_.operation == AdmissionRequest::Operation::kConnect) {
      if (*mutated == nullptr || api::LooksSame(**mutated, *object_)) return absl::OkStatus();
      mutated = absl::InvalidArgumentError("the options of a CONNECT request cannot be modified");
    }
    if (!mutated.ok()) {
      Fail(*invocation.policy, invocation.binding.get(), mutated.status().message(), "Invalid");
      return absl::OkStatus();
    }
    applied_ = true;
    if (*mutated == nullptr) return absl::OkStatus();
    SKIFF_ASSIGN_OR_RETURN(const bool changed,
                           TakeMutated(request_, *seen, *std::move(mutated), object_));
    if (changed) round_.AskAgain();
    return absl::OkStatus();
  }

  void Misconfigured(const MutatingPolicy& policy, const api::Object* binding,
                     const absl::Status& cause) {
    Fail(policy, binding,
         absl::StrCat("failed to configure ", binding == nullptr ? "policy" : "binding", ": ",
                      cause.message()),
         "Forbidden");
  }

  // The first failure is the message of the response, and each one is a cause.
  void Fail(const MutatingPolicy& policy, const api::Object* binding, absl::string_view cause,
            const char* reason) {
    if (policy.spec->failure_policy() == "Ignore") return;
    const std::string& name = policy.object->meta().name();
    const std::string message =
        binding == nullptr ? absl::StrCat("policy \"", name, "\" denied request: ", cause)
                           : absl::StrCat("policy '", name, "' with binding '",
                                          binding->meta().name(), "' denied request: ", cause);
    if (!failure_.has_message()) {
      failure_ = api::ToMetaStatus(api::Forbidden(*request_.resource, request_.name, message));
      failure_.set_message(message);
      failure_.set_reason(reason);
    }
    failure_.mutable_details()->add_causes()->set_message(message);
  }

  const AdmissionRequest& request_;
  AdmissionRound& round_;
  google::protobuf::Message* const object_;
  std::vector<Invocation> invocations_;
  bool applied_ = false;
  metav1::Status failure_;
};

}  // namespace

std::shared_ptr<const MutatingPolicy> CompileMutatingPolicy(api::ObjectPtr object) {
  const cel::PatternScope patterns;
  auto out = std::make_shared<MutatingPolicy>();
  const auto& spec = object->As<MutatingAdmissionPolicy>().spec();
  out->spec = &spec;
  out->object = std::move(object);
  std::vector<cel::Field> fields;
  ExpressionScope scope;
  scope.params = spec.has_param_kind();
  scope.variables = &fields;
  out->variables = CompileVariables(spec.variables(), scope, &fields);
  for (const auto& condition : spec.match_conditions()) {
    out->conditions.push_back(
        {condition.name(), CompileExpression(condition.expression(), scope, {cel::Kind::kBool})});
  }
  for (const auto& mutation : spec.mutations()) {
    out->mutations.push_back(CompileMutation(mutation, scope));
  }
  return out;
}

AdmissionPlugin MutatingAdmissionPolicies() {
  const auto cache = std::make_shared<CompiledObjects<MutatingPolicy>>(CompileMutatingPolicy);
  const auto mutate = [cache](const AdmissionRequest& request, google::protobuf::Message* object) {
    static const api::ResourceInfo& policies = api::ResourceOf<MutatingAdmissionPolicy>();
    static const api::ResourceInfo& bindings = api::ResourceOf<MutatingAdmissionPolicyBinding>();
    if (object == nullptr) {
      if (request.resource == &policies) cache->Forget(request.name);
      return absl::OkStatus();
    }
    std::map<std::string, std::vector<api::ObjectPtr>> bound;  // By policy.
    request.list(bindings, "", [&](const api::ObjectPtr& one) {
      bound[one->As<MutatingAdmissionPolicyBinding>().spec().policy_name()].push_back(one);
    });
    if (bound.empty() || IsPolicyOrBinding(*request.resource)) return absl::OkStatus();
    MutatingPolicyRun run(request, object);
    for (const auto& [name, its_bindings] : bound) {
      const api::ObjectPtr policy = request.find(policies, "", name);
      if (policy != nullptr) run.Select(cache->Find(policy), its_bindings);
    }
    return run.Run();
  };
  return {"MutatingAdmissionPolicy", mutate, nullptr, /*all_paths=*/true};
}

}  // namespace skiff::apiserver
