// Members that each have a node, as `skiff server --nodes 1` runs them: the kubelet reads from its
// own member and restarts with it, while the containers keep running.
#include <catch2/catch.hpp>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "api/types.h"
#include "client/informer.h"
#include "loops/virtual_time.h"
#include "network/simulated_network.h"
#include "node/node.h"
#include "runtime/fake/fake_runtime.h"
#include "server/membership/member_group.h"
#include "tests/temp_dir.h"

namespace skiff::sim {
namespace {

constexpr int kMembers = 3;

// When each container started, by pod UID.
using StartTimes = std::map<std::string, absl::Time>;

class MembersWithNodes {
 public:
  explicit MembersWithNodes(uint64_t seed) : time_(seed, /*permute=*/true) {
    auto opened = server::MemberGroup::Open({}, &time_, nullptr, &metrics_);
    REQUIRE(opened.ok());
    group_ = *std::move(opened);
    front_ = time_.New("front");
    for (int i = 0; i < kMembers; ++i) StartKubelet(i);
    Pass(absl::Seconds(10));
  }
  ~MembersWithNodes() {
    for (int i = 0; i < kMembers; ++i) Crash(i);
  }

  bool up(int member) const { return machines_[member].kubelet != nullptr; }
  server::MemberGroup& group() { return *group_; }
  Executor* front() { return front_.get(); }

  void Pass(absl::Duration span) {
    time_.Run([&] { time_.sim().RunFor(span); });
  }

  void Crash(int member) {
    if (!up(member)) return;
    Machine& machine = machines_[member];
    machine.kubelet->Stop(/*remove_pods=*/false).IgnoreError();
    time_.Run([&] { machine.containers = machine.runtime->Save(); });
    machine.loop->Stop();
    time_.Run([&] { group_->Kill(member).IgnoreError(); });
    machine.kubelet.reset();
    machine.runtime.reset();
    stopped_loops_.push_back(std::move(machine.loop));
  }

  void Restart(int member) {
    Crash(member);
    absl::Status started;
    time_.Run([&] { started = group_->Restart(member); });
    REQUIRE(started.ok());
    StartKubelet(member);
  }

  // The write may fail while there is no quorum. Its outcome is not awaited.
  void CreatePod(int member) {
    auto pod = std::make_unique<corev1::Pod>();
    pod->mutable_metadata()->set_name(absl::StrCat("pod-", pods_++));
    pod->mutable_metadata()->set_namespace_("default");
    pod->mutable_spec()->set_node_name(absl::StrCat("node-", member));
    // No eviction from an unreachable node: every container that ends is a fault.
    pod->mutable_spec()->add_tolerations()->set_operator_("Exists");
    corev1::Container* container = pod->mutable_spec()->add_containers();
    container->set_name("main");
    container->set_image("any");
    std::vector<client::Write> writes;
    writes.push_back(client::Write::Create(std::move(pod)));
    time_.Run(
        [&] { group_->client()->Commit(std::move(writes), front_.get(), [](const auto&) {}); });
  }

  StartTimes Running() {
    StartTimes out;
    time_.Run([&] {
      for (const Machine& machine : machines_) {
        const auto saved = machine.runtime ? machine.runtime->Save() : machine.containers;
        for (const auto& [uid, pod] : saved.pods) {
          for (const runtime::ContainerState& each : pod.state.containers) {
            if (each.phase == runtime::ContainerPhase::kRunning) out[uid] = each.started_at;
          }
        }
      }
    });
    return out;
  }

  size_t StoredPods() {
    return group_->Latest()->Count(store::Prefix(api::ResourceOf<corev1::Pod>()));
  }

 private:
  struct Machine {
    network::SimulatedNetwork network{"10.128.0.0/24"};
    runtime::FakeRuntime::Saved containers;  // While the process is down.
    std::unique_ptr<Loop> loop;
    std::unique_ptr<runtime::FakeRuntime> runtime;
    std::unique_ptr<node::Node> kubelet;
  };

  void StartKubelet(int member) {
    Machine& machine = machines_[member];
    machine.loop = time_.New("node");
    machine.runtime = std::make_unique<runtime::FakeRuntime>(machine.loop.get());
    machine.runtime->Restore(machine.containers);
    node::NodeOptions options;
    options.name = absl::StrCat("node-", member);
    options.state_dir = absl::StrCat(dir_.path(), "/", options.name);
    options.cpu_millis = 4000;
    options.memory_bytes = int64_t{8} << 30;
    options.default_runtime = "fake";
    options.runtimes["fake"] = machine.runtime.get();
    options.networks["fake"] = &machine.network;
    machine.kubelet = std::make_unique<node::Node>(
        std::move(options), &group_->plane(member)->server(), machine.loop.get(), time_.pool(),
        Logger(nullptr, "node"), &metrics_);
    machine.kubelet->Start();
  }

  TempDir dir_;
  Metrics metrics_;
  VirtualTime time_;
  std::unique_ptr<Loop> front_;
  std::vector<std::unique_ptr<Loop>> stopped_loops_;
  Machine machines_[kMembers];
  std::unique_ptr<server::MemberGroup> group_;
  int pods_ = 0;
};

// Requires that every container of `seen` still runs, and adds the new ones.
void RequireStillRunning(MembersWithNodes* members, StartTimes* seen) {
  StartTimes now = members->Running();
  for (const auto& [uid, started] : *seen) {
    REQUIRE(now.contains(uid));
    REQUIRE(now[uid] == started);
  }
  *seen = std::move(now);
}

TEST_CASE("ContainersSurviveRandomRestartsOfTheirMembers") {
  const uint64_t seed = GENERATE(range(1, 9));
  CAPTURE(seed);
  MembersWithNodes members(seed);
  Rng rng(seed);
  StartTimes seen;
  for (int step = 0; step < 60; ++step) {
    const int member = static_cast<int>(rng.Below(kMembers));
    const uint64_t action = rng.Below(8);
    if (action == 0) {
      members.Crash(member);
    } else if (action < 3 || !members.up(member)) {
      members.Restart(member);
    } else {
      members.CreatePod(member);
    }
    members.Pass(absl::Milliseconds(static_cast<int64_t>(rng.Below(3000))));
    RequireStillRunning(&members, &seen);
  }
  for (int i = 0; i < kMembers; ++i) {
    if (!members.up(i)) members.Restart(i);
  }
  members.Pass(absl::Seconds(40));
  RequireStillRunning(&members, &seen);
  CHECK(seen.size() > 3);
  CHECK(seen.size() == members.StoredPods());
}

TEST_CASE("AMemberWithoutAQuorumLeavesItsPodsAloneAndResumesPromptly") {
  MembersWithNodes members(1);
  members.CreatePod(0);
  members.Pass(absl::Seconds(2));
  StartTimes seen = members.Running();
  REQUIRE(seen.size() == 1);
  for (int i = 0; i < kMembers; ++i) members.Crash(i);
  members.Restart(0);
  members.Pass(absl::Minutes(5));
  RequireStillRunning(&members, &seen);

  members.Restart(1);
  members.Pass(absl::Seconds(6));
  members.CreatePod(0);
  members.Pass(absl::Seconds(2));
  RequireStillRunning(&members, &seen);
  CHECK(seen.size() == 2);
}

TEST_CASE("AnInformerOfALaggingMemberSyncsOnlyWithAllAcknowledgedWrites") {
  MembersWithNodes members(2);
  server::MemberGroup& group = members.group();
  group.Run([&] { group.Cut(2, true).IgnoreError(); });
  members.Pass(absl::Seconds(10));
  members.CreatePod(0);
  members.Pass(absl::Seconds(2));
  REQUIRE(members.StoredPods() == 1);

  client::Informer informer(&group.plane(2)->server(), members.front(),
                            api::ResourceOf<corev1::Pod>());
  std::vector<size_t> sizes_at_sync;
  informer.AddHandler([&](const api::ObjectPtr& before, const api::ObjectPtr& now) {
    if (before == nullptr && now == nullptr) sizes_at_sync.push_back(informer.objects().size());
  });
  group.Run([&] { informer.Start(); });
  members.Pass(absl::Seconds(30));
  CHECK_FALSE(informer.synced());
  group.Run([&] { group.Cut(2, false).IgnoreError(); });
  members.Pass(absl::Seconds(10));
  CHECK(sizes_at_sync == std::vector<size_t>{1});
  group.Run([&] { informer.Stop(); });
}

}  // namespace
}  // namespace skiff::sim
