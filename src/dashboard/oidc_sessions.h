// The sessions of browsers that sign in by OIDC. The provider's tokens stay in this process's
// memory, and the browser holds only a random session token.
//
// A sign-in that is under way takes no memory here. The browser keeps a random "attempt", from
// which this process's secret key derives the state, the nonce and the PKCE verifier.
//
// Threads: the loop. Stop from any other, before the loop stops.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "dashboard/oidc_provider.h"
#include "dashboard/user_exchange.h"

namespace skiff::dashboard {

class OidcSessions {
 public:
  using ExchangePtr = std::shared_ptr<http::Exchange>;

  // `key` is random and secret.
  OidcSessions(OidcOptions options, std::string redirect_url, std::string key, Executor* loop);

  const std::string& issuer() const { return provider_.issuer(); }

  // Answers {"url", "attempt"}.
  void Begin(const ExchangePtr& exchange);
  // Takes {"attempt", "state", "code"}, and answers {"session"}.
  void Complete(const ExchangePtr& exchange);
  // Calls `next` with a UserExchange, after a refresh if one is due. Otherwise answers 401 or 503.
  void Admit(const ExchangePtr& exchange, std::function<void(ExchangePtr)> next);
  void SignOut(absl::string_view session_token);
  void Stop() { provider_.Stop(); }

 private:
  struct Session {
    OidcTokens tokens;
    absl::Time ends;
    absl::Time refresh_at;
    bool refreshing = false;
    std::vector<std::function<void()>> waiting;  // For the refresh.
    absl::Status refresh_status;
    std::vector<std::shared_ptr<UserStream>> streams;
    Executor::TimerId timer = 0;
  };

  OidcAttempt Derive(absl::string_view attempt) const;
  absl::StatusOr<std::string> Add(const OidcTokens& tokens);
  // `id` is the digest of a session token.
  void SetTokens(const std::string& id, const OidcTokens& tokens);
  void Pass(const std::string& id, const ExchangePtr& exchange,
            const std::function<void(ExchangePtr)>& next);
  void Refresh(const std::string& id);
  void Check(const std::string& id);
  void End(const std::string& id);

  const std::string key_;
  Executor* const loop_;
  std::map<std::string, Session> sessions_;
  OidcProvider provider_;
};

}  // namespace skiff::dashboard
