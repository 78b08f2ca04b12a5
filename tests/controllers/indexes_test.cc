#include <catch2/catch.hpp>

#include "base/rng.h"
#include "controllers/selection_index.h"
#include "controllers/service_pods.h"
#include "controllers/uid_index.h"
#include "tests/apiserver/rest_fixture.h"
#include "tests/controllers/world.h"

namespace skiff::controllers {
namespace {

TEST_CASE("TheUidIndexFindsWholeUidsOnly") {
  UidIndex index;
  index.Set("ab", "pods|default/one");
  index.Set("abc", "pods|default/two");
  index.Set("ab", "pods|default/three");
  CHECK(index.Find("ab") == "pods|default/three");
  CHECK(index.Find("abc") == "pods|default/two");
  for (const char* other : {"", "a", "ab\n", "ab\npods|default/three"}) {
    CHECK(index.Find(other) == "");
  }
  index.Erase("ab");
  CHECK(index.Find("ab") == "");
  CHECK(index.Find("abc") == "pods|default/two");
}

TEST_CASE("TheBuiltInControllersLeaveConfigMapsAndSecretsPacked") {
  World world;
  world.Create(apiserver::Map("settings"));
  world.Create(apiserver::Named<corev1::Secret>("password"));
  world.Settle();
  world.Restart();
  world.Settle();
  CHECK(world.Get<corev1::ConfigMap>("settings")->is_packed());
  CHECK(world.Get<corev1::Secret>("password")->is_packed());
  CHECK(world.Get<corev1::ConfigMap>("settings")->As<corev1::ConfigMap>().data().at("value") ==
        "1");
}

// Creates, relabels or deletes one of a few pods or Services.
void ChangeAPodOrService(apiserver::SimServer* api, Rng* rng) {
  const std::string name = absl::StrCat("n", rng->Below(6));
  google::protobuf::Map<std::string, std::string> labels;
  for (const char* key : {"app", "tier"}) {
    if (rng->Below(3) != 0) labels[key] = absl::StrCat("v", rng->Below(2));
  }
  const auto change = [&]<typename T>(std::unique_ptr<T> fresh, auto relabel) {
    relabel(fresh.get());
    if (api->Find<T>(name) == nullptr) return api->Create(std::move(fresh));
    return rng->Below(3) == 0 ? api->Delete<T>(name) : api->Edit<T>(name, relabel);
  };
  const auto of_pod = [&](corev1::Pod* pod) {
    *pod->mutable_metadata()->mutable_labels() = labels;
  };
  const auto of_service = [&](corev1::Service* service) {
    *service->mutable_spec()->mutable_selector() = labels;
  };
  const auto changed = rng->Below(2) == 0 ? change(apiserver::MakePod(name), of_pod)
                                          : change(apiserver::MakeService(name), of_service);
  REQUIRE(changed.ok());
}

TEST_CASE("TheSelectionIndexAgreesWithASearchOfTheNamespace") {
  apiserver::SimServer api;
  client::Informer services(api.server.get(), api.loop.get(), api::ResourceOf<corev1::Service>());
  client::Informer pods(api.server.get(), api.loop.get(), api::ResourceOf<corev1::Pod>());
  const auto index = SelectionIndex::Follow(services, pods);
  services.Start();
  pods.Start();
  auto elsewhere = apiserver::MakeService("elsewhere");
  elsewhere->mutable_metadata()->set_namespace_("kube-system");
  (*elsewhere->mutable_spec()->mutable_selector())["app"] = "v0";
  REQUIRE(api.Create(std::move(elsewhere)).ok());
  Rng rng(1);
  size_t matches = 0;
  for (int step = 0; step < 400; ++step) {
    ChangeAPodOrService(&api, &rng);
    if (step < 20) continue;  // The indexes are built from what is there by then.
    std::map<std::string, std::set<std::string>> by_pod;
    for (const auto& [key, service] : services.objects()) {
      std::vector<api::ObjectPtr> selected;
      for (const api::ObjectPtr& pod : pods.In(service->meta().namespace_())) {
        if (!Selects(service->As<corev1::Service>(), *pod)) continue;
        selected.push_back(pod);
        by_pod[client::Informer::KeyOf(*pod)].insert(key);
      }
      matches += selected.size();
      REQUIRE(index->PodsOf(*service) == selected);
    }
    for (const auto& [key, pod] : pods.objects()) REQUIRE(index->ServicesOf(*pod) == by_pod[key]);
  }
  CHECK(matches > 400);
}

}  // namespace
}  // namespace skiff::controllers
