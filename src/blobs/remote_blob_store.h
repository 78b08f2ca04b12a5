// The blobs of a server, reached over HTTPS. blob_endpoint.h describes the requests.
//
// A request that finds no server is repeated for a while, so a transfer goes on at its last chunk.
//
// Threads: as BlobStore.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "blobs/blob_store.h"
#include "http/client.h"

namespace skiff::blobs {

struct BlobRequest {
  std::string name_space;
  std::string method;  // GET to read, and otherwise POST.
  std::string query;   // Encoded, with its question mark.
  absl::string_view body;
  absl::Duration timeout;
};

// Sends one request. kUnavailable and kDeadlineExceeded are worth another attempt. kCancelled: the
// cluster or connection is closed. Any thread may call it.
using BlobTransport = std::function<absl::StatusOr<http::ClientResponse>(const BlobRequest&)>;

// `patience` is how long one request is repeated.
std::shared_ptr<BlobStore> ConnectBlobStore(BlobTransport transport, absl::Duration patience);

// Sends one request for `operation`, and returns the body of its response, or the server's error.
// kUnimplemented: the server has no such route.
absl::StatusOr<std::string> CallBlobEndpoint(const BlobTransport& transport,
                                             const std::string& name_space,
                                             const std::string& operation,
                                             const http::HeaderList& parameters = {},
                                             absl::string_view body = "");

// A transport to the route of nodes and members. After a failure it tries the next address.
struct BlobServers {
  std::vector<std::string> addresses;  // "HOST:PORT"
  http::ClientTls tls;
};
// `closing` outlives the calls of the result.
BlobTransport TransportToServers(std::function<absl::StatusOr<BlobServers>()> servers,
                                 http::Cancellation* closing);

}  // namespace skiff::blobs
