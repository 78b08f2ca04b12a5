#include "node/containers/run_outputs.h"

#include <atomic>
#include <memory>

#include "absl/strings/str_cat.h"
#include "api/containers.h"
#include "base/status.h"
#include "blobs/node_cache.h"
#include "client/run_data.h"
#include "client/run_protocol.h"
#include "node/containers/run_files.h"
#include "node/containers/run_results.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kOutputRetry = absl::Seconds(2);
// A deleted pod waits for this many tries, so that a full disk does not keep it for ever.
constexpr int kOutputTriesOfDeletedPod = 5;
// The same for a log, which does not fail its pod.
constexpr int kLogTries = 2;

bool HasRunOutputs(const metav1::ObjectMeta& pod) {
  return pod.annotations().contains(client::kRunOutputsAnnotation);
}

bool IsDeleted(const PodRecord& pod) {
  return pod.object == nullptr || pod.gone || pod.object->meta().has_deletion_timestamp();
}

// Collects the results of one pod, and creates their Secrets one after another.
class OutputUpload : public std::enable_shared_from_this<OutputUpload> {
 public:
  OutputUpload(const NodeContext& node, const std::string& uid, const PodRecord& pod)
      : node_(node), alive_(node.alive), uid_(uid) {
    const PodPlaces places = node.workers.PlacesOf(uid, pod);
    const std::string& name = pod.object->As<corev1::Pod>().spec().containers(0).name();
    source_.pod = pod.object;
    source_.container = *FindContainer(pod.state, name);
    source_.files_dir = RunFilesDir(places);
    source_.log_path =
        absl::StrCat(places.log_dir, "/", name, "/", source_.container.attempt, ".log");
    if (node.options.blob_cache != nullptr) source_.store = node.options.blob_cache->store();
    source_.heartbeat = [this] {
      if (abandoned_) return absl::CancelledError("the pod was deleted");
      return node_.running ? absl::OkStatus() : absl::CancelledError("the node is stopping");
    };
  }

  // Ends a transfer that goes on for long after the pod was deleted.
  void WatchDeletion(int checks_while_deleted) {
    node_.loop->PostAfter(kOutputRetry, [weak = weak_from_this(), checks_while_deleted] {
      const auto self = weak.lock();
      const PodRecordPtr pod = self == nullptr ? nullptr : self->Pod();
      if (pod == nullptr) return;
      const int checks = checks_while_deleted + (IsDeleted(*pod) ? 1 : 0);
      self->abandoned_ = checks > kOutputTriesOfDeletedPod;
      if (!self->abandoned_) self->WatchDeletion(checks);
    });
  }

  void Collect() {
    const auto self = shared_from_this();
    node_.workers.RunAction(
        uid_, [self] { return self->ReadResults(); },
        [self](const absl::Status& status) { self->OnStep(status); }, /*tears_down=*/true);
  }

 private:
  absl::Status ReadResults() {
    if (client::JobOwnerOf(source_.pod->meta()) == nullptr) {
      return absl::InvalidArgumentError("the pod belongs to no Job");
    }
    results_ = {};
    SKIFF_ASSIGN_OR_RETURN(RunResults results, CollectRunResults(source_));
    const bool log_may_succeed = absl::IsUnavailable(results.log) || absl::IsAborted(results.log);
    if (absl::IsCancelled(results.log) || (log_may_succeed && ++log_failures_ < kLogTries)) {
      results.leases->ReleaseAll();
      return results.log;
    }
    SKIFF_RETURN_IF_ERROR(results.leases->Check());
    results_ = std::move(results);
    return absl::OkStatus();
  }

  std::unique_ptr<corev1::Secret> NextSecret() const {
    const metav1::ObjectMeta& pod = source_.pod->meta();
    const metav1::OwnerReference& job = *client::JobOwnerOf(pod);
    auto secret = std::make_unique<corev1::Secret>();
    metav1::ObjectMeta* meta = secret->mutable_metadata();
    meta->set_name(client::RunOutputName(uid_, static_cast<int>(stored_)));
    meta->set_namespace_(pod.namespace_());
    (*meta->mutable_labels())[client::kRunOutputOfLabel] = job.uid();
    auto& annotations = *meta->mutable_annotations();
    annotations[client::kRunPodAnnotation] = pod.name();
    annotations[client::kRunPartsAnnotation] = absl::StrCat(results_.secrets.size());
    annotations[client::kRunEndedAnnotation] =
        absl::StrCat(absl::ToUnixNanos(source_.container.finished_at));
    metav1::OwnerReference* owner = meta->add_owner_references();
    *owner = job;
    owner->clear_controller();
    owner->clear_block_owner_deletion();
    secret->set_type(client::kRunOutputType);
    secret->set_immutable(true);
    secret->mutable_data()->insert(results_.secrets[stored_].begin(),
                                   results_.secrets[stored_].end());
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

  bool IsFinal(const PodRecord& pod, const absl::Status& status) const {
    const bool is_outage = absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
    return absl::IsPermissionDenied(status) || absl::IsInvalidArgument(status) ||
           absl::IsNotFound(status) || abandoned_ ||
           (IsDeleted(pod) && failures_ >= kOutputTriesOfDeletedPod) ||
           (!HasRunOutputs(source_.pod->meta()) && !is_outage && failures_ >= kLogTries);
  }

  void OnStep(const absl::Status& status) {
    const PodRecordPtr pod = Pod();
    if (pod == nullptr) return;
    pod->busy = true;
    if (status.ok()) return stored_ < results_.secrets.size() ? StoreNext() : Finish(*pod, status);
    if (IsFinal(*pod, status)) return Finish(*pod, status);
    if (failures_++ == 0 && pod->object != nullptr) {
      node_.RecordEvent(*pod, "Warning", "FailedToStoreOutputs",
                        absl::StrCat("Cannot store the outputs yet: ", status.message()));
    }
    pod->paused = true;
    node_.loop->PostAfter(kOutputRetry, [self = shared_from_this()] { self->Retry(); });
  }

  void Retry() {
    const PodRecordPtr pod = Pod();
    if (pod == nullptr) return;
    pod->paused = false;
    if (results_.secrets.empty()) return Collect();
    const auto self = shared_from_this();
    node_.workers.RunAction(
        uid_,
        [self] {
          const absl::Status leased = self->results_.leases->Check();
          return absl::IsAborted(leased) ? self->ReadResults() : leased;
        },
        [self](const absl::Status& status) { self->OnStep(status); }, /*tears_down=*/true);
  }

  bool HoldsLeases() const {
    return results_.secrets.empty() || results_.secrets[0].contains(client::kLogBlobKey) ||
           results_.secrets[0].contains(client::kOutputsBlobKey);
  }

  void Finish(PodRecord& pod, const absl::Status& status) {
    const absl::Status& outputs = status.ok() ? results_.outputs : status;
    const absl::Status& log = status.ok() ? results_.log : status;
    pod.memory.outputs_done = true;
    if (HasRunOutputs(source_.pod->meta()))
      pod.memory.output_error = std::string(outputs.message());
    if (!log.ok() && pod.memory.output_error.empty() && !IsDeleted(pod)) {
      node_.RecordEvent(pod, "Warning", "FailedToStoreLog",
                        absl::StrCat("The log will be deleted with the pod: ", log.message()));
    }
    if (!pod.dirty && !HoldsLeases()) {
      pod.busy = false;
      return node_.workers.Sync(uid_);
    }
    // The action also reads the pod's state again, and syncs the pod.
    node_.workers.RunAction(
        uid_,
        [self = shared_from_this()] {
          if (self->results_.leases != nullptr) self->results_.leases->ReleaseAll();
          return absl::OkStatus();
        },
        [](const absl::Status&) {});
  }

  const NodeContext& node_;
  const std::shared_ptr<bool> alive_;
  const std::string uid_;
  ResultSource source_;
  RunResults results_;
  size_t stored_ = 0;
  int failures_ = 0;
  int log_failures_ = 0;
  std::atomic<bool> abandoned_ = false;
};

}  // namespace

bool AwaitsRunOutputs(const PodRecord& pod) {
  if (pod.memory.outputs_done || pod.object == nullptr || pod.gone || pod.removed ||
      !client::IsRunPod(pod.object->meta()) ||
      (!HasRunOutputs(pod.object->meta()) &&
       !pod.object->meta().annotations().contains(client::kRunDataAnnotation))) {
    return false;
  }
  const auto& typed = pod.object->As<corev1::Pod>();
  const runtime::ContainerState* main = FindContainer(pod.state, typed.spec().containers(0).name());
  return main != nullptr && main->phase == runtime::ContainerPhase::kExited && !IsTerminal(typed) &&
         pod.runtime->HasShims();
}

bool MustReportRunStart(const PodRecord& pod) {
  if (pod.object->meta().has_deletion_timestamp() || !HasRunOutputs(pod.object->meta())) {
    return false;
  }
  const auto& typed = pod.object->As<corev1::Pod>();
  const auto* status = api::FindContainerStatus(typed, typed.spec().containers(0).name());
  return status == nullptr || status->container_id().empty();
}

void StoreRunOutputs(const NodeContext& node, const std::string& uid) {
  const auto upload = std::make_shared<OutputUpload>(node, uid, *node.Find(uid));
  upload->WatchDeletion(0);
  upload->Collect();
}

}  // namespace skiff::node
