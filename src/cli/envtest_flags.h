// Translates kube-apiserver's flags and the SKIFF_ENVTEST_* variables into a cluster's settings.
//
// Threads: any. ApiServerSettingsOf reads the environment and the files that the flags name.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/serving/api_overrides.h"

namespace skiff::cli {

// The flags of a Go program: --NAME=VALUE, --NAME VALUE, or --NAME for "true".
class StandInFlags {
 public:
  // kInvalidArgument: a word is neither a flag nor a flag's value.
  static absl::StatusOr<StandInFlags> Parse(const std::vector<std::string>& words);

  // Removes a flag and returns its last value, or `fallback` if it is absent.
  std::string Take(const std::string& name, const std::string& fallback = "");
  // Removes a flag that may be repeated, and returns the items of its comma-separated values.
  std::vector<std::string> TakeList(const std::string& name);
  // Returns the names of the flags that nobody has taken.
  std::vector<std::string> Remaining() const;

 private:
  std::map<std::string, std::vector<std::string>> values_;
};

struct ApiServerSettings {
  ClusterOptions options;
  server::ApiOverrides overrides;
  std::vector<std::string> warnings;  // About flags and plugins that have no effect.
};

// An error names the flag or variable.
absl::StatusOr<ApiServerSettings> ApiServerSettingsOf(StandInFlags flags);

}  // namespace skiff::cli
