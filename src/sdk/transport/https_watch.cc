#include "sdk/transport/https_watch.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/backoff.h"
#include "base/status.h"
#include "sdk/transport/discovery.h"
#include "sdk/transport/https_client.h"

namespace skiff::sdk {
namespace {

constexpr Backoff kWatchResumeBackoff{absl::Milliseconds(250), absl::Seconds(2)};
constexpr absl::Duration kLongestWatchOutage = absl::Seconds(60);

// Lives on the loop. Its callbacks hold it weakly, and lock it while they run.
class ResumingWatch : public std::enable_shared_from_this<ResumingWatch> {
 public:
  ResumingWatch(ApiConnection* connection, const api::ResourceInfo& resource,
                client::WatchOptions options, Executor* loop, client::WatchSink sink)
      : connection_(connection),
        resource_(resource),
        options_(std::move(options)),
        loop_(loop),
        sink_(std::move(sink)),
        version_(options_.after_revision == 0 ? "" : absl::StrCat(options_.after_revision)) {}

  void ConnectAfter(absl::Duration delay) {
    const auto connect = [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->Connect();
    };
    if (delay <= absl::ZeroDuration()) return loop_->Post(connect);
    loop_->PostAfter(delay, connect);
  }

  void Stop() {
    stopped_ = true;
    Disconnect();
  }

 private:
  void Connect() {
    if (stopped_) return;
    const absl::StatusOr<std::string> path = CollectionPath(resource_, options_.name_space);
    if (!path.ok()) return End(path.status());
    const std::string query = EncodeQuery({{"watch", "true"},
                                           {"allowWatchBookmarks", "true"},
                                           {"resourceVersion", version_},
                                           {"labelSelector", options_.label_selector},
                                           {"fieldSelector", options_.field_selector}});
    const std::weak_ptr<ResumingWatch> weak = weak_from_this();
    http::AsyncHandlers handlers;
    handlers.loop = loop_;
    handlers.on_head = [weak](const http::ClientResponse&) {
      if (const auto self = weak.lock()) self->outage_began_.reset();
    };
    handlers.on_data = [weak](absl::string_view data) {
      if (const auto self = weak.lock()) self->OnData(data);
    };
    handlers.on_done = [weak](const absl::StatusOr<http::ClientResponse>& response) {
      if (const auto self = weak.lock()) self->OnBroken(response.status());
    };
    partial_.clear();
    request_ = connection_->Start(
        {.path = *path + query, .timeout = absl::InfiniteDuration(), .follows = true},
        std::move(handlers));
  }

  void Disconnect() {
    if (request_ != nullptr) std::exchange(request_, nullptr)->Cancel();
  }

  void OnData(absl::string_view data) {
    std::vector<client::WatchEvent> events;
    absl::Status status;
    for (size_t end = 0; status.ok() && (end = data.find('\n')) != absl::string_view::npos;) {
      partial_.append(data.data(), end);
      data.remove_prefix(end + 1);
      if (!partial_.empty()) status = ReadEvent(std::exchange(partial_, ""), &events);
    }
    partial_.append(data.data(), data.size());
    if (!events.empty()) {
      pause_ = absl::ZeroDuration();
      sink_.on_events(std::move(events));
    }
    if (!status.ok()) OnBroken(status);
  }

  absl::Status ReadEvent(const std::string& line, std::vector<client::WatchEvent>* events) {
    const absl::StatusOr<api::JsonValue> event = api::JsonValue::Parse(line);
    const api::JsonValue* json = event.ok() ? event->Find("object") : nullptr;
    if (json == nullptr) return absl::DataLossError("the server sent a malformed watch event");
    const std::string& type = event->TextOf("type");
    if (type == "ERROR") {
      int code = 0;
      return ErrorOfResponse(absl::SimpleAtoi(json->TextOf("code"), &code) ? code : 500,
                             json->ToString());
    }
    const absl::StatusOr<api::ObjectPtr> object = DecodeServedObject(resource_, json->ToString());
    // Resuming would only bring the same event again.
    if (!object.ok()) return absl::DataLossError(object.status().message());
    version_ = (*object)->meta().resource_version();
    using client::EventType;
    const EventType kind = type == "ADDED"      ? EventType::kAdded
                           : type == "DELETED"  ? EventType::kDeleted
                           : type == "BOOKMARK" ? EventType::kBookmark
                                                : EventType::kModified;
    events->push_back(
        {kind, kind == EventType::kBookmark ? nullptr : *object, (*object)->revision()});
    return absl::OkStatus();
  }

  // `status` is OK if the server has ended the response, as it does from time to time.
  void OnBroken(const absl::Status& status) {
    if (stopped_) return;
    Disconnect();
    const absl::Duration now = loop_->clock().Monotonic();
    if (!outage_began_.has_value()) outage_began_ = now;
    const bool transient = status.ok() || absl::IsUnavailable(status) ||
                           absl::IsResourceExhausted(status) || absl::IsInternal(status);
    if (!transient || connection_->closing()->cancelled()) return End(status);
    if (!status.ok() && now - *outage_began_ > kLongestWatchOutage) return End(status);
    pause_ = kWatchResumeBackoff.Next(pause_);
    ConnectAfter(pause_);
  }

  void End(const absl::Status& status) {
    Stop();
    sink_.on_end(status);
  }

  ApiConnection* const connection_;
  const api::ResourceInfo& resource_;
  const client::WatchOptions options_;
  Executor* const loop_;
  const client::WatchSink sink_;
  std::string version_;  // Of the last event.
  std::string partial_;  // The line that has not ended yet.
  std::shared_ptr<PendingCall> request_;
  std::optional<absl::Duration> outage_began_;
  absl::Duration pause_;
  bool stopped_ = false;
};

class HttpsWatchHandle final : public client::Watch {
 public:
  explicit HttpsWatchHandle(std::shared_ptr<ResumingWatch> watch) : watch_(std::move(watch)) {}
  ~HttpsWatchHandle() override { watch_->Stop(); }

 private:
  const std::shared_ptr<ResumingWatch> watch_;
};

}  // namespace

std::unique_ptr<client::Watch> StartHttpsWatch(ApiConnection* connection,
                                               const api::ResourceInfo& resource,
                                               client::WatchOptions options, Executor* loop,
                                               client::WatchSink sink) {
  auto watch = std::make_shared<ResumingWatch>(connection, resource, std::move(options), loop,
                                               std::move(sink));
  watch->ConnectAfter(absl::ZeroDuration());
  return std::make_unique<HttpsWatchHandle>(std::move(watch));
}

}  // namespace skiff::sdk
