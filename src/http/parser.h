// Bytes to requests. Boost.Beast reads the syntax (RFC 9112); limits and meaning are here.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "http/message.h"

namespace skiff::http {

struct ParserLimits {
  size_t header_bytes = 64 << 10;
  size_t body_bytes = 3 << 20;
  // By method and path: whether a request's body may be of any length. It is taken in parts, as it
  // comes.
  bool (*in_parts)(const Request& request) = nullptr;
};

class RequestParser {
 public:
  explicit RequestParser(ParserLimits limits);
  ~RequestParser();

  enum class State { kMore, kExpectContinue, kHead, kDone, kFailed };
  // Takes bytes; `*used` says how many. kDone: a request is whole and the rest belongs to the next.
  // kExpectContinue: the client waits for leave to send the body; go on with what comes. kHead: so
  // much is there of a request whose body comes in parts; once, unless it is kDone at once.
  State Feed(absl::string_view bytes, size_t* used);

  // After kDone.
  Request TakeRequest();
  // After kHead: with what is there of the body.
  Request TakeHead();
  // From then on, after each kMore: what has come since. After kDone the request has the last of
  // it.
  std::string TakeBody();
  // After kFailed: what to answer before closing.
  int error_status() const;
  std::string error_text() const;
  // Whether anything of a request has come, and whether its headers have.
  bool started() const;
  bool in_body() const;
  // What has come of the body, and was not taken.
  size_t body_bytes() const;

 private:
  class Beast;
  const ParserLimits limits_;
  std::unique_ptr<Beast> beast_;
};

// The answers of another server to one request.
class ResponseParser {
 public:
  explicit ResponseParser(bool to_head);  // Whose answer has no body.
  ~ResponseParser();

  enum class State { kMore, kDone, kFailed };
  // Takes bytes. Interim answers (RFC 9110, 15.2) are passed over, but for 101.
  State Feed(absl::string_view bytes);
  // The other side sends nothing more: kDone, if that ends the answer.
  State End();

  bool has_head() const;
  int status() const;
  // In order, as they came; good until the parser is gone.
  const std::vector<std::pair<std::string, std::string>>& headers() const;
  // How long the body will be, if that is known.
  std::optional<uint64_t> length() const;
  // What has come of the body since.
  std::string TakeBody();
  // After kDone: what came behind the answer.
  std::string TakeRest() { return std::exchange(input_, ""); }

 private:
  class Beast;
  void Begin();
  bool Put(absl::string_view* bytes);
  const bool to_head_;
  std::unique_ptr<Beast> beast_;
  std::string input_;  // Not parsed yet.
};

// The path and query of a request from its target, "/api?limit=1". False: it is none.
bool ReadTarget(absl::string_view target, Request* request);
// "a=1&b=%20" decoded.
std::vector<std::pair<std::string, std::string>> ParseQuery(absl::string_view text);
// Percent-decoding (RFC 3986 section 2.1); false for a broken escape or a zero byte.
bool PercentDecode(absl::string_view text, bool plus_is_space, std::string* out);

}  // namespace skiff::http
