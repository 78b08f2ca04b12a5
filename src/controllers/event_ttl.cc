#include "controllers/event_ttl.h"

#include <algorithm>

#include "api/time.h"

namespace skiff::controllers {
namespace {

constexpr absl::Duration kKept = absl::Hours(1);
constexpr size_t kEventDeleteBatch = 250;

// Events of other writers stay for their hour.
bool IsRoutineEvent(const api::Object& object) {
  const auto& event = object.As<corev1::Event>();
  const auto& writers = event.metadata().managed_fields();
  return event.type() == "Normal" &&
         std::any_of(writers.begin(), writers.end(), [](const auto& writer) {
           return writer.manager() == "kubelet" || writer.manager() == "kube-scheduler" ||
                  writer.manager() == "kube-controller-manager";
         });
}

}  // namespace

Plan ReconcileEvent(const api::ObjectPtr& event, absl::Time now) {
  const api::ObjectPtr parsed = api::Object::Parsed(event);
  const auto& typed = parsed->As<corev1::Event>();
  absl::Time last = api::ToAbsl(typed.metadata().creation_timestamp());
  // What lies ahead keeps nothing: whoever may write events would fill the cluster for good.
  const auto note = [&](absl::Time when) {
    if (when <= now) last = std::max(last, when);
  };
  if (typed.has_last_timestamp()) note(api::ToAbsl(typed.last_timestamp()));
  if (typed.series().has_last_observed_time()) {
    note(api::ToAbsl(typed.series().last_observed_time()));
  }
  Plan plan;
  if (now < last + kKept) {
    plan.WakeAt(last + kKept);
  } else {
    plan.writes.push_back(client::Write::Delete(*event));
  }
  return plan;
}

bool EventLimit::Observe(const api::ObjectPtr& before, const api::ObjectPtr& now) {
  if (before != nullptr) by_age_.erase({before->revision(), before->meta().uid()});
  if (now != nullptr && IsRoutineEvent(*now)) {
    by_age_[{now->revision(), now->meta().uid()}] = api::Object::Packed(now);
  }
  return by_age_.size() > kMostEvents;
}

Plan EventLimit::Reconcile() const {
  Plan plan;
  if (by_age_.size() <= kMostEvents) return plan;
  const size_t count = std::min(by_age_.size() - kMostEvents, 7 * kEventDeleteBatch);
  for (const auto& [age, event] : by_age_) {
    if (plan.writes.size() == count + kEventDeleteBatch) break;
    plan.writes.push_back(client::Write::Delete(*event));
  }
  return plan;
}

}  // namespace skiff::controllers
