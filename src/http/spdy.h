// The server's side of SPDY/3.1 (draft 3.1) as Kubernetes' clients speak it: streams that the
// client opens over one connection, each with headers, and data both ways.
//
//   const auto spdy = Spdy::Accept(*exchange, kProtocols);
//   if (spdy != nullptr) spdy->Use(std::make_shared<Session>(spdy));
//
// There are no windows: those clients (moby/spdystream) neither keep to a window nor open one. What
// holds a fast side back is the connection itself.
//
// Threads: the server's loop.
#pragma once

#include <map>
#include <memory>
#include <span>
#include <string>

#include "absl/strings/string_view.h"
#include "http/duplex.h"
#include "http/message.h"
#include "http/spdy_headers.h"

namespace skiff::http {

// Who takes the streams. Nothing is called from within a call of the Spdy's.
class SpdyUser {
 public:
  virtual ~SpdyUser() = default;
  virtual void OnStream(uint32_t id, const SpdyHeaders& headers) = 0;  // Opened by the client.
  virtual void OnData(uint32_t id, std::string data) = 0;              // Some.
  virtual void OnDataEnd(uint32_t id) = 0;  // The client sends nothing more on it.
  virtual void OnReset(uint32_t id) = 0;    // The client gave it up.
  virtual void OnWritten() = 0;             // Fewer bytes wait now.
  virtual void OnClosed() = 0;              // By whichever side; the last call.
};

class Spdy final : public DuplexUser, public std::enable_shared_from_this<Spdy> {
 public:
  // On what carries it already.
  explicit Spdy(std::shared_ptr<Duplex> duplex, absl::string_view protocol = "")
      : duplex_(std::move(duplex)), protocol_(protocol) {}

  // Whether the request asks to become one.
  static bool IsAsked(const Request& request);
  // Answers it with the first protocol on top of SPDY that the client names and `served` has. Null:
  // the request was refused, and told why, or its client is gone.
  static std::shared_ptr<Spdy> Accept(Exchange& exchange,
                                      std::span<const absl::string_view> served);
  const std::string& protocol() const { return protocol_; }

  // Once; nothing is read before. `user` is kept until OnClosed.
  void Use(std::shared_ptr<SpdyUser> user);

  // On a stream that the client opened; nothing happens if it is over. See Duplex::Write.
  void Send(uint32_t id, std::string data);
  void EndData(uint32_t id);
  // Ends both its ways at once.
  void Reset(uint32_t id);

  size_t queued_bytes() const { return duplex_->queued_bytes(); }
  // Of all streams.
  void PauseInput(bool paused) { duplex_->PauseInput(paused); }
  // After what was sent.
  void Close();

 private:
  // Whether a side has said all that it has to say.
  struct Stream {
    bool input_ended = false;
    bool output_ended = false;
  };

  void OnBytes(absl::string_view bytes) override;
  void OnInputEnd() override { duplex_->Close(); }
  void OnWritten() override;
  void OnClosed() override;

  void TakeData(absl::string_view* bytes);
  void TakeFrame(absl::string_view frame);
  void OpenStream(absl::string_view frame, bool ends);
  void TakeHeaders(absl::string_view frame, bool ends);
  void EndInput(uint32_t id);
  void Answer(uint16_t type, absl::string_view payload);
  void Forget(uint32_t id);
  void SendReset(uint32_t id, uint32_t why);
  void Fail();

  const std::shared_ptr<Duplex> duplex_;
  const std::string protocol_;
  std::shared_ptr<SpdyUser> user_;  // Until it was told of the end.
  SpdyHeaderReader headers_;
  std::map<uint32_t, Stream> streams_;
  uint32_t last_stream_ = 0;
  std::string frame_;       // The beginning of one: a data frame's head, or a control frame.
  uint32_t data_of_ = 0;    // The stream of the data frame that is coming,
  size_t data_left_ = 0;    // what is still to come of it,
  bool data_ends_ = false;  // and whether it is the stream's last.
  bool going_away_ = false;
  bool closed_ = false;
  size_t unread_answers_ = 0;  // No more bytes of them than this wait for the client.
};

}  // namespace skiff::http
