#include "client/remote/credentials.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/read_file.h"
#include "base/status.h"
#include "base/thread.h"
#include "client/remote/auth_provider.h"
#include "client/remote/exec_plugin.h"

namespace skiff::client {
namespace {

// A Cancellation cannot wake a condition variable of another object, so Get polls it.
constexpr absl::Duration kCancellationPollInterval = absl::Milliseconds(50);

constexpr absl::Duration kPluginRetryPause = absl::Seconds(1);

const Clock* ClockOrSystem(const Clock* clock) {
  static const SystemClock* const kSystem = new SystemClock;
  return clock != nullptr ? clock : kSystem;
}

bool MayAuthorizeAt(const std::string& server) {
  const absl::StatusOr<http::UrlOrigin> origin = http::OriginOf(server);
  return origin.ok() && (origin->scheme == "https" || http::IsLoopbackHost(origin->host));
}

Credential FixedCredential(const RestConfig& config, bool may_authorize) {
  Credential out;
  out.identity = {config.client_certificate_pem, config.client_key_pem};
  if (may_authorize && !config.token.empty()) {
    out.authorization = "Bearer " + config.token;
  } else if (may_authorize && !config.username.empty()) {
    out.authorization = "Basic " + absl::Base64Escape(config.username + ":" + config.password);
  }
  return out;
}

}  // namespace

Credentials::Credentials(RestConfig config, const Clock* clock)
    : config_(std::move(config)),
      clock_(ClockOrSystem(clock)),
      may_authorize_(MayAuthorizeAt(config_.server)),
      fetches_(may_authorize_ && (config_.exec || config_.auth_provider)) {
  if (!fetches_) credential_ = FixedCredential(config_, may_authorize_);
}

void Credentials::Inherit(const Credentials& parents) {
  const Fetched* fetched = parents.fetched_.load();
  if (fetched == nullptr) return;
  const MutexLock lock(&mutex_);
  credential_ = fetched->credential;
  config_.auth_provider = fetched->provider;
  fetched_ = new Fetched(*fetched);
}

// The last token stays if the file is missing or empty, as it may be while it is being replaced.
void Credentials::RereadTokenFile() {
  if (fetches_ || !may_authorize_ || config_.token_file.empty()) return;
  // A pipe can be read only once, and opening it again may block.
  if (std::error_code error; !std::filesystem::is_regular_file(config_.token_file, error)) return;
  const std::string text = ReadFileContents(config_.token_file).value_or("");
  const absl::string_view token = absl::StripAsciiWhitespace(text);
  if (!token.empty()) credential_->authorization = absl::StrCat("Bearer ", token);
}

std::optional<Credential> Credentials::Current() {
  RereadTokenFile();
  if (credential_ && clock_->Now() + kCredentialExpiryMargin >= credential_->expiry) {
    credential_.reset();
  }
  return credential_;
}

std::optional<Credential> Credentials::TryGet() {
  const MutexLock lock(&mutex_);
  return Current();
}

void Credentials::GetAsync(Callback done) {
  absl::StatusOr<Credential> result;
  {
    const MutexLock lock(&mutex_);
    if (std::optional<Credential> current = Current()) {
      result = *std::move(current);
    } else if (const absl::Status started = StartFetching(); !started.ok()) {
      result = started;
    } else {
      waiting_.push_back(std::move(done));
      return;
    }
  }
  std::move(done)(std::move(result));
}

absl::StatusOr<Credential> Credentials::Get(absl::Duration timeout,
                                            const http::Cancellation* cancellation) {
  struct Outcome {
    Mutex mutex;
    CondVar ready;
    std::optional<absl::StatusOr<Credential>> result;
  };
  const auto outcome = std::make_shared<Outcome>();
  GetAsync([outcome](absl::StatusOr<Credential> result) {
    const MutexLock lock(&outcome->mutex);
    outcome->result = std::move(result);
    outcome->ready.NotifyAll();
  });
  const MutexLock lock(&outcome->mutex);
  for (absl::Duration left = timeout;; left -= kCancellationPollInterval) {
    if (outcome->ready.AwaitFor(&outcome->mutex, std::min(left, kCancellationPollInterval),
                                [&] { return outcome->result.has_value(); })) {
      return *std::move(outcome->result);
    }
    if (cancellation != nullptr && cancellation->cancelled()) {
      return absl::CancelledError("the request was cancelled while it waited for credentials");
    }
    if (left <= kCancellationPollInterval) {
      return absl::DeadlineExceededError(
          absl::StrCat("the kubeconfig's ", config_.exec ? "exec plugin" : "auth-provider",
                       " gave no credentials within ", absl::FormatDuration(timeout)));
    }
  }
}

absl::Status Credentials::StartFetching() {
  if (stop_.cancelled()) return absl::CancelledError("the connection is closed");
  if (fetching_) return absl::OkStatus();
  thread_.reset();  // It has released the mutex for the last time.
  Executor::Task body = [this] { ServeWaiting(); };
  SKIFF_ASSIGN_OR_RETURN(thread_, TaskThread::Start(&body));
  fetching_ = true;
  return absl::OkStatus();
}

void Credentials::ServeWaiting() {
  while (true) {
    bool rejected = false;
    {
      const MutexLock lock(&mutex_);
      if (waiting_.empty()) {
        fetching_ = false;
        fetching_ended_.NotifyAll();
        return;
      }
      rejected = rejected_;
    }
    const absl::StatusOr<Credential> result = Fetch(rejected);
    if (result.ok()) delete fetched_.exchange(new Fetched{*result, config_.auth_provider});
    std::vector<Callback> served;
    {
      const MutexLock lock(&mutex_);
      if (result.ok()) credential_ = *result;
      rejected_ = false;
      served.swap(waiting_);
    }
    for (Callback& done : served) std::move(done)(result);
  }
}

absl::StatusOr<Credential> Credentials::Fetch(bool rejected) {
  absl::StatusOr<Credential> fetched =
      config_.exec ? RunExecPlugin(config_, &stop_)
                   : ProviderCredential(&*config_.auth_provider, clock_->Now(), rejected, &stop_);
  if (stop_.cancelled()) return absl::CancelledError("the connection is closed");
  Credential fixed = FixedCredential(config_, may_authorize_);
  if (!fetched.ok()) {
    // The Python client goes on with the user's certificate. Only a lenient load leaves both.
    fixed.expiry = clock_->Now() + kCredentialExpiryMargin + kPluginRetryPause;
    if (config_.exec && !fixed.identity.certificate_pem.empty()) return fixed;
    return absl::UnauthenticatedError(fetched.status().message());
  }
  if (fetched->identity.certificate_pem.empty()) fetched->identity = fixed.identity;
  return fetched;
}

bool Credentials::Invalidate(const Credential& rejected) {
  const MutexLock lock(&mutex_);
  RereadTokenFile();
  // Another request may have replaced the credential already.
  if (!credential_ || credential_->authorization != rejected.authorization ||
      credential_->identity.certificate_pem != rejected.identity.certificate_pem) {
    return true;
  }
  if (!fetches_) return false;
  credential_.reset();
  rejected_ = true;
  return true;
}

void Credentials::Stop() {
  stop_.Cancel();
  const MutexLock lock(&mutex_);
  fetching_ended_.Await(&mutex_, [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return !fetching_; });
  thread_.reset();
}

}  // namespace skiff::client
