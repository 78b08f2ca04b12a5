#include "sdk/sandboxes/sandbox_stop.h"

#include <algorithm>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "api/json_value.h"
#include "api/time.h"
#include "base/status.h"
#include "client/run_data.h"
#include "http/client.h"
#include "sdk/files/uploads.h"
#include "sdk/sandboxes/stopped_pod.h"
#include "sdk/waits/operation.h"

namespace skiff::sdk {
namespace {

// The label of a journal. Its value is the UID of the pod that is being replaced.
constexpr char kStopJournalLabel[] = "skiff.dev/stopping-sandbox";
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

ObjectRef RefOfSandboxPod(const corev1::Pod& pod) {
  return {"pods", pod.metadata().namespace_(), pod.metadata().name()};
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

// Deletes exactly this pod, at once. Returns the HTTP status code.
absl::StatusOr<int> ForceDeleteSandboxPod(Cluster& cluster, const metav1::ObjectMeta& pod) {
  SKIFF_ASSIGN_OR_RETURN(
      const ApiResponse response,
      cluster.Request(
          {"DELETE", absl::StrCat("/api/v1/namespaces/", pod.namespace_(), "/pods/", pod.name()),
           absl::StrCat(R"({"kind":"DeleteOptions","apiVersion":"v1","gracePeriodSeconds":0,)",
                        R"("preconditions":{"uid":)", api::JsonString(pod.uid()), "}}")}));
  return response.status;
}

absl::Status CreateStoppedPod(Cluster& cluster, const std::string& manifest,
                              const std::string& name_space) {
  const http::Cancellation sleeper;
  for (const WaitDeadline deadline(kLongestQuotaLag);; sleeper.Sleep(absl::Milliseconds(50))) {
    absl::Status created = cluster.Create(manifest, name_space).status();
    if (!absl::IsPermissionDenied(created) || deadline.passed()) return created;
  }
}

absl::Status ReplaceByStoppedPod(Cluster& cluster, const corev1::Pod& old,
                                 const std::string& blob) {
  SKIFF_ASSIGN_OR_RETURN(const corev1::Pod stopped, StoppedPodOf(old, blob));
  std::string manifest;
  api::EncodeJson(stopped, {.kind = "Pod", .api_version = "v1"}, &manifest);
  SKIFF_ASSIGN_OR_RETURN(const ObjectRef journal, WriteStopJournal(cluster, old, manifest, blob));
  SKIFF_ASSIGN_OR_RETURN(const int code, ForceDeleteSandboxPod(cluster, old.metadata()));
  if (code >= 500) return absl::UnavailableError(absl::StrCat("deleting its pod: HTTP ", code));
  if (code < 300) {
    const absl::Status created = CreateStoppedPod(cluster, manifest, journal.name_space);
    if (!created.ok() && !absl::IsAlreadyExists(created)) {
      return Annotate(created, absl::StrCat("its files are kept for a week by the Secret ",
                                            journal.name, ", and resuming it tries again"));
    }
  }
  // Another client may have stopped or terminated the sandbox meanwhile, or taken its name.
  const auto now = ReadSandboxPod(cluster, RefOfSandboxPod(old));
  const bool is_same = now.ok() && SandboxIdOf(now->metadata()) == SandboxIdOf(old.metadata());
  if (code < 300 && now.ok() && !is_same) {
    return absl::AlreadyExistsError(
        absl::StrCat("another pod has taken its name; its files are kept for a week by the Secret ",
                     journal.name));
  }
  cluster.Delete(journal).IgnoreError();
  if (code < 300 || (is_same && now->metadata().uid() != old.metadata().uid())) {
    return absl::OkStatus();
  }
  if (code == 404 || code == 409) return SandboxEnded("its pod was deleted");
  return absl::PermissionDeniedError(absl::StrCat("deleting its pod was refused: HTTP ", code));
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

void FinishInterruptedStop(Cluster& cluster, const corev1::Secret& journal) {
  const auto manifest = journal.data().find(kStopJournalPodKey);
  corev1::Pod stopped;
  if (manifest == journal.data().end() || !api::DecodeJson(manifest->second, &stopped).ok() ||
      stopped.metadata().namespace_() != journal.metadata().namespace_() ||
      !IsStoppedSandbox(stopped)) {
    return;
  }
  const std::string& name_space = journal.metadata().namespace_();
  const auto now = ReadSandboxPod(cluster, RefOfSandboxPod(stopped));
  const bool is_done =
      absl::IsNotFound(now.status())
          ? cluster.Create(manifest->second, name_space).ok()
          : now.ok() && SandboxIdOf(now->metadata()) == SandboxIdOf(stopped.metadata()) &&
                now->metadata().uid() != journal.metadata().labels().at(kStopJournalLabel);
  if (is_done) cluster.Delete({"secrets", name_space, journal.metadata().name()}).IgnoreError();
}

}  // namespace

absl::StatusOr<corev1::Pod> CurrentSandboxPod(Cluster& cluster, const ObjectRef& ref,
                                              const std::string& id) {
  absl::StatusOr<corev1::Pod> pod = ReadSandboxPod(cluster, ref);
  if (absl::IsNotFound(pod.status())) {
    FinishInterruptedStops(cluster, ref.name_space);
    pod = ReadSandboxPod(cluster, ref);
  }
  if (pod.ok() ? SandboxIdOf(pod->metadata()) == id : !absl::IsNotFound(pod.status())) return pod;
  return SandboxEnded(absl::StrCat("sandbox ", ref.name, " has ended: its pod was deleted"));
}

absl::Status StoreAndStopSandbox(Cluster& cluster, const corev1::Pod& pod, SessionStream changes) {
  SKIFF_ASSIGN_OR_RETURN(
      const Upload upload,
      cluster.UploadFile(Input::Stream(ReaderOfChanges(&changes)),
                         {.name_space = pod.metadata().namespace_(), .ttl = absl::Hours(1)}));
  const absl::Cleanup release = [&] {
    cluster.DeleteUpload(upload.name, upload.name_space).IgnoreError();
  };
  // Labels and rules may have changed during the upload.
  SKIFF_ASSIGN_OR_RETURN(const corev1::Pod now, CurrentSandboxPod(cluster, RefOfSandboxPod(pod),
                                                                  SandboxIdOf(pod.metadata())));
  if (now.metadata().uid() != pod.metadata().uid()) return absl::OkStatus();
  if (now.metadata().has_deletion_timestamp()) return SandboxEnded("its pod was deleted");
  return ReplaceByStoppedPod(cluster, now, DataInputOf(upload, "").blob);
}

absl::StatusOr<corev1::Pod> ResumeSandbox(Cluster& cluster, const ObjectRef& ref,
                                          const std::string& id, absl::Duration timeout) {
  SKIFF_ASSIGN_OR_RETURN(corev1::Pod pod, CurrentSandboxPod(cluster, ref, id));
  if (IsStoppedSandbox(pod)) {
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
  const std::string blob = UnrestoredBlobOf(pod);
  if (blob.empty() || IsStoppedSandbox(pod)) return state;
  SKIFF_RETURN_IF_ERROR(Annotate(ReplaceByStoppedPod(cluster, pod, blob), state.message()));
  return AbortedBecause("SandboxStopped", absl::StrCat("cannot resume sandbox ", ref.name,
                                                       ", which stays stopped: ", state.message()));
}

void FinishInterruptedStops(Cluster& cluster, const std::string& name_space) {
  const auto json = cluster.List({"secrets", name_space, kStopJournalLabel, ""});
  auto list = json.ok() ? api::JsonValue::Parse(*json) : json.status();
  if (!list.ok()) return;
  for (const api::JsonValue& item : list->Member("items").items()) {
    corev1::Secret journal;
    if (api::DecodeJson(item.ToString(), &journal).ok()) FinishInterruptedStop(cluster, journal);
  }
}

}  // namespace skiff::sdk
