// Splits a Dockerfile into instructions. Variables are expanded later, when their values are known.
//
// Threads: any; pure.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace skiff::images {

struct HereDocument {
  std::string marker;  // As written: <<-"EOF"
  std::string name;    // EOF
  std::string content;
  bool expands = true;  // False if the name is quoted.
};

struct Instruction {
  int line = 0;         // Its first line, from 1.
  std::string keyword;  // In upper case.
  std::string text;     // The whole instruction on one line, without its here-documents.
  std::vector<std::pair<std::string, std::string>> flags;  // A flag without a value has "true".
  std::string arguments;                                   // What follows the flags.
  std::optional<std::vector<std::string>> list;            // The arguments, if they are JSON.
  std::vector<HereDocument> documents;

  // Returns the flag's last value, or `absent`.
  std::string Flag(absl::string_view name, absl::string_view absent = "") const;
  // Returns `arguments` followed by the here-documents, as a shell reads them.
  std::string ArgumentsWithDocuments() const;
};

struct ParsedDockerfile {
  char escape = '\\';
  std::vector<Instruction> instructions;
};

// `text` may have CRLF and a byte order mark. Errors begin with "NAME:LINE: ". kInvalidArgument: an
// instruction or flag is unknown or malformed. kUnimplemented: the file needs another front end.
absl::StatusOr<ParsedDockerfile> ParseDockerfile(absl::string_view text, absl::string_view name);

// Parses the arguments of an ONBUILD.
absl::StatusOr<Instruction> ParseTrigger(absl::string_view text);

// Returns the strings of a JSON array, or nothing if `text` is anything else.
std::optional<std::vector<std::string>> ParseStringList(absl::string_view text);

// Splits at white space that is not quoted or escaped. The words keep their quotes and escapes.
std::vector<std::string> SplitRawWords(absl::string_view text, char escape);

// "a  b c" -> {"a", "b c"}
std::pair<std::string, std::string> SplitFirstWord(absl::string_view text);

}  // namespace skiff::images
