// Where a field stands in messages of its type, for whoever walks over all fields of every object:
// protobuf's reflection takes ten times as long to read or write one.
//
//   const FieldPlace place(field, pod);  // Once; `pod`: any message of the type.
//   if (place.In(message)) Use(place.Text(message));
//
// Threads: as the message.
#pragma once

#include <cstdint>
#include <cstring>
#include <string>

#include "google/protobuf/arenastring.h"
#include "google/protobuf/map_field.h"
#include "google/protobuf/message.h"
#include "google/protobuf/repeated_field.h"

namespace skiff::api {

class FieldPlace {
 public:
  // What a field holds; of a list or map, each value.
  enum class Value : uint8_t { kText, kBytes, kInt32, kInt64, kBool, kDouble, kMessage };
  static constexpr int kAlone = -1;  // In the place of an index: the field is no list.

  FieldPlace() = default;
  // Any field of the Kubernetes API. `message`: of its type.
  FieldPlace(const google::protobuf::FieldDescriptor* field,
             const google::protobuf::Message& message);

  Value value() const { return value_; }
  bool is_text() const { return value_ <= Value::kBytes; }

  // `message` is of the field's type, here and below. As Reflection::HasField has it; a list or a
  // map is there if it is not empty.
  bool In(const google::protobuf::Message& message) const {
    switch (form_) {
      case Form::kOne:
        return (At<uint32_t>(message, word_) & bit_) != 0;
      case Form::kPointers:
        // Any item type will do. The functions for strings are not inline.
        return !Ref<google::protobuf::RepeatedPtrField<google::protobuf::Message>>(message).empty();
      case Form::kNumbers:
        return !Ref<google::protobuf::RepeatedField<int64_t>>(message).empty();
      case Form::kMap:
        break;
    }
    return Ref<google::protobuf::internal::MapFieldBase>(message).size() > 0;
  }

  // What stands there; of a list, in place `index`. Of a field that is not there, its zero.
  const std::string& Text(const google::protobuf::Message& message, int index = kAlone) const {
    using google::protobuf::internal::ArenaStringPtr;
    return index == kAlone
               ? Ref<ArenaStringPtr>(message).Get()
               : Ref<google::protobuf::RepeatedPtrField<std::string>>(message).Get(index);
  }
  // T: int32_t, int64_t, bool or double, as the field has it.
  template <typename T>
  T Number(const google::protobuf::Message& message, int index = kAlone) const {
    return index == kAlone ? At<T>(message, offset_)
                           : Ref<google::protobuf::RepeatedField<T>>(message).Get(index);
  }
  // Null where it is not there.
  const google::protobuf::Message* Below(const google::protobuf::Message& message,
                                         int index = kAlone) const {
    using google::protobuf::Message;
    return index == kAlone ? At<const Message*>(message, offset_)
                           : &Ref<google::protobuf::RepeatedPtrField<Message>>(message).Get(index);
  }
  // Of a list.
  int Size(const google::protobuf::Message& message) const;

  // Of what is no message. Whether it is its type's zero, which Go leaves out of JSON; whether two
  // messages have the same there; the value in JSON.
  bool IsZero(const google::protobuf::Message& message) const;
  bool IsSame(const google::protobuf::Message& a, const google::protobuf::Message& b,
              int index = kAlone) const;
  void AppendJson(const google::protobuf::Message& message, int index, std::string* out) const;

  // Of a map from text to T: to text, or to the one message that its values are.
  template <typename T>
  const google::protobuf::Map<std::string, T>& Entries(
      const google::protobuf::Message& message) const {
    using Field = google::protobuf::internal::TypeDefinedMapFieldBase<std::string, T>;
    return static_cast<const Field&>(Ref<google::protobuf::internal::MapFieldBase>(message))
        .GetMap();
  }

  // The same, to be changed; what was not there is from now on. `message` is on no arena.
  std::string* MutableText(google::protobuf::Message* message) const {
    MarkIn(message);
    return MutableRef<google::protobuf::internal::ArenaStringPtr>(message).Mutable(nullptr);
  }
  // `prototype`: of the field's message.
  google::protobuf::Message* MutableBelow(google::protobuf::Message* message,
                                          const google::protobuf::Message& prototype) const {
    MarkIn(message);
    auto*& below = MutableRef<google::protobuf::Message*>(message);
    if (below == nullptr) below = prototype.New();
    return below;
  }
  template <typename T>
  google::protobuf::Map<std::string, T>* MutableEntries(google::protobuf::Message* message) const {
    using Field = google::protobuf::internal::TypeDefinedMapFieldBase<std::string, T>;
    return static_cast<Field&>(MutableRef<google::protobuf::internal::MapFieldBase>(message))
        .MutableMap();
  }

 private:
  enum class Form : uint8_t { kOne, kPointers, kNumbers, kMap };

  template <typename T>
  const T& Ref(const google::protobuf::Message& message) const {
    return *reinterpret_cast<const T*>(reinterpret_cast<const char*>(&message) + offset_);
  }
  template <typename T>
  T& MutableRef(google::protobuf::Message* message) const {
    return *reinterpret_cast<T*>(reinterpret_cast<char*>(message) + offset_);
  }
  void MarkIn(google::protobuf::Message* message) const {
    *reinterpret_cast<uint32_t*>(reinterpret_cast<char*>(message) + word_) |= bit_;
  }
  template <typename T>
  static T At(const google::protobuf::Message& message, uint32_t offset) {
    T out;
    memcpy(&out, reinterpret_cast<const char*>(&message) + offset, sizeof(out));
    return out;
  }

  Form form_ = Form::kOne;
  Value value_ = Value::kText;
  uint32_t offset_ = 0;
  // Of one that is alone: the bit that says whether it is there.
  uint32_t word_ = 0;
  uint32_t bit_ = 0;
};

}  // namespace skiff::api
