#include "dashboard/oidc_sessions.h"

#include <openssl/hmac.h>
#include <openssl/sha.h>

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/x509.h"
#include "dashboard/sessions.h"

namespace skiff::dashboard {
namespace {

constexpr absl::Duration kAttemptLifetime = absl::Minutes(10);
constexpr absl::Duration kSessionLifetime = absl::Hours(12);
constexpr absl::Duration kRefreshAhead = absl::Seconds(30);
constexpr absl::Duration kRefreshRetry = absl::Seconds(2);
constexpr size_t kMaxSessionsOfUser = 20;
constexpr size_t kMaxOidcSessions = 10'000;

void SendSignInFailure(http::Exchange& exchange, const absl::Status& why) {
  SendFailure(exchange, absl::IsUnauthenticated(why) ? 401 : 503,
              absl::StrCat("The sign-in failed: ", why.message()));
}

}  // namespace

OidcSessions::OidcSessions(OidcOptions options, std::string redirect_url, std::string key,
                           Executor* loop)
    : key_(std::move(key)),
      loop_(loop),
      provider_(std::move(options), std::move(redirect_url), loop) {}

OidcAttempt OidcSessions::Derive(absl::string_view attempt) const {
  const auto value = [&](absl::string_view purpose) {
    const std::string text = absl::StrCat(purpose, ":", attempt);
    std::string mac(SHA256_DIGEST_LENGTH, '\0');
    SKIFF_CHECK(HMAC(EVP_sha256(), key_.data(), static_cast<int>(key_.size()),
                     reinterpret_cast<const unsigned char*>(text.data()), text.size(),
                     reinterpret_cast<unsigned char*>(mac.data()), nullptr) != nullptr);
    return absl::WebSafeBase64Escape(mac);
  };
  return {value("state"), value("nonce"), value("verifier")};
}

void OidcSessions::Begin(const ExchangePtr& exchange) {
  const absl::StatusOr<std::string> random = RandomToken();
  if (!random.ok()) return SendSignInFailure(*exchange, random.status());
  const std::string attempt =
      absl::StrCat(absl::ToUnixSeconds(loop_->clock().Now() + kAttemptLifetime), ".", *random);
  provider_.AuthorizationUrl(Derive(attempt), [exchange, attempt](const auto& url) {
    if (!url.ok()) return SendSignInFailure(*exchange, url.status());
    SendGuarded(
        *exchange, 200,
        absl::StrCat(R"({"url":)", api::JsonString(*url), R"(,"attempt":")", attempt, "\"}"));
  });
}

void OidcSessions::Complete(const ExchangePtr& exchange) {
  const api::JsonValue body =
      api::JsonValue::Parse(exchange->request().body).value_or(api::JsonValue());
  const std::string& attempt = body.TextOf("attempt");
  const OidcAttempt derived = Derive(attempt);
  int64_t expires = 0;
  if (Sha256Of(body.TextOf("state")) != Sha256Of(derived.state) ||
      !absl::SimpleAtoi(attempt.substr(0, attempt.find('.')), &expires) ||
      loop_->clock().Now() > absl::FromUnixSeconds(expires)) {
    return SendSignInFailure(
        *exchange, absl::UnauthenticatedError("it was not started in this tab, or took too long"));
  }
  provider_.Redeem(body.TextOf("code"), derived, [this, exchange](const auto& tokens) {
    if (!tokens.ok()) return SendSignInFailure(*exchange, tokens.status());
    const absl::StatusOr<std::string> session = Add(*tokens);
    if (!session.ok()) return SendSignInFailure(*exchange, session.status());
    SendGuarded(*exchange, 200, absl::StrCat(R"({"session":")", *session, R"("})"));
  });
}

absl::StatusOr<std::string> OidcSessions::Add(const OidcTokens& tokens) {
  std::vector<std::pair<absl::Time, std::string>> own;
  for (const auto& [id, session] : sessions_) {
    if (session.tokens.subject == tokens.subject) own.emplace_back(session.ends, id);
  }
  if (own.size() >= kMaxSessionsOfUser) End(std::min_element(own.begin(), own.end())->second);
  if (sessions_.size() >= kMaxOidcSessions) return absl::UnavailableError("too many sessions");
  SKIFF_ASSIGN_OR_RETURN(std::string token, RandomToken());
  const std::string id = Sha256Of(token);
  sessions_[id].ends = loop_->clock().Now() + kSessionLifetime;
  SetTokens(id, tokens);
  return token;
}

void OidcSessions::SetTokens(const std::string& id, const OidcTokens& tokens) {
  Session& session = sessions_.at(id);
  session.tokens = tokens;
  session.refresh_at =
      tokens.refresh_token.empty()
          ? absl::InfiniteFuture()
          : tokens.expires - std::min(kRefreshAhead, (tokens.expires - loop_->clock().Now()) / 2);
  Check(id);
}

void OidcSessions::Admit(const ExchangePtr& exchange, std::function<void(ExchangePtr)> next) {
  const std::string id = Sha256Of(SessionTokenOf(exchange->request()));
  const auto found = sessions_.find(id);
  const absl::Time now = loop_->clock().Now();
  if (found == sessions_.end() || now < found->second.refresh_at) return Pass(id, exchange, next);
  if (now < found->second.tokens.expires) {
    Pass(id, exchange, next);
  } else {
    found->second.waiting.emplace_back(
        [this, id, exchange, next = std::move(next)] { Pass(id, exchange, next); });
  }
  Refresh(id);
}

void OidcSessions::Pass(const std::string& id, const ExchangePtr& exchange,
                        const std::function<void(ExchangePtr)>& next) {
  const auto found = sessions_.find(id);
  const absl::Time now = loop_->clock().Now();
  const bool expired = found != sessions_.end() && now >= found->second.tokens.expires;
  if (found == sessions_.end() || now >= found->second.ends ||
      (expired && found->second.tokens.refresh_token.empty())) {
    return SendFailure(*exchange, 401, "not signed in, or the session has ended");
  }
  Session& session = found->second;
  if (expired) {
    return SendFailure(
        *exchange, 503,
        absl::StrCat("cannot renew the sign-in: ", session.refresh_status.message()));
  }
  std::erase_if(session.streams, [](const auto& stream) { return !stream->open(); });
  const auto stream = session.streams.emplace_back(std::make_shared<UserStream>());
  next(std::make_shared<UserExchange>(exchange, session.tokens.id_token, stream));
}

// One at a time, because a provider may accept each refresh token only once.
void OidcSessions::Refresh(const std::string& id) {
  const auto due = sessions_.find(id);
  if (due == sessions_.end() || std::exchange(due->second.refreshing, true)) return;
  provider_.Refresh(due->second.tokens, [this, id](const absl::StatusOr<OidcTokens>& tokens) {
    const auto found = sessions_.find(id);
    if (found == sessions_.end()) return provider_.Revoke(tokens.ok() ? tokens->refresh_token : "");
    if (absl::IsUnauthenticated(tokens.status())) return End(id);
    Session& session = found->second;
    session.refreshing = false;
    session.refresh_status = tokens.status();
    session.refresh_at = loop_->clock().Now() + kRefreshRetry;
    const auto waiting = std::exchange(session.waiting, {});
    tokens.ok() ? SetTokens(id, *tokens) : Check(id);
    for (const auto& pass : waiting) pass();
  });
}

// Streams make no requests, so a timer renews their token, and ends them when it has expired.
void OidcSessions::Check(const std::string& id) {
  Session& session = sessions_.at(id);
  const absl::Time now = loop_->clock().Now();
  const bool expired = now >= session.tokens.expires;
  if (now >= session.ends || (expired && session.tokens.refresh_token.empty())) return End(id);
  if (expired) {
    for (const auto& stream : std::exchange(session.streams, {})) stream->End();
  }
  absl::Time next = session.ends;
  for (const absl::Time time : {session.refresh_at, session.tokens.expires}) {
    if (time > now) next = std::min(next, time);
  }
  loop_->Cancel(session.timer);
  session.timer = loop_->PostByWallClock(next, [this, id] { Check(id); });
  std::erase_if(session.streams, [](const auto& stream) { return !stream->open(); });
  if (now >= session.refresh_at && !session.streams.empty()) Refresh(id);
}

void OidcSessions::End(const std::string& id) {
  const auto ended = sessions_.extract(id);
  if (ended.empty()) return;
  const Session& session = ended.mapped();
  loop_->Cancel(session.timer);
  provider_.Revoke(session.tokens.refresh_token);
  for (const auto& stream : session.streams) stream->End();
  for (const auto& pass : session.waiting) pass();
}

void OidcSessions::SignOut(absl::string_view session_token) { End(Sha256Of(session_token)); }

}  // namespace skiff::dashboard
