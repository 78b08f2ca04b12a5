#include "node/config/pressure.h"

#include <algorithm>
#include <tuple>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/node_fit.h"
#include "api/pod_resources.h"

namespace skiff::node {
namespace {

struct PressureSignalRow {
  const char* name;
  const char* condition;
  const char* resource;
  std::optional<client::Supply> client::NodeStats::*supply;
};
// Indexed by PressureSignal.
constexpr PressureSignalRow kPressureSignals[] = {
    {"memory.available", "MemoryPressure", "memory", &client::NodeStats::memory_bytes},
    {"nodefs.available", "DiskPressure", "ephemeral-storage", &client::NodeStats::disk_bytes},
    {"nodefs.inodesFree", "DiskPressure", "inodes", &client::NodeStats::inodes},
    {"pid.available", "PIDPressure", "pids", &client::NodeStats::pids},
};

const PressureSignalRow& RowOfSignal(PressureSignal signal) {
  return kPressureSignals[static_cast<size_t>(signal)];
}

bool IsCriticalPod(const corev1::Pod& pod) {
  constexpr int32_t kLowestCriticalPriority = 2'000'000'000;
  return pod.spec().priority() >= kLowestCriticalPriority;
}

std::optional<EvictionThreshold> ParseOneThreshold(absl::string_view text) {
  for (size_t i = 0; i < std::size(kPressureSignals); ++i) {
    if (!absl::ConsumePrefix(&text, absl::StrCat(kPressureSignals[i].name, "<"))) continue;
    EvictionThreshold out{static_cast<PressureSignal>(i)};
    if (absl::ConsumeSuffix(&text, "%")) {
      double percent = 0;
      if (!absl::SimpleAtod(text, &percent) || !(percent >= 0 && percent <= 100)) break;
      out.fraction = percent / 100;
      return out;
    }
    const auto amount = api::Quantity::Parse(text);
    if (!amount.ok() || amount->Sign() < 0) break;
    out.amount = amount->Value();
    return out;
  }
  return std::nullopt;
}

}  // namespace

absl::StatusOr<std::vector<EvictionThreshold>> ParseEvictionThresholds(absl::string_view text) {
  std::vector<EvictionThreshold> out;
  if (text == "none") return out;
  for (const absl::string_view part : absl::StrSplit(text, ',', absl::SkipWhitespace())) {
    const auto threshold = ParseOneThreshold(absl::StripAsciiWhitespace(part));
    if (!threshold) {
      return absl::InvalidArgumentError(absl::StrCat(
          "option eviction_hard: \"", part,
          "\" is not SIGNAL<QUANTITY or SIGNAL<PERCENT%; the signals are memory.available, "
          "nodefs.available, nodefs.inodesFree and pid.available"));
    }
    out.push_back(*threshold);
  }
  return out;
}

const char* Shortage::Condition() const { return RowOfSignal(signal).condition; }
const char* Shortage::Resource() const { return RowOfSignal(signal).resource; }

std::string Shortage::EvictionMessage() const {
  const bool bytes = signal == PressureSignal::kMemory || signal == PressureSignal::kDisk;
  const auto text = [bytes](int64_t amount) {
    if (!bytes) return absl::StrCat(amount);
    return api::Quantity::FromInt(amount, api::Quantity::Format::kBinarySi).ToString();
  };
  return absl::StrCat("The node was low on resource: ", Resource(),
                      ". Threshold quantity: ", text(threshold), ", available: ", text(available),
                      ". ");
}

std::vector<Shortage> FindShortages(const std::vector<EvictionThreshold>& thresholds,
                                    const client::NodeStats& stats) {
  std::vector<Shortage> out;
  for (const EvictionThreshold& threshold : thresholds) {
    const std::optional<client::Supply>& supply = stats.*RowOfSignal(threshold.signal).supply;
    if (!supply) continue;
    const int64_t least =
        threshold.amount +
        static_cast<int64_t>(threshold.fraction * static_cast<double>(supply->capacity));
    if (supply->available < least) out.push_back({threshold.signal, least, supply->available});
  }
  std::stable_sort(out.begin(), out.end(),
                   [](const Shortage& a, const Shortage& b) { return a.signal < b.signal; });
  return out;
}

std::vector<EvictionCandidate> RankForEviction(PressureSignal signal,
                                               std::vector<EvictionCandidate> candidates) {
  std::erase_if(candidates, [](const EvictionCandidate& candidate) {
    return IsCriticalPod(candidate.pod->As<corev1::Pod>());
  });
  const bool requestable = signal == PressureSignal::kMemory || signal == PressureSignal::kDisk;
  const auto rank = [&](const EvictionCandidate& candidate) {
    const corev1::PodSpec& spec = candidate.pod->As<corev1::Pod>().spec();
    const int64_t excess =
        candidate.usage - api::PodRequests(spec)[RowOfSignal(signal).resource].Value();
    return std::tuple(requestable && excess <= 0, spec.priority(), -excess);
  };
  std::stable_sort(candidates.begin(), candidates.end(),
                   [&](const auto& a, const auto& b) { return rank(a) < rank(b); });
  return candidates;
}

bool IsAdmittedUnder(absl::string_view condition, const corev1::Pod& pod) {
  if (IsCriticalPod(pod)) return true;
  return condition == "MemoryPressure" &&
         (pod.status().qos_class() != "BestEffort" ||
          api::Tolerates(pod.spec(), "node.kubernetes.io/memory-pressure", "", "NoSchedule"));
}

}  // namespace skiff::node
