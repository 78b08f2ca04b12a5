#include "worker/nodes/stop_wait.h"

#include <algorithm>
#include <cstdlib>
#include <string>

#include "absl/strings/str_cat.h"

namespace skiff::worker {
namespace {

constexpr absl::Duration kStopPollPeriod = absl::Milliseconds(10);

std::string DescribeStoppingPods(std::vector<node::StoppingPod> pods, absl::Duration most) {
  constexpr size_t kNamed = 5;
  std::sort(pods.begin(), pods.end(), [](const auto& a, const auto& b) {
    return a.grace_left != b.grace_left ? a.grace_left > b.grace_left : a.name < b.name;
  });
  std::string out =
      absl::StrCat("waiting for ", pods.size(), pods.size() == 1 ? " pod" : " pods", " to stop: ");
  for (size_t i = 0; i < std::min(pods.size(), kNamed); ++i) {
    const absl::Duration left = absl::Ceil(std::min(pods[i].grace_left, most), absl::Seconds(1));
    absl::StrAppend(&out, i == 0 ? "" : ", ", pods[i].name, " (up to ", absl::ToInt64Seconds(left),
                    "s)");
  }
  if (pods.size() > kNamed) absl::StrAppend(&out, " and ", pods.size() - kNamed, " more");
  return out;
}

}  // namespace

absl::Status StopWait::ReadLimit() {
  const char* const text = std::getenv("SKIFF_STOP_TIMEOUT");
  if (text == nullptr || *text == '\0') return absl::OkStatus();
  const bool parsed =
      absl::ParseDuration(text, &limit_) || absl::ParseDuration(absl::StrCat(text, "s"), &limit_);
  if (parsed && limit_ >= absl::ZeroDuration()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("SKIFF_STOP_TIMEOUT: \"", text, "\" is not a duration such as 0, 5s or 2m"));
}

absl::Status StopWait::Wait(absl::Duration timeout,
                            absl::FunctionRef<std::vector<node::StoppingPod>()> pending) {
  const absl::Duration start = clock_.Monotonic();
  absl::Duration end;
  {
    const MutexLock lock(&mutex_);
    if (!end_) end_ = start + limit_;
    end = *end_;
  }
  while (true) {
    std::vector<node::StoppingPod> pods = pending();
    const absl::Duration now = clock_.Monotonic();
    if (pods.empty() || now >= end) return absl::OkStatus();
    if (now - start >= timeout) {
      return absl::DeadlineExceededError(DescribeStoppingPods(std::move(pods), end - now));
    }
    const MutexLock lock(&mutex_);
    if (changed_.AwaitFor(&mutex_, kStopPollPeriod,
                          [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return cancelled_; })) {
      return absl::UnavailableError("the cluster is closed");
    }
  }
}

void StopWait::Cancel() {
  const MutexLock lock(&mutex_);
  cancelled_ = true;
  changed_.NotifyAll();
}

bool StopWait::begun() const {
  const MutexLock lock(&mutex_);
  return end_.has_value();
}

}  // namespace skiff::worker
