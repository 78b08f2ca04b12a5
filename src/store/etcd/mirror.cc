#include "store/etcd/mirror.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/status.h"

namespace skiff::store::etcd {
namespace {

constexpr absl::Duration kReconnectDelay = absl::Milliseconds(100);
constexpr absl::Duration kWatchStartTimeout = absl::Seconds(6);
// A stored value that cannot be read stays so for longer than a connection is down.
constexpr absl::Duration kUnreadableDelay = absl::Seconds(2);

}  // namespace

Mirror::Mirror(UvExecutor* loop, Location where, Logger logger, Listener* listener)
    : loop_(loop),
      where_(std::move(where)),
      head_key_(where_.HeadKey()),
      object_prefix_(where_.ObjectPrefix()),
      logger_(std::move(logger)),
      listener_(listener) {}

Mirror::~Mirror() { loop_->Cancel(retry_); }

void Mirror::Connect() {
  connection_ = std::make_unique<grpc::Connection>(
      loop_, where_.endpoints[endpoint_], [this](const absl::Status& why) { Disconnect(why); });
  connection_->Call(kRangeMethod, GetRequest(head_key_), [this](absl::StatusOr<std::string> reply) {
    Check(reply.ok() ? OnHead(*reply) : reply.status());
  });
}

void Mirror::Check(const absl::Status& status) {
  if (!status.ok()) Disconnect(Annotate(status, where_.endpoints[endpoint_].url));
}

void Mirror::Disconnect(const absl::Status& why) {
  const bool unreadable = absl::IsFailedPrecondition(why) || absl::IsDataLoss(why);
  if (ready_ || (unreadable && why.code() != error_.code())) {
    logger_.Warning("lost the connection to etcd: %s", why.message());
  }
  error_ = why;
  ready_ = false;
  connection_.reset();
  endpoint_ = (endpoint_ + 1) % where_.endpoints.size();
  loop_->Cancel(retry_);
  retry_ = loop_->PostAfter(unreadable ? kUnreadableDelay : kReconnectDelay, [this] { Connect(); });
  listener_->OnDisconnected();
}

absl::Status Mirror::OnHead(absl::string_view reply) {
  SKIFF_ASSIGN_OR_RETURN(const Response response, ParseRangeResponse(reply));
  if (response.values.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat("the cluster's keys under ", where_.prefix, " are gone"));
  }
  // The read is linearizable, so an older head means that etcd was restored from a backup.
  if (response.values[0].mod_revision < head_revision_) watched_ = 0;
  if (watched_ != 0) {
    StartWatch();
    return absl::OkStatus();
  }
  head_revision_ = newest_ = response.values[0].mod_revision;
  head_ = std::string(response.values[0].value);
  SKIFF_RETURN_IF_ERROR(listener_->OnPage(/*first=*/true, {}));
  LoadPage(object_prefix_, response.revision);
  return absl::OkStatus();
}

void Mirror::LoadPage(const std::string& from, uint64_t revision) {
  connection_->Call(kRangeMethod, PageRequest(from, PrefixEnd(object_prefix_), revision),
                    [this, revision](absl::StatusOr<std::string> reply) {
                      Check(reply.ok() ? OnPage(*reply, revision) : reply.status());
                    });
}

absl::Status Mirror::OnPage(absl::string_view reply, uint64_t revision) {
  SKIFF_ASSIGN_OR_RETURN(Response page, ParseRangeResponse(reply));
  if (page.more && !page.values.empty()) {
    LoadPage(std::string(page.values.back().key) + '\0', revision);
  }
  for (KeyValue& object : page.values) {
    absl::ConsumePrefix(&object.key, object_prefix_);
    newest_ = std::max(newest_, object.mod_revision);
  }
  SKIFF_RETURN_IF_ERROR(listener_->OnPage(/*first=*/false, page.values));
  if (page.more) return absl::OkStatus();
  watched_ = revision;
  StartWatch();
  listener_->OnLoaded(newest_);
  return absl::OkStatus();
}

// The watch repeats the last revision. If it started at the next one, and that had just been
// compacted, etcd 3.4 would leave out its deletions.
void Mirror::StartWatch() {
  retry_ = loop_->PostAfter(kWatchStartTimeout, [this] {
    if (!ready_) Check(absl::UnavailableError("the watch has not started in time"));
  });
  connection_->Stream(kWatchMethod, WatchRequest(where_.prefix, watched_),
                      [this](absl::string_view reply) {
                        const absl::Status status = OnWatchResponse(reply);
                        listener_->OnProgress();
                        Check(status);
                      });
}

absl::Status Mirror::OnWatchResponse(absl::string_view reply) {
  SKIFF_ASSIGN_OR_RETURN(const Response response, ParseWatchResponse(reply));
  if (response.compacted) {
    watched_ = 0;
    return absl::UnavailableError("changes that this server has missed are compacted");
  }
  if (response.canceled) {
    return absl::UnavailableError(absl::StrCat("the watch ended: ", response.cancel_reason));
  }
  if (response.created) {
    if (!error_.ok()) logger_.Info("connected to etcd at %s", where_.endpoints[endpoint_].url);
    ready_ = true;
  }
  // etcd sends the events of one revision in one response.
  absl::Span<const KeyValue> rest = response.values;
  while (!rest.empty()) {
    size_t count = 1;
    while (count < rest.size() && rest[count].mod_revision == rest[0].mod_revision) ++count;
    SKIFF_RETURN_IF_ERROR(OnRevision(rest.first(count)));
    rest.remove_prefix(count);
  }
  return absl::OkStatus();
}

absl::Status Mirror::OnRevision(absl::Span<const KeyValue> events) {
  const uint64_t revision = events[0].mod_revision;
  if (revision <= watched_) return absl::OkStatus();
  const KeyValue* head = nullptr;
  std::vector<KeyValue> changes;
  for (const KeyValue& event : events) {
    KeyValue change = event;
    if (absl::ConsumePrefix(&change.key, object_prefix_)) changes.push_back(change);
    if (event.key == head_key_) head = &event;
  }
  // Serving an empty cluster would make every node stop its pods.
  if (head != nullptr && head->deleted) {
    return absl::FailedPreconditionError(
        absl::StrCat("the cluster's keys under ", where_.prefix,
                     " were deleted; restart this server once they are restored"));
  }
  if (head != nullptr || !changes.empty()) {
    SKIFF_RETURN_IF_ERROR(
        listener_->OnTransaction(revision, head != nullptr ? head->value : "", changes));
  }
  watched_ = revision;
  if (head == nullptr) return absl::OkStatus();
  head_revision_ = revision;
  head_ = std::string(head->value);
  return absl::OkStatus();
}

}  // namespace skiff::store::etcd
