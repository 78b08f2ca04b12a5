// ApiHandler's answers that go on: watches and logs.
#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "api/errors.h"
#include "api/json_value.h"
#include "api/password_file.h"
#include "api/time.h"
#include "apiserver/auth/node_authorizer.h"
#include "apiserver/http/answer.h"
#include "apiserver/http/api_handler.h"
#include "apiserver/http/fan_out.h"
#include "apiserver/http/options.h"
#include "apiserver/http/pod_host.h"
#include "apiserver/http/table.h"
#include "apiserver/rest/selection.h"
#include "apiserver/testing/test_hooks.h"
#include "apiserver/testing/test_watch.h"
#include "base/big_endian.h"
#include "base/status.h"
#include "http/websocket_answer.h"

namespace skiff::apiserver::http {
namespace {

constexpr int64_t kDefaultWatchSeconds = 1800;
// A client that asks for it learns so often how far it has come, even where nothing happens to what
// it watches.
constexpr absl::Duration kBookmarkPeriod = absl::Minutes(1);
// A client that is sent so much at first, all that there is, may be behind by as much again: what
// happens meanwhile must not end a watch that has hardly begun.
constexpr size_t kMuchAtFirst = 8 << 20;
// A log comes as fast as the node reads it, which may be faster than the client does.
constexpr size_t kQueuedLogBytes = 64 << 20;
constexpr size_t kHeldLogBytes = 512 << 10;  // While so much waits, no more of a log is read.

using Pieces = std::vector<Piece>;

// What the wire calls an event, and what stands before its object in JSON.
struct EventText {
  absl::string_view type;
  absl::string_view head;
};
const EventText& TextOf(client::EventType type) {
  static constexpr EventText kTexts[] = {{"ADDED", R"({"type":"ADDED","object":)"},
                                         {"MODIFIED", R"({"type":"MODIFIED","object":)"},
                                         {"DELETED", R"({"type":"DELETED","object":)"},
                                         {"BOOKMARK", R"({"type":"BOOKMARK","object":)"}};
  return kTexts[static_cast<size_t>(type)];
}

// A watch on the wire. Owned by its Exchange's OnClose, its timer and its own watch callbacks, all
// on the loop; ended once.
class WatchStream : public std::enable_shared_from_this<WatchStream> {
 public:
  WatchStream(std::shared_ptr<Exchange> exchange, const api::ResourceInfo& resource,
              WatchQuery query, Format format, Executor* loop, std::shared_ptr<FanOut> fan_out)
      : exchange_(std::move(exchange)),
        resource_(resource),
        query_(std::move(query)),
        format_(std::move(format)),
        include_(ReadIncludeObject(exchange_->request())),
        in_messages_(WebSocket::IsAsked(exchange_->request())),
        addresses_only_(AsksForPodAddresses(exchange_->request())),
        passwords_only_(AsksForPasswordHashes(exchange_->request())),
        loop_(loop),
        fan_out_(std::move(fan_out)) {}

  // `tested` is null unless the watcher is a client under test.
  void Begin(Server* server, std::shared_ptr<TestClient> tested) {
    auto self = shared_from_this();
    exchange_->OnClose([self] { self->End(); });
    if (exchange_ == nullptr) return;  // The client has gone already.
    const int64_t seconds =
        query_.timeout_seconds == 0 ? kDefaultWatchSeconds : query_.timeout_seconds;
    timer_ = loop_->PostAfter(absl::Seconds(seconds), [self, server] {
      self->timer_ = 0;
      if (!self->query_.bookmarks) return self->FinishNow();
      self->BookmarkThen(server, [self] { self->FinishNow(); });
    });
    if (query_.bookmarks) BookmarkLater(server);
    client::WatchSink sink{
        [self](std::vector<client::WatchEvent> events) { self->OnEvents(events); },
        [self](absl::Status status) { self->OnEnd(std::move(status)); }};
    if (tested == nullptr || IsBackgroundResource(resource_.qualified())) {
      watch_ = server->StartServedWatch(resource_, query_.options, loop_, std::move(sink));
      return;
    }
    const bool from_cache = exchange_->request().Query("resourceVersion") == "0";
    watch_ = StartTestWatch(std::move(tested), server, resource_,
                            {query_.options, /*served=*/true, from_cache}, loop_, std::move(sink));
  }

 private:
  // `first`: how many bytes follow at once.
  void Head(size_t first = 0) {
    if (std::exchange(started_, true)) return;
    Response head;
    head.headers.emplace_back("Content-Type", ContentType(format_.encoding, true));
    head.headers.emplace_back("Cache-Control", kPrivate);
    AddDeprecation(format_, resource_, &head);
    if (first > kMuchAtFirst) head.queued_bytes = 2 * first;
    exchange_->Start(std::move(head));
  }

  void OnEvents(const std::vector<client::WatchEvent>& events) {
    if (exchange_ == nullptr) return;
    for (const client::WatchEvent& event : events) {
      if (event.type != client::EventType::kBookmark) {
        waiting_.push_back(event);
        if (addresses_only_) waiting_.back().object = PodAddressesOf(*event.object);
        if (passwords_only_) waiting_.back().object = api::PasswordHashesOf(*event.object);
      } else if (query_.initial_bookmark) {
        waiting_.push_back(Bookmark(event.revision, /*initial=*/true));
      }
      known_ = std::max(known_, event.revision);
    }
    if (waiting_.empty() || std::exchange(sends_, true)) return;
    fan_out_->Add([self = shared_from_this()] {
      self->sends_ = false;
      self->Send();
    });
  }

  void Send() {
    if (exchange_ == nullptr || waiting_.empty()) return;
    std::vector<Pieces> messages(1);
    for (const client::WatchEvent& event : std::exchange(waiting_, {})) {
      Encode(event, &messages.back());
      if (in_messages_) messages.emplace_back();
    }
    size_t bytes = 0;
    for (const Pieces& message : messages) {
      for (const Piece& piece : message) bytes += piece->size();
    }
    const auto exchange = exchange_;  // A slow reader ends the stream within Write.
    Head(bytes);
    for (Pieces& message : messages) exchange->Write(std::move(message));
  }

  // The object's own bytes are shared with every other watcher.
  void Encode(const client::WatchEvent& event, Pieces* pieces) {
    const api::Object& object = *event.object;
    if (format_.encoding == Encoding::kProtobuf) {
      const auto bytes = format_.partial() ? object.PartialProtobuf() : object.Protobuf();
      pieces->push_back(Shared(Frame(TextOf(event.type).type, *bytes)));
      return;
    }
    pieces->emplace_back(nullptr, TextOf(event.type).head);
    pieces->push_back(format_.as == "Table" ? Shared(RowOf(event.object))
                      : format_.partial()   ? object.PartialJson()
                                            : object.Json());
    pieces->emplace_back(nullptr, "}\n");
  }

  // The columns come with the first.
  std::string RowOf(const api::ObjectPtr& object) {
    TableOptions table;
    table.resource_version = object->meta().resource_version();
    table.version = format_.version;
    table.include = include_;
    table.custom = format_.custom;
    table.columns = !std::exchange(columns_sent_, true);
    std::string out = TableJson(resource_, {object}, table, loop_->clock().Now());
    out.shrink_to_fit();  // It may wait for its reader.
    return out;
  }

  // A length of four bytes, big endian, and a WatchEvent (the protobuf stream of the Kubernetes
  // API). A message has a length of its own.
  std::string Frame(absl::string_view type, const std::string& object) const {
    metav1::WatchEvent event;
    event.set_type(std::string(type));
    event.mutable_object()->set_raw(object);
    std::string bytes = event.SerializeAsString();
    if (in_messages_) return bytes;
    std::string out;
    PutBigEndian(static_cast<uint32_t>(bytes.size()), &out);
    return out + bytes;
  }

  void BookmarkLater(Server* server) {
    bookmark_timer_ = loop_->PostAfter(kBookmarkPeriod, [self = shared_from_this(), server] {
      self->bookmark_timer_ = 0;
      self->BookmarkThen(server, [self, server] {
        if (self->exchange_ != nullptr) self->BookmarkLater(server);
      });
    });
  }

  void BookmarkThen(Server* server, std::function<void()> then) {
    server->Delivered(loop_, [self = shared_from_this(), then = std::move(then)](uint64_t reached) {
      const bool all_sent = self->watch_ != nullptr && self->watch_->idle();
      if (all_sent && self->started_ && reached > self->known_) {
        self->known_ = reached;
        self->waiting_.push_back(self->Bookmark(reached, /*initial=*/false));
        self->Send();
      }
      then();
    });
  }

  client::WatchEvent Bookmark(uint64_t revision, bool initial) const {
    api::MessagePtr message(resource_.prototype->New());
    metav1::ObjectMeta* meta = api::MutableMetaOf(message.get());
    meta->set_resource_version(absl::StrCat(revision));
    if (initial) (*meta->mutable_annotations())["k8s.io/initial-events-end"] = "true";
    return {client::EventType::kBookmark, api::Object::Make(std::move(message)), revision};
  }

  void OnEnd(absl::Status status) {
    if (status.ok()) return FinishNow();  // There is nothing to be watched any more.
    Send();
    if (exchange_ == nullptr) return;
    const auto exchange = exchange_;
    const metav1::Status meta = api::ToMetaStatus(status);
    // That its revision is forgotten a watcher is told by an event, whenever that turns out: some
    // clients try for ever where the request itself fails.
    if (!started_ && meta.code() != 410) {
      End();
      return SendError(*exchange, status);
    }
    Head();
    std::string error;
    if (format_.encoding == Encoding::kProtobuf) {
      error = Frame("ERROR", api::EncodeProtobuf(meta, "v1", "Status"));
    } else {
      api::EncodeJson(meta, {.kind = "Status", .api_version = "v1"}, &error);
      error = absl::StrCat("{\"type\":\"ERROR\",\"object\":", error, "}\n");
    }
    exchange->Write({Shared(std::move(error))});
    FinishNow();
  }

  void FinishNow() {
    Send();
    if (exchange_ == nullptr) return;
    const auto exchange = exchange_;
    Head();
    End();
    exchange->Finish();
  }

  void End() {
    exchange_ = nullptr;
    watch_.reset();
    for (Executor::TimerId* timer : {&timer_, &bookmark_timer_}) {
      if (*timer != 0) loop_->Cancel(*timer);
      *timer = 0;
    }
  }

 public:
  // A client that watches what has not happened yet still wants to know that it is heard.
  void HeadSoon() {
    loop_->Post([self = shared_from_this()] {
      if (self->exchange_ != nullptr && self->waiting_.empty()) self->Head();
    });
  }

 private:
  std::shared_ptr<Exchange> exchange_;
  const api::ResourceInfo& resource_;
  const WatchQuery query_;
  const Format format_;
  const IncludeObject include_;
  const bool in_messages_;  // Of a WebSocket, one for each event.
  const bool addresses_only_;
  const bool passwords_only_;
  Executor* const loop_;
  const std::shared_ptr<FanOut> fan_out_;
  std::unique_ptr<ServedWatch> watch_;
  Executor::TimerId timer_ = 0;
  Executor::TimerId bookmark_timer_ = 0;
  uint64_t known_ = 0;  // What the client knows it has seen.
  // Not encoded before they are sent, for much of that nobody else has: a reader that does not read
  // is found out by what it has been sent.
  std::vector<client::WatchEvent> waiting_;
  bool sends_ = false;  // They will be.
  bool started_ = false;
  bool columns_sent_ = false;
};

}  // namespace

void ApiHandler::Watch(const ExchangePtr& exchange, const Target& target) {
  auto format = NegotiateObjects(exchange->request().Header("accept"), target.custom,
                                 /*yaml=*/false);
  if (!format.ok()) return SendError(*exchange, format.status());
  auto query = ReadWatchOptions(exchange->request());
  if (!query.ok()) return SendError(*exchange, query.status());
  query->options.name_space = target.name_space;
  const uint64_t revision = server_->revision();
  if (query->at_least > revision) {
    return SendError(*exchange, TooLargeResourceVersion(query->at_least, revision));
  }
  if (query->from_now) query->options.after_revision = revision;
  if (!target.name.empty()) {
    absl::StrAppend(&query->options.field_selector,
                    query->options.field_selector.empty() ? "" : ",",
                    "metadata.name=", target.name);
  }
  if (target.resource == &api::ResourceOf<corev1::Secret>() &&
      !AsksForPasswordHashes(exchange->request())) {
    RestrictSecretsOfNode(*server_->snapshot(), *target.user, target.name_space,
                          &query->options.field_selector);
  }
  const auto form =
      format->encoding == Encoding::kProtobuf ? WebSocket::Form::kBinary : WebSocket::Form::kText;
  auto stream =
      std::make_shared<WatchStream>(AnswerInMessages(exchange, form), *target.resource,
                                    *std::move(query), *std::move(format), loop_, fan_out_);
  stream->Begin(server_, test_hooks_ == nullptr ? nullptr : test_hooks_->ClientOf(*target.user));
  stream->HeadSoon();
}

namespace {

// A log on its way. The stream and its sink hold each other until the end.
struct LogState {
  std::unique_ptr<client::LogStream> stream;
  bool started = false;
  bool ended = false;

  // A reader that takes little of it keeps the log from being read.
  static void HoldBack(const std::shared_ptr<LogState>& self,
                       const std::shared_ptr<Exchange>& exchange) {
    if (self->stream == nullptr || exchange->queued_bytes() <= kHeldLogBytes) return;
    self->stream->Pause(true);
    exchange->OnTaken([self, exchange] { GoOn(self, exchange); });
  }
  static void GoOn(const std::shared_ptr<LogState>& self,
                   const std::shared_ptr<Exchange>& exchange) {
    if (self->stream == nullptr) return;
    if (exchange->queued_bytes() <= kHeldLogBytes / 4) return self->stream->Pause(false);
    exchange->OnTaken([self, exchange] { GoOn(self, exchange); });
  }

  void Head(Exchange& exchange) {
    if (std::exchange(started, true)) return;
    Response head;
    head.headers.emplace_back("Content-Type", "text/plain; charset=utf-8");
    head.queued_bytes = kQueuedLogBytes;
    head.may_rest = true;
    exchange.Start(std::move(head));
  }

  // False if it has ended before. The stream may be calling just now: it goes a turn later.
  bool End(Executor* loop) {
    if (std::exchange(ended, true)) return false;
    if (stream != nullptr) loop->Post([dropped = std::move(stream)] {});
    return true;
  }
};

}  // namespace

void ApiHandler::Logs(const ExchangePtr& asked, const Target& target) {
  const ExchangePtr exchange = AnswerInBytes(asked);
  auto options = ReadLogOptions(exchange->request(), target.name, loop_->clock().Now());
  if (!options.ok()) return SendError(*exchange, options.status());
  const auto found = server_->GetNow(*target.resource, target.name_space, target.name);
  if (!found.ok()) return SendError(*exchange, found.status());
  const auto& pod = (*found)->As<corev1::Pod>();
  auto container = ContainerOf(pod, options->container);
  if (!container.ok()) return SendError(*exchange, container.status());
  options->container = *std::move(container);
  if (pod.spec().node_name().empty()) return exchange->Send({.status = 204});  // It said nothing.
  const auto node = HostOf(pod, nodes_);
  if (!node.ok()) return SendError(*exchange, node.status());
  auto state = std::make_shared<LogState>();
  exchange->OnClose([state, loop = loop_] { state->End(loop); });
  client::LogSink sink;
  sink.on_data = [exchange, state](std::string data) {
    if (state->ended) return;
    state->Head(*exchange);
    exchange->Write({Shared(std::move(data))});
    LogState::HoldBack(state, exchange);
  };
  sink.on_end = [exchange, state, loop = loop_](absl::Status status) {
    if (!state->End(loop)) return;
    if (!status.ok() && !state->started) return SendError(*exchange, status);
    state->Head(*exchange);
    exchange->Finish();
  };
  const bool follow = options->follow;
  (*node)->StreamLogs(
      target.name_space, target.name, *std::move(options), loop_, std::move(sink),
      [exchange, state, follow](absl::StatusOr<std::unique_ptr<client::LogStream>> stream) {
        if (!stream.ok()) {
          if (!std::exchange(state->ended, true)) {
            SendError(*exchange, stream.status());
          }
          return;
        }
        if (state->ended) return;
        state->stream = *std::move(stream);
        if (follow) state->Head(*exchange);
      });
}

}  // namespace skiff::apiserver::http
