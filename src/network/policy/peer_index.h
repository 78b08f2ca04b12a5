// Resolves the peers of NetworkPolicy rules to addresses. Cluster DNS and the Ingress proxy run in
// the Skiff process; they match selectors as though they were pods.
//
// Threads: one at a time; pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "api/object.h"
#include "network/policy/parsed_policy.h"
#include "network/policy/policy_scope.h"

namespace skiff::network {

// The addresses are those of one IP family.
struct PolicyInputs {
  std::vector<const ParsedPolicy*> policies;
  std::vector<api::ObjectPtr> pods;  // Of the whole cluster.
  std::vector<api::ObjectPtr> namespaces;
  std::vector<Interval> pod_subnets;  // Of every node.
  // The addresses of this node's pods by UID. They are known before the pods' status shows them.
  std::map<std::string, PolicyKey> local_addresses;
  bool ingress_proxy = true;  // Whether the nodes run it.
};

struct AddressedPod {
  PolicyKey address = 0;
  const corev1::Pod* pod = nullptr;
};

class PeerIndex {
 public:
  // The arguments outlive the index.
  PeerIndex(const PolicyInputs& inputs, const PolicyScope& node);

  // The pods that have an address in the pod network, in the order of addresses.
  const std::vector<AddressedPod>& pods() const { return pods_; }
  // The peers of an ingress rule, and of an egress rule.
  const Intervals& Sources(const ParsedRule& rule) { return Resolve(rule, /*sources=*/true); }
  const Intervals& Destinations(const ParsedRule& rule) { return Resolve(rule, /*sources=*/false); }
  // The ports of cluster DNS that an egress rule allows.
  Intervals DnsPorts(const ParsedRule& rule) const;
  // Whether one of the rule's selectors matches the pod.
  bool Selects(const ParsedRule& rule, const corev1::Pod& pod) const;

 private:
  const Intervals& Resolve(const ParsedRule& rule, bool sources);

  const PolicyInputs& inputs_;
  const PolicyScope& node_;
  std::vector<AddressedPod> pods_;
  std::map<std::string, std::vector<AddressedPod>> by_namespace_;
  std::map<std::string, const api::LabelSelector::Labels*> namespace_labels_;
  std::map<const ParsedRule*, Intervals> resolved_;
};

}  // namespace skiff::network
