// Who may not run on a node that it was bound to.
#include "node/pods/pod_refusal.h"

#include <catch2/catch.hpp>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "tests/api/from_json.h"

namespace skiff::node {
namespace {

corev1::Pod WithPort(int host_port, const std::string& ip = "",
                     const std::string& protocol = "TCP") {
  corev1::Pod pod;
  corev1::ContainerPort* port = pod.mutable_spec()->add_containers()->add_ports();
  port->set_host_port(host_port);
  port->set_host_ip(ip);
  port->set_protocol(protocol);
  return pod;
}

TEST_CASE("AHostPortIsForOnePodOfANode") {
  const corev1::Pod first = WithPort(80, "10.0.0.1");
  const auto refused = [&](const corev1::Pod& pod) {
    return RefusalBeside(pod, {&first}).has_value();
  };
  CHECK(refused(WithPort(80, "10.0.0.1")));
  CHECK(refused(WithPort(80)));
  CHECK(refused(WithPort(80, "0.0.0.0")));
  CHECK_FALSE(refused(WithPort(80, "10.0.0.2")));
  CHECK_FALSE(refused(WithPort(80, "", "UDP")));
  CHECK_FALSE(refused(WithPort(81)));
  CHECK_FALSE(refused(WithPort(0)));
  CHECK_FALSE(RefusalBeside(first, {}).has_value());
  CHECK(RefusalBeside(first, {&first})->reason == "NodePorts");
}

const char kNode[] = R"({"metadata":{"name":"n1","labels":{"disk":"ssd"}},
    "spec":{"taints":[{"key":"soft","effect":"NoSchedule"}]},
    "status":{"allocatable":{"cpu":"2","memory":"1Gi","pods":"3","ephemeral-storage":"1Gi"}}})";

std::string Refused(const std::string& spec, const std::string& node = kNode) {
  const auto taken = api::FromJson<corev1::Pod>(R"({"spec":{"containers":[
      {"name":"a","resources":{"requests":{"cpu":"1500m"}},"ports":[{"hostPort":80}]}]}})");
  const auto pod = api::FromJson<corev1::Pod>(R"({"spec":{)" + spec + "}}");
  const auto refusal = RefusalBy(api::FromJson<corev1::Node>(node), pod, {&taken});
  return refusal ? absl::StrCat(refusal->reason, ": ", refusal->message) : "";
}

std::string Wants(const std::string& requests) {
  return R"("containers":[{"name":"a","resources":{"requests":{)" + requests + "}}}]";
}

TEST_CASE("ANodeRefusesWhatItHasNot") {
  CHECK(Refused(Wants(R"("cpu":"500m","memory":"1Gi")")).empty());
  CHECK(Refused(Wants(R"("cpu":"501m")")) ==
        "OutOfcpu: Node didn't have enough resource: cpu, requested: 501, used: 1500, capacity: "
        "2000");
  CHECK(Refused(R"("overhead":{"cpu":"1m"},)" + Wants(R"("cpu":"500m")")) ==
        "OutOfcpu: Node didn't have enough resource: cpu, requested: 501, used: 1500, capacity: "
        "2000");
  CHECK(absl::StartsWith(Refused(Wants(R"("memory":"2Gi")")), "OutOfmemory: "));
  CHECK(absl::StartsWith(Refused(Wants(R"("hugepages-2Mi":"2Mi")")), "OutOfhugepages-2Mi: "));
  // Not of nodes, but of the cluster.
  CHECK(Refused(Wants(R"("example.com/licence":"1")")).empty());
  CHECK(absl::StartsWith(Refused(Wants(""), R"({"status":{"allocatable":{"pods":"1"}}})"),
                         "OutOfpods: "));
}

TEST_CASE("ANodeRefusesWhoDoesNotMeanIt") {
  CHECK(Refused(R"("nodeSelector":{"disk":"ssd"})").empty());
  CHECK(Refused(R"("nodeSelector":{"disk":"tape"})") ==
        "NodeAffinity: Predicate NodeAffinity failed: node(s) didn't match Pod's node "
        "affinity/selector");
  CHECK(absl::StartsWith(Refused(R"("containers":[{"name":"a","ports":[{"hostPort":80}]}])"),
                         "NodePorts: "));
  const std::string sick = R"({"spec":{"taints":[{"key":"sick","effect":"NoExecute"}]},
                               "status":{"allocatable":{"pods":"3"}}})";
  CHECK(Refused("", sick) ==
        "TaintToleration: Predicate TaintToleration failed: node(s) had taints that the pod didn't "
        "tolerate");
  CHECK(Refused(R"("tolerations":[{"operator":"Exists"}])", sick).empty());
}

TEST_CASE("PodsOfOtherSystemsAreForOtherNodes") {
  const auto reason = [](const char* pod) {
    const auto refusal = RefusalOf(api::FromJson<corev1::Pod>(pod));
    return refusal ? refusal->reason : "";
  };
  CHECK(reason(R"({"spec":{"os":{"name":"windows"}}})") == "PodOSNotSupported");
  CHECK(reason(R"({"metadata":{"labels":{"kubernetes.io/os":"windows"}}})") ==
        "PodOSSelectorNodeLabelDoesNotMatch");
  CHECK(reason(R"({"metadata":{"labels":{"kubernetes.io/os":"linux"}},
                   "spec":{"os":{"name":"linux"}}})") == "");
}

}  // namespace
}  // namespace skiff::node
