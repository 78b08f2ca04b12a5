// What the scheduler needs of a pod, taken out of its object once: requests as integers, and the
// constraints that decide where it may run.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/container/btree_map.h"
#include "api/object.h"
#include "api/pod_resources.h"

namespace skiff::scheduler {

// Resource amounts by name: "cpu" in thousandths, everything else in units (bytes, pieces).
using Amounts = absl::btree_map<std::string, int64_t>;

struct HostPort {
  std::string protocol;
  int32_t port = 0;
  std::string ip;  // "0.0.0.0" where the pod names none.
  bool Conflicts(const HostPort& other) const;
  auto operator<=>(const HostPort& other) const = default;
};

// Whether a pod goes to the emptiest or to the fullest node that fits.
enum class Strategy { kSpread, kBinPack };

struct PodInfo {
  std::string key;  // "namespace/name"
  std::string uid;
  Amounts requests;
  std::vector<HostPort> host_ports;
  int32_t priority = 0;
  std::string controller;  // The uid of the one whose pods are to be apart; empty: none.
  bool evicted = false;    // It ends, or soon will, to make room for a more important one.
  Strategy strategy = Strategy::kSpread;
  // As it is now. Whoever keeps the info keeps the pod.
  const corev1::Pod* pod = nullptr;
};

// Requests: what its node must have for it (api::PodRequests), plus overhead. `pod` outlives it.
PodInfo MakePodInfo(const corev1::Pod& pod);

Amounts ToAmounts(const api::ResourceAmounts& amounts);

}  // namespace skiff::scheduler
