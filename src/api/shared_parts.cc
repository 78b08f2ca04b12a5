#include "api/shared_parts.h"

#include <string>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/hash/hash.h"

namespace skiff::api {
namespace {

using google::protobuf::Message;
using google::protobuf::RepeatedPtrField;
using SharedPart = std::shared_ptr<Message>;

// A direct-mapped cache of messages of one type, by their serialized form.
class RecentParts {
 public:
  // Returns an equal part that was seen recently, or else `part` itself.
  SharedPart Intern(MessagePtr part) {
    if (part->ByteSizeLong() > kLargestPartBytes) return part;
    bytes_.resize(static_cast<size_t>(part->GetCachedSize()));
    part->SerializeWithCachedSizesToArray(reinterpret_cast<uint8_t*>(bytes_.data()));
    Slot& slot = slots_[absl::Hash<std::string>()(bytes_) % slots_.size()];
    if (slot.part == nullptr || slot.bytes != bytes_) {
      slot.bytes = bytes_;
      slot.part = std::move(part);
    }
    return slot.part;
  }

 private:
  static constexpr size_t kSlots = 256;
  static constexpr size_t kLargestPartBytes = 4096;
  struct Slot {
    std::string bytes;
    SharedPart part;
  };

  std::vector<Slot> slots_ = std::vector<Slot>(kSlots);
  std::string bytes_;
};

// Calls `visitor.List` for each repeated field with shared items, and `visitor.Field` with the
// accessors of each shared singular field that is present. A shared part contains no other.
template <typename Visitor>
void VisitSharedParts(Message* object, Visitor& visitor) {
  for (metav1::ManagedFieldsEntry& entry : *MutableMetaOf(object)->mutable_managed_fields()) {
    if (!entry.has_fields_v1()) continue;
    visitor.Field(&entry, &metav1::ManagedFieldsEntry::unsafe_arena_release_fields_v1,
                  &metav1::ManagedFieldsEntry::unsafe_arena_set_allocated_fields_v1);
  }
  const auto visit_resources = [&visitor]<typename Holder>(RepeatedPtrField<Holder>* holders) {
    for (Holder& holder : *holders) {
      if (!holder.has_resources()) continue;
      visitor.Field(&holder, &Holder::unsafe_arena_release_resources,
                    &Holder::unsafe_arena_set_allocated_resources);
    }
  };
  if (object->GetDescriptor() == corev1::Node::descriptor()) {
    auto* node = static_cast<corev1::Node*>(object);
    if (!node->has_status()) return;
    visitor.List(node->mutable_status()->mutable_conditions());
    if (!node->status().has_node_info()) return;
    visitor.Field(node->mutable_status(), &corev1::NodeStatus::unsafe_arena_release_node_info,
                  &corev1::NodeStatus::unsafe_arena_set_allocated_node_info);
    return;
  }
  auto* pod = static_cast<corev1::Pod*>(object);
  if (pod->has_spec()) {
    corev1::PodSpec* spec = pod->mutable_spec();
    for (corev1::Volume& volume : *spec->mutable_volumes()) {
      if (!volume.has_volume_source()) continue;
      visitor.Field(&volume, &corev1::Volume::unsafe_arena_release_volume_source,
                    &corev1::Volume::unsafe_arena_set_allocated_volume_source);
    }
    visitor.List(spec->mutable_tolerations());
    visit_resources(spec->mutable_containers());
  }
  if (pod->has_status()) {
    visitor.List(pod->mutable_status()->mutable_conditions());
    visit_resources(pod->mutable_status()->mutable_container_statuses());
  }
}

// Takes the shared parts out of a message, whose destructor would delete them.
struct PartDetacher {
  template <typename Holder, typename Part>
  static void Field(Holder* holder, Part* (Holder::*release)(), void (Holder::* /*set*/)(Part*)) {
    (holder->*release)();
  }
  template <typename Part>
  static void List(RepeatedPtrField<Part>* parts) {
    parts->UnsafeArenaExtractSubrange(0, parts->size(), nullptr);
  }
};

// Owns an object whose message points to parts that it does not own.
class ObjectWithSharedParts {
 public:
  explicit ObjectWithSharedParts(MessagePtr message) : message_(message.get()) {
    VisitSharedParts(message_, *this);
    object_ = Object::Make(std::move(message));
  }
  ObjectWithSharedParts(const ObjectWithSharedParts&) = delete;
  ObjectWithSharedParts& operator=(const ObjectWithSharedParts&) = delete;
  ~ObjectWithSharedParts() {
    const PartDetacher detacher;
    VisitSharedParts(message_, detacher);
  }

  const Object* object() const { return object_.get(); }

  template <typename Holder, typename Part>
  void Field(Holder* holder, Part* (Holder::*release)(), void (Holder::*set)(Part*)) {
    (holder->*set)(Share((holder->*release)()));
  }
  template <typename Part>
  void List(RepeatedPtrField<Part>* parts) {
    for (auto it = parts->pointer_begin(); it != parts->pointer_end(); ++it) *it = Share(*it);
  }

 private:
  static constexpr size_t kPartsOfUsualPod = 12;

  // Takes ownership of `part`.
  template <typename Part>
  Part* Share(Part* part) {
    thread_local RecentParts recent;  // One for each type of part.
    if constexpr (std::is_same_v<Part, metav1::FieldsV1>) {
      if (part->has_raw()) part->mutable_raw()->shrink_to_fit();
    }
    return static_cast<Part*>(parts_.emplace_back(recent.Intern(MessagePtr(part))).get());
  }

  Message* const message_;  // Owned by `object_`.
  absl::InlinedVector<SharedPart, kPartsOfUsualPod> parts_;
  ObjectPtr object_;
};

}  // namespace

ObjectPtr MakeWithSharedParts(MessagePtr message) {
  // Packing saves about 1 KiB, which is not worth copying a larger object.
  constexpr size_t kLargestPackedBytes = 16 << 10;
  const auto* type = message->GetDescriptor();
  if ((type == corev1::ConfigMap::descriptor() || type == corev1::Secret::descriptor() ||
       type == corev1::Event::descriptor()) &&
      message->ByteSizeLong() <= kLargestPackedBytes) {
    return Object::MakeWithPackedCopy(std::move(message));
  }
  if (type != corev1::Pod::descriptor() && type != corev1::Node::descriptor()) {
    return Object::Make(std::move(message));
  }
  auto owner = std::make_shared<const ObjectWithSharedParts>(std::move(message));
  const Object* object = owner->object();
  return {std::move(owner), object};
}

}  // namespace skiff::api
