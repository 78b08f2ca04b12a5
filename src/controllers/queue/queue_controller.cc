#include "controllers/queue/queue_controller.h"

#include <map>
#include <set>

#include "absl/strings/str_cat.h"

namespace skiff::controllers {
namespace {

// A conflict on one Job repeats the whole transaction, so it is kept small.
constexpr size_t kAdmissionsPerPlan = 64;
// The annotations of an object hold 256 KiB. Without turns, equal users go by arrival.
constexpr size_t kLongestQueueTurns = 200 << 10;

class JobQueueController final : public Reconciler {
 public:
  explicit JobQueueController(const ControllerContext& context) : runner_(context.runner) {
    context.informers->Of<batchv1::Job>().AddHandler(
        [this](const api::ObjectPtr& before, const api::ObjectPtr& now) { OnJob(before, now); });
    context.informers->Of<corev1::ConfigMap>().AddHandler(
        [this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
          if (before != nullptr || now != nullptr)
            OnConfigMap(now != nullptr ? *now : *before, now);
        });
  }

  Plan Reconcile(const std::string& key) override {
    const auto found = queues_.find(key);
    if (found == queues_.end()) return {};
    State& state = found->second;
    if (Plan warnings = WarnOfStuckJobs(key, &state); !warnings.events.empty()) {
      runner_->Enqueue(key);
      return warnings;
    }
    if (state.definition != nullptr) return PlanAdmissions(*state.definition, state.jobs);
    if (state.jobs.empty()) queues_.erase(found);
    return {};
  }

 private:
  struct State {
    api::ObjectPtr definition;  // Null: only Jobs name this queue.
    client::JobQueue jobs;
    std::set<std::string> unchecked;  // Waiting Jobs that may need a warning.
  };

  static std::string KeyOfQueue(const api::Object& object, const std::string& queue) {
    return queue.empty() ? "" : absl::StrCat(object.meta().namespace_(), "/", queue);
  }

  void OnJob(const api::ObjectPtr& before, const api::ObjectPtr& now) {
    const auto key_of = [](const api::ObjectPtr& job) {
      return job == nullptr ? "" : KeyOfQueue(*job, client::QueueOfJob(job->meta()));
    };
    const std::string old_key = key_of(before);
    const std::string key = key_of(now);
    if (!old_key.empty() && old_key != key) {
      queues_[old_key].jobs.Erase(before->meta().name());
      runner_->Enqueue(old_key);
    }
    if (key.empty()) return;
    State& state = queues_[key];
    state.jobs.Put(now);
    if (old_key != key || before->meta().uid() != now->meta().uid() ||
        before->meta().generation() != now->meta().generation()) {
      state.unchecked.insert(now->meta().name());
    }
    runner_->Enqueue(key);
  }

  void OnConfigMap(const api::Object& map, const api::ObjectPtr& now) {
    const std::string key = KeyOfQueue(map, client::QueueOfConfigMap(map.meta()));
    if (key.empty()) return;
    State& state = queues_[key];
    state.definition = now;
    std::vector<api::FieldError> ignored;  // The API server has refused what is invalid.
    if (now == nullptr ||
        state.jobs.Define(client::ParseQueueDefinition(now->As<corev1::ConfigMap>(), &ignored))) {
      for (std::string& name : state.jobs.WaitingNames()) state.unchecked.insert(std::move(name));
    }
    runner_->Enqueue(key);
  }

  static Plan WarnOfStuckJobs(const std::string& key, State* state) {
    const std::string queue = key.substr(key.find('/') + 1);
    Plan plan;
    while (!state->unchecked.empty() && plan.events.size() < size_t{kBurst}) {
      const std::string name =
          std::move(state->unchecked.extract(state->unchecked.begin()).value());
      const api::ObjectPtr job = state->jobs.FindWaiting(name);
      if (job == nullptr) continue;
      if (state->definition == nullptr) {
        plan.events.push_back(
            {job, "Warning", "QueueNotFound",
             absl::StrCat("The Job waits for queue \"", queue, "\", which does not exist: define ",
                          "it, or create the ConfigMap ", client::kQueueNamePrefix, queue)});
      } else if (const std::string why = state->jobs.WhyOversized(name); !why.empty()) {
        plan.events.push_back({job, "Warning", "ExceedsQueueLimit",
                               absl::StrCat("The Job can never fit queue \"", queue, "\": ", why,
                                            "; raise the limit, or delete the Job")});
      }
    }
    return plan;
  }

  Runner* const runner_;
  std::map<std::string, State> queues_;  // By "NAMESPACE/QUEUE".
};

}  // namespace

Plan PlanAdmissions(const api::Object& definition, const client::JobQueue& queue) {
  const client::JobQueue::Admission admission = queue.Admit(kAdmissionsPerPlan);
  Plan plan;
  for (const api::ObjectPtr& job : admission.jobs) {
    auto resumed = job->CopyAs<batchv1::Job>();
    resumed->mutable_spec()->set_suspend(false);
    plan.writes.push_back(client::Write::Update(std::move(resumed)));
  }
  if (admission.turns == queue.definition().turns) return plan;
  const std::string turns = client::EncodeQueueTurns(admission.turns);
  if (turns.size() > kLongestQueueTurns) return plan;
  auto changed = definition.CopyAs<corev1::ConfigMap>();
  (*changed->mutable_metadata()->mutable_annotations())[client::kQueueTurnsAnnotation] = turns;
  plan.writes.push_back(client::Write::Update(std::move(changed)));
  return plan;
}

std::unique_ptr<Reconciler> MakeJobQueueController(const ControllerContext& context) {
  return std::make_unique<JobQueueController>(context);
}

}  // namespace skiff::controllers
