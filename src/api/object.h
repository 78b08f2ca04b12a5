// A stored object: immutable, shared, encoded once per format for all who ask while it is new
// (architecture, decision 2).
//
//   ObjectPtr pod = Object::Make(std::move(message));
//   pod->meta().name();  pod->As<corev1::Pod>().spec();
//
// A packed object holds its message as protobuf bytes, which take about half of the memory. It
// behaves like any other: the first call of message(), meta() or As() parses it, for good.
//
// Threads: any number may read one Object at once.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "api/resource.h"
#include "api/types.h"
#include "base/shared_slot.h"

namespace skiff::api {

class Object;
using ObjectPtr = std::shared_ptr<const Object>;
using MessagePtr = std::unique_ptr<google::protobuf::Message>;

class Object {
  struct Private {};

 public:
  // Takes a message of a served kind (it has ObjectMeta in field 1).
  static ObjectPtr Make(MessagePtr message);
  // Like Make, and also makes the copy that Packed returns.
  static ObjectPtr MakeWithPackedCopy(MessagePtr message);
  // Returns the form of `object` to keep for long: its packed copy, or itself if it has none.
  static ObjectPtr Packed(const ObjectPtr& object) {
    return object != nullptr && object->packed_copy_ != nullptr ? object->packed_copy_ : object;
  }
  // Returns the form of `object` to read once: if it is packed, a parsed copy, so that it stays
  // packed; otherwise itself.
  static ObjectPtr Parsed(const ObjectPtr& object);

  Object(Private, const ResourceInfo* resource, uint64_t revision, MessagePtr message);
  ~Object();
  Object(const Object&) = delete;
  Object& operator=(const Object&) = delete;

  const ResourceInfo& resource() const { return *resource_; }
  const google::protobuf::Message& message() const {
    const google::protobuf::Message* parsed = message_.load(std::memory_order_acquire);
    return parsed != nullptr ? *parsed : Unpack();
  }
  const metav1::ObjectMeta& meta() const {
    const metav1::ObjectMeta* parsed = meta_.load(std::memory_order_acquire);
    return parsed != nullptr ? *parsed : UnpackMeta();
  }
  bool is_packed() const { return message_.load(std::memory_order_acquire) == nullptr; }
  // resourceVersion as a number; 0 if it is not set.
  uint64_t revision() const { return revision_; }

  // The typed message. The kind must be T's: check resource() first where it may be another.
  template <typename T>
  const T& As() const {
    CheckKind(T::descriptor());
    return static_cast<const T&>(message());
  }
  // A copy to change.
  template <typename T>
  std::unique_ptr<T> CopyAs() const {
    return std::make_unique<T>(As<T>());
  }
  // This and the encodings of the whole object leave a packed object packed.
  MessagePtr Copy() const;
  // Appends the serialized message.
  void AppendBytes(std::string* out) const;

  // The object in JSON, with kind and apiVersion, no trailing newline; cached.
  std::shared_ptr<const std::string> Json() const;
  // The same text, without adding it to the cache.
  std::shared_ptr<const std::string> JsonOnce() const;
  // The object as application/vnd.kubernetes.protobuf (magic and Unknown envelope); cached.
  std::shared_ptr<const std::string> Protobuf() const;
  // Its metadata alone, a PartialObjectMetadata, in either form; cached.
  std::shared_ptr<const std::string> PartialJson() const;
  std::shared_ptr<const std::string> PartialProtobuf() const;
  // Drops the cached encodings; whoever asks again has them made again.
  void ForgetEncodings() const;

 private:
  // The cached encodings other than JSON, allocated on first use.
  struct RareEncodings;

  static std::shared_ptr<Object> MakeParsed(MessagePtr message);
  // Returns null if the object is not packed.
  MessagePtr ParseBytes() const;
  const google::protobuf::Message& Unpack() const;
  const metav1::ObjectMeta& UnpackMeta() const;
  RareEncodings& rare() const;
  void CheckKind(const google::protobuf::Descriptor* descriptor) const;

  const ResourceInfo* resource_;
  uint64_t revision_;
  mutable std::atomic<const google::protobuf::Message*> message_;  // Owned. Null while packed.
  mutable std::atomic<const metav1::ObjectMeta*> meta_ = nullptr;
  // While packed: the size of the serialized message as a uint32_t, then the message. Cleared only
  // after `message_` is set.
  mutable SharedSlot<char> bytes_;
  ObjectPtr packed_copy_;
  mutable SharedSlot<std::string> json_;
  mutable std::atomic<RareEncodings*> rare_ = nullptr;  // Owned.
};

// A PartialObjectMetadata of that metadata.
std::string EncodePartialJson(const metav1::ObjectMeta& meta);
std::string EncodePartialProtobuf(const metav1::ObjectMeta& meta);

// The ObjectMeta (field 1) of a message of a served kind; null if the message has none.
const metav1::ObjectMeta* MetaOf(const google::protobuf::Message& message);
metav1::ObjectMeta* MutableMetaOf(google::protobuf::Message* message);

}  // namespace skiff::api
