#include "cluster/operations/backups/backups.h"

#include <algorithm>
#include <filesystem>

#include "absl/strings/str_join.h"
#include "api/json_value.h"
#include "base/elastic_pool.h"
#include "base/read_file.h"
#include "base/replace_file.h"
#include "base/status.h"
#include "cluster/control_plane/control_plane.h"
#include "cluster/membership/member_identity.h"
#include "cluster/objects/await.h"
#include "cluster/operations/backups/backup_hooks.h"
#include "cluster/operations/backups/backup_writer.h"
#include "cluster/recovery/stopped_data_dir.h"
#include "runtime/image/digest.h"
#include "runtime/image/staging.h"

namespace skiff::cluster {
namespace {

// After a start or an election, a missed backup waits this long for the nodes to return.
constexpr absl::Duration kBackupCatchUpDelay = absl::Minutes(1);
// Another member may still be writing an unfinished backup that is younger.
constexpr absl::Duration kAbandonedBackupAge = absl::Hours(48);

// Returns the backups that `made` supersedes. `own` is this origin's, the oldest first. A partial
// backup never supersedes a complete one, nor one that has a volume which it lacks.
std::vector<std::string> SupersededBackups(const std::vector<StoredBackup>& own,
                                           const BackupManifest& made, size_t keep) {
  std::set<std::string> lacking;
  for (const BackupVolume& volume : made.volumes) {
    if (volume.state == "failed") lacking.insert(volume.file());
  }
  const bool complete = made.errors.empty();
  // The new backup counts first, even if the clock was set back.
  size_t newer_complete = complete ? 1 : 0;
  size_t newer = 1;
  std::vector<std::string> out;
  for (auto it = own.rbegin(); it != own.rend(); ++it) {
    if (it->name == made.name) continue;
    if (it->state == "complete") {
      ++newer;
      if (++newer_complete > keep && complete) out.push_back(it->name);
    } else if (it->state == "partial" && ++newer > keep &&
               std::none_of(lacking.begin(), lacking.end(),
                            [&](const auto& file) { return it->manifest.files.contains(file); })) {
      out.push_back(it->name);
    }
  }
  return out;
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
    Count("success");
    Count("failure");
    Executor::Task follow = [this] { FollowSchedule(); };
    return thread_->TryRun(&follow) ? absl::OkStatus()
                                    : absl::ResourceExhaustedError("cannot start a thread");
  }

  void Stop() override {
    stop_.Cancel();
    thread_.reset();
    const MutexLock lock(&running_);
    if (events_ != nullptr) sources_.loop->Post([events = std::move(events_)] {});
  }

  absl::StatusOr<std::string> Create() override {
    const MutexLock lock(&running_);
    if (events_ == nullptr || stop_.cancelled()) {
      return absl::UnavailableError("the cluster is starting or stopping");
    }
    const absl::StatusOr<BackupManifest> made = WriteAndPrune();
    const bool complete = made.ok() && made->errors.empty();
    Count(complete ? "success" : "failure").Increment();
    if (!made.ok()) {
      Report("BackupFailed", absl::StrCat("the backup failed: ", made.status().message()));
      return Annotate(made.status(), "the backup failed");
    }
    if (!made->warnings.empty()) Report("BackupSkipped", absl::StrJoin(made->warnings, "; "));
    if (complete) {
      LastSuccess().Set(absl::ToDoubleSeconds(clock_.Now() - absl::UnixEpoch()));
      Report("BackupCompleted", "created backup " + made->name, /*warning=*/false);
    } else {
      Report("BackupFailed", "the backup is partial: " + absl::StrJoin(made->errors, "; "));
    }
    return made->Encode();
  }

  std::string config_path() const override { return path_; }

 private:
  prometheus::Gauge& LastSuccess() const {
    return sources_.metrics->Gauge("skiff_backup_last_success_timestamp_seconds",
                                   "When the last complete backup was made; 0 if none is known.");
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
      SKIFF_ASSIGN_OR_RETURN(const MemberIdentity identity, LoadIdentity(home_ + "/member"));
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

  absl::StatusOr<BackupManifest> WriteAndPrune() {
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
    store::Store& store = sources_.control_plane->store();
    SKIFF_RETURN_IF_ERROR(Await<bool>(nullptr, [&](client::Callback<bool> done) {
                            store.Barrier([done = std::move(done)](absl::Status fresh) mutable {
                              std::move(done)(fresh.ok() ? absl::StatusOr<bool>(true) : fresh);
                            });
                          }).status());
    const BackupName id{clock_.Now(), ClusterId(), origin_, member_};
    if (id.cluster.empty()) return absl::UnavailableError("namespace kube-system does not exist");
    const std::shared_ptr<const store::Snapshot> state = store.snapshot();
    absl::StatusOr<BackupManifest> made = WriteBackup(
        {sources_, *state, destination.get(), &stop_, home_, id.Format(), config_.images});
    if (!made.ok()) {
      destination->Remove(id.Format()).IgnoreError();  // The next backup tries again.
      return made;
    }
    for (const auto& name : SupersededBackups(stored.own, *made, config_.keep)) remove(name);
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

  // Returns the time of the last complete backup, or else of the cluster's creation. Those of other
  // origins count only until this one has a complete backup.
  absl::Time ReadLastBackup() {
    const absl::Time now = clock_.Now();
    const auto stored = List(OpenBackupDestination(config_, &stop_).get());
    if (!stored.ok()) {
      if (!stop_.cancelled()) logger_.Warning("cannot list backups: %s", stored.status().message());
      return now;
    }
    const StoredBackup* last = nullptr;
    for (const auto* list : {&stored->of_other_origins, &stored->own}) {
      for (const StoredBackup& one : *list) {
        if (one.state == "complete") last = &one;
      }
    }
    if (last == nullptr) {
      const api::ObjectPtr system = SystemNamespace();
      if (system == nullptr) return now;
      return absl::FromUnixSeconds(system->meta().creation_timestamp().seconds());
    }
    const double seconds = absl::ToDoubleSeconds(last->id.time - absl::UnixEpoch());
    LastSuccess().Set(std::max(seconds, LastSuccess().Value()));
    return std::min(last->id.time, now);
  }

  absl::Time NextAfter(absl::Time time) const {
    return config_.schedule ? config_.schedule->Next(time, config_.zone) : absl::InfiniteFuture();
  }

  void FollowSchedule() {
    bool led = false;
    absl::Time due;
    // The nodes adopt their pods first.
    absl::Duration hooks_at = clock_.Monotonic() + absl::Seconds(3);
    while (stop_.Sleep(absl::Milliseconds(500))) {
      if (clock_.Monotonic() >= hooks_at) {
        RunDueHooks();
        hooks_at = clock_.Monotonic() + absl::Seconds(15);
      }
      const bool elected = !std::exchange(led, sources_.control_plane->leads());
      if (!led) continue;
      if (elected) due = std::max(NextAfter(ReadLastBackup()), clock_.Now() + kBackupCatchUpDelay);
      const absl::Time now = clock_.Now();
      due = std::min(due, NextAfter(now));  // The clock may have been set back.
      if (now < due) continue;
      Create().IgnoreError();  // It has been reported.
      due = NextAfter(clock_.Now());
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

}  // namespace skiff::cluster
