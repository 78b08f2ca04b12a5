// The kinds that ask whether somebody may do something: SubjectAccessReview and those like it.
#include "api/object.h"
#include "api/same.h"
#include "api/validation/kinds.h"
#include "api/validation/validation.h"
#include "k8s.io/api/authorization/v1/generated.pb.h"

namespace skiff::api {
namespace {

template <typename Selector>
void CheckSelector(const Selector& selector, const Path& path, ErrorList* errors) {
  const bool raw = !selector.raw_selector().empty();
  if (raw && !selector.requirements().empty()) {
    errors->Invalid(path / "rawSelector", selector.raw_selector(),
                    "may not specified at the same time as requirements");
  }
  if (!raw && selector.requirements().empty()) {
    errors->Required(path / "requirements",
                     absl::StrCat("when ", path.text(),
                                  " is specified, requirements or rawSelector is required"));
  }
}

void CheckResource(const authorizationv1::ResourceAttributes& asked, const Path& path,
                   ErrorList* errors) {
  if (asked.has_field_selector()) {
    const Path at = path / "fieldSelector";
    CheckSelector(asked.field_selector(), at, errors);
    for (int i = 0; i < asked.field_selector().requirements_size(); ++i) {
      const metav1::FieldSelectorRequirement& one = asked.field_selector().requirements(i);
      const Path there = (at / "requirements")[i];
      if (one.key().empty()) errors->Required(there / "key", "must be specified");
      CheckOperator(one.operator_(), one.values_size(), there, errors);
    }
  }
  if (asked.has_label_selector()) {
    const Path at = path / "labelSelector";
    CheckSelector(asked.label_selector(), at, errors);
    for (int i = 0; i < asked.label_selector().requirements_size(); ++i) {
      CheckRequirement(asked.label_selector().requirements(i), (at / "requirements")[i], errors);
    }
  }
}

template <typename Spec>
void CheckAsked(const Spec& spec, ErrorList* errors) {
  const Path path("spec");
  if (spec.has_resource_attributes() && spec.has_non_resource_attributes()) {
    errors->Invalid(path / "nonResourceAttributes", spec.non_resource_attributes(),
                    "cannot be specified in combination with resourceAttributes");
  }
  if (!spec.has_resource_attributes() && !spec.has_non_resource_attributes()) {
    errors->Invalid(path / "resourceAttributes", nullptr,
                    "exactly one of nonResourceAttributes or resourceAttributes must be specified");
  }
  if (spec.has_resource_attributes()) {
    CheckResource(spec.resource_attributes(), path / "resourceAttributes", errors);
  }
}

void CheckSubject(const authorizationv1::SubjectAccessReviewSpec& spec, ErrorList* errors) {
  CheckAsked(spec, errors);
  if (spec.user().empty() && spec.groups().empty()) {
    errors->Invalid(Path("spec.user"), spec.user(),
                    "at least one of user or group must be specified");
  }
}

void CheckNoMeta(metav1::ObjectMeta meta, absl::string_view detail, ErrorList* errors) {
  meta.clear_managed_fields();
  const metav1::ObjectMeta& none = metav1::ObjectMeta::default_instance();
  if (!LooksSame(meta, none)) {
    errors->Invalid(Path("metadata"), meta, detail);
  }
}

}  // namespace

std::vector<FieldError> ValidateReview(const authorizationv1::SubjectAccessReview& review) {
  ErrorList errors;
  CheckSubject(review.spec(), &errors);
  CheckNoMeta(review.metadata(), "must be empty", &errors);
  return std::move(errors).Take();
}

std::vector<FieldError> ValidateReview(const authorizationv1::SelfSubjectAccessReview& review) {
  ErrorList errors;
  CheckAsked(review.spec(), &errors);
  CheckNoMeta(review.metadata(), "must be empty", &errors);
  return std::move(errors).Take();
}

std::vector<FieldError> ValidateReview(const authorizationv1::LocalSubjectAccessReview& review) {
  ErrorList errors;
  const authorizationv1::SubjectAccessReviewSpec& spec = review.spec();
  CheckSubject(spec, &errors);
  metav1::ObjectMeta meta = review.metadata();
  meta.clear_namespace_();
  CheckNoMeta(std::move(meta), "must be empty except for namespace", &errors);
  const std::string& asked = spec.resource_attributes().namespace_();
  if (spec.has_resource_attributes() && asked != review.metadata().namespace_()) {
    errors.Invalid(Path("spec.resourceAttributes.namespace"), asked,
                   "must match metadata.namespace");
  }
  if (spec.has_non_resource_attributes()) {
    errors.Invalid(Path("spec.nonResourceAttributes"), spec.non_resource_attributes(),
                   "disallowed on this kind of request");
  }
  return std::move(errors).Take();
}

}  // namespace skiff::api
