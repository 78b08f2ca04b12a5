#include "node/containers/run_results.h"

#include <unistd.h>

#include <cerrno>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/status.h"
#include "blobs/blob_readers.h"
#include "blobs/output_listing.h"
#include "blobs/stored_log.h"
#include "blobs/tree_packer.h"
#include "client/run_data.h"
#include "client/run_protocol.h"
#include "node/logs/log_files.h"
#include "node/logs/log_losses.h"
#include "runtime/linux/output_files.h"

namespace skiff::node {
namespace {

constexpr char kInterruptedOutput[] = "the command was interrupted when its node stopped";

using SecretData = std::map<std::string, std::string>;
using Produce = absl::FunctionRef<absl::Status(const blobs::ByteSink&)>;

// Whether another attempt to store the outputs would end the same way: a quota, a full disk, or a
// bucket that denies the request.
bool IsRefusal(const absl::Status& status) {
  return !status.ok() && !absl::IsUnavailable(status) && !absl::IsAborted(status) &&
         !absl::IsCancelled(status) && !absl::IsUnauthenticated(status) &&
         !absl::IsDeadlineExceeded(status) && !absl::IsUnimplemented(status);
}

absl::Status EncodeLogFile(int fd, blobs::LogEncoder* encoder) {
  std::string pending;
  while (true) {
    char buffer[16 << 10];
    const ssize_t count = TEMP_FAILURE_RETRY(read(fd, buffer, sizeof buffer));
    if (count <= 0)
      return count == 0 ? absl::OkStatus() : ErrnoStatus(errno, "cannot read the log");
    pending.append(buffer, static_cast<size_t>(count));
    size_t begin = 0;
    for (size_t end = 0; (end = pending.find('\n', begin)) != std::string::npos; begin = end + 1) {
      const absl::string_view raw = absl::string_view(pending).substr(begin, end - begin);
      LogLine line;
      if (!ParseLogLine(raw, &line)) continue;
      const auto kind = raw.substr(line.time.size() + 1, 6) == "stderr" ? blobs::LogFrame::kStderr
                                                                        : blobs::LogFrame::kStdout;
      SKIFF_RETURN_IF_ERROR(encoder->Add(kind, line.text));
      if (line.whole) SKIFF_RETURN_IF_ERROR(encoder->Add(kind, "\n"));
    }
    pending.erase(0, begin);
  }
}

class ResultCollector {
 public:
  explicit ResultCollector(const ResultSource& source) : source_(source) {
    results_.leases = std::make_unique<blobs::LeaseKeeper>(source.store, Namespace());
  }

  absl::StatusOr<RunResults> Collect() {
    SKIFF_ASSIGN_OR_RETURN(paths_, client::RunOutputPaths(source_.pod->meta()));
    if (!paths_.empty() && !WasInterrupted() && source_.container.reason != "StartError") {
      SKIFF_RETURN_IF_ERROR(runtime::CheckOutputsSurvived(source_.files_dir));
    }
    results_.secrets.resize(1);
    if (!source_.pod->meta().annotations().contains(client::kRunDataAnnotation)) {
      SKIFF_RETURN_IF_ERROR(AddBundle(""));
      return std::move(results_);
    }
    if (!paths_.empty()) {
      const absl::Status added = AddArchive();
      SKIFF_RETURN_IF_ERROR(absl::IsUnimplemented(added) ? AddBundle(added.message()) : added);
    }
    if (source_.container.exit_code != 0 || !results_.outputs.ok() ||
        source_.container.stop_cause != runtime::StopCause::kNone) {
      results_.secrets[0][client::kFailedAttemptKey] = "true";
    }
    results_.log = Store(
        client::kLogKey, client::kLogBlobKey, [] { return blobs::kUnknownSize; },
        [this](const blobs::ByteSink& sink) { return EncodeLog(sink); });
    return std::move(results_);
  }

 private:
  const std::string& Namespace() const { return source_.pod->meta().namespace_(); }
  bool WasInterrupted() const {
    return source_.container.stop_cause == runtime::StopCause::kUnrecorded ||
           source_.container.stop_cause == runtime::StopCause::kHostShutdown;
  }

  // Sets one of the two keys, by the size of what `produce` writes.
  absl::Status Store(const char* inline_key, const char* blob_key,
                     absl::FunctionRef<int64_t()> expected_size, Produce produce) {
    std::string small;
    std::unique_ptr<blobs::BlobWriter> writer;
    SKIFF_RETURN_IF_ERROR(produce([&](absl::string_view data) -> absl::Status {
      SKIFF_RETURN_IF_ERROR(source_.heartbeat());
      if (writer != nullptr) return writer->Write(data);
      absl::StrAppend(&small, data);
      if (std::ssize(small) <= client::kMaxInlineBytes) return absl::OkStatus();
      if (source_.store == nullptr) return absl::UnimplementedError("the cluster stores no blobs");
      SKIFF_ASSIGN_OR_RETURN(
          writer, source_.store->Create(Namespace(), expected_size(), source_.heartbeat));
      return writer->Write(small);
    }));
    if (writer == nullptr) {
      results_.secrets[0][inline_key] = std::move(small);
      return absl::OkStatus();
    }
    SKIFF_ASSIGN_OR_RETURN(blobs::LeasedBlob blob, writer->Finish());
    SKIFF_RETURN_IF_ERROR(results_.leases->Add(std::move(blob.lease)));
    results_.secrets[0][blob_key] = std::move(blob.id);
    return absl::OkStatus();
  }

  absl::Status EncodeLog(const blobs::ByteSink& sink) const {
    absl::Status error;
    const std::vector<UniqueFd> files = OpenLog(source_.log_path, &error);
    SKIFF_RETURN_IF_ERROR(error);
    blobs::LogEncoder encoder(sink);
    SKIFF_RETURN_IF_ERROR(encoder.Add(blobs::LogFrame::kLosses,
                                      DescribeRotationLoss(DroppedBytes(source_.log_path)) +
                                          DescribeLogLosses(source_.container, source_.log_path)));
    for (const UniqueFd& file : files) SKIFF_RETURN_IF_ERROR(EncodeLogFile(file.get(), &encoder));
    return encoder.Flush();
  }

  absl::Status PackErrors(absl::string_view why, blobs::ArchiveWriter* writer) const {
    for (const std::string& path : paths_) {
      SKIFF_RETURN_IF_ERROR(
          writer->Add(blobs::EntryType::kError, absl::StripSuffix(path, "/"), 0, why));
    }
    return writer->Finish();
  }

  absl::Status AddArchive() {
    SKIFF_ASSIGN_OR_RETURN(const runtime::OutputRoot root,
                           runtime::ReadOutputRootRecord(source_.files_dir));
    blobs::OutputSource files{{root.dir}, root.on_host};
    files.layers.insert(files.layers.end(), root.lower_dirs.begin(), root.lower_dirs.end());
    std::vector<blobs::OutputPath> outputs;
    outputs.reserve(paths_.size());
    for (const std::string& path : paths_) {
      outputs.push_back(
          {std::string(absl::StripSuffix(path, "/")), runtime::ContainerPath(root.cwd, path)});
    }
    const auto measure = [&] {
      blobs::ArchiveWriter counter(nullptr);
      return blobs::PackOutputs(files, outputs, &counter).ok() ? counter.bytes()
                                                               : blobs::kUnknownSize;
    };
    absl::Status stored = Store(
        client::kOutputsKey, client::kOutputsBlobKey, measure, [&](const blobs::ByteSink& sink) {
          blobs::ArchiveWriter writer(sink);
          return WasInterrupted() ? PackErrors(kInterruptedOutput, &writer)
                                  : blobs::PackOutputs(files, outputs, &writer);
        });
    if (IsRefusal(stored)) {
      results_.outputs = std::exchange(stored, absl::OkStatus());
      results_.secrets[0][client::kOutputsKey] = PackSmallFiles(files, outputs);
    }
    SKIFF_RETURN_IF_ERROR(stored);
    return AddBundleForOlderClients();
  }

  // What can still be returned when the outputs as a whole were refused.
  std::string PackSmallFiles(blobs::OutputSource files,
                             const std::vector<blobs::OutputPath>& outputs) const {
    files.max_bytes = client::kMaxInlineBytes;
    files.too_large = absl::StrCat("it could not be stored: ", results_.outputs.message());
    std::string archive;
    const auto append = [&archive](absl::string_view data) {
      absl::StrAppend(&archive, data);
      return absl::OkStatus();
    };
    if (blobs::ArchiveWriter writer(append); blobs::PackOutputs(files, outputs, &writer).ok()) {
      return archive;
    }
    archive.clear();
    blobs::ArchiveWriter writer(append);
    PackErrors(files.too_large, &writer).IgnoreError();  // Its sink never fails.
    return archive;
  }

  absl::Status AddBundleForOlderClients() {
    SecretData& data = results_.secrets[0];
    std::vector<client::BundleEntry> entries;
    if (data.contains(client::kOutputsKey)) {
      SKIFF_ASSIGN_OR_RETURN(
          entries, blobs::LoadOutputs(blobs::ReadMemory(data[client::kOutputsKey]).get()));
    } else {
      for (const std::string& path : paths_) {
        entries.push_back({std::string(absl::StripSuffix(path, "/")), "",
                           "it is stored as a blob, which needs a newer version of this client"});
      }
    }
    const std::vector<std::string> parts = client::EncodeBundle(entries);
    if (parts.size() == 1) data[client::kRunDataKey] = parts[0];
    return absl::OkStatus();
  }

  // For a cluster that stores no blobs, and why; or else for an older client, which expects the Job
  // to succeed even if an output is beyond the limits.
  absl::Status AddBundle(absl::string_view no_blobs) {
    std::vector<client::BundleEntry> entries;
    if (WasInterrupted()) {
      for (const std::string& path : paths_) {
        entries.push_back({std::string(absl::StripSuffix(path, "/")), "", kInterruptedOutput});
      }
    } else {
      SKIFF_ASSIGN_OR_RETURN(auto files,
                             runtime::ReadOutputs(source_.files_dir, paths_, client::kMaxRunBytes,
                                                  client::kMaxRunFiles));
      for (runtime::OutputFile& file : files) {
        if (file.over_limit && !no_blobs.empty()) {
          results_.outputs = absl::ResourceExhaustedError(
              absl::StrCat(file.path, ": ", file.error, " (", no_blobs, ")"));
        }
        entries.push_back({std::move(file.path), std::move(file.content), std::move(file.error)});
      }
    }
    results_.secrets.clear();
    for (std::string& part : client::EncodeBundle(entries)) {
      results_.secrets.push_back({{client::kRunDataKey, std::move(part)}});
    }
    return absl::OkStatus();
  }

  const ResultSource& source_;
  std::vector<std::string> paths_;
  RunResults results_;
};

}  // namespace

absl::StatusOr<RunResults> CollectRunResults(const ResultSource& source) {
  return ResultCollector(source).Collect();
}

}  // namespace skiff::node
