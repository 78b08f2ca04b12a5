#include "images/image_builder.h"

#include <filesystem>
#include <optional>

#include "absl/strings/str_cat.h"
#include "base/clock.h"
#include "base/status.h"
#include "images/base_image.h"
#include "images/command_pod.h"
#include "images/dockerfile/dockerfile_build.h"
#include "images/image_step_pod.h"
#include "node/config/registries_file.h"
#include "runtime/image/copy_layer.h"
#include "runtime/image/digest.h"
#include "runtime/image/layer_stack.h"
#include "runtime/linux/user.h"
#include "sdk/images/image_definition.h"

namespace skiff::images {
namespace {

constexpr absl::Duration kFlightCancellationInterval = absl::Milliseconds(50);

// The base, or one step.
struct BuildStage {
  const ImageStep* step = nullptr;
  std::optional<sdk::BuildInput> input;
  std::string input_digest;
  std::string heading;
  sdk::ImageNaming naming;
};

std::optional<std::string> CachedReference(const runtime::ImageStore& store,
                                           const std::string& alias) {
  const auto image = store.Find(alias);
  if (!image.ok()) return std::nullopt;
  const std::string repository = alias.substr(0, alias.find("-cache@")) + ":";
  for (const std::string& reference : image->references) {
    if (reference.starts_with(repository)) return reference;
  }
  return std::nullopt;
}

// Finds an image with the definition's pull secrets, and the logins of its Dockerfile.
absl::StatusOr<runtime::Image> FindImageFor(const ImageTask& task,
                                            const ImageDefinition& definition,
                                            const std::string& name_space,
                                            const std::string& name) {
  std::vector<runtime::RegistryCredential> credentials;
  const absl::StatusOr<ImageReference> reference = ParseReference(name);
  if (!definition.pull_secrets.empty()) {
    std::vector<api::ObjectPtr> secrets;
    for (const std::string& secret : definition.pull_secrets) {
      SKIFF_ASSIGN_OR_RETURN(secrets.emplace_back(),
                             task.objects->Get({"secrets", name_space, secret}));
    }
    SKIFF_RETURN_IF_ERROR(reference.status());
    node::PullCredentials found = node::CredentialsFor(*reference, secrets);
    if (!found.problems.empty()) return absl::InvalidArgumentError(found.problems.front());
    credentials = std::move(found.credentials);
  }
  if (definition.dockerfile && reference.ok()) {
    for (const auto& [host, login] : definition.dockerfile->logins) {
      if (CanonicalRegistry(node::NormalizeCredentialKey(host)) != reference->registry) continue;
      credentials.push_back({login.username, login.password, login.identity_token});
    }
  }
  const bool pull = definition.dockerfile && definition.dockerfile->pull;
  return FindBaseImage(task.puller, {name, [&] { return credentials; }, pull}, task.cancellation,
                       task.progress);
}

// Earlier releases cached steps that had lost their writes to a VOLUME, or had given the working
// directory of a USER to root. The steps of other bases keep their keys.
std::string CacheKeyOfBase(const runtime::Image& base) {
  return base.volumes.empty() && base.user.empty() ? base.id : base.id + " v2";
}

absl::StatusOr<std::vector<BuildStage>> PlanStages(const ImageDefinition& definition,
                                                   const std::string& base_key,
                                                   const std::string& name_space,
                                                   sdk::BuildInputs* inputs) {
  std::vector<BuildStage> stages(definition.steps.size() + 1);
  std::string key = base_key;
  for (size_t i = 0; i < stages.size(); ++i) {
    BuildStage& stage = stages[i];
    if (i == 0) {
      stage.heading = absl::StrCat("from ", definition.reference, definition.rootfs,
                                   definition.dockerfile ? "the Dockerfile" : "");
      if (!definition.rootfs.empty()) stage.input = sdk::BuildInput{definition.rootfs, true};
    } else {
      stage.step = &definition.steps[i - 1];
      stage.heading = absl::StrCat("step ", i, " of ", definition.steps.size(), ": ",
                                   sdk::DescribeImageStep(*stage.step));
      stage.input = sdk::InputOfStep(*stage.step);
    }
    if (stage.input) {
      const auto digest = inputs->Digest(*stage.input);
      if (!digest.ok()) return Annotate(digest.status(), stage.heading);
      stage.input_digest = *digest;
    }
    key = runtime::DigestOf(absl::StrCat(key, "\n", stage.input_digest, "\n",
                                         i == 0 ? "" : sdk::ImageStepIdentity(*stage.step)));
    stage.naming.repository = sdk::ClusterRepository(name_space, "build");
    stage.naming.alias = absl::StrCat(stage.naming.repository, "-cache@", key);
  }
  return stages;
}

// Returns the stage's input, which ends with an error unless it has the digest in the cache key.
absl::StatusOr<runtime::ByteSource> OpenVerified(const ImageTask& task, const BuildStage& stage,
                                                 sdk::BuildInputs* inputs) {
  SKIFF_ASSIGN_OR_RETURN(runtime::ByteSource source, inputs->Open(*stage.input));
  return runtime::ByteSource(
      [&task, &stage, source = std::move(source),
       sha = std::make_shared<runtime::Sha256>()]() -> absl::StatusOr<absl::string_view> {
        if (task.cancellation->cancelled()) return absl::CancelledError("it was cancelled");
        SKIFF_ASSIGN_OR_RETURN(const absl::string_view piece, source());
        sha->Update(piece);
        if (!piece.empty() || sha->Finish() == stage.input_digest) return piece;
        return absl::AbortedError(stage.input->path + " changed during the build: build again");
      });
}

// Returns a layer that creates `directory` for the image's USER, or "" if none is needed. A later
// step would create it for root.
absl::StatusOr<std::string> AddWorkingDirLayer(const runtime::Image& image,
                                               const std::string& directory,
                                               runtime::Staging* staging) {
  if (image.user.empty() || directory.empty()) return "";
  const auto user = runtime::ResolveUser({}, image);  // A later step may add an unknown user.
  if (!user.ok() || user->uid == 0 ||
      !runtime::FindStacked(image.layer_dirs, directory).paths.empty()) {
    return "";
  }
  SKIFF_ASSIGN_OR_RETURN(const std::string tar, runtime::EmptyDirectoryTar(user->uid, user->gid));
  absl::string_view rest = tar;
  return staging->AddNewLayer(
      [&rest]() -> absl::StatusOr<absl::string_view> { return std::exchange(rest, {}); },
      runtime::CopyInto(image.layer_dirs, directory, SystemClock().Now()));
}

// Builds a stage that needs no pod. The copy of a base gets an ID of its own, so that its original
// still needs its pull secret and can be collected.
absl::StatusOr<std::string> DeriveImage(const ImageTask& task, const BuildStage& stage,
                                        const std::string& parent, sdk::BuildInputs* inputs) {
  SKIFF_ASSIGN_OR_RETURN(const runtime::Image image, task.store()->Find(parent));
  SKIFF_ASSIGN_OR_RETURN(const std::string json, task.store()->ReadConfig(image.id));
  SKIFF_ASSIGN_OR_RETURN(sdk::ImageConfig config, sdk::ImageConfig::Parse(json));
  SKIFF_ASSIGN_OR_RETURN(const auto staging, task.store()->NewStaging());
  std::string diff_id;
  if (const ImageStep* const step = stage.step) {
    const auto absolute = [&](const std::string& path) {
      return (std::filesystem::path("/") / config.working_dir() / path).string();
    };
    for (const auto& [name, value] : step->env) config.SetEnv(name, value);
    if (step->kind == ImageStep::Kind::kWorkdir) config.SetWorkingDir(absolute(step->arguments[0]));
    if (step->kind == ImageStep::Kind::kCopy) {
      SKIFF_ASSIGN_OR_RETURN(const runtime::ByteSource tar, OpenVerified(task, stage, inputs));
      SKIFF_ASSIGN_OR_RETURN(
          diff_id, staging->AddNewLayer(
                       tar, runtime::CopyInto(image.layer_dirs, absolute(step->arguments[1]),
                                              SystemClock().Now())));
    }
  }
  if (stage.step == nullptr || stage.step->kind == ImageStep::Kind::kWorkdir) {
    SKIFF_ASSIGN_OR_RETURN(diff_id, AddWorkingDirLayer(image, config.working_dir(), staging.get()));
  }
  config.AddStep(stage.step == nullptr ? stage.heading : sdk::DescribeImageStep(*stage.step),
                 diff_id);
  return config.Commit(task.store(), *staging, stage.naming);
}

// Returns an image that holds the input of a pip_install step, for an image volume of its pod.
absl::StatusOr<std::string> ImportPipFiles(const ImageTask& task, const BuildStage& stage,
                                           const std::string& name_space,
                                           sdk::BuildInputs* inputs) {
  sdk::ImageNaming naming;
  naming.repository = sdk::ClusterRepository(name_space, "pip-files");
  naming.alias = absl::StrCat(naming.repository, "-cache@", stage.input_digest);
  if (const auto cached = CachedReference(*task.store(), naming.alias)) return *cached;
  SKIFF_ASSIGN_OR_RETURN(const runtime::ByteSource tar, OpenVerified(task, stage, inputs));
  return sdk::ImportRootfs(task.store(), tar, sdk::ImageConfig(), naming);
}

absl::StatusOr<std::string> BuildOneStage(const ImageTask& task, const BuildStage& stage,
                                          const std::string& parent, const std::string& name_space,
                                          sdk::BuildInputs* inputs) {
  if (stage.step == nullptr && stage.input) {
    SKIFF_ASSIGN_OR_RETURN(const runtime::ByteSource tar, OpenVerified(task, stage, inputs));
    return sdk::ImportRootfs(task.store(), tar, sdk::ImageConfig(), stage.naming);
  }
  if (stage.step == nullptr || sdk::CommandOfImageStep(*stage.step).words.empty()) {
    return DeriveImage(task, stage, parent, inputs);
  }
  std::string pip_files;
  if (stage.input) {
    SKIFF_ASSIGN_OR_RETURN(pip_files, ImportPipFiles(task, stage, name_space, inputs));
  }
  return RunStepInPod(task, {name_space, StepPodName(*task.store(), stage.naming.alias), parent,
                             *stage.step, stage.naming, pip_files});
}

}  // namespace

absl::StatusOr<sdk::BuildContext> OpenContextOf(const ImageTask& task, const Dockerfile& settings,
                                                sdk::BuildInputs* inputs) {
  if (inputs->IsLocal()) return sdk::OpenBuildContext(settings, task.store());
  SKIFF_ASSIGN_OR_RETURN(const runtime::ByteSource tar, inputs->Open({settings.context, true}));
  return sdk::UnpackBuildContext(settings, tar, task.store());
}

struct ImageBuilder::Flight {
  std::optional<absl::StatusOr<std::string>> result;
};

absl::StatusOr<std::string> ImageBuilder::BuildOnce(
    const ImageTask& task, const std::string& alias,
    absl::FunctionRef<absl::StatusOr<std::string>()> build, bool takes_result) {
  const auto own = std::make_shared<Flight>();
  while (true) {
    if (task.cancellation->cancelled()) return absl::CancelledError("it was cancelled");
    std::shared_ptr<Flight> other;
    {
      const MutexLock lock(&mutex_);
      other = flights_.emplace(alias, own).first->second;
    }
    if (other == own) break;
    task.progress("waiting for the same step of another build\n");
    const MutexLock lock(&mutex_);
    while (!task.cancellation->cancelled() &&
           !finished_.AwaitFor(&mutex_, kFlightCancellationInterval,
                               [&] { return other->result.has_value(); })) {
    }
    if (!takes_result) continue;
    // Other failures may be due to the other caller: its rights, its files or its cancellation.
    const auto result = other->result.value_or(absl::CancelledError());
    if (result.ok() || absl::IsFailedPrecondition(result.status())) return result;
  }
  absl::StatusOr<std::string> result = build();
  const MutexLock lock(&mutex_);
  own->result = result;
  flights_.erase(alias);
  finished_.NotifyAll();
  return result;
}

absl::StatusOr<std::string> ImageBuilder::BuildFromDockerfile(const ImageTask& task,
                                                              const ImageDefinition& definition,
                                                              const Dockerfile& settings,
                                                              const std::string& name_space,
                                                              sdk::BuildInputs* inputs) {
  SKIFF_ASSIGN_OR_RETURN(const sdk::BuildContext context, OpenContextOf(task, settings, inputs));
  BuildEnvironment environment{task.store(), name_space,      task.cancellation,
                               &digests_,    task.is_trusted, task.progress};
  environment.find_image = [&](const std::string& name) {
    return FindImageFor(task, definition, name_space, name);
  };
  environment.run_command = [&](const CommandStep& step, const runtime::Staging& staging,
                                const runtime::EntryFilter& filter) {
    return RunCommandInPod(task, {name_space, settings, step}, staging, filter);
  };
  // The other build may have had other secrets, so only the cache passes its result on.
  environment.in_turn = [&](const std::string& alias, BuildEnvironment::MakeImage make) {
    return BuildOnce(task, alias, make, /*takes_result=*/false);
  };
  return BuildDockerfile(environment, settings, context);
}

absl::StatusOr<std::string> ImageBuilder::Build(const ImageTask& task,
                                                const ImageDefinition& definition,
                                                const std::string& name_space,
                                                sdk::BuildInputs* inputs) {
  std::string reference;
  std::string base_key;
  if (definition.dockerfile) {
    if (!inputs->HasContent()) return "";
    SKIFF_ASSIGN_OR_RETURN(reference, BuildFromDockerfile(task, definition, *definition.dockerfile,
                                                          name_space, inputs));
    if (definition.steps.empty()) return reference;
    SKIFF_ASSIGN_OR_RETURN(const runtime::Image base, task.store()->Find(reference));
    reference = base.id;
    base_key = CacheKeyOfBase(base);
  } else if (!definition.reference.empty()) {
    const auto base = FindImageFor(task, definition, name_space, definition.reference);
    if (!base.ok()) return Annotate(base.status(), "base image " + definition.reference);
    if (definition.steps.empty() && definition.pull_secrets.empty()) return definition.reference;
    reference = base->id;
    base_key = CacheKeyOfBase(*base);
  }
  SKIFF_ASSIGN_OR_RETURN(const std::vector<BuildStage> stages,
                         PlanStages(definition, base_key, name_space, inputs));
  size_t next = stages.size();
  bool needs_content = false;
  for (; next > 0; --next) {
    if (const auto cached = CachedReference(*task.store(), stages[next - 1].naming.alias)) {
      reference = *cached;
      break;
    }
    needs_content = needs_content || stages[next - 1].input.has_value();
  }
  if (next == stages.size()) return reference;
  if (needs_content && !inputs->HasContent()) return "";
  for (size_t i = 0; i < stages.size(); ++i) {
    const BuildStage& stage = stages[i];
    task.progress(absl::StrCat(stage.heading, i < next ? " (cached)\n" : "\n"));
    if (i < next) continue;
    const auto built = BuildOnce(task, stage.naming.alias, [&]() -> absl::StatusOr<std::string> {
      if (const auto cached = CachedReference(*task.store(), stage.naming.alias)) return *cached;
      return BuildOneStage(task, stage, reference, name_space, inputs);
    });
    if (!built.ok()) return Annotate(built.status(), stage.heading);
    reference = *built;
  }
  return reference;
}

}  // namespace skiff::images
