// What pods and Services ask for that a host lacks.
#include "node/status/unmet_requests.h"

#include <catch2/catch.hpp>

#include "tests/api/from_json.h"

namespace skiff::node {
namespace {

template <typename Kind>
std::vector<std::string> UnmetEffects(const std::string& spec,
                                      const std::vector<const char*>& features) {
  std::vector<MissingFeature> missing;
  missing.reserve(features.size());
  for (const char* feature : features) missing.push_back({feature, "cause", "remedy"});
  std::vector<std::string> out;
  for (const UnmetRequest& request :
       UnmetRequestsOf(api::FromJson<Kind>(R"({"spec":)" + spec + "}"), missing)) {
    CHECK(request.Message() == request.effect + ": cause; to fix it: remedy");
    out.push_back(request.effect);
  }
  return out;
}

TEST_CASE("OnlyWhatAPodAsksForAndTheHostLacksIsUnmet") {
  const std::string limited =
      R"({"containers":[{"name":"a","resources":{"limits":{"cpu":"1","memory":"1Mi"}}}]})";
  const auto port = [](int host) {
    return absl::StrCat(R"({"containers":[{"ports":[{"containerPort":80,"hostPort":)", host,
                        "}]}]}");
  };
  const struct {
    std::string spec;
    std::vector<const char*> missing;
    std::vector<std::string> expected;
  } cases[] = {
      {limited, {}, {}},
      {limited, {kPublishedPortsFeature, kMemoryVolumesFeature}, {}},
      {limited, {kMemoryLimitsFeature}, {R"(the memory limit of container "a" is not enforced)"}},
      {R"({"containers":[{"resources":{"requests":{"memory":"1Mi"}}}]})",
       {kMemoryLimitsFeature},
       {}},
      {R"({"resources":{"limits":{"cpu":"1"}},
           "initContainers":[{"name":"i","resources":{"limits":{"cpu":"1"}}}]})",
       {kCpuLimitsFeature},
       {"the CPU limit of the pod is not enforced",
        R"(the CPU limit of container "i" is not enforced)"}},
      {port(0), {kPublishedPortsFeature}, {}},
      {port(80), {kPublishedPortsFeature}, {"host port 80 is not published"}},
      {port(80), {kPublishedPortsFeature, kPodNetworkFeature}, {}},
      {port(81), {kPublishedPortsFeature, kPodNetworkFeature}, {"host port 81 is not published"}},
      {R"({"volumes":[{"name":"d","emptyDir":{}},{"name":"m","emptyDir":{"medium":"Memory"}}]})",
       {kMemoryVolumesFeature},
       {R"(volume "m" is a directory on disk)"}},
      {R"({"containers":[{"name":"p","securityContext":{"privileged":true}}]})",
       {kPrivilegedFeature},
       {R"(container "p" is not privileged on the host)"}},
  };
  for (const auto& one : cases) {
    INFO(one.spec);
    CHECK(UnmetEffects<corev1::Pod>(one.spec, one.missing) == one.expected);
  }
}

TEST_CASE("AServiceNeedsThePodNetworkAndPublishedPortsByItsType") {
  const std::vector<const char*> unpublished = {kPublishedPortsFeature};
  CHECK(UnmetEffects<corev1::Service>(R"({"type":"ClusterIP"})", unpublished).empty());
  for (const char* spec : {R"({"type":"NodePort"})", R"({"type":"LoadBalancer"})"}) {
    CHECK(UnmetEffects<corev1::Service>(spec, unpublished) ==
          std::vector<std::string>{"the Service is not reachable from outside the cluster"});
  }
  CHECK(UnmetEffects<corev1::Service>(R"({"type":"ClusterIP"})", {kPodNetworkFeature}) ==
        std::vector<std::string>{"pods do not reach the Service"});
}

}  // namespace
}  // namespace skiff::node
