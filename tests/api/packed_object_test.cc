#include <catch2/catch.hpp>
#include <thread>
#include <vector>

#include "api/object.h"
#include "api/shared_parts.h"
#include "tests/api/from_json.h"

namespace skiff::api {
namespace {

std::unique_ptr<corev1::ConfigMap> SettingsMap() {
  return std::make_unique<corev1::ConfigMap>(FromJson<corev1::ConfigMap>(
      R"({"metadata":{"name":"settings","resourceVersion":"7","labels":{"a":"b"}},
          "data":{"text":"<one>"},"binaryData":{"bytes":"AP8A"}})"));
}

ObjectPtr PackedSettings() { return Object::Packed(MakeWithSharedParts(SettingsMap())); }

TEST_CASE("OnlySmallConfigMapsSecretsAndEventsArePacked") {
  CHECK(PackedSettings()->is_packed());
  auto secret = std::make_unique<corev1::Secret>();
  secret->mutable_metadata()->set_name("secret");
  CHECK(Object::Packed(MakeWithSharedParts(std::move(secret)))->is_packed());
  auto event = std::make_unique<corev1::Event>();
  event->mutable_metadata()->set_name("event");
  CHECK(Object::Packed(MakeWithSharedParts(std::move(event)))->is_packed());
  auto large = SettingsMap();
  (*large->mutable_data())["more"] = std::string(20'000, 'x');
  CHECK_FALSE(Object::Packed(MakeWithSharedParts(std::move(large)))->is_packed());
  const ObjectPtr plain = Object::Make(SettingsMap());
  CHECK(Object::Packed(plain) == plain);
  CHECK(Object::Parsed(plain) == plain);
  CHECK(Object::Packed(nullptr) == nullptr);
  CHECK(Object::Parsed(nullptr) == nullptr);
}

TEST_CASE("EncodingAndCopyingLeaveAnObjectPacked") {
  const ObjectPtr plain = Object::Make(SettingsMap());
  const ObjectPtr packed = PackedSettings();
  CHECK(packed->revision() == 7);
  CHECK(&packed->resource() == &plain->resource());
  CHECK(*packed->Json() == *plain->Json());
  CHECK(*packed->Protobuf() == *plain->Protobuf());
  CHECK(*Object::Make(packed->Copy())->Json() == *plain->Json());
  std::string bytes = "before";
  packed->AppendBytes(&bytes);
  CHECK(bytes == "before" + plain->message().SerializeAsString());
  const ObjectPtr parsed = Object::Parsed(packed);
  CHECK(parsed->meta().name() == "settings");
  CHECK(Object::Packed(parsed) == packed);
  CHECK(packed->is_packed());
}

TEST_CASE("ThreadsThatUnpackAtOnceGetOneMessage") {
  const std::string json = *Object::Make(SettingsMap())->Json();
  for (int round = 0; round < 200; ++round) {
    const ObjectPtr packed = PackedSettings();
    std::vector<const metav1::ObjectMeta*> seen(3);
    std::vector<std::thread> threads;
    threads.reserve(seen.size());
    for (auto& meta : seen) threads.emplace_back([&] { meta = &packed->meta(); });
    const std::string meanwhile = *packed->JsonOnce();
    for (std::thread& thread : threads) thread.join();
    REQUIRE(meanwhile == json);
    REQUIRE_FALSE(packed->is_packed());
    for (const auto* meta : seen) REQUIRE(meta == &packed->As<corev1::ConfigMap>().metadata());
    REQUIRE(Object::Parsed(packed) == packed);
    REQUIRE(*packed->Json() == json);
  }
}

TEST_CASE("JsonOnceUsesTheCacheButDoesNotFillIt") {
  const ObjectPtr object = Object::Make(SettingsMap());
  const auto once = object->JsonOnce();
  const auto cached = object->Json();
  CHECK(once != cached);
  CHECK(*once == *cached);
  CHECK(object->JsonOnce() == cached);
}

}  // namespace
}  // namespace skiff::api
