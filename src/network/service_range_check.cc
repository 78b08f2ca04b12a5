#include "network/service_range_check.h"

#include <set>
#include <utility>

namespace skiff::network {

ServiceRangeCheck::ServiceRangeCheck(const NodeNamespace* node, client::Client* client,
                                     Executor* loop, Logger logger)
    : node_(node),
      loop_(loop),
      logger_(std::move(logger)),
      nodes_(client, loop, api::ResourceOf<corev1::Node>()) {
  if (node->service_range_sharers().empty()) return;
  nodes_.AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
    if (before != nullptr || now != nullptr || timer_ != 0) return;
    timer_ = loop_->PostAfter(absl::ZeroDuration(), [this] { Check(); });
  });
  nodes_.Start();
}

void ServiceRangeCheck::Check() {
  std::set<Ip> foreign = node_->service_range_sharers();
  for (const auto& [key, node] : nodes_.objects()) {
    for (const std::string& text : node->As<corev1::Node>().spec().pod_cidrs()) {
      if (const auto pods = IpPrefix::Parse(text); pods.ok()) foreign.erase(HostAddress(*pods));
    }
    const auto pods = IpPrefix::Parse(node->As<corev1::Node>().spec().pod_cidr());
    if (pods.ok()) foreign.erase(HostAddress(*pods));
  }
  nodes_.Stop();
  if (foreign.empty()) return;
  logger_.Warning(
      "another cluster on this machine also uses the Service range %s; programs outside pods reach "
      "the ClusterIPs of the cluster that started first",
      node_->LayoutOf(foreign.begin()->family())->services.ToString());
}

}  // namespace skiff::network
