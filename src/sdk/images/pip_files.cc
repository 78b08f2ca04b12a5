#include "sdk/images/pip_files.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <map>
#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/list_directory.h"
#include "base/read_file.h"
#include "base/status.h"
#include "sdk/images/text_file.h"

// The format: https://pip.pypa.io/en/stable/reference/requirements-file-format/
namespace skiff::sdk {
namespace {

constexpr absl::string_view kUtf8Mark = "\xef\xbb\xbf";

constexpr uintmax_t kLargestRequirementsBytes = 16 << 20;

enum class PipOption { kInclude, kFindLinks, kIndex };
struct PipOptionName {
  absl::string_view name;
  PipOption option;
};
constexpr PipOptionName kPipOptions[] = {{"-r", PipOption::kInclude},
                                         {"--requirement", PipOption::kInclude},
                                         {"-c", PipOption::kInclude},
                                         {"--constraint", PipOption::kInclude},
                                         {"-f", PipOption::kFindLinks},
                                         {"--find-links", PipOption::kFindLinks},
                                         {"-i", PipOption::kIndex},
                                         {"--index-url", PipOption::kIndex},
                                         {"--extra-index-url", PipOption::kIndex}};

absl::string_view WithoutPipComment(absl::string_view line) {
  for (size_t at = line.find('#'); at != absl::string_view::npos; at = line.find('#', at + 1)) {
    if (at == 0 || absl::ascii_isspace(line[at - 1])) return line.substr(0, at);
  }
  return line;
}

// Splits a line of options as a shell does. Returns nothing if a quote is not closed.
std::optional<std::vector<std::string>> SplitPipOptions(absl::string_view line) {
  std::vector<std::string> words(1);
  char quote = 0;
  for (size_t at = 0; at < line.size(); ++at) {
    const char c = line[at];
    if (c == '\\' && quote != '\'' && at + 1 < line.size()) {
      words.back() += line[++at];
    } else if (quote == 0 ? c == '"' || c == '\'' : c == quote) {
      quote = quote == 0 ? c : '\0';
    } else if (quote != 0 || !absl::ascii_isspace(c)) {
      words.back() += c;
    } else if (!words.back().empty()) {
      words.emplace_back();
    }
  }
  if (quote != 0) return std::nullopt;
  return words;
}

std::string QuotePipOption(const std::string& word) {
  if (word.find_first_of(" \t\"'\\") == std::string::npos) return word;
  return absl::StrCat("'", absl::StrReplaceAll(word, {{"'", "'\\''"}}), "'");
}

// Turns "-rFILE" and "--requirement=FILE" into two words.
std::vector<std::string> SeparatePipValues(const std::vector<std::string>& words) {
  std::vector<std::string> out;
  for (const std::string& word : words) {
    out.push_back(word);
    for (const PipOptionName& known : kPipOptions) {
      const std::string prefix = absl::StrCat(known.name, known.name.size() > 2 ? "=" : "");
      if (word.size() <= prefix.size() || !absl::StartsWith(word, prefix)) continue;
      out.back() = std::string(known.name);
      out.push_back(word.substr(prefix.size()));
    }
  }
  return out;
}

bool IsPipArchive(absl::string_view name) {
  constexpr std::array<absl::string_view, 7> kSuffixes = {".whl", ".tar.gz", ".tgz", ".tar.bz2",
                                                          ".zip", ".tar.xz", ".tar"};
  return absl::c_any_of(kSuffixes, [name](auto suffix) { return absl::EndsWith(name, suffix); });
}

// Returns the path of a path or a file: URL. Returns nothing for what only the pod can resolve.
std::optional<std::string> LocalPipPath(absl::string_view text) {
  if (absl::StrContains(text, "${")) return std::nullopt;
  if (!absl::ConsumePrefix(&text, "file://") && !absl::ConsumePrefix(&text, "file:")) {
    return absl::StrContains(text, "://") ? std::nullopt : std::optional(std::string(text));
  }
  std::string path;
  for (size_t at = 0; at < text.size(); ++at) {
    const bool escaped = text[at] == '%' && at + 2 < text.size() &&
                         absl::ascii_isxdigit(text[at + 1]) && absl::ascii_isxdigit(text[at + 2]);
    if (!escaped) {
      path += text[at];
      continue;
    }
    path += static_cast<char>(std::stoi(std::string(text.substr(at + 1, 2)), nullptr, 16));
    at += 2;
  }
  return path;
}

class PipFileCollector {
 public:
  // These return the file's path in the pod.
  absl::StatusOr<std::string> AddRequirements(const std::filesystem::path& path) {
    constexpr size_t kDeepestInclude = 32;
    constexpr size_t kMostFiles = 10000;
    if (depth_ == kDeepestInclude || files_.size() > kMostFiles) {
      return absl::InvalidArgumentError(path.string() + " includes itself");
    }
    // A device or a FIFO may never end. ReadFileContents reports a missing file.
    std::error_code error;
    if (std::filesystem::exists(path, error) &&
        (!std::filesystem::is_regular_file(path, error) ||
         std::filesystem::file_size(path, error) > kLargestRequirementsBytes)) {
      return absl::InvalidArgumentError(absl::StrCat("the requirements file ", path.string(),
                                                     " is not a regular file of at most 16 MiB"));
    }
    SKIFF_ASSIGN_OR_RETURN(const std::string bytes, ReadFileContents(path));
    const std::string name = NewDirectory() + "/" + PlainName(path);
    ++depth_;
    SKIFF_ASSIGN_OR_RETURN(std::string content, Rewrite(Utf16ToUtf8(bytes), path));
    --depth_;
    files_.push_back({.name = name, .content = std::move(content)});
    return InPod(name);
  }

  std::string AddArchive(const std::filesystem::path& path) {
    std::string& name = archives_[path.lexically_normal()];
    if (name.empty()) {
      name = NewDirectory() + "/" + PlainName(path);
      files_.push_back({name, path});
    }
    return InPod(name);
  }

  std::vector<runtime::ListedFile> Finish(std::string top) {
    files_.push_back({.name = kPipTopFile, .content = std::move(top)});
    return std::move(files_);
  }

 private:
  static std::string InPod(const std::string& name) {
    return absl::StrCat(kPipFilesDir, "/", name);
  }
  std::string NewDirectory() { return absl::StrCat(++directories_); }

  // The name of a wheel has only these characters.
  static std::string PlainName(const std::filesystem::path& path) {
    std::string name = path.filename();
    for (char& c : name) {
      if (!absl::ascii_isalnum(c) && !absl::StrContains("._-+!", c)) c = '_';
    }
    return name;
  }

  // Looks beside the requirements file, and then in the working directory.
  static std::optional<std::filesystem::path> Find(absl::string_view text,
                                                   const std::filesystem::path& file) {
    const std::optional<std::string> local = LocalPipPath(text);
    if (!local) return std::nullopt;
    for (const auto& path : {file.parent_path() / *local, std::filesystem::path(*local)}) {
      std::error_code error;
      if (std::filesystem::exists(path, error)) return path;
    }
    return std::nullopt;
  }

  // Lines keep their numbers, for pip's messages.
  absl::StatusOr<std::string> Rewrite(absl::string_view text, const std::filesystem::path& file) {
    std::string out(absl::ConsumePrefix(&text, kUtf8Mark) ? kUtf8Mark : "");
    const std::vector<absl::string_view> lines = absl::StrSplit(text, '\n');
    for (size_t first = 0, next = 0; first < lines.size(); first = next) {
      std::string joined;
      for (bool continues = true; continues && next < lines.size(); ++next) {
        absl::string_view part = absl::StripSuffix(lines[next], "\r");
        const bool is_comment = absl::StartsWith(absl::StripLeadingAsciiWhitespace(part), "#");
        continues = !is_comment && absl::ConsumeSuffix(&part, "\\");
        absl::StrAppend(&joined, is_comment && next > first ? " " : "", part);
      }
      const absl::string_view line = absl::StripAsciiWhitespace(WithoutPipComment(joined));
      // A comment in the first lines may name the encoding.
      absl::StatusOr<std::string> rewritten = joined;
      if (!line.empty()) {
        rewritten = line[0] == '-' ? RewriteOptions(line, file) : RewriteRequirement(line, file);
      }
      if (!rewritten.ok()) {
        return absl::IsInvalidArgument(rewritten.status())
                   ? rewritten.status()
                   : Annotate(rewritten.status(), absl::StrCat(file.string(), ":", first + 1));
      }
      absl::StrAppend(&out, *rewritten, std::string(next - first, '\n'));
    }
    return out;
  }

  // "PATH[EXTRAS] ; MARKER --hash=..." or "NAME @ URL ; MARKER --hash=..."
  std::string RewriteRequirement(absl::string_view line, const std::filesystem::path& file) {
    const size_t end = std::min({line.find(';'), line.find(" -"), line.find("\t-"), line.size()});
    absl::string_view place = line.substr(0, end);
    const size_t at = place.find('@');
    const bool is_named = at != absl::string_view::npos && at < place.find('/');
    if (is_named) place.remove_prefix(at + 1);
    place = absl::StripAsciiWhitespace(place);
    place = place.substr(0, absl::EndsWith(place, "]") ? place.rfind('[') : place.find('#'));
    const auto path = IsPipArchive(place) ? Find(place, file) : std::nullopt;
    if (!path) return std::string(line);
    const size_t begin = place.data() - line.data();
    const bool is_url = is_named || absl::StartsWith(place, "file:");
    return absl::StrCat(line.substr(0, begin), is_url ? "file://" : "", AddArchive(*path),
                        line.substr(begin + place.size()));
  }

  absl::StatusOr<std::string> RewriteOptions(absl::string_view line,
                                             const std::filesystem::path& file) {
    const std::optional<std::vector<std::string>> split = SplitPipOptions(line);
    if (!split) return std::string(line);
    std::vector<std::string> words = SeparatePipValues(*split);
    const std::vector<std::string> given = words;
    for (size_t i = 1; i < given.size(); ++i) {
      const auto* known = absl::c_find_if(
          kPipOptions, [&](const PipOptionName& each) { return each.name == given[i - 1]; });
      if (known == std::end(kPipOptions)) continue;
      if (known->option == PipOption::kInclude) {
        const std::optional<std::string> local = LocalPipPath(given[i]);
        if (!local) continue;
        SKIFF_ASSIGN_OR_RETURN(words[i], AddRequirements(file.parent_path() / *local));
      } else if (const std::string host = PlainHttpHostOf(given[i]); !host.empty()) {
        words.insert(words.end(), {"--trusted-host", host});
      } else if (const auto path = Find(given[i], file);
                 path && known->option == PipOption::kFindLinks) {
        SKIFF_ASSIGN_OR_RETURN(words[i], AddLinks(*path));
      }
    }
    if (words == given) return std::string(line);
    absl::c_transform(words, words.begin(), QuotePipOption);
    return absl::StrJoin(words, " ");
  }

  absl::StatusOr<std::string> AddLinks(const std::filesystem::path& path) {
    std::error_code error;
    if (!std::filesystem::is_directory(path, error)) return AddArchive(path);
    absl::Status listed;
    std::vector<std::string> names = ListDirectory(path, &listed);
    SKIFF_RETURN_IF_ERROR(listed);
    absl::c_sort(names);
    const std::string directory = NewDirectory();
    for (const std::string& name : names) {
      if (IsPipArchive(name)) files_.push_back({directory + "/" + PlainName(name), path / name});
    }
    return InPod(directory);
  }

  std::vector<runtime::ListedFile> files_;
  std::map<std::filesystem::path, std::string> archives_;  // Their names in the pod.
  size_t directories_ = 0;
  size_t depth_ = 0;
};

}  // namespace

absl::StatusOr<std::vector<runtime::ListedFile>> CollectPipFiles(
    const std::vector<std::string>& requirements, const std::vector<std::string>& wheels) {
  PipFileCollector collector;
  std::string top;
  for (const std::string& path : requirements) {
    SKIFF_ASSIGN_OR_RETURN(const std::string in_pod, collector.AddRequirements(path));
    absl::StrAppend(&top, "-r ", in_pod, "\n");
  }
  for (const std::string& path : wheels) absl::StrAppend(&top, collector.AddArchive(path), "\n");
  return collector.Finish(std::move(top));
}

std::string PlainHttpHostOf(absl::string_view url) {
  if (!absl::ConsumePrefix(&url, "http://")) return "";
  url = url.substr(0, url.find_first_of("/?#"));
  return std::string(url.substr(url.rfind('@') + 1));
}

}  // namespace skiff::sdk
