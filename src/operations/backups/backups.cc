#include "operations/backups/backups.h"

#include <algorithm>
#include <filesystem>

#include "absl/strings/str_join.h"
#include "api/json_value.h"
#include "base/backoff.h"
#include "base/elastic_pool.h"
#include "base/read_file.h"
#include "base/replace_file.h"
#include "base/status.h"
#include "loops/await.h"
#include "operations/backups/backup_hooks.h"
#include "operations/backups/backup_retention.h"
#include "operations/backups/backup_status.h"
#include "operations/backups/backup_writer.h"
#include "operations/backups/destination_mount.h"
#include "operations/recovery/stopped_data_dir.h"
#include "runtime/image/digest.h"
#include "runtime/image/staging.h"
#include "server/control_plane/control_plane.h"
#include "server/membership/member_identity.h"

namespace skiff::operations {
namespace {

// After a start or an election, a missed backup waits this long for the nodes to return.
constexpr absl::Duration kBackupCatchUpDelay = absl::Minutes(1);
// Another member may still be writing an unfinished backup that is younger.
constexpr absl::Duration kAbandonedBackupAge = absl::Hours(48);

constexpr absl::Duration kFirstBackupRetry = absl::Seconds(10);

enum class BackupOutcome { kSucceeded, kNotBegun, kFailed, kPartial };

// The attempts for one scheduled time, or the single one of `skiff backup create`.
struct BackupAttempts {
  BackupOutcome outcome = BackupOutcome::kNotBegun;  // Of the last one.
  std::string written;                               // The name of the last backup.
  std::map<BackupOutcome, int> counts;
};

// An attempt that has begun runs hooks and copies data, and a partial one also takes space, so
// those are repeated less often. `failures` counts the earlier such outcomes since the scheduled
// time.
absl::Duration BackupRetryDelay(BackupOutcome outcome, int failures) {
  switch (outcome) {
    case BackupOutcome::kNotBegun:
      return Backoff{kFirstBackupRetry, absl::Minutes(5)}.Delay(failures);
    case BackupOutcome::kFailed:
      return Backoff{kFirstBackupRetry, absl::Hours(1)}.Delay(failures);
    case BackupOutcome::kPartial:
      return failures < 3 ? Backoff{kFirstBackupRetry}.Delay(3 * failures)
                          : absl::InfiniteDuration();
    default:
      return absl::InfiniteDuration();
  }
}

std::string ShortBackupId(absl::string_view text) {
  return runtime::DigestHex(runtime::DigestOf(text)).substr(0, 8);
}

class ScheduledBackups final : public Backups {
 public:
  ScheduledBackups(BackupConfig config, std::string path, std::string home, std::string member,
                   bool in_etcd, Logger logger)
      : config_(std::move(config)),
        path_(std::move(path)),
        home_(std::move(home)),
        member_(std::move(member)),
        in_etcd_(in_etcd),
        logger_(std::move(logger)) {}

  absl::Status Start(BackupSources sources) override {
    const MutexLock lock(&running_);
    sources_ = std::move(sources);
    SKIFF_RETURN_IF_ERROR(ReadOrigin());
    events_ = std::make_shared<client::EventRecorder>(&sources_.control_plane->server(),
                                                      sources_.loop, "skiff-backup", "backup");
    LastSuccess();
    SetMetrics(Status());
    Count("success");
    Count("failure");
    SetOpen(true);
    Executor::Task follow = [this] { FollowSchedule(); };
    return thread_->TryRun(&follow) ? absl::OkStatus()
                                    : absl::ResourceExhaustedError("cannot start a thread");
  }

  void Stop() override {
    stop_.Cancel();
    thread_.reset();
    SetOpen(false);
    const MutexLock lock(&running_);
    if (events_ != nullptr) sources_.loop->Post([events = std::move(events_)] {});
  }

  absl::StatusOr<std::string> Create() override {
    BackupAttempts attempts;
    return Attempt(&attempts);
  }

  std::string Describe() override {
    BackupStatus status;
    if (const MutexLock lock(&open_mutex_); open_) {
      AwaitFreshState().IgnoreError();  // Without a quorum, this server's own state must do.
      status = Status();
    }
    return absl::StrCat(
        "{\"config\":", api::JsonString(path_),
        ",\"lastBackup\":", api::JsonString(status.last_backup),
        ",\"lastFailure\":", api::JsonString(status.failed() ? status.attempt_message : ""), "}");
  }

 private:
  void SetOpen(bool open) {
    const MutexLock lock(&open_mutex_);
    open_ = open;
  }

  absl::StatusOr<std::string> Attempt(BackupAttempts* attempts) {
    const MutexLock lock(&running_);
    attempts->outcome = BackupOutcome::kNotBegun;
    if (events_ == nullptr || stop_.cancelled()) {
      return absl::UnavailableError("the cluster is starting or stopping");
    }
    const absl::StatusOr<BackupManifest> made = WriteAndPrune(attempts);
    BackupStatus status = Status();
    status.RecordAttempt(made, clock_.Now());
    Count(status.failed() ? "failure" : "success").Increment();
    SetMetrics(status);
    if (const absl::Status saved = status.Save(sources_); !saved.ok()) {
      logger_.Warning("cannot record the backup's result in the cluster: %s", saved.message());
    }
    if (!made.ok()) {
      Report("BackupFailed", absl::StrCat("the backup failed: ", made.status().message()));
      return Annotate(made.status(), "the backup failed");
    }
    if (!made->warnings.empty()) Report("BackupSkipped", absl::StrJoin(made->warnings, "; "));
    if (status.failed()) {
      Report("BackupFailed", "the backup is partial: " + absl::StrJoin(made->errors, "; "));
    } else {
      Report(
          "BackupCompleted",
          "created backup " + made->name + (made->missing.empty() ? "" : ", which is incomplete"),
          /*warning=*/false);
    }
    return made->Encode();
  }

  // A restored cluster has the status of its original, whose backups need not be here.
  BackupStatus Status() const {
    BackupStatus status = BackupStatus::Load(sources_);
    const std::optional<BackupName> last = BackupName::Parse(status.last_backup);
    return last && last->origin != origin_ ? BackupStatus() : status;
  }

  void SetMetrics(BackupStatus status) const {
    for (const char* kind : {"volume", "image", "blob", "hook"}) {
      sources_.metrics
          ->Gauge("skiff_backup_missing_items", "What the cluster's last backup lacks.",
                  {{"kind", kind}})
          .Set(status.missing[kind]);
    }
    if (const auto last = BackupName::Parse(status.last_backup)) {
      LastSuccess().Set(absl::ToDoubleSeconds(last->time - absl::UnixEpoch()));
    }
  }

  absl::Status AwaitFreshState() const {
    const auto start = [this](client::Callback<bool> done) {
      sources_.control_plane->store().Barrier([done = std::move(done)](absl::Status fresh) mutable {
        std::move(done)(fresh.ok() ? absl::StatusOr<bool>(true) : fresh);
      });
    };
    return Await<bool>(nullptr, start).status();
  }

  prometheus::Gauge& LastSuccess() const {
    return sources_.metrics->Gauge("skiff_backup_last_success_timestamp_seconds",
                                   "When the last successful backup began; 0 if none is known.");
  }
  prometheus::Counter& Count(const std::string& result) const {
    return sources_.metrics->Counter("skiff_backups_total", "Backups that this server attempted.",
                                     {{"result", result}});
  }

  api::ObjectPtr SystemNamespace() const {
    return sources_.control_plane->store().snapshot()->Get(
        store::Key(api::ResourceOf<corev1::Namespace>(), "", "kube-system"));
  }

  std::string ClusterId() const {
    const api::ObjectPtr system = SystemNamespace();
    return system == nullptr ? "" : ShortBackupId(system->meta().uid());
  }

  // The origin comes from something that the servers share and that a restore replaces: the CA of
  // a cluster in etcd, or the Raft cluster's ID. A cluster without members draws one.
  absl::Status ReadOrigin() {
    if (in_etcd_) {
      SKIFF_ASSIGN_OR_RETURN(const std::string ca, ReadFileContents(home_ + "/pki/ca.crt"));
      origin_ = ShortBackupId(ca);
    } else if (!member_.empty()) {
      SKIFF_ASSIGN_OR_RETURN(const server::MemberIdentity identity,
                             server::LoadIdentity(home_ + "/member"));
      origin_ = ShortBackupId(absl::StrCat(identity.cluster_id));
    } else {
      const std::string path = BackupOriginFileOf(home_);
      std::string seed = ReadFileContents(path).value_or("");
      if (seed.empty()) {
        seed = Rng::FromSystem().Uuid();
        // A full disk must prevent neither the start nor a backup.
        if (const absl::Status saved = ReplacePrivateFile(path, seed); !saved.ok()) {
          logger_.Warning("backups made before the next start will not be pruned after it: %s",
                          saved.message());
        }
      }
      origin_ = ShortBackupId(seed);
    }
    return absl::OkStatus();
  }

  void Report(const char* reason, const std::string& message, bool warning = true) {
    if (warning) {
      logger_.Warning("%s", message);
    } else {
      logger_.Info("%s", message);
    }
    const api::ObjectPtr about = SystemNamespace();
    if (about == nullptr) return;
    // A hook's output need not be UTF-8.
    const auto text = api::JsonValue::Parse(api::JsonString(message.substr(0, 1000)));
    sources_.loop->Post([events = events_, about, reason, warning,
                         shown = text.ok() ? text->text() : std::string(reason)] {
      events->Record(*about, warning ? "Warning" : "Normal", reason, shown);
    });
  }

  // Each list has the oldest first.
  struct ClusterBackups {
    std::vector<StoredBackup> own;
    std::vector<StoredBackup> of_other_origins;
  };

  absl::StatusOr<ClusterBackups> List(BackupDestination* destination) const {
    SKIFF_ASSIGN_OR_RETURN(std::vector<StoredBackup> all, ListBackups(destination));
    const std::string cluster = ClusterId();
    ClusterBackups out;
    for (StoredBackup& one : all) {
      if (one.id.cluster != cluster) continue;
      (one.id.origin == origin_ ? out.own : out.of_other_origins).push_back(std::move(one));
    }
    return out;
  }

  absl::StatusOr<BackupManifest> WriteAndPrune(BackupAttempts* attempts) {
    SKIFF_RETURN_IF_ERROR(mount_.Check());
    SKIFF_RETURN_IF_ERROR(AwaitFreshState());
    const std::string previous = Status().last_backup;
    const auto destination = OpenBackupDestination(config_, &stop_);
    SKIFF_ASSIGN_OR_RETURN(const ClusterBackups stored, List(destination.get()));
    const auto remove = [&](const std::string& name) {
      if (const absl::Status removed = destination->Remove(name); !removed.ok()) {
        Report("BackupPruneFailed", absl::StrCat("cannot delete ", name, ": ", removed.message()));
      }
    };
    for (const StoredBackup& old : stored.own) {
      if (old.state == "unfinished" &&
          (old.id.member == member_ || clock_.Now() - old.id.time > kAbandonedBackupAge)) {
        remove(old.name);
      }
    }
    const BackupName id{clock_.Now(), ClusterId(), origin_, member_};
    if (id.cluster.empty()) return absl::UnavailableError("namespace kube-system does not exist");
    auto blob_pause = sources_.blobs == nullptr ? nullptr : sources_.blobs->PauseDeletion();
    const auto state = sources_.control_plane->store().snapshot();
    attempts->outcome = BackupOutcome::kFailed;
    absl::StatusOr<BackupManifest> made =
        WriteBackup({sources_, *state, destination.get(), &stop_, home_, id, config_.images,
                     mount_.Warning(), &blob_pause});
    // The disk may have been unmounted between two files.
    if (const absl::Status mounted = mount_.Check(); !mounted.ok()) made = mounted;
    if (!made.ok()) {
      destination->Remove(id.Format()).IgnoreError();  // The next backup tries again.
      return made;
    }
    const std::string repeated = std::exchange(attempts->written, made->name);
    // Images that were not missing before may be on a machine that is restarting.
    const int known_missing = repeated.empty() ? MissingImageCount(Status().missing) : 0;
    attempts->outcome = made->errors.empty() && MissingImageCount(made->missing) <= known_missing
                            ? BackupOutcome::kSucceeded
                            : BackupOutcome::kPartial;
    if (const std::string absent = DescribeAbsentBackup(stored.own, previous); !absent.empty()) {
      made->warnings.push_back("the previous " + absent);
    }
    for (const auto& name : SupersededBackups(stored.own, *made, config_.keep, repeated)) {
      remove(name);
    }
    if (const auto& others = stored.of_other_origins; !others.empty()) {
      Report("BackupsNotPruned",
             absl::StrCat("backups from before a restore, or of another copy of this cluster, are "
                          "not pruned: the destination has ",
                          others.size(), ", and the newest is ", others.back().name,
                          "; delete their folders when nobody needs them"));
    }
    return made;
  }

  // Runs the post-hooks of a backup whose process was killed, or whose node was unreachable.
  void RunDueHooks() {
    const MutexLock lock(&running_);
    BackupHooks hooks(sources_, home_, &stop_);
    for (const std::string& pod : hooks.due()) {
      if (stop_.cancelled()) return;
      const absl::Status ran = hooks.After(pod);
      if (!ran.ok()) Report("BackupFailed", absl::StrCat("after the backup: ", ran.message()));
    }
  }

  // Applies a status that another server may have written.
  void FollowStatus() {
    const MutexLock lock(&running_);
    const BackupStatus status = Status();
    if (std::exchange(followed_, status) == status) return;
    SetMetrics(status);
    const std::optional<BackupName> last = BackupName::Parse(status.last_backup);
    if (!last || last->member == member_ || config_.directory.empty()) return;
    const auto stored = List(OpenBackupDestination(config_, &stop_).get());
    const std::string absent =
        stored.ok() ? DescribeAbsentBackup(stored->own, status.last_backup) : "";
    if (absent.empty()) return;
    Report("BackupsScattered", absl::StrCat("on server ", member_, ", ", absent));
    if (stored->own.empty()) return;
    if (const absl::Status saved = RecordNewerBackup(config_.directory, *last); !saved.ok()) {
      logger_.Warning("cannot mark the backups here as stale: %s", saved.message());
    }
  }

  // Returns the time of the last successful backup, or else of the cluster's creation. Those of
  // other origins count only until this one has a successful backup.
  absl::Time ReadLastBackup() {
    const absl::Time now = clock_.Now();
    std::optional<BackupName> last;
    if (const auto stored = List(OpenBackupDestination(config_, &stop_).get()); stored.ok()) {
      for (const auto* list : {&stored->of_other_origins, &stored->own}) {
        for (const StoredBackup& one : *list) {
          if (one.succeeded()) last = one.id;
        }
      }
    } else {
      if (!stop_.cancelled()) logger_.Warning("cannot list backups: %s", stored.status().message());
      last = BackupName::Parse(Status().last_backup);
    }
    if (!last) {
      const api::ObjectPtr system = SystemNamespace();
      if (system == nullptr) return now;
      return absl::FromUnixSeconds(system->meta().creation_timestamp().seconds());
    }
    const double seconds = absl::ToDoubleSeconds(last->time - absl::UnixEpoch());
    LastSuccess().Set(std::max(seconds, LastSuccess().Value()));
    return std::min(last->time, now);
  }

  absl::Time NextAfter(absl::Time time) const {
    return config_.schedule ? config_.schedule->Next(time, config_.zone) : absl::InfiniteFuture();
  }

  void FollowSchedule() {
    {
      const MutexLock lock(&running_);
      if (const absl::Status mounted = mount_.Check(); !mounted.ok())
        logger_.Warning("%s", mounted.message());
    }
    bool led = false;
    absl::Time due;
    absl::Duration retry_at;
    BackupAttempts attempts;
    // The nodes adopt their pods first.
    absl::Duration hooks_at = clock_.Monotonic() + absl::Seconds(3);
    while (stop_.Sleep(absl::Milliseconds(500))) {
      if (clock_.Monotonic() >= hooks_at) {
        RunDueHooks();
        hooks_at = clock_.Monotonic() + absl::Seconds(15);
      }
      FollowStatus();
      const bool elected = !std::exchange(led, sources_.control_plane->leads());
      if (!led) continue;
      if (elected) {
        const absl::Duration delay = Status().failed() ? kFirstBackupRetry : kBackupCatchUpDelay;
        // Listing can take long, and a scheduled time may pass meanwhile.
        const absl::Time next = NextAfter(clock_.Now());
        due = std::min(next, std::max(NextAfter(ReadLastBackup()), clock_.Now() + delay));
        retry_at = absl::InfiniteDuration();
      }
      const absl::Time now = clock_.Now();
      due = std::min(due, NextAfter(now));  // The clock may have been set back.
      if (now < due && clock_.Monotonic() < retry_at) continue;
      if (now >= due) attempts = {};
      Attempt(&attempts).IgnoreError();  // It has been reported.
      retry_at = clock_.Monotonic() +
                 BackupRetryDelay(attempts.outcome, attempts.counts[attempts.outcome]++);
      if (clock_.Now() >= due) due = NextAfter(clock_.Now());
    }
  }

  const BackupConfig config_;
  const std::string path_;
  const std::string home_;
  const std::string member_;
  const bool in_etcd_;
  const Logger logger_;
  const SystemClock clock_{};
  http::Cancellation stop_;
  Mutex running_;  // Held during a backup.
  DestinationMount mount_{config_, home_};
  BackupStatus followed_;
  Mutex open_mutex_;
  bool open_ ABSL_GUARDED_BY(open_mutex_) = false;  // Between Start and Stop.
  BackupSources sources_;
  std::string origin_;
  std::shared_ptr<client::EventRecorder> events_;  // Used and destroyed on the loop.
  std::unique_ptr<ElasticPool> thread_ = std::make_unique<ElasticPool>(1);
};

}  // namespace

absl::StatusOr<std::shared_ptr<Backups>> Backups::Open(const ClusterOptions& options,
                                                       const std::string& home, Logger logger) {
  if (options.backup_config.empty()) return std::shared_ptr<Backups>();
  if (options.clock != ClockKind::kReal || options.members > 1) {
    return absl::InvalidArgumentError(
        "option backup_config: it needs a real clock and one member in the process");
  }
  SKIFF_ASSIGN_OR_RETURN(BackupConfig config, ReadBackupConfig(options.backup_config));
  std::error_code error;
  const auto resolved = [&error](const std::string& path) {
    return std::filesystem::weakly_canonical(path, error).string() + "/";
  };
  if (!config.directory.empty() &&
      resolved(config.directory).starts_with(resolved(home) + "nodes/")) {
    return absl::InvalidArgumentError(
        "option backup_config: the directory must not be inside the volumes that it backs up");
  }
  return std::shared_ptr<Backups>(std::make_shared<ScheduledBackups>(
      std::move(config), std::filesystem::absolute(options.backup_config, error), home,
      options.member ? options.member->name : "", !options.datastore.endpoints.empty(),
      std::move(logger)));
}

}  // namespace skiff::operations
