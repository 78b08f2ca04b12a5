#include "sdk/jobs/job_report.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "base/status.h"
#include "sdk/jobs/job_outputs.h"

namespace skiff::sdk {
namespace {

std::string LogErrorOf(absl::string_view losses) {
  return absl::StrReplaceAll(absl::StripSuffix(losses, "\n"), {{"skiff: ", ""}, {"\n", "; "}});
}

// Returns the stored log of a Job that has ended.
absl::StatusOr<std::string> ReadFinalLog(Cluster* cluster, const ObjectRef& job,
                                         int64_t offset_bytes) {
  SKIFF_ASSIGN_OR_RETURN(ClusterAccess* const access, ClusterAccess::Of(cluster));
  SKIFF_ASSIGN_OR_RETURN(const JobResult result, cluster->WaitJob(job, absl::ZeroDuration()));
  SKIFF_ASSIGN_OR_RETURN(const auto stored, StoredResults::Open(access, job, result));
  SKIFF_ASSIGN_OR_RETURN(const blobs::DecodedLog log, stored->ReadLog());
  return log.output.substr(std::min(static_cast<size_t>(offset_bytes), log.output.size()));
}

absl::Status ReadLastContainerLog(Cluster* cluster, const std::string& name_space,
                                  JobReport* done) {
  const ContainerResult* last = LastContainerOf(*done);
  if (last == nullptr) return absl::NotFoundError("the pod was deleted, or never started");
  LogQuery query;
  query.name_space = name_space;
  query.pod = last->pod;
  query.container = last->container;
  SKIFF_ASSIGN_OR_RETURN(done->output, cluster->Logs(query));
  if (!done->streams_merged) {
    query.omit_stdout = true;
    SKIFF_ASSIGN_OR_RETURN(done->err, cluster->Logs(query));
    std::swap(query.omit_stdout, query.omit_stderr);
  }
  SKIFF_ASSIGN_OR_RETURN(done->out, done->err.empty() ? done->output : cluster->Logs(query));
  // The kubelet puts a line for each loss before stderr, and none into the combined log.
  const size_t apart = done->out.size() + done->err.size();
  if (apart < done->output.size()) return absl::NotFoundError("it was removed while it was read");
  if (apart > done->output.size()) {
    done->log_error = LogErrorOf(done->err.substr(0, apart - done->output.size()));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status ReportReader::ReadFiles() {
  SKIFF_ASSIGN_OR_RETURN(const ClusterTraits traits, cluster_->Traits());
  report_->streams_merged = traits.foreign;
  if (traits.foreign) return absl::OkStatus();
  auto stored = StoredResults::Open(cluster_, job_, *report_);
  if (stored.ok()) {
    stored_ = *std::move(stored);
    return stored_->LoadOutputs(report_);
  }
  if (!absl::IsNotFound(stored.status())) return stored.status();
  // Its TTL has passed.
  report_->file_errors["."] = "the Job was deleted before any outputs were read";
  return absl::OkStatus();
}

absl::Status ReportReader::ReadLog() {
  // The node's copy needs only the right to read logs, and serves whatever is wrong with this one.
  absl::StatusOr<blobs::DecodedLog> stored = absl::NotFoundError("");
  if (stored_ != nullptr) stored = stored_->ReadLog();
  if (stored.ok()) {
    report_->output = std::move(stored->output);
    report_->out = std::move(stored->out);
    report_->err = stored->losses + stored->err;
    report_->log_error = LogErrorOf(stored->losses);
    return absl::OkStatus();
  }
  absl::Status read = ReadLastContainerLog(cluster_, job_.name_space, report_);
  if (!absl::IsNotFound(read) && !absl::IsFailedPrecondition(read)) return read;
  report_->log_error = absl::StrCat("the log is not available: ", read.message());
  if (!absl::IsNotFound(stored.status())) {
    absl::StrAppend(&report_->log_error,
                    "; cannot read its stored copy: ", stored.status().message());
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> ReadLogSoFar(Cluster* cluster, const ObjectRef& job,
                                         const std::string& container, int64_t offset_bytes) {
  SKIFF_RETURN_IF_ERROR(cluster->Get(job).status());
  LogQuery query;
  query.name_space = job.name_space;
  query.pod = job.kind + "/" + job.name;
  query.container = container;
  query.offset_bytes = offset_bytes;
  auto logs = cluster->Logs(query);
  if (container.empty() &&
      (absl::IsNotFound(logs.status()) || absl::IsUnavailable(logs.status()))) {
    if (auto stored = ReadFinalLog(cluster, job, offset_bytes); stored.ok()) return stored;
  }
  if (absl::IsFailedPrecondition(logs.status())) return "";  // The container has not started.
  if (!absl::IsNotFound(logs.status())) return logs;
  if (container.empty()) return "";
  // An unknown container is an error, but a Job without a pod has an empty log.
  query.container.clear();
  query.tail_lines = 0;
  return absl::IsNotFound(cluster->Logs(query).status()) ? "" : logs;
}

}  // namespace skiff::sdk
