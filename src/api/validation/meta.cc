#include <algorithm>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "api/same.h"
#include "api/validation/kinds.h"
#include "api/validation/names.h"

namespace skiff::api {
namespace {

constexpr size_t kAnnotationBytes = 256 * 1024;

void CheckOwner(const metav1::OwnerReference& owner, const Path& path, ErrorList* errors) {
  const std::string& version = owner.api_version();
  if (version.empty() || std::count(version.begin(), version.end(), '/') > 1 ||
      version.back() == '/') {
    errors->Invalid(path / "apiVersion", version, "version must not be empty");
  }
  const std::pair<const char*, const std::string&> members[] = {
      {"kind", owner.kind()}, {"name", owner.name()}, {"uid", owner.uid()}};
  for (const auto& [member, text] : members) {
    if (text.empty()) errors->Invalid(path / member, text, "must not be empty");
  }
  if (version == "v1" && owner.kind() == "Event") {
    errors->Invalid(path, owner, "/v1, Kind=Event is disallowed from being an owner");
  }
}

// Kubernetes does not say which of them it means.
void CheckOwners(const metav1::ObjectMeta& meta, const Path& path, ErrorList* errors) {
  std::string controller;
  for (const metav1::OwnerReference& owner : meta.owner_references()) {
    CheckOwner(owner, path, errors);
    if (!owner.controller()) continue;
    const std::string name = absl::StrCat(owner.kind(), "/", owner.name());
    if (!controller.empty()) {
      errors->Invalid(path, meta.owner_references(),
                      absl::StrCat("Only one reference can have Controller set to true. Found "
                                   "\"true\" in references for ",
                                   controller, " and ", name));
    } else {
      controller = name;
    }
  }
}

// Runs with every write: a path is made for what is there, or is wrong.
void CheckCommon(const metav1::ObjectMeta& meta, const Path& path, ErrorList* errors) {
  if (meta.generation() < 0) errors->NotNegative(path / "generation", meta.generation());
  if (!meta.labels().empty()) CheckLabels(meta.labels(), path / "labels", errors);
  if (!meta.annotations().empty()) {
    CheckAnnotations(meta.annotations(), path / "annotations", errors);
  }
  if (!meta.owner_references().empty()) CheckOwners(meta, path / "ownerReferences", errors);
  for (const std::string& finalizer : meta.finalizers()) {
    errors->InvalidEach(path / "finalizers", finalizer, CheckQualifiedName(finalizer));
  }
  const std::set<std::string> finalizers(meta.finalizers().begin(), meta.finalizers().end());
  if (finalizers.count("orphan") > 0 && finalizers.count("foregroundDeletion") > 0) {
    errors->Invalid(path / "finalizers", absl::StrJoin(finalizers, ","),
                    "finalizer orphan and foregroundDeletion cannot be both set");
  }
}

// A generated name is its prefix and a random suffix, so a dash at the end of the prefix is right.
Sentences CheckPrefix(NameCheck check, absl::string_view prefix) {
  std::string text(prefix);
  if (text.size() > 1 && text.back() == '-') text.back() = 'a';
  return check(text);
}

template <typename T>
void Unchanged(const Path& path, absl::string_view member, const T& now, const T& old,
               ErrorList* errors) {
  if (now != old) errors->Invalid(path / member, now, kImmutable);
}

bool SameTime(const metav1::Time& a, const metav1::Time& b) {
  return a.seconds() == b.seconds() && a.nanos() == b.nanos();
}

}  // namespace

bool IsKnownFinalizer(absl::string_view name) {
  return absl::StrContains(name, '/') || name == "kubernetes" || name == "orphan" ||
         name == "foregroundDeletion";
}

void CheckKnownFinalizers(const metav1::ObjectMeta& meta, ErrorList* errors) {
  for (int i = 0; i < meta.finalizers_size(); ++i) {
    if (IsKnownFinalizer(meta.finalizers(i))) continue;
    errors->Invalid(Path("metadata.finalizers")[i], meta.finalizers(i),
                    "name is neither a standard finalizer name nor is it fully qualified");
  }
}

void CheckLabels(const Labels& labels, const Path& path, ErrorList* errors) {
  for (const auto& [key, value] : labels) {
    errors->InvalidEach(path, key, CheckQualifiedName(key));
    errors->InvalidEach(path, value, CheckLabelValue(value));
  }
}

void CheckAnnotations(const Labels& annotations, const Path& path, ErrorList* errors) {
  size_t bytes = 0;
  for (const auto& [key, value] : annotations) {
    errors->InvalidEach(path, key, CheckQualifiedName(absl::AsciiStrToLower(key)));
    bytes += key.size() + value.size();
  }
  if (bytes > kAnnotationBytes) errors->TooLong(path, kAnnotationBytes);
}

void CheckOperator(const std::string& op, int values, const Path& at, ErrorList* errors) {
  if ((op == "In" || op == "NotIn") && values == 0) {
    errors->Required(at / "values", "must be specified when `operator` is 'In' or 'NotIn'");
  } else if ((op == "Exists" || op == "DoesNotExist") && values > 0) {
    errors->Forbidden(at / "values",
                      "may not be specified when `operator` is 'Exists' or 'DoesNotExist'");
  }
}

void CheckRequirement(const metav1::LabelSelectorRequirement& requirement, const Path& at,
                      ErrorList* errors) {
  CheckOperator(requirement.operator_(), requirement.values_size(), at, errors);
  errors->InvalidEach(at / "key", requirement.key(), CheckQualifiedName(requirement.key()));
  for (int i = 0; i < requirement.values_size(); ++i) {
    errors->InvalidEach((at / "values")[i], requirement.values(i),
                        CheckLabelValue(requirement.values(i)));
  }
}

void CheckLabelSelector(const metav1::LabelSelector& selector, const Path& path,
                        ErrorList* errors) {
  static const std::set<absl::string_view> kOperators = {"In", "NotIn", "Exists", "DoesNotExist"};
  CheckLabels(selector.match_labels(), path / "matchLabels", errors);
  for (int i = 0; i < selector.match_expressions_size(); ++i) {
    const metav1::LabelSelectorRequirement& expression = selector.match_expressions(i);
    const Path at = (path / "matchExpressions")[i];
    if (!kOperators.contains(expression.operator_())) {
      errors->Invalid(at / "operator", expression.operator_(), "not a valid selector operator");
    }
    CheckRequirement(expression, at, errors);
  }
}

void CheckMeta(const metav1::ObjectMeta& meta, bool namespaced, NameCheck name, ErrorList* errors) {
  const Path path("metadata");
  if (!meta.generate_name().empty()) {
    errors->InvalidEach(path / "generateName", meta.generate_name(),
                        CheckPrefix(name, meta.generate_name()));
  }
  if (meta.name().empty()) {
    errors->Required(path / "name", "name or generateName is required");
  } else {
    errors->InvalidEach(path / "name", meta.name(), name(meta.name()));
  }
  if (!namespaced) {
    if (!meta.namespace_().empty()) {
      errors->Forbidden(path / "namespace", "not allowed on this type");
    }
  } else if (meta.namespace_().empty()) {
    errors->Required(path / "namespace");
  } else {
    errors->InvalidEach(path / "namespace", meta.namespace_(),
                        CheckDns1123Label(meta.namespace_()));
  }
  CheckCommon(meta, path, errors);
}

void CheckTemplateMeta(const metav1::ObjectMeta& meta, const Path& path, ErrorList* errors) {
  CheckAnnotations(meta.annotations(), path / "annotations", errors);
  CheckLabels(meta.labels(), path / "labels", errors);
  std::vector<const google::protobuf::FieldDescriptor*> given;
  meta.GetReflection()->ListFields(meta, &given);
  for (const google::protobuf::FieldDescriptor* field : given) {
    const std::string& name = field->json_name();
    if (name == "annotations" || name == "labels") continue;
    metav1::ObjectMeta without = meta;
    without.GetReflection()->ClearField(&without, field);
    if (LooksSame(meta, without)) continue;  // An empty value counts as absent.
    errors->Forbidden(path / (name == "uid" ? "uID" : name), "cannot be set");
  }
}

void CheckMetaUpdate(const metav1::ObjectMeta& now, const metav1::ObjectMeta& old,
                     ErrorList* errors) {
  const Path path("metadata");
  if (old.has_deletion_timestamp()) {
    const std::set<std::string> before(old.finalizers().begin(), old.finalizers().end());
    std::vector<std::string> added;
    for (const std::string& finalizer : now.finalizers()) {
      if (before.count(finalizer) == 0) added.push_back(JsonOf(finalizer));
    }
    if (!added.empty()) {
      errors->Forbidden(path / "finalizers",
                        absl::StrCat("no new finalizers can be added if the object is being "
                                     "deleted, found new finalizers []string{",
                                     absl::StrJoin(added, ", "), "}"));
    }
  }
  if (now.resource_version().empty()) {
    errors->Invalid(path / "resourceVersion", now.resource_version(),
                    "must be specified for an update");
  }
  if (now.generation() < old.generation()) {
    errors->Invalid(path / "generation", now.generation(), "must not be decremented");
  }
  Unchanged(path, "name", now.name(), old.name(), errors);
  Unchanged(path, "namespace", now.namespace_(), old.namespace_(), errors);
  Unchanged(path, "uid", now.uid(), old.uid(), errors);
  if (!SameTime(now.creation_timestamp(), old.creation_timestamp())) {
    errors->Invalid(path / "creationTimestamp", now.creation_timestamp(), kImmutable);
  }
  if (now.has_deletion_timestamp() != old.has_deletion_timestamp() ||
      !SameTime(now.deletion_timestamp(), old.deletion_timestamp())) {
    errors->Invalid(path / "deletionTimestamp", now.deletion_timestamp(), kImmutable);
  }
  Unchanged(path, "deletionGracePeriodSeconds", now.deletion_grace_period_seconds(),
            old.deletion_grace_period_seconds(), errors);
  CheckCommon(now, path, errors);
}

}  // namespace skiff::api
