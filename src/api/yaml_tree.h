// Parses a YAML stream into trees whose aliases are not expanded, in time and memory proportional
// to the text. The caller expands them, and must bound how far.
//
// Threads: any; pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "api/yaml_scalar.h"

namespace skiff::api {

// An alias is a second pointer to the node of its anchor. There are no cycles.
struct YamlNode {
  enum class Type : uint8_t { kScalar, kSequence, kMapping };
  Type type = Type::kScalar;
  bool is_merge_key = false;
  bool is_plain = false;  // A scalar without quotes.
  bool is_open = false;   // Its end has not been read.
  size_t line = 0;        // From 0, like the column.
  size_t column = 0;
  std::string tag;  // Its first 32 bytes.
  YamlScalar scalar;
  std::string spelling;                   // Of a scalar that is not a string: its text as written.
  std::vector<const YamlNode*> children;  // Of a mapping: key, value, key, value.

  // kInvalidArgument with the node's position.
  absl::Status Fault(absl::string_view what) const;
};

// For each document. Nesting is always limited to kMaxNesting.
struct YamlLimits {
  size_t anchors = SIZE_MAX;
  size_t nodes = SIZE_MAX;
};

// Takes one document and its number of nodes. The tree lives until the call returns.
using YamlDocumentSink = absl::FunctionRef<absl::Status(const YamlNode& root, size_t nodes)>;

// Calls `begin`, and then `sink` for each document. Syntax that only go-yaml accepts needs a second
// pass, which calls `begin` again. kInvalidArgument names the line and column.
absl::Status ParseYamlStream(absl::string_view text, const YamlLimits& limits,
                             absl::FunctionRef<void()> begin, YamlDocumentSink sink);

}  // namespace skiff::api
