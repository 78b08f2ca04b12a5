#include "node/probes/grpc_health.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "api/kubernetes_version.h"

namespace skiff::node {
namespace {

// A gRPC message: not compressed, four bytes of length (gRPC over HTTP2,
// "Length-Prefixed-Message").
constexpr size_t kMessageHead = 5;
// A response is two bytes; a server that sends much more is no health service.
constexpr size_t kMaxResponse = 4096;
constexpr char kUnimplemented[] = "12";

std::string Message(absl::string_view service) {
  // HealthCheckRequest: field 1 is the service's name.
  std::string body;
  if (!service.empty()) {
    body.push_back(0x0a);
    size_t size = service.size();
    for (; size >= 128; size >>= 7) body.push_back(static_cast<char>(size | 0x80));
    body.push_back(static_cast<char>(size));
    body.append(service.data(), service.size());
  }
  return body;
}

}  // namespace

HealthCall::HealthCall(const std::string& authority, absl::string_view service)
    : session_({.max_input_bytes = kMaxResponse}) {
  const int32_t id =
      session_.SendRequest({.authority = authority,
                            .method = "/grpc.health.v1.Health/Check",
                            .message = Message(service),
                            .metadata = {{"user-agent", std::string(api::kProbeUserAgent)}}});
  stream_ = &session_.streams()[id];
  Pump();
}

// What the library wants to say; a session that wants nothing any more, after a fault, is over.
void HealthCall::Pump() {
  to_send_ += session_.TakeOutput();
  done_ = stream_->input_ended || session_.ended() || !session_.failure().empty();
}

std::string HealthCall::TakeBytes() { return std::exchange(to_send_, {}); }

void HealthCall::Feed(absl::string_view bytes) {
  session_.Feed(bytes);
  Pump();
}

absl::Status HealthCall::Verdict() const {
  if (stream_->unread().size() < kMessageHead) {
    if (stream_->status == kUnimplemented) {
      return absl::UnavailableError(
          absl::StrCat("error: this server does not implement the grpc health protocol "
                       "(grpc.health.v1.Health): ",
                       stream_->status_message));
    }
    if (!stream_->status.empty()) {
      return absl::UnavailableError(absl::StrCat("error: the health check failed with grpc status ",
                                                 stream_->status, ": ", stream_->status_message));
    }
    return absl::UnavailableError("error: the server did not answer the health check");
  }
  // HealthCheckResponse: field 1, a varint; absent is UNKNOWN.
  const absl::string_view body = stream_->unread().substr(kMessageHead);
  const auto status =
      body.size() >= 2 && body[0] == 0x08 ? static_cast<unsigned char>(body[1]) : 0U;
  if (status == 1) return absl::OkStatus();
  static constexpr const char* kNames[] = {"UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"};
  return absl::UnavailableError(absl::StrCat("service unhealthy (responded with \"",
                                             status < 4 ? kNames[status] : "UNKNOWN", "\")"));
}

}  // namespace skiff::node
