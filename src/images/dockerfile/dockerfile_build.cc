#include "images/dockerfile/dockerfile_build.h"

#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/types/span.h"
#include "base/status.h"
#include "base/user_namespace.h"
#include "images/dockerfile/config_instructions.h"
#include "images/dockerfile/copy_step.h"
#include "images/dockerfile/run_step.h"
#include "runtime/image/manifest.h"
#include "runtime/rootless/id_mapping.h"

namespace skiff::images {
namespace {

using BuildArguments = std::map<std::string, std::string>;

constexpr size_t kMostStages = 200;  // A stage builds those that it needs by recursion.
constexpr size_t kMostShownInstructionBytes = 120;
constexpr char kImagePath[] = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

struct StageSource {
  std::string name;  // In lower case; may be empty.
  size_t begin = 0;  // The index of its FROM.
  size_t end = 0;
};

struct StagePlan {
  ParsedDockerfile parsed;
  std::vector<StageSource> stages;
  size_t target = 0;
};

std::string ShownInstruction(const std::string& text) {
  if (text.size() <= kMostShownInstructionBytes) return text;
  size_t end = kMostShownInstructionBytes;
  while ((text[end] & 0xc0) == 0x80) --end;  // Not inside a character.
  return text.substr(0, end) + "...";
}

absl::Status AddStageSource(const Instruction& from, size_t index, StagePlan* plan) {
  const std::vector<std::string> words = SplitRawWords(from.arguments, plan->parsed.escape);
  const std::string name = words.size() == 3 ? absl::AsciiStrToLower(words[2]) : "";
  const auto is_allowed = [](char c) {
    return absl::ascii_isalnum(c) || absl::StrContains("-_.", c);
  };
  if (!name.empty() && (!absl::ascii_isalpha(name[0]) || !absl::c_all_of(name, is_allowed))) {
    return absl::InvalidArgumentError(
        "a stage's name begins with a letter, and has only letters, digits and -_.");
  }
  if (plan->stages.size() == kMostStages) {
    return absl::InvalidArgumentError(
        absl::StrCat("a Dockerfile may have ", kMostStages, " stages"));
  }
  plan->stages.push_back({name, index});
  return absl::OkStatus();
}

// Returns the last of the first `count` stages that has the name.
std::optional<size_t> StageNamed(const StagePlan& plan, const std::string& name, size_t count) {
  while (count-- > 0 && !name.empty()) {
    if (absl::EqualsIgnoreCase(plan.stages[count].name, name)) return count;
  }
  return std::nullopt;
}

absl::StatusOr<StagePlan> PlanStagesOf(const Dockerfile& settings,
                                       const sdk::BuildContext& context) {
  StagePlan plan;
  SKIFF_ASSIGN_OR_RETURN(plan.parsed, ParseDockerfile(context.text, context.name));
  for (size_t i = 0; i < plan.parsed.instructions.size(); ++i) {
    const Instruction& instruction = plan.parsed.instructions[i];
    absl::Status status;
    if (instruction.keyword == "FROM") {
      status = AddStageSource(instruction, i, &plan);
    } else if (plan.stages.empty() && instruction.keyword != "ARG") {
      status = absl::InvalidArgumentError("only ARG may come before the first FROM");
    }
    SKIFF_RETURN_IF_ERROR(Annotate(status, absl::StrCat(context.name, ":", instruction.line)));
    if (!plan.stages.empty()) plan.stages.back().end = i + 1;
  }
  if (plan.stages.empty()) return absl::InvalidArgumentError(context.name + " has no FROM");
  const std::optional<size_t> target = settings.target.empty()
                                           ? plan.stages.size() - 1
                                           : StageNamed(plan, settings.target, plan.stages.size());
  if (!target) {
    return absl::InvalidArgumentError(
        absl::StrCat(context.name, " has no stage named ", settings.target));
  }
  plan.target = *target;
  return plan;
}

BuildArguments PredefinedArguments(const std::string& target_stage) {
  const runtime::Platform platform = runtime::NativePlatform();
  BuildArguments out = {{"TARGETSTAGE", target_stage.empty() ? "default" : target_stage}};
  for (const std::string prefix : {"BUILD", "TARGET"}) {
    out[prefix + "PLATFORM"] = absl::StrCat(platform.os, "/", platform.architecture);
    out[prefix + "OS"] = platform.os;
    out[prefix + "ARCH"] = platform.architecture;
    out[prefix + "VARIANT"] = "";
  }
  return out;
}

// Returns the values of the instruction's --from flag and of its mounts' "from", as written.
std::vector<std::string> NamesAfterFrom(const Instruction& instruction) {
  std::vector<std::string> out;
  for (const auto& [flag, value] : instruction.flags) {
    if (flag == "from") out.push_back(value);
    if (flag != "mount") continue;
    for (const absl::string_view option : absl::StrSplit(value, ',')) {
      if (absl::StartsWith(option, "from=")) out.emplace_back(option.substr(5));
    }
  }
  return out;
}

class DockerfileBuild {
 public:
  DockerfileBuild(const BuildEnvironment& environment, const Dockerfile& settings,
                  const sdk::BuildContext& context, StagePlan plan)
      : environment_(environment),
        settings_(settings),
        context_(context),
        plan_(std::move(plan)),
        cache_(environment, settings.no_cache),
        stages_(plan_.stages.size()),
        global_args_(PredefinedArguments(plan_.stages[plan_.target].name)) {}

  absl::StatusOr<std::string> Run() {
    for (auto& [name, value] : global_args_) {
      if (settings_.args.contains(name)) value = settings_.args.at(name);
    }
    for (size_t i = 0; i < plan_.stages[0].begin; ++i) {
      Announce(i);
      SKIFF_RETURN_IF_ERROR(At(i, DeclareArguments(instruction(i), {}, &global_args_)));
    }
    SKIFF_RETURN_IF_ERROR(BuildStage(plan_.target));
    WarnOfUnusedArguments();
    return Commit(&*stages_[plan_.target]);
  }

 private:
  const Instruction& instruction(size_t index) const { return plan_.parsed.instructions[index]; }

  void Announce(size_t index) const {
    environment_.progress(absl::StrCat("Step ", index + 1, "/", plan_.parsed.instructions.size(),
                                       " : ", instruction(index).text, "\n"));
  }

  // An error of a stage that this instruction needed keeps its own line.
  absl::Status At(size_t index, absl::Status status) {
    if (status.ok() || std::exchange(error_has_line_, true)) return status;
    return Annotate(std::move(status),
                    absl::StrCat(context_.name, ":", instruction(index).line, ": ",
                                 ShownInstruction(instruction(index).text)));
  }

  // A variable of ENV hides an argument of the same name.
  Expander ExpanderOf(BuildArguments env, const BuildArguments& args) const {
    env.insert(args.begin(), args.end());
    return {std::move(env), plan_.parsed.escape};
  }

  absl::Status DeclareArguments(const Instruction& declaration, const BuildArguments& env,
                                BuildArguments* args) const {
    for (const std::string& word : SplitRawWords(declaration.arguments, plan_.parsed.escape)) {
      const std::pair<std::string, std::string> parts =
          absl::StrSplit(word, absl::MaxSplits('=', 1));
      const Expander expander = ExpanderOf(env, *args);
      SKIFF_ASSIGN_OR_RETURN(const std::string name, expander.Word(parts.first));
      if (name.empty()) return absl::InvalidArgumentError("a name is empty");
      if (settings_.args.contains(name)) {
        (*args)[name] = settings_.args.at(name);
      } else if (absl::StrContains(word, '=')) {
        SKIFF_ASSIGN_OR_RETURN((*args)[name], expander.Word(parts.second));
      } else if (global_args_.contains(name)) {
        (*args)[name] = global_args_.at(name);
      }
    }
    return absl::OkStatus();
  }

  void WarnOfUnusedArguments() const {
    std::set<std::string> unused;
    for (const auto& [name, value] : settings_.args) {
      if (!IsProxyArgument(name) && !global_args_.contains(name)) unused.insert(name);
    }
    for (const Instruction& each : plan_.parsed.instructions) {
      if (each.keyword != "ARG") continue;
      for (const std::string& word : SplitRawWords(each.arguments, plan_.parsed.escape)) {
        unused.erase(word.substr(0, word.find('=')));
      }
    }
    if (unused.empty()) return;
    environment_.progress(
        absl::StrCat("Warning: no ARG declares ", absl::StrJoin(unused, ", "), "\n"));
  }

  // Each image is looked up once, so that a tag means the same throughout the build.
  absl::StatusOr<Stage> StageOfImage(const std::string& reference) {
    if (const auto known = images_.find(reference); known != images_.end()) return known->second;
    Stage out;
    if (reference == "scratch") {
      out.config.SetWorkingDir("/");
      return out;
    }
    const auto image = environment_.find_image(reference);
    if (!image.ok()) return Annotate(image.status(), "image " + reference);
    out.files.image = *image;
    SKIFF_ASSIGN_OR_RETURN(const std::string json, environment_.store->ReadConfig(image->id));
    SKIFF_ASSIGN_OR_RETURN(out.config, sdk::ImageConfig::Parse(json));
    return images_[reference] = out;
  }

  // Finds a stage by its name or number.
  std::optional<size_t> StageToCopyFrom(const std::string& name, size_t current) const {
    size_t number = 0;
    if (name.size() < 12 && absl::SimpleAtoi(name, &number)) return number;
    const std::optional<size_t> earlier = StageNamed(plan_, name, current);
    return earlier ? earlier : StageNamed(plan_, name, plan_.stages.size());
  }

  absl::StatusOr<RootFiles> FilesOf(size_t current, const std::string& name) {
    const std::optional<size_t> index = StageToCopyFrom(name, current);
    if (!index) {
      SKIFF_ASSIGN_OR_RETURN(const Stage image, StageOfImage(name));
      return image.files;
    }
    if (*index >= current) {
      return absl::InvalidArgumentError(
          absl::StrCat("the stage ", name, " must come before this one"));
    }
    SKIFF_RETURN_IF_ERROR(BuildStage(*index));
    return stages_[*index]->files;
  }

  absl::Status BeginStage(size_t index, Stage* stage) {
    const StageSource& source = plan_.stages[index];
    const Instruction& from = instruction(source.begin);
    const Expander expander = ExpanderOf({}, global_args_);
    SKIFF_ASSIGN_OR_RETURN(const std::string base,
                           expander.Word(SplitRawWords(from.arguments, expander.escape)[0]));
    if (base.empty()) return absl::InvalidArgumentError("the image's name is empty");
    SKIFF_ASSIGN_OR_RETURN(const std::string platform, expander.Word(from.Flag("platform")));
    const std::string native = PredefinedArguments("").at("BUILDPLATFORM");
    if (!platform.empty() && !(platform + "/").starts_with(native + "/") &&
        !absl::StrContains("/" + native + "/", "/" + platform + "/")) {
      return absl::UnimplementedError(absl::StrCat("this machine builds only for ", native));
    }
    const std::optional<size_t> parent = StageNamed(plan_, base, index);
    if (parent) SKIFF_RETURN_IF_ERROR(BuildStage(*parent));
    // Any other stage is built when it is needed. Building these now keeps the output in order.
    for (size_t i = source.begin; i < source.end; ++i) {
      for (const std::string& name : NamesAfterFrom(instruction(i))) {
        const size_t other = StageToCopyFrom(name, index).value_or(index);
        if (other < index) SKIFF_RETURN_IF_ERROR(BuildStage(other));
      }
    }
    Announce(source.begin);
    SKIFF_ASSIGN_OR_RETURN(*stage, parent ? *stages_[*parent] : StageOfImage(base));
    stage->has_own_command = false;
    if (!EnvironmentOf(stage->config.Section()).contains("PATH")) {
      SetConfigVariable("PATH", kImagePath, &stage->config.Section());
    }
    return ApplyTriggers(index, stage);
  }

  absl::Status ApplyTriggers(size_t index, Stage* stage) {
    const api::JsonValue triggers = stage->config.Section().Member("OnBuild");
    stage->config.Section().Erase("OnBuild");
    for (const api::JsonValue& text : triggers.items()) {
      const absl::StatusOr<Instruction> trigger = ParseTrigger(text.text());
      if (!trigger.ok()) return Annotate(trigger.status(), "an ONBUILD of the image");
      environment_.progress(absl::StrCat("ONBUILD ", trigger->text, "\n"));
      const absl::Status applied = Apply(index, *trigger, stage);
      if (error_has_line_) return applied;
      SKIFF_RETURN_IF_ERROR(Annotate(applied, "ONBUILD " + ShownInstruction(trigger->text)));
    }
    return absl::OkStatus();
  }

  absl::Status BuildStage(size_t index) {
    if (stages_[index]) return absl::OkStatus();
    const StageSource& source = plan_.stages[index];
    Stage stage;
    SKIFF_RETURN_IF_ERROR(At(source.begin, BeginStage(index, &stage)));
    for (size_t i = source.begin + 1; i < source.end; ++i) {
      Announce(i);
      SKIFF_RETURN_IF_ERROR(At(i, Apply(index, instruction(i), &stage)));
    }
    stages_[index] = std::move(stage);
    return absl::OkStatus();
  }

  absl::Status Apply(size_t index, const Instruction& step, Stage* stage) {
    if (environment_.cancellation->cancelled()) return absl::CancelledError("it was cancelled");
    const BuildArguments env = EnvironmentOf(stage->config.Section());
    if (step.keyword == "ARG") return DeclareArguments(step, env, &stage->args);
    const Expander expander = ExpanderOf(env, stage->args);
    bool was_cached = false;
    const StepScope scope{
        environment_,   settings_,
        context_.files, cache_,
        expander,       stage->config.Section(),
        stage->files,   [&](const std::string& name) { return FilesOf(index, name); },
        &was_cached};
    absl::StatusOr<RootFiles> files = stage->files;
    if (step.keyword == "RUN") {
      files = ApplyRun(scope, step);
    } else if (step.keyword == "COPY" || step.keyword == "ADD") {
      files = ApplyCopy(scope, step);
    } else if (step.keyword == "MAINTAINER") {
      stage->config.document().Member("author") = api::JsonValue::String(step.arguments);
    } else {
      SKIFF_RETURN_IF_ERROR(ApplyConfigInstruction(step, expander, &stage->has_own_command,
                                                   &stage->config.Section()));
      if (step.keyword == "WORKDIR") files = CreateWorkingDirectory(scope);
    }
    SKIFF_RETURN_IF_ERROR(files.status());
    if (was_cached) environment_.progress(" ---> Using cache\n");
    const bool has_layer = files->image.layer_dirs.size() > stage->files.image.layer_dirs.size();
    stage->files = *std::move(files);
    stage->config.AddStep(step.text, has_layer ? stage->files.DiffIds().back() : "");
    if (has_layer) {  // The time of a cached step, so that the same build gives the same ID.
      api::JsonValue& root = stage->config.document();
      root.Member("created") = api::JsonValue::String(stage->files.created);
      root.Member("history").items().back().Member("created") = root.Member("created");
    }
    return absl::OkStatus();
  }

  absl::StatusOr<std::string> Commit(Stage* stage) const {
    for (const auto& [name, value] : settings_.labels) {
      SetConfigLabel(name, value, &stage->config.Section());
    }
    // These describe the container in which Docker made the base image.
    for (const char* member : {"container", "container_config", "docker_version"}) {
      stage->config.document().Erase(member);
    }
    // Without a step of its own, the image would have the ID of a base that needs a pull secret.
    stage->config.AddStep("build of a Dockerfile");
    sdk::ImageNaming naming{"", sdk::ClusterRepository(environment_.name_space, "build")};
    if (!settings_.tags.empty()) {
      naming.reference = settings_.tags[0];
      naming.more_references.assign(settings_.tags.begin() + 1, settings_.tags.end());
    }
    SKIFF_ASSIGN_OR_RETURN(const auto staging, environment_.store->NewStaging());
    return stage->config.Commit(environment_.store, *staging, naming);
  }

  const BuildEnvironment& environment_;
  const Dockerfile& settings_;
  const sdk::BuildContext& context_;
  const StagePlan plan_;
  StepCache cache_;
  std::vector<std::optional<Stage>> stages_;  // Those that are built.
  BuildArguments global_args_;
  std::map<std::string, Stage> images_;
  bool error_has_line_ = false;
};

}  // namespace

absl::StatusOr<std::string> BuildDockerfile(const BuildEnvironment& environment,
                                            const Dockerfile& settings,
                                            const sdk::BuildContext& context) {
  SKIFF_ASSIGN_OR_RETURN(StagePlan plan, PlanStagesOf(settings, context));
  // Otherwise each AsFileOwner would create a user namespace.
  const auto user_namespace = Rootless() ? runtime::OpenUserNamespace().value_or(nullptr) : nullptr;
  return DockerfileBuild(environment, settings, context, std::move(plan)).Run();
}

absl::Status CheckDockerfile(const Dockerfile& settings, const sdk::BuildContext& context) {
  return PlanStagesOf(settings, context).status();
}

}  // namespace skiff::images
