#include "images/command_pod.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <memory>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "images/image_step_pod.h"
#include "sdk/egress/egress_options.h"

namespace skiff::images {
namespace {

constexpr int kAbandonedPodTries = 30;

// Has an empty file for each running step. The private clusters of the command line reach the same
// store by other paths, and so have other directories.
std::string RunningStepsDirectory(const runtime::ImageStore& store) {
  return absl::StrCat(store.dir(), "/", StepPodName(store, "running"));
}

class CommandPod {
 public:
  CommandPod(const ImageTask& task, const CommandPodRequest& request)
      : task_(task),
        request_(request),
        name_(StepPodName(*task.store(), request.name_space + request.step.key)),
        pod_(NewStepPod(name_, request.step.image, {request.step.words, request.step.env})),
        container_(pod_->mutable_spec()->mutable_containers(0)) {}

  absl::StatusOr<std::string> Run(const runtime::Staging& staging,
                                  const runtime::EntryFilter& filter) {
    SKIFF_RETURN_IF_ERROR(ApplySettings());
    for (const CommandMount& mount : request_.step.mounts) SKIFF_RETURN_IF_ERROR(AddMount(mount));
    const bool has_secrets = !secret_->data().empty();
    const std::string directory = RunningStepsDirectory(*task_.store());
    const std::string record = absl::StrCat(directory, "/", request_.name_space, ".", name_);
    mkdir(directory.c_str(), 0700);
    if (mknod(record.c_str(), S_IFREG | 0600, 0) != 0 && errno != EEXIST) {
      return ErrnoStatus(errno, record);
    }
    const absl::Cleanup remove = [&] {
      if (has_secrets) DeleteSecret();
      unlink(record.c_str());
    };
    if (has_secrets) SKIFF_RETURN_IF_ERROR(CreateSecret());
    return RunStepPod(task_, request_.name_space, std::move(pod_), "the command",
                      [&](const corev1::Pod& pod) {
                        return ExportContainerChanges(task_, pod, kStepContainer, staging, filter);
                      });
  }

 private:
  absl::Status ApplySettings() {
    const Dockerfile& settings = request_.settings;
    corev1::PodSpec* const spec = pod_->mutable_spec();
    container_->set_working_dir(request_.step.working_dir);
    container_->mutable_security_context()->set_run_as_user(request_.step.uid);
    container_->mutable_security_context()->set_run_as_group(request_.step.gid);
    pod_->mutable_metadata()->mutable_labels()->insert(settings.pod_labels.begin(),
                                                       settings.pod_labels.end());
    for (const auto& [name, address] : settings.hosts) {
      corev1::HostAlias* const alias = spec->add_host_aliases();
      alias->set_ip(address);
      alias->add_hostnames(name);
    }
    if (settings.memory_bytes > 0) {
      (*container_->mutable_resources()->mutable_limits())["memory"].set_string(
          absl::StrCat(settings.memory_bytes));
    }
    if (settings.shm_bytes > 0) {
      SKIFF_RETURN_IF_ERROR(AddMount({.kind = CommandMount::Kind::kMemory,
                                      .target = "/dev/shm",
                                      .size_bytes = settings.shm_bytes}));
    }
    if (request_.step.network == "host") spec->set_host_network(true);
    if (request_.step.network != "none") return absl::OkStatus();
    return sdk::ApplyEgress(Egress::None(), pod_->mutable_metadata(), spec);
  }

  absl::Status AddMount(const CommandMount& mount) {
    const std::string name = absl::StrCat("mount-", mounts_++);
    if (mount.kind == CommandMount::Kind::kSecret) (*secret_->mutable_data())[name] = mount.source;
    if (!mount.variable.empty()) {
      corev1::EnvVar* const variable = container_->add_env();
      variable->set_name(mount.variable);
      auto* const key = variable->mutable_value_from()->mutable_secret_key_ref();
      key->mutable_local_object_reference()->set_name(name_);
      key->set_key(name);
    }
    if (mount.target.empty()) return absl::OkStatus();
    corev1::VolumeMount* const mounted = container_->add_volume_mounts();
    mounted->set_name(name);
    mounted->set_mount_path(mount.target);
    mounted->set_sub_path(mount.kind == CommandMount::Kind::kSecret ? name : mount.sub_path);
    mounted->set_read_only(mount.read_only);
    corev1::Volume* const volume = pod_->mutable_spec()->add_volumes();
    volume->set_name(name);
    corev1::VolumeSource* const source = volume->mutable_volume_source();
    switch (mount.kind) {
      case CommandMount::Kind::kImage:
        source->mutable_image()->set_reference(mount.source);
        break;
      case CommandMount::Kind::kCache:
        return AddCache(mount.source, source);
      case CommandMount::Kind::kSecret:
        source->mutable_secret()->set_secret_name(name_);
        source->mutable_secret()->set_default_mode(mount.mode);
        break;
      case CommandMount::Kind::kMemory:
        source->mutable_empty_dir()->set_medium("Memory");
        if (mount.size_bytes == 0) break;
        source->mutable_empty_dir()->mutable_size_limit()->set_string(
            absl::StrCat(mount.size_bytes));
        break;
    }
    return absl::OkStatus();
  }

  absl::Status AddCache(const std::string& name, corev1::VolumeSource* source) const {
    if (!request_.cache_dir.empty()) {
      const std::string directory = absl::StrCat(request_.cache_dir, "/", name);
      mkdir(request_.cache_dir.c_str(), 0700);
      // As a claim's directory, it is writable for every user of the container.
      if (mkdir(directory.c_str(), 0777) == 0 ? chmod(directory.c_str(), 0777) != 0
                                              : errno != EEXIST) {
        return ErrnoStatus(errno, directory);
      }
      source->mutable_host_path()->set_path(directory);
      return absl::OkStatus();
    }
    source->mutable_persistent_volume_claim()->set_claim_name(name);
    const std::string claim = absl::StrFormat(
        R"({"apiVersion": "v1", "kind": "PersistentVolumeClaim",
            "metadata": {"name": "%s", "labels": {"%s": "true"}},
            "spec": {"accessModes": ["ReadWriteOnce"],
                     "resources": {"requests": {"storage": "10Gi"}}}})",
        name, kImageBuildLabel);
    const absl::Status created = task_.objects->Create(claim, request_.name_space).status();
    return absl::IsAlreadyExists(created) ? absl::OkStatus() : created;
  }

  // A Secret of that name is what a killed process has left.
  absl::Status CreateSecret() {
    secret_->mutable_metadata()->set_name(name_);
    (*secret_->mutable_metadata()->mutable_labels())[kImageBuildLabel] = "true";
    const std::string manifest = *api::Object::Make(std::move(secret_))->Json();
    const absl::Status created = task_.objects->Create(manifest, request_.name_space).status();
    if (!absl::IsAlreadyExists(created)) return created;
    DeleteSecret();
    return task_.objects->Create(manifest, request_.name_space).status();
  }

  void DeleteSecret() const {
    const absl::Status deleted = task_.objects->Delete({"secrets", request_.name_space, name_}, 0);
    if (deleted.ok() || absl::IsNotFound(deleted)) return;
    task_.progress(absl::StrCat("cannot delete Secret ", name_, ": ", deleted.message(), "\n"));
  }

  const ImageTask& task_;
  const CommandPodRequest& request_;
  const std::string name_;  // Of the pod and of its Secret.
  std::unique_ptr<corev1::Pod> pod_;
  corev1::Container* const container_;
  std::unique_ptr<corev1::Secret> secret_ = std::make_unique<corev1::Secret>();
  int mounts_ = 0;
};

}  // namespace

absl::StatusOr<std::string> RunCommandInPod(const ImageTask& task, const CommandPodRequest& request,
                                            const runtime::Staging& staging,
                                            const runtime::EntryFilter& filter) {
  return CommandPod(task, request).Run(staging, filter);
}

std::vector<std::string> AbandonedCommandPods(const runtime::ImageStore& store) {
  std::vector<std::string> steps;
  std::error_code error;
  for (std::filesystem::directory_iterator it(RunningStepsDirectory(store), error), end;
       !error && it != end; it.increment(error)) {
    steps.push_back(it->path().filename());
  }
  return steps;
}

void DeleteAbandonedCommandPods(const ImageTask& task, const std::vector<std::string>& steps) {
  for (const std::string& step : steps) {
    const std::pair<std::string, std::string> names = absl::StrSplit(step, '.');
    const auto is_gone = [&](const char* kind) {
      const absl::Status deleted = task.objects->Delete({kind, names.first, names.second}, 0);
      return deleted.ok() || absl::IsNotFound(deleted);
    };
    // The control plane may have no leader yet.
    for (int tries = 1; !is_gone("secrets") || !is_gone("pods"); ++tries) {
      if (tries == kAbandonedPodTries || !task.cancellation->Sleep(absl::Seconds(2))) return;
    }
    unlink(absl::StrCat(RunningStepsDirectory(*task.store()), "/", step).c_str());
  }
}

}  // namespace skiff::images
