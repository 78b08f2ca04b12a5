#include "apiserver/auth/reviews.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/errors.h"
#include "api/object.h"
#include "api/selector.h"
#include "api/types.h"
#include "api/validation/validation.h"
#include "base/status.h"
#include "k8s.io/api/authentication/v1/generated.pb.h"
#include "k8s.io/api/authorization/v1/generated.pb.h"

namespace skiff::apiserver {
namespace {

template <typename Review>
absl::Status Check(const Review& review) {
  const std::vector<api::FieldError> errors = api::ValidateReview(review);
  return errors.empty() ? absl::OkStatus() : api::Invalid(api::ResourceOf<Review>(), "", errors);
}

// Names the selectors of a review that cannot be evaluated. Empty if there are none.
std::string SelectorErrors(const authorizationv1::ResourceAttributes& about) {
  std::vector<std::string> errors;
  const auto check = [&errors](const char* name, bool parses, const auto& requirements,
                               const auto& is_usable) {
    const auto usable = absl::c_count_if(requirements, is_usable);
    if (parses && usable == requirements.size()) return;
    errors.push_back(absl::StrCat("spec.resourceAttributes.", name, usable > 0 ? " partially" : "",
                                  " ignored due to parse error"));
  };
  const auto any_field = [](absl::string_view) { return true; };
  const auto compares = [](const auto& one) {
    return one.operator_() == "In" || one.operator_() == "NotIn";
  };
  const auto& fields = about.field_selector();
  check("fieldSelector", api::FieldSelector::Parse(any_field, fields.raw_selector()).ok(),
        fields.requirements(),
        [&](const auto& one) { return compares(one) && one.values_size() == 1; });
  const auto& labels = about.label_selector();
  check("labelSelector", api::LabelSelector::Parse(labels.raw_selector()).ok(),
        labels.requirements(), [&](const auto& one) {
          return compares(one) || one.operator_() == "Exists" || one.operator_() == "DoesNotExist";
        });
  return absl::StrJoin(errors, "; ");
}

template <typename Spec>
void Decide(const Authorizer& authorizer, const User& user, const Spec& spec,
            authorizationv1::SubjectAccessReviewStatus* status) {
  Attributes asked;
  asked.user = &user;
  if (spec.has_resource_attributes()) {
    const authorizationv1::ResourceAttributes& about = spec.resource_attributes();
    asked.verb = about.verb();
    asked.group = about.group();
    asked.version = about.version();
    asked.resource = about.resource();
    asked.subresource = about.subresource();
    asked.name_space = about.namespace_();
    asked.name = about.name();
    asked.field_selector = about.field_selector().raw_selector();
  } else {
    asked.verb = spec.non_resource_attributes().verb();
    asked.path = spec.non_resource_attributes().path();
  }
  const Decision decision = authorizer.Authorize(asked);
  status->Clear();
  status->set_allowed(decision.allowed());
  if (decision.kind == Decision::Kind::kDeny) status->set_denied(true);
  if (!decision.reason.empty()) status->set_reason(decision.reason);
  const std::string errors = SelectorErrors(spec.resource_attributes());
  if (!errors.empty()) status->set_evaluation_error(errors);
}

User SubjectOf(const authorizationv1::SubjectAccessReviewSpec& spec) {
  User out;
  out.name = spec.user();
  out.uid = spec.uid();
  out.groups = {spec.groups().begin(), spec.groups().end()};
  for (const auto& [key, values] : spec.extra()) {
    out.extra[key] = {values.items().begin(), values.items().end()};
  }
  return out;
}

template <typename Review>
absl::Status AnswerSubject(const Authorizer& authorizer, Review* review) {
  SKIFF_RETURN_IF_ERROR(Check(*review));
  Decide(authorizer, SubjectOf(review->spec()), review->spec(), review->mutable_status());
  return absl::OkStatus();
}

void AnswerRules(const Authorizer& authorizer, const User& user, absl::string_view name_space,
                 authorizationv1::SelfSubjectRulesReview* review) {
  authorizationv1::SubjectRulesReviewStatus* status = review->mutable_status();
  status->Clear();
  status->set_incomplete(false);
  for (const Rule& rule : authorizer.RulesOf(user, name_space)) {
    if (!rule.paths.empty()) {
      authorizationv1::NonResourceRule* out = status->add_non_resource_rules();
      for (const std::string& verb : rule.verbs) out->add_verbs(verb);
      for (const std::string& path : rule.paths) out->add_non_resource_urls(path);
      continue;
    }
    authorizationv1::ResourceRule* out = status->add_resource_rules();
    for (const std::string& verb : rule.verbs) out->add_verbs(verb);
    for (const std::string& group : rule.groups) out->add_api_groups(group);
    for (const std::string& resource : rule.resources) out->add_resources(resource);
    for (const std::string& name : rule.names) out->add_resource_names(name);
  }
}

absl::Status AnswerToken(const Authenticator& authenticator,
                         authenticationv1::TokenReview* review) {
  if (review->spec().token().empty()) {
    return api::BadRequest("token is required for TokenReview in authentication");
  }
  const auto& audiences = review->spec().audiences();
  const auto owner =
      authenticator.FindToken(review->spec().token(), {audiences.begin(), audiences.end()});
  if (absl::IsUnavailable(owner.status())) return owner.status();
  authenticationv1::TokenReviewStatus* status = review->mutable_status();
  status->Clear();
  if (!owner.ok()) {
    // Kubernetes asks several, and tells what each of them had to say.
    const std::string why(owner.status().message());
    status->set_error(why == kInvalidToken ? why
                                           : absl::StrCat("[", kInvalidToken, ", ", why, "]"));
    return absl::OkStatus();
  }
  status->set_authenticated(true);
  CopyUser(*owner->user, status->mutable_user());
  for (const std::string& audience : owner->audiences) status->add_audiences(audience);
  return absl::OkStatus();
}

}  // namespace

bool IsReview(const api::ResourceInfo& resource) {
  return resource.group == "authentication.k8s.io" || resource.group == "authorization.k8s.io";
}

absl::Status AnswerReview(const Authenticator& authenticator, const Authorizer& authorizer,
                          const User& user, absl::string_view name_space,
                          google::protobuf::Message* review) {
  if (auto* token =
          google::protobuf::DynamicCastToGenerated<authenticationv1::TokenReview>(review)) {
    return AnswerToken(authenticator, token);
  }
  if (auto* self =
          google::protobuf::DynamicCastToGenerated<authenticationv1::SelfSubjectReview>(review)) {
    self->Clear();
    CopyUser(user, self->mutable_status()->mutable_user_info());
    return absl::OkStatus();
  }
  if (auto* self =
          google::protobuf::DynamicCastToGenerated<authorizationv1::SelfSubjectAccessReview>(
              review)) {
    SKIFF_RETURN_IF_ERROR(Check(*self));
    Decide(authorizer, user, self->spec(), self->mutable_status());
    return absl::OkStatus();
  }
  if (auto* rules =
          google::protobuf::DynamicCastToGenerated<authorizationv1::SelfSubjectRulesReview>(
              review)) {
    if (rules->spec().namespace_().empty()) return api::BadRequest("no namespace on request");
    const std::string name_space = rules->spec().namespace_();
    rules->Clear();  // It is not said again what was asked.
    AnswerRules(authorizer, user, name_space, rules);
    return absl::OkStatus();
  }
  if (auto* local =
          google::protobuf::DynamicCastToGenerated<authorizationv1::LocalSubjectAccessReview>(
              review)) {
    if (local->metadata().namespace_().empty()) {
      local->mutable_metadata()->set_namespace_(std::string(name_space));
    }
    return AnswerSubject(authorizer, local);
  }
  return AnswerSubject(
      authorizer,
      google::protobuf::DynamicCastToGenerated<authorizationv1::SubjectAccessReview>(review));
}

}  // namespace skiff::apiserver
