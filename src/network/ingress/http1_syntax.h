// HTTP/1.1 heads and body framing (RFC 9112), without copies. Ambiguous framing is rejected, and
// every message is written anew, so the proxy and its peers cannot disagree on where one ends.
//
// Threads: any.
#pragma once

#include <string>

#include "network/ingress/stream.h"

namespace skiff::network::ingress {

// Whether the field concerns one connection or the framing of the message, and is not forwarded.
bool IsConnectionField(absl::string_view name);
// Whether the text can be a method or a field name.
bool IsToken(absl::string_view text);
// Whether a comma-separated list has the item, in any case.
bool ListHas(absl::string_view list, absl::string_view item);
// Parses the digits of a Content-Length.
std::optional<uint64_t> ParseLength(absl::string_view text);
absl::string_view ReasonPhrase(int status);

// Returns the size of the head at the start of `input` with its empty line, or 0 if it is not
// complete. The first `searched` bytes are known not to hold a complete head.
size_t FindHeadEnd(absl::string_view input, size_t searched);

struct Http1Head {
  Head head;  // Without `has_body`, which for a response depends on the request.
  bool http10 = false;
  bool keep_alive = true;
  bool chunked = false;
};

// `text` is a complete head. Both return 0, or the status with which to reject the message.
int ParseRequestHead(absl::string_view text, Http1Head* out);
int ParseResponseHead(absl::string_view text, Http1Head* out);

void AppendFields(const Fields& fields, std::string* out);

class BodyDecoder {
 public:
  enum class Step : uint8_t { kNeedInput, kData, kEnd, kMalformed };

  void ExpectLength(uint64_t length);
  void ExpectChunks() { state_ = State::kChunkSize; }
  void ExpectRestOfConnection() { state_ = State::kUntilClose; }
  bool ends_with_connection() const { return state_ == State::kUntilClose; }

  // Consumes from the front of `input`. kData sets `data` and kEnd sets `trailers`, both to parts
  // of the input. After kNeedInput, what is left of the input must be given again.
  Step Next(absl::string_view* input, absl::string_view* data, Fields* trailers);

 private:
  enum class State : uint8_t { kLength, kUntilClose, kChunkSize, kChunk, kChunkEnd, kTrailers };
  std::optional<Step> ReadChunkSize(absl::string_view* input);
  Step ReadTrailers(absl::string_view* input, Fields* trailers);

  State state_ = State::kLength;
  uint64_t remaining_ = 0;
  size_t searched_ = 0;
};

}  // namespace skiff::network::ingress
