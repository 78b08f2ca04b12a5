#include "node/containers/run_files.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/containers.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "client/run_protocol.h"
#include "node/volumes/volume_files.h"
#include "node/volumes/volumes.h"
#include "runtime/linux/output_files.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kOutputRetry = absl::Seconds(2);
// A deleted pod waits for this many tries, so that a full disk does not keep it for ever.
constexpr int kOutputTriesOfDeletedPod = 5;

// No volume's name begins with a dot.
std::string RunFilesDir(const PodPlaces& places) { return places.volumes_dir + "/..run"; }

absl::StatusOr<std::vector<client::BundleEntry>> ReadRunInputs(const corev1::Pod& pod,
                                                               const References& references) {
  if (pod.metadata().annotations().count(client::kRunInputsAnnotation) == 0) {
    return std::vector<client::BundleEntry>();
  }
  std::string bundle;
  for (const std::string& name : client::RunInputNames(pod.metadata())) {
    const auto found = references.find("secrets/" + name);
    if (found == references.end() || found->second == nullptr) {
      return absl::NotFoundError(absl::StrCat("secret \"", name, "\" not found"));
    }
    const auto& data = found->second->As<corev1::Secret>().data();
    if (const auto part = data.find(client::kRunDataKey); part != data.end())
      bundle += part->second;
  }
  return client::DecodeBundle(bundle);
}

// The container's user reads these files through a descriptor; their parent directory is private.
absl::Status WriteStagedInputs(const std::vector<client::BundleEntry>& inputs,
                               runtime::ContainerFiles* files) {
  if ((mkdir(files->dir.c_str(), 0755) != 0 && errno != EEXIST) ||
      chmod(files->dir.c_str(), 0755) != 0) {
    return ErrnoStatus(errno, files->dir);
  }
  for (const client::BundleEntry& input : inputs) {
    const std::string path = input.path.empty()
                                 ? files->dir + "/stdin"
                                 : absl::StrCat(files->dir, "/", files->inputs.size());
    const UniqueFd fd(open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644));
    if (!fd.valid() || fchmod(fd.get(), 0644) != 0) return ErrnoStatus(errno, path);
    SKIFF_RETURN_IF_ERROR(WriteAll(fd.get(), input.content, path));
    if (input.path.empty()) {
      files->has_stdin = true;
    } else {
      files->inputs.push_back(input.path);
    }
  }
  return absl::OkStatus();
}

// Reads the outputs of one pod, and creates their Secrets one after another.
class OutputUpload : public std::enable_shared_from_this<OutputUpload> {
 public:
  OutputUpload(const NodeContext& node, const std::string& uid, const PodRecord& pod)
      : node_(node),
        alive_(node.alive),
        uid_(uid),
        object_(pod.object),
        dir_(RunFilesDir(node.workers.PlacesOf(uid, pod))),
        main_(
            *FindContainer(pod.state, pod.object->As<corev1::Pod>().spec().containers(0).name())) {}

  void Collect() {
    const auto self = shared_from_this();
    node_.workers.RunAction(
        uid_, [self] { return self->ReadParts(); },
        [self](const absl::Status& status) { self->OnStep(status); }, /*tears_down=*/true);
  }

 private:
  absl::StatusOr<std::vector<runtime::OutputFile>> ReadFiles(
      const std::vector<std::string>& paths) const {
    if (main_.stop_cause == runtime::StopCause::kUnrecorded ||
        main_.stop_cause == runtime::StopCause::kHostShutdown) {
      std::vector<runtime::OutputFile> lost;
      for (const std::string& path : paths) {
        lost.push_back({std::string(absl::StripSuffix(path, "/")), "",
                        "the command was interrupted when its node stopped"});
      }
      return lost;
    }
    if (main_.reason != "StartError") SKIFF_RETURN_IF_ERROR(runtime::CheckOutputsSurvived(dir_));
    return runtime::ReadOutputs(dir_, paths, client::kMaxRunBytes, client::kMaxRunFiles);
  }

  absl::Status ReadParts() {
    if (client::JobOwnerOf(object_->meta()) == nullptr) {
      return absl::InvalidArgumentError("the pod belongs to no Job");
    }
    SKIFF_ASSIGN_OR_RETURN(const auto paths, client::RunOutputPaths(object_->meta()));
    SKIFF_ASSIGN_OR_RETURN(auto files, ReadFiles(paths));
    std::vector<client::BundleEntry> entries;
    entries.reserve(files.size());
    for (runtime::OutputFile& file : files) {
      entries.push_back({std::move(file.path), std::move(file.content), std::move(file.error)});
    }
    parts_ = client::EncodeBundle(entries);
    return absl::OkStatus();
  }

  std::unique_ptr<corev1::Secret> NextSecret() const {
    const metav1::OwnerReference& job = *client::JobOwnerOf(object_->meta());
    auto secret = std::make_unique<corev1::Secret>();
    metav1::ObjectMeta* meta = secret->mutable_metadata();
    meta->set_name(client::RunOutputName(uid_, static_cast<int>(stored_)));
    meta->set_namespace_(object_->meta().namespace_());
    (*meta->mutable_labels())[client::kRunOutputOfLabel] = job.uid();
    auto& annotations = *meta->mutable_annotations();
    annotations[client::kRunPodAnnotation] = object_->meta().name();
    annotations[client::kRunPartsAnnotation] = absl::StrCat(parts_.size());
    annotations[client::kRunEndedAnnotation] = absl::StrCat(absl::ToUnixNanos(main_.finished_at));
    metav1::OwnerReference* owner = meta->add_owner_references();
    *owner = job;
    owner->clear_controller();
    owner->clear_block_owner_deletion();
    secret->set_type(client::kRunOutputType);
    secret->set_immutable(true);
    (*secret->mutable_data())[client::kRunDataKey] = parts_[stored_];
    return secret;
  }

  void StoreNext() {
    std::vector<client::Write> writes;
    writes.push_back(client::Write::Create(NextSecret()));
    node_.client->Commit(client::By("kubelet", std::move(writes)), node_.loop,
                         [self = shared_from_this()](absl::StatusOr<client::WriteResult> result) {
                           const bool stored =
                               result.ok() || absl::IsAlreadyExists(result.status());
                           if (stored) ++self->stored_;
                           self->OnStep(stored ? absl::OkStatus() : result.status());
                         });
  }

  // Null if the node has stopped or has dropped the pod.
  PodRecordPtr Pod() const { return *alive_ && node_.running ? node_.Find(uid_) : nullptr; }

  void OnStep(const absl::Status& status) {
    const PodRecordPtr pod = Pod();
    if (pod == nullptr) return;
    pod->busy = true;
    if (status.ok()) return stored_ < parts_.size() ? StoreNext() : Finish(*pod, status);
    const bool deleted = pod->object == nullptr || pod->object->meta().has_deletion_timestamp();
    if (absl::IsPermissionDenied(status) || absl::IsInvalidArgument(status) ||
        absl::IsNotFound(status) || (deleted && failures_ >= kOutputTriesOfDeletedPod)) {
      return Finish(*pod, status);
    }
    if (failures_++ == 0 && pod->object != nullptr) {
      node_.RecordEvent(*pod, "Warning", "FailedToStoreOutputs",
                        absl::StrCat("Cannot store the outputs yet: ", status.message()));
    }
    pod->paused = true;
    node_.loop->PostAfter(kOutputRetry, [self = shared_from_this()] {
      const PodRecordPtr waiting = self->Pod();
      if (waiting == nullptr) return;
      waiting->paused = false;
      self->parts_.empty() ? self->Collect() : self->StoreNext();
    });
  }

  void Finish(PodRecord& pod, const absl::Status& status) {
    pod.memory.outputs_done = true;
    pod.memory.output_error = std::string(status.message());
    // An empty action reads the pod's state again, and syncs the pod.
    node_.workers.RunAction(
        uid_, [] { return absl::OkStatus(); }, [](const absl::Status&) {});
  }

  const NodeContext& node_;
  const std::shared_ptr<bool> alive_;
  const std::string uid_;
  const api::ObjectPtr object_;
  const std::string dir_;
  const runtime::ContainerState main_;
  std::vector<std::string> parts_;
  size_t stored_ = 0;
  int failures_ = 0;
};

}  // namespace

std::vector<std::string> WithRunInputs(const corev1::Pod& pod,
                                       std::vector<std::string> references) {
  for (const std::string& name : client::RunInputNames(pod.metadata())) {
    references.push_back("secrets/" + name);
  }
  return references;
}

absl::Status StageRunFiles(const corev1::Pod& pod, const PodPlaces& places,
                           const References& references, runtime::ContainerSpec* spec) {
  if (!client::IsRunPod(pod.metadata()) || places.volumes_dir.empty() ||
      spec->name != pod.spec().containers(0).name()) {
    return absl::OkStatus();
  }
  const auto inputs = ReadRunInputs(pod, references);
  const auto outputs = client::RunOutputPaths(pod.metadata());
  if (!inputs.ok() || !outputs.ok()) {
    return absl::FailedPreconditionError(
        absl::StrCat("cannot prepare the files of the container: ",
                     (inputs.ok() ? outputs.status() : inputs.status()).message()));
  }
  // A working directory that the image lacks is created for the container's user, as inputs are.
  const bool has_files = !inputs->empty() || !outputs->empty();
  if (!has_files && (spec->working_dir.empty() || places.on_host)) return absl::OkStatus();
  if (places.files_dir.empty()) {
    return has_files ? absl::FailedPreconditionError(
                           "only the runtimes linux and process support inputs and outputs")
                     : absl::OkStatus();
  }
  spec->files.dir = RunFilesDir(places);
  spec->files.outputs = *outputs;
  absl::Status written = MakeVolumesDir(places.volumes_dir);
  if (written.ok()) written = WriteStagedInputs(*inputs, &spec->files);
  if (written.ok()) return written;
  return absl::UnavailableError(absl::StrCat("cannot stage the inputs: ", written.message()));
}

bool AwaitsRunOutputs(const PodRecord& pod) {
  if (pod.memory.outputs_done || pod.object == nullptr || pod.gone || pod.removed ||
      !client::IsRunPod(pod.object->meta()) ||
      pod.object->meta().annotations().count(client::kRunOutputsAnnotation) == 0) {
    return false;
  }
  const auto& typed = pod.object->As<corev1::Pod>();
  const runtime::ContainerState* main = FindContainer(pod.state, typed.spec().containers(0).name());
  return main != nullptr && main->phase == runtime::ContainerPhase::kExited && !IsTerminal(typed) &&
         pod.runtime->HasShims();
}

bool MustReportRunStart(const PodRecord& pod) {
  if (pod.object->meta().has_deletion_timestamp()) return false;
  const auto& typed = pod.object->As<corev1::Pod>();
  const auto* status = api::FindContainerStatus(typed, typed.spec().containers(0).name());
  return status == nullptr || status->container_id().empty();
}

void StoreRunOutputs(const NodeContext& node, const std::string& uid) {
  std::make_shared<OutputUpload>(node, uid, *node.Find(uid))->Collect();
}

}  // namespace skiff::node
