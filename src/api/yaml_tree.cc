// libyaml only parses here. Its loader rejects an anchor that is defined twice, takes time by the
// square of their number, and forgets whether a scalar had a tag.
#include "api/yaml_tree.h"

#include <yaml.h>

#include <algorithm>
#include <cstring>
#include <deque>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "api/json_value.h"
#include "base/status.h"

namespace skiff::api {
namespace {

constexpr int kMaxDirectives = 1000;
// The parser copies the prefix of a %TAG directive into every tag that uses it.
constexpr size_t kMaxDirectiveBytes = 1024;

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

// Builds the nodes of each document from the parser's events.
class YamlLoader {
 public:
  YamlLoader(absl::string_view yaml, bool masked, const YamlLimits& limits, YamlDocumentSink sink)
      : yaml_(yaml), masked_(masked), limits_(limits), sink_(sink) {
    SKIFF_CHECK(yaml_parser_initialize(&parser_) == 1);
    yaml_parser_set_input_string(&parser_, reinterpret_cast<const unsigned char*>(yaml.data()),
                                 yaml.size());
  }
  YamlLoader(const YamlLoader&) = delete;
  YamlLoader& operator=(const YamlLoader&) = delete;
  ~YamlLoader() { yaml_parser_delete(&parser_); }

  absl::Status Load() {
    for (bool ended = false; !ended;) {
      yaml_event_t event;
      if (yaml_parser_parse(&parser_, &event) != 1) return ParserFault();
      ended = event.type == YAML_STREAM_END_EVENT;
      const absl::Status status = Take(event);
      yaml_event_delete(&event);
      if (!status.ok()) return status;
    }
    return absl::OkStatus();
  }

  // Whether Load() failed on what may be syntax that only go-yaml takes.
  bool masking_may_help() const {
    const absl::string_view problem = parser_.problem == nullptr ? "" : parser_.problem;
    return problem == "found unknown escape character" || problem == "found unexpected ':'";
  }

 private:
  static const char* Chars(const yaml_char_t* text) { return reinterpret_cast<const char*>(text); }

  static std::string KeptTag(const yaml_char_t* tag) {
    constexpr size_t kMaxBytes = 32;
    return {Chars(tag), strnlen(Chars(tag), kMaxBytes)};
  }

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
        return Open(event, YamlNode::Type::kSequence, event.data.sequence_start.anchor);
      case YAML_MAPPING_START_EVENT:
        return Open(event, YamlNode::Type::kMapping, event.data.mapping_start.anchor);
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
    if (nodes_.size() > limits_.nodes) {
      return node.Fault(absl::StrCat("more than ", limits_.nodes, " values"));
    }
    if (anchor == nullptr) return &node;
    if (++anchor_count_ > limits_.anchors) {
      return node.Fault(absl::StrCat("more than ", limits_.anchors, " anchors"));
    }
    anchors_[Chars(anchor)] = &node;
    return &node;
  }

  absl::Status Open(const yaml_event_t& event, YamlNode::Type type, const yaml_char_t* anchor) {
    SKIFF_ASSIGN_OR_RETURN(YamlNode* const node, AddNode(event, anchor));
    node->type = type;
    node->is_open = true;
    const yaml_char_t* tag = type == YamlNode::Type::kMapping ? event.data.mapping_start.tag
                                                              : event.data.sequence_start.tag;
    if (tag != nullptr) node->tag = KeptTag(tag);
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
      node->tag = KeptTag(scalar.tag);
      node->is_merge_key = text == "<<" && tag == "tag:yaml.org,2002:merge";
      absl::StatusOr<YamlScalar> value = ResolveTaggedScalar(tag, text);
      if (!value.ok()) return node->Fault(value.status().message());
      node->scalar = *std::move(value);
    } else if (scalar.style == YAML_PLAIN_SCALAR_STYLE) {
      node->is_merge_key = text == "<<";
      node->scalar = ResolvePlainScalar(text);
    } else {
      node->scalar.text = std::move(text);
      return absl::OkStatus();
    }
    node->is_plain = scalar.style == YAML_PLAIN_SCALAR_STYLE;
    if (node->scalar.type != YamlScalar::Type::kString) node->spelling = std::move(text);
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
    SKIFF_RETURN_IF_ERROR(sink_(nodes_.front(), nodes_.size()));
    nodes_.clear();
    anchors_.clear();
    anchor_count_ = 0;
    return absl::OkStatus();
  }

  const absl::string_view yaml_;
  const bool masked_;
  const YamlLimits limits_;
  const YamlDocumentSink sink_;
  yaml_parser_t parser_;
  std::deque<YamlNode> nodes_;  // Of the current document; the first is its root.
  std::vector<YamlNode*> open_;
  absl::flat_hash_map<std::string, const YamlNode*> anchors_;
  size_t anchor_count_ = 0;
};

absl::Status CheckDirectives(absl::string_view text) {
  // The parser compares each directive with all before it.
  int directives = 0;
  for (size_t at = text.find("%TAG"); at != text.npos; at = text.find("%TAG", at + 1)) {
    if (at > 0 && absl::ascii_isprint(text[at - 1])) continue;
    if (++directives > kMaxDirectives) {
      return absl::InvalidArgumentError("malformed YAML: more than 1000 directives");
    }
    if (text.substr(at, text.find_first_of("\r\n", at) - at).size() > kMaxDirectiveBytes) {
      return absl::InvalidArgumentError("malformed YAML: a directive has more than 1024 bytes");
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status YamlNode::Fault(absl::string_view what) const { return YamlFault(line, column, what); }

absl::Status ParseYamlStream(absl::string_view text, const YamlLimits& limits,
                             absl::FunctionRef<void()> begin, YamlDocumentSink sink) {
  SKIFF_RETURN_IF_ERROR(CheckDirectives(text));
  begin();
  if (text.empty()) return absl::OkStatus();
  {
    YamlLoader loader(text, /*masked=*/false, limits, sink);
    absl::Status status = loader.Load();
    if (!loader.masking_may_help() || absl::StrContains(text, kMaskedBackslash) ||
        absl::StrContains(text, kMaskedColon)) {
      return status;
    }
  }
  const std::string masked = MaskGoYamlSyntax(text);
  begin();
  return YamlLoader(masked, /*masked=*/true, limits, sink).Load();
}

}  // namespace skiff::api
