// Copies an image that was loaded from a file on a server into this machine's image store.
//
// Threads: any, also several at once. Blocks.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/image_reference.h"
#include "http/client.h"
#include "runtime/image/image_puller.h"

namespace skiff::worker {

struct ImageServers {
  std::vector<std::string> addresses;  // "HOST:PORT", asked in order.
  http::ClientTls tls;
};

// Downloads only the layers that the store lacks. The copy counts as pulled, so it can be garbage
// collected, and imagePullPolicy Always asks again. kNotFound: no server that answers has it.
absl::StatusOr<runtime::Image> FetchImageFromServers(const ImageServers& servers,
                                                     const ImageReference& image,
                                                     runtime::ImageStore* store,
                                                     http::Cancellation* cancellation);

}  // namespace skiff::worker
