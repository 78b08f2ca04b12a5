// Turns a query packet into a response packet: from the Zone for cluster names, following aliases,
// and through the Forwarder for all other names.
//
// Threads: the loop's.
#pragma once

#include <functional>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"
#include "base/rng.h"
#include "network/dns/forwarder.h"
#include "network/dns/message.h"
#include "network/dns/zone.h"

namespace skiff::network::dns {

class PeerZone;

class Resolver {
 public:
  // Receives the response packet, or "" if the query is dropped.
  using Reply = std::function<void(std::string packet)>;

  // The arguments outlive the resolver. `peers` may be null.
  Resolver(const Zone* zone, Forwarder* forwarder, Rng* rng, PeerZone* peers = nullptr)
      : zone_(zone), forwarder_(forwarder), rng_(rng), peers_(peers) {}

  // Until this is called, names that the zone might hold get SERVFAIL.
  void MarkSynced() { synced_ = true; }

  // Calls `reply` exactly once, possibly before it returns, unless the Forwarder is destroyed
  // first.
  void Answer(absl::string_view packet, Transport transport, Reply reply);

  // If the same UDP query, apart from its ID, was answered since the zone last changed, writes the
  // response to `out` and returns true. This costs one hash lookup and is never stale.
  bool AnswerRepeated(absl::string_view packet, std::string* out);

 private:
  void Remember(absl::string_view query, const std::string& response);
  void Forward(Query query, std::string name, Response aliases, Reply reply);

  const Zone* const zone_;
  Forwarder* const forwarder_;
  Rng* const rng_;
  PeerZone* const peers_;
  bool synced_ = false;

  absl::flat_hash_map<std::string, std::string> encoded_;  // By the query without its ID.
  size_t encoded_bytes_ = 0;
  uint64_t encoded_version_ = 0;  // Of the zone.
};

}  // namespace skiff::network::dns
