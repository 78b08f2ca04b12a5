#include "docker/files/file_formats.h"

#include <sys/stat.h>

#include <cstdint>
#include <map>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "base/status.h"
#include "images/dockerfile/config_instructions.h"

namespace skiff::docker {
namespace {

// The bits of Go's io/fs.FileMode.
uint32_t GoFileMode(uint32_t mode) {
  uint32_t out = mode & 0777;
  const auto set = [&out](bool condition, int bit) { out |= condition ? uint32_t{1} << bit : 0; };
  set(S_ISDIR(mode), 31);
  set(S_ISLNK(mode), 27);
  set(S_ISBLK(mode) || S_ISCHR(mode), 26);
  set(S_ISFIFO(mode), 25);
  set(S_ISSOCK(mode), 24);
  set((mode & S_ISUID) != 0, 23);
  set((mode & S_ISGID) != 0, 22);
  set(S_ISCHR(mode), 21);
  set((mode & S_ISVTX) != 0, 20);
  return out;
}

Json& ObjectMember(Json& parent, absl::string_view name) {
  Json& member = parent.Member(name);
  if (!member.is_object()) member = Json::Object();
  return member;
}

// Variables, labels, ports and volumes are added to the container's. Other settings replace them.
void ApplyCommitBody(Settings& body, Json* config) {
  for (const std::string& variable : body.Strings("Env")) {
    const std::pair<std::string, std::string> parts =
        absl::StrSplit(variable, absl::MaxSplits('=', 1));
    images::SetConfigVariable(parts.first, parts.second, config);
  }
  for (const auto& [name, value] : body.Map("Labels")) images::SetConfigLabel(name, value, config);
  for (const char* set : {"ExposedPorts", "Volumes"}) {
    for (const std::string& key : body.Keys(set))
      ObjectMember(*config, set).Member(key) = Json::Object();
  }
  for (const char* name : {"Entrypoint", "Cmd", "OnBuild", "Shell"}) {
    const std::vector<std::string> words = body.Strings(name);
    if (words.empty()) continue;
    if (absl::string_view(name) == "Entrypoint") config->Erase("Cmd");
    config->Member(name) = ToJson(words);
  }
  for (const char* name : {"User", "WorkingDir", "StopSignal", "Hostname", "Domainname", "Image"}) {
    if (const std::string text = body.String(name); !text.empty())
      config->Member(name) = ToJson(text);
  }
  for (const char* name : {"AttachStdin", "AttachStdout", "AttachStderr", "Tty", "OpenStdin",
                           "StdinOnce", "ArgsEscaped", "NetworkDisabled"}) {
    if (body.Bool(name)) config->Member(name) = ToJson(true);
  }
  if (const auto seconds = body.OptionalInt("StopTimeout"))
    config->Member("StopTimeout") = ToJson(*seconds);
  if (const Json& check = body.Raw("Healthcheck"); check.is_object())
    config->Member("Healthcheck") = check;
}

}  // namespace

absl::StatusOr<Json> FormatPathStat(absl::string_view path, absl::string_view answer) {
  const std::vector<absl::string_view> fields = absl::StrSplit(answer, absl::MaxSplits(' ', 3));
  uint32_t mode = 0;
  int64_t size = 0;
  int64_t modified_ns = 0;
  if (fields.size() != 4 || !absl::SimpleAtoi(fields[0], &mode) ||
      !absl::SimpleAtoi(fields[1], &size) || !absl::SimpleAtoi(fields[2], &modified_ns)) {
    return absl::DataLossError("the node sent a malformed description of a file");
  }
  const std::vector<absl::string_view> parts = absl::StrSplit(path, '/', absl::SkipEmpty());
  return JsonObject({{"name", parts.empty() ? "/" : parts.back()},
                     {"size", size},
                     {"mode", GoFileMode(mode)},
                     {"mtime", FormatTimestamp(absl::FromUnixNanos(modified_ns))},
                     {"linkTarget", fields[3]}});
}

Json FormatChanges(absl::string_view answer) {
  constexpr absl::string_view kChangeKinds = "CAD";  // By the API's numbers.
  std::map<absl::string_view, size_t> kinds;
  for (const absl::string_view change : absl::StrSplit(answer, '\0', absl::SkipEmpty())) {
    kinds[change.substr(1)] = kChangeKinds.find(change[0]);
  }
  Json out = Json::Array();
  for (const auto& [path, kind] : kinds)
    out.items().push_back(JsonObject({{"Path", path}, {"Kind", kind}}));
  return out;
}

absl::StatusOr<Json> CommittedConfig(Json config, const Json& body,
                                     const std::vector<std::string>& changes) {
  Settings settings(body);
  ApplyCommitBody(settings, &config);
  SKIFF_RETURN_IF_ERROR(settings.Finish());
  SKIFF_RETURN_IF_ERROR(images::ApplyConfigChanges(changes, &config));
  return config;
}

}  // namespace skiff::docker
