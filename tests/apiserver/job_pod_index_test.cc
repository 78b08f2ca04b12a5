#include "apiserver/rest/job_pod_index.h"

#include "tests/apiserver/rest_fixture.h"

namespace skiff::apiserver {
namespace {

constexpr char kJobUidLabel[] = "batch.kubernetes.io/controller-uid";

void CreatePodOfJob(SimServer& api, const std::string& name_space, const std::string& name,
                    const std::string& job_uid) {
  auto pod = MakePod(name);
  pod->mutable_metadata()->set_namespace_(name_space);
  (*pod->mutable_metadata()->mutable_labels())[kJobUidLabel] = job_uid;
  REQUIRE(api.Create(std::move(pod)).status() == absl::OkStatus());
}

// Reads every page.
std::string ListPodNames(SimServer& api, const std::string& name_space, const std::string& selector,
                         int64_t limit) {
  client::ListOptions options;
  options.name_space = name_space;
  options.label_selector = selector;
  options.limit = limit;
  std::vector<std::string> names;
  do {
    const auto page = api.Wait<client::ListResult>([&](auto done) {
      api.server->List(api::ResourceOf<corev1::Pod>(), options, api.loop.get(), std::move(done));
    });
    REQUIRE(page.status() == absl::OkStatus());
    for (const api::ObjectPtr& pod : page->items) names.push_back(pod->meta().name());
    options.continue_token = page->continue_token;
  } while (!options.continue_token.empty());
  return absl::StrJoin(names, " ");
}

TEST_CASE("AListByJobIsTheSameWithFewPodsAndWithMany") {
  SimServer api;
  for (const char* name : {"c", "a", "b"}) CreatePodOfJob(api, "default", name, "one");
  CreatePodOfJob(api, "default", "d", "two");
  CreatePodOfJob(api, "kube-system", "e", "one");
  const int others = GENERATE(0, 200);
  for (int i = 0; i < others; ++i) CreatePodOfJob(api, "default", absl::StrCat("x", i), "other");
  const int64_t limit = GENERATE(0, 2);
  const std::string of = absl::StrCat(kJobUidLabel, "=");
  CHECK(ListPodNames(api, "default", of + "one", limit) == "a b c");
  CHECK(ListPodNames(api, "", of + "one", limit) == "a b c e");
  CHECK(ListPodNames(api, "default", of + "none", limit).empty());
  CHECK(ListPodNames(api, "default", of + "one,app=db", limit).empty());
  CHECK(ListPodNames(api, "", absl::StrCat(kJobUidLabel, " in (one,two)"), limit) == "a b c d e");
  REQUIRE(api.Edit<corev1::Pod>("b",
                                [](corev1::Pod* pod) {
                                  (*pod->mutable_metadata()->mutable_labels())[kJobUidLabel] =
                                      "two";
                                })
              .ok());
  REQUIRE(api.Delete<corev1::Pod>("a", "", 0).ok());
  CHECK(ListPodNames(api, "default", of + "one", limit) == "c");
  CHECK(ListPodNames(api, "default", of + "two", limit) == "b d");
}

TEST_CASE("TheJobPodIndexAnswersForAnOlderSnapshotAndAfterItHasExpired") {
  SimServer api;
  const auto empty = api.server->snapshot();
  CreatePodOfJob(api, "default", "a", "one");
  const auto created = api.server->snapshot();
  JobPodIndex index;
  CHECK(index.KeysOf(*created, "one").size() == 1);
  CHECK(index.KeysOf(*empty, "one").empty());
  CHECK(index.KeysOf(*created, "one").size() == 1);
  index.Expire(created->revision() + 1'000'000);
  CHECK(index.KeysOf(*created, "one").size() == 1);
}

}  // namespace
}  // namespace skiff::apiserver
