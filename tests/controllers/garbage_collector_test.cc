// Ownership: nothing goes that somebody still wants, or that nobody can speak for.
#include "controllers/garbage_collector.h"

#include <catch2/catch.hpp>

#include "absl/strings/str_cat.h"
#include "tests/controllers/world.h"

namespace skiff::controllers {
namespace {

using Verb = client::Write::Verb;

std::unique_ptr<corev1::ConfigMap> Map(const std::string& name) {
  auto map = std::make_unique<corev1::ConfigMap>();
  map->mutable_metadata()->set_name(name);
  map->mutable_metadata()->set_namespace_("default");
  return map;
}

void OwnedBy(corev1::ConfigMap* map, const std::string& api_version, const std::string& kind,
             const std::string& name, const std::string& uid, bool blocks = true) {
  auto* owner = map->mutable_metadata()->add_owner_references();
  owner->set_api_version(api_version);
  owner->set_kind(kind);
  owner->set_name(name);
  owner->set_uid(uid);
  owner->set_block_owner_deletion(blocks);
}

void OwnedBy(corev1::ConfigMap* map, const api::Object& owner) {
  OwnedBy(map, owner.resource().api_version(), std::string(owner.resource().kind),
          owner.meta().name(), owner.meta().uid());
}

TEST_CASE("WhatAnUnservedKindOwnsStays") {
  World world;
  auto map = Map("kept");
  OwnedBy(map.get(), "example.com/v1", "Widget", "w", "4b0a4a8e-0000-4000-8000-000000000001");
  world.Create(std::move(map));
  world.Pass(absl::Seconds(5));
  CHECK(world.Get<corev1::ConfigMap>("kept") != nullptr);
}

// The owner may have been made just before, and not be in the view yet.
TEST_CASE("WhatHasAnOwnerThatWasNeverSeenIsGivenTime") {
  auto map = Map("early");
  OwnedBy(map.get(), "v1", "ConfigMap", "w", "4b0a4a8e-0000-4000-8000-000000000001");
  const absl::Time made = absl::FromUnixSeconds(1'800'000'000);
  *map->mutable_metadata()->mutable_creation_timestamp() = api::MakeTime(made);
  const api::ObjectPtr object = api::Object::Make(std::move(map));
  const auto none = [](const auto&, const std::string&) { return false; };
  const auto no = [](const std::string&) { return false; };
  const auto yes = [](const std::string&) { return true; };
  const Plan early = ReconcileGarbage({object, {}, none, no, made + absl::Seconds(1)});
  CHECK(early.writes.empty());
  CHECK(early.wake_at == made + absl::Seconds(2));
  CHECK(ReconcileGarbage({object, {}, none, no, made + absl::Seconds(2)}).writes.size() == 1);
  CHECK(ReconcileGarbage({object, {}, none, yes, made}).writes.size() == 1);
}

TEST_CASE("WhatTwoOwnSurvivesTheForegroundDeletionOfOne") {
  World world;
  const api::ObjectPtr first = world.Create(Map("first"));
  const api::ObjectPtr second = world.Create(Map("second"));
  auto shared = Map("shared");
  OwnedBy(shared.get(), *first);
  OwnedBy(shared.get(), *second);
  world.Create(std::move(shared));
  auto own = Map("own");
  OwnedBy(own.get(), *first);
  world.Create(std::move(own));
  world.Delete(*first, "Foreground");
  world.Settle();
  CHECK(world.Get<corev1::ConfigMap>("first") == nullptr);
  CHECK(world.Get<corev1::ConfigMap>("own") == nullptr);
  const api::ObjectPtr left = world.Get<corev1::ConfigMap>("shared");
  REQUIRE(left != nullptr);
  REQUIRE(left->meta().owner_references_size() == 1);
  CHECK(left->meta().owner_references(0).uid() == second->meta().uid());
  world.Delete(*second, "Foreground");
  world.Settle();
  CHECK(world.Get<corev1::ConfigMap>("shared") == nullptr);
}

TEST_CASE("WhoseOwnerWasNeverThereByThatNameGoes") {
  World world;
  const api::ObjectPtr owner = world.Create(Map("owner"));
  auto map = Map("stray");
  OwnedBy(map.get(), "v1", "ConfigMap", "another", owner->meta().uid());
  world.Create(std::move(map));
  world.Pass(absl::Seconds(5));
  CHECK(world.Get<corev1::ConfigMap>("owner") != nullptr);
  CHECK(world.Get<corev1::ConfigMap>("stray") == nullptr);
}

TEST_CASE("WhoNamesAnOwnerOfAnotherNamespaceIsTold") {
  auto map = Map("lost");
  OwnedBy(map.get(), "v1", "ConfigMap", "far", "u1");
  const api::ObjectPtr object = api::Object::Make(std::move(map));
  GarbageObserved observed{object, {}, [](const auto&, const std::string&) { return false; }};
  for (const char* home : {"", "default", "other"}) {
    observed.home_of = [home](const std::string&) { return home; };
    const Plan plan = ReconcileGarbage(observed);
    CHECK(plan.writes.size() == 1);
    REQUIRE(plan.events.size() == (home == std::string("other") ? 1 : 0));
    if (plan.events.empty()) continue;
    CHECK(plan.events[0].reason == "OwnerRefInvalidNamespace");
    CHECK(plan.events[0].message ==
          "ownerRef [v1/ConfigMap, namespace: default, name: far, uid: u1] does not exist in "
          "namespace \"default\"");
  }
}

// Kubernetes leaves alone what has no namespace and an owner in one.
TEST_CASE("WhatHasNoNamespaceOutlivesItsOwnerInOne") {
  World world;
  const api::ObjectPtr owner = world.Create(Map("owner"));
  auto wide = std::make_unique<corev1::Namespace>();
  wide->mutable_metadata()->set_name("wide");
  auto* reference = wide->mutable_metadata()->add_owner_references();
  reference->set_api_version("v1");
  reference->set_kind("ConfigMap");
  reference->set_name("owner");
  reference->set_uid(owner->meta().uid());
  reference->set_block_owner_deletion(true);
  world.Create(std::move(wide));
  world.Pass(absl::Seconds(5));
  CHECK(world.Get<corev1::Namespace>("wide", "") != nullptr);
  world.Delete(*owner, "Foreground");
  world.Pass(absl::Seconds(5));
  CHECK(world.Get<corev1::ConfigMap>("owner") == nullptr);
  CHECK(world.Get<corev1::Namespace>("wide", "") != nullptr);
}

TEST_CASE("WhoIsLetGoHoldsUpNobody") {
  World world;
  const api::ObjectPtr owner = world.Create(Map("owner"));
  auto child = Map("child");
  OwnedBy(child.get(), *owner);
  child->mutable_metadata()->add_finalizers("example.com/busy");
  world.Create(std::move(child));
  world.Delete(*owner, "Foreground");
  world.Pass(absl::Seconds(5));
  CHECK(world.Get<corev1::ConfigMap>("owner") != nullptr);
  auto freed = world.Get<corev1::ConfigMap>("child")->CopyAs<corev1::ConfigMap>();
  freed->mutable_metadata()->clear_owner_references();
  world.Update(std::move(freed));
  world.Pass(absl::Seconds(5));
  CHECK(world.Get<corev1::ConfigMap>("owner") == nullptr);
}

TEST_CASE("OfTwoOwnersTheOneThatIsGoneIsForgotten") {
  World world;
  const api::ObjectPtr first = world.Create(Map("first"));
  const api::ObjectPtr second = world.Create(Map("second"));
  auto shared = Map("shared");
  OwnedBy(shared.get(), *first);
  OwnedBy(shared.get(), *second);
  world.Create(std::move(shared));
  world.Delete(*first);
  world.Pass(absl::Seconds(5));
  const api::ObjectPtr left = world.Get<corev1::ConfigMap>("shared");
  REQUIRE(left != nullptr);
  REQUIRE(left->meta().owner_references_size() == 1);
  CHECK(left->meta().owner_references(0).name() == "second");
}

TEST_CASE("OnlyDependentsWithDependentsAreDeletedInTheForeground") {
  World world;
  const auto create_busy = [&world](const std::string& name, const api::Object& owner) {
    auto map = Map(name);
    OwnedBy(map.get(), owner);
    map->mutable_metadata()->add_finalizers("example.com/busy");
    return world.Create(std::move(map));
  };
  const api::ObjectPtr root = world.Create(Map("root"));
  const api::ObjectPtr middle = create_busy("middle", *root);
  const api::ObjectPtr leaf = create_busy("leaf", *middle);
  client::Informer maps(world.server(), world.loop(), api::ResourceOf<corev1::ConfigMap>());
  std::set<std::string> waited;
  maps.AddHandler([&waited](const api::ObjectPtr&, const api::ObjectPtr& now) {
    if (now != nullptr && HasFinalizer(now->meta(), "foregroundDeletion")) {
      waited.insert(now->meta().name());
    }
  });
  maps.Start();
  world.Settle();
  world.Delete(*root, "Foreground");
  world.Pass(absl::Seconds(5));
  CHECK(world.Get<corev1::ConfigMap>("leaf")->meta().has_deletion_timestamp());
  CHECK(waited == std::set<std::string>{"root", "middle"});
}

TEST_CASE("ACircleOfOwnersCanBeDeletedInTheForeground") {
  World world;
  const api::ObjectPtr first = world.Create(Map("first"));
  auto other = Map("other");
  OwnedBy(other.get(), *first);
  const api::ObjectPtr second = world.Create(std::move(other));
  auto closed = first->CopyAs<corev1::ConfigMap>();
  OwnedBy(closed.get(), *second);
  world.Update(std::move(closed));
  world.Delete(*world.Get<corev1::ConfigMap>("first"), "Foreground");
  world.Pass(absl::Seconds(5));
  CHECK(world.Get<corev1::ConfigMap>("first") == nullptr);
  CHECK(world.Get<corev1::ConfigMap>("other") == nullptr);
}

TEST_CASE("BackgroundDeletionTakesTheWholeTree") {
  World world;
  const api::ObjectPtr root = world.Create(Map("root"));
  auto child = Map("child");
  OwnedBy(child.get(), *root);
  const api::ObjectPtr stored = world.Create(std::move(child));
  auto leaf = Map("leaf");
  OwnedBy(leaf.get(), *stored);
  world.Create(std::move(leaf));
  world.Delete(*root);
  world.Settle();
  CHECK(world.Get<corev1::ConfigMap>("child") == nullptr);
  CHECK(world.Get<corev1::ConfigMap>("leaf") == nullptr);
}

TEST_CASE("OrphansStayAndForgetTheirOwner") {
  World world;
  const api::ObjectPtr root = world.Create(Map("root"));
  auto child = Map("child");
  OwnedBy(child.get(), *root);
  world.Create(std::move(child));
  world.Delete(*root, "Orphan");
  world.Settle();
  CHECK(world.Get<corev1::ConfigMap>("root") == nullptr);
  const api::ObjectPtr left = world.Get<corev1::ConfigMap>("child");
  REQUIRE(left != nullptr);
  CHECK(left->meta().owner_references().empty());
}

// More dependents than one transaction takes: the owner is let go only after the last of them.
TEST_CASE("ManyOrphansAreAllFreedBeforeTheirOwnerGoes") {
  World world;
  const api::ObjectPtr root = world.Create(Map("root"));
  for (int i = 0; i < 1200; ++i) {
    auto child = Map(absl::StrCat("child-", i));
    OwnedBy(child.get(), *root);
    world.Create(std::move(child));
  }
  world.Delete(*root, "Orphan");
  world.Settle();
  CHECK(world.Get<corev1::ConfigMap>("root") == nullptr);
  int held = 0;
  for (const api::ObjectPtr& map : world.All<corev1::ConfigMap>()) {
    held += map->meta().owner_references_size();
  }
  CHECK(held == 0);
  CHECK(world.All<corev1::ConfigMap>().size() == 1200);
}

}  // namespace
}  // namespace skiff::controllers
