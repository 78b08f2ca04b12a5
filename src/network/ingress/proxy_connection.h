// What HTTP/1.1 and HTTP/2 connections to clients and to endpoints have in common: connecting,
// buffered output, closing. Output is written once per turn of the loop.
//
// Threads: the proxy loop's. The loop owns the connection until it is closed.
#pragma once

#include <uv.h>

#include <memory>
#include <string>

#include "http/socket.h"
#include "network/ingress/route_table.h"
#include "network/ingress/stream.h"

namespace skiff::network::ingress {

class ProxyLoop;

// How long a connection may be without a request, and how long a client may stall one.
inline constexpr uint64_t kIdleMs = 75'000;
inline constexpr uint64_t kClientStallMs = 60'000;
inline constexpr uint64_t kRequestHeadMs = 10'000;

// An endpoint and the protocol that is spoken with it.
struct Destination {
  Endpoint endpoint;
  BackendProtocol protocol;

  using Key = std::pair<ClientIp, uint32_t>;
  Key key() const {
    return {endpoint.address,
            uint32_t{endpoint.port} << 2 | (protocol.http2 ? 2U : 0U) | (protocol.tls ? 1U : 0U)};
  }
};

class ProxyConnection : public http::SocketUser,
                        public std::enable_shared_from_this<ProxyConnection> {
 public:
  explicit ProxyConnection(ProxyLoop* loop) : loop_(loop) {}

  // Call one of these two, once. `input` is what has been read from the client already.
  void Serve(std::shared_ptr<http::Socket> socket, absl::string_view input);
  void Connect(const Destination& destination, uint32_t timeout_ms);

  // Sends a request to the endpoint. Returns null if the connection cannot take one now.
  virtual Stream* Open(const Head& request, StreamHandler* handler) = 0;
  // Does the work for which the connection has scheduled itself, and writes its output.
  void Service();
  void CheckDeadline(uint64_t now_ms);
  void Stop() override { Close(); }
  const Destination& destination() const { return destination_; }
  bool connecting() const { return connecting_ != nullptr; }

 protected:
  virtual void OnInput(absl::string_view bytes) = 0;
  virtual void OnEndOfInput() = 0;
  virtual void Work() = 0;
  virtual void OnDeadline() { Close(); }
  // Tells the handlers that are left. It is the last call.
  virtual void OnGone(Failure failure) = 0;

  // Has Service called before the loop waits again.
  void Schedule();
  void Flush();
  void SetReading(bool reading);
  // 0 removes the deadline.
  void SetDeadline(uint64_t from_now_ms);
  // Shuts the sending side down after all output.
  void EndOutput();
  // Does the same, and discards input until the peer closes, so that no reset destroys the output.
  void CloseAfterOutput();
  void Close();
  // Hands the socket to another connection, and ends this one.
  std::shared_ptr<http::Socket> Detach();

  ProxyLoop* loop() const { return loop_; }
  // For the limit on the memory of all connections.
  void ReportHeld(size_t bytes);
  void ReportBusy(bool busy);
  std::string& output() { return output_; }
  size_t backlog() const { return output_.size() + (socket_ ? socket_->queued_bytes() : 0); }
  const Peer& peer() const { return peer_; }
  bool to_client() const { return to_client_; }
  bool established() const { return established_; }
  bool closing() const { return closing_ || draining_; }

 private:
  struct Connecting;
  void OnBytes(absl::string_view bytes) override;
  void OnInputEnd() override;
  void OnWritten() override;
  void OnBroken() override { Close(); }
  bool ReadsAfterWriteError() const override { return !to_client_ && !input_ended_; }
  void OnClosed() override;
  void OnConnected();
  void Establish();
  UniqueFd StopConnecting();

  ProxyLoop* const loop_;
  std::shared_ptr<http::Socket> socket_;
  Connecting* connecting_ = nullptr;  // Freed by libuv's close callback.
  Destination destination_;
  std::string address_;
  Peer peer_;
  std::string output_;
  uint64_t connect_deadline_ms_ = 0;
  uint64_t deadline_ms_ = 0;
  uint64_t linger_end_ms_ = 0;
  bool to_client_ = false;
  bool established_ = false;
  bool scheduled_ = false;
  bool wants_input_ = true;
  bool input_ended_ = false;
  bool end_wanted_ = false;
  bool output_ended_ = false;
  bool draining_ = false;
  bool closing_ = false;
  bool gone_ = false;
};

}  // namespace skiff::network::ingress
