#include "config/document.h"

#include <set>

#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "api/yaml_duplicates.h"
#include "api/yaml_tree.h"
#include "base/read_file.h"
#include "base/status.h"

namespace skiff::config {
namespace {

// Names and values are compared as text, so YAML must not turn 010 into 8, or ON into true.
absl::Status CheckReadAsWritten(const api::YamlNode& node, bool is_key,
                                std::set<const api::YamlNode*>* seen) {
  using Type = api::YamlScalar::Type;
  const Type type = node.scalar.type;
  if (type == Type::kInteger || type == Type::kFloat || (is_key && type == Type::kBool)) {
    const std::string read = is_key ? api::YamlKeyText(node.scalar) : node.scalar.text;
    if (read == node.spelling) return absl::OkStatus();
    return absl::InvalidArgumentError(absl::StrCat("line ", node.line + 1, ": YAML reads ",
                                                   node.spelling, " as ", read, "; write \"",
                                                   node.spelling, "\" in quotes"));
  }
  if (!seen->insert(&node).second) return absl::OkStatus();  // An alias.
  const bool has_keys = node.type == api::YamlNode::Type::kMapping;
  for (size_t i = 0; i < node.children.size(); ++i) {
    SKIFF_RETURN_IF_ERROR(CheckReadAsWritten(*node.children[i], has_keys && i % 2 == 0, seen));
  }
  return absl::OkStatus();
}

absl::Status CheckReadAsWritten(absl::string_view yaml) {
  absl::Status result;
  const auto check = [&result](const api::YamlNode& root, size_t /*nodes*/) {
    std::set<const api::YamlNode*> seen;
    result.Update(CheckReadAsWritten(root, /*is_key=*/false, &seen));
    return absl::OkStatus();
  };
  // The text has been read already. Only JSON can fail here, and its numbers keep their text.
  api::ParseYamlStream(
      yaml, {}, [] {}, check)
      .IgnoreError();
  return result;
}

}  // namespace

absl::StatusOr<api::JsonValue> ParseDocument(absl::string_view yaml, const DocumentRules& rules) {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> documents, api::YamlToJson(yaml));
  if (documents.empty() && rules.may_be_empty) return api::JsonValue();
  if (documents.size() != 1) return absl::InvalidArgumentError(rules.count_error);
  if (rules.read_as_written) SKIFF_RETURN_IF_ERROR(CheckReadAsWritten(yaml));
  if (rules.unique_keys) {
    const std::vector<std::string> duplicates = api::YamlDuplicates(yaml);
    if (!duplicates.empty()) return absl::InvalidArgumentError(duplicates.front());
  }
  return api::JsonValue::Parse(documents[0]);
}

absl::StatusOr<api::JsonValue> ReadDocument(const std::string& path, const DocumentRules& rules) {
  SKIFF_ASSIGN_OR_RETURN(const std::string yaml, ReadFileContents(path));
  return ParseDocument(yaml, rules);
}

}  // namespace skiff::config
