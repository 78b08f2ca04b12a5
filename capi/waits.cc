// The pollable forms of the long waits.
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "capi/operation.h"
#include "sdk/jobs/job_wait.h"
#include "sdk/pods/exec_wait.h"
#include "sdk/pods/log_follow.h"
#include "sdk/sandboxes/sandbox_wait.h"
#include "sdk/waits/condition_wait.h"

using skiff::capi::AccessForOperation;
using skiff::capi::Check;
using skiff::capi::Guard;
using skiff::capi::Limit;
using skiff::capi::NamespaceOf;
using skiff::capi::OpenOperation;
using skiff::capi::OptionalText;
using skiff::capi::Pointer;
using skiff::capi::StepItem;
using skiff::capi::Text;

namespace {

StepItem NoItem(std::monostate) { return {}; }

StepItem ItemOfJson(std::string json) { return {std::move(json), {}}; }

StepItem ItemOfLogPiece(std::string piece) {
  StepItem item;
  item.outputs.push_back({SKIFF_OUTPUT_LOG, "", std::move(piece)});
  return item;
}

StepItem ItemOfExec(skiff::ExecResult result) {
  StepItem item{absl::StrCat(R"({"exitCode":)", result.exit_code, "}"), {}};
  item.outputs.push_back({SKIFF_OUTPUT_STDOUT, "", std::move(result.out)});
  item.outputs.push_back({SKIFF_OUTPUT_STDERR, "", std::move(result.err)});
  return item;
}

absl::StatusOr<skiff::sdk::JobWaitOptions> ReadJobFlags(int flags, int64_t timeout_ms) {
  constexpr int kKnown = SKIFF_JOB_ADVANCE_CLOCK | SKIFF_JOB_CANCEL | SKIFF_JOB_READ_FILES |
                         SKIFF_JOB_READ_LOG | SKIFF_JOB_SKIP_UNFINISHED;
  if ((flags & ~kKnown) != 0) {
    return absl::InvalidArgumentError("the argument `flags` has a bit that is no skiff_job_flag");
  }
  return skiff::sdk::JobWaitOptions{.timeout = Limit(timeout_ms),
                                    .advance_clock = (flags & SKIFF_JOB_ADVANCE_CLOCK) != 0,
                                    .cancel = (flags & SKIFF_JOB_CANCEL) != 0,
                                    .read_files = (flags & SKIFF_JOB_READ_FILES) != 0,
                                    .read_log = (flags & SKIFF_JOB_READ_LOG) != 0,
                                    .skip_unfinished = (flags & SKIFF_JOB_SKIP_UNFINISHED) != 0};
}

}  // namespace

extern "C" {

skiff_code skiff_wait_open(skiff_cluster* cluster, const char* kind, const char* name_space,
                           const char* name, const char* condition, int64_t timeout_ms,
                           skiff_operation** operation, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(auto* const access, AccessForOperation(cluster, operation));
    SKIFF_RETURN_IF_ERROR(Check({Text("kind", kind), OptionalText("name_space", name_space),
                                 Text("name", name), Text("condition", condition)}));
    SKIFF_ASSIGN_OR_RETURN(auto wait, skiff::sdk::WaitForCondition(
                                          access, {kind, NamespaceOf(cluster, name_space), name},
                                          condition, Limit(timeout_ms)));
    return OpenOperation(cluster, std::move(wait), NoItem, operation);
  });
}

skiff_code skiff_job_wait_open(skiff_cluster* cluster, const char* name_space,
                               const char* const* names, int flags, int64_t timeout_ms,
                               skiff_operation** operation, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(auto* const access, AccessForOperation(cluster, operation));
    SKIFF_RETURN_IF_ERROR(Check({OptionalText("name_space", name_space), Pointer("names", names)}));
    std::vector<std::string> jobs;
    for (const char* const* name = names; *name != nullptr; ++name) {
      SKIFF_RETURN_IF_ERROR(Check({Text("names", *name)}));
      jobs.emplace_back(*name);
    }
    SKIFF_ASSIGN_OR_RETURN(const auto options, ReadJobFlags(flags, timeout_ms));
    return OpenOperation(
        cluster, skiff::sdk::WaitForJobs(access, NamespaceOf(cluster, name_space), jobs, options),
        skiff::capi::ItemOfReport, operation);
  });
}

skiff_code skiff_job_start_open(skiff_cluster* cluster, const char* manifest,
                                const char* name_space, int flags, int64_t timeout_ms,
                                skiff_operation** operation, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(auto* const access, AccessForOperation(cluster, operation));
    SKIFF_RETURN_IF_ERROR(
        Check({Text("manifest", manifest), OptionalText("name_space", name_space)}));
    SKIFF_ASSIGN_OR_RETURN(const auto options, ReadJobFlags(flags, timeout_ms));
    if (options.cancel) {
      return absl::InvalidArgumentError("the argument `flags`: a new Job cannot be cancelled");
    }
    return OpenOperation(
        cluster,
        skiff::sdk::StartAndWaitForJob(access, manifest, NamespaceOf(cluster, name_space), options),
        skiff::capi::ItemOfReport, operation);
  });
}

skiff_code skiff_exec_wait_open(skiff_cluster* cluster, const char* name_space, const char* pod,
                                const char* container, const char* const* command,
                                int64_t timeout_ms, skiff_operation** operation,
                                skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(auto* const access, AccessForOperation(cluster, operation));
    SKIFF_ASSIGN_OR_RETURN(
        skiff::ExecQuery query,
        skiff::capi::ReadExecQuery(cluster, name_space, pod, container, command));
    if (query.command.empty())
      return absl::InvalidArgumentError("cannot exec: the command is empty");
    return OpenOperation(
        cluster,
        skiff::sdk::WaitForExec(access, std::move(query), Limit(timeout_ms), /*read_pod=*/true),
        ItemOfExec, operation);
  });
}

skiff_code skiff_logs_follow_open(skiff_cluster* cluster, const char* name_space, const char* pod,
                                  const char* container, int64_t offset_bytes,
                                  int64_t start_timeout_ms, skiff_operation** operation,
                                  skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(auto* const access, AccessForOperation(cluster, operation));
    SKIFF_ASSIGN_OR_RETURN(
        skiff::LogQuery query,
        skiff::capi::ReadLogQuery(cluster, name_space, pod, container, offset_bytes));
    return OpenOperation(cluster,
                         skiff::sdk::FollowLog(access, std::move(query), Limit(start_timeout_ms)),
                         ItemOfLogPiece, operation);
  });
}

skiff_code skiff_sandbox_wait_open(skiff_cluster* cluster, const char* name_space, const char* name,
                                   int64_t timeout_ms, skiff_operation** operation,
                                   skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(auto* const access, AccessForOperation(cluster, operation));
    SKIFF_RETURN_IF_ERROR(Check({OptionalText("name_space", name_space), Text("name", name)}));
    return OpenOperation(
        cluster,
        skiff::sdk::WaitForSandbox(access, {"pods", NamespaceOf(cluster, name_space), name},
                                   Limit(timeout_ms)),
        ItemOfJson, operation);
  });
}

}  // extern "C"
