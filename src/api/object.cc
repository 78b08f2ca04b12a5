#include "api/object.h"

#include <cstring>

#include "absl/strings/numbers.h"
#include "api/codec.h"
#include "api/schema.h"
#include "base/status.h"

namespace skiff::api {
namespace {

const FieldPlan* MetaField(const google::protobuf::Message& message) {
  static const auto* const kMeta = metav1::ObjectMeta::descriptor();
  const Plan& plan = PlanOf(message.GetDescriptor());
  if (plan.fields.empty()) return nullptr;
  const FieldPlan& first = plan.fields[0];
  return first.message != nullptr && first.message->descriptor == kMeta ? &first : nullptr;
}

absl::string_view SerializedIn(const char* bytes) {
  uint32_t size = 0;
  std::memcpy(&size, bytes, sizeof(size));
  return {bytes + sizeof(size), size};
}

}  // namespace

const metav1::ObjectMeta* MetaOf(const google::protobuf::Message& message) {
  const auto* field = MetaField(message);
  if (field == nullptr) return nullptr;
  return static_cast<const metav1::ObjectMeta*>(&field->Below(message));
}

metav1::ObjectMeta* MutableMetaOf(google::protobuf::Message* message) {
  const auto* field = MetaField(*message);
  if (field == nullptr) return nullptr;
  if (field->IsIn(*message)) return const_cast<metav1::ObjectMeta*>(MetaOf(*message));
  return static_cast<metav1::ObjectMeta*>(
      message->GetReflection()->MutableMessage(message, field->field));
}

struct Object::RareEncodings {
  SharedSlot<std::string> protobuf;
  SharedSlot<std::string> partial_json;
  SharedSlot<std::string> partial_protobuf;
};

Object::Object(Private, const ResourceInfo* resource, uint64_t revision, MessagePtr message)
    : resource_(resource), revision_(revision), message_(message.release()) {}

Object::~Object() {
  delete message_.load(std::memory_order_relaxed);
  delete rare_.load(std::memory_order_relaxed);
}

std::shared_ptr<Object> Object::MakeParsed(MessagePtr message) {
  const metav1::ObjectMeta* meta = MetaOf(*message);
  SKIFF_CHECK(meta != nullptr);
  uint64_t revision = 0;
  if (!absl::SimpleAtoi(meta->resource_version(), &revision)) revision = 0;
  const ResourceInfo* resource = &ResourceOfDescriptor(message->GetDescriptor());
  auto object = std::make_shared<Object>(Private(), resource, revision, std::move(message));
  object->meta_.store(meta, std::memory_order_relaxed);
  return object;
}

ObjectPtr Object::Make(MessagePtr message) { return MakeParsed(std::move(message)); }

ObjectPtr Object::MakeWithPackedCopy(MessagePtr message) {
  const auto size = static_cast<uint32_t>(message->ByteSizeLong());
  // The bytes and their reference count are one allocation.
  const auto bytes = std::make_shared_for_overwrite<char[]>(sizeof(size) + size);
  std::memcpy(bytes.get(), &size, sizeof(size));
  message->SerializeWithCachedSizesToArray(reinterpret_cast<uint8_t*>(bytes.get()) + sizeof(size));
  const std::shared_ptr<Object> object = MakeParsed(std::move(message));
  auto packed = std::make_shared<Object>(Private(), object->resource_, object->revision_, nullptr);
  packed->bytes_.store({bytes, bytes.get()});
  object->packed_copy_ = std::move(packed);
  return object;
}

ObjectPtr Object::Parsed(const ObjectPtr& object) {
  MessagePtr message = object == nullptr ? nullptr : object->ParseBytes();
  if (message == nullptr) return object;
  const std::shared_ptr<Object> parsed = MakeParsed(std::move(message));
  parsed->packed_copy_ = object;
  return parsed;
}

MessagePtr Object::ParseBytes() const {
  const std::shared_ptr<const char> bytes = is_packed() ? bytes_.load() : nullptr;
  if (bytes == nullptr) return nullptr;
  const absl::string_view serialized = SerializedIn(bytes.get());
  MessagePtr message(resource_->prototype->New());
  const bool parsed =
      message->ParsePartialFromArray(serialized.data(), static_cast<int>(serialized.size()));
  SKIFF_CHECK(parsed);
  return message;
}

// Several threads may parse at once. The first result stays.
const google::protobuf::Message& Object::Unpack() const {
  MessagePtr parsed = ParseBytes();
  const google::protobuf::Message* none = nullptr;
  if (parsed != nullptr && message_.compare_exchange_strong(none, parsed.get())) {
    bytes_.store(nullptr);
    return *parsed.release();
  }
  return *message_.load(std::memory_order_acquire);
}

const metav1::ObjectMeta& Object::UnpackMeta() const {
  const metav1::ObjectMeta* meta = MetaOf(message());
  meta_.store(meta, std::memory_order_release);
  return *meta;
}

Object::RareEncodings& Object::rare() const {
  RareEncodings* known = rare_.load(std::memory_order_acquire);
  if (known != nullptr) return *known;
  auto made = std::make_unique<RareEncodings>();
  return rare_.compare_exchange_strong(known, made.get()) ? *made.release() : *known;
}

MessagePtr Object::Copy() const {
  if (MessagePtr parsed = ParseBytes()) return parsed;
  MessagePtr copy(message().New());
  copy->CopyFrom(message());
  return copy;
}

void Object::AppendBytes(std::string* out) const {
  if (const std::shared_ptr<const char> bytes = is_packed() ? bytes_.load() : nullptr) {
    const absl::string_view serialized = SerializedIn(bytes.get());
    out->append(serialized.data(), serialized.size());
    return;
  }
  SKIFF_CHECK(message().AppendPartialToString(out));
}

void Object::CheckKind(const google::protobuf::Descriptor* descriptor) const {
  SKIFF_CHECK(descriptor == message().GetDescriptor());
}

namespace {

constexpr char kPartialVersion[] = "meta.k8s.io/v1";
constexpr char kPartialKind[] = "PartialObjectMetadata";

// What is in the slot, or else what `make` makes. Another thread may do the same meanwhile: either
// copy is right.
template <typename Make>
std::shared_ptr<const std::string> Cached(SharedSlot<std::string>* slot, const Make& make) {
  if (auto cached = slot->load()) return cached;
  auto made = std::make_shared<const std::string>(make());
  slot->store(made);
  return made;
}

// `encode` gets it with the metadata itself, not a copy.
template <typename Encode>
std::string EncodePartial(const metav1::ObjectMeta& meta, const Encode& encode) {
  metav1::PartialObjectMetadata partial;
  partial.unsafe_arena_set_allocated_metadata(const_cast<metav1::ObjectMeta*>(&meta));
  std::string out = encode(partial);
  partial.unsafe_arena_release_metadata();
  return out;
}

}  // namespace

std::string EncodePartialJson(const metav1::ObjectMeta& meta) {
  return EncodePartial(meta, [](const metav1::PartialObjectMetadata& partial) {
    std::string out;
    EncodeJson(partial, {.kind = kPartialKind, .api_version = kPartialVersion}, &out);
    return out;
  });
}

std::string EncodePartialProtobuf(const metav1::ObjectMeta& meta) {
  return EncodePartial(meta, [](const metav1::PartialObjectMetadata& partial) {
    return EncodeProtobuf(partial, kPartialVersion, kPartialKind);
  });
}

std::shared_ptr<const std::string> Object::Json() const {
  if (auto cached = json_.load()) return cached;
  auto made = JsonOnce();
  json_.store(made);
  return made;
}

std::shared_ptr<const std::string> Object::JsonOnce() const {
  if (auto cached = json_.load()) return cached;
  const MessagePtr parsed = ParseBytes();
  const std::string api_version = resource_->api_version();
  auto text = std::make_shared<std::string>();
  EncodeJson(parsed != nullptr ? *parsed : message(),
             {.kind = resource_->kind, .api_version = api_version}, text.get());
  return text;
}

std::shared_ptr<const std::string> Object::Protobuf() const {
  return Cached(&rare().protobuf, [this] {
    const MessagePtr parsed = ParseBytes();
    return EncodeProtobuf(parsed != nullptr ? *parsed : message(), resource_->api_version(),
                          resource_->kind);
  });
}

std::shared_ptr<const std::string> Object::PartialJson() const {
  return Cached(&rare().partial_json, [this] { return EncodePartialJson(meta()); });
}

std::shared_ptr<const std::string> Object::PartialProtobuf() const {
  return Cached(&rare().partial_protobuf, [this] { return EncodePartialProtobuf(meta()); });
}

void Object::ForgetEncodings() const {
  json_.store(nullptr);
  RareEncodings* const rare = rare_.load(std::memory_order_acquire);
  if (rare == nullptr) return;
  for (auto* slot : {&rare->protobuf, &rare->partial_json, &rare->partial_protobuf}) {
    slot->store(nullptr);
  }
}

}  // namespace skiff::api
