// Requests and answers of HTTP/1.1 (RFC 9110, RFC 9112), apart from how they travel.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "base/tls.h"
#include "http/duplex.h"
#include "http/piece.h"

namespace skiff::http {

struct Request {
  std::string method;                                      // "GET"
  std::string path;                                        // Percent-decoded.
  std::vector<std::pair<std::string, std::string>> query;  // Decoded, in order.
  std::string raw_query;                                   // As it came, without the mark.
  // By lower-case name; repeats joined by BetweenRepeats.
  std::map<std::string, std::string, std::less<>> headers;
  std::string body;
  bool whole = true;  // All of the body is here; else Exchange::ReadBody has the rest.
  bool keep_alive = true;
  int version = 11;  // 10 for HTTP/1.0.

  // Of this request, as long as it lives and is not changed. Empty if absent; of repeats, the
  // first.
  absl::string_view Query(absl::string_view name) const;
  bool HasQuery(absl::string_view name) const;
  // As Kubernetes reads a flag: only its absence, "false" and "0" are no.
  bool Flag(absl::string_view name) const;
  absl::string_view Header(absl::string_view lower_case_name) const;
  // Whether `item`, in any case, is in the header's list.
  bool HeaderHas(absl::string_view lower_case_name, absl::string_view item) const;
  // About how much memory it takes.
  size_t bytes() const;
};

// What joins the values of a header that comes several times (RFC 9110, 5.3; RFC 9113, 8.2.3). Whom
// a client impersonates may have a comma in the name: no value has a line end.
inline absl::string_view BetweenRepeats(absl::string_view lower_case_name) {
  if (lower_case_name == "cookie") return "; ";
  return lower_case_name.substr(0, 12) == "impersonate-" ? "\n" : ", ";
}

// Of the protocols that a client lists, dearest first, the first that `served` has too; null if
// there is none.
const absl::string_view* FirstServed(absl::string_view offered,
                                     std::span<const absl::string_view> served);

struct Response {
  int status = 200;
  // The names are literals, or outlive the call that takes this for a streamed answer.
  absl::InlinedVector<std::pair<absl::string_view, std::string>, 4> headers;
  // The body, in pieces that are sent one after the other without being copied together.
  std::vector<Piece> body;
  // Of a streamed answer: how much may wait for a reader that does not take it; 0: the connection's
  // limit.
  size_t queued_bytes = 0;
  // Of a streamed answer: its reader may take nothing of it for hours.
  bool may_rest = false;
  // Of a streamed answer: how long all of it will be, where that is known.
  std::optional<uint64_t> length;

  size_t body_bytes() const;

  static Response Text(int status, std::string text,
                       std::string content_type = "text/plain; charset=utf-8");
};

// Who takes what comes of a request's body.
struct BodySink {
  std::function<void(std::string data)> on_data;  // Some bytes, never none.
  std::function<void()> on_end;                   // That was all of it: the last call.
};

// Learns the status of an answer and how long the request has waited for it. On the server's loop.
class AnswerObserver {
 public:
  virtual ~AnswerObserver() = default;
  virtual void OnAnswer(int status, absl::Duration elapsed) = 0;
};

// One request and the way to answer it, exactly once: with Send, with Start, Writes and Finish, or
// with Upgrade.
// Lives as long as somebody holds it; if its connection closes first, answering does nothing.
//
// Threads: the server's loop.
class Exchange {
 public:
  virtual ~Exchange() = default;
  virtual const Request& request() const = 0;
  // How the client came, as long as this lives; null in the clear.
  virtual const TlsSession* tls() const = 0;
  // The IP address that the client has here; empty if it came another way.
  virtual std::string client_address() const { return ""; }
  // Once: hands over the body from its beginning, also of a request that is not whole. Never from
  // within a call. Nothing more comes once the answer is complete or the client is gone.
  virtual void ReadBody(BodySink sink) = 0;
  // While paused little of it is read, and the client comes to wait.
  virtual void PauseBody(bool paused) = 0;
  virtual void Send(Response response) = 0;

  // A streamed answer: chunked, or up to the end of the connection for HTTP/1.0.
  virtual void Start(Response head) = 0;
  // Sends the pieces one after the other without copying them. False if the connection is gone or
  // its reader too slow (it is closed then, and OnClose's callback has run).
  virtual bool Write(std::vector<Piece> pieces) = 0;
  virtual void Finish() = 0;
  // What waits of a streamed answer for its reader.
  virtual size_t queued_bytes() const = 0;
  // Calls back once, when less waits than now; never from within a call.
  virtual void OnTaken(std::function<void()> callback) = 0;
  // Leaves HTTP behind: answers 101 with `head`'s headers, which name the new protocol, and hands
  // over the connection. Null if that is gone, or carries other requests too (HTTP/2); a request
  // that asks for an upgrade cannot come that way.
  virtual std::shared_ptr<Duplex> Upgrade(Response head) = 0;
  // Called once if the client goes away before the answer is complete.
  virtual void OnClose(std::function<void()> callback) = 0;
  // Calls `observer` once, when the answer begins. It replaces an earlier observer.
  virtual void Observe(const std::shared_ptr<AnswerObserver>& /*observer*/) {}
};

using Handler = std::function<void(std::shared_ptr<Exchange>)>;

// Cache-Control of answers that are true for now, and for whoever asked.
inline constexpr char kPrivate[] = "no-cache, private";

// A plain text.
void SendText(Exchange& exchange, int status, std::string text);

}  // namespace skiff::http
