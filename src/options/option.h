// The table of the options of clusters and workers.
//
// Threads: any. The table is constant, and lives as long as the process.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "absl/time/time.h"
#include "skiff/cluster.h"
#include "skiff/worker.h"

namespace skiff::options {

struct Option;

// The values of all options. One that both clusters and workers have is in `options`.
struct Settings {
  ClusterOptions options;
  WorkerOptions worker;
  // These two are resolved when the cluster opens, because a runtime may be added later.
  std::string runtime = "linux";
  std::string clock = "real";
  // Only the program has these two.
  std::string kubeconfig;
  bool stop_pods = false;

  std::set<const Option*> set_by_name;
};

using Slot = std::variant<bool*, int*, int64_t*, std::optional<uint64_t>*, LogVerbosity*,
                          absl::Duration*, std::string*, std::set<std::string>*,
                          std::vector<std::string>*, std::map<std::string, std::string>*>;

// Where the value of an option is kept.
struct Field {
  Slot (*slot)(Settings& settings);
  // Null unless both clusters and workers have a member for it.
  void (*copy_to_worker)(const ClusterOptions& from, WorkerOptions* to) = nullptr;
};

// What an option applies to. The library's clusters take the options of both kDev and kServer.
using Roles = unsigned;
inline constexpr Roles kDev = 1;
inline constexpr Roles kServer = 2;
inline constexpr Roles kWorker = 4;
inline constexpr Roles kProgramOnly = 8;  // In addition: the library lacks the option.
inline constexpr Roles kCluster = kDev | kServer;
inline constexpr Roles kBoth = kCluster | kWorker;

struct Option {
  // In C and Python. It is also the path of the member in C++.
  const char* name;
  Field field;
  Roles roles;
  // "--flag VALUE", or "" if the program lacks the option. Some words for the value have a meaning:
  // FILE and DIR are paths, TOKEN also takes @FILE, and a final ",..." makes text a list.
  const char* usage;
  // Markdown, with links relative to docs/.
  const char* help;
  // Null if the value in Settings() says it all.
  const char* default_text = nullptr;
};

struct Section {
  const char* title;  // Markdown.
  std::span<const Option> options;
};

std::span<const Section> Sections();

}  // namespace skiff::options
