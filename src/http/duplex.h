// What an upgrade leaves of an HTTP exchange (RFC 9110, 7.8): bytes both ways, in another protocol,
// for as long as both sides like.
//
//   const auto duplex = exchange->Upgrade(std::move(head));
//   if (duplex != nullptr) duplex->Use(std::make_shared<Echo>(duplex));
//
// Threads: the server's loop.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "http/piece.h"

namespace skiff::http {

// Who speaks the other protocol. Nothing is called from within a call of the Duplex's.
class DuplexUser {
 public:
  virtual ~DuplexUser() = default;
  virtual void OnBytes(absl::string_view bytes) = 0;  // Some; valid during the call.
  virtual void OnInputEnd() = 0;                      // The peer sends nothing more.
  virtual void OnWritten() = 0;                       // Fewer bytes wait now.
  virtual void OnClosed() = 0;                        // By whichever side; the last call.
};

class Duplex {
 public:
  using Pieces = std::vector<Piece>;

  virtual ~Duplex() = default;
  // Once; nothing is read before. `user` is kept until OnClosed.
  virtual void Use(std::shared_ptr<DuplexUser> user) = 0;
  // One after the other, without copying the pieces. However much waits already: it is the user who
  // stops at some queued_bytes() until OnWritten. Nothing happens once it is closed.
  virtual void Write(std::string head, Pieces pieces = {}) = 0;
  virtual size_t queued_bytes() const = 0;
  // While paused nothing is read, and the peer comes to wait; nor is it noticed that it went away.
  virtual void PauseInput(bool paused) = 0;
  // Closes it after what was written; what still comes is dropped.
  virtual void Finish() = 0;
  // At once; what was not taken yet is lost.
  virtual void Close() = 0;
};

}  // namespace skiff::http
