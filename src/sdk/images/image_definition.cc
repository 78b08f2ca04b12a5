#include "sdk/images/image_definition.h"

#include <algorithm>
#include <optional>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "sdk/egress/egress_options.h"
#include "sdk/images/dockerfile_json.h"
#include "sdk/images/pip_files.h"

namespace skiff::sdk {
namespace {

using StepKind = ImageStep::Kind;

constexpr size_t kMostImageSteps = 400;

struct StepName {
  StepKind kind;
  absl::string_view json;
  absl::string_view shown;
};
constexpr StepName kStepNames[] = {{StepKind::kRun, "run", "run"},
                                   {StepKind::kAptInstall, "aptInstall", "apt_install"},
                                   {StepKind::kPipInstall, "pipInstall", "pip_install"},
                                   {StepKind::kCopy, "copy", "copy"},
                                   {StepKind::kEnv, "env", "env"},
                                   {StepKind::kWorkdir, "workdir", "workdir"}};

constexpr char kAptScript[] =
    "apt-get update && apt-get install -y --no-install-recommends \"$@\" && apt-get clean && "
    "rm -rf /var/lib/apt/lists/*";

bool ReadDefinitionText(const api::JsonValue& value, std::string* out) {
  *out = value.text();
  return value.is_string();
}

bool ReadDefinitionTexts(const api::JsonValue& value, std::vector<std::string>* out) {
  for (const api::JsonValue& item : value.items()) {
    if (!ReadDefinitionText(item, &out->emplace_back())) return false;
  }
  return value.is_array();
}

bool ReadStepMember(const std::string& name, const api::JsonValue& value, ImageStep* step,
                    int* kinds) {
  if (name == "secrets") return ReadDefinitionTexts(value, &step->secrets);
  if (name == "indexUrl") return ReadDefinitionText(value, &step->index_url);
  if (name == "requirements") return ReadDefinitionTexts(value, &step->requirements);
  if (name == "wheels") return ReadDefinitionTexts(value, &step->wheels);
  const auto* known = std::find_if(std::begin(kStepNames), std::end(kStepNames),
                                   [&](const StepName& each) { return each.json == name; });
  if (known == std::end(kStepNames)) return false;
  ++*kinds;
  step->kind = known->kind;
  if (step->kind == StepKind::kWorkdir) {
    return ReadDefinitionText(value, &step->arguments.emplace_back());
  }
  if (step->kind != StepKind::kEnv) return ReadDefinitionTexts(value, &step->arguments);
  for (const auto& [variable, text] : value.entries()) {
    if (!ReadDefinitionText(text, &step->env[variable])) return false;
  }
  return value.is_object();
}

absl::StatusOr<ImageStep> ParseImageStep(const api::JsonValue& json) {
  ImageStep step;
  int kinds = 0;
  for (const auto& [name, value] : json.entries()) {
    if (name == "network") {
      SKIFF_ASSIGN_OR_RETURN(step.egress, ParseEgress(value));
      continue;
    }
    if (ReadStepMember(name, value, &step, &kinds)) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("a step's member \"", name, "\" is unknown or has the wrong type"));
  }
  if (kinds == 1) return step;
  return absl::InvalidArgumentError(
      "a step must have one of run, aptInstall, pipInstall, copy, env and workdir");
}

bool HasPipFiles(const ImageStep& step) {
  return !step.requirements.empty() || !step.wheels.empty();
}

// These two return "" if there is none.
std::string ProblemOfStepOptions(const ImageStep& step, bool runs) {
  if (HasPipFiles(step) && step.kind != StepKind::kPipInstall) return "it takes no files for pip";
  for (const auto* paths : {&step.requirements, &step.wheels}) {
    for (const std::string& path : *paths) {
      if (path.empty() || absl::StrContains(path, '\0'))
        return "a path is empty or has a zero byte";
    }
  }
  if (!step.egress) return "";
  if (!runs) return "only a step that runs a command takes a network";
  return std::string(RulesOfEgress(*step.egress).status().message());
}

std::string ProblemOfImageStep(const ImageStep& step) {
  const std::vector<std::string>& words = step.arguments;
  const auto any = [&words](auto test) { return std::any_of(words.begin(), words.end(), test); };
  const auto has_nul = [](const std::string& text) { return absl::StrContains(text, '\0'); };
  if (any(has_nul)) return "an argument has a zero byte";
  const bool runs = !CommandOfImageStep(step).words.empty();
  if (std::string problem = ProblemOfStepOptions(step, runs); !problem.empty()) return problem;
  if (!step.secrets.empty() && !runs) return "only a step that runs a command takes secrets";
  if (!step.index_url.empty() && step.kind != StepKind::kPipInstall) return "it takes no index URL";
  if (!step.env.empty() && step.kind != StepKind::kEnv) return "it takes no variables";
  switch (step.kind) {
    case StepKind::kRun:
      return words.empty() || words[0].empty() ? "the command is empty" : "";
    case StepKind::kAptInstall:
    case StepKind::kPipInstall:
      if (words.empty() && !HasPipFiles(step)) return "it names no package";
      return any([](const std::string& word) { return word.empty() || word[0] == '-'; })
                 ? "a package is empty or begins with a dash; use run to pass options, or give "
                   "pip_install a file as `requirements`"
                 : "";
    case StepKind::kCopy:
      if (words.size() != 2 || words[0].empty() || words[1].empty()) {
        return "it needs a source and a destination";
      }
      return absl::StrContains("/" + words[1], "/.wh.") ? "a name cannot begin with .wh." : "";
    case StepKind::kEnv:
      for (const auto& [name, value] : step.env) {
        if (!name.empty() && !absl::StrContains(name, '=') && !has_nul(name + value)) continue;
        return "a name is empty or has \"=\", or a variable has a zero byte";
      }
      return "";
    case StepKind::kWorkdir:
      return words.size() != 1 || words[0].empty() ? "it needs one directory" : "";
  }
  return "its kind is unknown";
}

api::JsonValue EncodeDefinitionTexts(const std::vector<std::string>& texts) {
  api::JsonValue array = api::JsonValue::Array();
  for (const std::string& text : texts) array.items().push_back(api::JsonValue::String(text));
  return array;
}

api::JsonValue EncodeImageStep(const ImageStep& step) {
  api::JsonValue value = EncodeDefinitionTexts(step.arguments);
  if (step.kind == StepKind::kWorkdir) value = api::JsonValue::String(step.arguments.at(0));
  if (step.kind == StepKind::kEnv) value = api::JsonValue::Object();
  for (const auto& [name, text] : step.env) value.Member(name) = api::JsonValue::String(text);
  api::JsonValue json = api::JsonValue::Object();
  for (const StepName& name : kStepNames) {
    if (name.kind == step.kind) json.Member(name.json) = value;
  }
  if (!step.secrets.empty()) json.Member("secrets") = EncodeDefinitionTexts(step.secrets);
  if (!step.index_url.empty()) json.Member("indexUrl") = api::JsonValue::String(step.index_url);
  if (!step.requirements.empty())
    json.Member("requirements") = EncodeDefinitionTexts(step.requirements);
  if (!step.wheels.empty()) json.Member("wheels") = EncodeDefinitionTexts(step.wheels);
  if (step.egress) json.Member("network") = EncodeEgress(*step.egress);
  return json;
}

}  // namespace

api::JsonValue EncodeImageDefinition(const ImageDefinition& definition) {
  api::JsonValue json = api::JsonValue::Object();
  if (definition.dockerfile) {
    json.Member("dockerfile") = EncodeDockerfileJson(*definition.dockerfile);
  } else if (!definition.rootfs.empty()) {
    json.Member("rootfs") = api::JsonValue::String(definition.rootfs);
  } else {
    json.Member("registry") = api::JsonValue::String(definition.reference);
  }
  if (!definition.pull_secrets.empty()) {
    json.Member("pullSecrets") = EncodeDefinitionTexts(definition.pull_secrets);
  }
  api::JsonValue& steps = json.Member("steps") = api::JsonValue::Array();
  for (const ImageStep& step : definition.steps) steps.items().push_back(EncodeImageStep(step));
  return json;
}

absl::StatusOr<ImageDefinition> ParseImageDefinition(const api::JsonValue& json) {
  ImageDefinition out;
  for (const auto& [name, value] : json.entries()) {
    if (name == "steps" && value.is_array()) {
      for (const api::JsonValue& step : value.items()) {
        SKIFF_ASSIGN_OR_RETURN(out.steps.emplace_back(), ParseImageStep(step));
      }
    } else if (name == "dockerfile" && value.is_object()) {
      SKIFF_ASSIGN_OR_RETURN(out.dockerfile, ParseDockerfileJson(value));
    } else if (!(name == "registry" && ReadDefinitionText(value, &out.reference)) &&
               !(name == "rootfs" && ReadDefinitionText(value, &out.rootfs)) &&
               !(name == "pullSecrets" && ReadDefinitionTexts(value, &out.pull_secrets))) {
      return absl::InvalidArgumentError(
          absl::StrCat("the image definition's member \"", name,
                       "\" has the wrong type, or is not one of registry, rootfs, dockerfile, "
                       "pullSecrets, steps"));
    }
  }
  return out;
}

absl::StatusOr<ImageDefinition> ParseImageDefinitionText(const std::string& json) {
  const auto parsed = api::JsonValue::Parse(json);
  if (!parsed.ok()) return Annotate(parsed.status(), "the image definition");
  return ParseImageDefinition(*parsed);
}

absl::Status CheckImageDefinition(const ImageDefinition& definition) {
  const int bases = !definition.reference.empty() + !definition.rootfs.empty() +
                    definition.dockerfile.has_value();
  if (bases != 1 || absl::StrContains(definition.rootfs, '\0')) {
    return absl::InvalidArgumentError(
        "an image definition needs either a base image or a root file system or a Dockerfile");
  }
  if (definition.dockerfile) SKIFF_RETURN_IF_ERROR(CheckDockerfileSettings(*definition.dockerfile));
  if (definition.steps.size() > kMostImageSteps) {
    return absl::InvalidArgumentError(
        absl::StrCat("an image definition may have ", kMostImageSteps, " steps"));
  }
  for (size_t i = 0; i < definition.steps.size(); ++i) {
    const std::string problem = ProblemOfImageStep(definition.steps[i]);
    if (problem.empty()) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("step ", i + 1, " of the image definition: ", problem));
  }
  return absl::OkStatus();
}

std::vector<std::string> TagsOfDefinition(const ImageDefinition& definition) {
  return definition.dockerfile ? definition.dockerfile->tags : std::vector<std::string>();
}

std::string DescribeImageStep(const ImageStep& step) {
  std::string out;
  for (const StepName& name : kStepNames) {
    if (name.kind == step.kind) out = std::string(name.shown);
  }
  for (const std::string& word : step.arguments) absl::StrAppend(&out, " ", word);
  const auto file_name = [](const std::string& path) { return path.substr(path.rfind('/') + 1); };
  for (const std::string& path : step.requirements) absl::StrAppend(&out, " -r ", file_name(path));
  for (const std::string& path : step.wheels) absl::StrAppend(&out, " ", file_name(path));
  for (const auto& [name, value] : step.env) absl::StrAppend(&out, " ", name);
  return out;
}

std::string ImageStepIdentity(const ImageStep& step) {
  std::string out = absl::StrCat(static_cast<int>(step.kind));
  const auto add = [&out](char role, const std::string& text) {
    absl::StrAppend(&out, absl::string_view(&role, 1), text.size(), ":", text);
  };
  for (size_t i = step.kind == StepKind::kCopy ? 1 : 0; i < step.arguments.size(); ++i) {
    add('a', step.arguments[i]);
  }
  for (const auto& [name, value] : step.env) add('e', absl::StrCat(name, "=", value));
  for (const std::string& secret : step.secrets) add('s', secret);
  add('i', step.index_url);
  if (step.egress && step.egress->mode != Egress::Mode::kAll) {
    add('n', EncodeEgress(*step.egress).ToString());
  }
  return out;
}

StepCommand CommandOfImageStep(const ImageStep& step) {
  StepCommand command;
  if (step.kind == StepKind::kAptInstall) {
    command = {{"sh", "-c", kAptScript, "apt_install"}, {{"DEBIAN_FRONTEND", "noninteractive"}}};
  } else if (step.kind == StepKind::kPipInstall) {
    // Variables, because older versions of pip reject these as options.
    command = {{"python3", "-m", "pip", "install", "--no-cache-dir"},
               {{"PIP_BREAK_SYSTEM_PACKAGES", "1"},
                {"PIP_DISABLE_PIP_VERSION_CHECK", "1"},
                {"PIP_ROOT_USER_ACTION", "ignore"}}};
    if (!step.index_url.empty()) command.env["PIP_INDEX_URL"] = step.index_url;
    if (const std::string host = PlainHttpHostOf(step.index_url); !host.empty()) {
      command.words.insert(command.words.end(), {"--trusted-host", host});
    }
    if (HasPipFiles(step)) {
      command.words.insert(command.words.end(),
                           {"-r", absl::StrCat(kPipFilesDir, "/", kPipTopFile)});
    }
  } else if (step.kind != StepKind::kRun) {
    return command;
  }
  command.words.insert(command.words.end(), step.arguments.begin(), step.arguments.end());
  return command;
}

}  // namespace skiff::sdk
