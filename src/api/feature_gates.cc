#include "api/feature_gates.h"

#include <algorithm>
#include <vector>

#include "absl/container/node_hash_map.h"
#include "absl/strings/str_split.h"
#include "api/field_lookup.h"
#include "api/map_field.h"
#include "api/schema.h"
#include "base/mutex.h"

namespace skiff::api {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::Message;

constexpr absl::string_view kDisabledGates[] = {
#include "api/disabled_gates.inc"
};

// The disabled fields of a message, and the fields that lead to more of them. Every write is
// checked, so the rest of an object is not visited.
struct DisabledFields {
  std::vector<const FieldPlan*> own;
  std::vector<std::pair<const FieldPlan*, const DisabledFields*>> nested;

  bool empty() const { return own.empty() && nested.empty(); }
};

class DisabledFieldIndex {
 public:
  // The result never changes or moves.
  const DisabledFields& Of(const Descriptor* kind) {
    const MutexLock lock(&mutex_);
    return Add(kind);
  }

 private:
  const DisabledFields& Add(const Descriptor* message) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const auto [entry, is_new] = by_message_.try_emplace(message);
    DisabledFields& fields = entry->second;
    if (!is_new) return fields;
    for (const FieldPlan& field : PlanOf(message).fields) {
      if (IsDisabledField(*field.field)) {
        fields.own.push_back(&field);
      } else if (field.message != nullptr) {
        const DisabledFields& below = Add(field.message->descriptor);
        if (!below.empty()) fields.nested.emplace_back(&field, &below);
      }
    }
    return fields;
  }

  Mutex mutex_;
  absl::node_hash_map<const Descriptor*, DisabledFields> by_message_ ABSL_GUARDED_BY(mutex_);
};

void DropListedFields(const DisabledFields& fields, Message* message) {
  for (const FieldPlan* field : fields.own) {
    if (field->IsIn(*message)) message->GetReflection()->ClearField(message, field->field);
  }
  for (const auto& [field, below] : fields.nested) {
    if (!field->IsIn(*message)) continue;
    // The accessors are const, but `message` owns what they return.
    if (field->is_map) {
      for (const auto& [key, value] : SortedMessages(*message, field->field)) {
        DropListedFields(*below, const_cast<Message*>(value));
      }
    } else if (field->is_list) {
      for (int i = 0; i < field->place.Size(*message); ++i) {
        DropListedFields(*below, const_cast<Message*>(field->place.Below(*message, i)));
      }
    } else {
      DropListedFields(*below, const_cast<Message*>(field->place.Below(*message)));
    }
  }
}

}  // namespace

bool IsDisabledField(const google::protobuf::FieldDescriptor& field) {
  for (const absl::string_view gate : absl::StrSplit(FactsOf(&field).feature_gate(), ',')) {
    // Earlier releases stored this field in claim templates, which cannot change in a pod.
    if (gate == "CrossNamespaceVolumeDataSource") continue;
    if (std::ranges::find(kDisabledGates, gate) != std::end(kDisabledGates)) return true;
  }
  return false;
}

void DropDisabledFields(Message* object) {
  static auto* const index = new DisabledFieldIndex;
  DropListedFields(index->Of(object->GetDescriptor()), object);
}

}  // namespace skiff::api
