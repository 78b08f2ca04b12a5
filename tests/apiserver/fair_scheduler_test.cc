// The order in which an API thread runs the tasks of its clients, in virtual time.
#include "apiserver/flow/fair_scheduler.h"

#include <catch2/catch.hpp>
#include <memory>
#include <string>

#include "base/sim_executor.h"

namespace skiff::apiserver {
namespace {

struct ScheduledLoop {
  Simulation simulation{1};
  std::unique_ptr<Executor> loop = simulation.NewLoop();
  std::shared_ptr<FairScheduler> scheduler = std::make_shared<FairScheduler>(
      loop.get(), [this](Executor::Task task) { loop->Post(std::move(task)); });
  std::string done;

  void Submit(char client, int count, absl::Duration takes, size_t response_bytes = 0) {
    for (int i = 0; i < count; ++i) {
      scheduler->Submit(client, [this, client, takes, response_bytes] {
        done += client;
        scheduler->ChargeResponse(client, response_bytes);
        simulation.Skip(takes, {});
      });
    }
  }
};

TEST_CASE("ClientsWithEqualTasksAlternate") {
  ScheduledLoop test;
  test.Submit('a', 4, absl::Milliseconds(100));
  test.Submit('b', 2, absl::Milliseconds(100));
  test.simulation.RunFor(absl::Seconds(1));
  CHECK(test.done == "ababaa");
}

TEST_CASE("ClientsShareTimeAndNotTurns") {
  ScheduledLoop test;
  test.Submit('a', 3, absl::Milliseconds(3));
  test.Submit('b', 6, absl::Milliseconds(1));
  test.simulation.RunFor(absl::Seconds(1));
  CHECK(test.done == "abbbabbba");
}

TEST_CASE("TheLoopHasTimeBetweenLongTasks") {
  ScheduledLoop test;
  test.Submit('a', 3, absl::Milliseconds(100));
  test.loop->PostAfter(absl::Milliseconds(10), [&] { test.done += "-"; });
  test.simulation.RunFor(absl::Seconds(1));
  CHECK(test.done == "a-aa");
}

TEST_CASE("ANewClientOvertakesABacklog") {
  ScheduledLoop test;
  test.scheduler->Submit('a', [&] { test.Submit('b', 1, absl::Milliseconds(1)); });
  test.Submit('a', 5, absl::Milliseconds(1));
  test.simulation.RunFor(absl::Seconds(1));
  CHECK(test.done == "baaaaa");
}

TEST_CASE("LargeResponsesPauseABacklog") {
  ScheduledLoop test;
  test.Submit('a', 2, absl::ZeroDuration(), 10 << 20);
  test.Submit('b', 3, absl::ZeroDuration(), 1000);
  test.simulation.RunFor(absl::Milliseconds(10));
  CHECK(test.done == "abbb");
  test.simulation.RunFor(absl::Seconds(1));
  CHECK(test.done == "abbba");
}

TEST_CASE("AStoppedSchedulerRunsNothing") {
  ScheduledLoop test;
  test.Submit('a', 2, absl::ZeroDuration(), 10 << 20);
  test.simulation.RunFor(absl::Milliseconds(10));
  test.scheduler->Stop();
  test.Submit('b', 1, absl::ZeroDuration());
  test.simulation.RunFor(absl::Seconds(1));
  CHECK(test.done == "a");
}

}  // namespace
}  // namespace skiff::apiserver
