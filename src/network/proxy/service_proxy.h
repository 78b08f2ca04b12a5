// The Service proxy (kube-proxy's job): watches Services, EndpointSlices and the node's pods, and
// programs nftables. The rules that it finds stay in force until its informers have synced.
//
// Threads: the loop's.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "base/log.h"
#include "client/event_recorder.h"
#include "client/informer.h"
#include "network/proxy/port_claims.h"
#include "network/proxy/proxy_tables.h"

namespace skiff::network {

class ServiceProxy {
 public:
  // Everything given outlives it. `programmed` is called after each attempt to program the kernel.
  // The sockets are of the family NETLINK_NETFILTER.
  ServiceProxy(const NodeNamespace* node, NetlinkSocket* host, NetlinkSocket* inside,
               client::Client* client, Executor* loop, client::EventRecorder* events, Logger logger,
               std::function<void()> programmed);
  ~ServiceProxy();

  // Sends the traffic of the Service "NAMESPACE/NAME" to `backend` instead of its endpoints.
  void SetBuiltinBackend(const std::string& service, Backend backend);
  // `extend` is called with every changed Service, null if it is gone, and with its EndpointSlices.
  // It returns further routes of that Service in the family of `layout`.
  using Extension = std::function<std::vector<PortRoute>(
      const std::string& key, const api::ObjectPtr& service,
      const std::vector<api::ObjectPtr>& slices, const NodeLayout& layout)>;
  void SetExtension(Extension extend) { extend_ = std::move(extend); }
  // `steer` is called with every changed Service, null if it is gone. It may remove slices.
  struct Steering {
    uint32_t sleeper = 0;                               // As in Balancing.
    std::map<IpFamily, std::set<int>> held_ports = {};  // As in SleepRouting.
    bool retry = false;                                 // Asks for another call after a while.
  };
  using Steer = std::function<Steering(const std::string& key, const api::ObjectPtr& service,
                                       std::vector<api::ObjectPtr>* slices)>;
  void SetSteering(Steer steer) { steer_ = std::move(steer); }
  // These three are those of ProxyTables.
  const Balancing* Programmed(const Frontend& frontend) const;
  bool InForce() const;
  void RememberAffinity(const Ip& client, const Frontend& frontend, const Backend& backend);
  // Replaces the tables, after somebody else has changed them.
  void Rebuild();
  // Computes all routes again, after the node's address has changed.
  void Resync();
  // Checks the addresses of host ports again, after the host's have changed.
  void ResyncPods();
  // Has the host's table admit these directly routed pod subnets. Returns whether it does already;
  // otherwise `programmed` is called later.
  bool AdmitDirectPeers(const std::set<IpPrefix>& pods);

 private:
  struct Family {
    Family(const NodeNamespace* node, const NodeLayout* own, NetlinkSocket* host,
           NetlinkSocket* inside, client::EventRecorder* events)
        : layout(*own), tables(node, own, host, inside), claims(node, own, events) {}

    const NodeLayout& layout;
    ProxyTables tables;
    PortClaims claims;
    std::map<std::string, Backend> builtin;
  };

  void OnSlice(const api::ObjectPtr& before, const api::ObjectPtr& now);
  void OnPod(const api::ObjectPtr& before, const api::ObjectPtr& now);
  void ScheduleSync();
  void Sync();
  void SyncService(const std::string& key);
  void SyncPod(const std::string& key);
  void ReportUnpublished(ProxyTables* tables);

  const NodeNamespace* const node_;
  Executor* const loop_;
  client::EventRecorder* const events_;
  const Logger logger_;
  const std::function<void()> programmed_;
  Extension extend_;
  Steer steer_;
  client::Informer services_;
  client::Informer slices_;
  client::Informer pods_;
  std::map<std::string, std::set<std::string>> slices_of_service_;
  std::deque<Family> families_;
  std::set<std::string> dirty_services_;
  std::set<std::string> dirty_pods_;
  Executor::TimerId sync_timer_ = 0;
  Executor::TimerId retry_timer_ = 0;
};

}  // namespace skiff::network
