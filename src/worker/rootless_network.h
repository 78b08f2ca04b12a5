// The stand-in for the host's network that an ordinary user gets.
//
// A shim without containers keeps a network namespace in the user namespace, and a mount namespace
// with a private /run. Nodes treat the pair as their host, so Services and cluster DNS work as they
// do for root. pasta or slirp4netns carries traffic from there to the real host. The shim outlives
// this process, as pods do; the carrier does not.
//
// Threads: one at a time; calls block on the kernel and on other programs.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "base/unique_fd.h"
#include "runtime/rootless/id_mapping.h"

namespace skiff::worker {

// Returns the paths of the installed carriers, best first. $SKIFF_ROOTLESS_NETWORK selects one, or
// none with "host". An error says why there is none; NetworkCarrierRemedy() has the fix.
absl::StatusOr<std::vector<std::string>> FindNetworkCarriers();
std::string NetworkCarrierRemedy();

class RootlessNetwork {
 public:
  // Returns the network that an earlier process left in `dir`, or null.
  static std::unique_ptr<RootlessNetwork> Adopt(const std::string& dir);
  static absl::StatusOr<std::unique_ptr<RootlessNetwork>> Create(
      const std::string& dir, const runtime::UserNamespace& user);
  // Stops the carrier.
  ~RootlessNetwork();

  // Starts the first carrier that works. An error has what they printed.
  // With `ipv6`, the carrier also takes IPv6 traffic.
  absl::Status Connect(bool ipv6);
  // Runs `work` in the namespaces.
  absl::Status Run(absl::FunctionRef<absl::Status()> work) const;
  // Ends the shim, and with it the namespaces.
  void Remove();

  const std::shared_ptr<const runtime::UserNamespace>& user_namespace() const { return user_; }

 private:
  absl::Status StartCarrier(const std::string& program, bool ipv6);
  void StopCarrier();

  std::string dir_;
  int64_t shim_ = 0;
  std::shared_ptr<const runtime::UserNamespace> user_;
  UniqueFd network_;
  UniqueFd mounts_;
  UniqueFd carrier_;  // The socket of its guard (head/guard.c).
};

}  // namespace skiff::worker
