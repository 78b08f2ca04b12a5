#include "http/client.h"

#include <arpa/inet.h>
#include <curl/curl.h>

#include <memory>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/exit_pause.h"
#include "base/status.h"
#include "http/client_transfer.h"

namespace skiff::http {
namespace {

using CurlUrl = std::unique_ptr<CURLU, decltype(&curl_url_cleanup)>;

std::string UrlPart(const CurlUrl& url, CURLUPart part, unsigned flags = 0) {
  char* text = nullptr;
  if (curl_url_get(url.get(), part, &text, flags) != CURLUE_OK) return "";
  std::string out = text;
  curl_free(text);
  return out;
}

absl::Status SetUrl(const CurlUrl& url, const std::string& text) {
  const CURLUcode code = curl_url_set(url.get(), CURLUPART_URL, text.c_str(), 0);
  if (code == CURLUE_OK) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("invalid URL \"", text.substr(0, text.find('?')),
                                                 "\": ", curl_url_strerror(code)));
}

}  // namespace

bool IsLoopbackHost(absl::string_view host) {
  if (absl::EqualsIgnoreCase(host, "localhost")) return true;
  if (absl::ConsumePrefix(&host, "[")) absl::ConsumeSuffix(&host, "]");
  const std::string text(host);
  in_addr v4{};
  if (inet_pton(AF_INET, text.c_str(), &v4) == 1) return ntohl(v4.s_addr) >> 24 == 127;
  in6_addr v6{};
  return inet_pton(AF_INET6, text.c_str(), &v6) == 1 && IN6_IS_ADDR_LOOPBACK(&v6);
}

absl::StatusOr<std::string> ResolveUrl(const std::string& base, const std::string& location) {
  if (absl::StartsWithIgnoreCase(location, "http://") ||
      absl::StartsWithIgnoreCase(location, "https://")) {
    return location;
  }
  const CurlUrl url(curl_url(), &curl_url_cleanup);
  SKIFF_RETURN_IF_ERROR(SetUrl(url, base));
  SKIFF_RETURN_IF_ERROR(SetUrl(url, location));
  return UrlPart(url, CURLUPART_URL);
}

absl::StatusOr<UrlOrigin> OriginOf(const std::string& url) {
  const CurlUrl parsed(curl_url(), &curl_url_cleanup);
  SKIFF_RETURN_IF_ERROR(SetUrl(parsed, url));
  return UrlOrigin{UrlPart(parsed, CURLUPART_SCHEME),
                   absl::AsciiStrToLower(UrlPart(parsed, CURLUPART_HOST)),
                   UrlPart(parsed, CURLUPART_PORT, CURLU_DEFAULT_PORT)};
}

std::string ClientResponse::Header(absl::string_view name) const {
  for (const auto& [key, value] : headers) {
    if (absl::EqualsIgnoreCase(key, name)) return value;
  }
  return "";
}

Cancellation::Cancellation(Cancellation* parent) : parent_(parent) {
  if (parent_ == nullptr) return;
  const MutexLock lock(&parent_->mutex_);
  cancelled_ = parent_->cancelled_;
  parent_->children_.push_back(this);
}

Cancellation::~Cancellation() {
  if (parent_ == nullptr) return;
  const MutexLock lock(&parent_->mutex_);
  std::erase(parent_->children_, this);
}

void Cancellation::Cancel() {
  const MutexLock lock(&mutex_);
  cancelled_ = true;
  changed_.NotifyAll();
  if (multi_ != nullptr) curl_multi_wakeup(multi_);
  for (Cancellation* child : children_) child->Cancel();
}

bool Cancellation::cancelled() const {
  const MutexLock lock(&mutex_);
  return cancelled_;
}

bool Cancellation::Sleep(absl::Duration duration) const {
  const MutexLock lock(&mutex_);
  return !changed_.AwaitFor(&mutex_, duration,
                            [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return cancelled_; });
}

Client::~Client() {
  for (void* multi : idle_) curl_multi_cleanup(multi);
}

void* Client::TakeMulti() {
  const MutexLock lock(&mutex_);
  if (idle_.empty()) return NewMulti();
  void* const multi = idle_.back();
  idle_.pop_back();
  return multi;
}

absl::StatusOr<ClientResponse> Client::Do(ClientRequest request, BodyStream stream,
                                          Cancellation* cancellation) {
  ClientTransfer transfer(options_, std::move(request), std::move(stream));
  SKIFF_RETURN_IF_ERROR(transfer.Prepare());
  CURLM* const multi = TakeMulti();
  SKIFF_CHECK(curl_multi_add_handle(multi, transfer.handle()) == CURLM_OK);
  std::optional<absl::StatusOr<ClientResponse>> result;
  {
    Cancellation own(cancellation);
    {
      const MutexLock lock(&own.mutex_);
      own.multi_ = multi;
    }
    while (!result && !own.cancelled()) {
      int count = 0;
      PauseIfExiting();
      curl_multi_perform(multi, &count);
      if (const CURLMsg* message = curl_multi_info_read(multi, &count)) {
        result = transfer.Finish(message->data.result);
      } else if (absl::Status stalled = transfer.CheckStall(); !stalled.ok()) {
        result = std::move(stalled);
      } else {
        curl_multi_poll(multi, nullptr, 0, transfer.PollTimeoutMs(), nullptr);
      }
    }
  }
  curl_multi_remove_handle(multi, transfer.handle());
  const MutexLock lock(&mutex_);
  idle_.push_back(multi);
  if (!result) return absl::CancelledError("the request was cancelled");
  return *std::move(result);
}

}  // namespace skiff::http
