#include "sdk/jobs/run_plan.h"

#include <map>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/codec.h"
#include "api/container_annotations.h"
#include "api/json_value.h"
#include "api/pod_isolation.h"
#include "base/rng.h"
#include "base/status.h"
#include "base/x509.h"
#include "client/job_queue.h"
#include "client/run_protocol.h"
#include "sdk/egress/egress_options.h"
#include "sdk/jobs/job_manifest.h"

namespace skiff::sdk {
namespace {

constexpr char kDefaultRunDir[] = "/work";
constexpr size_t kMaxRunPathBytes = 1024;
constexpr size_t kMaxRunOutputs = 100;
constexpr size_t kMaxInputNameBytes = 1 << 20;  // Of all paths together.
constexpr size_t kMaxSecretBytes = 1 << 20;
constexpr size_t kMaxDataInputs = 256;  // Their annotation must fit an object.

size_t InputLimitOf(RunTarget target) {
  return target == RunTarget::kKubernetes ? kMaxSecretBytes : client::kMaxRunBytes;
}

bool IsInDirectory(const std::string& path, absl::string_view dir) {
  return absl::StartsWith(path + "/", absl::StrCat(absl::StripSuffix(dir, "/"), "/"));
}

absl::Status CheckRunNumbers(const RunOptions& options) {
  for (const auto& [name, value] :
       {std::pair("gpus", options.gpus), std::pair("retries", options.retries),
        std::pair("pids", options.pids)}) {
    if (value < 0) return BadRun(name, " is ", value, "; it must not be negative");
  }
  for (const auto& [name, value] :
       {std::pair("run_timeout", options.run_timeout), std::pair("ttl", options.ttl)}) {
    if (value > absl::ZeroDuration()) continue;
    return BadRun(name, " is ", absl::FormatDuration(value), "; it must be above 0");
  }
  if (options.queue.empty() && (options.priority != 0 || !options.queue_user.empty())) {
    return BadRun("priority and queue_user need a queue");
  }
  if (!options.workdir.empty() && options.workdir.front() != '/') {
    return BadRun("workdir ", api::JsonString(options.workdir), " is not an absolute path");
  }
  return absl::OkStatus();
}

absl::Status CheckRunTarget(const RunOptions& options, RunTarget target) {
  const bool isolated = EffectiveEgress(options.network, options.egress).mode != Egress::Mode::kAll;
  if (options.image.empty() && target != RunTarget::kSimulated &&
      (isolated || options.user_namespace)) {
    return BadRun("a program of the node has the node's network and users; to isolate it, give an ",
                  "image");
  }
  if (target != RunTarget::kKubernetes) return absl::OkStatus();
  for (const auto& [name, wanted] :
       {std::pair("stdin", options.stdin_data || options.stdin_input),
        std::pair("outputs", !options.outputs.empty()), std::pair("network", isolated),
        std::pair("pids", options.pids > 0), std::pair("strict", options.strict),
        std::pair("queue", !options.queue.empty())}) {
    if (!wanted) continue;
    return absl::UnimplementedError(
        absl::StrCat("cannot run a Job: the option ", name,
                     " needs a current Skiff, and this cluster would ignore it"));
  }
  return absl::OkStatus();
}

absl::Status SetRunVolumeSource(absl::string_view text, corev1::VolumeSource* source) {
  if (absl::StartsWith(text, "/")) {
    source->mutable_host_path()->set_path(std::string(text));
  } else if (absl::ConsumePrefix(&text, "claim:")) {
    source->mutable_persistent_volume_claim()->set_claim_name(std::string(text));
  } else if (absl::ConsumePrefix(&text, "secret:")) {
    source->mutable_secret()->set_secret_name(std::string(text));
  } else if (absl::ConsumePrefix(&text, "configmap:")) {
    source->mutable_config_map()->mutable_local_object_reference()->set_name(std::string(text));
  } else {
    return BadRun("the volume ", api::JsonString(text), " is not claim:NAME, secret:NAME, ",
                  "configmap:NAME or an absolute path of the node");
  }
  return absl::OkStatus();
}

// Returns the source of a new volume that is mounted at `path`.
corev1::VolumeSource* AddMountedVolume(const std::string& path, bool read_only,
                                       corev1::PodSpec* pod) {
  corev1::Volume* volume = pod->add_volumes();
  volume->set_name(absl::StrCat("volume-", pod->volumes_size()));
  corev1::VolumeMount* mount = pod->mutable_containers(0)->add_volume_mounts();
  mount->set_name(volume->name());
  mount->set_mount_path(path);
  if (read_only) mount->set_read_only(true);
  return volume->mutable_volume_source();
}

class RunPlanner {
 public:
  RunPlanner(const RunOptions& options, RunTarget target, const PlannedInputs& inputs)
      : options_(options), target_(target), inputs_(inputs) {}

  absl::StatusOr<RunPlan> Plan() {
    SKIFF_RETURN_IF_ERROR(CheckRunNumbers(options_));
    SKIFF_RETURN_IF_ERROR(CheckRunTarget(options_, target_));
    SKIFF_ASSIGN_OR_RETURN(const std::string base,
                           ManifestOfRun(options_, target_ == RunTarget::kSimulated));
    SKIFF_RETURN_IF_ERROR(Annotate(api::DecodeJson(base, &job_), "cannot run a Job"));
    if (!options_.workdir.empty()) Main().set_working_dir(options_.workdir);
    SetJobOptions();
    SetLimits();
    SKIFF_RETURN_IF_ERROR(SetNetwork());
    SKIFF_RETURN_IF_ERROR(SetUser());
    SKIFF_RETURN_IF_ERROR(AddRunVolumes(options_.volumes, &Pod()));
    SKIFF_RETURN_IF_ERROR(AddOutputs());
    SKIFF_RETURN_IF_ERROR(AddInputs());
    SetStart();
    api::EncodeJson(job_, {.kind = "Job", .api_version = "batch/v1"}, &plan_.job);
    return std::move(plan_);
  }

 private:
  struct TakenPath {
    std::string given;
    bool may_be_directory;
  };

  corev1::PodTemplateSpec& Template() { return *job_.mutable_spec()->mutable_template_(); }
  corev1::PodSpec& Pod() { return *Template().mutable_spec(); }
  corev1::Container& Main() { return *Pod().mutable_containers(0); }
  void AnnotatePod(const char* key, const std::string& value) {
    (*Template().mutable_metadata()->mutable_annotations())[key] = value;
  }
  void AnnotateJob(const char* key, const std::string& value) {
    (*job_.mutable_metadata()->mutable_annotations())[key] = value;
  }
  static int32_t WholeSeconds(absl::Duration time) {
    return static_cast<int32_t>(absl::ToInt64Seconds(absl::Ceil(time, absl::Seconds(1))));
  }

  void SetJobOptions() {
    AnnotatePod(client::kRunAnnotation, "true");
    for (const auto& [key, value] : options_.labels) {
      (*job_.mutable_metadata()->mutable_labels())[key] = value;
      (*Template().mutable_metadata()->mutable_labels())[key] = value;
    }
    job_.mutable_spec()->set_backoff_limit(options_.retries);
    if (options_.ttl < absl::Seconds(INT32_MAX)) {
      job_.mutable_spec()->set_ttl_seconds_after_finished(WholeSeconds(options_.ttl));
    }
    for (const std::string& name : options_.secrets) {
      Main().add_env_from()->mutable_secret_ref()->mutable_local_object_reference()->set_name(name);
    }
    for (const std::string& name : options_.pull_secrets) {
      Pod().add_image_pull_secrets()->set_name(name);
    }
  }

  void SetLimits() {
    auto& limits = *Main().mutable_resources()->mutable_limits();
    if (options_.gpus > 0) limits[options_.gpu_resource].set_string(absl::StrCat(options_.gpus));
    if (!options_.disk.empty()) limits["ephemeral-storage"].set_string(options_.disk);
    if (options_.pids > 0) AnnotatePod(api::kPidsLimitAnnotation, absl::StrCat(options_.pids));
    if (options_.strict) AnnotatePod(api::kStrictAnnotation, "true");
    if (options_.user_namespace) Pod().set_host_users(false);
    if (options_.run_timeout >= absl::Seconds(INT32_MAX)) return;
    if (target_ == RunTarget::kKubernetes) {
      Pod().set_active_deadline_seconds(WholeSeconds(options_.run_timeout));
    } else {
      AnnotatePod(client::kRunTimeoutAnnotation, absl::FormatDuration(options_.run_timeout));
    }
  }

  absl::Status SetNetwork() {
    const absl::Status applied = ApplyEgress(EffectiveEgress(options_.network, options_.egress),
                                             Template().mutable_metadata(), &Pod());
    return applied.ok() ? applied : BadRun(applied.message());
  }

  absl::Status SetUser() {
    if (options_.user.empty()) return absl::OkStatus();
    const std::vector<absl::string_view> ids = absl::StrSplit(options_.user, ':');
    int32_t uid = 0;
    int32_t gid = 0;
    if (ids.size() > 2 || !absl::SimpleAtoi(ids.front(), &uid) ||
        !absl::SimpleAtoi(ids.back(), &gid) || uid < 0 || gid < 0) {
      return BadRun("user ", api::JsonString(options_.user), " is not UID or UID:GID in numbers");
    }
    Main().mutable_security_context()->set_run_as_user(uid);
    Main().mutable_security_context()->set_run_as_group(gid);
    return absl::OkStatus();
  }

  std::string Absolute(const std::string& path) {
    if (path.starts_with('/')) return path;
    return absl::StrCat(absl::StripSuffix(Main().working_dir(), "/"), "/", path);
  }

  // Returns the clean path of an input or output. A relative one sets the working directory.
  absl::StatusOr<std::string> PlaceFile(absl::string_view what, const std::string& given) {
    SKIFF_ASSIGN_OR_RETURN(std::string path, CleanRunPath(what, given));
    if (Pod().runtime_class_name() == "process") {
      if (path.front() != '/' && options_.workdir.empty()) return path;
      return BadRun("without an image, ", what, " ", api::JsonString(given), " must be in the ",
                    "command's private directory: use a relative path and no workdir");
    }
    if (path.front() != '/' && Main().working_dir().empty()) Main().set_working_dir(kDefaultRunDir);
    std::vector<absl::string_view> mounts = {"/dev", "/proc", "/sys"};
    for (const auto& volume : options_.volumes) mounts.push_back(volume.first);
    for (const absl::string_view mount : mounts) {
      if (!IsInDirectory(Absolute(path), mount)) continue;
      return BadRun(what, " ", api::JsonString(given), " is in the mount at ", mount,
                    "; choose a path in the container's own file system");
    }
    return path;
  }

  absl::Status AddOutputs() {
    if (options_.outputs.empty()) return absl::OkStatus();
    if (options_.outputs.size() > kMaxRunOutputs) {
      return BadRun("there are more than ", kMaxRunOutputs, " outputs; name their directory");
    }
    api::JsonValue paths = api::JsonValue::Array();
    for (const std::string& given : options_.outputs) {
      SKIFF_ASSIGN_OR_RETURN(const std::string path, PlaceFile("the output", given));
      paths.items().push_back(api::JsonValue::String(path));
    }
    AnnotatePod(client::kRunOutputsAnnotation, paths.ToString());
    return absl::OkStatus();
  }

  absl::Status CheckInputSize() const {
    size_t bytes = inputs_.stdin_data ? inputs_.stdin_data->size() : 0;
    size_t name_bytes = 0;
    for (const auto& [path, content] : inputs_.files) {
      bytes += content.size();
      name_bytes += path.size();
    }
    for (const std::string& path : inputs_.packed_paths) name_bytes += path.size();
    if (bytes > InputLimitOf(target_)) return InputsTooLarge(target_);
    if (inputs_.files.size() + inputs_.packed_paths.size() > client::kMaxRunFiles ||
        name_bytes > kMaxInputNameBytes) {
      return BadRun("it has more than ", client::kMaxRunFiles, " input files, or 1 MiB of names");
    }
    if (inputs_.data.size() > kMaxDataInputs + (inputs_.packed_paths.empty() ? 0 : 1)) {
      return BadRun("it has more than ", kMaxDataInputs, " large files, directories, streams, ",
                    "uploads and Jobs' outputs as inputs; name their directory");
    }
    return absl::OkStatus();
  }

  // Returns the clean path of an input, and records it.
  absl::StatusOr<std::string> PlaceInput(const std::string& given, bool may_be_directory) {
    SKIFF_ASSIGN_OR_RETURN(std::string path, PlaceFile("the input", given));
    if (!may_be_directory && (path == "." || path.back() == '/')) {
      return BadRun("the input ", api::JsonString(given), " names a directory, not a file");
    }
    if (path.back() == '/') path.pop_back();
    const std::string key = Absolute(path == "." ? "" : path + "/");
    if (!taken_.emplace(key, TakenPath{given, may_be_directory}).second) {
      return BadRun("the input ", api::JsonString(given), " is given twice");
    }
    return path;
  }

  absl::Status CheckNoFileHasChildren() const {
    for (auto it = taken_.begin(); it != taken_.end() && std::next(it) != taken_.end(); ++it) {
      if (it->second.may_be_directory || !absl::StartsWith(std::next(it)->first, it->first))
        continue;
      return BadRun("the input ", api::JsonString(it->second.given),
                    " is both a file and a directory");
    }
    return absl::OkStatus();
  }

  absl::Status AddDataInputs() {
    std::multimap<std::string, client::DataInput> by_path;  // A directory precedes what is in it.
    for (client::DataInput input : inputs_.data) {
      if (!input.path.empty()) {
        SKIFF_ASSIGN_OR_RETURN(
            input.path, PlaceInput(input.path, input.kind == client::DataInput::Kind::kMember));
      }
      awaits_jobs_ = awaits_jobs_ || !input.job.empty();
      by_path.emplace(Absolute(input.path == "." ? "" : input.path), input);
    }
    for (const std::string& given : inputs_.packed_paths) {
      SKIFF_RETURN_IF_ERROR(PlaceInput(given, /*may_be_directory=*/false).status());
    }
    if (by_path.empty() && !inputs_.stores_results) return absl::OkStatus();
    std::vector<client::DataInput> sorted;
    sorted.reserve(by_path.size());
    for (const auto& [path, input] : by_path) sorted.push_back(input);
    AnnotatePod(client::kRunDataAnnotation, client::EncodeDataInputs(sorted));
    return absl::OkStatus();
  }

  absl::Status AddInputs() {
    SKIFF_RETURN_IF_ERROR(CheckInputSize());
    SKIFF_RETURN_IF_ERROR(AddDataInputs());
    std::vector<client::BundleEntry> entries;
    for (const auto& [given, content] : inputs_.files) {
      SKIFF_ASSIGN_OR_RETURN(const std::string path, PlaceInput(given, /*may_be_directory=*/false));
      entries.push_back({path, std::string(content), ""});
    }
    SKIFF_RETURN_IF_ERROR(CheckNoFileHasChildren());
    if (entries.empty() && !inputs_.stdin_data) return absl::OkStatus();
    if (target_ == RunTarget::kKubernetes) {
      MountInputs(entries);
      return absl::OkStatus();
    }
    if (inputs_.stdin_data) entries.push_back({"", std::string(*inputs_.stdin_data), ""});
    for (std::string& part : client::EncodeBundle(entries)) {
      const int number = static_cast<int>(plan_.secrets.size());
      AddSecret(client::RunInputName(kJobUidPlaceholder, number),
                {{client::kRunDataKey, std::move(part)}});
    }
    AnnotatePod(client::kRunInputsAnnotation, absl::StrCat(plan_.secrets.size()));
    return absl::OkStatus();
  }

  // Any kubelet can mount the keys of a Secret as read-only files.
  void MountInputs(const std::vector<client::BundleEntry>& entries) {
    if (options_.workdir.empty() && !Main().working_dir().empty()) {
      AddMountedVolume(kDefaultRunDir, /*read_only=*/false, &Pod())->mutable_empty_dir();
    }
    const std::string name = "run-input-" + Rng::FromSystem().Uuid();
    corev1::Volume* volume = Pod().add_volumes();
    volume->set_name("inputs");
    volume->mutable_volume_source()->mutable_secret()->set_secret_name(name);
    volume->mutable_volume_source()->mutable_secret()->set_default_mode(0755);
    std::map<std::string, std::string> data;
    for (const client::BundleEntry& entry : entries) {
      corev1::VolumeMount* mount = Main().add_volume_mounts();
      mount->set_name(volume->name());
      mount->set_mount_path(Absolute(entry.path));
      mount->set_sub_path(absl::StrCat("file-", data.size()));
      data[mount->sub_path()] = entry.content;
    }
    AddSecret(name, data);
  }

  void AddSecret(const std::string& name, const std::map<std::string, std::string>& data) {
    const auto format = [](std::string* out, const auto& entry) {
      absl::StrAppend(out, "\"", entry.first, "\":\"", absl::Base64Escape(entry.second), "\"");
    };
    plan_.secrets.push_back(
        absl::StrCat(R"({"apiVersion":"v1","kind":"Secret","metadata":{"name":")", name,
                     R"(","ownerReferences":[{"apiVersion":"batch/v1","kind":"Job","name":")",
                     kJobNamePlaceholder, R"(","uid":")", kJobUidPlaceholder,
                     R"("}]},"immutable":true,)", R"("type":")", client::kRunInputType,
                     R"(","data":{)", absl::StrJoin(data, ",", format), "}}"));
  }

  std::string RequestDigest() const {
    std::string request = options_.queue;
    api::EncodeJson(job_, {.kind = "Job", .api_version = "batch/v1"}, &request);
    for (const std::string& secret : plan_.secrets) request += Sha256Of(secret);
    return absl::BytesToHexString(Sha256Of(request));
  }

  // A Job joins its queue only with all of its inputs, so an upload holds no place there.
  void SetStart() {
    const bool queued = !options_.queue.empty() && !awaits_jobs_;
    if (awaits_jobs_) {
      (*job_.mutable_metadata()->mutable_labels())[client::kAwaitsJobsLabel] = "true";
      if (!options_.queue.empty()) AnnotateJob(client::kNextQueueAnnotation, options_.queue);
    }
    if (options_.priority != 0) {
      AnnotateJob(client::kQueuePriorityAnnotation, absl::StrCat(options_.priority));
    }
    if (!options_.queue_user.empty())
      AnnotateJob(client::kQueueUserAnnotation, options_.queue_user);
    if (queued || awaits_jobs_ || !plan_.secrets.empty()) job_.mutable_spec()->set_suspend(true);
    if (plan_.secrets.empty()) {
      if (queued)
        (*job_.mutable_metadata()->mutable_labels())[client::kQueueLabel] = options_.queue;
      return;
    }
    plan_.upload_id = options_.name.empty() ? "true" : RequestDigest();
    AnnotateJob(client::kRunUploadingAnnotation, plan_.upload_id);
    plan_.start_patch = absl::StrCat(
        R"({"metadata":{"annotations":{")", client::kRunUploadingAnnotation, R"(":null})",
        queued         ? absl::StrCat(R"(,"labels":{")", client::kQueueLabel,
                                      "\":", api::JsonString(options_.queue), "}}}")
        : awaits_jobs_ ? "}}"
                       : R"(},"spec":{"suspend":false}})");
  }

  const RunOptions& options_;
  const RunTarget target_;
  const PlannedInputs& inputs_;
  std::map<std::string, TakenPath> taken_;  // By absolute path, with a final slash.
  bool awaits_jobs_ = false;
  batchv1::Job job_;
  RunPlan plan_;
};

}  // namespace

absl::Status AddRunVolumes(const std::map<std::string, std::string>& volumes,
                           corev1::PodSpec* pod) {
  for (const auto& [path, text] : volumes) {
    if (!absl::StartsWith(path, "/")) {
      return BadRun("the mount point ", api::JsonString(path), " is not an absolute path");
    }
    absl::string_view source = text;
    const bool read_only = absl::ConsumeSuffix(&source, ":ro");
    SKIFF_RETURN_IF_ERROR(SetRunVolumeSource(source, AddMountedVolume(path, read_only, pod)));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> CleanRunPath(absl::string_view what, const std::string& path) {
  const std::string subject = absl::StrCat(what, " ", api::JsonString(path.substr(0, 200)));
  if (path.empty() || path.size() > kMaxRunPathBytes || path.find('\0') != std::string::npos) {
    return BadRun(subject, " must have 1 to 1024 bytes, none of them zero");
  }
  std::vector<absl::string_view> names;
  for (const absl::string_view name : absl::StrSplit(path, '/', absl::SkipEmpty())) {
    if (name == "..") return BadRun(subject, " must not contain \"..\"");
    if (name.size() > 255) return BadRun(subject, " has a name of more than 255 bytes");
    if (name != ".") names.push_back(name);
  }
  const bool absolute = path.front() == '/';
  if (names.empty() && absolute) return BadRun(subject, " is the root directory");
  if (names.empty()) return ".";
  return absl::StrCat(absolute ? "/" : "", absl::StrJoin(names, "/"),
                      path.back() == '/' ? "/" : "");
}

absl::Status InputsTooLarge(RunTarget target, absl::string_view why) {
  if (target == RunTarget::kKubernetes) {
    return BadRun("its input files and stdin exceed the limit of ", InputLimitOf(target) >> 20,
                  " MiB for a cluster that is not Skiff; put large data on a volume");
  }
  return BadRun("its input files and stdin exceed the limit of ", InputLimitOf(target) >> 20,
                " MiB",
                why.empty() ? "; put large data on a volume"
                            : absl::StrCat(" or ", client::kMaxRunFiles, " files, because ", why));
}

absl::StatusOr<RunPlan> PlanRun(const RunOptions& options, RunTarget target,
                                const PlannedInputs& inputs) {
  return RunPlanner(options, target, inputs).Plan();
}

absl::StatusOr<RunPlan> PlanRun(const RunOptions& options, RunTarget target) {
  return PlanRun(
      options, target,
      {.files = {options.files.begin(), options.files.end()}, .stdin_data = options.stdin_data});
}

}  // namespace skiff::sdk
