#include "operations/manifests/manifest_directory.h"

#include <algorithm>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "base/backoff.h"
#include "operations/manifests/directory_status.h"
#include "operations/manifests/sync_pass.h"
#include "worker/nodes/images.h"

namespace skiff::operations::manifests {
namespace {

// A file is read once it has been the same in two scans.
constexpr absl::Duration kManifestScanInterval = absl::Seconds(1);
// Covers editors that rename a file away while saving, and moves that take two writes.
constexpr absl::Duration kQuietBeforePruning = absl::Seconds(5);
constexpr absl::Duration kLongestManifestRetry = absl::Seconds(15);
constexpr absl::Duration kManifestResyncInterval = absl::Minutes(1);

}  // namespace

absl::StatusOr<std::unique_ptr<ManifestDirectory>> ManifestDirectory::Open(
    ManifestDirectoryOptions options) {
  // The host program may change its working directory later.
  std::error_code error;
  options.directory = std::filesystem::absolute(options.directory, error).string();
  if (error) return ErrnoStatus(error.value(), "option manifest_dir");
  SKIFF_ASSIGN_OR_RETURN(auto images, worker::OpenImages(options.data_dir));
  auto out = std::make_unique<ManifestDirectory>(std::move(options), std::move(images));
  out->scan_ = ScanDirectory(out->options_.directory);
  const auto unreadable = out->scan_.errors.find(".");
  if (unreadable != out->scan_.errors.end() && !out->importer_.used_before()) {
    return absl::InvalidArgumentError(absl::StrCat("option manifest_dir: ", unreadable->second));
  }
  out->importer_.Import(out->scan_, out->scan_);  // The first pass reports the failures.
  return out;
}

ManifestDirectory::ManifestDirectory(ManifestDirectoryOptions options,
                                     std::unique_ptr<runtime::ImageStore> images)
    : options_(std::move(options)),
      images_(std::move(images)),
      reporter_(options_.objects, options_.server, options_.log, options_.metrics),
      importer_(options_.directory, images_.get(), &reporter_),
      files_(options_.directory) {}

ManifestDirectory::~ManifestDirectory() {
  {
    MutexLock lock(&mutex_);
    stopping_ = true;
    changed_.NotifyAll();
  }
  thread_.reset();
}

absl::Status ManifestDirectory::Start(absl::Duration patience) {
  changed_at_ = SystemClock().Monotonic();
  Executor::Task body = [this] { Run(); };
  SKIFF_ASSIGN_OR_RETURN(thread_, TaskThread::Start(&body));
  MutexLock lock(&mutex_);
  changed_.AwaitFor(&mutex_, patience, [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return polled_; });
  return absl::OkStatus();
}

void ManifestDirectory::Run() {
  const auto stopping = [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return stopping_; };
  while (true) {
    Poll();
    MutexLock lock(&mutex_);
    polled_ = true;
    changed_.NotifyAll();
    if (changed_.AwaitFor(&mutex_, kManifestScanInterval, stopping)) return;
  }
}

void ManifestDirectory::Poll() {
  const DirectoryScan previous = std::exchange(scan_, ScanDirectory(options_.directory));
  const bool changed = files_.Update(scan_, previous) || scan_.errors != previous.errors ||
                       scan_.folders != previous.folders || scan_.git_lock != previous.git_lock;
  const absl::Duration now = SystemClock().Monotonic();
  if (changed) {
    changed_at_ = now;
    retry_delay_ = absl::ZeroDuration();
  }
  // While one file is being copied, others may still be to come.
  if (scan_.transfers != previous.transfers || scan_.archives != previous.archives)
    changed_at_ = now;
  const bool new_archives =
      scan_.archives == previous.archives && scan_.archives != synced_archives_;
  if (new_archives) synced_archives_ = scan_.archives;
  const bool quiet = files_.current() && now - changed_at_ >= kQuietBeforePruning;
  if (changed || new_archives || (prune_waits_ && quiet) || now >= next_sync_)
    Sync(previous, quiet);
}

void ManifestDirectory::Sync(const DirectoryScan& previous, bool quiet) {
  Problems problems = importer_.Import(scan_, previous);
  ObjectApplier applier(options_.objects, options_.call_server);
  SyncPass pass({options_.objects, &applier, &reporter_, options_.server, scan_, files_.files(),
                 options_.has_left, [this] { return Stopping(); }});
  const absl::Status status = pass.Apply();
  prune_waits_ = status.ok() && pass.CanPrune();
  // The files may have changed while the pass waited for the API.
  if (prune_waits_ && quiet && ScanDirectory(options_.directory) == scan_) {
    pass.Prune();
    prune_waits_ = false;
  }
  if (Stopping()) return;
  problems.insert(pass.problems().begin(), pass.problems().end());
  if (!status.ok()) {
    problems["."] = {"ApplyFailed", absl::StrCat("cannot apply the directory: ", status.message())};
  }
  reporter_.SetProblems(problems);
  const absl::Status published = PublishDirectoryStatus(options_, files_, problems);
  if (std::exchange(status_published_, published.ok()) && !published.ok()) {
    options_.log.Warning("cannot store the state of the directory: %s", published.message());
  }
  retry_delay_ = problems.empty()
                     ? absl::ZeroDuration()
                     : Backoff{kManifestScanInterval, kLongestManifestRetry}.Next(retry_delay_);
  next_sync_ =
      SystemClock().Monotonic() + (problems.empty() ? kManifestResyncInterval : retry_delay_);
}

bool ManifestDirectory::Stopping() {
  MutexLock lock(&mutex_);
  return stopping_;
}

}  // namespace skiff::operations::manifests
