#include "api/shared_parts.h"

#include <catch2/catch.hpp>

#include "absl/strings/str_cat.h"
#include "tests/api/from_json.h"

namespace skiff::api {
namespace {

std::unique_ptr<corev1::Pod> PodRequesting(const std::string& name, const std::string& cpu) {
  return std::make_unique<corev1::Pod>(FromJson<corev1::Pod>(absl::StrCat(
      R"({"metadata":{"name":")", name, R"(","managedFields":[{"fieldsV1":{"f:spec":{}}},{}]},
          "spec":{"volumes":[{"name":")",
      name, R"(","configMap":{"name":"settings"}}],
                  "tolerations":[{"key":"a"},{"key":"a"},{"key":"b"}],
                  "containers":[{"name":"c","resources":{"requests":{"cpu":")",
      cpu, R"("}}}]},
          "status":{"conditions":[{"type":"Ready","status":"True"}]}})")));
}

TEST_CASE("PodsShareEqualPartsOnly") {
  const ObjectPtr first = MakeWithSharedParts(PodRequesting("first", "1"));
  const ObjectPtr second = MakeWithSharedParts(PodRequesting("second", "2"));
  const auto& a = first->As<corev1::Pod>();
  const auto& b = second->As<corev1::Pod>();
  CHECK(&a.spec().volumes(0).volume_source() == &b.spec().volumes(0).volume_source());
  CHECK(&a.status().conditions(0) == &b.status().conditions(0));
  CHECK(&a.metadata().managed_fields(0).fields_v1() == &b.metadata().managed_fields(0).fields_v1());
  CHECK(&a.spec().containers(0).resources() != &b.spec().containers(0).resources());
  CHECK(*first->Json() == *Object::Make(PodRequesting("first", "1"))->Json());
  CHECK(*second->Protobuf() == *Object::Make(PodRequesting("second", "2"))->Protobuf());
}

TEST_CASE("ChangingACopyLeavesSharedPartsAlone") {
  const ObjectPtr pod = MakeWithSharedParts(PodRequesting("pod", "1"));
  const auto copy = pod->CopyAs<corev1::Pod>();
  copy->mutable_spec()->mutable_tolerations(0)->set_key("changed");
  CHECK(copy->spec().tolerations(1).key() == "a");
  CHECK(pod->As<corev1::Pod>().spec().tolerations(0).key() == "a");
}

TEST_CASE("SharedPartsOutliveTheirFirstPodAndTheCache") {
  ObjectPtr first = MakeWithSharedParts(PodRequesting("first", "1"));
  const ObjectPtr second = MakeWithSharedParts(PodRequesting("second", "1"));
  first.reset();
  for (int i = 2; i < 5000; ++i) {
    const std::string cpu = absl::StrCat(i, "1m");
    const ObjectPtr other = MakeWithSharedParts(PodRequesting("other", cpu));
    const auto& resources = other->As<corev1::Pod>().spec().containers(0).resources();
    REQUIRE(resources.requests().at("cpu").string() == cpu);
  }
  CHECK(*second->Json() == *Object::Make(PodRequesting("second", "1"))->Json());
}

TEST_CASE("SharingAddsNoFields") {
  auto node = std::make_unique<corev1::Node>();
  node->mutable_metadata()->set_name("empty");
  CHECK_FALSE(MakeWithSharedParts(std::move(node))->As<corev1::Node>().has_status());
  auto pod = std::make_unique<corev1::Pod>();
  pod->mutable_metadata()->set_name("empty");
  const std::string bytes = pod->SerializeAsString();
  CHECK(MakeWithSharedParts(std::move(pod))->message().SerializeAsString() == bytes);
}

}  // namespace
}  // namespace skiff::api
