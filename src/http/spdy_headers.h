// The header blocks of SPDY/3 (draft 3, section 2.6.10): names and values, compressed by zlib as
// one stream for all frames of a connection.
//
// Threads: a SpdyHeaderReader is used by one at a time.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace skiff::http {

using SpdyHeaders = std::map<std::string, std::string, std::less<>>;  // Names in lower case.

class SpdyHeaderReader {
 public:
  SpdyHeaderReader();
  ~SpdyHeaderReader();
  // The next block; every one has to be read, in order. kInvalidArgument: it is none, or larger
  // than 64 KiB; what follows cannot be read either.
  absl::StatusOr<SpdyHeaders> Read(absl::string_view block);

 private:
  struct Inflater;
  const std::unique_ptr<Inflater> inflater_;
};

// A block without headers: the first of a connection, or a later one after nothing but such.
std::string EmptySpdyHeaders(bool first);

}  // namespace skiff::http
