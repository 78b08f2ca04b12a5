#include "api/yaml_reader.h"

#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_cat.h"
#include "api/json_value.h"
#include "api/yaml_tree.h"
#include "base/status.h"

namespace skiff::api {
namespace {

constexpr size_t kMaxJsonBytes = 10 << 20;
constexpr size_t kMaxAnchors = 1000;  // In one document.
// How often aliases may repeat each node on average, once more than kFewNodes are written.
constexpr size_t kMaxRepeats = 100;
constexpr size_t kFewNodes = 1000;
constexpr size_t kMaxMerged = 100'000;  // Members that `<<` brings, and times that it does.

// The limits above hold for each document. A stream gets them once, and beyond them only what is in
// proportion to its size, so that many small documents cannot multiply them.
constexpr size_t kMaxGrowth = 10;
struct YamlStreamBudget {
  size_t json_bytes = 0;
  size_t key_bytes = 0;
  size_t merged = 0;
};

// Writes one document as JSON, and bounds how far its aliases expand.
class YamlJsonWriter {
 public:
  YamlJsonWriter(size_t nodes, DuplicateKeys duplicates, YamlStreamBudget* stream)
      : nodes_(nodes), duplicates_(duplicates), stream_(stream) {}

  absl::StatusOr<std::string> Write(const YamlNode& root) {
    SKIFF_RETURN_IF_ERROR(Node(root, 1));
    if (out_.size() > stream_->json_bytes || key_bytes_ > stream_->key_bytes ||
        merged_ > stream_->merged) {
      return root.Fault("the aliases of the documents up to this one expand too far");
    }
    stream_->json_bytes -= out_.size();
    stream_->key_bytes -= key_bytes_;
    stream_->merged -= merged_;
    return std::move(out_);
  }

 private:
  struct Member {
    std::string name;
    const YamlNode* value;
  };
  struct Members {
    std::vector<Member> list;
    struct Place {
      size_t index;
      bool merged;
    };
    absl::flat_hash_map<std::string, Place> places;
  };

  absl::Status Node(const YamlNode& node, int depth) {
    if (depth > kMaxNesting) return node.Fault("nested deeper than 200 levels");
    if (out_.size() > kMaxJsonBytes) return node.Fault("its aliases expand to more than 10 MB");
    if (++written_ > kFewNodes && written_ > kMaxRepeats * nodes_) {
      return node.Fault("nearly all of it would be aliases, expanded");
    }
    if (node.type == YamlNode::Type::kScalar) return Scalar(node);
    if (node.type == YamlNode::Type::kMapping) return Mapping(node, depth);
    out_.push_back('[');
    for (size_t i = 0; i < node.children.size(); ++i) {
      if (i != 0) out_.push_back(',');
      SKIFF_RETURN_IF_ERROR(Node(*node.children[i], depth + 1));
    }
    out_.push_back(']');
    return absl::OkStatus();
  }

  absl::Status Scalar(const YamlNode& node) {
    if (node.scalar.type == YamlScalar::Type::kNonFinite) {
      return node.Fault(absl::StrCat(node.scalar.text, " has no form in JSON"));
    }
    if (node.scalar.type == YamlScalar::Type::kString) {
      AppendJsonString(node.scalar.text, &out_);
    } else {
      out_.append(node.scalar.text);
    }
    return absl::OkStatus();
  }

  absl::Status Mapping(const YamlNode& node, int depth) {
    Members members;
    SKIFF_RETURN_IF_ERROR(Collect(node, depth, /*merged=*/false, &members));
    out_.push_back('{');
    for (size_t i = 0; i < members.list.size(); ++i) {
      if (i != 0) out_.push_back(',');
      AppendJsonString(members.list[i].name, &out_);
      out_.push_back(':');
      SKIFF_RETURN_IF_ERROR(Node(*members.list[i].value, depth + 1));
    }
    out_.push_back('}');
    return absl::OkStatus();
  }

  // go-yaml sets members in the order of the text, so a `<<` also replaces the keys before it.
  absl::Status Collect(const YamlNode& node, int depth, bool merged, Members* out) {
    if (depth > kMaxNesting) return node.Fault("nested deeper than 200 levels");
    for (size_t i = 0; i + 1 < node.children.size(); i += 2) {
      const YamlNode& key = *node.children[i];
      const YamlNode* value = node.children[i + 1];
      if (key.is_merge_key) {
        SKIFF_RETURN_IF_ERROR(Merge(*value, depth, out));
        continue;
      }
      if (key.type != YamlNode::Type::kScalar) return key.Fault("a key must be a scalar");
      if (key.scalar.type == YamlScalar::Type::kNull) {
        return key.Fault("a key must not be null; put it in quotes");
      }
      std::string name = YamlKeyText(key.scalar);
      key_bytes_ += name.size();
      if (key_bytes_ > kMaxJsonBytes) return key.Fault("its aliases expand to more than 10 MB");
      const Members::Place at_end{out->list.size(), merged};
      const auto [found, is_new] = out->places.emplace(name, at_end);
      Members::Place& place = found->second;
      if (is_new || (duplicates_ == DuplicateKeys::kKeep && !merged && !place.merged)) {
        place = at_end;
        out->list.push_back({std::move(name), value});
      } else {
        place.merged = merged;
        out->list[place.index].value = value;
      }
    }
    return absl::OkStatus();
  }

  // In a sequence of mappings the first takes precedence.
  absl::Status Merge(const YamlNode& value, int depth, Members* out) {
    std::vector<const YamlNode*> sources = {&value};
    if (value.type == YamlNode::Type::kSequence) {
      sources.assign(value.children.rbegin(), value.children.rend());
    }
    for (const YamlNode* source : sources) {
      if (source->type != YamlNode::Type::kMapping) {
        return source->Fault("`<<` must merge a mapping or a sequence of mappings");
      }
      merged_ += 1 + source->children.size() / 2;
      if (merged_ > kMaxMerged) return source->Fault("`<<` merges more than 100000 members");
      SKIFF_RETURN_IF_ERROR(Collect(*source, depth + 1, /*merged=*/true, out));
    }
    return absl::OkStatus();
  }

  const size_t nodes_;
  const DuplicateKeys duplicates_;
  YamlStreamBudget* const stream_;
  std::string out_;
  size_t merged_ = 0;
  size_t key_bytes_ = 0;
  size_t written_ = 0;  // Nodes.
};

}  // namespace

absl::StatusOr<std::vector<std::string>> ReadYamlStream(absl::string_view utf8,
                                                        DuplicateKeys duplicates) {
  std::vector<std::string> documents;
  YamlStreamBudget budget;
  const auto begin = [&] {
    documents.clear();
    budget = {kMaxJsonBytes + kMaxGrowth * utf8.size(), kMaxJsonBytes + kMaxGrowth * utf8.size(),
              kMaxMerged + utf8.size()};
  };
  const auto write = [&](const YamlNode& root, size_t nodes) -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(std::string json,
                           YamlJsonWriter(nodes, duplicates, &budget).Write(root));
    if (json != "null") documents.push_back(std::move(json));
    return absl::OkStatus();
  };
  SKIFF_RETURN_IF_ERROR(ParseYamlStream(utf8, {.anchors = kMaxAnchors}, begin, write));
  return documents;
}

}  // namespace skiff::api
