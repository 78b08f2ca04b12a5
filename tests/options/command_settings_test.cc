#include "options/command_settings.h"

#include <catch2/catch.hpp>
#include <string>

#include "base/status.h"
#include "options/values.h"

namespace skiff::options {
namespace {

// Returns the value of an option, or the error. `flags` is written as a file too.
std::string Outcome(Roles role, const std::string& file, const std::string& flags,
                    const std::string& name) {
  const auto settings = [&]() -> absl::StatusOr<Settings> {
    SKIFF_ASSIGN_OR_RETURN(const GivenValues from_file, ParseConfig(file, "f.yaml", role));
    SKIFF_ASSIGN_OR_RETURN(const GivenValues from_flags, ParseConfig(flags, "flags", role));
    return CommandSettings(role, from_file, from_flags);
  }();
  if (!settings.ok()) return std::string(settings.status().message());
  for (const Option* option : OptionsFor(role)) {
    if (option->name == name) return ValueOf(*option, *settings);
  }
  return "no error";
}

TEST_CASE("AFlagReplacesTheFileAndTheFileReplacesTheDefault") {
  struct Row {
    Roles role;
    std::string file, flags, name, value;
  };
  const Row rows[] = {
      {kDev, "", "", "nodes", "1"},
      {kServer, "# Empty.", "", "nodes", "0"},
      {kServer, "", "", "member.listen", "127.0.0.1:2380"},
      {kDev, "", "", "listen", "127.0.0.1:6443"},
      {kWorker, "", "", "certificate_lifetime", "8760h"},
      {kDev, "nodes: 3", "", "nodes", "3"},
      {kDev, "nodes: 3", "nodes: 4", "nodes", "4"},
      {kDev, "nodes: 3", "strict: true", "nodes", "3"},
      {kDev, "strict: true", "strict: false", "strict", "false"},
      {kDev, "listen: ''", "", "listen", ""},
      {kDev, "", "", "verbosity", "2"},
      {kDev, "verbose: true", "", "verbosity", "3"},
      {kDev, "verbose: true", "verbose: false", "verbosity", "2"},
      {kDev, "auto-advance: true", "", "clock", "virtual"},
      {kDev, "disable: [metrics, ingress]", "", "disable", "ingress,metrics"},
      {kDev, "disable: metrics,ingress", "", "disable", "ingress,metrics"},
      {kDev, "disable: [metrics]", "disable: [ingress]", "disable", "ingress"},
      {kDev, "ingress-trusted-proxies: [a, b]", "", "ingress_trusted_proxies", "a,b"},
      {kServer, "name: 12", "", "member.name", "12"},
      {kWorker, "name: w", "", "name", "w"},
      {kServer, "datastore-compaction-interval: 0", "", "datastore.compaction_interval", "0"},
      {kWorker, "label: {a: b, c: 1}", "", "labels", "a=b,c=1"},
      {kWorker, "label: {a: b}", "label: [c=d, e=f]", "labels", "c=d,e=f"},
      {kServer, "join: '@/absent'", "join: abc", "member.token", "abc"},
  };
  for (const Row& row : rows) {
    CAPTURE(row.file, row.flags, row.name);
    CHECK(Outcome(row.role, row.file, row.flags, row.name) == row.value);
  }
}

TEST_CASE("AnErrorNamesTheFileAndTheKey") {
  struct Row {
    Roles role;
    std::string file, error;
  };
  const Row rows[] = {
      {kDev, "data_dir: a",
       R"(data_dir: `skiff dev` has no such option; did you mean "data-dir"?)"},
      {kDev, "join: a", "join: `skiff dev` has no such option; it belongs to another command"},
      {kWorker, "config: a", "config: `skiff node` has no such option"},
      {kDev, "nodes: two", R"(nodes: "two" is not an integer)"},
      {kDev, "nodes: [1]", "nodes: a single value is expected"},
      {kDev, "nodes:", "nodes: the value is missing"},
      {kDev, "strict: maybe", R"(strict: "maybe" is not true or false)"},
      {kDev, "verbose: 4", R"(verbose: "4" is not true or false)"},
      {kDev, "disable: [[a]]", "disable: a single value is expected"},
      {kServer, "name: true", "name: text is expected; put the value in quotes"},
      {kWorker, "label: a", R"(label: "a" is not KEY=VALUE)"},
      {kWorker, "token: '@/absent'", "token: cannot read a token from /absent"},
      {kDev, "[nodes]", "it must be a mapping"},
      {kDev, "nodes: 1\n---\nnodes: 2", "it must hold one YAML document"},
  };
  for (const Row& row : rows) {
    CHECK_THAT(Outcome(row.role, row.file, "", ""),
               Catch::Matchers::StartsWith("f.yaml: " + row.error));
  }
  for (const char* malformed : {"{", "nodes: 1\nnodes: 2", "nodes: 010"}) {
    CHECK_THAT(Outcome(kDev, malformed, "", ""), Catch::Matchers::StartsWith("f.yaml: "));
  }
}

}  // namespace
}  // namespace skiff::options
