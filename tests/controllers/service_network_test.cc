// Who has which address, and networks that wait for those who have one of theirs.
#include "controllers/service_network.h"

#include "k8s.io/api/networking/v1/generated.pb.h"
#include "tests/controllers/world.h"

namespace skiff::controllers {
namespace {

using networkingv1::IPAddress;
using networkingv1::ServiceCIDR;

std::unique_ptr<corev1::Service> ServiceAt(const std::string& ip) {
  auto service = std::make_unique<corev1::Service>();
  service->mutable_metadata()->set_name("web");
  service->mutable_metadata()->set_namespace_("default");
  service->mutable_spec()->set_cluster_ip(ip);
  service->mutable_spec()->add_ports()->set_port(80);
  return service;
}

std::unique_ptr<ServiceCIDR> Network(const std::string& name, const std::string& cidr) {
  auto out = std::make_unique<ServiceCIDR>();
  out->mutable_metadata()->set_name(name);
  out->mutable_spec()->add_cidrs(cidr);
  return out;
}

std::string ReadyOf(const World& world, const std::string& name) {
  const api::ObjectPtr cidr = world.Get<ServiceCIDR>(name, "");
  if (cidr == nullptr) return "gone";
  const auto& status = cidr->As<ServiceCIDR>().status();
  return status.conditions_size() == 1 ? status.conditions(0).status() : "unknown";
}

TEST_CASE("AnAddressComesAndGoesWithItsService") {
  World world;
  world.Settle();
  CHECK(world.Get<IPAddress>("10.96.0.1", "") != nullptr);  // The API's.
  const api::ObjectPtr service = world.Create(ServiceAt("10.96.3.4"));
  world.Settle();
  const api::ObjectPtr address = world.Get<IPAddress>("10.96.3.4", "");
  REQUIRE(address != nullptr);
  CHECK(address->As<IPAddress>().spec().parent_ref().name() == "web");
  // Whoever takes it away has taken nothing from the service.
  world.Delete(*address);
  world.Settle();
  CHECK(world.Get<IPAddress>("10.96.3.4", "") != nullptr);
  world.Delete(*service);
  world.Settle();
  CHECK(world.Get<IPAddress>("10.96.3.4", "") == nullptr);
}

TEST_CASE("KubeDnsComesBackAtItsLastAddress") {
  World world(7, {"system-objects-controller"});
  world.Settle();
  const auto dns = [&world] {
    api::ObjectPtr service = world.Get<corev1::Service>("kube-dns", "kube-system");
    REQUIRE(service != nullptr);
    return service;
  };
  const auto address = [&dns] { return dns()->As<corev1::Service>().spec().cluster_ip(); };
  world.Delete(*dns());
  world.Create(ServiceAt("10.96.0.10"));
  world.Restart();
  world.Settle();
  const std::string other = address();
  CHECK(other != "10.96.0.10");

  world.Delete(*world.Get<corev1::Service>("web"));
  world.Delete(*dns());
  world.Settle();
  CHECK(address() == other);
}

TEST_CASE("ANetworkWaitsForThoseWhoHaveAnAddressOfIt") {
  World world;
  world.Settle();
  CHECK(ReadyOf(world, "kubernetes") == "True");
  const api::ObjectPtr more = world.Create(Network("more", "172.30.0.0/24"));
  const api::ObjectPtr service = world.Create(ServiceAt("172.30.0.9"));
  world.Settle();
  CHECK(ReadyOf(world, "more") == "True");
  world.Delete(*more);
  world.Pass(absl::Minutes(1));
  CHECK(ReadyOf(world, "more") == "False");
  SECTION("AndGoesWithTheLast") { world.Delete(*service); }
  SECTION("AndGoesWhenAnotherHasThem") { world.Create(Network("wide", "172.30.0.0/16")); }
  world.Pass(absl::Minutes(1));
  CHECK(ReadyOf(world, "more") == "gone");
}

}  // namespace
}  // namespace skiff::controllers
