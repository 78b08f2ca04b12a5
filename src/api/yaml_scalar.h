// The meaning of YAML scalars, as go-yaml v2 resolves them and sigs.k8s.io/yaml turns them into
// JSON: YAML 1.1 booleans, Go's integer syntax, and explicit tags.
//
// Threads: any; pure.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace skiff::api {

struct YamlScalar {
  enum class Type { kNull, kBool, kInteger, kFloat, kNonFinite, kString };
  Type type = Type::kString;
  // The characters of a string; .inf, -.inf or .nan; otherwise the JSON literal.
  std::string text;
};

// Resolves a scalar that has neither quotes nor a tag.
YamlScalar ResolvePlainScalar(absl::string_view text);

// Resolves a scalar with a tag in its long form. An unknown tag gives a string. kInvalidArgument:
// the text is not a value of the tag's type.
absl::StatusOr<YamlScalar> ResolveTaggedScalar(absl::string_view tag, absl::string_view text);

// The JSON member name for a scalar that is a mapping key: `yes` is "true", and `010` is "8".
std::string YamlKeyText(const YamlScalar& key);

}  // namespace skiff::api
