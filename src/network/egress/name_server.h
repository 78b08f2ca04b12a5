// Answers the DNS queries of pods with egress rules. A query leaves the node only for a name that
// the pod's rules allow, and never for a name in the cluster domain.
//
// Threads: the loop's. Destroy it before the loop stops, and together with the Forwarder.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "network/dns/forwarder.h"
#include "network/dns/sockets.h"
#include "network/egress/filtered_pod.h"
#include "network/sockets/acceptor.h"

namespace skiff::network::egress {

class NameServer {
 public:
  // The pointers outlive it.
  NameServer(std::string cluster_domain, UvExecutor* loop, FilteredPods* pods,
             dns::Forwarder* forwarder);
  ~NameServer();

  // Both sockets are bound. Queries wait in the kernel until Start.
  absl::Status Listen(UniqueFd udp, UniqueFd tcp);
  void Start();

 private:
  // Gets the response packet, or "" if the query is dropped.
  using Reply = std::function<void(const std::string& packet)>;
  struct Connection {
    FilteredPodPtr pod;
    std::unique_ptr<dns::MessageStream> stream;
    Executor::TimerId timer = 0;
  };

  void OnDatagrams(int socket);
  void OnConnection(UniqueFd socket, const Ip& peer);
  void Disconnect(uint64_t id);
  void Answer(const FilteredPodPtr& pod, absl::string_view packet, dns::Transport transport,
              Reply reply);
  bool IsSearchOfAllowedName(const FilteredPod& pod, const std::string& name) const;
  using Respond = std::function<void(const dns::Response&)>;
  // Waits while the pod has too many lookups in progress.
  void Forward(const FilteredPodPtr& pod, const dns::Question& question, const std::string& name,
               const Respond& respond);
  dns::Response AdmitAddresses(FilteredPod* pod, const std::string& name, dns::Response response);

  const std::string cluster_suffix_;  // With a leading dot.
  UvExecutor* const loop_;
  FilteredPods* const pods_;
  dns::Forwarder* const forwarder_;
  std::vector<std::unique_ptr<WatchedSocket>> udp_;
  std::vector<std::unique_ptr<Acceptor>> tcp_;
  std::map<uint64_t, Connection> connections_;
  uint64_t next_id_ = 0;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace skiff::network::egress
