#include "apiserver/testing/test_watch.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "api/errors.h"

namespace skiff::apiserver {
namespace {

absl::Status InjectedExpiry() {
  return api::Expired("too old resource version: a fault was injected");
}

// The events between the server's watch and the watcher.
class TestEventQueue : public std::enable_shared_from_this<TestEventQueue> {
 public:
  TestEventQueue(std::shared_ptr<TestClient> client, client::WatchSink sink, bool listing)
      : client_(std::move(client)), sink_(std::move(sink)), listing_(listing) {}

  // Returns false if the watch has expired. Either way, call Close at the end.
  bool Open(RecordEntry request, Executor* loop) {
    link_.resource = request.resource;
    link_.on_release = [weak = weak_from_this(), loop] {
      loop->Post([weak] {
        if (const auto self = weak.lock()) self->Deliver();
      });
    };
    if (client_->OpenWatch(&link_, std::move(request))) return true;
    end_ = InjectedExpiry();
    link_.on_release();
    return false;
  }

  void Close() {
    closed_ = true;
    client_->CloseWatch(&link_);
  }

  // Queues an initial listing that does not come from the server's watch.
  void ListFrom(const client::ListResult& list) {
    for (const api::ObjectPtr& object : list.items) {
      initial_.push_back({client::EventType::kAdded, object, object->revision()});
    }
    initial_.push_back({client::EventType::kBookmark, nullptr, list.revision});
    listing_ = false;
    link_.on_release();
  }

  void OnEvents(std::vector<client::WatchEvent> events) {
    for (client::WatchEvent& event : events) {
      if (end_) break;
      const bool bookmark = event.type == client::EventType::kBookmark;
      if (listing_) {
        listing_ = !bookmark;
        initial_.push_back(std::move(event));
      } else if (bookmark || client_->OnEvent(link_, EntryOf(event))) {
        changes_.push_back(std::move(event));
      } else {
        end_ = InjectedExpiry();
      }
    }
    Deliver();
  }

  void OnEnd(absl::Status status) {
    if (!end_) end_ = std::move(status);
    Deliver();
  }

  bool empty() const { return initial_.empty() && changes_.empty() && !end_; }

 private:
  RecordEntry EntryOf(const client::WatchEvent& event) const {
    constexpr const char* kTypes[] = {"ADDED", "MODIFIED", "DELETED"};
    return {.type = RecordEntry::Type::kEvent,
            .verb = kTypes[static_cast<size_t>(event.type)],
            .resource = link_.resource,
            .name_space = event.object->meta().namespace_(),
            .name = event.object->meta().name(),
            .revision = event.revision};
  }

  // Leaves what a client would see that had relisted after both events of the object.
  void Merge(const RecordEntry& missed) {
    const auto same_object = [&](const client::WatchEvent& event) {
      return event.object != nullptr && event.object->meta().name() == missed.name &&
             event.object->meta().namespace_() == missed.name_space;
    };
    const auto first = std::ranges::find_if(changes_, [&](const client::WatchEvent& event) {
      return event.revision == missed.revision && same_object(event);
    });
    if (first == changes_.end()) return;
    const auto second = std::find_if(first + 1, changes_.end(), same_object);
    if (second == changes_.end()) return;
    if (first->type == client::EventType::kDeleted) {
      // No single event says that an object was replaced; only a relist shows it.
      changes_.erase(first, changes_.end());
      end_ = InjectedExpiry();
      client_->ExpectWatch(link_.resource);
      return;
    }
    if (first->type == client::EventType::kAdded) {
      if (second->type == client::EventType::kDeleted) {
        changes_.erase(second);
      } else {
        second->type = client::EventType::kAdded;
      }
    }
    changes_.erase(first);
  }

  void Deliver() {
    if (closed_) return;
    const auto self = shared_from_this();  // The sink may destroy the watch.
    const TestClient::Delivery delivery = client_->DeliveryFor(link_);
    if (delivery.silent) return;
    if (delivery.missed) Merge(*delivery.missed);
    const auto held = std::ranges::find_if(changes_, [&](const client::WatchEvent& event) {
      return delivery.held_after && event.revision > *delivery.held_after;
    });
    std::vector<client::WatchEvent> due = std::exchange(initial_, {});
    due.insert(due.end(), changes_.begin(), held);
    changes_.erase(changes_.begin(), held);
    if (!due.empty()) sink_.on_events(std::move(due));
    if (closed_ || !end_ || delivery.held_after) return;
    closed_ = true;
    sink_.on_end(*end_);
  }

  const std::shared_ptr<TestClient> client_;
  const client::WatchSink sink_;
  TestClient::WatchLink link_;
  bool listing_;  // The server's watch is still sending what existed at its start.
  bool closed_ = false;
  std::vector<client::WatchEvent> initial_;
  std::vector<client::WatchEvent> changes_;
  std::optional<absl::Status> end_;
};

struct TestWatchHandle final : ServedWatch {
  ~TestWatchHandle() override { queue->Close(); }
  bool idle() const override { return queue->empty() && (served == nullptr || served->idle()); }

  std::shared_ptr<TestEventQueue> queue;
  std::unique_ptr<ServedWatch> served;
  std::unique_ptr<client::Watch> direct;
};

absl::StatusOr<client::ListResult> ListStale(Server* server, const api::ResourceInfo& resource,
                                             const client::WatchOptions& watch,
                                             std::shared_ptr<const store::Snapshot> state) {
  client::ListOptions options;
  options.name_space = watch.name_space;
  options.label_selector = watch.label_selector;
  options.field_selector = watch.field_selector;
  Hooked hooked;
  hooked.snapshot = std::move(state);
  return server->ListNow(resource, options, /*exact=*/false, &hooked);
}

}  // namespace

std::unique_ptr<ServedWatch> StartTestWatch(std::shared_ptr<TestClient> client, Server* server,
                                            const api::ResourceInfo& resource,
                                            TestWatchOptions options, Executor* reply_on,
                                            client::WatchSink sink) {
  const std::string name = resource.qualified();
  const bool lists = options.watch.after_revision == 0;
  auto handle = std::make_unique<TestWatchHandle>();
  const auto queue = std::make_shared<TestEventQueue>(client, std::move(sink), lists);
  handle->queue = queue;
  RecordEntry request{.type = RecordEntry::Type::kWatch,
                      .resource = name,
                      .name_space = options.watch.name_space,
                      .revision = options.watch.after_revision,
                      .cached = options.from_cache};
  if (!queue->Open(std::move(request), reply_on)) return handle;
  if (const auto state = lists ? client->StaleState(name, options.from_cache) : nullptr) {
    // It fails if a conversion webhook must be called; the watch then lists the current state.
    if (const auto list = ListStale(server, resource, options.watch, state); list.ok()) {
      queue->ListFrom(*list);
      options.watch.after_revision = list->revision;
    }
  }
  client::WatchSink inner{
      [queue](std::vector<client::WatchEvent> events) { queue->OnEvents(std::move(events)); },
      [queue](absl::Status status) { queue->OnEnd(std::move(status)); }};
  if (options.served) {
    handle->served = server->StartServedWatch(resource, options.watch, reply_on, std::move(inner));
  } else {
    handle->direct = server->StartWatch(resource, options.watch, reply_on, std::move(inner));
  }
  return handle;
}

}  // namespace skiff::apiserver
