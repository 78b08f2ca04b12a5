#include "blobs/blob_sweeper.h"

#include "absl/algorithm/container.h"

namespace skiff::blobs {
namespace {

constexpr absl::Duration kIdleSweepPeriod = absl::Seconds(15);
constexpr absl::Duration kBucketListingPeriod = absl::Minutes(10);
// A sweep of a large cluster takes at most this share of a core.
constexpr int kSweepDutyDivisor = 50;

}  // namespace

void BlobSweeper::Stop() {
  deletion_.Stop();
  repair_.Stop();
}

std::shared_ptr<void> BlobSweeper::Pause() {
  ++*pauses_;
  return {pauses_.get(), [pauses = pauses_](void* /*count*/) { --*pauses; }};
}

void BlobSweeper::Report(const char* action, const absl::Status& status, std::string* last) const {
  if (parts_.closing->cancelled() || status.message() == *last) return;
  *last = std::string(status.message());
  if (!status.ok()) logger_.Warning("cannot %s, and will try again: %s", action, *last);
}

absl::Duration BlobSweeper::Sweep() {
  const std::vector<StoredObject> local = parts_.objects->ListLocal();
  const absl::Duration start = SystemClock().Monotonic();
  NamedBlobs named = parts_.records->Named("");
  const absl::Duration pause = (SystemClock().Monotonic() - start) * kSweepDutyDivisor;
  absl::Status status = parts_.objects->FinishRestore();
  status.Update(DeleteUnnamed(local, named));
  if (parts_.server->Leads()) {
    for (client::Write& write : named.expired) {
      const absl::Status deleted = parts_.server->Commit(std::move(write)).status();
      if (!absl::IsNotFound(deleted) && !absl::IsAborted(deleted)) status.Update(deleted);
    }
  }
  Report("delete unused blobs", status, &last_deletion_error_);
  const bool idle = local.empty() && named.all.empty() && status.ok();
  if (!idle) repair_.RunWithin(absl::ZeroDuration()).IgnoreError();
  if (!idle) return std::max(period_, pause);
  const bool shared = has_peers_ || parts_.objects->has_bucket();
  return shared ? std::max(kIdleSweepPeriod, pause) : absl::InfiniteDuration();
}

absl::Status BlobSweeper::DeleteUnnamed(const std::vector<StoredObject>& local,
                                        const NamedBlobs& stale) {
  if (*pauses_ > 0) return absl::OkStatus();
  std::vector<StoredObject> listed = local;
  const absl::Duration now = SystemClock().Monotonic();
  const bool owns_bucket = parts_.objects->has_bucket() && parts_.server->Leads();
  if (!owns_bucket || bucket_changed_.exchange(false) ||
      !absl::c_includes(stale.all, named_before_)) {
    next_bucket_listing_ = now;
  }
  if (owns_bucket) named_before_ = stale.all;
  const bool lists_bucket = owns_bucket && now >= next_bucket_listing_;
  absl::Status status;
  if (lists_bucket) {
    const auto in_bucket = parts_.objects->ListBucket("");
    status = in_bucket.status();
    if (status.ok()) listed.insert(listed.end(), in_bucket->begin(), in_bucket->end());
  } else if (absl::c_all_of(local, [&](const auto& one) { return stale.all.contains(one.blob); })) {
    return absl::OkStatus();
  }
  SKIFF_RETURN_IF_ERROR(parts_.server->AwaitFresh());
  const std::set<BlobRef> named = parts_.records->Named("").all;
  std::set<BlobRef> kept_in_bucket;
  for (auto object = listed.rbegin(); object != listed.rend(); ++object) {
    if (*pauses_ > 0) return status;
    if (named.contains(object->blob) &&
        (!object->in_bucket || kept_in_bucket.insert(object->blob).second)) {
      continue;
    }
    status.Update(parts_.objects->Remove(*object));
  }
  if (!lists_bucket || !status.ok()) return status;
  named_before_.insert(kept_in_bucket.begin(), kept_in_bucket.end());
  next_bucket_listing_ = now + kBucketListingPeriod;
  if (now < next_bucket_cleanup_) return status;
  next_bucket_cleanup_ = now + absl::Hours(6);
  return parts_.objects->AbortStaleBucketUploads();
}

absl::Duration BlobSweeper::Repair() {
  if (SystemClock().Monotonic() < next_repair_) return absl::InfiniteDuration();
  const absl::Status status = RepairBlobs();
  Report("copy or rewrite a blob", status, &last_repair_error_);
  if (!status.ok()) next_repair_ = SystemClock().Monotonic() + 10 * period_;
  return absl::InfiniteDuration();
}

absl::Status BlobSweeper::Rewrite(const StoredObject& object) const {
  http::Cancellation cancellation(parts_.closing);
  SKIFF_ASSIGN_OR_RETURN(const std::unique_ptr<BlobReader> source, parts_.objects->Open(object));
  return parts_.objects->CopyFrom(object.blob, source.get(), &cancellation);
}

absl::Status BlobSweeper::RepairBlobs() {
  BlobObjects& objects = *parts_.objects;
  absl::Status status;
  std::set<BlobRef> local;
  for (const StoredObject& object : objects.ListLocal()) {
    local.insert(object.blob);
    // Objects stay encrypted when encryption is turned off, since their key stays readable.
    if (!objects.has_bucket() && (object.encrypted || !objects.encrypts())) continue;
    status.Update(Rewrite(object));
    if (objects.has_bucket()) bucket_changed_ = true;
    if (absl::IsUnavailable(status) || parts_.closing->cancelled()) return status;
  }
  if (!objects.has_bucket()) {
    if (!has_peers_) return status;
    for (const BlobRef& blob : parts_.records->Named("").complete) {
      absl::StatusOr<bool> here = local.contains(blob);
      while (here.ok() && !*here) here = parts_.peers->CopyHere(blob);
      status.Update(here.status());
      if (parts_.closing->cancelled()) break;
    }
    return status;
  }
  if (!bucket_is_rewritten_ && parts_.server->Leads()) status.Update(RewriteBucket());
  return status;
}

// Encrypts plain objects, and copies what only the folder of an earlier cluster has.
absl::Status BlobSweeper::RewriteBucket() {
  BlobObjects& objects = *parts_.objects;
  SKIFF_ASSIGN_OR_RETURN(std::vector<StoredObject> due, objects.ListBucket(""));
  SKIFF_ASSIGN_OR_RETURN(const BlobSettings settings, parts_.records->Settings());
  std::set<BlobRef> missing = parts_.records->Named("").complete;
  for (const StoredObject& object : due) missing.erase(object.blob);
  std::erase_if(due, [&](const auto& object) { return object.encrypted || !objects.encrypts(); });
  for (const std::string& folder : settings.earlier_folders) {
    if (missing.empty()) break;
    SKIFF_ASSIGN_OR_RETURN(const std::vector<StoredObject> earlier, objects.ListBucket("", folder));
    for (const StoredObject& object : earlier) {
      if (missing.erase(object.blob) != 0) due.push_back(object);
    }
  }
  absl::Status status;
  for (const StoredObject& object : due) {
    const absl::Status rewritten = Rewrite(object);
    if (!absl::IsNotFound(rewritten)) status.Update(rewritten);
    bucket_changed_ = true;
    if (absl::IsUnavailable(status) || parts_.closing->cancelled()) return status;
  }
  bucket_is_rewritten_ = status.ok();
  return status;
}

}  // namespace skiff::blobs
