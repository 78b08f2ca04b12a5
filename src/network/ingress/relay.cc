#include "network/ingress/relay.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "network/ingress/proxy_loop.h"
#include "network/ingress/request_routing.h"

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

void Relay::Start(const Peer& peer, const Head& head) {
  head_request_ = head.method == "HEAD";
  const Client client = IdentifyClient(loop_->routes().trusted_proxies, peer, head);
  std::string host;
  const Request request{head, client, HostOfAuthority(head.authority, &host)};
  const Routing routing = RouteRequest(loop_->routes(), request);
  if (routing.route != nullptr) editor_.Prepare(*routing.route->policy, request);
  if (routing.status != 0) {
    editor_.Add("Location", routing.location);
    return Respond(routing.status, routing.text);
  }
  policy_ = routing.route->policy;
  progress_ms_ = loop_->now_ms();
  if (policy_->rates.any()) {
    auto slot = loop_->limiter()->Admit(*policy_, client.ip, progress_ms_);
    if (!slot) return Respond(503, "this address has sent too many requests");
    rate_slot_ = *std::move(slot);
  }
  endpoints_.Choose(*routing.route, request, &loop_->executor()->rng());
  request_.Assign(request, routing.target);
  request_.ApplyPolicy(*policy_, request);
  request_ended_ = !head.has_body;
  expects_continue_ = head.expects_continue && head.has_body;
  if (policy_->buffers_requests && head.has_body && !request_.head().length &&
      !endpoints_.protocol().http2) {
    spool_ = loop_->MakeSpool();
  }
  if (!routing.needs_authentication) return Proceed();
  waiting_ = true;
  PauseRequest(head.has_body);
  authentication_ = std::make_shared<Authentication>(loop_, policy_, request);
  authentication_->Start([this](AuthVerdict verdict) { OnVerdict(std::move(verdict)); });
}

void Relay::OnVerdict(AuthVerdict verdict) {
  waiting_ = false;
  for (auto& [name, value] : verdict.to_client) editor_.Add(std::move(name), std::move(value));
  for (std::string& cookie : verdict.cookies) {
    editor_.Add("Set-Cookie", std::move(cookie), !policy_->external_auth->always_set_cookie);
  }
  if (verdict.status != 0) return Respond(verdict.status, verdict.text);
  for (auto& [name, value] : verdict.to_backend) request_.Add(std::move(name), std::move(value));
  Proceed();
}

void Relay::OnEndpoints(const absl::StatusOr<EndpointWait::Group>& group) {
  waiting_ = false;
  if (!group.ok()) return Respond(503, group.status().message());
  endpoints_.SetGroup(*group);
  Proceed();
}

void Relay::Proceed() {
  if (endpoints_.group()->gate != nullptr && endpoint_wait_ == nullptr) {
    waiting_ = true;
    endpoint_wait_ = std::make_shared<EndpointWait>(endpoints_.group(), loop_->executor());
    endpoint_wait_->Start([this](const auto& group) { OnEndpoints(group); });
    if (waiting_) PauseRequest(!request_ended_);
    return;
  }
  if (endpoints_.empty()) return Respond(503, "the Service has no ready endpoint");
  if (expects_continue_) client_->SendResponse({.status = 100});
  spool_ == nullptr || request_ended_ ? SendRequest() : PauseRequest(false);
}

void Relay::SendRequest() {
  // Trailers need chunks, and a client that sends them has a back end that reads chunks.
  if (spool_ != nullptr && trailers_.empty()) request_.SetLength(spool_->size());
  progress_ms_ = loop_->now_ms();
  // The other kept-alive connections of an endpoint that has closed one may be closed too.
  const bool reuse = attempts_++ == 0;
  endpoint_ = loop_->Open({endpoints_.Next(), endpoints_.protocol()}, reuse,
                          policy_->limits.connect_ms, request_.head(), &endpoint_side_);
  if (endpoint_ == nullptr) return Respond(502, "cannot connect to the Service");
  spool_sent_bytes_ = 0;
  sent_end_ = !request_.head().has_body;
  if (!unsent_body_.empty()) endpoint_->SendData(unsent_body_);
  SendMore();
}

// Sends what is ready, as far as the endpoint takes it.
void Relay::SendMore() {
  while (spool_ != nullptr && spool_sent_bytes_ < spool_->size()) {
    if (endpoint_->congested()) return PauseRequest(true);
    const absl::StatusOr<std::string> part = spool_->Read(spool_sent_bytes_);
    if (!part.ok()) return FailSpool(part.status());
    progress_ms_ = loop_->now_ms();
    spool_sent_bytes_ += part->size();
    endpoint_->SendData(*part);
  }
  if (request_ended_) SendRequestEnd();
  PauseRequest(endpoint_->congested());
}

void Relay::SendRequestEnd() {
  if (std::exchange(sent_end_, true)) return;
  Fields trailers;
  for (const auto& [name, value] : trailers_) trailers.push_back({name, value});
  endpoint_->SendEnd(trailers);
}

void Relay::OnRequestData(absl::string_view data) {
  progress_ms_ = loop_->now_ms();
  body_bytes_ += data.size();
  if (!tunnel_ && policy_->limits.body_bytes != 0 && body_bytes_ > policy_->limits.body_bytes) {
    return Respond(413, "the request body is too large");
  }
  if (spool_ != nullptr) {
    if (const absl::Status status = spool_->Append(data); !status.ok()) FailSpool(status);
    return;
  }
  if (endpoint_ == nullptr || !endpoint_->connected()) {
    if (unsent_body_total + data.size() > kMaxUnsentBodyBytes) {
      return Respond(503, "too many request bodies are waiting for a connection");
    }
    unsent_body_total += data.size();
    unsent_body_.append(data.data(), data.size());
  }
  if (endpoint_ == nullptr) return;
  endpoint_->SendData(data);
  if (endpoint_->congested()) PauseRequest(true);
}

void Relay::OnRequestEnd(const Fields& trailers) {
  progress_ms_ = loop_->now_ms();
  request_ended_ = true;
  for (const Field& field : trailers) {
    if (!IsReservedField(*policy_, field.name)) trailers_.emplace_back(field.name, field.value);
  }
  if (waiting_) return;
  spool_ != nullptr ? SendRequest() : SendRequestEnd();
}

void Relay::OnResponse(const Head& head) {
  if (head.status < 200 && head.status != 101) {
    // These have no back pressure, and a client can do without them.
    if (!client_->congested()) {
      client_->SendResponse({.status = head.status, .reason = head.reason, .fields = head.fields});
    }
    return;
  }
  progress_ms_ = loop_->now_ms();
  responded_ = true;
  tunnel_ = head.status == 101;
  if (tunnel_) request_ended_ = sent_end_ = false;
  DropUnsentBody(&unsent_body_);
  if (std::string cookie = endpoints_.NewCookie(); !cookie.empty()) {
    editor_.Add("Set-Cookie", std::move(cookie));
  }
  if (editor_.empty() && !endpoints_.protocol().http2) return SendFinalResponse(head);
  Head edited = head;
  editor_.Apply(&edited);
  // An HTTP/2 endpoint may end a response that has no body with an empty frame.
  if (head_request_ || head.status == 204 || head.status == 304) edited.has_body = tunnel_;
  // It may also send both a length and trailers. In HTTP/1.1, trailers need chunks.
  if (edited.has_body && endpoints_.protocol().http2 &&
      (request_.head().accepts_trailers || !FieldValue(head.fields, "trailer").empty())) {
    edited.length.reset();
  }
  SendFinalResponse(edited);
}

void Relay::SendFinalResponse(const Head& head) {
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
  if (may_repeat && !responded_ && (spool_ != nullptr || body_bytes_ == unsent_body_.size()) &&
      attempts_ < kMaxRelayAttempts) {
    return SendRequest();
  }
  Respond(502, failure == Failure::kNotConnected ? "cannot connect to the Service"
               : failure == Failure::kClosed     ? "the Service closed the connection"
                                                 : "the Service's response is malformed");
}

void Relay::CheckDeadline(uint64_t now_ms) {
  if (waiting_ || (endpoint_ != nullptr && !endpoint_->connected())) {
    progress_ms_ = now_ms;  // Each has a deadline of its own.
    return;
  }
  const uint64_t silent_ms = now_ms - progress_ms_;
  // A stream of unknown length, such as a gRPC call, may rest for as long as a response may.
  const bool awaits_body = !request_ended_ && !request_paused_ && !tunnel_ &&
                           (request_.head().length || spool_ != nullptr);
  const RouteLimits& limits = policy_->limits;
  if (response_paused_ || awaits_body) {
    if (silent_ms >= kClientStallMs) Respond(408, "the request body did not arrive in time");
  } else if (silent_ms >= (request_paused_ ? limits.send_ms : limits.read_ms)) {
    Respond(504, "the Service did not respond in time");
  }
}

void Relay::FailSpool(const absl::Status& status) {
  loop_->Warn(policy_->ingress, absl::StrCat("cannot buffer a request body: ", status.message()));
  Respond(503, "the request body cannot be buffered now; see the node's log");
}

void Relay::Respond(int status, absl::string_view text) {
  if (std::exchange(responded_, true)) return Finish();
  const std::string body = absl::StrCat(text, "\n");
  Head head{.status = status};
  if (status != 204) {
    head.length = body.size();
    head.has_body = !head_request_;
    head.fields.push_back({"Content-Type", "text/plain; charset=utf-8"});
  }
  editor_.Apply(&head);
  client_->SendResponse(head);
  if (head.has_body) {
    client_->SendData(body);
    client_->SendEnd({});
  }
  Finish();
}

void Relay::Finish() {
  if (authentication_ != nullptr) authentication_->Cancel();
  endpoint_wait_.reset();
  rate_slot_.reset();
  DropUnsentBody(&unsent_body_);
  if (endpoint_ != nullptr) std::exchange(endpoint_, nullptr)->Release();
  std::exchange(client_, nullptr)->Release();
  loop_->Remove(this);
}

}  // namespace skiff::network::ingress
