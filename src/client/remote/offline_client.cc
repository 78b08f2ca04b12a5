#include "client/remote/offline_client.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "api/errors.h"
#include "base/percent_encode.h"
#include "client/informer.h"
#include "client/remote/watch_cache.h"
#include "client/remote/watch_relay.h"

namespace skiff::client {
namespace {

constexpr absl::Duration kOutageCheckPeriod = absl::Milliseconds(50);
constexpr size_t kMaxRemembered = 1024;

bool IsOutage(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
}

template <typename T>
void AnswerOn(Executor* reply_on, Callback<T> done, absl::StatusOr<T> result) {
  reply_on->Post([done = std::move(done), result = std::move(result)]() mutable {
    std::move(done)(std::move(result));
  });
}

}  // namespace

// On the client's loop.
class OfflineClient::MirroredWatch : public std::enable_shared_from_this<MirroredWatch> {
 public:
  MirroredWatch(OfflineClient* client, const api::ResourceInfo& resource, WatchOptions options,
                std::shared_ptr<WatchRelay> relay)
      : client_(client),
        resource_(resource),
        options_(std::move(options)),
        relay_(std::move(relay)),
        name_(absl::StrCat(resource.qualified(), "_", PercentEncode(options_.label_selector, "-.="),
                           "_", PercentEncode(options_.field_selector, "-.="))),
        cache_(resource, absl::StrCat(client->cache_dir_, "/", name_)) {}

  void Open() {
    inner_ = client_->inner_->StartWatch(
        resource_, options_, client_->loop_,
        {[this](std::vector<WatchEvent> events) { OnEvents(std::move(events)); },
         [this](absl::Status why) {
           ended_ = true;
           relay_->End(std::move(why));
         }});
    ServeCacheDuringOutage();
  }

  void Close() {
    ended_ = true;
    inner_ = nullptr;
  }

  bool HasAllOf(const api::ResourceInfo& resource) const {
    return &resource == &resource_ && served_ && options_.label_selector.empty() &&
           options_.field_selector.empty();
  }
  const WatchCache::Objects& objects() const { return objects_; }

 private:
  void ServeCacheDuringOutage() {
    if (listed_ || ended_) return;
    if (!client_->offline_()) {
      client_->loop_->PostAfter(kOutageCheckPeriod,
                                [self = shared_from_this()] { self->ServeCacheDuringOutage(); });
      return;
    }
    // Without a cache the watcher stays unsynced, and so removes nothing.
    if (std::optional<WatchCache::Objects> cached = cache_.Load()) Serve(*std::move(cached), 0);
  }

  // Tells the watcher the differences from what it has, then the end of the list.
  void Serve(WatchCache::Objects objects, uint64_t revision) {
    std::vector<WatchEvent> events;
    for (const auto& [key, old] : objects_) {
      const auto now = objects.find(key);
      if (now == objects.end() || now->second->meta().uid() != old->meta().uid()) {
        events.push_back({EventType::kDeleted, old, old->revision()});
      }
    }
    for (const auto& [key, now] : objects) {
      const auto old = objects_.find(key);
      const bool known = old != objects_.end() && old->second->meta().uid() == now->meta().uid();
      if (known && old->second->revision() == now->revision()) continue;
      events.push_back({known ? EventType::kModified : EventType::kAdded, now, now->revision()});
    }
    events.push_back({EventType::kBookmark, nullptr, revision});
    objects_ = std::move(objects);
    served_ = true;
    relay_->Events(std::move(events));
  }

  void OnEvents(std::vector<WatchEvent> events) {
    std::vector<WatchEvent> changes;
    for (WatchEvent& event : events) {
      const bool bookmark = event.type == EventType::kBookmark;
      if (listed_) {
        if (!bookmark) Track(event, &objects_);
        // After a full disk, the next event makes the cache complete again.
        Report(cache_.needs_replace() ? cache_.Replace(objects_) : cache_.Apply(event));
        changes.push_back(std::move(event));
      } else if (bookmark) {
        listed_ = true;
        Report(cache_.Replace(listing_));
        Serve(std::exchange(listing_, {}), event.revision);
      } else {
        Track(event, &listing_);
      }
    }
    relay_->Events(std::move(changes));
  }

  static void Track(const WatchEvent& event, WatchCache::Objects* objects) {
    if (event.type == EventType::kDeleted) {
      objects->erase(Informer::KeyOf(*event.object));
    } else {
      (*objects)[Informer::KeyOf(*event.object)] = event.object;
    }
  }

  void Report(const absl::Status& stored) {
    if (stored.ok() || std::exchange(warned_, true)) return;
    client_->logger_.Warning("cannot cache %s for a restart without a server: %s",
                             resource_.qualified(), stored.message());
  }

  OfflineClient* const client_;
  const api::ResourceInfo& resource_;
  const WatchOptions options_;
  const std::shared_ptr<WatchRelay> relay_;
  const std::string name_;
  WatchCache cache_;
  std::unique_ptr<Watch> inner_;
  WatchCache::Objects objects_;  // As the watcher has them.
  WatchCache::Objects listing_;  // The server's initial objects, until their bookmark.
  bool served_ = false;          // The watcher has a list, from the cache or the server.
  bool listed_ = false;          // It has the server's.
  bool ended_ = false;
  bool warned_ = false;
};

OfflineClient::OfflineClient(Client* inner, Executor* loop, std::string cache_dir,
                             std::function<bool()> offline, Logger logger)
    : inner_(inner),
      loop_(loop),
      cache_dir_(std::move(cache_dir)),
      offline_(std::move(offline)),
      logger_(std::move(logger)),
      objects_(cache_dir_ + "/objects", kMaxRemembered) {}

OfflineClient::~OfflineClient() = default;

const OfflineClient::MirroredWatch* OfflineClient::WatchOfAll(
    const api::ResourceInfo& resource) const {
  for (const auto& watch : watches_) {
    if (watch->HasAllOf(resource)) return watch.get();
  }
  return nullptr;
}

absl::StatusOr<api::ObjectPtr> OfflineClient::RememberOrRecall(
    const api::ResourceInfo& resource, const std::string& key,
    absl::StatusOr<api::ObjectPtr> result) {
  const std::string qualified = absl::StrCat(resource.qualified(), "/", key);
  if (IsOutage(result.status())) {
    if (const MirroredWatch* watch = WatchOfAll(resource);
        watch != nullptr && &resource != &api::ResourceOf<corev1::Pod>()) {
      const auto found = watch->objects().find(key);
      if (found != watch->objects().end()) return found->second;
      return api::NotFound(resource, key.substr(key.find('/') + 1));
    }
    const auto found = remembered_.find(qualified);
    if (found != remembered_.end()) return found->second.result;
    if (api::ObjectPtr stored = objects_.Load(resource, key)) return stored;
    return result;
  }
  if (!result.ok() && !absl::IsNotFound(result.status())) return result;
  Remembered& entry = remembered_[qualified];
  const bool unchanged =
      result.ok() && entry.result.ok() && (*result)->revision() == (*entry.result)->revision();
  entry = {result, ++uses_};
  // The node's Lease changes with every heartbeat, and is of no use without a server.
  if (&resource != &api::ResourceOf<corev1::Secret>() &&
      &resource != &api::ResourceOf<coordinationv1::Lease>() &&
      !(unchanged && objects_.Touch(resource, key))) {
    const absl::Status stored = objects_.Store(resource, key, result.value_or(nullptr));
    if (!stored.ok()) logger_.Warning("cannot cache %s: %s", qualified, stored.message());
  }
  if (remembered_.size() > kMaxRemembered) {
    remembered_.erase(absl::c_min_element(remembered_, [](const auto& a, const auto& b) {
      return a.second.last_use < b.second.last_use;
    }));
  }
  return result;
}

void OfflineClient::Get(const api::ResourceInfo& resource, std::string name_space, std::string name,
                        Executor* reply_on, Callback<api::ObjectPtr> done) {
  std::string key = absl::StrCat(name_space, "/", name);
  inner_->Get(resource, std::move(name_space), std::move(name), loop_,
              [this, &resource, key = std::move(key), reply_on,
               done = std::move(done)](absl::StatusOr<api::ObjectPtr> result) mutable {
                AnswerOn(reply_on, std::move(done),
                         RememberOrRecall(resource, key, std::move(result)));
              });
}

void OfflineClient::List(const api::ResourceInfo& resource, ListOptions options, Executor* reply_on,
                         Callback<ListResult> done) {
  const bool plain = options.label_selector.empty() && options.field_selector.empty() &&
                     options.continue_token.empty();
  std::string name_space = options.name_space;
  inner_->List(resource, std::move(options), loop_,
               [this, &resource, plain, name_space = std::move(name_space), reply_on,
                done = std::move(done)](absl::StatusOr<ListResult> result) mutable {
                 const MirroredWatch* watch =
                     plain && IsOutage(result.status()) ? WatchOfAll(resource) : nullptr;
                 if (watch != nullptr) {
                   result = ListResult();
                   for (const auto& [key, object] : watch->objects()) {
                     if (name_space.empty() || object->meta().namespace_() == name_space) {
                       result->items.push_back(object);
                     }
                   }
                 }
                 AnswerOn(reply_on, std::move(done), std::move(result));
               });
}

std::unique_ptr<Watch> OfflineClient::StartWatch(const api::ResourceInfo& resource,
                                                 WatchOptions options, Executor* reply_on,
                                                 WatchSink sink) {
  if (!options.name_space.empty() || options.after_revision != 0 ||
      &resource == &api::ResourceOf<corev1::Secret>()) {
    return inner_->StartWatch(resource, std::move(options), reply_on, std::move(sink));
  }
  const auto relay = std::make_shared<WatchRelay>(reply_on, std::move(sink));
  const auto watch = std::make_shared<MirroredWatch>(this, resource, std::move(options), relay);
  loop_->Post([this, watch] {
    watches_.insert(watch);
    watch->Open();
  });
  return relay->Handle(loop_, [this, watch] {
    watch->Close();
    watches_.erase(watch);
  });
}

void OfflineClient::Commit(std::vector<Write> writes, Executor* reply_on,
                           Callback<WriteResult> done) {
  inner_->Commit(std::move(writes), reply_on, std::move(done));
}

}  // namespace skiff::client
