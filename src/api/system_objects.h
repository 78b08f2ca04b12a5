// Objects that every cluster has, from its first moment and again whenever somebody deletes them.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "api/cluster_network.h"
#include "api/object.h"
#include "api/types.h"
#include "k8s.io/api/flowcontrol/v1/generated.pb.h"
#include "k8s.io/api/scheduling/v1/generated.pb.h"

namespace skiff::api {

// What every cluster has: its namespaces, the service `kubernetes`, the runtime classes, the
// classes and levels below, the default roles. In the order in which it can be made. `api_in_pods`:
// whether pods can reach the API at its service's address. Made once: a program may open many
// clusters. The objects of a network other than the default are made by each call.
using SystemObjectList = std::vector<std::unique_ptr<const google::protobuf::Message>>;
std::shared_ptr<const SystemObjectList> SystemObjects(bool api_in_pods,
                                                      const ClusterNetwork& network);

// Where pods find the API: the port of the service `kubernetes`.
inline constexpr uint16_t kApiServicePort = 443;

// The Service whose ClusterIP is the address of cluster DNS. It has no selector and no endpoints:
// each node serves that address itself.
inline constexpr char kDnsServiceNamespace[] = "kube-system";
inline constexpr char kDnsServiceName[] = "kube-dns";
// Returns `object` as a Service if it is that Service, and null otherwise.
corev1::Service* AsDnsService(google::protobuf::Message* object);

// The account that pods of that namespace run as, unless they say otherwise.
inline constexpr char kDefaultAccountName[] = "default";
corev1::ServiceAccount DefaultAccount(const std::string& name_space);

// The ConfigMap by which pods of that namespace know the API: its authority's certificate.
inline constexpr char kAuthorityMapName[] = "kube-root-ca.crt";
corev1::ConfigMap AuthorityMap(const std::string& name_space, const std::string& authority_pem);

// system-node-critical and system-cluster-critical.
std::vector<schedulingv1::PriorityClass> SystemPriorityClasses();

// `exempt` and `catch-all`, whom every request falls to that no other schema or level is for.
std::vector<flowcontrolv1::FlowSchema> MandatoryFlowSchemas();
std::vector<flowcontrolv1::PriorityLevelConfiguration> MandatoryPriorityLevels();

}  // namespace skiff::api
