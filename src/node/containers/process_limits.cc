#include "node/containers/process_limits.h"

#include <sys/resource.h>

#include <map>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/container_annotations.h"
#include "api/on_demand.h"
#include "base/status.h"

namespace skiff::node {
namespace {

absl::StatusOr<runtime::ProcessLimit> ParseUlimit(absl::string_view text) {
  static const auto& kResources = *new std::map<std::string, int>{
      {"as", RLIMIT_AS},           {"core", RLIMIT_CORE},         {"cpu", RLIMIT_CPU},
      {"data", RLIMIT_DATA},       {"fsize", RLIMIT_FSIZE},       {"locks", RLIMIT_LOCKS},
      {"memlock", RLIMIT_MEMLOCK}, {"msgqueue", RLIMIT_MSGQUEUE}, {"nice", RLIMIT_NICE},
      {"nofile", RLIMIT_NOFILE},   {"nproc", RLIMIT_NPROC},       {"rss", RLIMIT_RSS},
      {"rtprio", RLIMIT_RTPRIO},   {"rttime", RLIMIT_RTTIME},     {"sigpending", RLIMIT_SIGPENDING},
      {"stack", RLIMIT_STACK}};
  const auto invalid = [&](absl::string_view problem) {
    return absl::InvalidArgumentError(absl::StrCat("ulimit ", text, ": ", problem));
  };
  const std::vector<std::string> words = absl::StrSplit(text, absl::ByAnyChar("=:"));
  int64_t soft = 0;
  int64_t hard = 0;
  if (words.size() != 3 || !kResources.contains(words[0]) || !absl::SimpleAtoi(words[1], &soft) ||
      !absl::SimpleAtoi(words[2], &hard) || soft < -1 || hard < -1) {
    return invalid("expected NAME=SOFT:HARD, with a name such as nofile");
  }
  // -1 becomes RLIM_INFINITY.
  const runtime::ProcessLimit limit{kResources.at(words[0]), static_cast<uint64_t>(soft),
                                    static_cast<uint64_t>(hard)};
  if (limit.soft > limit.hard) return invalid("the soft limit is above the hard limit");
  rlimit own{};
  if (getrlimit(limit.resource, &own) != 0 || limit.hard > own.rlim_max) {
    return invalid(absl::StrCat("the node's hard limit is ", own.rlim_max,
                                "; raise it for the Skiff process, or ask for less"));
  }
  return limit;
}

}  // namespace

absl::Status ApplyProcessLimits(const corev1::Pod& pod, const runtime::Runtime& runtime,
                                runtime::ContainerSpec* spec) {
  const std::string ulimits = api::PodAnnotation(pod, api::kUlimitsAnnotation);
  if (!ulimits.empty() && runtime.UsesHostFileSystem()) {
    return absl::InvalidArgumentError(
        absl::StrCat("annotation ", api::kUlimitsAnnotation, " needs the RuntimeClass linux"));
  }
  for (const absl::string_view each : absl::StrSplit(ulimits, ',', absl::SkipEmpty())) {
    SKIFF_ASSIGN_OR_RETURN(spec->process_limits.emplace_back(), ParseUlimit(each));
  }
  const std::string log = api::PodAnnotation(pod, api::kLogLimitsAnnotation);
  spec->discards_output = log == "none";
  if (log.empty() || spec->discards_output) return absl::OkStatus();
  const std::vector<std::string> words = absl::StrSplit(log, ' ');
  if (words.size() != 2 || !absl::SimpleAtoi(words[0], &spec->log_max_bytes) ||
      !absl::SimpleAtoi(words[1], &spec->log_max_files)) {
    return absl::InvalidArgumentError(
        absl::StrCat("annotation ", api::kLogLimitsAnnotation, ": expected BYTES FILES, or none"));
  }
  return absl::OkStatus();
}

}  // namespace skiff::node
