#include "options/values.h"

#include <catch2/catch.hpp>
#include <set>
#include <string>

#include "options/description.h"
#include "options/settings.h"

namespace skiff::options {
namespace {

std::string ValueNamed(const std::string& name, const Settings& settings) {
  for (const Option* option : OptionsFor(kBoth)) {
    if (option->name == name) return ValueOf(*option, settings);
  }
  return "no such option";
}

TEST_CASE("AValueIsParsedByItsType") {
  struct Row {
    std::string name, text, value;
  };
  const Row rows[] = {
      {"strict", "true", "true"},
      {"strict", "1", "true"},
      {"strict", "0", "false"},
      {"nodes", "-3", "-3"},
      {"pod_max_pids", "4294967296", "4294967296"},
      {"seed", "18446744073709551615", "18446744073709551615"},
      {"seed", "0x2a", "42"},
      {"verbosity", "4", "4"},
      {"datastore.compaction_interval", "90", "1m30s"},
      {"datastore.compaction_interval", "0", "0"},
      {"certificate_lifetime", "1h30m", "1h30m"},
      {"data_dir", " a,\xff", " a,\xff"},
      {"datastore.prefix", "", ""},
      {"disable", "metrics, ingress,,", "ingress,metrics"},
      {"datastore.endpoints", "http://b,http://a", "http://b,http://a"},
      {"process_env", "A=b=c,d", "A=b=c,d"},
      {"labels", "a=", "a="},
      {"member.token", "@file", "@file"},
  };
  for (const Row& row : rows) {
    CAPTURE(row.name, row.text);
    Settings settings;
    CHECK(SetByName(row.name, row.text, &settings).ok());
    CHECK(ValueNamed(row.name, settings) == row.value);
  }
}

TEST_CASE("ABadNameOrValueIsExplainedAndChangesNothing") {
  struct Row {
    std::string name, text, error;
  };
  const std::string int32 = " is not an integer from -2147483648 to 2147483647";
  const Row rows[] = {
      {"node", "1", R"(there is no option "node"; did you mean "nodes"?)"},
      {"data-dir", "a", R"(there is no option "data-dir"; did you mean "data_dir"?)"},
      {"kubeconfig", "a", R"(there is no option "kubeconfig")"},
      {"", "", R"(there is no option "")"},
      {"strict", "yes", R"(option strict: "yes" is not true or false)"},
      {"strict", "\xff", R"(option strict: "\xff" is not true or false)"},
      {"nodes", "", R"(option nodes: "")" + int32},
      {"nodes", "1.5", R"(option nodes: "1.5")" + int32},
      {"nodes", "2147483648", R"(option nodes: "2147483648")" + int32},
      {"seed", "-1", R"(option seed: "-1" is not an integer from 0 to 18446744073709551615)"},
      {"verbosity", "5", R"(option verbosity: "5" is not an integer from 0 to 4)"},
      {"certificate_lifetime", "1d",
       R"(option certificate_lifetime: "1d" is not a duration; write seconds, or units as in )"
       "90s, 5m or 1h30m"},
      {"labels", "a", R"(option labels: "a" is not KEY=VALUE)"},
      {"labels", "=a", R"(option labels: "=a" is not KEY=VALUE)"},
  };
  for (const Row& row : rows) {
    Settings settings;
    const absl::Status status = SetByName(row.name, row.text, &settings);
    CHECK(absl::IsInvalidArgument(status));
    CHECK(std::string(status.message()) == row.error);
    CHECK(ValueNamed(row.name, settings) == ValueNamed(row.name, Settings()));
    CHECK(settings.set_by_name.empty());
  }
}

TEST_CASE("AListIsReplacedAndAMapGrows") {
  Settings settings;
  for (const char* text : {"a=1", "b=2", "a=3"}) {
    REQUIRE(SetByName("process_env", text, &settings).ok());
    REQUIRE(SetByName("disable", text, &settings).ok());
  }
  CHECK(ValueNamed("process_env", settings) == "a=3,b=2");
  CHECK(ValueNamed("disable", settings) == "a=3");
}

TEST_CASE("RowsShareNoNameNoFieldAndNoFlagOfOneCommand") {
  Settings settings;
  std::set<std::string> names;
  std::set<Slot> slots;
  for (const Option* option : OptionsFor(kBoth)) {
    CAPTURE(option->name);
    CHECK(names.insert(option->name).second);
    CHECK(slots.insert(option->field.slot(settings)).second);
    const bool shared = option->roles == kBoth && std::string(option->name) != "runtime";
    CHECK((option->field.copy_to_worker != nullptr) == shared);
    const bool is_switch = TypeOf(*option) == Type::kBoolean || TypeOf(*option) == Type::kVerbosity;
    CHECK((FlagOf(*option).empty() || ValueWordOf(*option).empty() == is_switch));
  }
  for (const Roles role : {kDev, kServer, kWorker}) {
    std::set<std::string> flags = {"config", "help"};
    for (const Option* option : OptionsFor(role)) {
      CAPTURE(option->name);
      CHECK((FlagOf(*option).empty() || flags.emplace(FlagOf(*option)).second));
    }
  }
}

TEST_CASE("SettingsBecomeTheOptionsOfOneRole") {
  struct Row {
    std::string name, text, cluster_error, worker_error;
  };
  const std::string runtime = R"(option runtime: "x" is not one of linux, process, fake)";
  const Row rows[] = {
      {"strict", "true", "", ""},
      {"nodes", "2", "", "option nodes: it does not apply to a worker"},
      {"node_ip", "192.0.2.1", "option node_ip: it does not apply to a cluster", ""},
      {"runtime", "x", runtime, runtime},
      {"clock", "x", R"(option clock: "x" is not one of real, virtual)",
       "option clock: it does not apply to a worker"},
      {"certificate_lifetime", "-1s", "option certificate_lifetime: it does not apply to a cluster",
       "option certificate_lifetime: it must not be negative or infinite"},
  };
  for (const Row& row : rows) {
    Settings settings;
    REQUIRE(SetByName(row.name, row.text, &settings).ok());
    CHECK(std::string(ClusterOptionsOf(settings).status().message()) == row.cluster_error);
    CHECK(std::string(WorkerOptionsOf(settings).status().message()) == row.worker_error);
  }
}

TEST_CASE("AWorkerGetsTheSharedOptions") {
  Settings settings;
  REQUIRE(SetByName("data_dir", "/d", &settings).ok());
  REQUIRE(SetByName("pod_max_pids", "7", &settings).ok());
  REQUIRE(SetByName("runtime", "fake", &settings).ok());
  REQUIRE(SetByName("name", "w", &settings).ok());
  const auto worker = WorkerOptionsOf(settings);
  REQUIRE(worker.ok());
  CHECK(worker->data_dir == "/d");
  CHECK(worker->pod_max_pids == 7);
  CHECK(worker->runtime == RuntimeKind::kFake);
  CHECK(worker->name == "w");
}

TEST_CASE("HelpTextHasNoLinks") {
  CHECK(PlainText("[A](a.md#b) (c) and [`d`](e). **Stored**") == "A (c) and `d`. Stored");
  CHECK(PlainText("HOST[:PORT]") == "HOST[:PORT]");
}

}  // namespace
}  // namespace skiff::options
