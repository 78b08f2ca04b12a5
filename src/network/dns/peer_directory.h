// The names that pods give themselves within groups (api/peer_names.h).
//
// Threads: one at a time.
#pragma once

#include <map>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "api/object.h"

namespace skiff::network::dns {

class PeerDirectory {
 public:
  // As an informer's handler; at least one of the pods is not null.
  void Update(const api::ObjectPtr& before, const api::ObjectPtr& now);

  // Returns the addresses of the running pods that have `name`, in lower case, in the first group
  // of the pod `viewer_uid` that has any. A pod finds itself also while it is starting.
  std::vector<std::string> Find(const std::string& viewer_uid, const std::string& name) const;

 private:
  struct Peer {
    std::string name_space;
    std::vector<std::string> addresses;
    bool running = false;
    std::map<std::string, std::vector<std::string>> names;  // By group.
    std::map<std::string, std::string> links;
  };
  using Key = std::tuple<std::string, std::string, std::string>;  // Namespace, group and name.

  static Peer Parse(const corev1::Pod& pod);
  void Remove(const std::string& uid);

  std::map<std::string, Peer> peers_;            // By UID.
  std::map<Key, std::set<std::string>> owners_;  // UIDs.
};

}  // namespace skiff::network::dns
