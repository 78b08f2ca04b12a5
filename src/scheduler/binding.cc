// What becomes of a placement: bindings committed in batches, and what is told of a pod that has
// found no node.
#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "scheduler/scheduler.h"

namespace skiff::scheduler {
namespace {

client::Write BindingOf(const api::Object& pod, const std::string& node) {
  auto binding = std::make_unique<corev1::Binding>();
  binding->mutable_metadata()->set_name(pod.meta().name());
  binding->mutable_metadata()->set_namespace_(pod.meta().namespace_());
  binding->mutable_metadata()->set_uid(pod.meta().uid());
  binding->mutable_target()->set_kind("Node");
  binding->mutable_target()->set_name(node);
  client::Write write;
  write.verb = client::Write::Verb::kCreate;
  write.resource = &api::ResourceOf<corev1::Pod>();
  write.name_space = pod.meta().namespace_();
  write.name = pod.meta().name();
  write.subresource = "binding";
  write.uid = pod.meta().uid();
  write.object = std::move(binding);
  return write;
}

}  // namespace

void Scheduler::Commit(CommitBatcher* batcher, std::vector<client::Write> writes,
                       absl::AnyInvocable<void(const absl::Status&) &&> done) {
  ++in_flight_;
  batcher->Commit(
      client::By("kube-scheduler", std::move(writes)), loop_,
      [this, done = std::move(done)](const absl::StatusOr<client::WriteResult>& result) mutable {
        --in_flight_;
        std::move(done)(result.status());
        if (queue_.HasWork()) PostPass();
      });
}

void Scheduler::Record(const api::Object& pod, absl::string_view type, absl::string_view reason,
                       std::string message) {
  if (record_ != nullptr) return record_(pod, type, reason, message);
  events_.Record(pod, type, reason, std::move(message));
}

void Scheduler::Bind(absl::Span<Pod* const> pods) {
  std::vector<client::Write> writes;
  std::vector<std::pair<std::string, uint64_t>> ids;
  for (const Pod* pod : pods) {
    writes.push_back(BindingOf(*pod->object, pod->node));
    ids.emplace_back(pod->info.key, pod->order);
  }
  const absl::Duration began = loop_->clock().Monotonic();
  Commit(&bindings_, std::move(writes),
         [this, began, ids = std::move(ids)](const absl::Status& status) {
           binding_durations_.Observe(absl::ToDoubleSeconds(loop_->clock().Monotonic() - began));
           for (const auto& [key, order] : ids) {
             if (Pod* pod = Find(key, order)) OnBound(*pod, status);
           }
         });
}

void Scheduler::OnBound(Pod& pod, const absl::Status& status) {
  const std::string node = pod.node.empty() ? pod.info.pod->spec().node_name() : pod.node;
  if (status.ok()) {
    pod.failed_bindings = 0;
    bound_.Increment();
    Record(*pod.object, "Normal", "Scheduled",
           absl::StrCat("Successfully assigned ", pod.info.key, " to ", node));
    return;
  }
  if (!pod.assumed) return;  // The watch has told of another outcome meanwhile.
  logger_.Warning("binding %s failed: %s", pod.info.key, status.message());
  pod.assumed = false;
  UpdateGang(pod);
  Release(pod);
  OnRoomChanged(node);  // There is room again.
  pod.failed_because = std::string(status.message());
  // That it is gone, or bound elsewhere, the watch will say before it is tried again. A conflict
  // may be over, and leave nothing to be told of; and who refuses it may say "not found" as well.
  if (!absl::IsNotFound(status)) {
    ReportFailure(pod, "SchedulerError", absl::StrCat("binding rejected: ", status.message()));
  }
  Retry(pod, pod.failed_bindings++);
}

void Scheduler::ReportFailure(Pod& pod, const std::string& reason, const std::string& message) {
  Remind();
  const absl::Time now = loop_->clock().Now();
  const std::string node = pod.nominated ? pod.node : "";
  const bool known = pod.why_not == message && pod.told_node == node;
  if (known && now - pod.told_at < kReminder / 2) return;  // Before the last reminder.
  pod.why_not = message;
  pod.told_node = node;
  pod.told_at = now;
  Record(*pod.object, "Warning", "FailedScheduling", message);
  if (known) return;
  auto changed = pod.object->CopyAs<corev1::Pod>();
  api::SetCondition("PodScheduled", "False", reason, message, now,
                    changed->mutable_status()->mutable_conditions())
      ->set_observed_generation(changed->metadata().generation());
  changed->mutable_status()->clear_nominated_node_name();
  if (!node.empty()) changed->mutable_status()->set_nominated_node_name(node);
  std::vector<client::Write> writes;
  writes.push_back(client::Write::Update(std::move(changed), "status"));
  Commit(&updates_, std::move(writes),
         [this, key = pod.info.key, order = pod.order](const absl::Status& why) {
           if (!absl::IsAborted(why) && !absl::IsUnavailable(why)) return;
           Pod* same = Find(key, order);
           if (same == nullptr) return;
           // Lost to a newer state of the pod, or to nobody's fault: said again with another
           // attempt.
           same->why_not.clear();
           TryAgain(*same);
         });
}

}  // namespace skiff::scheduler
