// The binding path of a pod, on which schedulers say which node it goes to.
#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "api/egress.h"
#include "api/errors.h"
#include "api/json_value.h"
#include "api/pod_isolation.h"
#include "api/validation/names.h"
#include "apiserver/rest/planner.h"
#include "base/status.h"

namespace skiff::apiserver {

absl::Status CheckHome(const metav1::ObjectMeta& sent, const client::Write& write) {
  if (sent.namespace_().empty() || sent.namespace_() == write.name_space) return absl::OkStatus();
  return api::BadRequest(
      "the namespace of the provided object does not match the namespace sent on the request");
}

absl::Status Planner::Bind(client::Write&& write) {
  const api::ResourceInfo& resource = *write.resource;
  const auto& binding = static_cast<const corev1::Binding&>(*write.object);
  if (write.name.empty()) write.name = binding.metadata().name();
  if (write.name_space.empty()) write.name_space = binding.metadata().namespace_();
  if (write.name != binding.metadata().name()) {
    return api::BadRequest("name in URL does not match name in Binding object");
  }
  SKIFF_RETURN_IF_ERROR(CheckHome(binding.metadata(), write));
  if (write.uid.empty()) write.uid = binding.metadata().uid();
  if (!binding.metadata().resource_version().empty()) {
    metav1::Preconditions wanted;
    wanted.set_resource_version(binding.metadata().resource_version());
    TakePreconditions(wanted, &write);
  }
  const api::ResourceInfo& bindings = api::ResourceOf<corev1::Binding>();
  const std::string& target = binding.target().kind();
  if (!target.empty() && target != "Node") {
    return api::Invalid(bindings, write.name,
                        {{api::FieldError::Kind::kNotSupported, "target.kind",
                          api::JsonString(target), "supported values: \"Node\", \"<empty>\""}});
  }
  if (binding.target().name().empty()) {
    return api::Invalid(bindings, write.name,
                        {{api::FieldError::Kind::kRequired, "target.name", "", ""}});
  }
  if (write.name.empty()) return api::BadRequest("Name parameter required.");
  if (const auto faults = api::CheckPathSegment(write.name); !faults.empty()) {
    return api::BadRequest(
        absl::StrCat("Name parameter invalid: ", api::JsonString(write.name), ": ", faults[0]));
  }
  const std::string key = store::Key(resource, write.name_space, write.name);
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr old, Current(write, key));
  const auto& pod = old->As<corev1::Pod>();
  if (pod.metadata().has_deletion_timestamp()) {
    return api::Conflict(
        resource, write.name,
        absl::StrCat("pod ", write.name, " is being deleted, cannot be assigned to a host"));
  }
  if (!pod.spec().node_name().empty()) {
    return api::Conflict(resource, write.name,
                         absl::StrCat("pod ", write.name, " is already assigned to node \"",
                                      pod.spec().node_name(), "\""));
  }
  if (!pod.spec().scheduling_gates().empty()) {
    return api::Conflict(resource, write.name,
                         absl::StrCat("pod ", write.name, " has non-empty .spec.schedulingGates"));
  }
  SKIFF_RETURN_IF_ERROR(MutatePart(write, *old, write.object.get()));
  SKIFF_RETURN_IF_ERROR(CheckPart(write, *old, binding));
  auto bound = old->CopyAs<corev1::Pod>();
  bound->mutable_spec()->set_node_name(binding.target().name());
  for (const auto& [name, value] : binding.metadata().annotations()) {
    (*bound->mutable_metadata()->mutable_annotations())[name] = value;
  }
  api::KeepIsolationAnnotations(pod.metadata(), bound->mutable_metadata());
  api::KeepEgressAnnotation(pod.metadata(), bound->mutable_metadata());
  for (const auto& [name, value] : binding.metadata().labels()) {
    (*bound->mutable_metadata()->mutable_labels())[name] = value;
  }
  bound->mutable_status()->clear_nominated_node_name();
  api::SetCondition("PodScheduled", "True", "", "", env_.now,
                    bound->mutable_status()->mutable_conditions());
  Put(key, old, std::move(bound));
  return absl::OkStatus();
}

}  // namespace skiff::apiserver
