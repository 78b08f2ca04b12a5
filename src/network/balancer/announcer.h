// Answers ARP for the pool addresses that this node owns.
//
// Each node broadcasts a heartbeat on the pool's link: an ARP announcement of its own address whose
// unused target hardware address identifies the Node. Of the nodes that are heard and may serve an
// address, the one with the highest hash of node and address owns it (rendezvous hashing). Failover
// therefore needs no API server, and moves only the addresses of the node that has failed.
//
// The two sides of a partition each choose an owner. An owner sends gratuitous ARP whenever the set
// of nodes that it hears changes, so that neighbours return to one owner afterwards.
//
// Threads: the loop's.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "client/event_recorder.h"
#include "client/informer.h"
#include "network/balancer/arp_socket.h"
#include "network/node_namespace.h"

namespace skiff::network {

struct AnnouncedService {
  api::ObjectPtr object;
  uint32_t address = 0;
  std::optional<std::set<std::string>> nodes;  // Those that may serve it. None: all.
};

class Announcer {
 public:
  // Everything given outlives it.
  Announcer(NodeNamespace* node, client::Client* client, UvExecutor* loop,
            client::EventRecorder* events);
  ~Announcer();

  void Set(const std::string& key, AnnouncedService service);
  void Remove(const std::string& key);
  // Chooses the link again if the host has lost the address that the heartbeats announce.
  void CheckLinkAddress();
  bool empty() const { return services_.empty(); }

 private:
  struct Entry {
    AnnouncedService service;
    std::string problem;  // The last one that was reported.
  };

  void OnNode(const api::ObjectPtr& before, const api::ObjectPtr& now);
  void OnPacket(const ArpPacket& packet);
  void Tick();
  absl::Status OpenLink();
  void ScheduleElection();
  void Elect();
  void Announce();
  void Report(Entry* entry, std::string problem);

  NodeNamespace* const node_;
  UvExecutor* const loop_;
  client::EventRecorder* const events_;
  client::Informer nodes_;
  std::map<std::string, Entry> services_;
  std::map<MacAddress, std::string> node_names_;  // By the identifier in their heartbeats.
  std::map<std::string, absl::Duration> heard_;   // When, by node name.

  std::unique_ptr<ArpSocket> socket_;
  IpPrefix link_subnet_;
  uint32_t link_address_ = 0;
  int ticks_ = 0;                  // Since the socket was opened.
  std::map<uint32_t, int> owned_;  // For each address, the announcements that are still due.
  Executor::TimerId tick_timer_ = 0;
  Executor::TimerId election_timer_ = 0;
};

}  // namespace skiff::network
