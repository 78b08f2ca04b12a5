// A client's byte stream: a TCP connection or a local socket, in the clear or through TLS. Lives
// until it is closed.
//
// Threads: the loop's.
#pragma once

#include <uv.h>

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "base/executor.h"
#include "base/tls.h"
#include "base/unique_fd.h"
#include "http/guests.h"
#include "http/piece.h"

namespace skiff::http {

// Who speaks on a socket. Nothing is called from within a call of the socket's, but by Close.
class SocketUser {
 public:
  virtual ~SocketUser() = default;
  virtual void OnBytes(absl::string_view bytes) = 0;  // Valid during the call.
  virtual void OnInputEnd() = 0;                      // The client will send nothing more.
  virtual void OnWritten() = 0;                       // Fewer bytes wait now.
  virtual void OnBroken() = 0;                        // It can only be closed.
  virtual void OnClosed() = 0;                        // Nothing else is called from here on.
  // Whether the client has said all it has begun to say, and is still to be answered.
  virtual bool AwaitsUs() const = 0;
  // Closes the socket, but brings streamed answers to their proper end first. For the server.
  virtual void Stop() = 0;
  // If true, output that cannot be written is dropped, and the connection ends only when its input
  // has been read. A server may respond and close before it has read the request (RFC 9112, 9.5).
  virtual bool ReadsAfterWriteError() const { return false; }
};

class Socket : public std::enable_shared_from_this<Socket> {
 public:
  using Pieces = std::vector<Piece>;

  // `connection`: of TCP, or in the file system. `tls`: null for none. Its client is one of
  // `guests`.
  Socket(uv_loop_t* loop, UniqueFd connection, Executor* executor, const TlsContext* tls,
         Guests* guests);
  ~Socket();

  uv_stream_t* stream() { return &socket_.stream; }
  // After the socket was accepted into stream(). `opened` is called once bytes may flow: at once,
  // or when TLS is established. If that fails or takes longer than `patience` the socket closes
  // itself, and calls `failed` then.
  void Begin(absl::Duration patience, std::function<void()> opened, std::function<void()> failed);
  // Once open, before anything is read. `user` is kept until the socket is closed.
  void Use(std::shared_ptr<SocketUser> user);

  void ReadOn();
  void ReadStop();
  // One after the other, without copying them where there is no TLS.
  void Write(std::string head, Pieces pieces = {});
  // Nothing more will be written.
  void End();
  // At once; what was not taken yet is lost.
  void Close();

  // For Guests: whether the client is being answered, and what its user holds for it.
  void SetServed(bool served);
  void SetHeld(size_t bytes);

  bool closing() const { return closing_; }
  // What the kernel has not taken yet: in all, and of the writes that are still whole.
  size_t unwritten() const {
    return uv_stream_get_write_queue_size(&socket_.stream) + clear_bytes_;
  }
  size_t queued_bytes() const { return queued_bytes_ + clear_bytes_; }
  // Null without TLS.
  const TlsSession* tls() const { return tls_.get(); }
  // "10.0.0.9"; empty for a connection in the file system, or a broken one.
  const std::string& client_address();

 private:
  struct Output;
  // Waits to be encrypted.
  struct Clear {
    Piece piece;
    size_t own_bytes;
  };
  void OnRead(ssize_t n, const char* bytes);
  void OnCiphertext(absl::string_view bytes);
  void OnPlaintext(absl::string_view bytes);
  void Break();
  void Opened();
  void Encrypt(absl::string_view text);
  void EncryptMore();
  void WriteRaw(std::string head, Pieces pieces);
  void WriteLater(std::string head, Pieces pieces, size_t taken);
  void OnRawWritten(const Output& output, int status);
  void CountHeld();

  union {
    uv_stream_t stream;
    uv_tcp_t tcp;
    uv_pipe_t pipe;
  } socket_;
  uv_shutdown_t shutdown_;
  Executor* const executor_;
  std::unique_ptr<TlsSession> tls_;
  std::optional<std::string> address_;  // Once asked for.
  Guests* const guests_;
  std::unique_ptr<Guest> guest_;  // From Begin until it closes.
  std::shared_ptr<Socket> self_;  // Until it is closed.
  std::shared_ptr<SocketUser> user_;
  std::function<void()> opened_;  // Until it was called.
  std::function<void()> failed_;
  Executor::TimerId patience_ = 0;
  bool began_ = false;  // Anything has come.
  bool closing_ = false;
  // A write has taken the error of a reset, so the end of the input will look like an orderly one.
  bool was_reset_ = false;
  bool ending_ = false;  // Once all is encrypted.
  bool ended_ = false;   // What follows that is of no interest.
  size_t queued_bytes_ = 0;
  std::deque<Clear> clear_;  // Not empty only while something is queued.
  size_t clear_taken_ = 0;   // Of the first.
  size_t clear_bytes_ = 0;
  size_t own_bytes_ = 0;   // Of all that waits, what nobody else keeps.
  size_t user_bytes_ = 0;  // What the user holds.
};

}  // namespace skiff::http
