// What the store rejects while a member of an earlier release holds the log's version back.
#include "store/log_versions.h"

#include <catch2/catch.hpp>

#include "absl/strings/match.h"
#include "api/resource.h"
#include "api/types.h"
#include "k8s.io/api/autoscaling/v2/generated.pb.h"

namespace skiff::store {
namespace {

TEST_CASE("NewKindsWaitForVersion4OfTheLog") {
  const api::ResourceInfo* rules = api::FindKind("resource.k8s.io/v1", "DeviceTaintRule");
  REQUIRE(rules != nullptr);
  const Op op = Op::Put(Key(*rules, "", "r"), api::MessagePtr(rules->prototype->New()));
  CHECK(absl::IsFailedPrecondition(CheckFitsLogVersion(op, 3)));
  CHECK(CheckFitsLogVersion(op, 4).ok());
}

TEST_CASE("ScalingToZeroWaitsForVersion4OfTheLog") {
  using Autoscaler = autoscalingv2::HorizontalPodAutoscaler;
  auto owned = std::make_unique<Autoscaler>();
  auto* spec = owned->mutable_spec();
  const Op op = Op::Put(Key(api::ResourceOf<Autoscaler>(), "default", "a"), std::move(owned));
  spec->set_min_replicas(1);
  CHECK(CheckFitsLogVersion(op, 3).ok());
  spec->set_min_replicas(0);
  CHECK(absl::IsFailedPrecondition(CheckFitsLogVersion(op, 3)));
  CHECK(CheckFitsLogVersion(op, 4).ok());
}

TEST_CASE("NewFieldsWaitForVersion4OfTheLog") {
  auto owned = std::make_unique<corev1::Pod>();
  corev1::Pod* pod = owned.get();
  const Op op = Op::Put(Key(api::ResourceOf<corev1::Pod>(), "default", "p"), std::move(owned));
  auto* projected =
      pod->mutable_spec()->add_volumes()->mutable_volume_source()->mutable_projected();
  projected->add_sources()->mutable_secret();
  CHECK(CheckFitsLogVersion(op, 3).ok());
  projected->add_sources()->mutable_pod_certificate();
  CHECK(absl::StartsWith(CheckFitsLogVersion(op, 3).message(), "the field podCertificate of pods"));
  CHECK(CheckFitsLogVersion(op, 4).ok());
  CHECK(CheckFitsLogVersion(Op::Delete(op.key), 3).ok());
}

}  // namespace
}  // namespace skiff::store
