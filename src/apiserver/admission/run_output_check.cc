#include "apiserver/admission/run_output_check.h"

#include "client/run_data.h"
#include "client/run_protocol.h"

namespace skiff::apiserver {
namespace {

bool IsOutputNameOf(const std::string& name, const std::string& pod_uid) {
  for (int part = 0; part < client::kMaxRunParts; ++part) {
    if (name == client::RunOutputName(pod_uid, part)) return true;
  }
  return false;
}

}  // namespace

std::string CheckRunOutputSecret(const AdmissionRequest& request, const std::string& node,
                                 const google::protobuf::Message* object) {
  constexpr char kOnlyOutputs[] = "can only create Secrets with the outputs of its own pods";
  if (request.operation != AdmissionRequest::Operation::kCreate) return kOnlyOutputs;
  const auto& secret = static_cast<const corev1::Secret&>(*object);
  const metav1::ObjectMeta& meta = secret.metadata();
  const auto pod_name = meta.annotations().find(client::kRunPodAnnotation);
  const auto label = meta.labels().find(client::kRunOutputOfLabel);
  // Other labels and annotations could make a controller act on the Secret.
  if (secret.type() != client::kRunOutputType || pod_name == meta.annotations().end() ||
      meta.annotations().size() != 3 ||
      meta.annotations().count(client::kRunPartsAnnotation) == 0 ||
      meta.annotations().count(client::kRunEndedAnnotation) == 0 || label == meta.labels().end() ||
      meta.labels().size() != 1 || meta.owner_references_size() != 1 ||
      !meta.finalizers().empty()) {
    return kOnlyOutputs;
  }
  const api::ObjectPtr pod =
      request.find(api::ResourceOf<corev1::Pod>(), request.name_space, pod_name->second);
  if (pod == nullptr || pod->As<corev1::Pod>().spec().node_name() != node ||
      (!pod->meta().annotations().contains(client::kRunOutputsAnnotation) &&
       !pod->meta().annotations().contains(client::kRunDataAnnotation)) ||
      !IsOutputNameOf(meta.name(), pod->meta().uid())) {
    return kOnlyOutputs;
  }
  const metav1::OwnerReference* job = client::JobOwnerOf(pod->meta());
  const metav1::OwnerReference& owner = meta.owner_references(0);
  const bool owned = job != nullptr && label->second == job->uid() && owner.uid() == job->uid() &&
                     owner.name() == job->name() && owner.kind() == job->kind() &&
                     owner.api_version() == job->api_version();
  return owned ? "" : "can only create outputs that belong to the Job of the pod";
}

}  // namespace skiff::apiserver
