#include "apiserver/admission/mutated_object.h"

#include <vector>

#include "api/custom_kind.h"
#include "api/defaulting.h"
#include "api/same.h"
#include "api/scale.h"
#include "apiserver/admission/webhook_calls.h"
#include "apiserver/custom/conversions.h"

namespace skiff::apiserver {
namespace {

using google::protobuf::Message;

// Defaults, as whoever decodes an object sets them.
void CompleteSeen(const AdmissionRequest& request, const api::ResourceInfo& resource,
                  Message* object) {
  if (!api::IsCustom(*object)) return api::SetDefaults(object);
  request.custom->definition->Find(resource.version)->Complete(object, nullptr);
}

// `object` gets what `now` holds, in place: who holds the object may hold its metadata as well.
void TakeContent(Message* now, Message* object) {
  metav1::ObjectMeta* const meta = api::MutableMetaOf(object);
  if (meta == nullptr) return object->GetReflection()->Swap(object, now);
  std::vector<const google::protobuf::FieldDescriptor*> fields;
  const google::protobuf::Descriptor* const type = object->GetDescriptor();
  for (int i = 0; i < type->field_count(); ++i) {
    if (type->field(i)->number() != 1) fields.push_back(type->field(i));
  }
  object->GetReflection()->SwapFields(object, now, fields);
  meta->Swap(api::MutableMetaOf(now));
}

}  // namespace

bool AwaitsConversion(const AdmissionRequest& request) {
  return request.conversions != nullptr && request.conversions->open();
}

absl::StatusOr<bool> TakeMutated(const AdmissionRequest& request, const SeenRequest& seen,
                                 api::MessagePtr mutated, Message* object) {
  CompleteSeen(request, seen.resource(), mutated.get());
  if (api::LooksSame(*mutated, *seen.object())) return false;
  if (seen.object() == object) {
    TakeContent(mutated.get(), object);
  } else if (request.subresource == "scale") {
    const int32_t replicas = static_cast<const autoscalingv1::Scale&>(*mutated).spec().replicas();
    if (request.custom != nullptr) {
      request.custom->SetReplicas(replicas, object);
    } else {
      api::SetReplicas(object, replicas);
    }
  } else {
    const api::MessagePtr own = InVersion(request, *request.resource, *mutated);
    if (AwaitsConversion(request)) return AwaitWebhooks();
    CompleteSeen(request, *request.resource, own.get());
    TakeContent(own.get(), object);
  }
  return true;
}

}  // namespace skiff::apiserver
