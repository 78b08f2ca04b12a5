#include "network/dns/cluster_dns.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "client/informer.h"
#include "k8s.io/api/core/v1/generated.pb.h"
#include "k8s.io/api/discovery/v1/generated.pb.h"
#include "network/dns/forwarder.h"
#include "network/dns/listener.h"
#include "network/dns/peer_zone.h"
#include "network/dns/resolver.h"
#include "network/dns/service_records.h"

namespace skiff::network::dns {
namespace {

// How long queries wait in the kernel's socket buffers for the informers to sync.
constexpr absl::Duration kLongestSyncWait = absl::Seconds(2);

}  // namespace

class ClusterDns::Server {
 public:
  Server(const std::string& domain, Upstreams upstreams, client::Client* client, UvExecutor* loop,
         const Logger& logger)
      : loop_(loop),
        zone_(domain),
        records_(domain, &zone_),
        forwarder_(std::move(upstreams), loop, logger),
        peers_(domain, client, loop),
        resolver_(&zone_, &forwarder_, &loop->rng(), &peers_),
        services_(client, loop, api::ResourceOf<corev1::Service>()),
        slices_(client, loop, api::ResourceOf<discoveryv1::EndpointSlice>()) {
    services_.AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      if (before == nullptr && now == nullptr) return OnSynced();
      records_.UpdateService(before, now);
    });
    slices_.AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      if (before == nullptr && now == nullptr) return OnSynced();
      records_.UpdateSlice(before, now);
    });
    sync_timer_ = loop_->PostAfter(kLongestSyncWait, [this] { StartListeners(); });
    services_.Start();
    slices_.Start();
  }
  ~Server() { loop_->Cancel(sync_timer_); }

  absl::Status Serve(UniqueFd udp, UniqueFd tcp) {
    SKIFF_ASSIGN_OR_RETURN(std::unique_ptr<Listener> listener,
                           Listener::Open(std::move(udp), std::move(tcp), &resolver_, loop_));
    if (listening_) listener->Start();
    listeners_.push_back(std::move(listener));
    return absl::OkStatus();
  }

 private:
  void OnSynced() {
    if (!services_.synced() || !slices_.synced()) return;
    resolver_.MarkSynced();
    loop_->Cancel(sync_timer_);
    StartListeners();
  }

  void StartListeners() {
    if (std::exchange(listening_, true)) return;
    for (const auto& listener : listeners_) listener->Start();
  }

  UvExecutor* const loop_;
  Zone zone_;
  ServiceRecords records_;
  Forwarder forwarder_;
  PeerZone peers_;
  Resolver resolver_;
  client::Informer services_;
  client::Informer slices_;
  std::vector<std::unique_ptr<Listener>> listeners_;
  Executor::TimerId sync_timer_ = 0;
  bool listening_ = false;
};

ClusterDns::ClusterDns(ClusterDnsOptions options, client::Client* client, UvExecutor* loop,
                       Logger logger)
    : options_(std::move(options)), client_(client), loop_(loop), logger_(std::move(logger)) {}

ClusterDns::~ClusterDns() = default;

absl::Status ClusterDns::Serve(UniqueFd bound_udp, UniqueFd bound_tcp) {
  if (server_ == nullptr) {
    if (WireName("hostmaster." + options_.domain).empty() || options_.domain.empty()) {
      return absl::InvalidArgumentError(
          absl::StrCat("start cluster DNS: \"", options_.domain, "\" is not a valid domain"));
    }
    SKIFF_ASSIGN_OR_RETURN(Upstreams upstreams,
                           Upstreams::Make(options_.resolv_conf, options_.upstreams));
    server_ =
        std::make_unique<Server>(options_.domain, std::move(upstreams), client_, loop_, logger_);
  }
  return server_->Serve(std::move(bound_udp), std::move(bound_tcp));
}

void ClusterDns::Stop() { server_.reset(); }

}  // namespace skiff::network::dns
