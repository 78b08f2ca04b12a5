#include "sdk/jobs/job_submit.h"

#include "absl/strings/str_replace.h"
#include "api/errors.h"
#include "base/gate.h"
#include "base/status.h"
#include "client/run_protocol.h"
#include "sdk/jobs/job_inputs.h"

namespace skiff::sdk {
namespace {

absl::Status StoreInputsAndStart(ClusterAccess* cluster, const RunPlan& plan,
                                 const SubmittedJob& job) {
  for (const std::string& secret : plan.secrets) {
    const std::string manifest = absl::StrReplaceAll(
        secret, {{kJobNamePlaceholder, job.ref.name}, {kJobUidPlaceholder, job.uid}});
    const absl::Status stored = cluster->Create(manifest, job.ref.name_space).status();
    if (absl::IsAlreadyExists(stored)) continue;
    SKIFF_RETURN_IF_ERROR(Annotate(stored, "cannot store the inputs of the Job"));
  }
  absl::Status started = cluster->Patch(job.ref, plan.start_patch).status();
  if (!absl::IsPermissionDenied(started)) return started;
  // The rights to get and update the Job are enough as well.
  const absl::Status updated = cluster->PatchByUpdate(job.ref, plan.start_patch);
  return absl::IsPermissionDenied(updated) ? started : updated;
}

// Completes an existing Job whose creator died while it sent the same request.
absl::Status ResumeUpload(ClusterAccess* cluster, const RunPlan& plan, const ObjectRef& ref) {
  if (plan.secrets.empty()) return absl::OkStatus();
  const auto job = cluster->UseObjects([&](Objects& objects) { return objects.Get(ref); });
  if (!job.ok()) return absl::OkStatus();
  const metav1::ObjectMeta& meta = (*job)->meta();
  const auto id = meta.annotations().find(client::kRunUploadingAnnotation);
  if (id == meta.annotations().end() || id->second != plan.upload_id) return absl::OkStatus();
  return StoreInputsAndStart(cluster, plan, {ref, meta.uid()});
}

absl::StatusOr<SubmittedJob> SendRunRequests(ClusterAccess* cluster, const RunOptions& options,
                                             const RunPlan& plan) {
  const auto stored = cluster->Create(plan.job, options.name_space);
  if (absl::IsAlreadyExists(stored.status())) {
    SKIFF_RETURN_IF_ERROR(
        ResumeUpload(cluster, plan, {"jobs.batch", options.name_space, options.name}));
  }
  SKIFF_RETURN_IF_ERROR(stored.status());
  SKIFF_ASSIGN_OR_RETURN(SubmittedJob job, IdentifyJob(*stored));
  if (plan.secrets.empty()) return job;
  const absl::Status started = StoreInputsAndStart(cluster, plan, job);
  if (started.ok()) return job;
  cluster->Delete(job.ref).IgnoreError();
  return started;
}

// Spares the transfer for a Job that cannot be created. An interrupted one may still be completed.
absl::Status CheckNameIsFree(Objects& objects, const RunOptions& options) {
  if (options.name.empty()) return absl::OkStatus();
  const auto job = objects.Get({"jobs.batch", options.name_space, options.name});
  if (!job.ok() || (*job)->meta().annotations().contains(client::kRunUploadingAnnotation)) {
    return absl::OkStatus();
  }
  return api::AlreadyExists((*job)->resource(), options.name);
}

}  // namespace

absl::StatusOr<SubmittedJob> IdentifyJob(const std::string& json) {
  SKIFF_ASSIGN_OR_RETURN(api::JsonValue job, api::JsonValue::Parse(json));
  const api::JsonValue& meta = job.Member("metadata");
  return SubmittedJob{{"jobs.batch", meta.TextOf("namespace"), meta.TextOf("name")},
                      meta.TextOf("uid")};
}

absl::StatusOr<RunPlan> PlanRunOn(ClusterAccess* cluster, const RunOptions& options) {
  return JobInputs(cluster, options).Prepare(/*only_checks=*/true);
}

absl::StatusOr<SubmittedJob> SubmitRun(ClusterAccess* cluster, const RunOptions& options) {
  JobInputs inputs(cluster, options);
  SKIFF_ASSIGN_OR_RETURN(RunPlan plan, inputs.Prepare(/*only_checks=*/false));
  if (inputs.has_uploads()) {
    SKIFF_RETURN_IF_ERROR(
        cluster->UseObjects([&](Objects& objects) { return CheckNameIsFree(objects, options); }));
    SKIFF_ASSIGN_OR_RETURN(plan, inputs.Upload());
  }
  // An embedded cluster closes only after the Job has been started or deleted.
  return cluster->UseObjects([&](Objects&) {
    const Gate::Reentry until_the_end;
    return SendRunRequests(cluster, options, plan);
  });
}

}  // namespace skiff::sdk
