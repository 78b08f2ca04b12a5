// A browser's request on behalf of a user who has signed in by OIDC. It carries the user's ID token
// for the relay, and its stream or WebSocket can be ended with the session.
//
// Threads: the server's loop.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "dashboard/browser_policy.h"
#include "http/message.h"

namespace skiff::dashboard {

// Shared by the exchange and its session.
struct UserStream {
  std::weak_ptr<http::Exchange> exchange;
  std::weak_ptr<http::Duplex> upgraded;
  bool ended = false;

  bool open() const { return !ended && !(exchange.expired() && upgraded.expired()); }
  void End() {
    ended = true;
    if (const auto duplex = upgraded.lock()) duplex->Close();
  }
};

class UserExchange final : public http::Exchange {
 public:
  UserExchange(std::shared_ptr<http::Exchange> inner, const std::string& id_token,
               std::shared_ptr<UserStream> stream)
      : inner_(std::move(inner)), request_(inner_->request()), stream_(std::move(stream)) {
    request_.headers[kUserTokenHeader] = id_token;
    stream_->exchange = inner_;
  }

  const http::Request& request() const override { return request_; }
  const TlsSession* tls() const override { return inner_->tls(); }
  void ReadBody(http::BodySink sink) override { inner_->ReadBody(std::move(sink)); }
  void PauseBody(bool paused) override { inner_->PauseBody(paused); }
  void Send(http::Response response) override { inner_->Send(std::move(response)); }
  void Start(http::Response head) override { inner_->Start(std::move(head)); }
  bool Write(std::vector<http::Piece> pieces) override {
    return !stream_->ended && inner_->Write(std::move(pieces));
  }
  void Finish() override { inner_->Finish(); }
  size_t queued_bytes() const override { return inner_->queued_bytes(); }
  void OnTaken(std::function<void()> callback) override { inner_->OnTaken(std::move(callback)); }
  void OnClose(std::function<void()> callback) override { inner_->OnClose(std::move(callback)); }
  std::shared_ptr<http::Duplex> Upgrade(http::Response head) override {
    if (stream_->ended) return nullptr;
    std::shared_ptr<http::Duplex> duplex = inner_->Upgrade(std::move(head));
    stream_->upgraded = duplex;
    return duplex;
  }

 private:
  const std::shared_ptr<http::Exchange> inner_;
  http::Request request_;
  const std::shared_ptr<UserStream> stream_;
};

}  // namespace skiff::dashboard
