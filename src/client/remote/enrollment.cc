#include "client/remote/enrollment.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/time.h"
#include "base/backoff.h"
#include "base/clock.h"
#include "base/public_key.h"
#include "base/status.h"
#include "client/remote/join_token.h"

namespace skiff::client {
namespace {

// A server that is started together with its workers gets this long to come up.
constexpr absl::Duration kJoinPatience = absl::Seconds(5);
constexpr absl::Duration kJoinRetryPause = absl::Milliseconds(100);
constexpr absl::Duration kJoinTimeout = absl::Seconds(20);
constexpr absl::Duration kMaxRenewalPeriod = absl::Hours(24);
constexpr Backoff kRenewalBackoff{absl::Milliseconds(500), absl::Minutes(1)};

absl::StatusOr<std::string> CallWhileUnavailable(http::ClientRequest request) {
  request.timeout = kJoinTimeout;
  request.max_body_bytes = 1 << 20;
  const SystemClock clock;
  const absl::Duration until = clock.Monotonic() + kJoinPatience;
  while (true) {
    auto response = http::Client().Do(request);
    const absl::Status status = response.ok() ? StatusOfResponse(*response) : response.status();
    if (status.ok()) return std::move(response->body);
    if (!absl::IsUnavailable(status) || clock.Monotonic() >= until) return status;
    http::Cancellation().Sleep(kJoinRetryPause);
  }
}

}  // namespace

absl::StatusOr<std::string> FetchClusterCa(const std::string& address, const std::string& token) {
  SKIFF_ASSIGN_OR_RETURN(const JoinToken parsed, ParseJoinToken(token));
  const auto ca = CallWhileUnavailable(RequestToServer(address, kCaRoute, {.insecure = true}));
  if (absl::IsUnavailable(ca.status()) || absl::IsDeadlineExceeded(ca.status())) {
    return absl::UnavailableError(absl::StrCat(
        "cannot reach the server at ", address, " (", ca.status().message(),
        "): check that it runs, and that its --listen address is one that this machine reaches"));
  }
  const auto hash = ca.ok() ? HashOfCertificateKey(*ca) : ca.status();
  if (!hash.ok()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the server at ", address, " does not accept workers (", hash.status().message(),
        "): check the address, and upgrade the server if it is older than this worker"));
  }
  if (*hash == parsed.ca_hash) return ca;
  return absl::UnauthenticatedError(absl::StrCat(
      "the server at ", address, " has another certificate authority than the join token names, ",
      "so the token was not sent: check the address, or run `skiff token create` on that server"));
}

absl::StatusOr<Enrollment> EnrollWithToken(const std::string& address, const std::string& ca_pem,
                                           const std::string& token, const EnrollRequest& request) {
  http::ClientRequest post = RequestToServer(address, kNodeRoute, {.ca_pem = ca_pem});
  post.method = "POST";
  post.headers = {{"Authorization", "Bearer " + token}, {"Content-Type", "application/json"}};
  post.body = ToJson(request);
  SKIFF_ASSIGN_OR_RETURN(const std::string body, CallWhileUnavailable(std::move(post)));
  return ParseEnrollment(body);
}

CertificateRenewer::CertificateRenewer(
    ServerPool* pool, EnrollRequest request, Logger logger,
    std::function<void(const absl::StatusOr<Enrollment>&)> on_result)
    : pool_(pool),
      request_(std::move(request)),
      logger_(std::move(logger)),
      on_result_(std::move(on_result)) {}

void CertificateRenewer::RetryNow() {
  if (retry_timer_ == 0) return;
  backoff_ = absl::ZeroDuration();
  RenewNow();
}

void CertificateRenewer::RenewNow() {
  pool_->loop()->Cancel(std::exchange(retry_timer_, 0));
  request_.now = pool_->loop()->clock().Now();
  ServerPool::Call call;
  call.method = "POST";
  call.target = kNodeRoute;
  call.headers = {{"Content-Type", "application/json"}};
  call.body = ToJson(request_);
  call.on_done = [this](const absl::StatusOr<std::string>& body) { OnResponse(body); };
  pool_->Send(std::move(call));
}

void CertificateRenewer::ScheduleAfter(const Enrollment& enrollment) {
  const absl::Duration period =
      std::min((enrollment.expires - enrollment.issued) / 2, kMaxRenewalPeriod);
  // Certificates expire by the wall clock, which also runs while the machine is suspended.
  const absl::Duration delay = period * (0.8 + pool_->loop()->rng().Unit() / 5);
  pool_->loop()->PostByWallClock(pool_->loop()->clock().Now() + delay, [this] { RenewNow(); });
}

void CertificateRenewer::OnResponse(const absl::StatusOr<std::string>& body) {
  const absl::StatusOr<Enrollment> enrollment = body.ok() ? ParseEnrollment(*body) : body.status();
  if (enrollment.ok()) {
    backoff_ = absl::ZeroDuration();
    ScheduleAfter(*enrollment);
    const absl::Time now = pool_->loop()->clock().Now();
    if (absl::AbsDuration(now - enrollment->issued) > kMaxClockSkew) {
      logger_.Warning(
          "this machine's clock shows %s and the server's %s: set the one that is wrong",
          api::FormatTime(now), api::FormatTime(enrollment->issued));
    }
  } else {
    if (!pool_->offline()) {
      logger_.Warning("cannot renew the node's certificates: %s", enrollment.status().message());
    }
    backoff_ = kRenewalBackoff.Next(backoff_);
    retry_timer_ = pool_->loop()->PostAfter(backoff_, [this] { RenewNow(); });
  }
  on_result_(enrollment);
}

}  // namespace skiff::client
