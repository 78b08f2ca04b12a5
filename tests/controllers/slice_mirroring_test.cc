// Slices of Endpoints that people wrote.
#include "controllers/slice_mirroring.h"

#include "tests/controllers/services.h"
#include "tests/controllers/world.h"

namespace skiff::controllers {
namespace {

using discoveryv1::EndpointSlice;
using Words = std::vector<std::string>;

std::unique_ptr<corev1::Endpoints> Written(const Words& ips) {
  auto out = std::make_unique<corev1::Endpoints>();
  out->mutable_metadata()->set_name("web");
  out->mutable_metadata()->set_namespace_("default");
  corev1::EndpointSubset* subset = out->add_subsets();
  for (const std::string& ip : ips) subset->add_addresses()->set_ip(ip);
  corev1::EndpointPort* port = subset->add_ports();
  port->set_name("http");
  port->set_port(8080);
  port->set_protocol("TCP");
  return out;
}

std::unique_ptr<corev1::Service> WithoutSelector() {
  auto out = WebService();
  out->mutable_spec()->clear_selector();
  return out;
}

Words MirrorsOf(const World& world) {
  Words out;
  for (const api::ObjectPtr& slice : world.All<EndpointSlice>()) {
    const auto& labels = slice->meta().labels();
    const auto manager = labels.find("endpointslice.kubernetes.io/managed-by");
    if (manager != labels.end() && manager->second == kMirrorController) {
      out.push_back(SliceWords(slice->As<EndpointSlice>()));
    }
  }
  std::sort(out.begin(), out.end());  // The slices have random names.
  return out;
}

TEST_CASE("EndpointsOfAServiceWithoutASelectorAreMirrored") {
  World world;
  const api::ObjectPtr endpoints = world.Create(Written({"10.0.0.1", "fd00::1"}));
  world.Settle();
  CHECK(MirrorsOf(world).empty());
  world.Create(WithoutSelector());
  world.Settle();
  const Words both = {"IPv4 http:8080 = 10.0.0.1 ready", "IPv6 http:8080 = fd00::1 ready"};
  CHECK(MirrorsOf(world) == both);
  const auto edit = [&world](const auto& change) {
    auto now = world.Get<corev1::Endpoints>("web")->CopyAs<corev1::Endpoints>();
    change(now.get());
    world.Update(std::move(now));
    world.Settle();
  };
  SECTION("AsTheyChange") {
    edit([](corev1::Endpoints* now) {
      *now->mutable_subsets() = Written({"10.0.0.2"})->subsets();
      (*now->mutable_metadata()->mutable_annotations())["note"] = "x";
    });
    CHECK(MirrorsOf(world) == Words{"IPv4 http:8080 = 10.0.0.2 ready"});
    for (const api::ObjectPtr& slice : world.All<EndpointSlice>()) {
      if (slice->meta().name() != "kubernetes")
        CHECK(slice->meta().annotations().at("note") == "x");
    }
  }
  SECTION("UnlessTheyAskForNone") {
    edit([](corev1::Endpoints* now) {
      auto& labels = *now->mutable_metadata()->mutable_labels();
      labels["endpointslice.kubernetes.io/skip-mirror"] = "true";
    });
    CHECK(MirrorsOf(world).empty());
  }
  SECTION("AsLongAsTheyAreThere") {
    world.Delete(*endpoints);
    world.Settle();
    CHECK(MirrorsOf(world).empty());
  }
  SECTION("UntilTheServiceSelectsPods") {
    auto service = world.Get<corev1::Service>("web")->CopyAs<corev1::Service>();
    (*service->mutable_spec()->mutable_selector())["app"] = "web";
    world.Update(std::move(service));
    world.Settle();
    CHECK(MirrorsOf(world).empty());
  }
}

TEST_CASE("AThousandAddressesOfASubsetAreMirrored") {
  Words ips;
  for (int i = 0; i < 1003; ++i) ips.push_back(absl::StrCat("10.0.", i / 100, ".", i % 100));
  const Plan plan = ReconcileMirror(
      {Stored(Written(ips), "uid-of-endpoints"), Stored(WithoutSelector(), "uid-of-web"), {}});
  REQUIRE(plan.writes.size() == 1);
  CHECK(static_cast<const EndpointSlice&>(*plan.writes[0].object).endpoints_size() == 1000);
  REQUIRE(plan.events.size() == 1);
  CHECK(plan.events[0].message ==
        "A max of 1000 addresses can be mirrored to EndpointSlices per Endpoints subset. 3 "
        "addresses were skipped");
}

}  // namespace
}  // namespace skiff::controllers
