// One request on its way: routes and authenticates it, sends it to an endpoint, and passes both
// bodies on as they come. A side that is congested pauses the other.
//
// Threads: the proxy loop's. The loop owns the relay until the end of the turn in which it
// finishes.
#pragma once

#include <list>
#include <memory>
#include <string>

#include "network/ingress/authentication.h"
#include "network/ingress/body_spool.h"
#include "network/ingress/endpoint_choice.h"
#include "network/ingress/endpoint_wait.h"
#include "network/ingress/forwarded_head.h"
#include "network/ingress/response_editor.h"

namespace skiff::network::ingress {

class ProxyLoop;

class Relay {
 public:
  Relay(ProxyLoop* loop, Stream* client) : loop_(loop), client_(client) {}

  // The client's stream must have this handler before Start, which may release the stream at once.
  StreamHandler* client_handler() { return &client_side_; }
  void Start(const Peer& peer, const Head& head);
  void CheckDeadline(uint64_t now_ms);
  // Releases both streams, whatever their state.
  void Finish();

 private:
  friend class ProxyLoop;

  class ClientSide final : public StreamHandler {
   public:
    explicit ClientSide(Relay* relay) : relay_(relay) {}
    void OnResponse(const Head&) override {}
    void OnData(absl::string_view data) override { relay_->OnRequestData(data); }
    void OnEnd(const Fields& trailers) override { relay_->OnRequestEnd(trailers); }
    void OnWritable() override { relay_->PauseResponse(false); }
    void OnFailure(Failure failure) override { relay_->OnClientFailure(failure); }

   private:
    Relay* const relay_;
  };

  class EndpointSide final : public StreamHandler {
   public:
    explicit EndpointSide(Relay* relay) : relay_(relay) {}
    void OnResponse(const Head& head) override { relay_->OnResponse(head); }
    void OnData(absl::string_view data) override { relay_->OnResponseData(data); }
    void OnEnd(const Fields& trailers) override { relay_->OnResponseEnd(trailers); }
    void OnWritable() override { relay_->SendMore(); }
    void OnFailure(Failure failure) override { relay_->OnEndpointFailure(failure); }

   private:
    Relay* const relay_;
  };

  void OnVerdict(AuthVerdict verdict);
  void Proceed();
  void OnEndpoints(const absl::StatusOr<EndpointWait::Group>& group);
  void SendRequest();
  void SendMore();
  void SendRequestEnd();
  void OnRequestData(absl::string_view data);
  void OnRequestEnd(const Fields& trailers);
  void OnResponse(const Head& head);
  void SendFinalResponse(const Head& head);
  void OnResponseData(absl::string_view data);
  void OnResponseEnd(const Fields& trailers);
  void OnClientFailure(Failure failure);
  void OnEndpointFailure(Failure failure);
  void PauseRequest(bool paused);
  void PauseResponse(bool paused);
  // Responds from the proxy, or aborts the response if one has begun, and finishes.
  void Respond(int status, absl::string_view text);
  void FailSpool(const absl::Status& status);

  ProxyLoop* const loop_;
  std::list<Relay>::iterator place_;
  ClientSide client_side_{this};
  EndpointSide endpoint_side_{this};
  Stream* client_;
  Stream* endpoint_ = nullptr;  // Null while the request is authenticated or spooled.
  std::shared_ptr<const RoutePolicy> policy_;
  EndpointChoice endpoints_;
  ForwardedHead request_;
  ResponseEditor editor_;
  RequestLimiter::Slot rate_slot_;
  std::shared_ptr<Authentication> authentication_;
  std::shared_ptr<EndpointWait> endpoint_wait_;
  std::unique_ptr<BodySpool> spool_;  // If set, it has the whole body.
  std::string unsent_body_;           // Kept until the endpoint is connected, for another attempt.
  OwnedFields trailers_;
  uint64_t body_bytes_ = 0;
  uint64_t spool_sent_bytes_ = 0;
  uint64_t progress_ms_ = 0;
  int attempts_ = 0;
  bool head_request_ = false;
  bool waiting_ = false;  // For authentication, or for a Service to wake.
  bool expects_continue_ = false;
  bool request_ended_ = false;
  bool sent_end_ = false;
  bool responded_ = false;
  bool tunnel_ = false;
  bool request_paused_ = false;
  bool response_paused_ = false;
};

}  // namespace skiff::network::ingress
