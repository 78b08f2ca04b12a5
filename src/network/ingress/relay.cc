#include "network/ingress/relay.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "network/ingress/proxy_loop.h"

namespace skiff::network::ingress {
namespace {

constexpr int kMaxRelayAttempts = 3;

// What one loop keeps of request bodies that arrived before their endpoint was connected.
constexpr size_t kMaxUnsentBodyBytes = 16 << 20;
thread_local size_t unsent_body_total = 0;

void DropUnsentBody(std::string* body) {
  unsent_body_total -= body->size();
  std::string().swap(*body);
}

// RFC 9110, 9.2.2.
bool IsIdempotentMethod(absl::string_view method) {
  return method == "GET" || method == "HEAD" || method == "OPTIONS" || method == "PUT" ||
         method == "DELETE";
}

}  // namespace

void Relay::Start(const Peer& peer, const Head& request) {
  head_request_ = request.method == "HEAD";
  const Routing routing = RouteRequest(loop_->routes(), peer, request);
  if (routing.route == nullptr) return Respond(routing.status, routing.text, routing.location);
  backend_ = routing.route->backend;
  limits_ = routing.route->policy->limits;
  if (backend_->endpoints.size() > 1)
    turn_ = backend_->next.fetch_add(1, std::memory_order_relaxed);
  request_.Assign(request, peer, routing.target);
  request_ended_ = !request.has_body;
  if (request.expects_continue && request.has_body) client_->SendResponse({.status = 100});
  SendRequest();
}

void Relay::SendRequest() {
  const Destination destination{backend_->endpoints[turn_++ % backend_->endpoints.size()],
                                backend_->protocol};
  progress_ms_ = loop_->now_ms();
  // The other kept-alive connections of an endpoint that has closed one may be closed too.
  const bool reuse = attempts_++ == 0;
  endpoint_ = loop_->Open(destination, reuse, limits_.connect_ms, request_.head(), &endpoint_side_);
  if (endpoint_ == nullptr) return Respond(502, "cannot connect to the Service");
  if (!unsent_body_.empty()) endpoint_->SendData(unsent_body_);
  if (request_ended_ && request_.head().has_body) endpoint_->SendEnd({});
  PauseRequest(endpoint_->congested());
}

void Relay::OnRequestData(absl::string_view data) {
  progress_ms_ = loop_->now_ms();
  body_bytes_ += data.size();
  if (!tunnel_ && limits_.body_bytes != 0 && body_bytes_ > limits_.body_bytes) {
    return Respond(413, "the request body is too large");
  }
  if (!endpoint_->connected()) {
    if (unsent_body_total + data.size() > kMaxUnsentBodyBytes) {
      return Respond(503, "too many request bodies are waiting for a connection");
    }
    unsent_body_total += data.size();
    unsent_body_.append(data.data(), data.size());
  }
  endpoint_->SendData(data);
  if (endpoint_->congested()) PauseRequest(true);
}

void Relay::OnRequestEnd() {
  progress_ms_ = loop_->now_ms();
  request_ended_ = true;
  endpoint_->SendEnd({});
}

void Relay::OnResponse(const Head& head) {
  progress_ms_ = loop_->now_ms();
  responded_ = true;
  tunnel_ = head.status == 101;
  backend_.reset();
  DropUnsentBody(&unsent_body_);
  if (head.has_body && (head_request_ || head.status == 204 || head.status == 304)) {
    // An HTTP/2 endpoint may end such a response with an empty frame.
    Head whole = head;
    whole.has_body = false;
    client_->SendResponse(whole);
    return Finish();
  }
  client_->SendResponse(head);
  if (!head.has_body) Finish();
}

void Relay::OnResponseData(absl::string_view data) {
  progress_ms_ = loop_->now_ms();
  client_->SendData(data);
  if (client_->congested()) PauseResponse(true);
}

void Relay::OnResponseEnd(const Fields& trailers) {
  client_->SendEnd(trailers);
  Finish();
}

void Relay::PauseRequest(bool paused) {
  if (std::exchange(request_paused_, paused) == paused) return;
  progress_ms_ = loop_->now_ms();
  client_->Pause(paused);
}

void Relay::PauseResponse(bool paused) {
  if (std::exchange(response_paused_, paused) == paused) return;
  progress_ms_ = loop_->now_ms();
  endpoint_->Pause(paused);
}

void Relay::OnClientFailure(Failure failure) {
  failure == Failure::kMalformed ? Respond(400, "the request body is malformed") : Finish();
}

void Relay::OnEndpointFailure(Failure failure) {
  std::exchange(endpoint_, nullptr)->Release();
  const bool may_repeat =
      failure == Failure::kNotConnected ||
      (failure == Failure::kClosed && IsIdempotentMethod(request_.head().method));
  if (may_repeat && !responded_ && body_bytes_ == unsent_body_.size() &&
      attempts_ < kMaxRelayAttempts) {
    return SendRequest();
  }
  Respond(502, failure == Failure::kNotConnected ? "cannot connect to the Service"
               : failure == Failure::kClosed     ? "the Service closed the connection"
                                                 : "the Service's response is malformed");
}

void Relay::CheckDeadline(uint64_t now_ms) {
  if (!endpoint_->connected()) {
    progress_ms_ = now_ms;  // The connection has a deadline of its own.
    return;
  }
  const uint64_t silent_ms = now_ms - progress_ms_;
  // A stream of unknown length, such as a gRPC call, may rest for as long as a response may.
  const bool awaits_body = !request_ended_ && !request_paused_ && request_.head().length;
  if (response_paused_ || awaits_body) {
    if (silent_ms >= kClientStallMs) Respond(408, "the request body did not arrive in time");
  } else if (silent_ms >= (request_paused_ ? limits_.send_ms : limits_.read_ms)) {
    Respond(504, "the Service did not respond in time");
  }
}

void Relay::Respond(int status, absl::string_view text, absl::string_view location) {
  if (std::exchange(responded_, true)) return Finish();
  const std::string body = absl::StrCat(text, "\n");
  Head head{.status = status, .length = body.size(), .has_body = !head_request_};
  head.fields.push_back({"Content-Type", "text/plain; charset=utf-8"});
  if (!location.empty()) head.fields.push_back({"Location", location});
  client_->SendResponse(head);
  if (head.has_body) {
    client_->SendData(body);
    client_->SendEnd({});
  }
  Finish();
}

void Relay::Finish() {
  DropUnsentBody(&unsent_body_);
  if (endpoint_ != nullptr) std::exchange(endpoint_, nullptr)->Release();
  std::exchange(client_, nullptr)->Release();
  loop_->Remove(this);
}

}  // namespace skiff::network::ingress
