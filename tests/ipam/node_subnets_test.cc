// Which pod subnets the node IPAM controller leases, and which peers the overlay derives from them.
#include <catch2/catch.hpp>

#include "api/node_network.h"
#include "controllers/node/node_ipam.h"
#include "network/vxlan/peers.h"

namespace skiff {
namespace {

using Strings = std::vector<std::string>;

struct NodeFacts {
  std::string name;
  std::string cidr;
  std::string preferred;
  std::string underlay;
  bool labelled = true;
};

std::vector<api::ObjectPtr> Nodes(const std::vector<NodeFacts>& all) {
  std::vector<api::ObjectPtr> nodes;
  for (const NodeFacts& facts : all) {
    auto node = std::make_unique<corev1::Node>();
    metav1::ObjectMeta* meta = node->mutable_metadata();
    meta->set_name(facts.name);
    if (facts.labelled) (*meta->mutable_labels())[api::kPodNetworkLabel] = "vxlan";
    (*meta->mutable_annotations())[api::kPreferredPodCidrAnnotation] = facts.preferred;
    (*meta->mutable_annotations())[api::kUnderlayAddressAnnotation] = facts.underlay;
    node->mutable_spec()->set_pod_cidr(facts.cidr);
    nodes.push_back(api::Object::Make(std::move(node)));
  }
  return nodes;
}

Strings Leases(const controllers::Plan& plan) {
  Strings leases;
  for (const client::Write& write : plan.writes) {
    if (const auto* node = dynamic_cast<const corev1::Node*>(write.object.get())) {
      leases.push_back(node->metadata().name() + " " + node->spec().pod_cidr());
    }
  }
  return leases;
}

api::ObjectPtr RecordOf(controllers::Plan plan) {
  return api::Object::Make(std::move(plan.writes.back().object));
}

TEST_CASE("TheFirstNodeChoosesTheRangeAndLaterNodesShareIt") {
  auto first = controllers::PlanPodCidrs(nullptr, Nodes({{"a", "", "10.150.0.0/24"}}), "");
  CHECK(Leases(first) == Strings{"a 10.150.0.0/24"});
  CHECK(first.writes.back().verb == client::Write::Verb::kCreate);
  const auto later = controllers::PlanPodCidrs(
      RecordOf(std::move(first)),
      Nodes({{"a", "10.150.0.0/24"}, {"b", "", "10.177.0.0/24"}, {"c", "", "10.150.0.0/24"}}), "");
  CHECK(Leases(later) == Strings{"b 10.150.1.0/24", "c 10.150.2.0/24"});
  CHECK(later.writes.back().verb == client::Write::Verb::kUpdate);
}

TEST_CASE("TheOptionAndExistingSubnetsDecideTheRange") {
  const auto nodes = Nodes({{"new", "", "10.150.0.0/24"}, {"old", "10.120.0.0/24"}});
  CHECK(Leases(controllers::PlanPodCidrs(nullptr, nodes, "")) == Strings{"new 10.120.1.0/24"});
  CHECK(Leases(controllers::PlanPodCidrs(nullptr, nodes, "172.20.0.0/20")) ==
        Strings{"new 172.20.0.0/24"});
}

TEST_CASE("NodesWithoutTheLabelGetNoSubnetButKeepTheirs") {
  const auto nodes = Nodes({{.name = "plain", .labelled = false},
                            {.name = "simulated", .cidr = "10.244.0.0/24", .labelled = false},
                            {"real"}});
  CHECK(Leases(controllers::PlanPodCidrs(nullptr, nodes, "")) == Strings{"real 10.244.1.0/24"});
}

TEST_CASE("AFullRangeIsAnEventUntilANodeIsDeleted") {
  auto full = controllers::PlanPodCidrs(nullptr, Nodes({{"a"}, {"b"}, {"c"}}), "10.8.0.0/23");
  CHECK(Leases(full) == Strings{"a 10.8.0.0/24", "b 10.8.1.0/24"});
  REQUIRE(full.events.size() == 1);
  CHECK(full.events[0].reason == "CIDRNotAvailable");
  const auto freed = Nodes({{"b", "10.8.1.0/24"}, {"c"}});
  const api::ObjectPtr record = RecordOf(std::move(full));
  CHECK(Leases(controllers::PlanPodCidrs(record, freed, "")) == Strings{"c 10.8.0.0/24"});
}

TEST_CASE("PeersAreReachedByTheirUnderlayOrTheirRouter") {
  network::NodeLayout own{.node_name = "own", .pods = *Subnet::Parse("10.8.0.0/24")};
  own.underlay = *Ip::Parse("192.0.2.1");
  const auto nodes = Nodes({{"own", "10.8.0.0/24"},
                            {"here", "10.8.1.0/24", "", "192.0.2.1"},
                            {"there", "10.8.2.0/24", "", "192.0.2.2"},
                            {"stopped", "10.8.3.0/24", "", "192.0.2.1"},
                            {"twin", "10.8.0.0/24", "", "192.0.2.3"},
                            {"waiting"}});
  const std::set<Ip> addresses = {own.underlay, *Ip::Parse("10.8.1.1")};
  const network::OverlayPlan plan = network::PlanOverlay(nodes, own, addresses);
  Strings peers;
  for (const auto& [pods, peer] : plan.peers) {
    peers.push_back(peer.name + " " + peer.endpoint.ToString());
  }
  CHECK(peers == Strings{"here 10.8.1.0", "there 192.0.2.2"});
  REQUIRE(plan.problems.size() == 1);
  CHECK_THAT(*plan.problems.begin(), Catch::Contains("twin shares its pod subnet"));
  own.underlay = Ip();
  CHECK(network::PlanOverlay(nodes, own, addresses).problems.size() == 2);
}

}  // namespace
}  // namespace skiff
