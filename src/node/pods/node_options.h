// The configuration of a kubelet, and the state from which a simulated one resumes.
//
// Threads: any; plain values.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/missing_feature.h"
#include "network/pod_network.h"
#include "node/config/device_config.h"
#include "node/config/pressure.h"
#include "node/pods/pod_plan.h"
#include "runtime/runtime.h"

namespace skiff::blobs {
class NodeCache;
}

namespace skiff::runtime {
class ImagePuller;
}

namespace skiff::node {

class HostPaths;
class LimitationLog;
class PodRules;

// What a node knows and its pods' objects do not say: so that another one may go on in its place.
struct NodeMemory {
  absl::Duration until_lease;  // Before it is to say again that it lives.
  struct OfPod {
    PodMemory memory;
    std::map<std::string, int> seen_ends;
  };
  std::map<std::string, OfPod> pods;  // By uid.
  std::set<std::string> pressures;
  bool full = false;
};

struct NodeOptions {
  std::string name;
  std::string state_dir;
  std::string host_ip = "127.0.0.1";
  std::string secondary_host_ip;  // Of the other IP family, on a dual-stack node.
  int kubelet_port = 0;           // Of the kubelet's HTTPS server at `host_ip`; 0 if there is none.
  std::string cgroup;  // Holds the cgroups of the node's pods; empty if they are simulated.
  std::shared_ptr<HostPaths> host_paths;  // Null if the node's pods are simulated.
  std::string pod_cidr;  // One subnet, or one of each IP family with a comma, the primary first.
  int64_t cpu_millis = 0;
  int64_t memory_bytes = 0;
  int64_t disk_bytes = 0;
  int64_t max_pods = 110;
  // One of very many simulated nodes: renews its Lease less often and records only warnings.
  bool lightweight = false;
  std::shared_ptr<const PodRules> pod_rules;          // For simulated pods; optional.
  std::map<std::string, runtime::Runtime*> runtimes;  // By the handler of a RuntimeClass.
  std::string default_runtime = "linux";
  // By the runtime whose pods have addresses of their own.
  std::map<std::string, network::PodNetwork*> networks;
  // By the runtime whose containers need their images pulled.
  std::map<std::string, runtime::ImagePuller*> image_pullers;
  // Whom pods with dnsPolicy ClusterFirst ask; empty: the kube-dns Service, or without it whom
  // the node asks.
  std::vector<std::string> cluster_dns;
  std::string cluster_domain = "cluster.local";
  int64_t log_max_bytes = 10 << 20;  // A container's log that is larger is rotated,
  int log_max_files = 5;             // and that many files of it are kept.
  // Goes on from there, without a word to the API: nothing has changed.
  std::optional<NodeMemory> memory;
  // Added to the Node object's own.
  std::map<std::string, std::string> labels;
  std::map<std::string, std::string> annotations;
  DeviceConfig devices;         // No other node on the machine may have the same units.
  bool shares_machine = false;  // With other nodes: it then reports the usage of its pods alone.
  std::vector<EvictionThreshold> eviction_thresholds;
  std::vector<MissingFeature> missing_features;  // Of the runtimes that have shims.
  bool strict = false;                           // Rejects pods that ask for what is missing.
  LimitationLog* limitation_log = nullptr;       // Optional; outlives the node.
  blobs::NodeCache* blob_cache = nullptr;        // Likewise.
};

}  // namespace skiff::node
