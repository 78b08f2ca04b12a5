#include "api/on_demand.h"

#include <algorithm>
#include <map>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/conditions.h"
#include "api/container_annotations.h"

namespace skiff::api {

bool IsOnDemand(const corev1::Pod& pod) {
  return pod.metadata().annotations().contains(kRunsAnnotation) && !pod.spec().containers().empty();
}

bool RunsOnDemand(const corev1::Pod& pod, absl::string_view container) {
  return IsOnDemand(pod) && pod.spec().containers(0).name() == container;
}

bool IsFilesContainer(const corev1::Pod& pod, absl::string_view container) {
  const auto& added = pod.spec().ephemeral_containers();
  return absl::StartsWith(container, kFilesContainerPrefix) && IsOnDemand(pod) &&
         std::any_of(added.begin(), added.end(), [&](const corev1::EphemeralContainer& each) {
           return each.ephemeral_container_common().name() == container;
         });
}

int RequestedRuns(const corev1::Pod& pod) {
  int runs = 0;
  return absl::SimpleAtoi(PodAnnotation(pod, kRunsAnnotation), &runs) ? std::max(runs, 0) : 0;
}

std::string FormatSignalRequest(const SignalRequest& request) {
  return absl::StrCat(request.serial, " ", request.run, " ", request.signal);
}

SignalRequest SignalRequestOf(const corev1::Pod& pod) {
  constexpr int kHighestSignal = 64;
  const std::vector<std::string> words = absl::StrSplit(PodAnnotation(pod, kSignalAnnotation), ' ');
  SignalRequest out;
  const bool valid = words.size() == 3 && absl::SimpleAtoi(words[0], &out.serial) &&
                     absl::SimpleAtoi(words[1], &out.run) &&
                     absl::SimpleAtoi(words[2], &out.signal) && out.signal > 0 &&
                     out.signal <= kHighestSignal;
  return valid ? out : SignalRequest();
}

std::string FormatProcessReport(const ProcessReport& report) {
  return absl::StrCat(
      "run=", report.run, " pid=", report.pid, " started=", absl::ToUnixNanos(report.started_at),
      " finished=", absl::ToUnixNanos(report.finished_at), " signal=", report.signal_serial);
}

std::optional<ProcessReport> ProcessReportOf(const corev1::Pod& pod) {
  const auto* condition = FindCondition(pod.status().conditions(), kProcessCondition);
  if (condition == nullptr) return std::nullopt;
  std::map<std::string, int64_t> numbers;
  for (const absl::string_view word : absl::StrSplit(condition->message(), ' ')) {
    const std::pair<std::string, std::string> field = absl::StrSplit(word, '=');
    int64_t number = 0;
    if (absl::SimpleAtoi(field.second, &number)) numbers[field.first] = number;
  }
  return ProcessReport{static_cast<int>(numbers["run"]), numbers["pid"],
                       absl::FromUnixNanos(numbers["started"]),
                       absl::FromUnixNanos(numbers["finished"]), numbers["signal"]};
}

}  // namespace skiff::api
