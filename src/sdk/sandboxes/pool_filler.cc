#include "sdk/sandboxes/pool_filler.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "api/time.h"
#include "base/clock.h"
#include "base/rng.h"
#include "sdk/sandboxes/pool_pod.h"

namespace skiff::sdk {
namespace {

constexpr absl::Duration kPoolRequestRetry = absl::Seconds(1);
constexpr absl::Duration kOverdueDeletion = absl::Seconds(15);

}  // namespace

PoolFiller::PoolFiller(ClusterAccess* cluster, std::shared_ptr<PoolStock> stock,
                       SandboxPoolOptions options, corev1::Pod pod)
    : cluster_(cluster),
      stock_(std::move(stock)),
      options_(std::move(options)),
      pod_(std::move(pod)) {}

void PoolFiller::Run() {
  DeleteAbandonedPods();
  while (!stock_->ended()) stock_->wakeup()->WaitFor(Step());
  watch_.reset();
}

// Removes the records of sandboxes whose pool's process has died.
void PoolFiller::DeleteAbandonedPods() {
  const auto ended = cluster_->UseObjects([this](Objects& objects) {
    return objects.List(
        {"pods", options_.sandbox.name_space, kSandboxPoolLabel, "status.phase=Failed"});
  });
  if (!ended.ok()) return;
  for (const api::ObjectPtr& pod : ended->items) {
    if (!EndedUnclaimed(pod->As<corev1::Pod>())) continue;
    cluster_->Delete(RefOf(pod->meta().name())).IgnoreError();
  }
}

absl::Duration PoolFiller::Step() {
  if (watch_ != nullptr) {
    while (const std::optional<skiff::WatchEvent> event = events_->Take()) OnEvent(*event);
    watch_end_ = events_->WatchStatus();
    if (!watch_end_.ok()) {
      watch_.reset();
      next_watch_ = WaitDeadline(kPoolRequestRetry);
    }
  }
  if (const absl::Status open = cluster_->Traits().status(); !open.ok()) {
    stock_->End(open);
    return absl::ZeroDuration();
  }
  const absl::Status watching = KeepWatching();
  absl::Duration retry_in = watching.ok() ? absl::InfiniteDuration() : kPoolRequestRetry;
  for (auto it = starting_.begin(); it != starting_.end();) {
    const auto [name, start] = *it++;
    if (!start.deadline.passed()) continue;
    FailStart(name, absl::DeadlineExceededError("timed out: " + start.progress));
  }
  // A pod is replaced only after its deletion has been stored.
  if (const absl::Status deleted = DeleteDiscarded(); !deleted.ok()) {
    if (!absl::IsUnavailable(deleted) && stock_->BeginStart(&retry_in)) {
      stock_->OnStartFailed(deleted);
    }
    return kPoolRequestRetry;
  }
  // One start for each step, so that a sandbox that runs does not wait for the others' creation.
  if (stock_->BeginStart(&retry_in)) {
    watching.ok() ? Create() : stock_->OnStartFailed(watching);
    return absl::ZeroDuration();
  }
  for (const auto& [name, start] : starting_) retry_in = std::min(retry_in, start.deadline.left());
  return retry_in;
}

absl::Status PoolFiller::KeepWatching() {
  if (watch_ != nullptr) return absl::OkStatus();
  if (!next_watch_.passed()) return watch_end_;
  events_ = std::make_shared<Inbox<skiff::WatchEvent>>(stock_->wakeup());
  SKIFF_ASSIGN_OR_RETURN(
      watch_, cluster_->Watch(
                  {"pods", options_.sandbox.name_space, Selector(), ""},
                  [events = events_](skiff::WatchEvent event) { events->Push(std::move(event)); },
                  [events = events_](absl::Status why) { events->End(std::move(why)); }));
  // The new watch does not report a pod that was deleted while there was none.
  for (auto it = starting_.begin(); it != starting_.end();) {
    const std::string name = (it++)->first;
    const absl::Status found = cluster_->Get(RefOf(name)).status();
    if (absl::IsNotFound(found)) FailStart(name, absl::UnavailableError(found.message()));
  }
  return absl::OkStatus();
}

// The pool chooses the name, so that it can delete a pod whose creation got no response.
void PoolFiller::Create() {
  const std::string uuid = Rng::FromSystem().Uuid();
  const std::string name = "sandbox-" + uuid.substr(uuid.rfind('-') + 1);
  pod_.mutable_metadata()->set_name(name);
  std::string json;
  api::EncodeJson(pod_, {.kind = "Pod", .api_version = "v1"}, &json);
  const absl::Status created = cluster_->Create(json, options_.sandbox.name_space).status();
  if (created.ok()) {
    starting_.emplace(name, Start{WaitDeadline(options_.sandbox.start_timeout),
                                  absl::StrCat("sandbox ", name, " has not started")});
    return;
  }
  const bool rejected = absl::IsInvalidArgument(created) || absl::IsPermissionDenied(created) ||
                        absl::IsNotFound(created) || absl::IsAlreadyExists(created);
  if (!rejected) to_delete_.push_back(name);
  stock_->OnStartFailed(created);
}

void PoolFiller::OnEvent(const skiff::WatchEvent& event) {
  corev1::Pod pod;
  if (!api::DecodeJson(event.object_json, &pod).ok()) return;
  const std::string& name = pod.metadata().name();
  const absl::Status state =
      event.type == skiff::WatchEvent::Type::kDeleted
          ? SandboxEnded(absl::StrCat("sandbox ", name, " has ended: its pod was deleted"))
          : StateOfSandbox(pod);
  const auto start = starting_.find(name);
  if (start == starting_.end()) {
    if (absl::IsAborted(state)) stock_->Discard(name);
    return;
  }
  if (absl::IsUnavailable(state)) {
    start->second.progress = std::string(state.message());
    return stock_->SetProgress(start->second.progress);
  }
  const absl::Status added = state.ok() ? AddToStock(pod) : state;
  if (!added.ok()) return FailStart(name, added);
  starting_.erase(start);
}

absl::Status PoolFiller::AddToStock(const corev1::Pod& pod) {
  SKIFF_ASSIGN_OR_RETURN(std::unique_ptr<PoolMember> member,
                         PoolMember::Reserve(cluster_, pod, options_.max_idle));
  // Otherwise a pod that is pinned to a cordoned node would be replaced without a pause.
  SKIFF_ASSIGN_OR_RETURN(const std::string defect, member->FindDefect(stock_->checks_nodes()));
  if (!defect.empty()) return absl::UnavailableError(defect);
  stock_->OnStarted(std::move(member));
  return absl::OkStatus();
}

void PoolFiller::FailStart(const std::string& name, const absl::Status& why) {
  to_delete_.push_back(name);
  starting_.erase(name);
  stock_->OnStartFailed(why);
}

absl::Status PoolFiller::DeleteDiscarded() {
  for (std::string& name : stock_->TakeDiscarded()) to_delete_.push_back(std::move(name));
  for (; !to_delete_.empty(); to_delete_.pop_back()) {
    SKIFF_RETURN_IF_ERROR(cluster_->Delete(RefOf(to_delete_.back())));
  }
  return absl::OkStatus();
}

absl::Status PoolFiller::DeletePods(absl::Duration wait) {
  for (const auto& [name, start] : std::exchange(starting_, {})) {
    to_delete_.push_back(name);
    stock_->OnStartFailed(absl::UnavailableError("the sandbox pool is closed"));
  }
  if (!cluster_->Traits().ok()) return absl::OkStatus();  // Their sessions have closed.
  for (std::string& name : stock_->TakeDiscarded()) to_delete_.push_back(std::move(name));
  const std::vector<std::string> names = to_delete_;
  SKIFF_RETURN_IF_ERROR(DeleteDiscarded());
  if (wait == absl::ZeroDuration()) return absl::OkStatus();
  const WaitDeadline deadline(wait);
  for (const std::string& name : names) {
    SKIFF_RETURN_IF_ERROR(cluster_->Wait(RefOf(name), "delete", deadline.left()));
  }
  AwaitEarlierDeletions(deadline);
  return absl::OkStatus();
}

// A pod on a node that has died never goes away, and must not make every Close fail.
void PoolFiller::AwaitEarlierDeletions(const WaitDeadline& deadline) {
  const auto left = cluster_->UseObjects([this](Objects& objects) {
    return objects.List({"pods", options_.sandbox.name_space, Selector(), ""});
  });
  if (!left.ok()) return;
  for (const api::ObjectPtr& pod : left->items) {
    if (!pod->meta().has_deletion_timestamp()) continue;
    const absl::Duration overdue_in =
        api::ToAbsl(pod->meta().deletion_timestamp()) + kOverdueDeletion - SystemClock().Now();
    const absl::Duration wait = std::min({overdue_in, kOverdueDeletion, deadline.left()});
    if (wait <= absl::ZeroDuration()) continue;
    cluster_->Wait(RefOf(pod->meta().name()), "delete", wait).IgnoreError();
  }
}

std::string PoolFiller::Selector() const {
  return absl::StrCat(kSandboxPoolLabel, "=", pod_.metadata().labels().at(kSandboxPoolLabel));
}

ObjectRef PoolFiller::RefOf(const std::string& name) const {
  return {"pods", options_.sandbox.name_space, name};
}

}  // namespace skiff::sdk
