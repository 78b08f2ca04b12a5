#include "base/status.h"
#include "capi/internal.h"
#include "capi/run_options.h"
#include "sdk/egress/egress_options.h"
#include "sdk/jobs/job_report.h"
#include "skiff/jobs.h"

using skiff::capi::Check;
using skiff::capi::CopyOut;
using skiff::capi::Guard;
using skiff::capi::Limit;
using skiff::capi::NamespaceOf;
using skiff::capi::OptionalText;
using skiff::capi::OrEmpty;
using skiff::capi::Pointer;
using skiff::capi::Text;
using skiff::capi::Whole;

namespace {

// An output that is handed over only once every other one has been allocated.
using PendingOutput = std::unique_ptr<char, decltype(&std::free)>;

absl::StatusOr<skiff::Job> JobHandle(skiff_cluster* cluster, const char* name_space,
                                     const char* name) {
  SKIFF_RETURN_IF_ERROR(
      Check({Whole(cluster), OptionalText("name_space", name_space), Text("name", name)}));
  return skiff::Job(cluster->cluster.get(), name, NamespaceOf(cluster, name_space));
}

}  // namespace

namespace skiff::capi {

absl::StatusOr<ExecQuery> ReadExecQuery(const skiff_cluster* cluster, const char* name_space,
                                        const char* pod, const char* container,
                                        const char* const* command) {
  SKIFF_RETURN_IF_ERROR(
      Check({Whole(cluster), OptionalText("name_space", name_space), Text("pod", pod),
             OptionalText("container", container), Pointer("command", command)}));
  SKIFF_ASSIGN_OR_RETURN(std::vector<std::string> words, CommandWords(command));
  return ExecQuery{NamespaceOf(cluster, name_space), pod, OrEmpty(container), std::move(words)};
}

}  // namespace skiff::capi

extern "C" {

skiff_code skiff_patch(skiff_cluster* cluster, const char* kind, const char* name_space,
                       const char* name, const char* type, const char* patch, char** patched,
                       skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(
        Check({Whole(cluster), Text("kind", kind), OptionalText("name_space", name_space),
               Text("name", name), OptionalText("type", type), Text("patch", patch)}));
    const std::string given = type == nullptr ? "merge" : type;
    if (given != "merge" && given != "strategic" && given != "json") {
      return absl::InvalidArgumentError("the argument `type` is not one of merge, strategic, json");
    }
    const skiff::PatchType how = given == "merge"  ? skiff::PatchType::kMerge
                                 : given == "json" ? skiff::PatchType::kJson
                                                   : skiff::PatchType::kStrategic;
    SKIFF_ASSIGN_OR_RETURN(
        const std::string stored,
        cluster->cluster->Patch({kind, NamespaceOf(cluster, name_space), name}, patch, how));
    if (patched != nullptr) *patched = CopyOut(stored);
    return absl::OkStatus();
  });
}

skiff_code skiff_scale(skiff_cluster* cluster, const char* kind, const char* name_space,
                       const char* name, int32_t replicas, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster), Text("kind", kind),
                                 OptionalText("name_space", name_space), Text("name", name)}));
    return cluster->cluster->Scale({kind, NamespaceOf(cluster, name_space), name}, replicas);
  });
}

skiff_code skiff_exec(skiff_cluster* cluster, const char* name_space, const char* pod,
                      const char* container, const char* const* command, int64_t timeout_ms,
                      skiff_exec_result* result, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("result", result)}));
    SKIFF_ASSIGN_OR_RETURN(
        const skiff::ExecQuery query,
        skiff::capi::ReadExecQuery(cluster, name_space, pod, container, command));
    const std::shared_ptr<skiff::Cluster> held = cluster->cluster;
    SKIFF_ASSIGN_OR_RETURN(const skiff::ExecResult done, held->Exec(query, Limit(timeout_ms)));
    PendingOutput out(CopyOut(done.out), &std::free);
    char* const err = CopyOut(done.err);
    *result = {done.exit_code, out.release(), done.out.size(), err, done.err.size()};
    return absl::OkStatus();
  });
}

skiff_code skiff_job_run(skiff_cluster* cluster, const char* name_space, const char* image,
                         const char* const* command, const char* options, char** name,
                         skiff_error** error) {
  return skiff_job_run_with(cluster, name_space, image, command, options, nullptr, 0, name, error);
}

skiff_code skiff_job_start(skiff_cluster* cluster, const char* manifest, const char* name_space,
                           char** created, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check(
        {Whole(cluster), Text("manifest", manifest), OptionalText("name_space", name_space)}));
    SKIFF_ASSIGN_OR_RETURN(const std::string stored,
                           cluster->cluster->StartJob(manifest, NamespaceOf(cluster, name_space)));
    if (created != nullptr) *created = CopyOut(stored);
    return absl::OkStatus();
  });
}

skiff_code skiff_job_result(skiff_cluster* cluster, const char* name_space, const char* name,
                            int64_t timeout_ms, char** result, char** output, size_t* size,
                            skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("result", result)}));
    SKIFF_ASSIGN_OR_RETURN(const skiff::Job job, JobHandle(cluster, name_space, name));
    const std::shared_ptr<skiff::Cluster> held = cluster->cluster;
    if (output == nullptr) {
      SKIFF_ASSIGN_OR_RETURN(const skiff::JobResult ended, job.Wait(Limit(timeout_ms)));
      *result = CopyOut(skiff::capi::JobResultJson(ended));
      return absl::OkStatus();
    }
    SKIFF_ASSIGN_OR_RETURN(const skiff::JobOutput done, job.Result(Limit(timeout_ms)));
    PendingOutput json(CopyOut(skiff::capi::JobResultJson(done, done.log_error)), &std::free);
    *output = CopyOut(done.output);
    *result = json.release();
    if (size != nullptr) *size = done.output.size();
    return absl::OkStatus();
  });
}

skiff_code skiff_job_cancel(skiff_cluster* cluster, const char* name_space, const char* name,
                            int64_t timeout_ms, char** result, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(const skiff::Job job, JobHandle(cluster, name_space, name));
    const std::shared_ptr<skiff::Cluster> held = cluster->cluster;
    SKIFF_ASSIGN_OR_RETURN(const skiff::JobResult ended, job.Cancel(Limit(timeout_ms)));
    if (result != nullptr) *result = CopyOut(skiff::capi::JobResultJson(ended));
    return absl::OkStatus();
  });
}

skiff_code skiff_job_refusals(skiff_cluster* cluster, const char* name_space, const char* name,
                              char** refusals, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(const skiff::Job job, JobHandle(cluster, name_space, name));
    SKIFF_RETURN_IF_ERROR(Check({Pointer("refusals", refusals)}));
    const std::shared_ptr<skiff::Cluster> held = cluster->cluster;
    SKIFF_ASSIGN_OR_RETURN(const skiff::Refusals listed, job.ListRefusals());
    *refusals = CopyOut(skiff::sdk::EncodeRefusals(listed));
    return absl::OkStatus();
  });
}

skiff_code skiff_job_logs(skiff_cluster* cluster, const char* name_space, const char* name,
                          const char* container, int64_t offset_bytes, char** data, size_t* size,
                          skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(const skiff::Job job, JobHandle(cluster, name_space, name));
    SKIFF_RETURN_IF_ERROR(Check({Pointer("data", data)}));
    SKIFF_ASSIGN_OR_RETURN(
        const skiff::LogQuery query,
        skiff::capi::ReadLogQuery(cluster, name_space, name, container, offset_bytes));
    const std::shared_ptr<skiff::Cluster> held = cluster->cluster;
    SKIFF_ASSIGN_OR_RETURN(
        const std::string text,
        skiff::sdk::ReadLogSoFar(held.get(), job.ref(), query.container, offset_bytes));
    *data = CopyOut(text);
    if (size != nullptr) *size = text.size();
    return absl::OkStatus();
  });
}

}  // extern "C"
