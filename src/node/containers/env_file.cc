#include "node/containers/env_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/status.h"
#include "node/volumes/volumes.h"

namespace skiff::node {
namespace {

constexpr size_t kMostBytes = 1 << 20;
constexpr char kSpace[] = " \t";

absl::string_view WithoutIndent(absl::string_view line) {
  return line.substr(std::min(line.size(), line.find_first_not_of(kSpace)));
}

absl::Status Malformed(size_t line, absl::string_view why) {
  return absl::InvalidArgumentError(
      absl::StrCat("invalid environment variable format at line ", line, ": ", why));
}

}  // namespace

absl::StatusOr<std::string> FindVariable(absl::string_view text, absl::string_view name) {
  std::vector<absl::string_view> lines = absl::StrSplit(text, '\n');
  for (absl::string_view& line : lines) absl::ConsumeSuffix(&line, "\r");
  for (size_t i = 0; i < lines.size(); ++i) {
    const absl::string_view line = WithoutIndent(lines[i]);
    if (line.empty() || line[0] == '#') continue;
    const size_t equals = line.find('=');
    if (equals == absl::string_view::npos) return Malformed(i + 1, "missing '='");
    if (equals == 0) return Malformed(i + 1, "empty variable name");
    if (line.find_first_of(kSpace) < equals) {
      return Malformed(i + 1, "whitespace before '=' is not allowed");
    }
    const bool wanted = line.substr(0, equals) == name;
    absl::string_view rest = line.substr(equals + 1);
    if (rest != WithoutIndent(rest)) {  // As a shell has it: the value is empty.
      if (wanted) return "";
      continue;
    }
    if (!absl::ConsumePrefix(&rest, "'")) {
      return Malformed(i + 1, "value must be enclosed in single quotes");
    }
    std::string value;
    const size_t first = i;
    while (rest.find('\'') == absl::string_view::npos) {
      absl::StrAppend(&value, rest, "\n");
      if (++i == lines.size()) return Malformed(first + 1, "unclosed single quote");
      rest = lines[i];
    }
    const size_t end = rest.find('\'');
    absl::StrAppend(&value, rest.substr(0, end));
    const absl::string_view after = WithoutIndent(rest.substr(end + 1));
    if (!after.empty() && after[0] != '#') {
      return Malformed(i + 1, "unexpected content after closing quote");
    }
    if (wanted) return value;
  }
  return "";
}

absl::StatusOr<std::string> ReadVariable(const std::string& volume, const std::string& path,
                                         absl::string_view name) {
  const UniqueFd root(open(volume.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  // A container may have put anything there, also what is never there to be read.
  const UniqueFd file = OpenInVolume(root.get(), path, O_RDONLY | O_NONBLOCK);
  struct stat info;
  if (!file.valid() || fstat(file.get(), &info) != 0) return ErrnoStatus(errno, path);
  if (!S_ISREG(info.st_mode) || static_cast<size_t>(info.st_size) > kMostBytes) {
    return absl::InvalidArgumentError(
        absl::StrCat(path, " is no file of at most ", kMostBytes, " bytes"));
  }
  std::string text(static_cast<size_t>(info.st_size), '\0');
  const ssize_t n = pread(file.get(), text.data(), text.size(), 0);
  if (n < 0) return ErrnoStatus(errno, path);
  return FindVariable(absl::string_view(text).substr(0, static_cast<size_t>(n)), name);
}

}  // namespace skiff::node
