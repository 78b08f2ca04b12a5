// The types that mutations construct: JSONPatch{...}, Object{...} and Object.a.b{...}. An Object
// type has any field; the caller checks the result against the schema of the real object.
//
// Threads: any.
#pragma once

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "cel/type.h"
#include "cel/value.h"

namespace skiff::cel {

inline constexpr char kObjectTypeName[] = "Object";
inline constexpr char kJsonPatchTypeName[] = "JSONPatch";
// The function that is declared together with the types.
inline constexpr char kEscapeKeyFunction[] = "jsonpatch.escapeKey";

// Returns the type of that name, if it is one of these.
std::optional<Type> FindPatchType(absl::string_view name);

// Makes a value of the named type from a map of its fields. The name must outlive the value.
Value MakePatchValue(absl::string_view type_name, const Value& fields, Arena* arena);

// Returns the result of a mutation as JSON text. kInvalidArgument: it holds a value that JSON
// cannot represent or an Object type whose name is not its path, or it is too large.
absl::StatusOr<std::string> PatchValueJson(const Value& value, Arena* arena);

}  // namespace skiff::cel
