#include "controllers/queue/queue_controller.h"

#include <map>
#include <set>

#include "absl/strings/str_cat.h"
#include "api/storage.h"
#include "controllers/queue/request_meter.h"
#include "k8s.io/api/admissionregistration/v1/generated.pb.h"

namespace skiff::controllers {
namespace {

// A conflict on one Job repeats the whole transaction, so it is kept small.
constexpr size_t kAdmissionsPerPlan = 64;
// The annotations of an object hold 256 KiB. Without turns, equal users go by arrival.
constexpr size_t kLongestQueueTurns = 200 << 10;

class JobQueueController final : public Reconciler {
 public:
  explicit JobQueueController(const ControllerContext& context)
      : context_(context), runner_(context.runner) {
    context.informers->Of<batchv1::Job>().AddHandler(
        [this](const api::ObjectPtr& before, const api::ObjectPtr& now) { OnJob(before, now); });
    context.informers->Of<corev1::ConfigMap>().AddHandler(
        [this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
          if (before != nullptr || now != nullptr)
            OnConfigMap(now != nullptr ? *now : *before, now);
        });
    context.informers->Of<corev1::Pod>().AddHandler(
        [this](const api::ObjectPtr& before, const api::ObjectPtr& now) { OnPod(before, now); });
    for (const api::ResourceInfo* resource :
         {&api::ResourceOf<corev1::LimitRange>(), &api::ResourceOf<nodev1::RuntimeClass>(),
          &api::ResourceOf<admissionregistrationv1::MutatingAdmissionPolicy>(),
          &api::ResourceOf<admissionregistrationv1::MutatingAdmissionPolicyBinding>(),
          &api::ResourceOf<admissionregistrationv1::MutatingWebhookConfiguration>()}) {
      context.informers->Of(*resource).AddHandler(
          [this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
            const api::ObjectPtr& object = now != nullptr ? now : before;
            if (object != nullptr) OnAdmissionChanged(object->meta().namespace_());
          });
    }
  }

  Plan Reconcile(const std::string& key) override {
    const auto found = queues_.find(key);
    if (found == queues_.end()) return {};
    State& state = found->second;
    if (Plan warnings = WarnOfStuckJobs(key, &state); !warnings.events.empty()) {
      runner_->Enqueue(key);
      return warnings;
    }
    if (state.definition == nullptr) {
      if (state.jobs.empty()) queues_.erase(found);
      return {};
    }
    if (Plan records = state.meter.PlanRecords(); !records.writes.empty()) return records;
    const bool limits_resources = !state.jobs.definition().resources.empty();
    if (limits_resources && state.meter.StartDryRuns(state.jobs.Admit(kAdmissionsPerPlan).jobs)) {
      return {};
    }
    Plan plan = PlanAdmissions(*state.definition, state.jobs);
    if (limits_resources) plan.WakeAt(state.meter.retry_at());
    return plan;
  }

 private:
  struct State {
    State(const ControllerContext& context, const ActiveJobPods& pods, const std::string& key)
        : meter(context, pods, key) {}

    RequestMeter meter;
    api::ObjectPtr definition;  // Null: only Jobs name this queue.
    client::JobQueue jobs;
    std::set<std::string> unchecked;  // Waiting Jobs that may need a warning.
  };

  State& StateOf(const std::string& key) {
    return queues_.try_emplace(key, context_, pods_, key).first->second;
  }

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
      StateOf(old_key).jobs.Erase(before->meta().name());
      StateOf(old_key).meter.Forget(before->meta().name());
      runner_->Enqueue(old_key);
    }
    if (key.empty()) return;
    State& state = StateOf(key);
    state.jobs.Put(now);
    const std::string& name = now->meta().name();
    const auto requests = [](const api::ObjectPtr& job) {
      return api::AnnotationValue(job->meta(), client::kQueueRequestsAnnotation);
    };
    const bool is_new = old_key != key || before->meta().uid() != now->meta().uid();
    const bool changed = is_new || before->meta().generation() != now->meta().generation();
    if (changed || requests(before) != requests(now)) state.unchecked.insert(name);
    if (!state.jobs.contains(name)) {
      state.meter.Forget(name);
    } else if (is_new || (changed && now->As<batchv1::Job>().spec().suspend())) {
      state.meter.Invalidate(*now);
    }
    runner_->Enqueue(key);
  }

  static const metav1::OwnerReference* JobOfActivePod(const api::ObjectPtr& pod) {
    const metav1::OwnerReference* owner = pod == nullptr ? nullptr : ControllerOf(*pod);
    return owner != nullptr && owner->kind() == "Job" && IsPodActive(pod->As<corev1::Pod>())
               ? owner
               : nullptr;
  }

  void OnPod(const api::ObjectPtr& before, const api::ObjectPtr& now) {
    const metav1::OwnerReference* const old_owner = JobOfActivePod(before);
    if (old_owner != nullptr) {
      auto& siblings = pods_[old_owner->uid()];
      siblings.erase(before->meta().name());
      if (siblings.empty()) pods_.erase(old_owner->uid());
    }
    const metav1::OwnerReference* const owner = JobOfActivePod(now);
    if (owner == nullptr) return;
    pods_[owner->uid()][now->meta().name()] = now;
    if (old_owner != nullptr && before->meta().generation() == now->meta().generation()) return;
    const api::ObjectPtr job = context_.informers->Of<batchv1::Job>().Get(
        absl::StrCat(now->meta().namespace_(), "/", owner->name()));
    const std::string key = job == nullptr ? "" : KeyOfQueue(*job, client::QueueOfJob(job->meta()));
    if (key.empty()) return;
    StateOf(key).meter.Invalidate(*job);
    runner_->Enqueue(key);
  }

  // `name_space` is empty if the change concerns all namespaces.
  void OnAdmissionChanged(const std::string& name_space) {
    for (auto& [key, state] : queues_) {
      if (!name_space.empty() && !key.starts_with(name_space + "/")) continue;
      for (const std::string& name : state.jobs.WaitingNames()) {
        state.meter.Invalidate(*state.jobs.FindWaiting(name));
      }
      runner_->Enqueue(key);
    }
  }

  void OnConfigMap(const api::Object& map, const api::ObjectPtr& now) {
    const std::string key = KeyOfQueue(map, client::QueueOfConfigMap(map.meta()));
    if (key.empty()) return;
    State& state = StateOf(key);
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
      } else if (const std::string cause = state->jobs.WhyUnmeasured(name); !cause.empty()) {
        plan.events.push_back({job, "Warning", "FailedCreate",
                               absl::StrCat("The Job waits in queue \"", queue,
                                            "\" until its pod can be created: ", cause)});
      }
    }
    return plan;
  }

  const ControllerContext context_;
  Runner* const runner_;
  ActiveJobPods pods_;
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
