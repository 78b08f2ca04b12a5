#include "images/dockerfile/config_instructions.h"

#include <filesystem>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "base/status.h"

namespace skiff::images {
namespace {

using api::JsonValue;
using Assignments = std::vector<std::pair<std::string, std::string>>;

JsonValue& ConfigMember(JsonValue* config, absl::string_view name, JsonValue empty) {
  JsonValue& member = config->Member(name);
  if (member.type() != empty.type()) member = std::move(empty);
  return member;
}

JsonValue JsonOfWords(const std::vector<std::string>& words) {
  JsonValue out = JsonValue::Array();
  for (const std::string& word : words) out.items().push_back(JsonValue::String(word));
  return out;
}

// Reads "A=1 B=2", or the older form "A 1 2".
absl::StatusOr<Assignments> ReadAssignments(const Instruction& instruction,
                                            const Expander& expander) {
  const std::vector<std::string> words = SplitRawWords(instruction.arguments, expander.escape);
  Assignments out;
  if (!absl::StrContains(words.at(0), '=')) {
    if (words.size() == 1) {
      return absl::InvalidArgumentError(absl::StrCat("write ", words[0], "=VALUE"));
    }
    out.emplace_back(words[0],
                     absl::StripAsciiWhitespace(instruction.arguments.substr(words[0].size())));
  } else {
    for (const std::string& word : words) {
      if (!absl::StrContains(word, '=')) {
        return absl::InvalidArgumentError(
            absl::StrCat(word, " is not NAME=VALUE: quote a value that has spaces"));
      }
      out.push_back(absl::StrSplit(word, absl::MaxSplits('=', 1)));
    }
  }
  for (auto& [name, value] : out) {
    SKIFF_ASSIGN_OR_RETURN(name, expander.Word(name));
    SKIFF_ASSIGN_OR_RETURN(value, expander.Word(value));
    if (name.empty()) return absl::InvalidArgumentError("a name is empty");
  }
  return out;
}

// "8000-8001/udp" gives 8000/udp and 8001/udp. An address or port of the host may come first.
absl::Status ExposePorts(absl::string_view text, JsonValue* config) {
  const std::pair<std::string, std::string> parts =
      absl::StrSplit(text.substr(text.rfind(':') + 1), absl::MaxSplits('/', 1));
  const std::string protocol = parts.second.empty() ? "tcp" : absl::AsciiStrToLower(parts.second);
  const std::vector<std::string> range = absl::StrSplit(parts.first, absl::MaxSplits('-', 1));
  uint32_t first = 0;
  uint32_t last = 0;
  if (!absl::SimpleAtoi(range.front(), &first) || !absl::SimpleAtoi(range.back(), &last) ||
      first > last || last > 65535 ||
      (protocol != "tcp" && protocol != "udp" && protocol != "sctp")) {
    return absl::InvalidArgumentError(
        absl::StrCat(text, " is not a port: write PORT or FIRST-LAST, and optionally /udp"));
  }
  auto& ports = ConfigMember(config, "ExposedPorts", JsonValue::Object()).entries();
  std::set<std::string> known;
  for (const auto& [port, value] : ports) known.insert(port);
  for (uint32_t number = first; number <= last; ++number) {
    const std::string port = absl::StrCat(number, "/", protocol);
    if (!known.contains(port)) ports.emplace_back(port, JsonValue::Object());
  }
  return absl::OkStatus();
}

absl::Status SetHealthCheck(const Instruction& instruction, JsonValue* config) {
  const auto [kind, command] = SplitFirstWord(instruction.arguments);
  const auto list = ParseStringList(command);
  std::vector<std::string> test = list.value_or(std::vector{command});
  if (absl::EqualsIgnoreCase(kind, "NONE") && command.empty()) {
    test = {"NONE"};
  } else if (absl::EqualsIgnoreCase(kind, "CMD") && !command.empty() && !test.empty()) {
    test.insert(test.begin(), list ? "CMD" : "CMD-SHELL");
  } else {
    return absl::InvalidArgumentError("write HEALTHCHECK CMD COMMAND or HEALTHCHECK NONE");
  }
  JsonValue check = JsonValue::Object();
  check.Member("Test") = JsonOfWords(test);
  constexpr std::pair<const char*, const char*> kDurations[] = {
      {"interval", "Interval"},
      {"timeout", "Timeout"},
      {"start-period", "StartPeriod"},
      {"start-interval", "StartInterval"}};
  for (const auto& [flag, member] : kDurations) {
    absl::Duration duration;
    if (!absl::ParseDuration(instruction.Flag(flag, "0"), &duration) ||
        duration == absl::InfiniteDuration() ||
        (duration != absl::ZeroDuration() && duration < absl::Milliseconds(1))) {
      return absl::InvalidArgumentError(
          absl::StrCat("--", flag, " must be a duration of at least 1ms, such as 30s"));
    }
    if (duration == absl::ZeroDuration()) continue;
    check.Member(member) = JsonValue::Number(absl::ToInt64Nanoseconds(duration));
  }
  int retries = 0;
  if (!absl::SimpleAtoi(instruction.Flag("retries", "0"), &retries) || retries < 0) {
    return absl::InvalidArgumentError("--retries must be a number that is not negative");
  }
  if (retries > 0) check.Member("Retries") = JsonValue::Number(retries);
  config->Member("Healthcheck") = std::move(check);
  return absl::OkStatus();
}

bool IsSignalName(const std::string& text) {
  static constexpr absl::string_view kNames =
      " ABRT ALRM BUS CHLD CLD CONT FPE HUP ILL INT IO IOT KILL PIPE POLL PROF PWR QUIT RTMAX RTMIN"
      " SEGV STKFLT STOP SYS TERM TRAP TSTP TTIN TTOU URG USR1 USR2 VTALRM WINCH XCPU XFSZ ";
  const std::string upper = absl::AsciiStrToUpper(text);
  absl::string_view name = absl::StripPrefix(upper, "SIG");
  int number = 0;
  if (absl::ConsumePrefix(&name, "RTMIN+") || absl::ConsumePrefix(&name, "RTMAX-")) {
    return absl::SimpleAtoi(name, &number) && number > 0 && number <= 30;
  }
  if (absl::SimpleAtoi(text, &number)) return number > 0 && number <= 64;
  return absl::StrContains(kNames, absl::StrCat(" ", name, " "));
}

absl::Status ApplyWordInstruction(const Instruction& instruction, const Expander& expander,
                                  JsonValue* config) {
  SKIFF_ASSIGN_OR_RETURN(const std::string word, expander.Word(instruction.arguments));
  if (instruction.keyword == "EXPOSE") {
    for (const absl::string_view port :
         absl::StrSplit(word, absl::ByAnyChar(" \t"), absl::SkipEmpty())) {
      SKIFF_RETURN_IF_ERROR(ExposePorts(port, config));
    }
  } else if (instruction.keyword == "USER") {
    config->Member("User") = JsonValue::String(word);
  } else if (instruction.keyword == "WORKDIR") {
    if (word.empty()) return absl::InvalidArgumentError("the directory is empty");
    const std::string directory = PathInImage(*config, word);
    config->Member("WorkingDir") = JsonValue::String(directory);
  } else {
    if (!IsSignalName(word)) return absl::InvalidArgumentError(word + " is not a signal");
    config->Member("StopSignal") = JsonValue::String(word);
  }
  return absl::OkStatus();
}

absl::Status AddImageVolumes(const Instruction& instruction, const Expander& expander,
                             JsonValue* config) {
  for (const std::string& word :
       instruction.list.value_or(SplitRawWords(instruction.arguments, expander.escape))) {
    SKIFF_ASSIGN_OR_RETURN(const std::string path, expander.Word(word));
    if (path.empty()) return absl::InvalidArgumentError("a volume's path is empty");
    ConfigMember(config, "Volumes", JsonValue::Object()).Member(path) = JsonValue::Object();
  }
  return absl::OkStatus();
}

void SetImageCommand(absl::string_view member, const Instruction& instruction, JsonValue* config) {
  const std::vector<std::string> words =
      instruction.list.value_or(ShellCommand(*config, instruction.arguments));
  config->Erase(member);
  if (!words.empty() && !instruction.arguments.empty()) config->Member(member) = JsonOfWords(words);
}

}  // namespace

absl::Status ApplyConfigInstruction(const Instruction& instruction, const Expander& expander,
                                    bool* has_own_command, JsonValue* config) {
  const std::string& keyword = instruction.keyword;
  if (keyword == "EXPOSE" || keyword == "STOPSIGNAL" || keyword == "USER" || keyword == "WORKDIR") {
    return ApplyWordInstruction(instruction, expander, config);
  }
  if (keyword == "HEALTHCHECK") return SetHealthCheck(instruction, config);
  if (keyword == "VOLUME") return AddImageVolumes(instruction, expander, config);
  if (keyword == "ENV" || keyword == "LABEL") {
    SKIFF_ASSIGN_OR_RETURN(const Assignments pairs, ReadAssignments(instruction, expander));
    for (const auto& [name, value] : pairs) {
      (keyword == "ENV" ? SetConfigVariable : SetConfigLabel)(name, value, config);
    }
  } else if (keyword == "CMD") {
    SetImageCommand("Cmd", instruction, config);
    *has_own_command = true;
  } else if (keyword == "ENTRYPOINT") {
    SetImageCommand("Entrypoint", instruction, config);
    if (!*has_own_command) config->Erase("Cmd");
  } else if (keyword == "SHELL" && instruction.list) {
    config->Member("Shell") = JsonOfWords(*instruction.list);
  } else if (keyword == "ONBUILD") {
    ConfigMember(config, "OnBuild", JsonValue::Array())
        .items()
        .push_back(JsonValue::String(instruction.ArgumentsWithDocuments()));
  } else {
    return absl::InvalidArgumentError(keyword + " is not a valid change command");
  }
  return absl::OkStatus();
}

absl::Status ApplyConfigChanges(const std::vector<std::string>& changes, JsonValue* config) {
  SKIFF_ASSIGN_OR_RETURN(const ParsedDockerfile parsed,
                         ParseDockerfile(absl::StrJoin(changes, "\n"), "changes"));
  if (!config->is_object()) *config = JsonValue::Object();
  bool has_own_command = true;
  for (const Instruction& instruction : parsed.instructions) {
    const Expander expander{EnvironmentOf(*config), parsed.escape};
    SKIFF_RETURN_IF_ERROR(Annotate(
        ApplyConfigInstruction(instruction, expander, &has_own_command, config), instruction.text));
  }
  return absl::OkStatus();
}

std::map<std::string, std::string> EnvironmentOf(const JsonValue& config) {
  std::map<std::string, std::string> out;
  if (const JsonValue* const env = config.Find("Env")) {
    for (const JsonValue& item : env->items()) {
      const std::pair<std::string, std::string> variable =
          absl::StrSplit(item.text(), absl::MaxSplits('=', 1));
      if (!variable.first.empty()) out[variable.first] = variable.second;
    }
  }
  return out;
}

void SetConfigVariable(const std::string& name, const std::string& value, JsonValue* config) {
  auto& env = ConfigMember(config, "Env", JsonValue::Array()).items();
  const JsonValue variable = JsonValue::String(absl::StrCat(name, "=", value));
  bool found = false;
  for (JsonValue& old : env) {
    if (!old.text().starts_with(name + "=")) continue;
    old = variable;
    found = true;
  }
  if (!found) env.push_back(variable);
}

void SetConfigLabel(const std::string& name, const std::string& value, JsonValue* config) {
  ConfigMember(config, "Labels", JsonValue::Object()).Member(name) = JsonValue::String(value);
}

std::vector<std::string> ShellCommand(const JsonValue& config, const std::string& script) {
  std::vector<std::string> words;
  if (const JsonValue* const shell = config.Find("Shell")) {
    for (const JsonValue& word : shell->items()) words.push_back(word.text());
  }
  if (words.empty()) words = {"/bin/sh", "-c"};
  words.push_back(script);
  return words;
}

std::string PathInImage(const JsonValue& config, const std::string& path) {
  std::string out =
      (std::filesystem::path("/") / config.TextOf("WorkingDir") / path).lexically_normal();
  while (out.size() > 1 && out.back() == '/') out.pop_back();
  return out.empty() || out == "/" ? "/" : out.substr(out.find_first_not_of('/') - 1);
}

}  // namespace skiff::images
