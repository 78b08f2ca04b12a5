#include "cel/patch_types.h"

#include <cmath>
#include <memory>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "api/json_value.h"
#include "base/status.h"
#include "cel/costs.h"
#include "cel/functions.h"

namespace skiff::cel {
namespace {

// The limit of a request body. A value that shares its parts can be far larger as text.
constexpr size_t kLongestPatchJson = 3 << 20;

class UndeclaredFields final : public Fields {
 public:
  const Field* Find(absl::string_view) const override { return &field_; }

 private:
  const Field field_;
};

class PatchValue final : public Map {
 public:
  PatchValue(absl::string_view type_name, const Map* fields)
      : type_name_(type_name), fields_(fields) {}

  absl::string_view type_name() const { return type_name_; }
  size_t size() const override { return fields_->size(); }
  bool Find(const Value& key, Arena* arena, Value* value) const override {
    return fields_->Find(key, arena, value);
  }
  absl::Span<const Value> Keys(Arena* arena) const override { return fields_->Keys(arena); }

 private:
  const absl::string_view type_name_;
  const Map* const fields_;
};

class PatchJsonWriter {
 public:
  explicit PatchJsonWriter(Arena* arena) : arena_(arena) {}

  // `path` is the name that an Object type must have here; if it is empty, any name will do.
  absl::Status Write(const Value& value, absl::string_view path, int depth) {
    if (out_.size() > kLongestPatchJson || depth > api::kMaxNesting) {
      return absl::InvalidArgumentError("the result is too large or nested too deeply");
    }
    switch (value.kind()) {
      case Kind::kError:
        return absl::InvalidArgumentError(value.text());
      case Kind::kNull:
        out_ += "null";
        return absl::OkStatus();
      case Kind::kDouble:
        if (!std::isfinite(value.real())) break;
        [[fallthrough]];
      case Kind::kBool:
      case Kind::kInt:
      case Kind::kUint:
        out_ += ToText(value);
        return absl::OkStatus();
      case Kind::kString:
      case Kind::kDuration:
      case Kind::kTimestamp:
        api::AppendJsonString(ToText(value), &out_);
        return absl::OkStatus();
      case Kind::kBytes:
        api::AppendJsonString(absl::Base64Escape(value.text()), &out_);
        return absl::OkStatus();
      case Kind::kList:
        return WriteList(value.list(), path, depth);
      case Kind::kMap:
        return WriteMap(value.map(), path, depth);
      default:
        break;
    }
    return absl::InvalidArgumentError(absl::StrCat("the result holds a value of type ",
                                                   TypeOf(value).RuntimeName(),
                                                   " that JSON cannot represent"));
  }

  std::string Take() { return std::move(out_); }

 private:
  absl::Status WriteList(const List& list, absl::string_view path, int depth) {
    out_ += '[';
    for (size_t i = 0; i < list.size(); ++i) {
      if (i > 0) out_ += ',';
      SKIFF_RETURN_IF_ERROR(Write(list.At(i, arena_), path, depth + 1));
    }
    out_ += ']';
    return absl::OkStatus();
  }

  absl::Status WriteMap(const Map& map, absl::string_view path, int depth) {
    const auto* const typed = dynamic_cast<const PatchValue*>(&map);
    if (typed != nullptr && !path.empty() && typed->type_name() != path) {
      return absl::InvalidArgumentError(absl::StrCat(
          "type mismatch: unexpected type name \"", typed->type_name(), "\", expected \"", path,
          "\", which matches field name path from root Object type"));
    }
    const char* separator = "";
    out_ += '{';
    for (const Value& key : map.Keys(arena_)) {
      if (key.kind() != Kind::kString) {
        return absl::InvalidArgumentError(
            absl::StrCat("map key ", ToText(key), " is not a string"));
      }
      Value member;
      if (!map.Find(key, arena_, &member)) continue;
      out_ += std::exchange(separator, ",");
      api::AppendJsonString(key.text(), &out_);
      out_ += ':';
      std::string inner(path);  // The values of a plain map have the type of the map.
      if (typed != nullptr && typed->type_name() != kJsonPatchTypeName) {
        inner = absl::StrCat(typed->type_name(), ".", key.text());
      }
      SKIFF_RETURN_IF_ERROR(Write(member, inner, depth + 1));
    }
    out_ += '}';
    return absl::OkStatus();
  }

  Arena* const arena_;
  std::string out_;
};

// RFC 6901, section 3.
Value EscapePointerKey(absl::Span<const Value> args, const CallContext& call) {
  if (!call.arena->Has(2 * args[0].text().size())) return OutOfMemory();
  return MakeString(call.arena, absl::StrReplaceAll(args[0].text(), {{"~", "~0"}, {"/", "~1"}}));
}

constexpr FunctionRow kPatchRows[] = {
    {kEscapeKeyFunction, "(string) -> string", EscapePointerKey, ReadCost},
};

}  // namespace

absl::Span<const FunctionRow> PatchRows() { return kPatchRows; }

std::optional<Type> FindPatchType(absl::string_view name) {
  if (name == kJsonPatchTypeName) {
    const Type text(Kind::kString);
    return Type::Object(name, {{"op", text}, {"path", text}, {"from", text}, {"value", Type()}});
  }
  if (name != kObjectTypeName && !absl::StartsWith(name, "Object.")) return std::nullopt;
  return Type::Object(name, std::make_shared<const UndeclaredFields>());
}

Value MakePatchValue(absl::string_view type_name, const Value& fields, Arena* arena) {
  if (fields.is_error()) return fields;
  return Value::Of(arena->Make<PatchValue>(type_name, &fields.map()));
}

absl::StatusOr<std::string> PatchValueJson(const Value& value, Arena* arena) {
  PatchJsonWriter writer(arena);
  SKIFF_RETURN_IF_ERROR(writer.Write(value, "", 0));
  return writer.Take();
}

}  // namespace skiff::cel
