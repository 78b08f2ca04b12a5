#include "client/remote/server_pool.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "api/errors.h"
#include "base/backoff.h"
#include "base/status.h"
#include "client/remote/worker_protocol.h"

namespace skiff::client {
namespace {

// A dead server is left within 10 s, and each further one costs at most 5 s. The node controller
// waits 50 s for a heartbeat.
constexpr absl::Duration kProbePeriod = absl::Seconds(5);
constexpr absl::Duration kProbeTimeout = absl::Seconds(5);
constexpr absl::Duration kServerConnectTimeout = absl::Seconds(3);
// Each call in flight has a connection. Pods that refer to hundreds of objects would otherwise
// start so many TLS handshakes that they time out, which looks like an outage. Writes do not wait.
constexpr int kMaxReadsInFlight = 16;

bool IsPlainRead(const ServerPool::Call& call) {
  return call.method == "GET" && call.on_data == nullptr;
}
constexpr Backoff kProbeBackoff{absl::Milliseconds(100), absl::Seconds(4)};
constexpr int kMaxReadAttempts = 3;

absl::StatusOr<std::string> BodyOfResponse(absl::StatusOr<http::ClientResponse> response) {
  SKIFF_RETURN_IF_ERROR(response.status());
  SKIFF_RETURN_IF_ERROR(StatusOfResponse(*response));
  return std::move(response->body);
}

}  // namespace

http::ClientRequest RequestToServer(const std::string& address, absl::string_view target,
                                    http::ClientTls tls) {
  http::ClientRequest request;
  request.url = absl::StrCat("https://kubernetes", target);
  request.connect_to = address;
  request.connect_timeout = kServerConnectTimeout;
  request.tls = std::move(tls);
  return request;
}

absl::Status StatusOfResponse(const http::ClientResponse& response) {
  if (response.status / 100 == 2) return absl::OkStatus();
  metav1::Status status;
  const auto envelope = api::OpenEnvelope(response.body);
  const absl::Status decoded = envelope.ok() ? api::DecodeProtobuf(envelope->raw, &status)
                                             : api::DecodeJson(response.body, &status);
  if (!decoded.ok() || status.status() != "Failure") {
    status.Clear();
    status.set_status("Failure");
    status.set_code(response.status);
    status.set_message(absl::StrCat("HTTP ", response.status, ": ", response.body.substr(0, 200)));
  }
  return api::FromMetaStatus(status);
}

ServerPool::ServerPool(Executor* loop, std::vector<std::string> addresses, http::ClientTls tls,
                       Logger logger, std::function<void()> on_change)
    : loop_(loop),
      addresses_(std::move(addresses)),
      tls_(std::move(tls)),
      logger_(std::move(logger)),
      on_change_(std::move(on_change)),
      current_(addresses_.at(0)) {}

void ServerPool::Start() { Probe(); }

void ServerPool::Stop() {
  stopped_ = true;
  on_refreshed_.clear();
  loop_->Cancel(timer_);
  http_->Cancel(probe_);
  for (const auto& [id, pending] : std::exchange(calls_, {})) http_->Cancel(pending.request);
  http_->Stop();
}

void ServerPool::Reconnect() {
  if (stopped_) return;
  healthy_ = false;
  http_->Cancel(std::exchange(probe_, 0));
  AbortAttempts(absl::UnavailableError("this machine's address has changed"));
  http_ = std::make_unique<http::AsyncClient>();
  backoff_ = absl::ZeroDuration();
  Probe();
}

void ServerPool::Refresh(std::function<void()> done) {
  if (stopped_) return;
  on_refreshed_.push_back(std::move(done));
  Probe();
}

void ServerPool::Probe() {
  if (probe_ != 0 || stopped_) return;
  loop_->Cancel(std::exchange(timer_, 0));
  http::ClientRequest request = RequestToServer(current_, kServersRoute, tls_);
  request.timeout = kProbeTimeout;
  http::AsyncHandlers handlers;
  handlers.loop = loop_;
  handlers.on_done = [this](absl::StatusOr<http::ClientResponse> response) {
    probe_ = 0;
    if (response.ok() && (response->status == 401 || response->status == 403)) {
      refusal_ = StatusOfResponse(*response);
    }
    const auto body = BodyOfResponse(std::move(response));
    body.ok() ? OnProbeSuccess(*body) : OnProbeFailure(body.status());
  };
  probe_ = http_->Start(std::move(request), std::move(handlers));
}

void ServerPool::OnProbeSuccess(const std::string& body) {
  const auto servers = ParseServerList(body);
  if (!servers.ok()) return OnProbeFailure(servers.status());
  // After a reboot the server's old connections are gone, and an idle watch would never notice.
  if (std::exchange(last_probe_, *servers).instance != servers->instance) {
    AbortAttempts(absl::UnavailableError("the API server has restarted"));
  }
  if (offline()) logger_.Warning("reconnected to the API server at %s", current_);
  if (!offline() && failures_ > 0) logger_.Info("now using the API server at %s", current_);
  healthy_ = true;
  failures_ = 0;
  outage_ = refusal_ = absl::OkStatus();
  backoff_ = absl::ZeroDuration();
  Learn(servers->addresses);
  timer_ = loop_->PostAfter(kProbePeriod, [this] { Probe(); });
  for (const CallId id : CallIds(/*sent=*/false)) Dispatch(id);
  for (const auto& done : std::exchange(on_refreshed_, {})) done();
}

void ServerPool::OnProbeFailure(const absl::Status& why) {
  const absl::Status error =
      absl::UnavailableError(absl::StrCat("API server ", current_, ": ", why.message()));
  healthy_ = false;
  AbortAttempts(error);
  const auto at = absl::c_find(addresses_, current_);
  current_ = at == addresses_.end() || at + 1 == addresses_.end() ? addresses_.front() : *(at + 1);
  if (++failures_ % addresses_.size() != 0) return Probe();
  const absl::Status before = std::exchange(outage_, refusal_.ok() ? error : refusal_);
  if (before.code() != outage_.code()) {
    logger_.Warning("no API server is usable; pods keep running: %s", outage_.message());
  }
  for (const CallId id : CallIds(/*sent=*/false)) {
    if (calls_.at(id).call.on_data == nullptr) Finish(id, outage_);
  }
  backoff_ = kProbeBackoff.Next(backoff_);
  timer_ = loop_->PostAfter(WithJitter(backoff_, loop_->rng()), [this] { Probe(); });
  for (const auto& done : std::exchange(on_refreshed_, {})) done();
}

void ServerPool::Learn(const std::vector<std::string>& members) {
  std::vector<std::string> all = {addresses_.front()};
  for (const std::string& address : members) {
    if (!absl::c_linear_search(all, address)) all.push_back(address);
  }
  if (all == addresses_ && answered_ == current_) return;
  addresses_ = std::move(all);
  answered_ = current_;
  on_change_();
}

std::vector<ServerPool::CallId> ServerPool::CallIds(bool sent) const {
  std::vector<CallId> out;
  for (const auto& [id, pending] : calls_) {
    if ((pending.request != 0) == sent) out.push_back(id);
  }
  return out;
}

ServerPool::CallId ServerPool::Send(Call call) {
  const CallId id = next_id_++;
  if (stopped_) return id;
  const bool waits = call.on_data != nullptr;
  calls_[id].call = std::move(call);
  if (healthy_) {
    Dispatch(id);
  } else if (offline() && !waits) {
    Finish(id, outage_);
  }
  return id;
}

void ServerPool::Cancel(CallId id) {
  const auto found = calls_.find(id);
  if (found == calls_.end()) return;
  http_->Cancel(found->second.request);
  calls_.erase(found);
}

void ServerPool::Dispatch(CallId id) {
  Pending& pending = calls_.at(id);
  int reads = 0;
  for (auto other = calls_.begin(); IsPlainRead(pending.call) && other != calls_.end(); ++other) {
    reads += other->second.request != 0 && IsPlainRead(other->second.call) ? 1 : 0;
    if (reads == kMaxReadsInFlight) return;  // The end of a call, or the next probe, sends it.
  }
  ++pending.attempts;
  http::ClientRequest request = RequestToServer(current_, pending.call.target, tls_);
  request.method = pending.call.method;
  request.headers = pending.call.headers;
  request.body = pending.call.body;
  request.timeout = pending.call.timeout;
  http::AsyncHandlers handlers;
  handlers.loop = loop_;
  handlers.on_data = pending.call.on_data;
  handlers.on_done = [this, id](absl::StatusOr<http::ClientResponse> response) {
    const bool suspect = !response.ok() || response->status == 503;
    if (!suspect) {
      Finish(id, BodyOfResponse(std::move(response)));
      const auto next = absl::c_find_if(calls_, [](const auto& entry) {
        return entry.second.request == 0 && IsPlainRead(entry.second.call);
      });
      if (healthy_ && next != calls_.end()) Dispatch(next->first);
      return;
    }
    OnAttemptFailure(id, BodyOfResponse(std::move(response)).status());
    healthy_ = false;
    Probe();
  };
  pending.request = http_->Start(std::move(request), std::move(handlers));
}

void ServerPool::OnAttemptFailure(CallId id, const absl::Status& why) {
  Pending& pending = calls_.at(id);
  pending.request = 0;
  const bool retries = IsPlainRead(pending.call) && pending.attempts < kMaxReadAttempts;
  if (!retries) Finish(id, why);
}

void ServerPool::AbortAttempts(const absl::Status& why) {
  for (const CallId id : CallIds(/*sent=*/true)) {
    http_->Cancel(calls_.at(id).request);
    OnAttemptFailure(id, why);
  }
}

void ServerPool::Finish(CallId id, absl::StatusOr<std::string> result) {
  auto entry = calls_.extract(id);
  loop_->Post([done = std::move(entry.mapped().call.on_done),
               result = std::move(result)]() mutable { std::move(done)(std::move(result)); });
}

}  // namespace skiff::client
