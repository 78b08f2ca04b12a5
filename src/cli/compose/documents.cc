#include "cli/compose/documents.h"

#include <utility>

#include "absl/container/flat_hash_set.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"
#include "api/yaml_tree.h"
#include "base/status.h"

namespace skiff::cli::compose {
namespace {

using api::JsonValue;
using api::YamlNode;
using api::YamlScalar;

absl::Status AtLine(const YamlNode& node, absl::string_view problem) {
  return absl::InvalidArgumentError(absl::StrCat("line ", node.line + 1, ": ", problem));
}

const std::string& AsWritten(const YamlNode& node) {
  return node.scalar.type == YamlScalar::Type::kString ? node.scalar.text : node.spelling;
}

bool IsNullNode(const YamlNode& node) {
  return node.type == YamlNode::Type::kScalar &&
         (node.scalar.type == YamlScalar::Type::kNull ||
          (node.tag == "!override" && node.is_plain && node.scalar.text.empty()));
}

// Expands the aliases and merge keys of one document.
class DocumentExpander {
 public:
  explicit DocumentExpander(Inputs* inputs) : inputs_(inputs) {}

  // `key` and `parent` are the last two keys on the way to the node.
  absl::StatusOr<Document> Expand(const YamlNode& node, absl::string_view parent,
                                  absl::string_view key, int depth) {
    SKIFF_RETURN_IF_ERROR(inputs_->Count(1, AsWritten(node).size()));
    if (depth > api::kMaxNesting) return AtLine(node, "aliases nest it deeper than 200 levels");
    if (absl::StartsWith(node.tag, "!") && node.tag != "!" && node.tag != "!override") {
      return AtLine(node, absl::StrCat("the tag ", node.tag, " is not supported here"));
    }
    if (node.type == YamlNode::Type::kMapping) return Mapping(node, parent, key, depth);
    if (node.type == YamlNode::Type::kScalar) return Document{Scalar(node, parent, key)};
    Document out{JsonValue::Array()};
    for (const YamlNode* child : node.children) {
      if (child->tag == "!reset") {
        SKIFF_RETURN_IF_ERROR(inputs_->Count(1, 0));
        continue;
      }
      SKIFF_ASSIGN_OR_RETURN(Document item, Expand(*child, key, "", depth + 1));
      out.value.items().push_back(std::move(item.value));
    }
    return out;
  }

 private:
  JsonValue Scalar(const YamlNode& node, absl::string_view parent, absl::string_view key) {
    using Type = YamlScalar::Type;
    if (IsNullNode(node)) return {};
    const std::string& text = AsWritten(node);
    const Type type = node.scalar.type;
    if (type == Type::kBool && absl::EqualsIgnoreCase(text, node.scalar.text)) {
      return JsonValue::String(node.scalar.text);
    }
    // A file mode is octal if it is a string, and otherwise a number in any base.
    if (uint32_t mode = 0; type == Type::kInteger && key == "mode" &&
                           (parent.empty() || parent == "tmpfs") &&
                           absl::SimpleAtoi(node.scalar.text, &mode)) {
      // 1777 and 755 are frequent mistakes for 01777 and 0755.
      const bool excludes_owner = parent == "tmpfs" && (mode & 0700) != 0700;
      if (text == node.scalar.text && (mode > 01777 || excludes_owner)) {
        inputs_->Warn(absl::StrFormat("mode: %s is decimal and means 0%o; octal needs a leading 0",
                                      text, mode));
      }
      return JsonValue::String(absl::StrFormat("%o", mode));
    }
    if ((type == Type::kInteger || type == Type::kFloat) && text != node.scalar.text &&
        (parent == "environment" || parent == "args" || parent == "labels")) {
      inputs_->Warn(absl::StrCat(parent, ".", key, ": ", text,
                                 " is kept as written, but Docker Compose reads it as ",
                                 node.scalar.text, "; put it in quotes"));
    }
    return JsonValue::String(text);
  }

  static void Add(const std::string& key, JsonValue member, JsonValue* mapping) {
    if (mapping->is_null()) *mapping = JsonValue::Object();
    mapping->entries().emplace_back(key, std::move(member));
  }

  absl::StatusOr<Document> Mapping(const YamlNode& node, absl::string_view parent,
                                   absl::string_view own_key, int depth) {
    Document out{JsonValue::Object()};
    absl::flat_hash_set<std::string> keys;
    std::vector<const YamlNode*> bases;
    for (size_t i = 0; i + 1 < node.children.size(); i += 2) {
      const YamlNode& name = *node.children[i];
      const YamlNode& value = *node.children[i + 1];
      if (name.type != YamlNode::Type::kScalar) return AtLine(name, "a key must be a single value");
      if (name.is_merge_key) {
        const bool several = value.type == YamlNode::Type::kSequence;
        if (several) bases.insert(bases.end(), value.children.begin(), value.children.end());
        if (!several) bases.push_back(&value);
        SKIFF_RETURN_IF_ERROR(inputs_->Count(several ? value.children.size() + 1 : 1, 0));
        continue;
      }
      std::string key = AsWritten(name);
      // The parser takes the colon of {a:, b:} for a part of the key.
      if (name.is_plain && IsNullNode(value) && key.ends_with(':')) key.pop_back();
      SKIFF_RETURN_IF_ERROR(inputs_->Count(value.tag == "!reset" ? 1 : 0, key.size()));
      if (!keys.insert(key).second) {
        return AtLine(name, absl::StrCat("the key \"", key, "\" is repeated"));
      }
      Document member;
      if (value.tag != "!reset") {
        SKIFF_ASSIGN_OR_RETURN(member, Expand(value, own_key, key, depth + 1));
        Add(key, std::move(member.value), &out.value);
      }
      if (value.tag == "!reset" || value.tag == "!override") member.resets = JsonValue::Bool(true);
      if (!member.resets.is_null()) Add(key, std::move(member.resets), &out.resets);
    }
    if (!bases.empty()) SKIFF_RETURN_IF_ERROR(MergeBases(bases, parent, own_key, depth, &out));
    return out;
  }

  // A mapping's own keys take precedence, and then those of the first base.
  absl::Status MergeBases(const std::vector<const YamlNode*>& bases, absl::string_view parent,
                          absl::string_view key, int depth, Document* out) {
    absl::flat_hash_set<std::string> taken;
    for (const auto& entry : out->value.entries()) taken.insert(entry.first);
    for (const YamlNode* node : bases) {
      if (node->type != YamlNode::Type::kMapping) {
        return AtLine(*node, "`<<` must merge a mapping or a list of mappings");
      }
      SKIFF_ASSIGN_OR_RETURN(Document base, Expand(*node, parent, key, depth + 1));
      for (auto& [name, reset] : base.resets.entries()) Add(name, std::move(reset), &out->resets);
      for (auto& [name, member] : base.value.entries()) {
        // A chain of bases passes each key on many times.
        SKIFF_RETURN_IF_ERROR(inputs_->Count(0, name.size() + kMergedKeyCost));
        if (taken.insert(name).second) Add(name, std::move(member), &out->value);
      }
      SKIFF_RETURN_IF_ERROR(inputs_->Count(out->resets.entries().size(), 0));
    }
    return absl::OkStatus();
  }

  static constexpr size_t kMergedKeyCost = 64;
  Inputs* const inputs_;
};

}  // namespace

absl::StatusOr<std::vector<Document>> ParseDocuments(const std::string& text, Inputs* inputs) {
  std::vector<Document> out;
  const auto take = [&](const YamlNode& root, size_t /*nodes*/) -> absl::Status {
    if (IsNullNode(root)) return inputs->Count(1, 0);
    if (root.type != YamlNode::Type::kMapping) {
      return AtLine(root, "expected a mapping with `services`");
    }
    SKIFF_ASSIGN_OR_RETURN(out.emplace_back(), DocumentExpander(inputs).Expand(root, "", "", 0));
    return absl::OkStatus();
  };
  const absl::Status parsed = api::ParseYamlStream(
      text, {.nodes = kMaxProjectValues}, [&out] { out.clear(); }, take);
  if (parsed.ok()) return out;
  return absl::Status(parsed.code(), absl::StripPrefix(parsed.message(), "malformed YAML at "));
}

}  // namespace skiff::cli::compose
