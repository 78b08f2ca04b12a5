#include "controllers/pipeline/pipeline_controller.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/run_data.h"
#include "client/run_protocol.h"
#include "controllers/pipeline/pipeline_plan.h"

namespace skiff::controllers {
namespace {

constexpr char kPodJobUidLabel[] = "batch.kubernetes.io/controller-uid";
constexpr absl::Duration kEvidenceRetryDelay = absl::Seconds(1);

// A source is older than the Job that names its UID, and one watch delivers both in order. So a
// source that the Job informer lacks is gone. The informers of Secrets and pods may lag behind it,
// and show only an earlier attempt, so those are read from the API server.
class JobPipelineController final : public Reconciler {
 public:
  explicit JobPipelineController(const ControllerContext& context)
      : context_(context),
        jobs_(context.informers->Of<batchv1::Job>()),
        secrets_(context.informers->Of<corev1::Secret>()) {
    jobs_.AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      if (before != nullptr && !dependents_.empty()) OnSource(before, now);
      if (before != nullptr || now != nullptr) OnDependent(before, now);
    });
  }
  ~JobPipelineController() override { *alive_ = false; }

  Plan Reconcile(const std::string& key) override {
    const auto found = waiting_.find(key);
    const api::ObjectPtr job = jobs_.Get(key);
    if (found == waiting_.end() || job == nullptr || !AwaitsJobs(*job)) return {};
    Waiting& waiting = found->second;
    for (PipelineSource& source : waiting.sources) Observe(*job, &source);
    if (ReadEvidence(key, *job, waiting)) return {};
    Plan plan = PlanPipeline(*job, waiting.sources);
    if (!plan.writes.empty() && plan.writes[0].verb == client::Write::Verb::kCreate) {
      // If the Secret is refused, as by a quota, the runner reports that in place of this event.
      plan.events.push_back({job, "Normal", "InputReady", "Created the Secret of an input: ", 0});
    }
    return plan;
  }

 private:
  struct Waiting {
    std::string uid;
    std::vector<PipelineSource> sources;
  };

  // Keeps a source's end, because the source may be deleted before the reconcile.
  void OnSource(const api::ObjectPtr& before, const api::ObjectPtr& now) {
    const std::string& uid = before->meta().uid();
    const auto found = dependents_.find(uid);
    if (found == dependents_.end()) return;
    const bool exists = now != nullptr && now->meta().uid() == uid;
    const api::ObjectPtr& last = exists ? now : before;
    const bool ended = HasJobEnded(*last);
    if (exists && !ended && !now->meta().has_deletion_timestamp()) return;
    for (const std::string& key : found->second) {
      for (PipelineSource& source : waiting_.at(key).sources) {
        if (ended && !source.copied && source.uid == uid) source.ended = last;
      }
      context_.runner->Enqueue(key);
    }
  }

  void OnDependent(const api::ObjectPtr& before, const api::ObjectPtr& now) {
    const auto has_label = [](const api::ObjectPtr& job) {
      return job != nullptr && job->meta().labels().contains(client::kAwaitsJobsLabel);
    };
    const bool waits = has_label(now) && !HasJobEnded(*now);
    if (!waits && !has_label(before)) return;
    const std::string key = client::Informer::KeyOf(now != nullptr ? *now : *before);
    if (const auto known = waiting_.find(key);
        known != waiting_.end() && (!waits || known->second.uid != now->meta().uid())) {
      for (const PipelineSource& source : known->second.sources) {
        dependents_[source.uid].erase(key);
        if (dependents_[source.uid].empty()) dependents_.erase(source.uid);
      }
      waiting_.erase(known);
    }
    if (!waits) return;
    if (!waiting_.contains(key)) {
      const Waiting& added = waiting_[key] = {now->meta().uid(), SourcesOfJob(*now)};
      for (const PipelineSource& source : added.sources) dependents_[source.uid].insert(key);
    }
    context_.runner->Enqueue(key);
  }

  void Observe(const api::Object& job, PipelineSource* source) const {
    const std::string prefix = job.meta().namespace_() + "/";
    if (secrets_.Get(prefix + client::RunSourceName(job.meta().uid(), source->uid)) != nullptr) {
      *source = {source->name, source->uid, /*copied=*/true};
      return;
    }
    const api::ObjectPtr now = jobs_.Get(prefix + source->name);
    const bool exists = now != nullptr && now->meta().uid() == source->uid;
    source->copied = false;
    source->deleted = !exists || now->meta().has_deletion_timestamp();
    if (exists && HasJobEnded(*now)) source->ended = now;
  }

  // Lists the pods of the sources that have failed, or else the output Secrets of those that are
  // complete. Returns false if nothing needs to be read.
  bool ReadEvidence(const std::string& key, const api::Object& job, const Waiting& waiting) {
    std::set<std::string> complete;
    std::set<std::string> failed;
    client::ListOptions options;
    for (const PipelineSource& source : waiting.sources) {
      if (source.ended == nullptr || source.evidence_known) continue;
      (IsJobComplete(*source.ended) ? complete : failed).insert(source.uid);
      options.revision = std::max(options.revision, source.ended->revision());
    }
    if (complete.empty() && failed.empty()) return false;
    const bool of_pods = !failed.empty();
    const char* const label = of_pods ? kPodJobUidLabel : client::kRunOutputOfLabel;
    std::set<std::string> uids = std::move(of_pods ? failed : complete);
    options.name_space = job.meta().namespace_();
    options.label_selector = absl::StrCat(label, " in (", absl::StrJoin(uids, ","), ")");
    context_.runner->Suspend(key);
    context_.client->List(
        of_pods ? api::ResourceOf<corev1::Pod>() : api::ResourceOf<corev1::Secret>(),
        std::move(options), context_.executor,
        [this, alive = alive_, key, label,
         uids = std::move(uids)](const absl::StatusOr<client::ListResult>& list) {
          if (*alive) OnEvidence(key, label, uids, list);
        });
    return true;
  }

  void OnEvidence(const std::string& key, const char* label, const std::set<std::string>& uids,
                  const absl::StatusOr<client::ListResult>& list) {
    if (!list.ok()) {
      context_.logger.Warning("cannot read the input Jobs of %s: %s", key, list.status().message());
      context_.executor->PostAfter(kEvidenceRetryDelay, [this, alive = alive_, key] {
        if (*alive) context_.runner->Resume(key);
      });
      return;
    }
    std::map<std::string, std::vector<api::ObjectPtr>> by_source;
    for (const api::ObjectPtr& item : list->items) {
      by_source[item->meta().labels().at(label)].push_back(item);
    }
    if (const auto found = waiting_.find(key); found != waiting_.end()) {
      for (PipelineSource& source : found->second.sources) {
        if (source.ended == nullptr || !uids.contains(source.uid)) continue;
        source.evidence = std::move(by_source[source.uid]);
        source.evidence_known = true;
      }
    }
    context_.runner->Resume(key);
  }

  const ControllerContext context_;
  client::Informer& jobs_;
  client::Informer& secrets_;
  std::map<std::string, Waiting> waiting_;  // By "NAMESPACE/NAME".
  // From the UID of a source to keys of `waiting_`.
  std::map<std::string, std::set<std::string>> dependents_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace

std::unique_ptr<Reconciler> MakeJobPipelineController(const ControllerContext& context) {
  return std::make_unique<JobPipelineController>(context);
}

}  // namespace skiff::controllers
