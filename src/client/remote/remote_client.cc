#include "client/remote/remote_client.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "api/errors.h"
#include "base/backoff.h"
#include "base/big_endian.h"
#include "base/status.h"
#include "client/remote/watch_cursor.h"
#include "client/remote/watch_relay.h"
#include "client/remote/wire_format.h"

namespace skiff::client {
namespace {

// The server ends each watch after one to two times this long, so that a connection which a NAT
// has dropped silently is replaced.
constexpr uint64_t kMinWatchSeconds = 120;
constexpr Backoff kWatchBackoff{absl::Milliseconds(20), absl::Seconds(5)};

ServerPool::Call ProtobufCall(std::string method, std::string target) {
  ServerPool::Call call;
  call.method = std::move(method);
  call.target = std::move(target);
  call.headers = {{"Accept", kProtobufType}};
  return call;
}

// Sends the call on the pool's loop, decodes its response there, and answers on `reply_on`.
template <typename T, typename Decode>
void SendAndDecode(ServerPool* pool, ServerPool::Call call, Decode decode, Executor* reply_on,
                   Callback<T> done) {
  call.on_done = [decode = std::move(decode), reply_on,
                  done = std::move(done)](const absl::StatusOr<std::string>& body) mutable {
    absl::StatusOr<T> result = body.ok() ? decode(*body) : absl::StatusOr<T>(body.status());
    reply_on->Post([done = std::move(done), result = std::move(result)]() mutable {
      std::move(done)(std::move(result));
    });
  };
  pool->loop()->Post([pool, call = std::move(call)]() mutable { pool->Send(std::move(call)); });
}

// One watch and its successive streams. On the pool's loop.
class ResumingWatch : public std::enable_shared_from_this<ResumingWatch> {
 public:
  ResumingWatch(ServerPool* pool, const api::ResourceInfo& resource, WatchOptions options,
                std::shared_ptr<WatchRelay> relay)
      : pool_(pool),
        resource_(resource),
        options_(std::move(options)),
        relay_(std::move(relay)),
        cursor_(options_.after_revision) {}

  void Open() {
    if (closed_) return;
    input_.clear();
    const uint64_t seconds = kMinWatchSeconds + pool_->loop()->rng().Below(kMinWatchSeconds);
    const uint64_t after = cursor_.Restart();
    std::string target = absl::StrCat(ResourcePath(resource_, options_.name_space),
                                      "?watch=1&allowWatchBookmarks=1&timeoutSeconds=", seconds);
    if (after != 0) AddQuery("resourceVersion", absl::StrCat(after), &target);
    AddSelectors(resource_, options_.label_selector, options_.field_selector, &target);
    ServerPool::Call call = ProtobufCall("GET", std::move(target));
    call.timeout += absl::Seconds(seconds);
    const auto self = shared_from_this();
    call.on_data = [self](absl::string_view data) { self->OnData(data); };
    call.on_done = [self, stream = ++stream_](const absl::StatusOr<std::string>& end) {
      if (stream == self->stream_) self->OnStreamEnd(end.status());
    };
    call_ = pool_->Send(std::move(call));
  }

  void Close() {
    closed_ = true;
    pool_->Cancel(call_);
  }

 private:
  void OnData(absl::string_view data) {
    input_.append(data.data(), data.size());
    absl::string_view rest = input_;
    std::vector<WatchEvent> events;
    absl::Status error;
    while (error.ok() && rest.size() >= sizeof(uint32_t)) {
      absl::string_view frame = rest;
      const size_t length = TakeBigEndian<uint32_t>(&frame);
      if (frame.size() < length) break;
      rest = frame.substr(length);
      auto event = DecodeWatchEvent(resource_, frame.substr(0, length));
      error = event.status();
      if (event.ok()) cursor_.Take(*std::move(event), &events);
    }
    input_.erase(0, input_.size() - rest.size());
    if (!events.empty()) backoff_ = absl::ZeroDuration();
    relay_->Events(std::move(events));
    if (!error.ok()) OnStreamEnd(error);
  }

  void OnStreamEnd(absl::Status why) {
    if (closed_) return;
    const auto self = shared_from_this();
    ++stream_;
    pool_->Cancel(call_);
    // A linearizable read is behind this watch only if the cluster was restored from a snapshot.
    if (absl::StrContains(why.message(), "Too large resource version")) {
      why = api::Expired(why.message());
    }
    if (!why.ok() && !absl::IsUnavailable(why) && !absl::IsDeadlineExceeded(why)) {
      closed_ = true;
      return relay_->End(why);
    }
    backoff_ = why.ok() ? kWatchBackoff.first : kWatchBackoff.Next(backoff_);
    pool_->loop()->PostAfter(backoff_, [self] { self->Open(); });
  }

  ServerPool* const pool_;
  const api::ResourceInfo& resource_;
  const WatchOptions options_;
  const std::shared_ptr<WatchRelay> relay_;
  WatchCursor cursor_;
  std::string input_;
  ServerPool::CallId call_ = 0;
  uint64_t stream_ = 0;  // Tells the current stream's end from an earlier one's.
  absl::Duration backoff_;
  bool closed_ = false;
};

ServerPool::Call DeleteCall(const Write& write) {
  metav1::DeleteOptions options;
  if (write.grace_period_seconds) options.set_grace_period_seconds(*write.grace_period_seconds);
  if (!write.propagation_policy.empty()) options.set_propagation_policy(write.propagation_policy);
  if (!write.uid.empty()) options.mutable_preconditions()->set_uid(write.uid);
  if (write.if_revision != 0) {
    options.mutable_preconditions()->set_resource_version(absl::StrCat(write.if_revision));
  }
  ServerPool::Call call =
      ProtobufCall("DELETE", ResourcePath(*write.resource, write.name_space, write.name));
  call.body = api::EncodeProtobuf(options, "v1", "DeleteOptions");
  return call;
}

ServerPool::Call CreateOrUpdateCall(const Write& write) {
  const bool creates = write.verb == Write::Verb::kCreate;
  metav1::ObjectMeta* meta = api::MutableMetaOf(write.object.get());
  if (!creates && !write.uid.empty()) meta->set_uid(write.uid);
  if (!creates && write.if_revision != 0) {
    meta->set_resource_version(absl::StrCat(write.if_revision));
  }
  const bool named = !creates || !write.subresource.empty();
  std::string target =
      ResourcePath(*write.resource, write.name_space, named ? write.name : "", write.subresource);
  AddQuery("fieldManager", write.manager, &target);
  ServerPool::Call call = ProtobufCall(creates ? "POST" : "PUT", std::move(target));
  const google::protobuf::Descriptor* type = write.object->GetDescriptor();
  // The URL implies the version of a subresource's own kind, such as Eviction.
  const bool own_kind = type == write.resource->prototype->GetDescriptor();
  call.body = api::EncodeProtobuf(*write.object, own_kind ? write.resource->api_version() : "",
                                  type->name());
  return call;
}

// Most deletions, and evictions, are answered with a Status; the result then has only the name.
absl::StatusOr<WriteResult> DecodeWritten(const Write& write, absl::string_view body) {
  SKIFF_ASSIGN_OR_RETURN(const api::Envelope envelope, api::OpenEnvelope(body));
  api::ObjectPtr object;
  if (envelope.kind == "Status") {
    api::MessagePtr stub(write.resource->prototype->New());
    api::MutableMetaOf(stub.get())->set_namespace_(write.name_space);
    api::MutableMetaOf(stub.get())->set_name(write.name);
    object = api::Object::Make(std::move(stub));
  } else {
    SKIFF_ASSIGN_OR_RETURN(
        object, DecodeObject(write.object ? *write.object : *write.resource->prototype, body));
  }
  return WriteResult{object->revision(), {object}};
}

}  // namespace

void RemoteClient::Get(const api::ResourceInfo& resource, std::string name_space, std::string name,
                       Executor* reply_on, Callback<api::ObjectPtr> done) {
  if (name.empty()) {  // The URL would be the list's.
    return reply_on->Post([&resource, done = std::move(done)]() mutable {
      std::move(done)(api::NotFound(resource, ""));
    });
  }
  SendAndDecode<api::ObjectPtr>(
      pool_, ProtobufCall("GET", ResourcePath(resource, name_space, name)),
      [&resource](absl::string_view body) { return DecodeObject(*resource.prototype, body); },
      reply_on, std::move(done));
}

void RemoteClient::List(const api::ResourceInfo& resource, ListOptions options, Executor* reply_on,
                        Callback<ListResult> done) {
  std::string target = ResourcePath(resource, options.name_space);
  AddSelectors(resource, options.label_selector, options.field_selector, &target);
  if (options.limit > 0) AddQuery("limit", absl::StrCat(options.limit), &target);
  AddQuery("continue", options.continue_token, &target);
  SendAndDecode<ListResult>(
      pool_, ProtobufCall("GET", std::move(target)),
      [&resource](absl::string_view body) { return DecodeList(resource, body); }, reply_on,
      std::move(done));
}

std::unique_ptr<Watch> RemoteClient::StartWatch(const api::ResourceInfo& resource,
                                                WatchOptions options, Executor* reply_on,
                                                WatchSink sink) {
  const auto relay = std::make_shared<WatchRelay>(reply_on, std::move(sink));
  const auto watch = std::make_shared<ResumingWatch>(pool_, resource, std::move(options), relay);
  pool_->loop()->Post([watch] { watch->Open(); });
  return relay->Handle(pool_->loop(), [watch] { watch->Close(); });
}

void RemoteClient::Commit(std::vector<Write> writes, Executor* reply_on,
                          Callback<WriteResult> done) {
  if (writes.size() != 1) {
    return reply_on->Post([done = std::move(done)]() mutable {
      std::move(done)(absl::InvalidArgumentError("a remote commit takes exactly one write"));
    });
  }
  Write& write = writes.front();
  ServerPool::Call call =
      write.verb == Write::Verb::kDelete ? DeleteCall(write) : CreateOrUpdateCall(write);
  call.headers.emplace_back("Content-Type", kProtobufType);
  SendAndDecode<WriteResult>(
      pool_, std::move(call),
      [write = std::move(write)](absl::string_view body) { return DecodeWritten(write, body); },
      reply_on, std::move(done));
}

}  // namespace skiff::client
