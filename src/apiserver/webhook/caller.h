// Asks a webhook: a question in JSON, and an answer in JSON.
//
//   caller.Call(TargetOf(webhook.client_config()), review, absl::Seconds(10), *snapshot, draw,
//               [](absl::StatusOr<std::string> answer) { … });
//
// Threads: any.
#pragma once

#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "apiserver/webhook/service_address.h"
#include "http/https_client.h"

namespace skiff::apiserver {

// What a WebhookClientConfig says, of whichever group.
struct WebhookTarget {
  std::string url;  // Empty: the service's.
  ServicePort service;
  std::string path;  // At the service.
  std::string authorities_pem;
};

template <typename ClientConfig>
WebhookTarget TargetOf(const ClientConfig& config) {
  WebhookTarget out;
  out.authorities_pem = config.ca_bundle();
  out.url = config.url();
  if (!config.has_service()) return out;
  const auto& service = config.service();
  out.service = {service.namespace_(), service.name(), service.has_port() ? service.port() : 443};
  out.path = service.path();
  return out;
}

// Why a server gave no answer, as Go's HTTP client says it. `address`: of HttpsRequest.
std::string WhyNoAnswer(const absl::Status& status, const std::string& address);

class WebhookCaller {
 public:
  // `https`: null if nobody can be called: then all calls fail.
  explicit WebhookCaller(std::unique_ptr<HttpsPort> https) : https_(std::move(https)) {}

  // Calls `done` once, on any thread, maybe from within the call, with the answer's body. Errors
  // are in Kubernetes' words, without the webhook's name; kCancelled: by Cancel or Stop. `draw`,
  // any number, chooses among those who answer for a service.
  void Call(const WebhookTarget& target, std::string question, absl::Duration timeout,
            const store::Snapshot& snapshot, uint64_t draw,
            absl::AnyInvocable<void(absl::StatusOr<std::string>) &&> done);

  // As HttpsPort has them.
  void Settle() {
    if (https_ != nullptr) https_->Settle();
  }
  void Cancel() {
    if (https_ != nullptr) https_->Cancel();
  }
  void Stop() {
    if (https_ != nullptr) https_->Stop();
  }

 private:
  const std::unique_ptr<HttpsPort> https_;
};

}  // namespace skiff::apiserver
