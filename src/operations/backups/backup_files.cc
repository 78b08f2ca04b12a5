#include "operations/backups/backup_files.h"

#include "base/status.h"
#include "images/stream_reader.h"
#include "runtime/image/digest.h"
#include "runtime/image/gzip_writer.h"

namespace skiff::operations {
namespace {

runtime::ByteSource GzippedSource(runtime::ByteSource source) {
  return [source = std::move(source), gzip = std::make_shared<runtime::GzipWriter>(),
          piece = std::string(), ended = false]() mutable -> absl::StatusOr<absl::string_view> {
    for (piece.clear(); piece.empty() && !ended;) {
      SKIFF_ASSIGN_OR_RETURN(const absl::string_view plain, source());
      ended = plain.empty();
      piece = gzip->Compress(plain);
    }
    return absl::string_view(piece);
  };
}

}  // namespace

absl::Status BackupFiles::Store(const std::string& file, const runtime::ByteSource& content) {
  runtime::Sha256 sha;
  int64_t bytes = 0;
  const auto counted = [&]() -> absl::StatusOr<absl::string_view> {
    if (job_.cancellation->cancelled()) return absl::CancelledError("the cluster is stopping");
    SKIFF_ASSIGN_OR_RETURN(const absl::string_view piece, content());
    sha.Update(piece);
    bytes += static_cast<int64_t>(piece.size());
    return piece;
  };
  SKIFF_RETURN_IF_ERROR(job_.destination->Put(manifest_->name + "/" + file, counted));
  manifest_->files[file] = {bytes, sha.Finish()};
  return absl::OkStatus();
}

absl::Status BackupFiles::StoreTar(const std::string& file, const runtime::ByteSource& tar,
                                   absl::Status* unreadable) {
  absl::StatusOr<absl::string_view> piece = tar();
  *unreadable = piece.status();
  if (!piece.ok() || piece->empty()) return absl::OkStatus();
  bool first = true;
  const auto whole = [&] {
    if (!std::exchange(first, false)) piece = tar();
    unreadable->Update(piece.status());
    return piece;
  };
  const absl::Status stored = Store(file, GzippedSource(whole));
  return unreadable->ok() ? stored : absl::OkStatus();
}

runtime::ByteSource BackupTextSource(std::string text) {
  return [text = std::move(text), sent = false]() mutable -> absl::StatusOr<absl::string_view> {
    return std::exchange(sent, true) ? absl::string_view() : absl::string_view(text);
  };
}

runtime::ByteSource ExportFromNode(const BackupJob& job, const std::string& node, const char* what,
                                   const std::string& name) {
  client::NodeApi* const kubelet = job.sources.nodes->Find(node);
  if (kubelet == nullptr) return [] { return absl::UnavailableError("it cannot be reached"); };
  const auto reader = std::make_shared<images::StreamReader>(job.sources.loop, job.cancellation);
  const std::shared_ptr<images::StreamReader::Feed> feed = reader->feed();
  ProcessSink sink;
  sink.on_output = [feed](Output, std::string data) { feed->Push(std::move(data)); };
  sink.on_end = [feed](const absl::StatusOr<int>& end) { feed->End(end.status()); };
  const auto started = [feed](absl::StatusOr<std::unique_ptr<ProcessStream>> opened) {
    if (absl::IsNotFound(opened.status())) {
      return feed->End(absl::UnimplementedError("its version of Skiff is too old"));
    }
    if (!opened.ok()) return feed->End(opened.status());
    const std::shared_ptr<ProcessStream> stream = *std::move(opened);
    feed->Attach([stream](bool paused) { stream->PauseOutput(paused); });
  };
  kubelet->ExportContainer("", "", what, name, job.sources.loop, std::move(sink), started);
  return [reader] { return reader->Read(); };
}

}  // namespace skiff::operations
