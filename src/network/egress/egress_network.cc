#include "network/egress/egress_network.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/notification.h"
#include "base/run_on_loop.h"
#include "base/status.h"
#include "network/egress/enforcer.h"

namespace skiff::network::egress {

absl::StatusOr<std::string> DescribePublicAddresses() {
  constexpr size_t kLongestText = 16 << 10;
  SKIFF_ASSIGN_OR_RETURN(const std::set<Ip> addresses, PublicAddressesOfMachine());
  std::string text;
  for (const Ip& address : addresses) {
    if (text.size() > kLongestText) break;
    absl::StrAppend(&text, text.empty() ? "" : ",", address.ToString());
  }
  return text;
}

EgressNetwork::EgressNetwork(PodLinks* links, UvExecutor* loop) : links_(links), loop_(loop) {}

// The tasks that were posted before run first.
EgressNetwork::~EgressNetwork() {
  RunOnLoop(loop_, [this] { enforcer_.reset(); });
}

absl::StatusOr<std::unique_ptr<EgressNetwork>> EgressNetwork::Open(NodeNetwork* network,
                                                                   std::string cluster_domain,
                                                                   client::Client* client,
                                                                   UvExecutor* loop,
                                                                   Logger logger) {
  std::unique_ptr<EgressNetwork> out(new EgressNetwork(network->pods(), loop));
  absl::StatusOr<bool> restored = absl::UnavailableError("the network's event loop has stopped");
  RunOnLoop(loop, [&] {
    out->enforcer_ = std::make_unique<Enforcer>(
        EgressContext{&network->node(), network->netfilter(), client, loop, std::move(logger),
                      std::move(cluster_domain)},
        network->pods());
    restored = out->enforcer_->Restore();
  });
  if (!restored.ok()) return Annotate(restored.status(), "restore the egress rules of pods");
  out->in_use_ = *restored;
  network->AddGate(std::bind_front(&EgressNetwork::AwaitRules, out.get()));
  return out;
}

void EgressNetwork::OnPod(const api::ObjectPtr& before, const api::ObjectPtr& now) {
  if (now != nullptr && api::HasEgressRules(now->meta())) in_use_ = true;
  if (!in_use_) return;
  loop_->Post([this, before, now] {
    if (before != nullptr && (now == nullptr || now->meta().uid() != before->meta().uid())) {
      enforcer_->OnPodGone(before->meta().uid());
    }
    if (now != nullptr) enforcer_->OnPod(now);
  });
}

absl::Status EgressNetwork::AwaitRules(const std::string& pod_uid, uint32_t number) {
  if (!in_use_) return absl::OkStatus();
  absl::Status result = absl::UnavailableError("the node's network has stopped");
  Notification done;
  // The wait ends when the callback is destroyed, whether it has run or not.
  std::shared_ptr<void> signal(nullptr, [&done](void*) { done.Notify(); });
  loop_->Post([&, signal = std::move(signal)] {
    enforcer_->Admit(pod_uid, number,
                     [&result, signal](absl::Status status) { result = std::move(status); });
  });
  done.WaitForNotification();
  return result;
}

absl::Status EgressNetwork::Detach(const std::string& pod_uid) {
  SKIFF_RETURN_IF_ERROR(links_->Detach(pod_uid));
  if (in_use_) loop_->Post([this, pod_uid] { enforcer_->Release(pod_uid); });
  return absl::OkStatus();
}

absl::Status EgressNetwork::Retain(const std::set<std::string>& pod_uids) {
  SKIFF_RETURN_IF_ERROR(links_->Retain(pod_uids));
  if (in_use_) loop_->Post([this, pod_uids] { enforcer_->Retain(pod_uids); });
  return absl::OkStatus();
}

}  // namespace skiff::network::egress
