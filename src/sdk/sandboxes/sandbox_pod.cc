#include "sdk/sandboxes/sandbox_pod.h"

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/codec.h"
#include "api/container_annotations.h"
#include "api/containers.h"
#include "api/patch.h"
#include "api/pod_isolation.h"
#include "api/time.h"
#include "api/variable_references.h"
#include "base/pod_pause.h"
#include "base/sandbox_changes.h"
#include "base/sandbox_marks.h"
#include "base/sandbox_words.h"
#include "base/status.h"
#include "runtime/linux/head/session_protocol.h"
#include "sdk/egress/egress_options.h"
#include "sdk/files/uploads.h"
#include "sdk/jobs/run_plan.h"
#include "sdk/sandboxes/plain_session.h"
#include "sdk/sandboxes/sandbox_pause.h"
#include "sdk/sandboxes/stopped_pod.h"
#include "sdk/shim/session_stream.h"

namespace skiff::sdk {
namespace {

int64_t WholeSeconds(absl::Duration duration) {
  return absl::ToInt64Seconds(absl::Ceil(duration, absl::Seconds(1)));
}

absl::Status CheckSandboxOptions(const SandboxOptions& options, bool portable) {
  if (options.image.empty()) return absl::InvalidArgumentError("the image is empty");
  if (options.lifetime <= absl::ZeroDuration() || options.start_timeout <= absl::ZeroDuration()) {
    return absl::InvalidArgumentError("the lifetime and the start timeout must be above 0");
  }
  if (options.pids < 0 || options.pids == 1) {
    return absl::InvalidArgumentError("pids must be at least 2, or 0 for the node's limit");
  }
  if (options.gpus < 0) return absl::InvalidArgumentError("gpus must not be negative");
  if (options.working_dir.starts_with('~')) {
    return absl::InvalidArgumentError("the working directory must be an absolute path, without ~");
  }
  const Egress::Mode network = EffectiveEgress(options.network, options.egress).mode;
  if (portable && network != Egress::Mode::kNone && network != Egress::Mode::kAll) {
    return absl::UnimplementedError("this cluster is not Skiff, and would ignore network rules");
  }
  if (portable && options.strict && (network == Egress::Mode::kNone || options.pids > 0)) {
    return absl::UnimplementedError(
        "this cluster is not Skiff, and a pod there can neither switch its network off nor limit "
        "its PIDs; enforce those by a NetworkPolicy and the kubelet's podPidsLimit, and turn "
        "`strict` off");
  }
  return absl::OkStatus();
}

absl::Status SetSandboxIdleTimeout(const SandboxOptions& options, bool portable,
                                   metav1::ObjectMeta* meta) {
  if (options.idle_timeout >= absl::Seconds(INT32_MAX)) return absl::OkStatus();
  if (options.idle_timeout <= absl::ZeroDuration()) {
    return absl::InvalidArgumentError("the idle timeout must be above 0");
  }
  if (portable) return absl::UnimplementedError("this cluster is not Skiff, and pauses no pods");
  (*meta->mutable_annotations())[kIdleTimeoutAnnotation] =
      absl::StrCat(WholeSeconds(options.idle_timeout));
  if (options.idle_action == IdleAction::kStop)
    (*meta->mutable_labels())[kIdleActionLabel] = "stop";
  return absl::OkStatus();
}

absl::Status SetSandboxUser(const std::string& user, corev1::SecurityContext* security) {
  if (user.empty()) return absl::OkStatus();
  const std::vector<absl::string_view> parts = absl::StrSplit(user, ':');
  int64_t ids[2] = {};
  if (parts.size() > 2 || !absl::SimpleAtoi(parts[0], &ids[0]) ||
      !absl::SimpleAtoi(parts.back(), &ids[1])) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the user \"", user, "\" is not UID or UID:GID; only a command's user may be a name"));
  }
  security->set_run_as_user(ids[0]);
  if (parts.size() == 2) security->set_run_as_group(ids[1]);
  return absl::OkStatus();
}

void SetSandboxResources(const SandboxOptions& options, corev1::ResourceRequirements* resources) {
  const auto set = [&](const char* name, const std::string& given) {
    (*resources->mutable_limits())[name].set_string(given.empty() ? "1Gi" : given);
    (*resources->mutable_requests())[name].set_string(given.empty() ? "64Mi" : given);
  };
  set("memory", options.memory);
  set("ephemeral-storage", options.disk);
  if (!options.cpu.empty()) set("cpu", options.cpu);
  if (options.gpus > 0) set(options.gpu_resource.c_str(), absl::StrCat(options.gpus));
}

absl::Status WithoutRunPrefix(const absl::Status& status) {
  return {status.code(), absl::StripPrefix(status.message(), kBadRunPrefix)};
}

absl::Status SetSandboxVolumes(const SandboxOptions& options, corev1::Pod* pod) {
  corev1::PodSpec* spec = pod->mutable_spec();
  corev1::Container* container = spec->mutable_containers(0);
  SKIFF_RETURN_IF_ERROR(WithoutRunPrefix(AddRunVolumes(options.volumes, spec)));
  for (const auto& [path, source] : options.volumes) {
    if (!source.starts_with('/')) continue;
    (*pod->mutable_metadata()->mutable_annotations())[kExistingHostPathsAnnotation] = "true";
  }
  for (const std::string& name : options.secrets) {
    container->add_env_from()->mutable_secret_ref()->mutable_local_object_reference()->set_name(
        name);
  }
  for (const std::string& name : options.pull_secrets)
    spec->add_image_pull_secrets()->set_name(name);
  return absl::OkStatus();
}

// `lifetime` is in seconds, and 0 for none.
absl::Status SetSandboxContainer(const SandboxOptions& options, bool portable, int64_t lifetime,
                                 corev1::Container* container) {
  container->set_name(kSandboxContainer);
  container->set_image(options.image);
  container->set_image_pull_policy("IfNotPresent");
  container->add_command(portable ? "sleep" : kSandboxInitWord);
  container->add_command(absl::StrCat(portable && lifetime == 0 ? INT32_MAX : lifetime));
  if (!options.working_dir.empty()) container->set_working_dir(options.working_dir);
  for (const auto& [name, value] : options.env) {
    corev1::EnvVar* variable = container->add_env();
    variable->set_name(name);
    variable->set_value(api::EscapeVariableReferences(value));
  }
  SetSandboxResources(options, container->mutable_resources());
  corev1::SecurityContext* security = container->mutable_security_context();
  security->set_allow_privilege_escalation(false);
  security->mutable_seccomp_profile()->set_type("RuntimeDefault");
  security->mutable_capabilities()->add_drop("NET_RAW");
  return SetSandboxUser(options.user, security);
}

absl::Status SetSandboxFiles(const SandboxOptions& options, bool portable,
                             metav1::ObjectMeta* meta) {
  if (options.files.empty()) return absl::OkStatus();
  if (portable) return absl::UnimplementedError("this cluster is not Skiff, and takes no `files`");
  std::vector<client::DataInput> inputs;
  for (const auto& [given, upload] : options.files) {
    const absl::StatusOr<std::string> path = CleanRunPath("the path", given);
    SKIFF_RETURN_IF_ERROR(WithoutRunPrefix(path.status()));
    if (given == "~" || given.starts_with("~/") || *path == kSandboxChangesPath) {
      return absl::InvalidArgumentError(
          absl::StrCat("the path ", api::JsonString(given), " is reserved or begins with ~"));
    }
    if (!upload.is_directory && (*path == "." || path->ends_with('/'))) {
      return absl::InvalidArgumentError(
          absl::StrCat("the path ", api::JsonString(given), " names a directory, not a file"));
    }
    SKIFF_RETURN_IF_ERROR(CheckUploadNamespace(
        Input::Of(upload), options.name_space.empty() ? "default" : options.name_space));
    inputs.push_back(DataInputOf(upload, std::string(absl::StripSuffix(*path, "/"))));
    if (!client::BlobSize(inputs.back().blob)) {
      return absl::InvalidArgumentError(
          absl::StrCat("the upload for ", api::JsonString(given), " has no valid digest and size"));
    }
  }
  (*meta->mutable_annotations())[client::kRunDataAnnotation] = client::EncodeDataInputs(inputs);
  return absl::OkStatus();
}

absl::StatusOr<std::string> BuildSandboxManifest(const SandboxOptions& options, bool portable) {
  SKIFF_RETURN_IF_ERROR(CheckSandboxOptions(options, portable));
  corev1::Pod pod;
  metav1::ObjectMeta* meta = pod.mutable_metadata();
  options.name.empty() ? meta->set_generate_name("sandbox-") : meta->set_name(options.name);
  meta->mutable_labels()->insert(options.labels.begin(), options.labels.end());
  (*meta->mutable_labels())[kSandboxLabel] = "true";
  SKIFF_RETURN_IF_ERROR(SetSandboxFiles(options, portable, meta));
  SKIFF_RETURN_IF_ERROR(SetSandboxIdleTimeout(options, portable, meta));
  corev1::PodSpec* spec = pod.mutable_spec();
  if (!portable) {
    SKIFF_RETURN_IF_ERROR(
        ApplyEgress(EffectiveEgress(options.network, options.egress), meta, spec));
    auto& annotations = *meta->mutable_annotations();
    if (absl::StrContains(options.pod_patch, R"("nodeName")")) {
      annotations[kSandboxPinnedAnnotation] = "true";
    }
    if (options.strict) annotations[api::kStrictAnnotation] = "true";
    if (options.pids > 0) annotations[api::kPidsLimitAnnotation] = absl::StrCat(options.pids);
    // The cluster's default may be `process`, which runs in the host's file system.
    spec->set_runtime_class_name("linux");
  }
  spec->set_restart_policy("Never");
  // With 0, the object would be gone before the processes are.
  spec->set_termination_grace_period_seconds(1);
  spec->set_automount_service_account_token(false);
  spec->set_enable_service_links(false);
  if (options.user_namespace) spec->set_host_users(false);
  const absl::Duration longest = absl::Seconds(INT32_MAX);
  // The kubelet's deadline includes the image pull. It backs up the image's `sleep`.
  if (options.lifetime + options.start_timeout < longest) {
    const int64_t seconds = WholeSeconds(options.lifetime + options.start_timeout);
    spec->set_active_deadline_seconds(portable ? seconds : kNoSandboxDeadline);
    if (!portable) (*meta->mutable_annotations())[kStartDeadlineAnnotation] = absl::StrCat(seconds);
  }
  SKIFF_RETURN_IF_ERROR(SetSandboxContainer(
      options, portable, options.lifetime < longest ? WholeSeconds(options.lifetime) : 0,
      spec->add_containers()));
  SKIFF_RETURN_IF_ERROR(SetSandboxVolumes(options, &pod));
  std::string json;
  api::EncodeJson(pod, {.kind = "Pod", .api_version = "v1"}, &json);
  if (options.pod_patch.empty()) return json;
  return api::StrategicMergePatch(json, options.pod_patch, corev1::Pod::descriptor());
}

std::string WhyContainerEnded(const corev1::Pod& pod,
                              const corev1::ContainerStateTerminated& ended) {
  if (ended.reason() == "OOMKilled") return "it ran out of memory";
  if (ended.reason() == "StartError") return "it could not start: " + ended.message();
  const auto& command = pod.spec().containers(0).command();
  const int expired = IsPlainSandbox(pod) ? 0 : kLifetimeExitCode;
  if (command.size() == 2 && ended.exit_code() == expired) {
    // The sandbox of a pool has a second number there.
    return absl::StrCat("its lifetime of ", command[1].substr(0, command[1].find(',')),
                        " seconds is over, or the one that was set later");
  }
  if (!IsPlainSandbox(pod) && ended.exit_code() == kUnclaimedExitCode) {
    return "it was never acquired from its pool";
  }
  // The termination message is left out, because the sandbox's own code can write it.
  return absl::StrCat("its container was stopped (", ended.reason(), ", exit code ",
                      ended.exit_code(), ")");
}

std::string WhatSandboxAwaits(const corev1::Pod& pod, const corev1::ContainerStatus* container) {
  for (const corev1::PodCondition& condition : pod.status().conditions()) {
    if (condition.type() != "PodScheduled" || condition.status() != "False") continue;
    return absl::StrCat(condition.reason(), ": ", condition.message());
  }
  if (container == nullptr) return "no node has started it";
  const auto& waiting = container->state().waiting();
  return absl::StrCat(waiting.reason(), waiting.message().empty() ? "" : ": ", waiting.message());
}

}  // namespace

absl::StatusOr<std::string> ManifestOfSandbox(const SandboxOptions& options, bool portable) {
  auto manifest = BuildSandboxManifest(options, portable);
  return manifest.ok() ? manifest : Annotate(manifest.status(), "cannot create a sandbox");
}

absl::Status SandboxEnded(const std::string& message) {
  return AbortedBecause("SandboxEnded", message);
}

const std::string& SandboxIdOf(const metav1::ObjectMeta& pod) {
  const auto id = pod.annotations().find(kSandboxIdAnnotation);
  return id == pod.annotations().end() ? pod.uid() : id->second;
}

bool IsStoppedSandbox(const corev1::Pod& pod) {
  const absl::Status state = StateOfSandbox(pod);
  return absl::IsAborted(state) && ReasonOfSandboxError(state) == "SandboxStopped";
}

SandboxInfo InfoOfSandbox(const corev1::Pod& pod) {
  const metav1::ObjectMeta& meta = pod.metadata();
  SandboxInfo info;
  info.name = meta.name();
  info.name_space = meta.namespace_();
  info.labels.insert(meta.labels().begin(), meta.labels().end());
  info.created = api::ToAbsl(meta.creation_timestamp());
  info.image = api::PodAnnotation(pod, kSandboxImageAnnotation);
  if (info.image.empty()) info.image = pod.spec().containers(0).image();
  const absl::Status state = StateOfSandbox(pod);
  if (state.ok() && IsPausedPod(pod)) {
    info.state = SandboxInfo::State::kPaused;
    if (IsPausedForIdling(pod)) info.detail = "it is idle, and the next call resumes it";
    return info;
  }
  if (state.ok() || IsStoppedSandbox(pod)) {
    info.state = state.ok() ? SandboxInfo::State::kRunning : SandboxInfo::State::kStopped;
    if (!HasStoppedGate(pod)) info.detail = std::string(state.message());
    return info;
  }
  info.state = absl::IsAborted(state) ? SandboxInfo::State::kEnded : SandboxInfo::State::kStarting;
  info.detail = std::string(state.message());
  return info;
}

static absl::Status StateOfSandboxPod(const corev1::Pod& pod) {
  const std::string& name = pod.metadata().name();
  if (!pod.metadata().labels().contains(kSandboxLabel) || pod.spec().containers().empty()) {
    return absl::InvalidArgumentError(absl::StrCat("pod ", name, " is not a sandbox"));
  }
  const auto ended = [&](const std::string& why) {
    return SandboxEnded(absl::StrCat("sandbox ", name, " has ended: ", why));
  };
  if (pod.metadata().has_deletion_timestamp()) return ended("its pod was deleted");
  if (HasStoppedGate(pod)) {
    return AbortedBecause("SandboxStopped",
                          absl::StrCat("sandbox ", name, " is stopped: resume it"));
  }
  const corev1::PodStatus& status = pod.status();
  const bool is_over = status.phase() == "Failed" || status.phase() == "Succeeded";
  if (is_over && !status.reason().empty()) return ended(status.reason() + ": " + status.message());
  const corev1::ContainerStatus* container = api::FindContainerStatus(pod, kSandboxContainer);
  if (container != nullptr && container->state().has_terminated()) {
    return ended(WhyContainerEnded(pod, container->state().terminated()));
  }
  if (is_over) return ended("its pod has the phase " + status.phase());
  if (container != nullptr && container->restart_count() > 0) {
    return ended("its container was restarted, and has lost its files");
  }
  if (container != nullptr && container->state().has_running()) return absl::OkStatus();
  const std::string reason = container == nullptr ? "" : container->state().waiting().reason();
  const std::string text =
      absl::StrCat("sandbox ", name, " has not started: ", WhatSandboxAwaits(pod, container));
  // The node tries again, and the server that has the image may be restarting.
  if (absl::StrContains(text, "cannot copy the image from the server")) {
    return absl::UnavailableError(text);
  }
  for (const char* final : {"ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull"}) {
    if (reason == final) return absl::NotFoundError(text);
  }
  for (const char* final : {"InvalidImageName", "CreateContainerConfigError"}) {
    if (reason == final) return absl::InvalidArgumentError(text);
  }
  return absl::UnavailableError(text);
}

absl::Status StateOfSandbox(const corev1::Pod& pod) {
  absl::Status state = StateOfSandboxPod(pod);
  if (state.ok() || absl::IsUnavailable(state) || HasStoppedGate(pod) ||
      UnrestoredBlobOf(pod).empty()) {
    return state;
  }
  // The pod has the only copy of the files, so it must not look like the record of an ended one.
  return AbortedBecause("SandboxStopped",
                        absl::StrCat("cannot resume sandbox ", pod.metadata().name(),
                                     ", which stays stopped: ", state.message()));
}

}  // namespace skiff::sdk
