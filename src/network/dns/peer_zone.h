// Answers NAME.UID.peers.DOMAIN with the peers that the pod UID knows as NAME. It begins to watch
// pods at the first such query, which waits for them.
//
// Threads: the loop's.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "client/informer.h"
#include "network/dns/message.h"
#include "network/dns/peer_directory.h"

namespace skiff::network::dns {

class PeerZone {
 public:
  // `client` and `loop` outlive the zone.
  PeerZone(const std::string& domain, client::Client* client, Executor* loop);
  ~PeerZone();

  bool Covers(absl::string_view name) const { return IsWithin(name, apex_); }
  // Calls `done` once, possibly before it returns, unless the zone is destroyed first.
  void Resolve(const Question& question, std::function<void(Response)> done);

 private:
  struct Waiting {
    Question question;
    std::function<void(Response)> done;
  };

  void Watch();
  void AnswerWaiting();
  Response Lookup(const Question& question) const;

  const std::string apex_;
  client::Client* const client_;
  Executor* const loop_;
  PeerDirectory directory_;
  std::unique_ptr<client::Informer> pods_;
  std::vector<Waiting> waiting_;
  Executor::TimerId wait_timer_ = 0;  // Not 0 while queries wait.
};

}  // namespace skiff::network::dns
