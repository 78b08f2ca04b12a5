// Jobs with input and output files, and the pure functions that bindings use for other clusters.
#include "api/codec.h"
#include "api/json_value.h"
#include "base/host_call.h"
#include "base/status.h"
#include "capi/internal.h"
#include "capi/run_options.h"
#include "sdk/jobs/job_cause.h"
#include "sdk/jobs/job_submit.h"
#include "sdk/jobs/run_plan.h"
#include "skiff/jobs.h"

using skiff::api::JsonValue;
using skiff::capi::Check;
using skiff::capi::CopyOut;
using skiff::capi::Guard;
using skiff::capi::Limit;
using skiff::capi::NamespaceOf;
using skiff::capi::OptionalText;
using skiff::capi::Pointer;
using skiff::capi::Text;
using skiff::capi::Whole;

namespace {

absl::StatusOr<skiff::sdk::RunTarget> ReadRunTarget(absl::string_view name) {
  if (name == "skiff") return skiff::sdk::RunTarget::kSkiff;
  if (name == "simulated") return skiff::sdk::RunTarget::kSimulated;
  if (name == "kubernetes") return skiff::sdk::RunTarget::kKubernetes;
  return absl::InvalidArgumentError(
      "the argument `target` is not one of skiff, simulated, kubernetes");
}

}  // namespace

extern "C" {

skiff_code skiff_job_run_with(skiff_cluster* cluster, const char* name_space, const char* image,
                              const char* const* command, const char* options,
                              const skiff_input* inputs, size_t input_count, char** name,
                              skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(
        Check({Whole(cluster), OptionalText("name_space", name_space), Pointer("name", name)}));
    SKIFF_ASSIGN_OR_RETURN(
        skiff::RunOptions run,
        skiff::capi::ReadRunArguments(image, command, options, inputs, input_count));
    run.name_space = NamespaceOf(cluster, name_space);
    const std::shared_ptr<skiff::Cluster> held = cluster->cluster;
    SKIFF_ASSIGN_OR_RETURN(const skiff::Job job, held->Run(run));
    *name = CopyOut(job.name());
    return absl::OkStatus();
  });
}

skiff_code skiff_job_check(skiff_cluster* cluster, const char* image, const char* const* command,
                           const char* options, const skiff_input* inputs, size_t input_count,
                           skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster)}));
    SKIFF_ASSIGN_OR_RETURN(
        const skiff::RunOptions run,
        skiff::capi::ReadRunArguments(image, command, options, inputs, input_count));
    SKIFF_ASSIGN_OR_RETURN(auto* const access,
                           skiff::sdk::ClusterAccess::Of(cluster->cluster.get()));
    return skiff::OnLargeStack([&] { return skiff::sdk::PlanRunOn(access, run).status(); });
  });
}

skiff_code skiff_job_collect(skiff_cluster* cluster, const char* name_space, const char* name,
                             int64_t timeout_ms, skiff_output_fn on_output, void* context,
                             char** result, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(
        Check({Whole(cluster), OptionalText("name_space", name_space), Text("name", name),
               Pointer("on_output", reinterpret_cast<const void*>(on_output))}));
    const std::shared_ptr<skiff::Cluster> held = cluster->cluster;
    const skiff::Job job(held.get(), name, NamespaceOf(cluster, name_space));
    SKIFF_ASSIGN_OR_RETURN(const skiff::JobOutput done, job.Result(Limit(timeout_ms)));
    if (result != nullptr) *result = CopyOut(skiff::capi::JobResultJson(done, done.log_error));
    on_output(context, SKIFF_OUTPUT_STDOUT, "", done.out.c_str(), done.out.size());
    on_output(context, SKIFF_OUTPUT_STDERR, "", done.err.c_str(), done.err.size());
    for (const auto& [path, content] : done.files) {
      on_output(context, SKIFF_OUTPUT_FILE, path.c_str(), content.c_str(), content.size());
    }
    for (const auto& [path, why] : done.file_errors) {
      on_output(context, SKIFF_OUTPUT_FILE_ERROR, path.c_str(), why.c_str(), why.size());
    }
    return absl::OkStatus();
  });
}

skiff_code skiff_job_plan(const char* target, const char* image, const char* const* command,
                          const char* options, const skiff_input* inputs, size_t input_count,
                          char** requests, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Text("target", target), Pointer("requests", requests)}));
    SKIFF_ASSIGN_OR_RETURN(const auto kind, ReadRunTarget(target));
    SKIFF_ASSIGN_OR_RETURN(
        const skiff::RunOptions run,
        skiff::capi::ReadRunArguments(image, command, options, inputs, input_count));
    SKIFF_ASSIGN_OR_RETURN(const auto plan, skiff::sdk::PlanRun(run, kind));
    std::string lines = plan.job;
    for (const std::string& secret : plan.secrets) lines.append("\n").append(secret);
    if (!plan.secrets.empty()) lines.append("\n").append(plan.start_patch);
    *requests = CopyOut(lines);
    return absl::OkStatus();
  });
}

skiff_code skiff_job_explain(const char* job, const char* last_pod, const char* reason, char** json,
                             skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Text("job", job), OptionalText("last_pod", last_pod),
                                 Text("reason", reason), Pointer("json", json)}));
    skiff::batchv1::Job typed_job;
    skiff::corev1::Pod typed_pod;
    SKIFF_RETURN_IF_ERROR(
        skiff::Annotate(skiff::api::DecodeJson(job, &typed_job), "the argument `job`"));
    if (last_pod != nullptr) {
      SKIFF_RETURN_IF_ERROR(
          skiff::Annotate(skiff::api::DecodeJson(last_pod, &typed_pod), "the argument `last_pod`"));
    }
    skiff::JobResult result;
    result.reason = reason;
    skiff::sdk::ExplainJobFailure(typed_job, last_pod != nullptr ? &typed_pod : nullptr, &result);
    JsonValue out = JsonValue::Object();
    out.Member("cause") = JsonValue::String(result.cause);
    out.Member("message") = JsonValue::String(result.message);
    *json = CopyOut(out.ToString());
    return absl::OkStatus();
  });
}

}  // extern "C"
