#include "sdk/jobs/shared_inputs.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "client/run_data.h"
#include "client/run_protocol.h"
#include "sdk/files/input_source.h"

namespace skiff::sdk {
namespace {

// Up to this size an input goes with each Job, as with `run`: that works on every node and with
// every role, and gives the Job a copy in place of an overlay layer.
constexpr size_t kMaxSharedInMemoryBytes = client::kMaxRunBytes;
constexpr absl::Duration kSharedUploadTtl = absl::Hours(7 * 24);
constexpr absl::Duration kSharedUploadRenewal = absl::Hours(1);

// Whether the path is a small file or a FIFO. Cluster::UploadFile judges all others.
bool IsSharedAsStream(const std::string& path) {
  struct stat info {};
  if (stat(path.c_str(), &info) != 0 || S_ISDIR(info.st_mode)) return false;
  return static_cast<size_t>(info.st_size) <= kMaxSharedInMemoryBytes;
}

}  // namespace

absl::Status SharedInputs::Take(Cluster* cluster, RunOptions run) {
  const UploadOptions options{"", run.name_space, kSharedUploadTtl, run.progress};
  for (auto& [path, content] : run.files) run.inputs[path] = Input::Bytes(std::move(content));
  if (run.stdin_data) run.stdin_input = Input::Bytes(*std::move(run.stdin_data));
  for (auto& [path, input] : run.inputs) {
    SKIFF_ASSIGN_OR_RETURN(Input shared, Share(cluster, std::move(input), options));
    inputs_[path] = std::move(shared);
  }
  if (run.stdin_input) {
    SKIFF_ASSIGN_OR_RETURN(stdin_, Share(cluster, *std::move(run.stdin_input), options));
  }
  return absl::OkStatus();
}

absl::StatusOr<Input> SharedInputs::Share(Cluster* cluster, Input input,
                                          const UploadOptions& options) {
  if (input.kind == Input::Kind::kStream) return ShareStream(cluster, input.read, options);
  if (input.kind == Input::Kind::kPath && IsSharedAsStream(input.text)) {
    const std::string what = "cannot read the input " + input.text;
    const UniqueFd file(TEMP_FAILURE_RETRY(open(input.text.c_str(), O_RDONLY | O_CLOEXEC)));
    if (!file.valid()) return ErrnoStatus(errno, what);
    const auto read_file = [&](char* buffer, size_t size) -> absl::StatusOr<size_t> {
      const ssize_t count = TEMP_FAILURE_RETRY(read(file.get(), buffer, size));
      if (count < 0) return ErrnoStatus(errno, what);
      return static_cast<size_t>(count);
    };
    return ShareStream(cluster, read_file, options);
  }
  const bool is_large =
      input.kind == Input::Kind::kBytes && input.text.size() > kMaxSharedInMemoryBytes;
  if (!is_large && input.kind != Input::Kind::kPath) return input;
  if (input.kind == Input::Kind::kPath) {
    const absl::StatusOr<InputSource> source = InputSource::Open(input);
    SKIFF_RETURN_IF_ERROR(Annotate(source.status(), "cannot read an input"));
    if (source->IsAtMost(kMaxSharedInMemoryBytes)) return input;
  }
  // A Job with an upload needs the right to read Secrets, which one with plain inputs does not.
  if (absl::IsPermissionDenied(cluster->ListUploads(options.name_space).status())) return input;
  absl::StatusOr<Input> stored = Store(cluster, input, options);
  if (absl::IsUnimplemented(stored.status())) return input;
  return stored;
}

absl::StatusOr<Input> SharedInputs::ShareStream(Cluster* cluster, const ReadCallback& read,
                                                const UploadOptions& options) {
  std::string head;
  std::string piece(256 << 10, '\0');
  while (head.size() <= kMaxSharedInMemoryBytes) {
    SKIFF_ASSIGN_OR_RETURN(const size_t count, read(piece.data(), piece.size()));
    if (count == 0) return Share(cluster, Input::Bytes(std::move(head)), options);
    head.append(piece, 0, count);
  }
  size_t taken = 0;
  const auto read_all = [&](char* buffer, size_t size) -> absl::StatusOr<size_t> {
    if (taken == head.size()) return read(buffer, size);
    const size_t count = head.copy(buffer, size, taken);
    taken += count;
    return count;
  };
  return Store(cluster, Input::Stream(read_all), options);
}

absl::StatusOr<Input> SharedInputs::Store(Cluster* cluster, const Input& input,
                                          const UploadOptions& options) {
  SKIFF_ASSIGN_OR_RETURN(const Upload upload, cluster->UploadFile(input, options));
  if (uploads_.empty()) renewed_ = cluster->Now();
  uploads_.push_back(upload);
  return Input::Of(upload);
}

void SharedInputs::AddTo(Cluster* cluster, RunOptions* run) {
  for (const auto& [path, input] : inputs_) {
    if (run->files.contains(path) || run->inputs.contains(path)) continue;
    if (input.kind == Input::Kind::kBytes) {
      run->files[path] = input.text;
    } else {
      run->inputs[path] = input;
    }
  }
  if (!run->stdin_data && !run->stdin_input) run->stdin_input = stdin_;
  if (uploads_.empty() || cluster->Now() - renewed_ < kSharedUploadRenewal) return;
  renewed_ = cluster->Now();
  const std::string patch = absl::StrCat(
      R"({"metadata":{"annotations":{")", client::kExpiresAnnotation, R"(":")",
      absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", renewed_ + kSharedUploadTtl, absl::UTCTimeZone()),
      R"("}}})");
  for (const Upload& upload : uploads_) {
    // If the upload expires, the later items fail and name it.
    cluster->Patch({"secrets", upload.name_space, upload.name}, patch).IgnoreError();
  }
}

void SharedInputs::Clear(Cluster* cluster) {
  for (const Upload& upload : std::exchange(uploads_, {})) {
    cluster->DeleteUpload(upload.name, upload.name_space).IgnoreError();
  }
  inputs_.clear();
  stdin_.reset();
}

}  // namespace skiff::sdk
