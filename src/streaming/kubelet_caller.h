// Decides whether a kubelet serves an API server. A cluster that was restored from a backup has the
// CA of its original, so a certificate does not distinguish the two. Their origins do: an origin is
// a text that the servers of one cluster share, and that is new after every restore.
//
// Threads: any.
#pragma once

#include <string>

namespace skiff::streaming {

// What an API server says about itself in a request.
struct KubeletCaller {
  std::string origin;  // Empty from an older release.
  // Its cluster was restored, and the node has not renewed its Lease there since.
  bool unconfirmed = false;
};

// `origin` is that of the cluster to which the node reports, or empty if its server is of an older
// release. `sole_server`: that cluster has no other server, which could be of another release.
inline bool IsOwnCluster(const KubeletCaller& caller, const std::string& origin, bool sole_server) {
  if (!caller.origin.empty() && !origin.empty()) return caller.origin == origin;
  return !caller.unconfirmed && !sole_server;
}

}  // namespace skiff::streaming
