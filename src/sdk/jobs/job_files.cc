// Job::SaveOutputs and Job::Open of include/skiff/jobs.h.
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/fork_safety.h"
#include "base/host_call.h"
#include "base/paths.h"
#include "base/status.h"
#include "blobs/tree_unpacker.h"
#include "sdk/files/progress.h"
#include "sdk/jobs/job_outputs.h"
#include "sdk/jobs/run_plan.h"

namespace skiff {
namespace sdk {
namespace {

struct OpenedOutputs {
  std::unique_ptr<blobs::BlobReader> archive;
  std::map<std::string, std::string> doubts;  // By path.
};

absl::StatusOr<OpenedOutputs> OpenOutputsOf(Cluster* cluster, const ObjectRef& job,
                                            const blobs::Heartbeat& heartbeat) {
  SKIFF_ASSIGN_OR_RETURN(ClusterAccess* const access, ClusterAccess::Of(cluster));
  const absl::StatusOr<JobResult> result = cluster->WaitJob(job, absl::ZeroDuration());
  if (absl::IsDeadlineExceeded(result.status())) {
    return absl::FailedPreconditionError("it has not ended; wait for it first");
  }
  SKIFF_RETURN_IF_ERROR(result.status());
  SKIFF_ASSIGN_OR_RETURN(const auto stored, StoredResults::Open(access, job, *result));
  OpenedOutputs opened;
  SKIFF_ASSIGN_OR_RETURN(opened.archive, stored->OpenOutputs(heartbeat));
  for (const std::string& path : stored->paths()) {
    if (!stored->Doubt().empty()) opened.doubts[path] = stored->Doubt();
  }
  return opened;
}

absl::StatusOr<SavedOutputs> SaveOutputsOf(Cluster* cluster, const ObjectRef& job,
                                           const std::string& directory,
                                           const ProgressCallback& callback) {
  if (directory.empty() || directory.find('\0') != std::string::npos) {
    return absl::InvalidArgumentError("the directory's name is empty or has a zero byte");
  }
  ProgressReporter progress(callback);
  SKIFF_ASSIGN_OR_RETURN(OpenedOutputs outputs,
                         OpenOutputsOf(cluster, job, [&progress] { return progress.Tick(); }));
  progress.Expect(outputs.archive->size());
  std::error_code error;
  CreateOwnedDirectories(directory, error);
  if (error) return ErrnoStatus(error.value(), directory);
  SKIFF_ASSIGN_OR_RETURN(blobs::UnpackResult saved,
                         blobs::Unpack(outputs.archive.get(), directory,
                                       {.replaces = true, .on_progress = [&progress](int64_t at) {
                                          return progress.MoveTo(at);
                                        }}));
  SKIFF_RETURN_IF_ERROR(progress.MoveTo(outputs.archive->size()));
  SKIFF_RETURN_IF_ERROR(progress.Finish());
  saved.errors.merge(outputs.doubts);
  return SavedOutputs{saved.files, saved.bytes, std::move(saved.errors)};
}

class OutputFileReader final : public ProcessBound, public FileReader {
 public:
  explicit OutputFileReader(std::unique_ptr<blobs::BlobReader> archive)
      : archive_(std::move(archive)), reader_(archive_.get()) {}

  absl::Status Find(const std::string& path) {
    SKIFF_ASSIGN_OR_RETURN(const blobs::ArchiveEntry entry, reader_.Find(path));
    size_ = entry.size;
    if (entry.type == blobs::EntryType::kFile) return absl::OkStatus();
    return absl::InvalidArgumentError(
        entry.type == blobs::EntryType::kLink ? "it is a symbolic link" : "it is a directory");
  }

  int64_t size() const override { return size_; }

  absl::StatusOr<size_t> Read(char* buffer, size_t size) override {
    if (inherited()) return InheritedHandleError();
    if (piece_.ok() && piece_->empty())
      piece_ = GuardHostCall([&] { return reader_.ReadContent(); });
    SKIFF_RETURN_IF_ERROR(piece_.status());
    const size_t count = piece_->copy(buffer, size);
    piece_->remove_prefix(count);
    return count;
  }

 private:
  const std::unique_ptr<blobs::BlobReader> archive_;
  blobs::ArchiveReader reader_;
  int64_t size_ = 0;
  absl::StatusOr<absl::string_view> piece_ = absl::string_view();  // An error is final.
};

absl::StatusOr<std::unique_ptr<FileReader>> OpenOutputOf(Cluster* cluster, const ObjectRef& job,
                                                         const std::string& path) {
  const absl::StatusOr<std::string> clean = CleanRunPath("the path", path);
  if (!clean.ok()) {
    return absl::InvalidArgumentError(absl::StripPrefix(clean.status().message(), kBadRunPrefix));
  }
  SKIFF_ASSIGN_OR_RETURN(OpenedOutputs outputs, OpenOutputsOf(cluster, job, nullptr));
  auto reader = std::make_unique<OutputFileReader>(std::move(outputs.archive));
  SKIFF_RETURN_IF_ERROR(reader->Find(std::string(absl::StripSuffix(*clean, "/"))));
  return reader;
}

}  // namespace
}  // namespace sdk

absl::StatusOr<SavedOutputs> Job::SaveOutputs(const std::string& directory,
                                              const ProgressCallback& progress) const {
  auto saved =
      GuardHostCall([&] { return sdk::SaveOutputsOf(cluster_, ref_, directory, progress); });
  return saved.ok() ? saved : Annotate(saved.status(), "cannot save the outputs of job/" + name());
}

absl::StatusOr<std::unique_ptr<FileReader>> Job::Open(const std::string& path) const {
  auto reader = GuardHostCall([&] { return sdk::OpenOutputOf(cluster_, ref_, path); });
  if (reader.ok()) return reader;
  return Annotate(reader.status(), absl::StrCat("cannot open the output ", api::JsonString(path),
                                                " of job/", name()));
}

}  // namespace skiff
