#include "images/dockerfile/parser.h"

#include <algorithm>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "api/json_value.h"
#include "base/status.h"
#include "sdk/images/text_file.h"

namespace skiff::images {
namespace {

constexpr size_t kMostInstructions = 10000;
constexpr size_t kNowhere = absl::string_view::npos;

struct InstructionSyntax {
  absl::string_view keyword;
  absl::string_view flags = "";  // Separated by spaces.
  bool takes_documents = false;
};
constexpr InstructionSyntax kInstructionSyntax[] = {
    {"ADD", "checksum chmod chown exclude keep-git-dir link unpack", true},
    {"ARG"},
    {"CMD"},
    {"COPY", "chmod chown exclude from link parents", true},
    {"ENTRYPOINT"},
    {"ENV"},
    {"EXPOSE"},
    {"FROM", "platform"},
    {"HEALTHCHECK", "interval retries start-interval start-period timeout"},
    {"LABEL"},
    {"MAINTAINER"},
    {"ONBUILD"},
    {"RUN", "mount network security", true},
    {"SHELL"},
    {"STOPSIGNAL"},
    {"USER"},
    {"VOLUME"},
    {"WORKDIR"}};

const InstructionSyntax* SyntaxOf(absl::string_view keyword) {
  for (const InstructionSyntax& syntax : kInstructionSyntax) {
    if (absl::EqualsIgnoreCase(syntax.keyword, keyword)) return &syntax;
  }
  return nullptr;
}

// Returns the end of the word that begins at `at`.
size_t EndOfRawWord(absl::string_view text, size_t at, char escape, absl::string_view stops = "") {
  char quote = 0;
  for (; at < text.size(); ++at) {
    const char c = text[at];
    if (c == escape && quote != '\'') {
      ++at;
    } else if (quote != 0) {
      if (c == quote) quote = 0;
    } else if (c == '"' || c == '\'') {
      quote = c;
    } else if (absl::ascii_isspace(c) || absl::StrContains(stops, c)) {
      break;
    }
  }
  return std::min(at, text.size());
}

// Finds the redirections "<<NAME" outside of quotes, comments and arithmetic.
std::vector<HereDocument> FindDocumentMarkers(absl::string_view text) {
  std::vector<HereDocument> out;
  for (size_t at = 0; at < text.size();) {
    const absl::string_view rest = text.substr(at);
    if (rest[0] == '#' && at > 0 && absl::ascii_isspace(text[at - 1])) break;
    if (absl::StartsWith(rest, "((")) {
      at = std::min(text.find("))", at), text.size());
    } else if (absl::StartsWith(rest, "<<<")) {
      at += 3;
    } else if (absl::StartsWith(rest, "<<")) {
      const size_t after = absl::StartsWith(rest, "<<-") ? 3 : 2;
      const size_t begin = std::min(rest.find_first_not_of(" \t", after), rest.size());
      const size_t end = EndOfRawWord(rest, begin, '\\', ";|&<>()");
      const absl::string_view word = rest.substr(begin, end - begin);
      const std::string name = absl::StrReplaceAll(word, {{"\"", ""}, {"'", ""}, {"\\", ""}});
      if (!name.empty()) out.push_back({std::string(rest.substr(0, end)), name, "", name == word});
      at += end;
    } else {
      at = std::max(EndOfRawWord(text, at, '\\', "<("), at + 1);
    }
  }
  return out;
}

absl::Status ReadInstructionFlags(const InstructionSyntax& syntax, char escape, Instruction* out) {
  const std::set<absl::string_view> known = absl::StrSplit(syntax.flags, ' ', absl::SkipEmpty());
  while (!known.empty() && absl::StartsWith(out->arguments, "--")) {
    const size_t end = EndOfRawWord(out->arguments, 0, escape);
    const std::string word = out->arguments.substr(2, end - 2);
    out->arguments = std::string(absl::StripAsciiWhitespace(out->arguments.substr(end)));
    if (word.empty()) break;
    std::pair<std::string, std::string> flag = absl::StrSplit(word, absl::MaxSplits('=', 1));
    if (!known.contains(flag.first)) {
      return absl::InvalidArgumentError(
          absl::StrCat(syntax.keyword, " has no flag --", flag.first, "; it has --",
                       absl::StrReplaceAll(syntax.flags, {{" ", ", --"}})));
    }
    if (!absl::StrContains(word, '=')) {
      const std::set<std::string> switches = {"keep-git-dir", "link", "parents", "unpack"};
      if (!switches.contains(word)) {
        return absl::InvalidArgumentError(absl::StrCat("write --", word, "=VALUE"));
      }
      flag.second = "true";
    }
    out->flags.push_back(std::move(flag));
  }
  return absl::OkStatus();
}

absl::Status CheckArgumentCount(const Instruction& instruction, char escape) {
  const std::string& keyword = instruction.keyword;
  const std::vector<std::string> words =
      instruction.list.value_or(SplitRawWords(instruction.arguments, escape));
  if (instruction.arguments.empty() && keyword != "CMD" && keyword != "ENTRYPOINT") {
    return absl::InvalidArgumentError(keyword + " needs an argument");
  }
  if ((keyword == "COPY" || keyword == "ADD") && words.size() < 2) {
    return absl::InvalidArgumentError(keyword + " needs a source and a destination");
  }
  if (keyword == "FROM" && words.size() != 1 &&
      !(words.size() == 3 && absl::EqualsIgnoreCase(words[1], "as"))) {
    return absl::InvalidArgumentError("write FROM IMAGE or FROM IMAGE AS NAME");
  }
  if ((keyword == "USER" || keyword == "STOPSIGNAL") && words.size() != 1) {
    return absl::InvalidArgumentError(keyword + " takes one argument");
  }
  if (keyword == "SHELL" && (!instruction.list || words.empty())) {
    return absl::InvalidArgumentError(R"(SHELL needs a JSON array, such as ["bash", "-c"])");
  }
  if (keyword == "RUN" && words.empty()) return absl::InvalidArgumentError("RUN needs a command");
  return absl::OkStatus();
}

absl::StatusOr<Instruction> ParseInstructionLine(const std::string& text, char escape,
                                                 bool is_trigger = false) {
  if (absl::StrContains(text, '\0')) return absl::InvalidArgumentError("the line has a zero byte");
  if (!sdk::IsUtf8Text(text)) {
    return absl::UnimplementedError("the line is not UTF-8: save the file as UTF-8");
  }
  Instruction out;
  out.text = text;
  std::tie(out.keyword, out.arguments) = SplitFirstWord(text);
  const InstructionSyntax* const syntax = SyntaxOf(out.keyword);
  if (syntax == nullptr) {
    return absl::InvalidArgumentError("unknown instruction: " +
                                      api::JsonString(out.keyword.substr(0, 80)));
  }
  out.keyword = std::string(syntax->keyword);
  if (is_trigger &&
      (out.keyword == "ONBUILD" || out.keyword == "FROM" || out.keyword == "MAINTAINER")) {
    return absl::InvalidArgumentError(out.keyword + " is not allowed after ONBUILD");
  }
  SKIFF_RETURN_IF_ERROR(ReadInstructionFlags(*syntax, escape, &out));
  out.list = ParseStringList(out.arguments);
  SKIFF_RETURN_IF_ERROR(CheckArgumentCount(out, escape));
  if (syntax->takes_documents && !out.list) out.documents = FindDocumentMarkers(out.arguments);
  if (out.keyword == "ONBUILD") {
    SKIFF_ASSIGN_OR_RETURN(Instruction trigger, ParseInstructionLine(out.arguments, escape, true));
    out.documents = std::move(trigger.documents);
  }
  return out;
}

class DockerfileReader {
 public:
  explicit DockerfileReader(absl::string_view text) : lines_(sdk::LinesOfTextFile(text)) {}

  // The first line of what was read last.
  int line() const { return line_; }
  char escape() const { return escape_; }

  absl::Status ReadDirectives() {
    for (; next_ < lines_.size(); ++next_) {
      line_ = static_cast<int>(next_) + 1;
      const absl::string_view text = absl::StripAsciiWhitespace(lines_[next_]);
      const size_t equals = text.find('=');
      if (!absl::StartsWith(text, "#") || equals == kNowhere) break;
      const std::string name =
          absl::AsciiStrToLower(absl::StripAsciiWhitespace(text.substr(1, equals - 1)));
      const absl::string_view value = absl::StripAsciiWhitespace(text.substr(equals + 1));
      if (name == "escape") {
        if (value != "\\" && value != "`") {
          return absl::InvalidArgumentError("the escape character must be \\ or `");
        }
        escape_ = value[0];
      } else if (name == "syntax" && !absl::StrContains(value, "docker/dockerfile")) {
        return absl::UnimplementedError(
            absl::StrCat("the syntax ", value, " is not supported, only docker/dockerfile"));
      } else if (name != "syntax" && name != "check") {
        break;
      }
    }
    return absl::OkStatus();
  }

  // Joins continued lines. Returns "" at the end of the file.
  std::string ReadLogicalLine() {
    std::string out;
    for (bool first = true; next_ < lines_.size();) {
      const std::string& whole = lines_[next_++];
      const absl::string_view content = absl::StripAsciiWhitespace(whole);
      if (content.empty() || content[0] == '#') continue;
      if (std::exchange(first, false)) line_ = static_cast<int>(next_);
      absl::StrAppend(&out, absl::StripTrailingAsciiWhitespace(whole));
      const bool is_escaped = content.size() > 1 && content[content.size() - 2] == escape_;
      if (out.back() != escape_ || is_escaped) break;
      out.pop_back();
    }
    return std::string(absl::StripAsciiWhitespace(out));
  }

  absl::Status ReadDocuments(Instruction* instruction) {
    for (HereDocument& document : instruction->documents) {
      size_t near_miss = 0;
      while (true) {
        if (next_ == lines_.size() && near_miss != 0) {
          return absl::InvalidArgumentError(
              absl::StrCat("the here-document has no end: remove the spaces around ", document.name,
                           " in line ", near_miss));
        }
        if (next_ == lines_.size()) {
          return absl::InvalidArgumentError(
              absl::StrCat("the here-document has no end: add a line with only ", document.name));
        }
        absl::string_view text = lines_[next_++];
        if (absl::StartsWith(document.marker, "<<-")) {
          text.remove_prefix(std::min(text.find_first_not_of('\t'), text.size()));
        }
        if (text == document.name) break;
        if (near_miss == 0 && absl::StripAsciiWhitespace(text) == document.name) near_miss = next_;
        absl::StrAppend(&document.content, text, "\n");
      }
      if (instruction->keyword == "RUN" && !sdk::IsUtf8Text(document.content)) {
        return absl::UnimplementedError("the here-document is not UTF-8: save the file as UTF-8");
      }
    }
    return absl::OkStatus();
  }

 private:
  const std::vector<std::string> lines_;
  size_t next_ = 0;
  int line_ = 1;
  char escape_ = '\\';
};

absl::Status ReadAllInstructions(DockerfileReader* reader, ParsedDockerfile* out) {
  SKIFF_RETURN_IF_ERROR(reader->ReadDirectives());
  out->escape = reader->escape();
  for (std::string text; !(text = reader->ReadLogicalLine()).empty();) {
    if (out->instructions.size() == kMostInstructions) {
      return absl::InvalidArgumentError(
          absl::StrCat("a Dockerfile may have ", kMostInstructions, " instructions"));
    }
    SKIFF_ASSIGN_OR_RETURN(Instruction instruction, ParseInstructionLine(text, out->escape));
    instruction.line = reader->line();
    SKIFF_RETURN_IF_ERROR(reader->ReadDocuments(&instruction));
    out->instructions.push_back(std::move(instruction));
  }
  return absl::OkStatus();
}

}  // namespace

std::string Instruction::Flag(absl::string_view name, absl::string_view absent) const {
  for (auto flag = flags.rbegin(); flag != flags.rend(); ++flag) {
    if (flag->first == name) return flag->second;
  }
  return std::string(absent);
}

std::string Instruction::ArgumentsWithDocuments() const {
  std::string out = arguments;
  for (const HereDocument& document : documents) {
    absl::StrAppend(&out, "\n", document.content, document.name);
  }
  return out;
}

absl::StatusOr<ParsedDockerfile> ParseDockerfile(absl::string_view text, absl::string_view name) {
  DockerfileReader reader(text);
  ParsedDockerfile out;
  const absl::Status status = ReadAllInstructions(&reader, &out);
  if (!status.ok()) return Annotate(status, absl::StrCat(name, ":", reader.line()));
  return out;
}

absl::StatusOr<Instruction> ParseTrigger(absl::string_view text) {
  DockerfileReader reader(text);
  SKIFF_ASSIGN_OR_RETURN(Instruction out,
                         ParseInstructionLine(reader.ReadLogicalLine(), '\\', true));
  SKIFF_RETURN_IF_ERROR(reader.ReadDocuments(&out));
  return out;
}

std::optional<std::vector<std::string>> ParseStringList(absl::string_view text) {
  if (!absl::StartsWith(text, "[")) return std::nullopt;
  const auto json = api::JsonValue::Parse(text);
  if (!json.ok()) return std::nullopt;
  std::vector<std::string> out;
  for (const api::JsonValue& item : json->items()) {
    if (!item.is_string()) return std::nullopt;
    out.push_back(item.text());
  }
  return out;
}

std::vector<std::string> SplitRawWords(absl::string_view text, char escape) {
  std::vector<std::string> out;
  for (size_t at = 0; at < text.size(); ++at) {
    const size_t end = EndOfRawWord(text, at, escape);
    if (end > at) out.emplace_back(text.substr(at, end - at));
    at = end;
  }
  return out;
}

std::pair<std::string, std::string> SplitFirstWord(absl::string_view text) {
  const auto end = static_cast<size_t>(absl::c_find_if(text, absl::ascii_isspace) - text.begin());
  return {std::string(text.substr(0, end)),
          std::string(absl::StripAsciiWhitespace(text.substr(end)))};
}

}  // namespace skiff::images
