#include "docker/containers/container_table.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/container_annotations.h"
#include "api/resource.h"
#include "base/notification.h"
#include "base/run_on_loop.h"
#include "base/status.h"
#include "docker/containers/container_record.h"

namespace skiff::docker {
namespace {

constexpr absl::Duration kCancelPoll = absl::Milliseconds(100);
constexpr absl::Duration kLongestSync = absl::Minutes(1);
constexpr int kMostConflicts = 100;

absl::Status NoSuchContainer(absl::string_view name) {
  return absl::NotFoundError(absl::StrCat("No such container: ", name));
}

absl::Status Stopping() { return absl::UnavailableError("the daemon is stopping"); }

absl::StatusOr<client::WriteResult> CommitAndWait(const Context& context, client::Write write) {
  absl::StatusOr<client::WriteResult> result = Stopping();
  Notification done;
  // The notification also comes if the callback is dropped.
  std::shared_ptr<void> signal(nullptr, [&done](void*) { done.Notify(); });
  std::vector<client::Write> writes;
  writes.push_back(std::move(write));
  context.client->Commit(
      client::By("docker", std::move(writes)), context.loop,
      [&result, signal = std::move(signal)](absl::StatusOr<client::WriteResult> reply) mutable {
        result = std::move(reply);
        signal.reset();
      });
  done.WaitForNotification();
  return result;
}

}  // namespace

ContainerTable::Lock::Lock(ContainerTable* table, EntryPtr entry)
    : table_(table), entry_(std::move(entry)) {
  MutexLock lock(&table_->mutex_);
  table_->changed_.Await(&table_->mutex_, [this] { return !entry_->locked_; });
  entry_->locked_ = true;
}

ContainerTable::Lock::~Lock() {
  MutexLock lock(&table_->mutex_);
  entry_->locked_ = false;
  table_->changed_.NotifyAll();
}

absl::Status ContainerTable::Start() {
  RunOnLoop(context_.loop, [this] {
    client::WatchOptions options;
    options.name_space = context_.name_space;
    options.label_selector = kContainerLabel;
    informer_ = std::make_unique<client::Informer>(context_.client, context_.loop,
                                                   api::ResourceOf<corev1::Pod>(), options);
    informer_->AddHandler(std::bind_front(&ContainerTable::OnPod, this));
    informer_->Start();
  });
  MutexLock lock(&mutex_);
  const absl::Status synced =
      Wait([this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return synced_; }, kLongestSync);
  return synced.ok() ? synced : Annotate(synced, "cannot list the pods of Docker containers");
}

void ContainerTable::Interrupt() {
  MutexLock lock(&mutex_);
  interrupted_ = true;
  changed_.NotifyAll();
}

void ContainerTable::Stop() {
  RunOnLoop(context_.loop, [this] { informer_.reset(); });
}

absl::Status ContainerTable::Wait(absl::FunctionRef<bool()> done, absl::Duration timeout) {
  changed_.AwaitFor(&mutex_, timeout,
                    [&]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return interrupted_ || done(); });
  if (done()) return absl::OkStatus();
  return interrupted_ ? Stopping() : absl::DeadlineExceededError("timed out");
}

void ContainerTable::OnPod(const api::ObjectPtr& before, const api::ObjectPtr& now) {
  EntryPtr entry;
  {
    MutexLock lock(&mutex_);
    if (before == nullptr && now == nullptr) {
      synced_ = true;
      return changed_.NotifyAll();
    }
    const api::ObjectPtr& pod = now != nullptr ? now : before;
    if (const auto known = by_pod_name_.find(pod->meta().name()); known != by_pod_name_.end()) {
      entry = known->second;
    } else if (now != nullptr) {
      const auto record =
          DecodeRecord(api::PodAnnotation(pod->As<corev1::Pod>(), kRecordAnnotation));
      if (!record.ok() || entries_.contains(record->id)) {
        if (before != nullptr) return;
        return context_.log.Warning("pod %s is not a Docker container: %s", pod->meta().name(),
                                    record.ok() ? "its ID is in use" : record.status().message());
      }
      entry = std::make_shared<ContainerEntry>();
      entries_[record->id] = by_pod_name_[pod->meta().name()] = entry;
    }
    if (entry == nullptr || !Apply(*entry, pod, now == nullptr) || !synced_) return;
  }
  on_change_(entry);
}

bool ContainerTable::Apply(ContainerEntry& entry, const api::ObjectPtr& pod, bool deleted) {
  const ContainerPtr before = entry.snapshot_;
  if (entry.pod_deleted_) return false;
  // The reply to a write can be ahead of the watch.
  const bool is_newer = before == nullptr || before->object->revision() < pod->revision();
  if (!is_newer && !deleted) return false;
  const auto next =
      before == nullptr ? std::make_shared<Container>() : std::make_shared<Container>(*before);
  if (is_newer) next->object = pod;
  const std::string text = api::PodAnnotation(next->pod(), kRecordAnnotation);
  if (before == nullptr || text != api::PodAnnotation(before->pod(), kRecordAnnotation)) {
    absl::StatusOr<ContainerRecord> record = DecodeRecord(text);
    if (before == nullptr && !record.ok()) return false;
    if (record.ok() && (before == nullptr || record->id == before->id)) {
      static_cast<ContainerRecord&>(*next) = *std::move(record);
    }
  }
  deleted ? ReadStateOfDeletedPod(next.get()) : ReadState(next.get());
  entry.pod_deleted_ = deleted;
  entry.snapshot_ = next;
  changed_.NotifyAll();
  return deleted || before == nullptr || before->status != next->status ||
         before->runs_started != next->runs_started || before->runs_ended != next->runs_ended;
}

absl::StatusOr<EntryPtr> ContainerTable::Find(absl::string_view name_or_id) const {
  MutexLock lock(&mutex_);
  const auto first = entries_.lower_bound(name_or_id);
  if (first != entries_.end() && first->first == name_or_id && first->second->snapshot_) {
    return first->second;
  }
  const absl::string_view name = absl::StripPrefix(name_or_id, "/");
  for (const auto& [id, entry] : entries_) {
    if (entry->snapshot_ != nullptr && entry->snapshot_->name == name) return entry;
  }
  EntryPtr found;
  for (auto it = first; it != entries_.end() && absl::StartsWith(it->first, name_or_id); ++it) {
    if (it->second->snapshot_ == nullptr || name_or_id.empty()) continue;
    if (found != nullptr) {
      return absl::InvalidArgumentError(
          absl::StrCat("multiple IDs found with provided prefix: ", name_or_id));
    }
    found = it->second;
  }
  if (found == nullptr) return NoSuchContainer(name_or_id);
  return found;
}

std::vector<EntryPtr> ContainerTable::Entries() const {
  MutexLock lock(&mutex_);
  std::vector<EntryPtr> out;
  for (const auto& [id, entry] : entries_) {
    if (entry->snapshot_ != nullptr) out.push_back(entry);
  }
  std::sort(out.begin(), out.end(), [](const EntryPtr& a, const EntryPtr& b) {
    return a->snapshot_->created > b->snapshot_->created;
  });
  return out;
}

ContainerPtr ContainerTable::Snapshot(const EntryPtr& entry) const {
  MutexLock lock(&mutex_);
  return entry->snapshot_;
}

bool ContainerTable::IsPodDeleted(const EntryPtr& entry) const {
  MutexLock lock(&mutex_);
  return entry->pod_deleted_;
}

absl::StatusOr<ContainerPtr> ContainerTable::Await(const EntryPtr& entry,
                                                   absl::FunctionRef<bool(const Container&)> done,
                                                   absl::Duration timeout,
                                                   const std::function<bool()>& cancelled) {
  for (;;) {
    const absl::Duration step = cancelled ? std::min(timeout, kCancelPoll) : timeout;
    timeout = step == timeout ? absl::ZeroDuration() : timeout - step;
    {
      MutexLock lock(&mutex_);
      const absl::Status waited =
          Wait([&] { return entry->snapshot_->removed || done(*entry->snapshot_); }, step);
      if (waited.ok()) return entry->snapshot_;
      if (!absl::IsDeadlineExceeded(waited) || timeout <= absl::ZeroDuration()) return waited;
    }
    if (cancelled()) return absl::CancelledError("the client has gone");
  }
}

absl::Status ContainerTable::AwaitPodDeleted(const EntryPtr& entry, absl::Duration timeout) {
  MutexLock lock(&mutex_);
  return Wait([&] { return entry->pod_deleted_; }, timeout);
}

absl::Status ContainerTable::CheckNameIsFree(const std::string& name) const {
  for (const auto& [id, entry] : entries_) {
    if (entry->claimed_name_ == name || (entry->snapshot_ && entry->snapshot_->name == name)) {
      return absl::AlreadyExistsError(absl::StrCat(
          "Conflict. The container name \"/", name, "\" is already in use by container \"", id,
          "\". Remove or rename that container to reuse the name."));
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<EntryPtr> ContainerTable::Reserve(const std::string& id, const std::string& name) {
  MutexLock lock(&mutex_);
  SKIFF_RETURN_IF_ERROR(CheckNameIsFree(name));
  const EntryPtr entry = entries_[id] = std::make_shared<ContainerEntry>();
  entry->claimed_name_ = name;
  return entry;
}

absl::Status ContainerTable::ClaimName(const EntryPtr& entry, const std::string& name) {
  MutexLock lock(&mutex_);
  if (!name.empty()) SKIFF_RETURN_IF_ERROR(CheckNameIsFree(name));
  entry->claimed_name_ = name;
  return absl::OkStatus();
}

void ContainerTable::Erase(const EntryPtr& entry) {
  MutexLock lock(&mutex_);
  const auto is_entry = [&](const auto& each) { return each.second == entry; };
  std::erase_if(entries_, is_entry);
  std::erase_if(by_pod_name_, is_entry);
}

absl::StatusOr<ContainerPtr> ContainerTable::Commit(const EntryPtr& entry, client::Write write) {
  SKIFF_ASSIGN_OR_RETURN(const client::WriteResult result,
                         CommitAndWait(context_, std::move(write)));
  bool changed = false;
  {
    MutexLock lock(&mutex_);
    changed = Apply(*entry, result.objects[0], /*deleted=*/false);
    if (entry->snapshot_ == nullptr) return absl::InternalError("the pod has lost its record");
  }
  if (changed) RunOnLoop(context_.loop, [&] { on_change_(entry); });
  return Snapshot(entry);
}

absl::StatusOr<ContainerPtr> ContainerTable::CreatePod(const EntryPtr& entry, corev1::Pod pod) {
  {
    MutexLock lock(&mutex_);
    by_pod_name_[pod.metadata().name()] = entry;
  }
  return Commit(entry, client::Write::Create(std::make_unique<corev1::Pod>(std::move(pod))));
}

absl::StatusOr<ContainerPtr> ContainerTable::EditPod(
    const EntryPtr& entry, absl::FunctionRef<absl::Status(corev1::Pod*)> edit,
    const std::string& subresource) {
  for (int conflicts = 0;; ++conflicts) {
    const ContainerPtr current = Snapshot(entry);
    std::unique_ptr<corev1::Pod> pod = current->object->CopyAs<corev1::Pod>();
    SKIFF_RETURN_IF_ERROR(edit(pod.get()));
    auto result = Commit(entry, client::Write::Update(std::move(pod), subresource));
    if (absl::IsNotFound(result.status())) return NoSuchContainer(current->id);
    if (!absl::IsAborted(result.status()) || conflicts == kMostConflicts) return result;
    MutexLock lock(&mutex_);
    const absl::Status newer =
        Wait([&] { return entry->pod_deleted_ || entry->snapshot_->object != current->object; },
             absl::Seconds(10));
    if (!newer.ok()) return result;
  }
}

absl::Status ContainerTable::DeletePod(const EntryPtr& entry, int64_t grace_seconds) {
  client::Write write = client::Write::Delete(*Snapshot(entry)->object);
  write.grace_period_seconds = grace_seconds;
  const absl::Status deleted = CommitAndWait(context_, std::move(write)).status();
  return absl::IsNotFound(deleted) ? absl::OkStatus() : deleted;
}

ContainerPtr ContainerTable::EditSnapshot(const EntryPtr& entry,
                                          absl::FunctionRef<void(Container*)> edit) {
  MutexLock lock(&mutex_);
  const auto next = std::make_shared<Container>(*entry->snapshot_);
  edit(next.get());
  entry->snapshot_ = next;
  changed_.NotifyAll();
  return next;
}

void ContainerTable::AddLeases(const EntryPtr& entry, int count) {
  MutexLock lock(&mutex_);
  entry->leases_ += count;
  changed_.NotifyAll();
}

absl::Status ContainerTable::AwaitNoLeases(const EntryPtr& entry, absl::Duration timeout,
                                           const std::function<bool()>& cancelled) {
  const auto is_unused = [&](const Container&) { return entry->leases_ == 0; };
  const absl::Status waited = Await(entry, is_unused, timeout, cancelled).status();
  if (!absl::IsDeadlineExceeded(waited)) return waited;
  return absl::FailedPreconditionError("another request is still copying the container's files");
}

void PublishContainerEvent(const Context& context, const Container& container,
                           const std::string& action,
                           std::map<std::string, std::string> attributes) {
  attributes.emplace("name", container.name);
  attributes.emplace("image", container.config.TextOf("Image"));
  attributes.insert(container.labels.begin(), container.labels.end());
  context.events->Publish({"container", action, container.id, std::move(attributes)});
}

}  // namespace skiff::docker
