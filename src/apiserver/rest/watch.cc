// Server's watches: from the store's events to what a watcher sees of them.
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/custom_kind.h"
#include "api/errors.h"
#include "apiserver/rest/selection.h"
#include "apiserver/rest/server.h"
#include "base/mutex.h"
#include "store/pods_by_node.h"

namespace skiff::apiserver {

// What is published before the barrier is asked for has been delivered when it is answered.
void Server::Delivered(Executor* reply_on, std::function<void(uint64_t revision)> then) {
  store_->Barrier([reply_on, then = std::move(then), reached = revision()](absl::Status applied) {
    reply_on->Post([then, reached = applied.ok() ? reached : 0] { then(reached); });
  });
}

namespace {

// A watcher that has more to come from a webhook than this is too slow, and lists again.
constexpr size_t kMostWaiting = 10'000;

using Events = std::vector<store::Event>;

// Between the store's loop and the watcher's: filters there, calls back here. Where a webhook makes
// objects over, events are filtered here, too, when it has answered: in order, and those that come
// meanwhile together.
class Relay : public std::enable_shared_from_this<Relay> {
 public:
  // An object as the watcher is to see it; see AsServed.
  using Serve = std::function<api::ObjectPtr(const api::ObjectPtr&, Conversions*)>;

  Relay(Executor* reply_on, client::WatchSink sink) : reply_on_(reply_on), sink_(std::move(sink)) {}

  // Before events come. `server`: asks webhooks; null: objects stay as they are stored.
  void Begin(Selection selection, Serve serve, Server* server) {
    selection_ = std::move(selection);
    serve_ = std::move(serve);
    server_ = server;
  }

  // What is there, as if it came just now, and the end of that.
  void PassAll(const store::Snapshot& snapshot, const std::string& prefix) {
    const auto all = std::make_shared<Events>();
    const bool any = Converts();
    snapshot.Scan(prefix, "", [&](absl::string_view, const api::ObjectPtr& object) {
      if (any || selection_.Matches(*object)) {
        all->push_back({store::Event::Type::kPut, "", object->revision(), object, nullptr});
      }
      return true;
    });
    all->push_back({store::Event::Type::kPut, "", snapshot.revision(), nullptr, nullptr});
    Pass(all);
  }

  // On the store's loop, or before it has any.
  void Pass(std::shared_ptr<const Events> events) {
    if (Converts()) {
      reply_on_->Post([self = shared_from_this(), events = std::move(events)] {
        if (self->closed_) return;
        self->waiting_.insert(self->waiting_.end(), events->begin(), events->end());
        self->Convert();
      });
      return;
    }
    std::vector<client::WatchEvent> seen = SeeAll(*events);
    if (seen.empty()) return;
    if (serve_ != nullptr) {
      for (client::WatchEvent& event : seen) event.object = serve_(event.object, nullptr);
    }
    reply_on_->Post([self = shared_from_this(), seen = std::move(seen)]() mutable {
      if (!self->closed_) self->sink_.on_events(std::move(seen));
    });
  }

  // Any thread.
  void End(absl::Status status) {
    reply_on_->Post([self = shared_from_this(), status = std::move(status)]() mutable {
      self->EndNow(std::move(status));
    });
  }

  // On the store's loop: what defines the resource has changed. What is gone, or served no more, is
  // watched no more.
  void Redefine() {
    const CustomVersionPtr now = server_->FindCustom(*selection_.custom->resource);
    const bool same = now != nullptr && now->definition->object->meta().uid() ==
                                            selection_.custom->definition->object->meta().uid();
    if (!same) End(absl::OkStatus());
  }

  // On the watcher's loop.
  void Close() { closed_ = true; }
  bool idle() const { return asked_.empty() && waiting_.empty(); }

 private:
  // Once it does, later events must not overtake those that wait.
  bool Converts() {
    if (server_ == nullptr || converts_) return converts_;
    const CustomVersionPtr now = server_->FindCustom(*selection_.custom->resource);
    return converts_ = now != nullptr && now->definition->converter;
  }

  std::vector<client::WatchEvent> SeeAll(const Events& events) const {
    std::vector<client::WatchEvent> seen;
    for (const store::Event& event : events) {
      if (auto one = See(event)) seen.push_back(*std::move(one));
    }
    return seen;
  }

  // What an event looks like through the selection: what comes into it is added, what leaves it is
  // deleted.
  std::optional<client::WatchEvent> See(const store::Event& event) const {
    if (event.object == nullptr) {
      return client::WatchEvent{client::EventType::kBookmark, nullptr, event.revision};
    }
    const bool gone = event.type == store::Event::Type::kDelete;
    const bool before = event.previous != nullptr && selection_.Matches(*event.previous);
    const bool now = !gone && selection_.Matches(*event.object);
    if (!before && !now) return std::nullopt;
    if (now) {
      return client::WatchEvent{before ? client::EventType::kModified : client::EventType::kAdded,
                                event.object, event.revision};
    }
    if (gone) return client::WatchEvent{client::EventType::kDeleted, event.object, event.revision};
    // Its last state that was selected, at the revision where it was so no longer.
    api::MessagePtr last = event.previous->Copy();
    api::MutableMetaOf(last.get())->set_resource_version(absl::StrCat(event.revision));
    return client::WatchEvent{client::EventType::kDeleted, api::Object::Make(std::move(last)),
                              event.revision};
  }

  // All below: on the watcher's loop.
  void EndNow(absl::Status status) {
    if (!std::exchange(closed_, true)) sink_.on_end(std::move(status));
  }

  void Convert() {
    while (!closed_ && !asking_ && !idle()) {
      if (asked_.empty()) {
        asked_ = std::exchange(waiting_, {});
        hooked_ = std::make_shared<Hooked>();
      }
      const Events converted = Converted();
      if (hooked_->open()) return AskAndGoOn();
      asked_.clear();
      hooked_ = nullptr;
      std::vector<client::WatchEvent> seen = SeeAll(converted);
      if (!seen.empty()) sink_.on_events(std::move(seen));
    }
    if (waiting_.size() > kMostWaiting) {
      EndNow(api::Expired("too many events wait for the resource's conversion webhook"));
    }
  }

  Events Converted() const {
    Events out = asked_;
    for (store::Event& event : out) {
      event.object = serve_(event.object, hooked_->conversions.get());
      if (selection_.empty()) continue;  // What it was is of no interest, only that it was there.
      event.previous = serve_(event.previous, hooked_->conversions.get());
    }
    return out;
  }

  void AskAndGoOn() {
    asking_ = true;
    server_->Ask(hooked_, reply_on_, [self = shared_from_this()](absl::Status asked) {
      self->asking_ = false;
      if (!asked.ok()) return self->EndNow(std::move(asked));
      self->Convert();
    });
  }

  Executor* const reply_on_;
  const client::WatchSink sink_;
  Selection selection_;
  Serve serve_;  // Null: as it is stored.
  Server* server_ = nullptr;
  bool converts_ = false;  // On the store's loop.

  bool closed_ = false;
  Events waiting_;
  Events asked_;
  HookedPtr hooked_;  // About those.
  bool asking_ = false;
};

class RelayWatch final : public ServedWatch {
 public:
  RelayWatch(std::shared_ptr<Relay> relay, std::unique_ptr<store::Watch> watch,
             std::unique_ptr<store::Watch> definition = nullptr)
      : relay_(std::move(relay)), watch_(std::move(watch)), definition_(std::move(definition)) {}
  ~RelayWatch() override { relay_->Close(); }
  bool idle() const override { return relay_->idle(); }

 private:
  const std::shared_ptr<Relay> relay_;
  const std::unique_ptr<store::Watch> watch_;
  const std::unique_ptr<store::Watch> definition_;  // Null: every cluster has the resource.
};

// Returns the narrowest prefix whose events include all that the selection matches, so that the
// store does not offer every event to the watch of every kubelet.
std::string WatchPrefix(const api::ResourceInfo& resource, const std::string& name_space,
                        const api::FieldSelector& fields) {
  const auto name = fields.Exact("metadata.name");
  if (name && (!resource.namespaced || !name_space.empty())) {
    return store::Key(resource, name_space, *name);
  }
  const auto node = fields.Exact("spec.nodeName");
  if (&resource == &api::ResourceOf<corev1::Pod>() && name_space.empty() && node &&
      !node->empty()) {
    return store::PodsOfNodePrefix(*node);
  }
  return store::Prefix(resource, name_space);
}

// A watch that is opened once the store has passed a read barrier. The watcher's executor may be
// gone when the handle is, so nothing is posted to it after that.
class BarrierWatch final : public client::Watch {
 public:
  using Open = absl::AnyInvocable<std::unique_ptr<client::Watch>(absl::Status barrier)>;

  BarrierWatch(store::Store* store, Executor* reply_on, Open open) {
    store->Barrier([state = state_, reply_on, open = std::move(open)](absl::Status passed) mutable {
      MutexLock lock(&state->mutex);
      if (state->cancelled) return;
      reply_on->Post([state, open = std::move(open), passed = std::move(passed)]() mutable {
        MutexLock opening(&state->mutex);
        if (!state->cancelled) state->watch = open(std::move(passed));
      });
    });
  }
  ~BarrierWatch() override {
    std::unique_ptr<client::Watch> watch;  // Destroyed after the lock is released.
    MutexLock lock(&state_->mutex);
    state_->cancelled = true;
    watch = std::move(state_->watch);
  }

 private:
  struct State {
    Mutex mutex;
    bool cancelled ABSL_GUARDED_BY(mutex) = false;
    std::unique_ptr<client::Watch> watch ABSL_GUARDED_BY(mutex);
  };
  const std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace

// A member that has just restarted, or lags, holds an old state. Watchers delete what their first
// list lacks, so that list must include every acknowledged write, as Get and List do.
std::unique_ptr<client::Watch> Server::StartWatch(const api::ResourceInfo& resource,
                                                  client::WatchOptions options, Executor* reply_on,
                                                  client::WatchSink sink) {
  if (store_->alone()) {
    return OpenWatch(resource, options, reply_on, std::move(sink), /*served=*/false);
  }
  return std::make_unique<BarrierWatch>(
      store_, reply_on,
      [this, &resource, options = std::move(options), reply_on,
       sink = std::move(sink)](absl::Status barrier) mutable -> std::unique_ptr<client::Watch> {
        if (barrier.ok()) {
          return OpenWatch(resource, options, reply_on, std::move(sink), /*served=*/false);
        }
        const auto relay = std::make_shared<Relay>(reply_on, std::move(sink));
        relay->End(std::move(barrier));
        return std::make_unique<RelayWatch>(relay, nullptr);
      });
}

std::unique_ptr<ServedWatch> Server::StartServedWatch(const api::ResourceInfo& resource,
                                                      client::WatchOptions options,
                                                      Executor* reply_on, client::WatchSink sink) {
  return OpenWatch(resource, options, reply_on, std::move(sink), /*served=*/true);
}

std::unique_ptr<ServedWatch> Server::OpenWatch(const api::ResourceInfo& resource,
                                               const client::WatchOptions& options,
                                               Executor* reply_on, client::WatchSink sink,
                                               bool served) {
  const auto relay = std::make_shared<Relay>(reply_on, std::move(sink));
  const auto fail = [&relay](absl::Status status) {
    relay->End(std::move(status));
    return std::make_unique<RelayWatch>(relay, nullptr);
  };
  const uint64_t defined = revision();
  const CustomVersionPtr custom = FindCustom(resource);
  auto selection = ParseSelection(resource, custom, options.label_selector, options.field_selector);
  if (!selection.ok()) return fail(selection.status());
  const std::string prefix = WatchPrefix(resource, options.name_space, selection->fields);
  Relay::Serve serve;
  if (api::IsCustom(resource) || resource.stored_as != nullptr) {
    serve = [this, &resource](const api::ObjectPtr& object, Conversions* conversions) {
      return Served(resource, object, conversions);
    };
  }
  relay->Begin(*std::move(selection), std::move(serve),
               served && custom != nullptr ? this : nullptr);
  uint64_t after = options.after_revision;
  if (after == store::kAfterInitialList) return fail(TooLargeResourceVersion(after, revision()));
  if (after == 0 && store::IsPodsOfNodePrefix(prefix)) {
    after = store::kAfterInitialList;
  } else if (after == 0) {
    const auto snapshot = store_->snapshot();
    after = snapshot->revision();
    relay->PassAll(*snapshot, prefix);
  }
  auto watch = store_->StartWatch(
      prefix, after,
      {[relay](std::shared_ptr<const Events> events) { relay->Pass(std::move(events)); },
       [relay](absl::Status status) { relay->End(std::move(status)); }});
  if (!watch.ok()) {
    return fail(absl::IsOutOfRange(watch.status()) ? api::Expired(watch.status().message())
                : absl::IsInvalidArgument(watch.status())
                    ? TooLargeResourceVersion(after, revision())
                    : watch.status());
  }
  if (!served || custom == nullptr) return std::make_unique<RelayWatch>(relay, *std::move(watch));
  auto definition =
      store_->StartWatch(store::Key(custom->definition->object->resource(), "",
                                    custom->definition->object->meta().name()),
                         defined,
                         {[relay](const std::shared_ptr<const Events>&) { relay->Redefine(); },
                          [](const absl::Status&) {}});
  if (!definition.ok()) return fail(definition.status());
  return std::make_unique<RelayWatch>(relay, *std::move(watch), *std::move(definition));
}

}  // namespace skiff::apiserver
