#include "sdk/waits/shared_watches.h"

#include <catch2/catch.hpp>
#include <list>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace skiff::sdk {
namespace {

// Waits for Jobs, and the watches that they have open on a server that the test plays.
class WatchedJobs {
 public:
  struct Watch {
    std::string selector;
    std::function<void(skiff::WatchEvent)> on_event;
    std::function<void(absl::Status)> on_end;
  };

  std::unique_ptr<Subscription> Wait(const std::string& name) {
    const auto open = [this](const ListQuery& query, auto on_event,
                             auto on_end) -> absl::StatusOr<std::unique_ptr<Subscription>> {
      if (query.field_selector.empty()) ++namespace_requests;
      if (query.field_selector.empty() && only_by_name) return absl::PermissionDeniedError("no");
      watches.push_front({query.field_selector, on_event, on_end});
      return std::make_unique<Closer>(&watches);
    };
    const auto filter = [](const skiff::WatchEvent& event) {
      return absl::StrContains(event.object_json, "Complete");
    };
    auto wait = shared_->WatchObject(
        open, {"jobs.batch", "default", name}, filter,
        [this, name](const skiff::WatchEvent&) { heard += name + " "; },
        [this, name](const absl::Status&) { heard += name + "! "; });
    REQUIRE(wait.ok());
    return *std::move(wait);
  }

  std::vector<std::unique_ptr<Subscription>> WaitForMany(int count) {
    std::vector<std::unique_ptr<Subscription>> waits;
    waits.reserve(count);
    for (int i = 0; i < count; ++i) waits.push_back(Wait(absl::StrCat("j", i)));
    return waits;
  }

  void Change(const std::string& name, const std::string& state) {
    for (const Watch& watch : watches) {
      if (!watch.selector.empty() && watch.selector != "metadata.name=" + name) continue;
      watch.on_event({skiff::WatchEvent::Type::kModified,
                      absl::StrCat(R"({"metadata":{"name":")", name, R"("},"s":")", state, "\"}")});
    }
  }

  std::list<Watch> watches;  // The newest first.
  std::string heard;
  bool only_by_name = false;
  int namespace_requests = 0;

 private:
  class Closer final : public Subscription {
   public:
    explicit Closer(std::list<Watch>* all) : all_(all), own_(all->begin()) {}
    ~Closer() override { all_->erase(own_); }

   private:
    std::list<Watch>* const all_;
    const std::list<Watch>::iterator own_;
  };

  const std::shared_ptr<SharedWatches> shared_ = std::make_shared<SharedWatches>();
};

TEST_CASE("ManyWaitsShareOneWatchUntilTheLastHasEnded") {
  WatchedJobs jobs;
  auto waits = jobs.WaitForMany(100);
  CHECK(jobs.watches.size() == SharedWatches::kMostOwnWatches + 1);
  for (const char* name : {"j0", "j50", "other"}) {
    jobs.Change(name, "Running");
    jobs.Change(name, "Complete");
  }
  CHECK(jobs.heard == "j0 j50 ");
  waits.erase(waits.begin(), waits.end() - 1);
  jobs.Change("j50", "Complete");
  jobs.Change("j99", "Complete");
  CHECK(jobs.heard == "j0 j50 j99 ");
  CHECK(jobs.watches.size() == 1);
  waits.clear();
  CHECK(jobs.watches.empty());
  CHECK(jobs.Wait("alone") != nullptr);
  CHECK(jobs.namespace_requests == 1);
}

TEST_CASE("ASharedWatchThatEndsFailsItsWaitsAndIsReplaced") {
  WatchedJobs jobs;
  const auto waits = jobs.WaitForMany(SharedWatches::kMostOwnWatches + 2);
  jobs.watches.front().on_end(absl::UnavailableError("gone"));
  const auto later = jobs.Wait("later");
  jobs.Change("later", "Complete");
  CHECK(jobs.heard == "j3! j4! later ");
}

TEST_CASE("AUserWhoMayWatchOnlyByNameSharesNoWatch") {
  WatchedJobs jobs;
  jobs.only_by_name = true;
  const auto waits = jobs.WaitForMany(10);
  jobs.Change("j9", "Complete");
  CHECK(jobs.heard == "j9 ");
  CHECK(jobs.namespace_requests == 1);
}

}  // namespace
}  // namespace skiff::sdk
