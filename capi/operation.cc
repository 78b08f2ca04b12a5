#include "capi/operation.h"

#include <sys/timerfd.h>

#include <algorithm>
#include <cerrno>

#include "api/json_value.h"
#include "base/host_call.h"
#include "base/status.h"

namespace skiff::capi {
namespace {

// A zero delay stops the timer. Any setting makes the descriptor unreadable until it expires.
void SetStepTimer(int fd, absl::Duration delay) {
  const itimerspec setting{{}, absl::ToTimespec(delay)};
  timerfd_settime(fd, 0, &setting, nullptr);
}

skiff_step_state StateOfStep(sdk::StepState state) {
  switch (state) {
    case sdk::StepState::kPending:
      return SKIFF_STEP_PENDING;
    case sdk::StepState::kItem:
      return SKIFF_STEP_ITEM;
    case sdk::StepState::kNeedsInput:
      return SKIFF_STEP_NEEDS_INPUT;
    case sdk::StepState::kDone:
      break;
  }
  return SKIFF_STEP_DONE;
}

// The cleanup has no result: the Jobs that a map cannot delete have a TTL.
void FinishOperation(skiff_operation* operation) {
  Guard(nullptr, [operation] {
    return OnLargeStack([operation] {
      operation->Finish();
      operation->shared.Clear(operation->cluster.get());
      return absl::OkStatus();
    });
  });
}

absl::StatusOr<sdk::StepState> RunSteps(skiff_operation* operation, absl::Duration limit) {
  operation->timer.Lower();
  // The status stays only if a step throws, after which the state of the operation is unknown.
  operation->end = absl::InternalError("an earlier step of the operation was interrupted");
  absl::StatusOr<skiff_operation::Result> step = operation->Await(limit);
  operation->end.reset();
  if (step.ok() && step->state == sdk::StepState::kPending) {
    operation->timer.RaiseAfter(step->retry_in);
    return step->state;
  }
  operation->timer.Raise();
  if (!step.ok() || step->state == sdk::StepState::kDone) {
    operation->end = step.status();
    FinishOperation(operation);
  }
  SKIFF_RETURN_IF_ERROR(step.status());
  if (step->item.has_value()) operation->item = *std::move(step->item);
  return step->state;
}

}  // namespace

absl::Status StepTimer::Open() {
  ReserveStandardDescriptors();
  fd_.Reset(timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK));
  if (!fd_.valid()) return ErrnoStatus(errno, "timerfd_create");
  MarkForFork(fd_.get(), OnFork::kReplace);
  return absl::OkStatus();
}

void StepTimer::Raise() {
  MutexLock lock(&mutex_);
  if (!std::exchange(raised_, true)) SetStepTimer(fd_.get(), absl::Nanoseconds(1));
}

void StepTimer::Lower() {
  MutexLock lock(&mutex_);
  raised_ = false;
  SetStepTimer(fd_.get(), absl::ZeroDuration());
}

void StepTimer::RaiseAfter(absl::Duration delay) {
  MutexLock lock(&mutex_);
  if (raised_ || delay == absl::InfiniteDuration()) return;
  SetStepTimer(fd_.get(), std::clamp(delay, absl::Nanoseconds(1), absl::Hours(24)));
}

StepItem ItemOfReport(sdk::JobReport report) {
  StepItem item;
  item.json = JobResultJson(report, report.log_error);
  item.json.insert(1, "\"name\":" + api::JsonString(report.name) + ",");
  item.outputs.push_back({SKIFF_OUTPUT_LOG, "", std::move(report.output)});
  if (!report.streams_merged) {
    item.outputs.push_back({SKIFF_OUTPUT_STDOUT, "", std::move(report.out)});
    item.outputs.push_back({SKIFF_OUTPUT_STDERR, "", std::move(report.err)});
  }
  for (auto& [path, content] : report.files) {
    item.outputs.push_back({SKIFF_OUTPUT_FILE, path, std::move(content)});
  }
  for (auto& [path, why] : report.file_errors) {
    item.outputs.push_back({SKIFF_OUTPUT_FILE_ERROR, path, std::move(why)});
  }
  return item;
}

}  // namespace skiff::capi

extern "C" {

int skiff_operation_fd(const skiff_operation* operation) {
  return operation == nullptr ? -1 : operation->timer.fd();
}

skiff_code skiff_operation_next(skiff_operation* operation, int64_t wait_ms, skiff_step* step,
                                skiff_error** error) {
  namespace capi = skiff::capi;
  return capi::Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(
        capi::Check({capi::Pointer("operation", operation), capi::Pointer("step", step)}));
    if (operation->inherited()) return skiff::InheritedHandleError();
    operation->outputs.clear();
    operation->item = {};
    auto state = skiff::sdk::StepState::kDone;
    if (operation->end.has_value()) {
      SKIFF_RETURN_IF_ERROR(*operation->end);
    } else {
      SKIFF_ASSIGN_OR_RETURN(state, capi::RunSteps(operation, capi::Limit(wait_ms)));
    }
    for (const capi::StepItem::Output& each : operation->item.outputs) {
      operation->outputs.push_back(
          {each.kind, each.path.c_str(), each.data.c_str(), each.data.size()});
    }
    *step = {capi::StateOfStep(state), operation->item.json.c_str(), operation->outputs.data(),
             operation->outputs.size()};
    return absl::OkStatus();
  });
}

void skiff_operation_free(skiff_operation** operation) {
  if (operation == nullptr || *operation == nullptr) return;
  skiff_operation* const freed = std::exchange(*operation, nullptr);
  if (!freed->inherited()) skiff::capi::FinishOperation(freed);
  delete freed;
}

}  // extern "C"
