#include "api/same.h"

#include <algorithm>
#include <string>

#include "api/codec.h"
#include "api/map_field.h"
#include "api/schema.h"
#include "api/types.h"
#include "base/status.h"

namespace skiff::api {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::Reflection;

std::string ComparableJson(const Message& message) {
  std::string out;
  EncodeJson(message, {}, &out);
  return out;
}

// Walks two messages of one plan side by side, up to the first difference. The rules of what is
// left out and what is null are the encoder's (json_encode.cc).
class Comparer {
 public:
  explicit Comparer(absl::Span<const FieldDescriptor* const> but) : but_(but) {}

  bool Value(const Plan& plan, const Message& a, const Message& b) const {
    if (&a == &b) return true;
    if (plan.form == JsonForm::kObject) return Fields(plan, a, b);
    switch (plan.form) {
      case JsonForm::kTime:
        return SameTime(static_cast<const metav1::Time&>(a), static_cast<const metav1::Time&>(b),
                        0);
      case JsonForm::kMicroTime: {
        const auto& left = static_cast<const metav1::MicroTime&>(a);
        const auto& right = static_cast<const metav1::MicroTime&>(b);
        return SameTime(left, right, left.nanos() / 1000 - right.nanos() / 1000);
      }
      default:
        return SameBytes(plan, a, b) || ComparableJson(a) == ComparableJson(b);
    }
  }

  bool Field(const FieldPlan& field, const Message& a, const Message& b) const {
    if (!field.IsIn(a) && !field.IsIn(b)) return true;
    if (std::find(but_.begin(), but_.end(), field.field) != but_.end()) return true;
    if (field.is_map) return Map(field, a, b);
    if (field.is_list) return List(field, a, b);
    return field.message != nullptr ? Nested(field, a, b) : Singular(field, a, b);
  }

 private:
  // `apart`: of what is shown below the seconds.
  template <typename Time>
  static bool SameTime(const Time& a, const Time& b, int apart) {
    return a.has_seconds() == b.has_seconds() && a.seconds() == b.seconds() && apart == 0;
  }

  // Whether what is shown in a form of its own is stored the same.
  static bool SameBytes(const Plan& plan, const Message& a, const Message& b) {
    switch (plan.form) {
      case JsonForm::kQuantity:
      case JsonForm::kRaw:
        return plan.parts[0].place.IsSame(a, b);
      default:
        return a.SerializePartialAsString() == b.SerializePartialAsString();
    }
  }

  // From the last: metadata is long and seldom what differs.
  bool Fields(const Plan& plan, const Message& a, const Message& b) const {
    return std::all_of(plan.fields.rbegin(), plan.fields.rend(),
                       [&](const FieldPlan& field) { return Field(field, a, b); });
  }

  bool Nested(const FieldPlan& field, const Message& a, const Message& b) const {
    const bool in_a = field.IsIn(a);
    const bool in_b = field.IsIn(b);
    const Message& left = field.Below(a);
    const Message& right = field.Below(b);
    if (in_a != in_b) {
      if (field.inlined) return ComparableJson(in_a ? left : right) == "{}";
      if (field.facts->pointer()) return false;
    }
    return Value(*field.message, left, right);
  }

  static bool Singular(const FieldPlan& field, const Message& a, const Message& b) {
    // The zero that a pointer points to is seen; any other looks like no value.
    if (field.facts->pointer() && field.IsIn(a) != field.IsIn(b)) return false;
    return field.place.IsSame(a, b);
  }

  bool List(const FieldPlan& field, const Message& a, const Message& b) const {
    const int size = field.place.Size(a);
    if (size != field.place.Size(b)) return false;
    for (int i = 0; i < size; ++i) {
      if (field.message == nullptr
              ? !field.place.IsSame(a, b, i)
              : !Value(*field.message, *field.place.Below(a, i), *field.place.Below(b, i))) {
        return false;
      }
    }
    return true;
  }

  static bool Texts(const FieldPlace& place, const Message& a, const Message& b) {
    const auto& left = place.Entries<std::string>(a);
    const auto& right = place.Entries<std::string>(b);
    return left.size() == right.size() &&
           std::all_of(left.begin(), left.end(), [&right](const auto& entry) {
             const auto other = right.find(entry.first);
             return other != right.end() && other->second == entry.second;
           });
  }

  bool Map(const FieldPlan& field, const Message& a, const Message& b) const {
    if (field.message == nullptr) return Texts(field.place, a, b);
    const Reflection& reflection = *a.GetReflection();
    const int size = MapAccess::Size(reflection, a, field.field);
    if (size != MapAccess::Size(reflection, b, field.field)) return false;
    auto it = MapAccess::Begin(reflection, a, field.field);
    for (int i = 0; i < size; ++i, ++it) {
      google::protobuf::MapValueConstRef other;
      if (!MapAccess::Find(reflection, b, field.field, it.GetKey(), &other) ||
          !Value(*field.message, it.GetValueRef().GetMessageValue(), other.GetMessageValue())) {
        return false;
      }
    }
    return true;
  }

  const absl::Span<const FieldDescriptor* const> but_;
};

}  // namespace

bool LooksSame(const Message& a, const Message& b, absl::Span<const FieldDescriptor* const> but) {
  return Comparer(but).Value(PlanOf(a.GetDescriptor()), a, b);
}

bool FieldLooksSame(const FieldPlan& field, const Message& a, const Message& b) {
  return Comparer({}).Field(field, a, b);
}

}  // namespace skiff::api
