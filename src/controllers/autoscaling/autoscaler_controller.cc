#include "controllers/autoscaling/autoscaler_controller.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/same.h"
#include "api/scale.h"
#include "base/mutex.h"
#include "controllers/autoscaling/scale_target.h"

namespace skiff::controllers {
namespace {

using Autoscaler = autoscalingv2::HorizontalPodAutoscaler;

// Earlier failures of a scale write may have been conflicts.
constexpr int kScaleAttempts = 3;

// Carries answers from any thread to the control loop, for as long as the controller exists.
class ReadingInbox : public std::enable_shared_from_this<ReadingInbox> {
 public:
  explicit ReadingInbox(Executor* loop) : loop_(loop) {}
  void Close() {
    MutexLock lock(&mutex_);
    loop_ = nullptr;
  }
  void Post(Executor::Task task) {
    MutexLock lock(&mutex_);
    if (loop_ == nullptr) return;
    loop_->Post([self = shared_from_this(), task = std::move(task)]() mutable {
      if (self->IsOpen()) std::move(task)();
    });
  }

 private:
  bool IsOpen() {
    MutexLock lock(&mutex_);
    return loop_ != nullptr;
  }

  Mutex mutex_;
  Executor* loop_ ABSL_GUARDED_BY(mutex_);
};

class AutoscalerController final : public Reconciler {
 public:
  explicit AutoscalerController(const ControllerContext& context)
      : context_(context),
        autoscalers_(context.informers->Of<Autoscaler>()),
        inbox_(std::make_shared<ReadingInbox>(context.executor)) {
    EnqueueOnChange(autoscalers_, context.runner);
    context.informers->Of<corev1::ConfigMap>().AddHandler(
        [this](const api::ObjectPtr&, const api::ObjectPtr& now) {
          if (now != nullptr) OnConfigMap(now->As<corev1::ConfigMap>());
        });
    context.informers->OnEach([this](client::Informer& informer) {
      if (!api::HasScale(informer.resource())) return;
      informer.AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
        if (before != nullptr || now == nullptr) return;
        RefreshIf(now->meta().namespace_(), [&now](const auto& spec) {
          return spec.scale_target_ref().name() == now->meta().name();
        });
      });
    });
  }
  ~AutoscalerController() override { inbox_->Close(); }

  Plan Reconcile(const std::string& key) override {
    const api::ObjectPtr autoscaler = autoscalers_.Get(key);
    if (autoscaler == nullptr) {
      states_.erase(key);
      return {};
    }
    State& state = states_[key];
    if (state.fetched_for != nullptr &&
        state.fetched_for->meta().uid() != autoscaler->meta().uid()) {
      state = State();
    }
    const absl::Time now = context_.executor->clock().Now();
    const absl::StatusOr<ScaleTarget> target = FindScaleTarget(*autoscaler, context_.informers);
    ConfirmRescale(target, &state);
    const bool new_spec =
        state.fetched_for == nullptr || !api::LooksSame(state.fetched_for->As<Autoscaler>().spec(),
                                                        autoscaler->As<Autoscaler>().spec());
    Plan plan;
    if (new_spec) {
      Fetch(key, autoscaler, target, &state);
    } else if (state.awaited == 0 && state.undecided) {
      plan = Decide(autoscaler, target, now, &state);
      if (state.outdated) context_.runner->Enqueue(key);
    } else if (state.awaited == 0 && (state.outdated || now >= state.next_fetch)) {
      Fetch(key, autoscaler, target, &state);
    }
    if (state.awaited == 0) plan.WakeAt(state.next_fetch);
    return plan;
  }

 private:
  struct State {
    api::ObjectPtr fetched_for;  // The autoscaler as it was at the latest fetch.
    uint64_t fetch = 0;          // Answers to earlier fetches are ignored.
    int awaited = 0;
    std::vector<absl::StatusOr<MetricReading>> readings;
    bool undecided = false;  // The readings have not led to a decision yet.
    bool outdated = false;   // A value was published since the fetch began.
    absl::Time next_fetch;
    ScalingHistory history;
    // A scale write whose outcome is not known yet, and the count that it replaces.
    std::optional<ScalingHistory::Entry> rescale;
    int32_t rescaled_from = 0;
    int failed_rescales = 0;
  };

  template <typename Predicate>
  void RefreshIf(const std::string& name_space, Predicate affected) {
    for (const api::ObjectPtr& autoscaler : autoscalers_.In(name_space)) {
      if (!affected(autoscaler->template As<Autoscaler>().spec())) continue;
      const std::string key = client::Informer::KeyOf(*autoscaler);
      states_[key].outdated = true;
      context_.runner->Enqueue(key);
    }
  }

  void OnConfigMap(const corev1::ConfigMap& config_map) {
    const std::optional<client::PublishedSeries> series = client::SeriesOf(config_map);
    if (!series) return;
    RefreshIf(config_map.metadata().namespace_(), [&series](const auto& spec) {
      return std::any_of(spec.metrics().begin(), spec.metrics().end(), [&](const auto& metric) {
        return IdentifierOf(metric) != nullptr && IdentifierOf(metric)->name() == series->metric;
      });
    });
  }

  // The informers show the previous plan's writes, so an unchanged count means that they failed.
  static void ConfirmRescale(const absl::StatusOr<ScaleTarget>& target, State* state) {
    const auto rescale = std::exchange(state->rescale, std::nullopt);
    if (!rescale) return;
    if (target.ok() && target->spec_replicas == state->rescaled_from) {
      ++state->failed_rescales;
      state->undecided = true;
    } else {
      state->history.changes.push_back(*rescale);
      state->failed_rescales = 0;
    }
  }

  void Fetch(const std::string& key, const api::ObjectPtr& autoscaler,
             const absl::StatusOr<ScaleTarget>& target, State* state) {
    const auto& metrics = autoscaler->As<Autoscaler>().spec().metrics();
    state->fetched_for = autoscaler;
    state->fetch = ++fetches_;
    state->outdated = false;
    state->undecided = true;
    state->failed_rescales = 0;
    state->awaited = metrics.size();
    state->readings.assign(metrics.size(), absl::UnavailableError("not fetched"));
    for (int i = 0; i < metrics.size(); ++i) {
      const client::MetricsCallback done = [this, inbox = inbox_, key, fetch = state->fetch,
                                            i](absl::StatusOr<std::string> body) {
        inbox->Post([this, key, fetch, i, body = std::move(body)] { OnBody(key, fetch, i, body); });
      };
      const api::ResourceInfo* const described =
          ReferencedResource(metrics[i].object().described_object(), *context_.informers);
      const absl::StatusOr<client::MetricsQuery> query =
          target.ok() ? QueryFor(metrics[i], autoscaler->meta().namespace_(), target->selector,
                                 described == nullptr ? "" : described->qualified())
                      : target.status();
      if (!query.ok()) {
        done(query.status());
      } else if (context_.settings->query_metrics == nullptr) {
        done(absl::UnavailableError("this control plane has no metrics API"));
      } else {
        context_.settings->query_metrics(*query, done);
      }
    }
  }

  void OnBody(const std::string& key, uint64_t fetch, int index,
              const absl::StatusOr<std::string>& body) {
    const auto found = states_.find(key);
    if (found == states_.end() || found->second.fetch != fetch) return;
    State& state = found->second;
    const auto& metric = state.fetched_for->As<Autoscaler>().spec().metrics(index);
    state.readings[index] = body.ok() ? DecodeReading(metric, *body) : body.status();
    if (--state.awaited == 0) context_.runner->Enqueue(key);
  }

  void FindPodsAndRivals(AutoscalerObserved* observed) const {
    const auto selector = api::LabelSelector::Parse(observed->target->selector);
    if (!selector.ok() || selector->empty()) return;
    const std::string& name_space = observed->autoscaler->meta().namespace_();
    observed->pods = context_.informers->Of<corev1::Pod>().In(name_space);
    std::erase_if(observed->pods,
                  [&](const auto& pod) { return !selector->Matches(pod->meta().labels()); });
    for (const api::ObjectPtr& other : autoscalers_.In(name_space)) {
      if (other == observed->autoscaler) continue;
      const auto target = FindScaleTarget(*other, context_.informers);
      if (!target.ok() || target->selector.empty()) continue;
      const auto theirs = api::LabelSelector::Parse(target->selector);
      const auto shared = [&](const auto& pod) { return theirs->Matches(pod->meta().labels()); };
      if (theirs.ok() && std::any_of(observed->pods.begin(), observed->pods.end(), shared)) {
        observed->rivals.push_back(other->meta().name());
      }
    }
  }

  Plan Decide(const api::ObjectPtr& autoscaler, const absl::StatusOr<ScaleTarget>& target,
              absl::Time now, State* state) const {
    AutoscalerObserved observed;
    observed.autoscaler = autoscaler;
    observed.target = target;
    if (target.ok()) FindPodsAndRivals(&observed);
    observed.readings = state->readings;
    observed.history = std::move(state->history);
    observed.scale_rejected = state->failed_rescales >= kScaleAttempts;
    observed.now = now;
    AutoscalerDecision decision = ReconcileAutoscaler(observed);
    state->history = std::move(decision.history);
    state->undecided = false;
    state->next_fetch = now + kAutoscalerSyncPeriod;
    if (decision.replica_change != 0) {
      state->rescale = {now, decision.replica_change};
      state->rescaled_from = target->spec_replicas;
    }
    return std::move(decision.plan);
  }

  const ControllerContext context_;
  client::Informer& autoscalers_;
  const std::shared_ptr<ReadingInbox> inbox_;
  std::map<std::string, State> states_;  // By the autoscaler's key.
  uint64_t fetches_ = 0;
};

}  // namespace

std::unique_ptr<Reconciler> MakeHorizontalPodAutoscaler(const ControllerContext& context) {
  return std::make_unique<AutoscalerController>(context);
}

}  // namespace skiff::controllers
