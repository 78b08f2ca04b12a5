#include "server/serving/local_request.h"

#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/mutex.h"
#include "base/status.h"
#include "http/parser.h"
#include "http/reply.h"
#include "sdk/transport/api_request.h"

namespace skiff::server {
namespace {

// What the caller and the loop share.
struct LocalOutcome {
  void Set(absl::StatusOr<ApiResponse> response) {
    const MutexLock lock(&mutex);
    if (!result.has_value()) result = std::move(response);
    if (wake != nullptr) wake->Cancel();
  }

  Mutex mutex;
  std::optional<absl::StatusOr<ApiResponse>> result ABSL_GUARDED_BY(mutex);
  http::Cancellation* wake ABSL_GUARDED_BY(mutex) = nullptr;  // Null once the caller has left.
  std::weak_ptr<http::ReplyBase> reply;                       // Only the loop uses it.
};

class LocalReply final : public http::ReplyBase {
 public:
  LocalReply(Executor* loop, http::Request request, std::shared_ptr<LocalOutcome> outcome)
      : ReplyBase(loop, std::move(request)), outcome_(std::move(outcome)) {}
  ~LocalReply() override { outcome_->Set(absl::UnavailableError("the response did not end")); }

  const TlsSession* tls() const override { return nullptr; }
  size_t queued_bytes() const override { return 0; }
  std::shared_ptr<http::Duplex> Upgrade(http::Response /*head*/) override { return nullptr; }

  void Start(http::Response head) override {
    if (over()) return;
    NotifyObserver(head.status);
    started_ = true;
    response_.status = head.status;
    for (const auto& [name, value] : head.headers) {
      if (absl::EqualsIgnoreCase(name, "Content-Type")) response_.content_type = value;
    }
    Write(std::move(head.body));
  }
  bool Write(std::vector<http::Piece> pieces) override {
    if (over()) return false;
    if (request_.method == "HEAD") return true;
    for (const http::Piece& piece : pieces) response_.body.append(piece->data(), piece->size());
    return true;
  }
  void Finish() override {
    if (over()) return;
    done_ = true;
    outcome_->Set(std::move(response_));
  }

 private:
  void Deliver(http::Response response) override {
    Start(std::move(response));
    Finish();
  }
  void ResumeBody() override {}

  const std::shared_ptr<LocalOutcome> outcome_;
  ApiResponse response_;
};

absl::StatusOr<http::Request> LocalRequestOf(const ApiRequest& given, const client::User* user) {
  SKIFF_ASSIGN_OR_RETURN(sdk::ApiCall call, sdk::CallOfRequest(given));
  http::Request request;
  if (!http::ReadTarget(call.path, &request)) {
    return absl::InvalidArgumentError(absl::StrCat("the path \"", call.path, "\" is malformed"));
  }
  request.method = call.method;
  request.headers = {{"host", "localhost"}, {"accept", call.accept}, {"user-agent", "skiff"}};
  if (!call.body.empty()) request.headers["content-type"] = call.content_type;
  request.body = std::move(call.body);
  if (user != nullptr) {
    // A line end separates the values of a header, so it would name another user or group.
    if (absl::StrContains(user->name + absl::StrJoin(user->groups, ""), '\n')) {
      return absl::InvalidArgumentError("the user's name or a group has a line end");
    }
    request.headers["impersonate-user"] = user->name;
    request.headers["impersonate-group"] =
        absl::StrJoin(user->groups, http::BetweenRepeats("impersonate-group"));
  }
  return request;
}

}  // namespace

absl::StatusOr<ApiResponse> ServeLocalRequest(const ApiRequest& request, const client::User* user,
                                              Executor* loop, http::Handler handler,
                                              http::Cancellation* closing) {
  SKIFF_ASSIGN_OR_RETURN(http::Request parsed, LocalRequestOf(request, user));
  const auto outcome = std::make_shared<LocalOutcome>();
  http::Cancellation wake(closing);
  {
    const MutexLock lock(&outcome->mutex);
    outcome->wake = &wake;
  }
  loop->Post([loop, outcome, parsed = std::move(parsed), handler = std::move(handler)]() mutable {
    const auto reply = std::make_shared<LocalReply>(loop, std::move(parsed), outcome);
    outcome->reply = reply;
    handler(reply);
  });
  wake.Sleep(request.timeout);
  const MutexLock lock(&outcome->mutex);
  outcome->wake = nullptr;
  if (outcome->result.has_value()) return *std::move(outcome->result);
  loop->Post([outcome] {
    if (const auto reply = outcome->reply.lock()) reply->Gone();
  });
  if (closing->cancelled()) return absl::UnavailableError("the cluster is closed");
  return absl::DeadlineExceededError(
      absl::StrCat("the response did not end within ", absl::FormatDuration(request.timeout)));
}

}  // namespace skiff::server
