#include "apiserver/rest/claim_index.h"

#include <set>

#include "tests/apiserver/rest_fixture.h"

namespace skiff::apiserver {
namespace {

TEST_CASE("TheClaimIndexAnswersForOlderAndNewerSnapshots") {
  SimServer api;
  const auto empty = api.server->snapshot();
  auto service = MakeService("web", "NodePort");
  service->mutable_spec()->set_cluster_ip("10.96.7.7");
  service->mutable_spec()->mutable_ports(0)->set_node_port(30100);
  REQUIRE(api.Create(std::move(service)).ok());
  const auto created = api.server->snapshot();
  REQUIRE(api.Edit<corev1::Service>("web",
                                    [](corev1::Service* web) {
                                      web->mutable_spec()->mutable_ports(0)->set_node_port(30200);
                                    })
              .ok());
  const auto changed = api.server->snapshot();
  REQUIRE(api.Delete<corev1::Service>("web").ok());
  const auto deleted = api.server->snapshot();

  ClaimIndex index;
  const std::vector<std::string> claims = {"10.96.7.7", "30100", "30200"};
  const auto taken_in = [&](const store::Snapshot& snapshot) {
    std::vector<std::string> out;
    index.Read(snapshot, [&](ClaimIndex::IsTaken is_taken) {
      std::copy_if(claims.begin(), claims.end(), std::back_inserter(out), is_taken);
    });
    return absl::StrJoin(out, " ");
  };
  CHECK(taken_in(*changed) == "10.96.7.7 30200");
  CHECK(taken_in(*empty) == "");
  CHECK(taken_in(*created) == "10.96.7.7 30100");
  CHECK(taken_in(*deleted) == "");
  CHECK(taken_in(*changed) == "10.96.7.7 30200");
  const auto holders = index.Holders(*created, {"30100", "10.96.7.7", "10.96.0.1", "30200"});
  REQUIRE(holders.size() == 2);
  CHECK(holders[0]->meta().name() == "kubernetes");
  CHECK(holders[1]->As<corev1::Service>().spec().ports(0).node_port() == 30100);
}

TEST_CASE("ManyServicesCreatedAtOnceAllGetTheirOwnClaims") {
  constexpr size_t kServices = 700;  // More than the allocator remembers.
  SimServer api;
  std::set<std::string> claims;
  std::set<std::string> answers;
  for (size_t i = 0; i < kServices; ++i) {
    std::vector<client::Write> writes;
    writes.push_back(client::Write::Create(MakeService(absl::StrCat("s", i), "NodePort")));
    api.server->Write(std::move(writes), {}, api.loop.get(), [&](absl::StatusOr<Written> written) {
      answers.insert(Text(written.status()));
      if (written.ok()) claims.merge(ClaimsOf(written->items[0].object->As<corev1::Service>()));
    });
  }
  REQUIRE(api.sim.RunDue());
  CHECK(answers == std::set<std::string>{"OK"});
  CHECK(claims.size() == 2 * kServices);
}

}  // namespace
}  // namespace skiff::apiserver
