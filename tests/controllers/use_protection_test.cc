// What is deleted while somebody uses it goes when nobody does.
#include "controllers/use_protection.h"

#include "k8s.io/api/storage/v1/generated.pb.h"
#include "tests/controllers/world.h"

namespace skiff::controllers {
namespace {

std::unique_ptr<corev1::PersistentVolumeClaim> Claim(const std::string& storage_class = "") {
  auto claim = std::make_unique<corev1::PersistentVolumeClaim>();
  claim->mutable_metadata()->set_name("data");
  claim->mutable_metadata()->set_namespace_("default");
  claim->mutable_spec()->add_access_modes("ReadWriteOnce");
  (*claim->mutable_spec()->mutable_resources()->mutable_requests())["storage"].set_string("1Gi");
  if (!storage_class.empty()) {
    claim->mutable_spec()->set_volume_attributes_class_name(storage_class);
  }
  return claim;
}

std::unique_ptr<corev1::Pod> PodWithClaim() {
  auto pod = std::make_unique<corev1::Pod>();
  pod->mutable_metadata()->set_name("db");
  pod->mutable_metadata()->set_namespace_("default");
  pod->mutable_spec()->add_containers()->set_name("c");
  pod->mutable_spec()->mutable_containers(0)->set_image("db");
  corev1::Volume* volume = pod->mutable_spec()->add_volumes();
  volume->set_name("v");
  volume->mutable_volume_source()->mutable_persistent_volume_claim()->set_claim_name("data");
  return pod;
}

TEST_CASE("AClaimStaysWhileAPodUsesIt") {
  World world;
  const api::ObjectPtr claim = world.Create(Claim());
  const api::ObjectPtr pod = world.Create(PodWithClaim());
  world.Bind(pod);
  world.Delete(*claim);
  world.Settle();
  REQUIRE(world.Get<corev1::PersistentVolumeClaim>("data") != nullptr);
  client::Write kill = client::Write::Delete(*pod);
  kill.grace_period_seconds = 0;
  REQUIRE(world.Commit(std::move(kill)).ok());
  world.Settle();
  CHECK(world.Get<corev1::PersistentVolumeClaim>("data") == nullptr);
}

TEST_CASE("APodWithoutANodeHoldsNoClaim") {
  World world;
  const api::ObjectPtr claim = world.Create(Claim());
  world.Create(PodWithClaim());
  world.Delete(*claim);
  world.Settle();
  CHECK(world.Get<corev1::PersistentVolumeClaim>("data") == nullptr);
}

TEST_CASE("ABoundVolumeStays") {
  World world(7, {"persistentvolume-binder-controller"});  // The test sets the phases itself.
  auto made = std::make_unique<corev1::PersistentVolume>();
  made->mutable_metadata()->set_name("disk");
  made->mutable_spec()->add_access_modes("ReadWriteOnce");
  (*made->mutable_spec()->mutable_capacity())["storage"].set_string("1Gi");
  made->mutable_spec()->mutable_persistent_volume_source()->mutable_host_path()->set_path("/x");
  const api::ObjectPtr volume = world.Create(std::move(made));
  const auto become = [&world](const char* phase) {
    auto changed =
        world.Get<corev1::PersistentVolume>("disk", "")->CopyAs<corev1::PersistentVolume>();
    changed->mutable_status()->set_phase(phase);
    world.Update(std::move(changed), "status");
    world.Settle();
  };
  become("Bound");
  world.Delete(*volume);
  world.Settle();
  REQUIRE(world.Get<corev1::PersistentVolume>("disk", "") != nullptr);
  become("Released");
  CHECK(world.Get<corev1::PersistentVolume>("disk", "") == nullptr);
}

TEST_CASE("AClassStaysWhileAClaimNamesIt") {
  World world;
  auto made = std::make_unique<storagev1::VolumeAttributesClass>();
  made->mutable_metadata()->set_name("fast");
  made->set_driver_name("disks.example.com");
  (*made->mutable_parameters())["iops"] = "9000";
  const api::ObjectPtr fast = world.Create(std::move(made));
  const api::ObjectPtr claim = world.Create(Claim("fast"));
  world.Delete(*fast);
  world.Settle();
  REQUIRE(world.Get<storagev1::VolumeAttributesClass>("fast", "") != nullptr);
  world.Delete(*claim);
  world.Settle();
  CHECK(world.Get<storagev1::VolumeAttributesClass>("fast", "") == nullptr);
}

}  // namespace
}  // namespace skiff::controllers
