// Holds a request body until its length is known: in memory, or in a file without a name.
//
// Threads: one at a time. Calls may block on the disk briefly.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "base/unique_fd.h"
#include "network/ingress/request_limiter.h"

namespace skiff::network::ingress {

class BodySpool {
 public:
  // The arguments outlive this.
  BodySpool(const std::string* directory, RequestLimiter* limiter)
      : directory_(directory), limiter_(limiter) {}
  ~BodySpool();
  BodySpool(const BodySpool&) = delete;
  BodySpool& operator=(const BodySpool&) = delete;

  // Fails if the bodies of the process would take more than half of the disk's free space, or too
  // many files.
  absl::Status Append(absl::string_view data);
  // Returns some bytes from `offset`, which is less than the size.
  absl::StatusOr<std::string> Read(uint64_t offset) const;
  uint64_t size() const { return memory_.size() + file_bytes_; }

 private:
  absl::Status OpenFile();

  const std::string* const directory_;
  RequestLimiter* const limiter_;
  std::string memory_;  // The start of the body.
  UniqueFd file_;       // The rest.
  RequestLimiter::Slot file_slot_;
  uint64_t file_bytes_ = 0;
};

}  // namespace skiff::network::ingress
