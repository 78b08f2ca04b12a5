#include "apiserver/auth/oidc_authenticator.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/errors.h"
#include "apiserver/auth/claim_mapping.h"
#include "apiserver/auth/json_web_keys.h"
#include "base/mutex.h"
#include "base/status.h"
#include "client/oidc.h"

namespace skiff::apiserver {
namespace {

// Anybody can send a token with an unknown key, so this limits the load on the provider.
constexpr absl::Duration kMinKeyFetchInterval = absl::Seconds(1);
constexpr absl::Duration kKeyRetryInterval = absl::Seconds(10);
// A withdrawn key is accepted for this long, or for as long as the provider cannot be reached.
constexpr absl::Duration kKeyRefreshInterval = absl::Minutes(5);
constexpr size_t kMaxKeyWaiters = 256;
constexpr size_t kMaxUnverifiedTokens = 4096;

absl::Status KeysUnavailable(absl::string_view issuer) {
  metav1::Status status = api::ToMetaStatus(api::ServiceUnavailable(absl::StrCat(
      "the signing keys of the OIDC issuer ", issuer, " are not available yet; try again")));
  status.mutable_details()->set_retry_after_seconds(1);
  return api::FromMetaStatus(status);
}

}  // namespace

class OidcAuthenticator::Issuer {
 public:
  Issuer(JwtIssuerConfig config, OidcAuthenticator* owner)
      : config_(std::move(config)), owner_(owner), loop_(&owner->loop_) {
    loop_->Post([this] { Fetch(); });
  }

  const std::string& url() const { return config_.url; }

  absl::StatusOr<UserPtr> Authenticate(const client::IdToken& token) {
    SKIFF_RETURN_IF_ERROR(CheckSignatureHeader(token));
    SKIFF_RETURN_IF_ERROR(token.CheckValidity(config_.audiences, loop_->clock().Now()));
    std::shared_ptr<const JsonWebKeys> keys;
    uint64_t keys_fetch = 0;
    {
      MutexLock lock(&mutex_);
      keys = keys_;
      keys_fetch = keys_fetch_;
    }
    if (keys != nullptr && keys->Verify(token)) return UserOfClaims(config_, token.claims);
    // The token is rejected only by keys that were requested after it first arrived.
    const std::string hash = HashOfToken(token.signed_text + token.signature);
    MutexLock lock(&mutex_);
    if (unverified_.size() >= kMaxUnverifiedTokens) unverified_.clear();
    const uint64_t seen_after = unverified_.try_emplace(hash, fetches_).first->second;
    if (keys_fetch > seen_after || (failing_ && keys != nullptr && keys->HasKeyOf(token))) {
      return absl::UnauthenticatedError("the token has no valid signature");
    }
    RequestFetch();
    return KeysUnavailable(config_.url);
  }

  void Await(Executor* loop, Executor::Task then) {
    MutexLock lock(&mutex_);
    if (stopped_ || waiters_.size() >= kMaxKeyWaiters) return loop->Post(std::move(then));
    waiters_.push_back({fetches_, loop, std::move(then)});
    RequestFetch();
  }

  void Stop() {
    MutexLock lock(&mutex_);
    stopped_ = true;
    for (Waiter& waiter : std::exchange(waiters_, {})) waiter.loop->Post(std::move(waiter.then));
  }

 private:
  using Reply = absl::StatusOr<skiff::http::ClientResponse>;
  struct Waiter {
    uint64_t after_fetch;
    Executor* loop;
    Executor::Task then;
  };

  void RequestFetch() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (!std::exchange(requested_, true)) loop_->Post([this] { Schedule(); });
  }

  // The remaining functions run on the loop.
  void Schedule() {
    if (fetching_) return;
    MutexLock lock(&mutex_);
    const absl::Duration interval = requested_ ? kMinKeyFetchInterval
                                    : failing_ ? kKeyRetryInterval
                                               : kKeyRefreshInterval;
    loop_->Cancel(timer_);
    timer_ =
        loop_->PostAfter(last_start_ + interval - loop_->clock().Monotonic(), [this] { Fetch(); });
  }

  void Fetch() {
    {
      MutexLock lock(&mutex_);
      if (stopped_) return;
      requested_ = false;
      ++fetches_;
    }
    fetching_ = true;
    last_start_ = loop_->clock().Monotonic();
    Get(config_.discovery_url, [this](const Reply& discovery) {
      const auto document = client::ParseDiscovery(discovery, config_.url, {"jwks_uri"});
      if (!document.ok()) return Finish(document.status());
      Get(document->TextOf("jwks_uri"), [this](const Reply& reply) { Finish(KeysOf(reply)); });
    });
  }

  static absl::StatusOr<JsonWebKeys> KeysOf(const Reply& reply) {
    absl::StatusOr<JsonWebKeys> keys =
        !reply.ok() ? absl::StatusOr<JsonWebKeys>(reply.status())
        : reply->status == 200
            ? JsonWebKeys::Parse(reply->body)
            : absl::UnavailableError(absl::StrCat("HTTP status ", reply->status));
    if (!keys.ok()) return Annotate(keys.status(), "cannot read the key set");
    return keys;
  }

  void Get(const std::string& url, const std::function<void(const Reply&)>& done) {
    const auto origin = skiff::http::OriginOf(url);
    if (!origin.ok()) return done(origin.status());
    const absl::StatusOr<std::string> service = owner_->resolve_(*origin);
    if (!service.ok()) return done(service.status());
    skiff::http::ClientRequest request = client::ProviderRequest(url, config_.ca_pem);
    request.connect_to = *service;
    skiff::http::AsyncHandlers handlers;
    handlers.loop = loop_;
    handlers.on_done = done;
    (service->empty() ? owner_->external_ : owner_->in_cluster_)
        .Start(std::move(request), std::move(handlers));
  }

  void Finish(absl::StatusOr<JsonWebKeys> keys) {
    fetching_ = false;
    const std::string error(keys.status().message());
    {
      MutexLock lock(&mutex_);
      if (stopped_) return;
      failing_ = !keys.ok();
      if (keys.ok()) {
        keys_ = std::make_shared<const JsonWebKeys>(*std::move(keys));
        keys_fetch_ = fetches_;
      }
      for (Waiter& waiter : std::exchange(waiters_, {})) {
        if (waiter.after_fetch < fetches_) {
          waiter.loop->Post(std::move(waiter.then));
        } else {
          waiters_.push_back(std::move(waiter));
        }
      }
    }
    Log(error);
    Schedule();
  }

  void Log(const std::string& error) {
    const absl::Duration now = loop_->clock().Monotonic();
    if (error.empty()) {
      if (now < quiet_until_) owner_->logger_.Info("OIDC issuer %s answers again", config_.url);
      quiet_until_ = absl::ZeroDuration();
    } else if (now >= quiet_until_) {
      owner_->logger_.Warning("OIDC issuer %s: %s; retrying", config_.url, error);
      quiet_until_ = now + absl::Minutes(1);
    }
  }

  const JwtIssuerConfig config_;
  OidcAuthenticator* const owner_;
  Executor* const loop_;
  bool fetching_ = false;
  absl::Duration last_start_;
  absl::Duration quiet_until_;
  Executor::TimerId timer_ = 0;

  Mutex mutex_;
  std::shared_ptr<const JsonWebKeys> keys_ ABSL_GUARDED_BY(mutex_);
  uint64_t fetches_ ABSL_GUARDED_BY(mutex_) = 0;     // How many have started.
  uint64_t keys_fetch_ ABSL_GUARDED_BY(mutex_) = 0;  // Which of them gave `keys_`.
  bool requested_ ABSL_GUARDED_BY(mutex_) = false;
  bool failing_ ABSL_GUARDED_BY(mutex_) = false;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  // By the token's hash: the value of `fetches_` when it first matched no key.
  std::map<std::string, uint64_t> unverified_ ABSL_GUARDED_BY(mutex_);
  std::vector<Waiter> waiters_ ABSL_GUARDED_BY(mutex_);
};

OidcAuthenticator::OidcAuthenticator(std::vector<JwtIssuerConfig> issuers, ServiceResolver resolve,
                                     Logger logger)
    : resolve_(std::move(resolve)), logger_(std::move(logger)) {
  for (JwtIssuerConfig& config : issuers) {
    issuers_.push_back(std::make_unique<Issuer>(std::move(config), this));
  }
}

OidcAuthenticator::~OidcAuthenticator() { Stop(); }

void OidcAuthenticator::Stop() {
  for (const auto& issuer : issuers_) issuer->Stop();
  external_.Stop();
  in_cluster_.Stop();
  loop_.Stop();
}

OidcAuthenticator::Issuer* OidcAuthenticator::FindIssuer(const api::JsonValue& claims) const {
  for (const auto& issuer : issuers_) {
    if (issuer->url() == claims.TextOf("iss")) return issuer.get();
  }
  return nullptr;
}

std::optional<absl::StatusOr<UserPtr>> OidcAuthenticator::Authenticate(absl::string_view token) {
  const absl::StatusOr<client::IdToken> parsed = client::IdToken::Parse(token);
  Issuer* const issuer = parsed.ok() ? FindIssuer(parsed->claims) : nullptr;
  if (issuer == nullptr) return std::nullopt;
  return issuer->Authenticate(*parsed);
}

void OidcAuthenticator::AwaitKeys(absl::string_view token, Executor* loop, Executor::Task then) {
  const absl::StatusOr<client::IdToken> parsed = client::IdToken::Parse(token);
  Issuer* const issuer = parsed.ok() ? FindIssuer(parsed->claims) : nullptr;
  if (issuer == nullptr) return loop->Post(std::move(then));
  issuer->Await(loop, std::move(then));
}

}  // namespace skiff::apiserver
