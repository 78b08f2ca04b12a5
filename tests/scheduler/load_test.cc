// The work that the scheduler does under load, counted rather than timed.
#include <catch2/catch.hpp>

#include "absl/strings/str_cat.h"
#include "base/sim_executor.h"
#include "scheduler/scheduler.h"

namespace skiff::scheduler {
namespace {

// Delivers the events that a test sends, and accepts every write except those of one pod.
class ScriptedClient : public client::Client {
 public:
  void Get(const api::ResourceInfo&, std::string, std::string, Executor*,
           client::Callback<api::ObjectPtr>) override {
    FAIL("unexpected Get");
  }
  void List(const api::ResourceInfo&, client::ListOptions, Executor*,
            client::Callback<client::ListResult>) override {
    FAIL("unexpected List");
  }
  std::unique_ptr<client::Watch> StartWatch(const api::ResourceInfo& resource, client::WatchOptions,
                                            Executor*, client::WatchSink sink) override {
    sink.on_events({{client::EventType::kBookmark, nullptr, 1}});
    sinks[&resource] = std::move(sink);
    return std::make_unique<client::Watch>();
  }
  void Commit(std::vector<client::Write> writes, Executor* reply_on,
              client::Callback<client::WriteResult> done) override {
    ++transactions;
    absl::StatusOr<client::WriteResult> result =
        client::WriteResult{1, std::vector<api::ObjectPtr>(writes.size())};
    for (const client::Write& write : writes) {
      if (write.name == rejected) result = absl::PermissionDeniedError("rejected");
    }
    for (const client::Write& write : writes) {
      if (result.ok() && write.subresource == "binding") bound.push_back(write.name);
    }
    reply_on->Post([done = std::move(done), result]() mutable { std::move(done)(result); });
  }

  std::map<const api::ResourceInfo*, client::WatchSink> sinks;
  std::string rejected = "none";
  std::vector<std::string> bound;
  int transactions = 0;
};

struct LoadedScheduler {
  LoadedScheduler() { scheduler.Start(); }
  ~LoadedScheduler() { scheduler.Stop(); }

  void AddNode(int pods) {
    auto node = std::make_unique<corev1::Node>();
    node->mutable_metadata()->set_name("n");
    (*node->mutable_status()->mutable_allocatable())["pods"].set_string(absl::StrCat(pods));
    client.sinks[&api::ResourceOf<corev1::Node>()].on_events(
        {{client::EventType::kAdded, api::Object::Make(std::move(node)), 1}});
  }
  void SendPods(client::EventType type, int first, int count) {
    std::vector<client::WatchEvent> events;
    for (int i = first; i < first + count; ++i) {
      auto pod = std::make_unique<corev1::Pod>();
      pod->mutable_metadata()->set_name(absl::StrCat("p", i));
      events.push_back({type, api::Object::Make(std::move(pod)), 1});
    }
    client.sinks[&api::ResourceOf<corev1::Pod>()].on_events(std::move(events));
  }
  double FailedAttempts() {
    return metrics
        .Counter("scheduler_schedule_attempts_total", "Attempts to schedule pods, by result.",
                 {{"result", "unschedulable"}})
        .Value();
  }

  Simulation sim{1};
  std::unique_ptr<Executor> loop = sim.NewLoop();
  Metrics metrics;
  ScriptedClient client;
  Scheduler scheduler{&client, loop.get(), nullptr, Logger(), &metrics};
};

TEST_CASE("TheLoopRunsOtherTasksDuringABurstAndWritesInBatches") {
  LoadedScheduler world;
  world.AddNode(5000);
  world.SendPods(client::EventType::kAdded, 0, 5000);
  CHECK(world.scheduler.Inspect().queued.size() < 5000);  // The rest of the events waits its turn.
  size_t seen = 0;
  std::function<void()> probe = [&] {
    CHECK(world.client.bound.size() - seen <= 512);
    seen = world.client.bound.size();
    if (!world.scheduler.Settled()) world.loop->Post(probe);
  };
  world.loop->Post(probe);
  world.sim.RunDue();
  CHECK(world.client.bound.size() == 5000);
  CHECK(world.client.transactions <= 50);  // For 5,000 bindings and as many Events.
}

TEST_CASE("ARejectedBindingDoesNotFailTheRestOfItsBatch") {
  LoadedScheduler world;
  world.client.rejected = "p77";
  world.AddNode(200);
  world.SendPods(client::EventType::kAdded, 0, 200);
  world.sim.RunDue();
  CHECK(world.client.bound.size() == 199);
  world.client.rejected = "none";
  world.sim.RunFor(absl::Seconds(2));
  CHECK(world.client.bound.back() == "p77");
}

TEST_CASE("FreedRoomRetriesOnlyAsManyEqualPodsAsItCanTake") {
  LoadedScheduler world;
  world.AddNode(10);
  world.SendPods(client::EventType::kAdded, 0, 1000);
  world.sim.RunDue();
  const double before = world.FailedAttempts();
  for (int i = 0; i < 20; ++i) {
    world.SendPods(client::EventType::kDeleted, 3 * i, 3);
    world.sim.RunDue();
  }
  REQUIRE(world.client.bound.size() == 70);
  for (int i = 0; i < 70; ++i) CHECK(world.client.bound[i] == absl::StrCat("p", i));
  CHECK(world.FailedAttempts() - before == 20);
  world.AddNode(10);  // A status update that changes nothing.
  world.sim.RunDue();
  CHECK(world.FailedAttempts() - before == 20);
}

}  // namespace
}  // namespace skiff::scheduler
