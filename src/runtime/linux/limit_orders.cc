#include "runtime/linux/limit_orders.h"

#include <algorithm>
#include <csignal>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "runtime/linux/head_process.h"
#include "runtime/signals.h"

namespace skiff::runtime {
namespace {

constexpr absl::Duration kLongestLimitOrder = absl::Seconds(2);
// The shim adds durations to the present time, in 64 bits of nanoseconds.
constexpr absl::Duration kLongestLimit = absl::Hours(100 * 365 * 24);

int64_t LimitNanos(absl::Duration time) {
  return absl::ToInt64Nanoseconds(std::clamp(time, absl::Nanoseconds(1), kLongestLimit));
}

absl::Status StatusOfLimitAnswer(const absl::StatusOr<std::string>& answer) {
  if (!answer.ok() || *answer == "ok") return answer.status();
  if (*answer == "gone") return absl::NotFoundError("the container is not running");
  return absl::UnimplementedError("the pod's shim is too old to enforce limits");
}

}  // namespace

std::string LimitsWord(const ContainerSpec& container, const std::string& image_stop_signal) {
  const ShimLimits& limits = container.limits;
  return absl::StrCat(
      ParseSignal(limits.stop_signal).value_or(ParseSignal(image_stop_signal).value_or(SIGTERM)),
      " ", LimitNanos(limits.grace), " ",
      limits.run_time < kLongestLimit ? LimitNanos(limits.run_time) : 0, " ", limits.disk_bytes,
      " ", container.files.outputs.empty() ? 0 : 1);
}

std::string DeadlineWord(absl::Time deadline) {
  if (deadline == absl::InfiniteFuture()) return "0";
  return absl::StrCat(std::max<int64_t>(1, absl::ToUnixNanos(deadline)));
}

absl::Status OrderStop(const std::string& dir, const std::string& container, StopCause cause,
                       absl::Duration grace) {
  return StatusOfLimitAnswer(OrderHead(
      dir,
      {"stop", container, absl::StrCat(static_cast<int>(cause)), absl::StrCat(LimitNanos(grace))},
      kLongestLimitOrder));
}

absl::Status OrderDeadline(const std::string& dir, absl::Time deadline) {
  return StatusOfLimitAnswer(
      OrderHead(dir, {"deadline", DeadlineWord(deadline)}, kLongestLimitOrder));
}

}  // namespace skiff::runtime
