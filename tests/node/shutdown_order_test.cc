#include "node/termination/shutdown_order.h"

#include <catch2/catch.hpp>
#include <deque>

namespace skiff::node {
namespace {

TEST_CASE("pods stop by priority, and storage drivers after their consumers") {
  struct Given {
    const char* uid;
    int priority;
    bool consumer = false;
    bool driver = false;
  };
  struct Row {
    std::vector<Given> pods;
    std::vector<std::vector<std::string>> groups;
  };
  const Row rows[] = {
      {{}, {}},
      {{{"a", 5}, {"b", -1}, {"c", 5, true}}, {{"b"}, {"a", "c"}}},
      {{{"driver", 0, false, true}, {"db", 5, true}, {"dns", 9}}, {{"db"}, {"driver"}, {"dns"}}},
      {{{"driver", 9, false, true}, {"db", 0, true}, {"dns", 5}}, {{"db"}, {"dns"}, {"driver"}}},
      {{{"lower", 0, false, true}, {"upper", 9, true, true}, {"db", 0, true}},
       {{"db"}, {"upper"}, {"lower"}}},
  };
  for (const Row& row : rows) {
    std::deque<corev1::PodSpec> specs;
    std::vector<ShutdownCandidate> pods;
    for (const Given& given : row.pods) {
      corev1::PodSpec& spec = specs.emplace_back();
      spec.set_priority(given.priority);
      spec.add_volumes()->mutable_volume_source()->mutable_host_path();
      spec.add_containers()->add_volume_mounts()->set_mount_propagation(
          given.driver ? "Bidirectional" : "HostToContainer");
      pods.push_back({given.uid, &spec, given.consumer});
    }
    CHECK(ShutdownGroups(pods) == row.groups);
  }
}

}  // namespace
}  // namespace skiff::node
