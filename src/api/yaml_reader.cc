// libyaml only parses here. Its loader rejects an anchor that is defined twice, takes time by the
// square of their number, and forgets whether a scalar had a tag.
#include "api/yaml_reader.h"

#include <yaml.h>

#include <algorithm>
#include <deque>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "api/json_value.h"
#include "api/yaml_scalar.h"
#include "base/status.h"

namespace skiff::api {
namespace {

constexpr size_t kMaxJsonBytes = 10 << 20;
constexpr int kMaxAnchors = 1000;  // In one document.
constexpr int kMaxDirectives = 1000;
// How often aliases may repeat each node on average, once more than kFewNodes are written.
constexpr size_t kMaxRepeats = 100;
constexpr size_t kFewNodes = 1000;
constexpr size_t kMaxMerged = 100'000;  // Members that `<<` brings, and times that it does.

// go-yaml takes two things that libyaml rejects: the escape \' in double quotes, and a plain scalar
// that ends with a colon in a flow collection. A text with either is parsed again with Unicode
// noncharacters in place of that backslash and that colon.
constexpr absl::string_view kMaskedBackslash = "\xEF\xB7\x90";  // U+FDD0
constexpr absl::string_view kMaskedColon = "\xEF\xB7\x91";      // U+FDD1

std::string MaskGoYamlSyntax(absl::string_view yaml) {
  std::string out;
  for (size_t at = 0; at < yaml.size(); ++at) {
    const char next = at + 1 < yaml.size() ? yaml[at + 1] : ' ';
    if (yaml[at] == '\\' && next == '\\') {
      out.append("\\\\");
      ++at;
    } else if (yaml[at] == '\\' && next == '\'') {
      absl::StrAppend(&out, kMaskedBackslash);
    } else if (yaml[at] == ':' && absl::StrContains(",]}", next) && at > 0 &&
               !absl::StrContains(" \t\n\"'", yaml[at - 1])) {
      absl::StrAppend(&out, kMaskedColon);
    } else {
      out.push_back(yaml[at]);
    }
  }
  return out;
}

absl::Status YamlFault(size_t line, size_t column, absl::string_view what) {
  return absl::InvalidArgumentError(
      absl::StrCat("malformed YAML at line ", line + 1, ", column ", column + 1, ": ", what));
}

// An alias is a second pointer to the node of its anchor.
struct YamlNode {
  yaml_node_type_t type = YAML_SCALAR_NODE;
  bool is_merge_key = false;
  bool is_open = false;  // Its end has not been read.
  size_t line = 0;
  size_t column = 0;
  YamlScalar scalar;
  std::vector<const YamlNode*> children;  // Of a mapping: key, value, key, value.

  absl::Status Fault(absl::string_view what) const { return YamlFault(line, column, what); }
};

// Writes one document as JSON, and bounds how far its aliases expand.
class YamlJsonWriter {
 public:
  YamlJsonWriter(size_t nodes, DuplicateKeys duplicates) : nodes_(nodes), duplicates_(duplicates) {}

  absl::StatusOr<std::string> Write(const YamlNode& root) {
    SKIFF_RETURN_IF_ERROR(Node(root, 1));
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
    if (node.type == YAML_SCALAR_NODE) return Scalar(node);
    if (node.type == YAML_MAPPING_NODE) return Mapping(node, depth);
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
      if (key.type != YAML_SCALAR_NODE) return key.Fault("a key must be a scalar");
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
    if (value.type == YAML_SEQUENCE_NODE) {
      sources.assign(value.children.rbegin(), value.children.rend());
    }
    for (const YamlNode* source : sources) {
      if (source->type != YAML_MAPPING_NODE) {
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
  std::string out_;
  size_t merged_ = 0;
  size_t key_bytes_ = 0;
  size_t written_ = 0;  // Nodes.
};

// Builds the nodes of each document from the parser's events.
class YamlLoader {
 public:
  YamlLoader(absl::string_view yaml, bool masked, DuplicateKeys duplicates)
      : yaml_(yaml), masked_(masked), duplicates_(duplicates) {
    SKIFF_CHECK(yaml_parser_initialize(&parser_) == 1);
    yaml_parser_set_input_string(&parser_, reinterpret_cast<const unsigned char*>(yaml.data()),
                                 yaml.size());
  }
  YamlLoader(const YamlLoader&) = delete;
  YamlLoader& operator=(const YamlLoader&) = delete;
  ~YamlLoader() { yaml_parser_delete(&parser_); }

  absl::StatusOr<std::vector<std::string>> Load() {
    for (bool ended = false; !ended;) {
      yaml_event_t event;
      if (yaml_parser_parse(&parser_, &event) != 1) return ParserFault();
      ended = event.type == YAML_STREAM_END_EVENT;
      const absl::Status status = Take(event);
      yaml_event_delete(&event);
      if (!status.ok()) return status;
    }
    return std::move(documents_);
  }

  // Whether Load() failed on what may be syntax that only go-yaml takes.
  bool masking_may_help() const {
    const absl::string_view problem = parser_.problem == nullptr ? "" : parser_.problem;
    return problem == "found unknown escape character" || problem == "found unexpected ':'";
  }

 private:
  static const char* Chars(const yaml_char_t* text) { return reinterpret_cast<const char*>(text); }

  absl::Status ParserFault() const {
    const char* problem = parser_.problem == nullptr ? "unreadable" : parser_.problem;
    if (parser_.error == YAML_READER_ERROR) {
      // The reader decodes ahead of the scanner, and knows only the offset in bytes.
      size_t offset = std::min(parser_.problem_offset, yaml_.size());
      if (offset > 0 && absl::StrContains(problem, "trailing")) --offset;
      const absl::string_view before = yaml_.substr(0, offset);
      return YamlFault(
          static_cast<size_t>(std::count(before.begin(), before.end(), '\n')),
          offset - (before.rfind('\n') + 1),
          absl::StrCat(problem, "; the text must be printable UTF-8, or UTF-16 with a ",
                       "byte order mark"));
    }
    return YamlFault(parser_.problem_mark.line, parser_.problem_mark.column,
                     parser_.context == nullptr
                         ? std::string(problem)
                         : absl::StrCat(problem, " (", parser_.context, ")"));
  }

  absl::Status Take(const yaml_event_t& event) {
    switch (event.type) {
      case YAML_SCALAR_EVENT:
        return AddScalar(event);
      case YAML_ALIAS_EVENT:
        return AddAlias(event);
      case YAML_SEQUENCE_START_EVENT:
        return Open(event, YAML_SEQUENCE_NODE, event.data.sequence_start.anchor);
      case YAML_MAPPING_START_EVENT:
        return Open(event, YAML_MAPPING_NODE, event.data.mapping_start.anchor);
      case YAML_SEQUENCE_END_EVENT:
      case YAML_MAPPING_END_EVENT:
        open_.back()->is_open = false;
        open_.pop_back();
        return absl::OkStatus();
      case YAML_DOCUMENT_END_EVENT:
        return EndDocument();
      default:
        return absl::OkStatus();
    }
  }

  absl::StatusOr<YamlNode*> AddNode(const yaml_event_t& event, const yaml_char_t* anchor) {
    YamlNode& node = nodes_.emplace_back();
    node.line = event.start_mark.line;
    node.column = event.start_mark.column;
    if (!open_.empty()) open_.back()->children.push_back(&node);
    if (anchor == nullptr) return &node;
    if (++anchor_count_ > kMaxAnchors) return node.Fault("more than 1000 anchors");
    anchors_[Chars(anchor)] = &node;
    return &node;
  }

  absl::Status Open(const yaml_event_t& event, yaml_node_type_t type, const yaml_char_t* anchor) {
    SKIFF_ASSIGN_OR_RETURN(YamlNode* const node, AddNode(event, anchor));
    node->type = type;
    node->is_open = true;
    open_.push_back(node);
    // Checked while parsing, which takes time by the square of the depth.
    if (std::ssize(open_) > kMaxNesting) return node->Fault("nested deeper than 200 levels");
    return absl::OkStatus();
  }

  absl::Status AddScalar(const yaml_event_t& event) {
    const auto& scalar = event.data.scalar;
    SKIFF_ASSIGN_OR_RETURN(YamlNode* const node, AddNode(event, scalar.anchor));
    std::string text(Chars(scalar.value), scalar.length);
    if (masked_) {
      const bool is_escape = scalar.style == YAML_DOUBLE_QUOTED_SCALAR_STYLE;
      absl::StrReplaceAll({{kMaskedBackslash, is_escape ? "" : "\\"}, {kMaskedColon, ":"}}, &text);
    }
    if (scalar.tag != nullptr) {
      const absl::string_view tag = Chars(scalar.tag);
      node->is_merge_key = text == "<<" && tag == "tag:yaml.org,2002:merge";
      absl::StatusOr<YamlScalar> value = ResolveTaggedScalar(tag, text);
      if (!value.ok()) return node->Fault(value.status().message());
      node->scalar = *std::move(value);
    } else if (scalar.style == YAML_PLAIN_SCALAR_STYLE) {
      node->is_merge_key = text == "<<";
      node->scalar = ResolvePlainScalar(text);
    } else {
      node->scalar.text = std::move(text);
    }
    return absl::OkStatus();
  }

  absl::Status AddAlias(const yaml_event_t& event) {
    const std::string name = Chars(event.data.alias.anchor);
    const auto found = anchors_.find(name);
    if (found == anchors_.end() || found->second->is_open) {
      return YamlFault(
          event.start_mark.line, event.start_mark.column,
          absl::StrCat("the anchor &", name,
                       found == anchors_.end() ? " is not defined earlier in this document"
                                               : " contains an alias of itself"));
    }
    open_.back()->children.push_back(found->second);
    return absl::OkStatus();
  }

  absl::Status EndDocument() {
    SKIFF_ASSIGN_OR_RETURN(std::string json,
                           YamlJsonWriter(nodes_.size(), duplicates_).Write(nodes_.front()));
    if (json != "null") documents_.push_back(std::move(json));
    nodes_.clear();
    anchors_.clear();
    anchor_count_ = 0;
    return absl::OkStatus();
  }

  const absl::string_view yaml_;
  const bool masked_;
  const DuplicateKeys duplicates_;
  yaml_parser_t parser_;
  std::deque<YamlNode> nodes_;  // Of the current document; the first is its root.
  std::vector<YamlNode*> open_;
  absl::flat_hash_map<std::string, const YamlNode*> anchors_;
  int anchor_count_ = 0;
  std::vector<std::string> documents_;
};

}  // namespace

absl::StatusOr<std::vector<std::string>> ReadYamlStream(absl::string_view utf8,
                                                        DuplicateKeys duplicates) {
  // The parser compares each directive with all before it.
  int directives = 0;
  for (size_t at = utf8.find("\n%"); at != absl::string_view::npos; at = utf8.find("\n%", at + 1)) {
    if (++directives > kMaxDirectives) {
      return absl::InvalidArgumentError("malformed YAML: more than 1000 directives");
    }
  }
  if (utf8.empty()) return std::vector<std::string>();
  {
    YamlLoader loader(utf8, /*masked=*/false, duplicates);
    auto documents = loader.Load();
    if (!loader.masking_may_help() || absl::StrContains(utf8, kMaskedBackslash) ||
        absl::StrContains(utf8, kMaskedColon)) {
      return documents;
    }
  }
  const std::string masked = MaskGoYamlSyntax(utf8);
  return YamlLoader(masked, /*masked=*/true, duplicates).Load();
}

}  // namespace skiff::api
