#include "sdk/sandboxes/plain_files.h"

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/status.h"
#include "sdk/sandboxes/session_stream.h"

namespace skiff::sdk {
namespace {

constexpr char kWriteFileScript[] = R"sh(mkdir -p -- "$(dirname -- "$0")" && cat > "$0" && )sh"
                                    R"sh({ [ -z "$1" ] || chmod "$1" -- "$0"; })sh";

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

}  // namespace skiff::sdk
