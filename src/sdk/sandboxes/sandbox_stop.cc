#include "sdk/sandboxes/sandbox_stop.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "api/container_annotations.h"
#include "api/json_value.h"
#include "api/time.h"
#include "base/rng.h"
#include "base/sandbox_marks.h"
#include "base/status.h"
#include "client/run_data.h"
#include "http/client.h"
#include "sdk/files/uploads.h"
#include "sdk/pods/workload_pods.h"
#include "sdk/sandboxes/sandbox_control.h"
#include "sdk/sandboxes/stopped_pod.h"
#include "sdk/waits/cluster_access.h"
#include "sdk/waits/operation.h"

namespace skiff::sdk {
namespace {

// A random value on the old pod, by which each attempt to replace it changes its version.
constexpr char kStopAttemptAnnotation[] = "skiff.dev/stop-attempt";
constexpr int kMostStopAttempts = 50;
constexpr absl::Duration kLongestStopGap = absl::Seconds(2);
constexpr char kStopJournalPodKey[] = "pod";
constexpr absl::Duration kStopJournalTtl = absl::Hours(7 * 24);
// A ResourceQuota may count the deleted pod for a moment longer.
constexpr absl::Duration kLongestQuotaLag = absl::Seconds(10);

absl::StatusOr<corev1::Pod> ReadSandboxPod(Cluster& cluster, const ObjectRef& ref) {
  SKIFF_ASSIGN_OR_RETURN(const std::string json, cluster.Get(ref));
  corev1::Pod pod;
  SKIFF_RETURN_IF_ERROR(api::DecodeJson(json, &pod));
  return pod;
}

absl::StatusOr<ObjectRef> WriteStopJournal(Cluster& cluster, const corev1::Pod& old,
                                           const std::string& manifest, const std::string& blob) {
  corev1::Secret secret;
  metav1::ObjectMeta* meta = secret.mutable_metadata();
  meta->set_generate_name("stopping-sandbox-");
  (*meta->mutable_labels())[kStopJournalLabel] = old.metadata().uid();
  (*meta->mutable_annotations())[client::kExpiresAnnotation] =
      api::FormatTime(cluster.Now() + kStopJournalTtl);
  secret.set_type(client::kUploadType);
  (*secret.mutable_data())[client::kBlobKey] = blob;
  (*secret.mutable_data())[kStopJournalPodKey] = manifest;
  std::string json;
  api::EncodeJson(secret, {.kind = "Secret", .api_version = "v1"}, &json);
  const std::string& name_space = old.metadata().namespace_();
  SKIFF_ASSIGN_OR_RETURN(const std::string stored, cluster.Create(json, name_space));
  SKIFF_ASSIGN_OR_RETURN(api::JsonValue created, api::JsonValue::Parse(stored));
  return ObjectRef{"secrets", name_space, created.Member("metadata").TextOf("name")};
}

// Deletes exactly this version of the pod, at once. Returns the HTTP status code.
absl::StatusOr<int> ForceDeleteSandboxPod(Cluster& cluster, const metav1::ObjectMeta& pod) {
  SKIFF_ASSIGN_OR_RETURN(
      const ApiResponse response,
      cluster.Request(
          {"DELETE", absl::StrCat("/api/v1/namespaces/", pod.namespace_(), "/pods/", pod.name()),
           absl::StrCat(R"({"kind":"DeleteOptions","apiVersion":"v1","gracePeriodSeconds":0,)",
                        R"("preconditions":{"uid":)", api::JsonString(pod.uid()),
                        R"(,"resourceVersion":)", api::JsonString(pod.resource_version()), "}}")}));
  return response.status;
}

absl::Status CreateStoppedPod(Cluster& cluster, const std::string& manifest,
                              const std::string& name_space) {
  const http::Cancellation sleeper;
  for (const WaitDeadline deadline(kLongestQuotaLag);; sleeper.Sleep(absl::Milliseconds(50))) {
    absl::Status created = cluster.Create(manifest, name_space).status();
    if (!absl::StrContains(created.message(), "quota") || deadline.passed()) return created;
  }
}

struct StopJournal {
  ObjectRef secret;
  std::string old_uid;
  std::string manifest;
  corev1::Pod stopped;
};

// A user who may not list Secrets finds none.
absl::StatusOr<std::vector<StopJournal>> ListStopJournals(Cluster& cluster,
                                                          const std::string& name_space) {
  std::vector<StopJournal> journals;
  const auto json = cluster.List({"secrets", name_space, kStopJournalLabel, ""});
  if (absl::IsPermissionDenied(json.status())) return journals;
  auto list = json.ok() ? api::JsonValue::Parse(*json) : json.status();
  if (!list.ok()) return Annotate(list.status(), "cannot look for an interrupted stop");
  if (list->Member("items").items().empty()) return journals;
  // Another Kubernetes does not check who writes a journal.
  const auto access = ClusterAccess::Of(&cluster);
  if (!access.ok() || !(*access)->Blobs().ok()) return journals;
  for (const api::JsonValue& item : list->Member("items").items()) {
    corev1::Secret secret;
    if (!api::DecodeJson(item.ToString(), &secret).ok()) continue;
    metav1::ObjectMeta& meta = *secret.mutable_metadata();
    StopJournal journal{{"secrets", meta.namespace_(), meta.name()},
                        (*meta.mutable_labels())[kStopJournalLabel],
                        (*secret.mutable_data())[kStopJournalPodKey],
                        {}};
    if (api::DecodeJson(journal.manifest, &journal.stopped).ok() &&
        journal.stopped.metadata().namespace_() == meta.namespace_() &&
        HasStoppedGate(journal.stopped)) {
      journals.push_back(std::move(journal));
    }
  }
  return journals;
}

absl::StatusOr<std::vector<StopJournal>> StopJournalsOf(Cluster& cluster, const ObjectRef& ref,
                                                        const std::string& id) {
  SKIFF_ASSIGN_OR_RETURN(std::vector<StopJournal> journals,
                         ListStopJournals(cluster, ref.name_space));
  std::erase_if(journals,
                [&](const auto& each) { return SandboxIdOf(each.stopped.metadata()) != id; });
  return journals;
}

absl::Status DeleteStopJournals(Cluster& cluster, const std::vector<StopJournal>& journals) {
  for (const StopJournal& journal : journals) {
    const absl::Status deleted = cluster.Delete(journal.secret);
    if (!absl::IsNotFound(deleted)) SKIFF_RETURN_IF_ERROR(deleted);
  }
  return absl::OkStatus();
}

absl::Status KeptByJournal(const std::string& name, const ObjectRef& journal,
                           absl::string_view why) {
  return absl::FailedPreconditionError(
      absl::StrCat("the pod of the stopped sandbox ", name, " cannot be created: ", why,
                   "; its files are kept for a week by the Secret ", journal.name,
                   ", and each call tries again"));
}

// Returns false if the pod has changed since it was read.
absl::StatusOr<bool> TryToReplacePod(Cluster& cluster, const corev1::Pod& old,
                                     const std::string& blob) {
  const ObjectRef ref = RefOfPod(old.metadata());
  const std::string& id = SandboxIdOf(old.metadata());
  SKIFF_ASSIGN_OR_RETURN(corev1::Pod stopped, StoppedPodOf(old, blob));
  stopped.mutable_metadata()->mutable_annotations()->erase(kStopAttemptAnnotation);
  std::string manifest;
  api::EncodeJson(stopped, {.kind = "Pod", .api_version = "v1"}, &manifest);
  SKIFF_ASSIGN_OR_RETURN(const std::vector<StopJournal> earlier, StopJournalsOf(cluster, ref, id));
  const absl::StatusOr<std::string> patched = cluster.Patch(
      ref, absl::StrCat(R"({"metadata":{"resourceVersion":)",
                        api::JsonString(old.metadata().resource_version()), R"(,"annotations":{")",
                        kStopAttemptAnnotation, R"(":")", Rng::FromSystem().Next(), R"("}}})"));
  if (absl::IsAborted(patched.status()) || absl::IsNotFound(patched.status())) return false;
  SKIFF_RETURN_IF_ERROR(patched.status());
  corev1::Pod marked;
  SKIFF_RETURN_IF_ERROR(api::DecodeJson(*patched, &marked));
  SKIFF_RETURN_IF_ERROR(DeleteStopJournals(cluster, earlier));
  SKIFF_ASSIGN_OR_RETURN(const ObjectRef journal, WriteStopJournal(cluster, old, manifest, blob));
  // After these two errors the pod may be gone, so the journal stays.
  SKIFF_ASSIGN_OR_RETURN(const int code, ForceDeleteSandboxPod(cluster, marked.metadata()));
  if (code >= 500) return absl::UnavailableError(absl::StrCat("deleting its pod: HTTP ", code));
  if (code >= 300) {
    cluster.Delete(journal).IgnoreError();
    if (code == 404 || code == 409) return false;
    return absl::PermissionDeniedError(absl::StrCat("deleting its pod was refused: HTTP ", code));
  }
  const absl::Status created = CreateStoppedPod(cluster, manifest, ref.name_space);
  if (!created.ok()) {
    // Another client may have created the pod from this journal.
    const auto now = ReadSandboxPod(cluster, ref);
    if (!now.ok() || SandboxIdOf(now->metadata()) != id ||
        api::PodAnnotation(*now, client::kRunDataAnnotation) !=
            api::PodAnnotation(stopped, client::kRunDataAnnotation)) {
      return KeptByJournal(ref.name, journal, created.message());
    }
  }
  cluster.Delete(journal).IgnoreError();
  return true;
}

// An empty `blob` stands for the one that the pod has not restored.
absl::Status ReplaceByStoppedPod(Cluster& cluster, const corev1::Pod& pod,
                                 const std::string& blob) {
  const http::Cancellation sleeper;
  for (int i = 0; i < kMostStopAttempts; ++i) {
    // Labels and rules may have changed, or another client may have been faster.
    SKIFF_ASSIGN_OR_RETURN(
        const corev1::Pod now,
        CurrentSandboxPod(cluster, RefOfPod(pod.metadata()), SandboxIdOf(pod.metadata())));
    if (now.metadata().has_deletion_timestamp()) return SandboxEnded("its pod was deleted");
    const std::string files = blob.empty() ? UnrestoredBlobOf(now) : blob;
    if (now.metadata().uid() != pod.metadata().uid() || files.empty()) return absl::OkStatus();
    SKIFF_ASSIGN_OR_RETURN(const bool replaced, TryToReplacePod(cluster, now, files));
    if (replaced) return absl::OkStatus();
    sleeper.Sleep(absl::Milliseconds(Rng::FromSystem().Next() % (10 + 10 * i)));
  }
  return absl::FailedPreconditionError("its pod keeps changing");
}

ReadCallback ReaderOfChanges(SessionStream* changes) {
  return [changes, unread = size_t{0}, total = size_t{0}, ended = false](
             char* buffer, size_t size) mutable -> absl::StatusOr<size_t> {
    while (unread == 0 && !ended) {
      SKIFF_ASSIGN_OR_RETURN(const SessionFrame frame, changes->Receive(&unread));
      ended = frame.type == kFrameOk;
      if (ended ? frame.payload != absl::StrCat(total) : frame.type != kFrameData) {
        return SessionBroken("the files arrived incomplete");
      }
      total += unread;
    }
    size = std::min(size, unread);
    SKIFF_RETURN_IF_ERROR(changes->ReadPayload(buffer, size));
    unread -= size;
    return size;
  };
}

absl::Status FinishInterruptedStop(Cluster& cluster, const StopJournal& journal) {
  const ObjectRef ref = RefOfPod(journal.stopped.metadata());
  const auto now = ReadSandboxPod(cluster, ref);
  if (absl::IsNotFound(now.status())) {
    // A later attempt deletes this journal before it deletes the pod.
    SKIFF_ASSIGN_OR_RETURN(const auto fresh,
                           StopJournalsOf(cluster, ref, SandboxIdOf(journal.stopped.metadata())));
    const auto is_it = [&](const auto& each) { return each.secret.name == journal.secret.name; };
    if (std::none_of(fresh.begin(), fresh.end(), is_it)) return absl::OkStatus();
    const absl::Status created = cluster.Create(journal.manifest, ref.name_space).status();
    if (!created.ok()) {
      if (ReadSandboxPod(cluster, ref).ok()) return absl::OkStatus();
      return KeptByJournal(ref.name, journal.secret, created.message());
    }
  } else if (!now.ok()) {
    return now.status();
  } else if (SandboxIdOf(now->metadata()) != SandboxIdOf(journal.stopped.metadata()) ||
             now->metadata().uid() == journal.old_uid) {
    return absl::OkStatus();
  }
  cluster.Delete(journal.secret).IgnoreError();
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<corev1::Pod> CurrentSandboxPod(Cluster& cluster, const ObjectRef& ref,
                                              const std::string& id) {
  absl::StatusOr<corev1::Pod> pod = ReadSandboxPod(cluster, ref);
  if (absl::IsNotFound(pod.status())) {
    SKIFF_RETURN_IF_ERROR(FinishInterruptedStops(cluster, ref.name_space, ref.name));
    pod = ReadSandboxPod(cluster, ref);
  }
  if (pod.ok() ? SandboxIdOf(pod->metadata()) == id : !absl::IsNotFound(pod.status())) return pod;
  return SandboxEnded(absl::StrCat("sandbox ", ref.name, " has ended: its pod was deleted"));
}

absl::Status CheckStoppedPodIsAdmitted(Cluster& cluster, const corev1::Pod& pod) {
  SKIFF_ASSIGN_OR_RETURN(corev1::Pod trial, StoppedPodOf(pod, ""));
  metav1::ObjectMeta* meta = trial.mutable_metadata();
  meta->mutable_annotations()->erase(client::kRunDataAnnotation);
  std::string manifest;
  api::EncodeJson(trial, {.kind = "Pod", .api_version = "v1"}, &manifest);
  SKIFF_ASSIGN_OR_RETURN(
      const ApiResponse response,
      cluster.Request({"POST",
                       absl::StrCat("/api/v1/namespaces/", meta->namespace_(), "/pods?dryRun=All"),
                       manifest}));
  // The old pod still has the name, and its share of the quota.
  if (response.status < 300 || response.status == 409 ||
      absl::StrContains(response.body, "exceeded quota")) {
    return absl::OkStatus();
  }
  const auto why = api::JsonValue::Parse(response.body);
  return absl::FailedPreconditionError(absl::StrCat(
      "the pod of the stopped sandbox would be refused: ", why.ok() ? why->TextOf("message") : ""));
}

absl::Status UndoResume(Cluster& cluster, const corev1::Pod& pod) {
  return ReplaceByStoppedPod(cluster, pod, "");
}

absl::Status StoreAndStopSandbox(Cluster& cluster, const corev1::Pod& pod, SessionStream changes,
                                 const SessionStream& halt) {
  SKIFF_ASSIGN_OR_RETURN(
      const Upload upload,
      cluster.UploadFile(Input::Stream(ReaderOfChanges(&changes)),
                         {.name_space = pod.metadata().namespace_(), .ttl = absl::Hours(1)}));
  const absl::Cleanup release = [&] {
    cluster.DeleteUpload(upload.name, upload.name_space).IgnoreError();
  };
  SKIFF_RETURN_IF_ERROR(CheckSandboxIsHalted(halt));
  return ReplaceByStoppedPod(cluster, pod, DataInputOf(upload, "").blob);
}

absl::StatusOr<corev1::Pod> ResumeSandbox(Cluster& cluster, const ObjectRef& ref,
                                          const std::string& id, absl::Duration timeout) {
  SKIFF_ASSIGN_OR_RETURN(corev1::Pod pod, CurrentSandboxPod(cluster, ref, id));
  // A call that does not wait reports the failure of an earlier one instead.
  if (timeout > absl::ZeroDuration() && IsStoppedSandbox(pod) && !HasStoppedGate(pod)) {
    SKIFF_RETURN_IF_ERROR(UndoResume(cluster, pod));
    SKIFF_ASSIGN_OR_RETURN(pod, CurrentSandboxPod(cluster, ref, id));
  }
  if (HasStoppedGate(pod)) {
    const std::string patch =
        absl::StrCat(R"({"metadata":{"uid":)", api::JsonString(pod.metadata().uid()),
                     R"(},"spec":{"schedulingGates":null}})");
    SKIFF_RETURN_IF_ERROR(cluster.Patch(ref, patch).status());
  }
  const absl::Status waited = cluster.FindSandbox(ref.name, ref.name_space, timeout).status();
  SKIFF_ASSIGN_OR_RETURN(pod, CurrentSandboxPod(cluster, ref, id));
  absl::Status state = StateOfSandbox(pod);
  if (state.ok()) return pod;
  if (absl::IsUnavailable(state)) return waited.ok() ? state : waited;
  if (IsStoppedSandbox(pod) && !HasStoppedGate(pod)) {
    SKIFF_RETURN_IF_ERROR(Annotate(UndoResume(cluster, pod), state.message()));
  }
  return state;
}

absl::Status FinishInterruptedStops(Cluster& cluster, const std::string& name_space,
                                    const std::string& name) {
  SKIFF_ASSIGN_OR_RETURN(const auto journals, ListStopJournals(cluster, name_space));
  absl::Status status;
  for (const StopJournal& journal : journals) {
    const absl::Status finished = FinishInterruptedStop(cluster, journal);
    if (journal.stopped.metadata().name() == name) status.Update(finished);
  }
  return status;
}

absl::Status DiscardStopJournals(Cluster& cluster, const ObjectRef& ref, const std::string& id) {
  const http::Cancellation sleeper;
  for (const WaitDeadline deadline(kLongestStopGap);; sleeper.Sleep(absl::Milliseconds(50))) {
    SKIFF_ASSIGN_OR_RETURN(const auto journals, StopJournalsOf(cluster, ref, id));
    if (journals.empty() || deadline.passed()) return DeleteStopJournals(cluster, journals);
  }
}

}  // namespace skiff::sdk
