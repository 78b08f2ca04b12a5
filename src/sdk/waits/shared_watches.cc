#include "sdk/waits/shared_watches.h"

#include "api/json_value.h"
#include "base/status.h"
#include "sdk/waits/cluster_access.h"

namespace skiff::sdk {

// One watch of a namespace, and its listeners by the names of their objects.
class SharedWatches::Feed {
 public:
  struct Listener {
    std::function<void(skiff::WatchEvent)> on_event;
    std::function<void(absl::Status)> on_end;
  };
  using Listeners = std::multimap<std::string, Listener>;

  absl::Status Open(Opener open, const Scope& scope, Filter filter) {
    const auto on_event = [this, filter](const skiff::WatchEvent& event) {
      if (filter(event)) Deliver(event);
    };
    SKIFF_ASSIGN_OR_RETURN(watch_, open({scope.first, scope.second, "", ""}, on_event,
                                        [this](const absl::Status& why) { End(why); }));
    return absl::OkStatus();
  }

  bool ended() {
    const MutexLock lock(&mutex_);
    return end_.has_value();
  }

  Listeners::iterator Add(const std::string& name, Listener listener) {
    const MutexLock lock(&mutex_);
    if (end_.has_value()) listener.on_end(*end_);
    return listeners_.emplace(name, std::move(listener));
  }

  void Remove(Listeners::iterator listener) {
    const MutexLock lock(&mutex_);
    listeners_.erase(listener);
  }

 private:
  void Deliver(const skiff::WatchEvent& event) {
    absl::StatusOr<api::JsonValue> object = api::JsonValue::Parse(event.object_json);
    if (!object.ok()) return End(object.status());
    const MutexLock lock(&mutex_);
    if (end_.has_value()) return;
    const auto [first, last] = listeners_.equal_range(object->Member("metadata").TextOf("name"));
    for (auto it = first; it != last; ++it) it->second.on_event(event);
  }

  void End(const absl::Status& why) {
    const MutexLock lock(&mutex_);
    if (end_.has_value()) return;
    end_ = why;
    for (const auto& [name, listener] : listeners_) listener.on_end(why);
  }

  Mutex mutex_;
  Listeners listeners_ ABSL_GUARDED_BY(mutex_);
  std::optional<absl::Status> end_ ABSL_GUARDED_BY(mutex_);
  std::unique_ptr<Subscription> watch_;  // The last member, so that its callbacks end first.
};

class SharedWatches::Ticket final : public Subscription {
 public:
  Ticket(std::shared_ptr<SharedWatches> owner, Scope scope, std::shared_ptr<Feed> feed,
         Feed::Listeners::iterator listener, std::unique_ptr<Subscription> own)
      : owner_(std::move(owner)),
        scope_(std::move(scope)),
        feed_(std::move(feed)),
        listener_(listener),
        own_(std::move(own)) {}
  ~Ticket() override {
    if (feed_ != nullptr) feed_->Remove(listener_);
    owner_->Leave(scope_);
  }

 private:
  const std::shared_ptr<SharedWatches> owner_;
  const Scope scope_;
  const std::shared_ptr<Feed> feed_;  // Null if the wait has its own watch.
  const Feed::Listeners::iterator listener_;
  const std::unique_ptr<Subscription> own_;
};

absl::StatusOr<std::unique_ptr<Subscription>> SharedWatches::WatchObject(
    Opener open, const ObjectRef& object, Filter filter,
    std::function<void(skiff::WatchEvent)> on_event, std::function<void(absl::Status)> on_end) {
  const auto watch_by_name = [&] {
    const auto filtered = [filter, on_event](skiff::WatchEvent event) {
      if (filter(event)) on_event(std::move(event));
    };
    return open(QueryOfName(object), filtered, on_end);
  };
  if (generation_ != ForkGeneration() || object.name_space.empty()) return watch_by_name();
  const Scope scope{object.kind, object.name_space};
  if (const std::shared_ptr<Feed> feed = Enter(open, scope, filter)) {
    const auto listener = feed->Add(object.name, {std::move(on_event), std::move(on_end)});
    return std::make_unique<Ticket>(shared_from_this(), scope, feed, listener, nullptr);
  }
  auto own = watch_by_name();
  if (!own.ok()) {
    Leave(scope);
    return own;
  }
  return std::make_unique<Ticket>(shared_from_this(), scope, nullptr, Feed::Listeners::iterator(),
                                  *std::move(own));
}

std::shared_ptr<SharedWatches::Feed> SharedWatches::Enter(Opener open, const Scope& scope,
                                                          Filter filter) {
  std::shared_ptr<Feed> feed;  // Its destructor blocks, and so it runs outside the lock.
  {
    const MutexLock lock(&mutex_);
    Usage& usage = usage_[scope];
    ++usage.waits;
    feed = usage.feed.lock();
    if (feed != nullptr && !feed->ended()) return feed;
    if (usage.waits <= kMostOwnWatches || std::exchange(usage.opening, true)) return nullptr;
  }
  feed = std::make_shared<Feed>();
  const absl::Status opened = feed->Open(open, scope, filter);
  const MutexLock lock(&mutex_);
  Usage& usage = usage_[scope];
  // A role may allow watches only by name.
  usage.opening = absl::IsPermissionDenied(opened);
  if (!opened.ok()) return nullptr;
  usage.feed = feed;
  return feed;
}

void SharedWatches::Leave(const Scope& scope) {
  const MutexLock lock(&mutex_);
  if (--usage_[scope].waits == 0) usage_.erase(scope);
}

}  // namespace skiff::sdk
