// What the controllers of workloads make pods of.
#pragma once

#include <memory>

#include "absl/strings/str_cat.h"
#include "api/service_sleep.h"
#include "controllers/plan.h"

namespace skiff::controllers {

// A pod of its owner as the template describes it.
inline std::unique_ptr<corev1::Pod> MakePodOf(const api::Object& owner,
                                              const corev1::PodTemplateSpec& from) {
  auto pod = std::make_unique<corev1::Pod>();
  metav1::ObjectMeta* meta = pod->mutable_metadata();
  meta->set_generate_name(absl::StrCat(owner.meta().name(), "-"));
  meta->set_namespace_(owner.meta().namespace_());
  *meta->mutable_labels() = from.metadata().labels();
  *meta->mutable_annotations() = from.metadata().annotations();
  const auto& inherited = owner.meta().annotations();
  if (const auto ports = inherited.find(api::kWakePortsAnnotation); ports != inherited.end()) {
    (*meta->mutable_annotations())[ports->first] = ports->second;
  }
  *meta->mutable_finalizers() = from.metadata().finalizers();
  *meta->add_owner_references() = MakeControllerRef(owner);
  *pod->mutable_spec() = from.spec();
  return pod;
}

}  // namespace skiff::controllers
