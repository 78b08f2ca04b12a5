// One TCP connection of a pod to a named address. It reads which site the pod asks for, checks the
// rules, resolves the site, connects to it from the host's network, and relays the bytes.
//
// Threads: the loop's.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>

#include "base/watched_socket.h"
#include "network/dns/forwarder.h"
#include "network/egress/filtered_pod.h"
#include "network/egress/request_filter.h"
#include "network/sockets/byte_pump.h"
#include "network/sockets/socket_address.h"

namespace skiff::network::egress {

// All of them outlive the connections.
struct RelayContext {
  UvExecutor* loop;
  FilteredPods* pods;
  dns::Forwarder* forwarder;
  PipePool* pipes;
};

class RelayedConnection {
 public:
  // `on_end` destroys the connection. Unless it has ended in order, that resets both sides.
  RelayedConnection(const RelayContext& context, FilteredPodPtr pod, Endpoint destination,
                    std::function<void()> on_end);
  ~RelayedConnection();

  absl::Status Start(UniqueFd client);
  // Whether the pod's current rules allow it. True while the site is not known.
  bool IsAllowed() const;
  const FilteredPodPtr& pod() const { return pod_; }

 private:
  enum class Phase { kReadingSite, kDialing, kRelaying };

  void OnClientReady();
  void ReadSite();
  void OnSite(const std::string& site);
  void RefuseUnknownProtocol();
  void EndWith(int http_status, absl::string_view reason);
  void DialNext();
  void ResolveNextFamily();
  void OnResolved(const dns::Response& response);
  void OnServerReady();
  void Pump();
  bool InspectRequests(absl::string_view input, std::string* out);
  bool InspectUpgradeAnswer(absl::string_view input, std::string* out);
  void SetTimer(absl::Duration delay, std::function<void()> then);
  void End();

  const RelayContext context_;
  const FilteredPodPtr pod_;
  const Endpoint destination_;  // Where the pod has connected.
  const std::function<void()> on_end_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  Phase phase_ = Phase::kReadingSite;
  std::unique_ptr<WatchedSocket> client_;
  std::unique_ptr<WatchedSocket> server_;
  Executor::TimerId timer_ = 0;
  bool ended_in_order_ = false;

  std::optional<bool> is_tls_;
  std::string site_;
  RequestFilter requests_;
  std::string upgrade_answer_;
  int lookups_ = 0;  // One for each IP family.
  std::deque<Ip> candidates_;
  std::optional<Ip> target_;
  BytePump upload_;
  BytePump download_;
};

}  // namespace skiff::network::egress
