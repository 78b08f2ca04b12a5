#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "api/codec.h"
#include "base/status.h"
#include "sdk/jobs/job_outputs.h"
#include "sdk/jobs/job_result.h"
#include "skiff/jobs.h"

namespace skiff {
namespace {

// The pod may have been deleted, or its container may not have started.
absl::StatusOr<std::string> LogsOrNothing(Cluster* cluster, const LogQuery& query) {
  auto logs = cluster->Logs(query);
  if (absl::IsNotFound(logs.status()) || absl::IsFailedPrecondition(logs.status())) return "";
  return logs;
}

absl::Status ReadJobLog(Cluster* cluster, const std::string& name_space, JobOutput* done) {
  const ContainerResult* last = sdk::LastContainerOf(*done);
  if (last == nullptr) return absl::NotFoundError("the pod was deleted, or never started");
  LogQuery query;
  query.name_space = name_space;
  query.pod = last->pod;
  query.container = last->container;
  SKIFF_ASSIGN_OR_RETURN(done->output, cluster->Logs(query));
  query.omit_stdout = true;
  SKIFF_ASSIGN_OR_RETURN(done->err, cluster->Logs(query));
  std::swap(query.omit_stdout, query.omit_stderr);
  SKIFF_ASSIGN_OR_RETURN(done->out, done->err.empty() ? done->output : cluster->Logs(query));
  // The kubelet puts a line for each loss before stderr, and none into the combined log.
  const size_t apart = done->out.size() + done->err.size();
  if (apart < done->output.size()) return absl::NotFoundError("it was removed while it was read");
  if (apart > done->output.size()) {
    done->log_error = absl::StrReplaceAll(done->err.substr(0, apart - done->output.size() - 1),
                                          {{"skiff: ", ""}, {"\n", "; "}});
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<JobOutput> Job::Result(absl::Duration timeout) const {
  JobOutput done;
  SKIFF_ASSIGN_OR_RETURN(static_cast<JobResult&>(done), Wait(timeout));
  SKIFF_RETURN_IF_ERROR(sdk::ReadJobOutputs(cluster_, ref_, &done));
  const absl::Status read = ReadJobLog(cluster_, ref_.name_space, &done);
  if (absl::IsNotFound(read) || absl::IsFailedPrecondition(read)) {
    done.log_error = absl::StrCat("the log is not available: ", read.message());
  } else if (!read.ok()) {
    return read;
  }
  return done;
}

absl::StatusOr<JobResult> Job::Cancel(absl::Duration timeout) const {
  auto ended = cluster_->WaitJob(ref_, absl::ZeroDuration());
  if (!absl::IsDeadlineExceeded(ended.status())) return ended;
  SKIFF_ASSIGN_OR_RETURN(const std::string json, cluster_->Get(ref_));
  batchv1::Job job;
  SKIFF_RETURN_IF_ERROR(api::DecodeJson(json, &job));
  // An expired deadline makes the Job controller stop the pods and fail the Job. Unlike a deletion,
  // that leaves a result which every process can read. A suspended Job has to be resumed to expire,
  // and must not start a pod then.
  const std::string patch =
      absl::StrCat(R"({"metadata":{"annotations":{")", sdk::kCancelledAnnotation,
                   R"(":"true"}},"spec":{"activeDeadlineSeconds":0,"suspend":false)",
                   job.spec().suspend() ? R"(,"parallelism":0)" : "", "}}");
  SKIFF_RETURN_IF_ERROR(cluster_->Patch(ref_, patch).status());
  return Wait(timeout);
}

absl::StatusOr<std::string> Job::Logs(const std::string& container) const {
  SKIFF_RETURN_IF_ERROR(cluster_->Get(ref_).status());
  LogQuery query;
  query.name_space = ref_.name_space;
  query.pod = ref_.kind + "/" + ref_.name;
  if (container.empty()) return LogsOrNothing(cluster_, query);
  query.container = container;
  auto logs = cluster_->Logs(query);
  if (absl::IsFailedPrecondition(logs.status())) return "";
  if (!absl::IsNotFound(logs.status())) return logs;
  // An unknown container is an error, but a Job without a pod has an empty log.
  query.container.clear();
  query.tail_lines = 0;
  return absl::IsNotFound(cluster_->Logs(query).status()) ? "" : logs;
}

}  // namespace skiff
