// Which statuses the kubelet writes while a pod starts.
#include <catch2/catch.hpp>
#include <deque>

#include "absl/strings/str_cat.h"
#include "tests/node/node_world.h"

namespace skiff::node {
namespace {

constexpr const char* kSpec = R"("containers":[{"name":"main","image":"app"}])";

// Records "PHASE IP" for each status that has a start time.
class StatusLog {
 public:
  explicit StatusLog(NodeWorld& world)
      : pods_(&world.server(), world.loop(), api::ResourceOf<corev1::Pod>()) {
    pods_.AddHandler([this](const api::ObjectPtr&, const api::ObjectPtr& now) {
      if (now == nullptr || !now->As<corev1::Pod>().status().has_start_time()) return;
      const corev1::PodStatus& status = now->As<corev1::Pod>().status();
      lines_.push_back(absl::StrCat(status.phase(), " ", status.pod_ip()));
    });
    pods_.Start();
  }
  const std::vector<std::string>& lines() const { return lines_; }

 private:
  client::Informer pods_;
  std::vector<std::string> lines_;
};

// Runs the kubelet's actions only when the test says so.
class HeldPool final : public WorkPool {
 public:
  void Run(Executor::Task work) override { held_.push_back(std::move(work)); }
  bool RunOne() {
    if (held_.empty()) return false;
    Executor::Task work = std::move(held_.front());
    held_.pop_front();
    std::move(work)();
    return true;
  }

 private:
  std::deque<Executor::Task> held_;
};

std::unique_ptr<Node> StartHeldNode(NodeWorld& world, HeldPool* pool, Metrics* metrics) {
  world.KillNode();
  NodeOptions options;
  options.name = "n1";
  options.state_dir = world.dir();
  options.host_ip = "10.0.0.1";
  options.cpu_millis = 4000;
  options.memory_bytes = int64_t{8} << 30;
  options.default_runtime = "process";
  options.runtimes["process"] = &world.disk_runtime();
  auto node =
      std::make_unique<Node>(options, &world.server(), world.loop(), pool, Logger(), metrics);
  node->Start();
  world.Pass(absl::Milliseconds(50));
  return node;
}

TEST_CASE("APodOnTheHostsAddressIsFirstReportedAsRunning") {
  NodeWorld world;
  world.UseDisk();
  const StatusLog log(world);
  world.Run("quick", "", kSpec);
  world.Pass(absl::Seconds(5));
  CHECK(log.lines() == std::vector<std::string>{"Running 10.0.0.1"});
}

TEST_CASE("APodsOwnAddressIsReportedBeforeItRuns") {
  NodeWorld world;
  const StatusLog log(world);
  world.Run("quick", "", kSpec);
  const std::string ip = world.Status("quick").pod_ip();
  REQUIRE_FALSE(ip.empty());
  CHECK(log.lines() == std::vector<std::string>{"Pending " + ip, "Running " + ip});
}

TEST_CASE("ASlowStartIsReportedWithItsRealStartTime") {
  NodeWorld world;
  HeldPool pool;
  Metrics metrics;
  const auto node = StartHeldNode(world, &pool, &metrics);
  // The delay crosses into the next second.
  world.Pass(absl::FromUnixSeconds(absl::ToUnixSeconds(world.now()) + 1) - world.now() +
             absl::Milliseconds(800));
  const int64_t second = absl::ToUnixSeconds(world.now());
  world.Run("slow", "", kSpec);
  CHECK_FALSE(world.Status("slow").has_start_time());
  world.Pass(absl::Milliseconds(500));
  CHECK(world.Main("slow").state().waiting().reason() == "ContainerCreating");
  CHECK(world.Status("slow").start_time().seconds() == second);
  while (pool.RunOne()) world.Pass(absl::Milliseconds(1));
  CHECK(world.Status("slow").phase() == "Running");
}

TEST_CASE("APodThatWasNeverReportedGetsItsAddressFromTheNextKubelet") {
  NodeWorld world;
  HeldPool pool;
  Metrics metrics;
  auto node = StartHeldNode(world, &pool, &metrics);
  const std::string uid = world.Run("unreported", "", kSpec);
  const auto has_container = [&] {
    const auto state = world.runtime().State(uid);
    return state.ok() && !state->containers.empty();
  };
  while (pool.RunOne() && !has_container()) world.Pass(absl::Milliseconds(1));
  REQUIRE(has_container());
  node.reset();
  REQUIRE_FALSE(world.Status("unreported").has_start_time());
  world.UseDisk();
  CHECK(world.Status("unreported").phase() == "Running");
  CHECK(world.Status("unreported").pod_ip() == "10.0.0.1");
  CHECK(world.Main("unreported").restart_count() == 0);
}

}  // namespace
}  // namespace skiff::node
