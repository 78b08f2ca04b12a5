// Decides what a simulated container does. A setting such as "run-seconds" comes from the first of:
// the annotation fake.skiff.dev/KEY.CONTAINER, the annotation fake.skiff.dev/KEY, the first
// matching rule that has it, and auto-completion. docs/test-harness.md describes the file of rules.
//
// Threads: any; the rules do not change once loaded.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "api/selector.h"
#include "api/types.h"
#include "client/node_stats.h"

namespace skiff::node {

// Names the setting whose pod-wide annotation is a default of Skiff's, which a rule overrides.
inline constexpr char kDefaultedAnnotation[] = "fake.skiff.dev/defaulted";

struct PodRule {
  // Patterns of fnmatch(3). An empty one matches everything.
  std::string image;
  std::string container;
  std::string name_space;
  std::string owner_kind;  // In lower case.
  std::string owner_name;
  api::LabelSelector labels;
  std::map<std::string, std::string, std::less<>> settings;
};

class PodRules {
 public:
  // Reads the rules, if `path` is not empty. Returns null if there is neither a path nor
  // auto-completion. kNotFound: the file. kInvalidArgument names the field.
  static absl::StatusOr<std::shared_ptr<const PodRules>> Load(const std::string& path,
                                                              bool auto_complete);
  PodRules(std::vector<PodRule> rules, bool auto_complete)
      : rules_(std::move(rules)), auto_complete_(auto_complete) {}

  bool auto_complete() const { return auto_complete_; }

  // Returns what the rules or auto-completion set for a container, whatever its annotations say.
  std::optional<std::string> Find(const corev1::Pod& pod, const std::string& container,
                                  absl::string_view key) const;

  // Adds the effective setting `key` of each container as fake.skiff.dev/KEY.CONTAINER, which is
  // the form that the runtime reads. An empty key means all settings.
  void AddAnnotations(const corev1::Pod& pod, absl::string_view key,
                      std::map<std::string, std::string>* annotations) const;

 private:
  const std::vector<PodRule> rules_;
  const bool auto_complete_;
};

// Returns a container's effective setting, or nothing. `rules` may be null.
std::optional<std::string> SimulatedSetting(const PodRules* rules, const corev1::Pod& pod,
                                            const std::string& container, absl::string_view key);

// Returns what cpu-usage and memory-usage state. A missing or malformed setting counts as zero.
client::ResourceUsage SimulatedUsage(const PodRules* rules, const corev1::Pod& pod,
                                     const std::string& container);

}  // namespace skiff::node
