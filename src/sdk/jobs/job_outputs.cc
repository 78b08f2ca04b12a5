#include "sdk/jobs/job_outputs.h"

#include <map>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/time.h"
#include "base/status.h"
#include "blobs/blob_readers.h"
#include "blobs/output_listing.h"
#include "client/run_data.h"

namespace skiff::sdk {
namespace {

int64_t NumberInAnnotation(const api::Object& secret, const char* key) {
  const auto found = secret.meta().annotations().find(key);
  int64_t number = 0;
  const bool given =
      found != secret.meta().annotations().end() && absl::SimpleAtoi(found->second, &number);
  return given ? number : 0;
}

// If the last pod is gone, its outputs are among those of pods that the result does not list.
bool MayBeOfLastAttempt(const api::Object& secret, const JobResult& result) {
  const auto pod = secret.meta().annotations().find(client::kRunPodAnnotation);
  if (pod == secret.meta().annotations().end()) return false;
  if (const ContainerResult* last = LastContainerOf(result)) return last->pod == pod->second;
  if (result.succeeded && secret.As<corev1::Secret>().data().contains(client::kFailedAttemptKey)) {
    return false;
  }
  return absl::c_none_of(result.containers,
                         [&](const ContainerResult& each) { return each.pod == pod->second; });
}

// A pod runs a second time if its node lost its records before it reported the first run.
bool IsOfAnotherRun(const api::Object& secret, const corev1::Pod& pod) {
  const auto& statuses = pod.status().container_statuses();
  if (statuses.empty() || !api::IsSet(statuses[0].state().terminated().finished_at())) return false;
  const absl::Time ended =
      absl::FromUnixNanos(NumberInAnnotation(secret, client::kRunEndedAnnotation));
  return absl::ToUnixSeconds(ended) != statuses[0].state().terminated().finished_at().seconds();
}

}  // namespace

const ContainerResult* LastContainerOf(const JobResult& result) {
  const bool any_succeeded =
      absl::c_any_of(result.containers, [](const auto& each) { return each.exit_code == 0; });
  if (result.containers.empty() || (result.succeeded && !any_succeeded)) return nullptr;
  return &result.containers.back();
}

absl::StatusOr<std::unique_ptr<StoredResults>> StoredResults::Open(ClusterAccess* cluster,
                                                                   const ObjectRef& ref,
                                                                   const JobResult& result) {
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr job,
                         cluster->UseObjects([&](Objects& objects) { return objects.Get(ref); }));
  std::unique_ptr<StoredResults> stored(new StoredResults(cluster, job, result));
  SKIFF_ASSIGN_OR_RETURN(
      stored->paths_,
      client::RunOutputPaths(job->As<batchv1::Job>().spec().template_().metadata()));
  for (std::string& path : stored->paths_) {
    if (path.ends_with('/')) path.pop_back();
  }
  return stored;
}

// A search by label reads every Secret of the namespace, so the usual single one is asked for by
// name. That is a list too, because the roles for `run` need not allow to get a Secret.
absl::StatusOr<std::vector<api::ObjectPtr>> StoredResults::ListSecrets(Objects& objects) {
  const std::string& name_space = job_->meta().namespace_();
  const std::string of_job = absl::StrCat(client::kRunOutputOfLabel, "=", job_->meta().uid());
  if (const ContainerResult* last = LastContainerOf(result_)) {
    pod_ = objects.Get({"pods", name_space, last->pod}).value_or(nullptr);
  }
  if (pod_ != nullptr) {
    ListQuery query =
        QueryOfName({"secrets", name_space, client::RunOutputName(pod_->meta().uid(), 0)});
    query.label_selector = of_job;
    SKIFF_ASSIGN_OR_RETURN(client::ListResult first, objects.List(query));
    if (first.items.empty() ||
        NumberInAnnotation(*first.items[0], client::kRunPartsAnnotation) == 1) {
      return std::move(first.items);
    }
  }
  SKIFF_ASSIGN_OR_RETURN(client::ListResult all, objects.List({"secrets", name_space, of_job, ""}));
  return std::move(all.items);
}

absl::Status StoredResults::FindSecrets() {
  if (searched_) return absl::OkStatus();
  SKIFF_ASSIGN_OR_RETURN(
      const std::vector<api::ObjectPtr> secrets,
      cluster_->UseObjects([&](Objects& objects) { return ListSecrets(objects); }));
  searched_ = true;
  std::map<int64_t, std::map<int, api::ObjectPtr>> attempts;  // By end, and then by part.
  for (const api::ObjectPtr& secret : secrets) {
    const std::string& name = secret->meta().name();
    int part = 0;
    if (MayBeOfLastAttempt(*secret, result_) &&
        absl::SimpleAtoi(name.substr(name.rfind('-') + 1), &part)) {
      attempts[NumberInAnnotation(*secret, client::kRunEndedAnnotation)][part] = secret;
    }
  }
  if (attempts.empty()) return absl::OkStatus();
  const auto& parts = attempts.rbegin()->second;
  for (const auto& [part, secret] : parts) {
    if (NumberInAnnotation(*secret, client::kRunPartsAnnotation) != std::ssize(parts)) {
      parts_.clear();
      break;
    }
    parts_.push_back(secret);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<blobs::BlobReader>> StoredResults::OpenKey(
    const char* inline_key, const char* blob_key, const blobs::Heartbeat& heartbeat) {
  SKIFF_RETURN_IF_ERROR(FindSecrets());
  if (parts_.empty()) return nullptr;
  const auto& data = parts_[0]->As<corev1::Secret>().data();
  if (data.contains(inline_key)) return blobs::ReadMemory(data.at(inline_key));
  if (!data.contains(blob_key)) return nullptr;
  SKIFF_ASSIGN_OR_RETURN(const std::shared_ptr<blobs::BlobStore> store, cluster_->Blobs());
  SKIFF_ASSIGN_OR_RETURN(std::unique_ptr<blobs::BlobReader> blob,
                         store->Open(job_->meta().namespace_(), data.at(blob_key), heartbeat));
  // A remote store finds out only now whether it has the blob, and keeps what it has read.
  if (blob->size() > 0) SKIFF_RETURN_IF_ERROR(blob->ReadAt(0, 256 << 10).status());
  return blob;
}

absl::StatusOr<std::unique_ptr<blobs::BlobReader>> StoredResults::OpenArchiveOrBundle(
    const blobs::Heartbeat& heartbeat, std::vector<client::BundleEntry>* bundle) {
  if (paths_.empty()) return nullptr;
  auto archive = OpenKey(client::kOutputsKey, client::kOutputsBlobKey, heartbeat);
  if (archive.ok() ? *archive != nullptr : !absl::IsNotFound(archive.status())) return archive;
  if (!archive.ok() || parts_.empty()) {
    const std::string why = archive.ok() ? "no pod has stored it"
                                         : absl::StrCat("it is gone: ", archive.status().message());
    for (const std::string& path : paths_) bundle->push_back({path, "", why});
    return nullptr;
  }
  std::string joined;
  for (const api::ObjectPtr& part : parts_) {
    const auto& data = part->As<corev1::Secret>().data();
    if (data.contains(client::kRunDataKey)) joined += data.at(client::kRunDataKey);
  }
  SKIFF_ASSIGN_OR_RETURN(*bundle, client::DecodeBundle(joined));
  return nullptr;
}

std::string StoredResults::Doubt() const {
  const bool interrupted =
      result_.cause == client::kRunPodLostReason && !result_.containers.empty();
  return interrupted ? "it may be incomplete: the pod was lost" : "";
}

absl::Status StoredResults::LoadOutputs(JobOutput* out) {
  absl::StatusOr<std::vector<client::BundleEntry>> entries(absl::in_place);
  const auto archive = OpenArchiveOrBundle(nullptr, &*entries);
  if (!archive.ok() || *archive != nullptr) {
    entries = archive.ok() ? blobs::LoadOutputs(archive->get()) : archive.status();
  }
  if (absl::IsDataLoss(entries.status())) {
    return Annotate(entries.status(), "cannot read the outputs of job/" + job_->meta().name());
  }
  SKIFF_RETURN_IF_ERROR(entries.status());
  const std::string doubt = Doubt();
  for (client::BundleEntry& entry : *entries) {
    if (entry.error.empty()) {
      out->files[entry.path] = std::move(entry.content);
      if (!doubt.empty()) out->file_errors[entry.path] = doubt;
    } else {
      out->file_errors[entry.path] = std::move(entry.error);
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<blobs::BlobReader>> StoredResults::OpenOutputs(
    const blobs::Heartbeat& heartbeat) {
  std::vector<client::BundleEntry> bundle;
  SKIFF_ASSIGN_OR_RETURN(auto archive, OpenArchiveOrBundle(heartbeat, &bundle));
  if (archive != nullptr) return archive;
  std::string bytes;
  blobs::ArchiveWriter writer([&bytes](absl::string_view data) {
    bytes.append(data.data(), data.size());
    return absl::OkStatus();
  });
  for (const client::BundleEntry& entry : bundle) {
    SKIFF_RETURN_IF_ERROR(entry.error.empty()
                              ? writer.AddFile(entry.path, 0644, entry.content)
                              : writer.Add(blobs::EntryType::kError, entry.path, 0, entry.error));
  }
  SKIFF_RETURN_IF_ERROR(writer.Finish());
  return blobs::ReadMemory(std::move(bytes));
}

absl::StatusOr<blobs::DecodedLog> StoredResults::ReadLog() {
  const auto absent = [] { return absl::NotFoundError("no log was stored"); };
  const metav1::ObjectMeta& pod = job_->As<batchv1::Job>().spec().template_().metadata();
  if (!pod.annotations().contains(client::kRunDataAnnotation)) return absent();
  SKIFF_ASSIGN_OR_RETURN(const auto log, OpenKey(client::kLogKey, client::kLogBlobKey, nullptr));
  if (log == nullptr || (pod_ != nullptr && IsOfAnotherRun(*parts_[0], pod_->As<corev1::Pod>()))) {
    return absent();
  }
  const auto& data = parts_[0]->As<corev1::Secret>().data();
  const std::string id = data.contains(client::kLogKey) ? "" : data.at(client::kLogBlobKey);
  std::string frames;
  SKIFF_RETURN_IF_ERROR(blobs::CopyBlob(log.get(), id, [&frames](absl::string_view piece) {
    frames.append(piece.data(), piece.size());
    return absl::OkStatus();
  }));
  return blobs::DecodeLog(frames);
}

}  // namespace skiff::sdk
