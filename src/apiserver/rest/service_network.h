// Which addresses services may have.
//
// Threads: any.
#pragma once

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "api/types.h"
#include "api/validation/addresses.h"
#include "base/rng.h"
#include "store/store.h"

namespace skiff::apiserver {

// Those of the ServiceCIDRs, unless they are to go; before there are any, the one that every
// cluster has. `initial` is the cluster's service_cidr; ranges of a family that it lacks are left
// out.
std::vector<api::IpNetwork> ServiceNetworks(const store::Snapshot& snapshot,
                                            const std::string& initial);

// Whether it is the address of a host in one of them.
bool IsServiceAddress(const store::Snapshot& snapshot, const std::string& initial,
                      const api::IpAddress& address);

// Returns the Service's well-formed ClusterIPs in canonical form.
std::vector<std::string> ClusterIpsOf(const corev1::ServiceSpec& spec);

// Whether an IPAddress keeps it for something that is no service.
bool IsReserved(const store::Snapshot& snapshot, const std::string& ip);

// An address of the network that is neither taken nor reserved; empty if there is none. The
// lowest are given last: people choose from them.
std::string DrawAddress(const store::Snapshot& snapshot, const api::IpNetwork& network,
                        absl::FunctionRef<bool(const std::string& ip)> is_taken, Rng* rng);

}  // namespace skiff::apiserver
