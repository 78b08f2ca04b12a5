#include "sdk/sandboxes/plain_files.h"

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/status.h"
#include "sdk/shim/session_stream.h"

namespace skiff::sdk {
namespace {

constexpr char kWriteFileScript[] = R"sh(mkdir -p -- "$(dirname -- "$0")" && cat > "$0" && )sh"
                                    R"sh({ [ -z "$1" ] || chmod "$1" -- "$0"; })sh";
constexpr char kAppendFileScript[] = R"sh(cat >> "$0" && { [ -z "$1" ] || chmod "$1" -- "$0"; })sh";
// A command queues all of its input, so a stream is written by one command for each piece.
constexpr size_t kStreamPieceBytes = 4 << 20;

// Reads the output of `cat`.
class ExecFileReader final : public FileReader {
 public:
  ExecFileReader(std::unique_ptr<SandboxCommand> command, std::string path)
      : command_(std::move(command)), path_(std::move(path)) {}

  int64_t size() const override { return -1; }

  absl::StatusOr<size_t> Read(char* buffer, size_t size) override {
    SKIFF_RETURN_IF_ERROR(Fill());
    const size_t count = result_.out.copy(buffer, size, taken_);
    taken_ += count;
    return count;
  }

  // Waits until there is a byte to read, or the command has ended.
  absl::Status Fill() {
    while (taken_ == result_.out.size()) {
      SKIFF_ASSIGN_OR_RETURN(CommandEvent event, command_->Next(absl::InfiniteDuration()));
      if (event.type == CommandEvent::Type::kExit) {
        result_.exit_code = event.exit.exit_code;
        return StatusOfFileTool(result_, "read " + path_);
      }
      if (event.type == CommandEvent::Type::kStdout) {
        result_.out = std::move(event.data);
        taken_ = 0;
      } else if (result_.err.size() < kMaxPayloadBytes) {
        result_.err += event.data;
      }
    }
    return absl::OkStatus();
  }

 private:
  const std::unique_ptr<SandboxCommand> command_;
  const std::string path_;
  CommandResult result_;  // `out` is the latest piece.
  size_t taken_ = 0;
};

}  // namespace

absl::Status StatusOfFileTool(const CommandResult& result, const std::string& operation) {
  if (result.exit_code == 0) return absl::OkStatus();
  const std::string message =
      absl::StrCat("cannot ", operation, ": ", absl::StripAsciiWhitespace(result.err));
  for (const int number : {ENOENT, EACCES, EROFS, ENOSPC, EISDIR, ENOTDIR}) {
    if (absl::EndsWithIgnoreCase(message, strerrordesc_np(number))) {
      return SandboxErrno(number, message);
    }
  }
  return absl::InvalidArgumentError(message);
}

absl::StatusOr<std::string> ReadFileByExec(Sandbox& sandbox, const std::string& path,
                                           const FileOptions& options) {
  const auto most = static_cast<size_t>(std::clamp<int64_t>(options.max_bytes, 0, INT64_MAX / 2));
  SKIFF_ASSIGN_OR_RETURN(
      CommandResult result,
      sandbox.Exec({.command = {"head", "-c", absl::StrCat(most + 1), "--", path},
                    .user = options.user,
                    .max_output_bytes = most + kMaxPayloadBytes}));
  SKIFF_RETURN_IF_ERROR(StatusOfFileTool(result, "read " + path));
  if (result.out.size() > most) {
    return SandboxErrno(EFBIG, absl::StrCat("cannot read ", path, ": it exceeds ", most, " bytes"));
  }
  return std::move(result.out);
}

absl::Status WriteFileByExec(Sandbox& sandbox, const std::string& path, absl::string_view data,
                             const FileOptions& options) {
  const std::string mode = options.mode ? absl::StrFormat("%o", *options.mode) : "";
  SKIFF_ASSIGN_OR_RETURN(
      const CommandResult result,
      sandbox.Exec({.command = {"sh", "-c", kWriteFileScript, path, mode}, .user = options.user},
                   data));
  return StatusOfFileTool(result, "write " + path);
}

absl::Status WriteStreamByExec(Sandbox& sandbox, const std::string& path, const ReadCallback& read,
                               const FileOptions& options) {
  std::string piece(kStreamPieceBytes, '\0');
  bool ended = false;
  for (const char* script = kWriteFileScript; !ended; script = kAppendFileScript) {
    size_t size = 0;
    while (!ended && size < piece.size()) {
      SKIFF_ASSIGN_OR_RETURN(const size_t count, read(&piece[size], piece.size() - size));
      ended = count == 0;
      size += count;
    }
    // The mode comes last, because it may forbid writing.
    const std::string mode = ended && options.mode ? absl::StrFormat("%o", *options.mode) : "";
    SKIFF_ASSIGN_OR_RETURN(
        const CommandResult result,
        sandbox.Exec({.command = {"sh", "-c", script, path, mode}, .user = options.user},
                     absl::string_view(piece).substr(0, size)));
    SKIFF_RETURN_IF_ERROR(StatusOfFileTool(result, "write " + path));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<FileReader>> OpenFileByExec(Sandbox& sandbox,
                                                           const std::string& path,
                                                           const FileOptions& options) {
  SKIFF_ASSIGN_OR_RETURN(std::unique_ptr<SandboxCommand> command,
                         sandbox.Start({.command = {"cat", "--", path}, .user = options.user}));
  auto reader = std::make_unique<ExecFileReader>(std::move(command), path);
  SKIFF_RETURN_IF_ERROR(reader->Fill());
  return reader;
}

}  // namespace skiff::sdk
