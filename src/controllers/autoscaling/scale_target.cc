#include "controllers/autoscaling/scale_target.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/custom_kind.h"
#include "api/errors.h"
#include "api/scale.h"
#include "base/status.h"
#include "k8s.io/apiextensions_apiserver/pkg/apis/apiextensions/v1/generated.pb.h"

namespace skiff::controllers {
namespace {

// `path` is ".status.replicas". Returns "" if the field is absent.
std::string TextAtScalePath(const api::JsonValue& content, absl::string_view path) {
  const api::JsonValue* at = &content;
  for (const absl::string_view name : absl::StrSplit(path, '.', absl::SkipEmpty())) {
    if (at != nullptr) at = at->is_object() ? at->Find(name) : nullptr;
  }
  return at == nullptr ? "" : at->text();
}

absl::StatusOr<ScaleTarget> CustomScaleTarget(const api::ObjectPtr& object,
                                              InformerSet* informers) {
  using CustomDefinition = apiextensionsv1::CustomResourceDefinition;
  ScaleTarget out;
  out.object = object;
  SKIFF_ASSIGN_OR_RETURN(out.spec_replicas, informers->CustomReplicas(*object));
  const api::ObjectPtr definition =
      informers->Of<CustomDefinition>().Get("/" + object->resource().qualified());
  const api::JsonValue content = api::ContentOf(object->message());
  for (const auto& version : definition->As<CustomDefinition>().spec().versions()) {
    if (version.name() != object->resource().version) continue;
    const auto& scale = version.subresources().scale();
    out.selector = TextAtScalePath(content, scale.label_selector_path());
    if (!absl::SimpleAtoi(TextAtScalePath(content, scale.status_replicas_path()),
                          &out.status_replicas)) {
      out.status_replicas = 0;
    }
  }
  return out;
}

}  // namespace

const api::ResourceInfo* ReferencedResource(
    const autoscalingv2::CrossVersionObjectReference& reference, const InformerSet& informers) {
  const size_t slash = reference.api_version().find('/');
  const std::string group =
      slash == std::string::npos ? "" : reference.api_version().substr(0, slash);
  for (const api::ResourceInfo& resource : api::Resources()) {
    if (resource.group == group && resource.kind == reference.kind()) return &resource.stored();
  }
  return informers.FindKind(reference.api_version(), reference.kind());
}

absl::StatusOr<ScaleTarget> FindScaleTarget(const api::Object& autoscaler, InformerSet* informers) {
  const auto& reference =
      autoscaler.As<autoscalingv2::HorizontalPodAutoscaler>().spec().scale_target_ref();
  const api::ResourceInfo* const resource = ReferencedResource(reference, *informers);
  const client::Informer* const view = resource == nullptr ? nullptr : informers->Find(*resource);
  if (view == nullptr) {
    return absl::NotFoundError(absl::StrCat("no matches for kind \"", reference.kind(),
                                            "\" in version \"", reference.api_version(), "\""));
  }
  if (!api::HasScale(*resource)) {
    return absl::FailedPreconditionError(
        absl::StrCat(resource->qualified(), " does not implement the scale subresource"));
  }
  const api::ObjectPtr object =
      view->Get(absl::StrCat(autoscaler.meta().namespace_(), "/", reference.name()));
  if (object == nullptr) return api::NotFound(*resource, reference.name());
  if (api::IsCustom(*resource)) return CustomScaleTarget(object, informers);
  const autoscalingv1::Scale scale = api::ScaleOf(*object);
  return ScaleTarget{object, scale.spec().replicas(), scale.status().replicas(),
                     scale.status().selector()};
}

}  // namespace skiff::controllers
