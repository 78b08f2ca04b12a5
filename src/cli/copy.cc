#include <sys/stat.h>

#include <filesystem>
#include <iostream>
#include <optional>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/sandbox_words.h"
#include "base/signal_mask.h"
#include "base/status.h"
#include "base/uv_executor.h"
#include "cli/container_commands.h"
#include "cli/exec_channels.h"
#include "cli/pod_choice.h"
#include "sdk/sandboxes/tree_copy.h"

namespace skiff::cli {
namespace {

struct PodPath {
  std::string name_space;
  std::string pod;
  std::string path;
};

// A local path with a colon is written with a leading "/" or "./".
std::optional<PodPath> ParsePodPath(const std::string& text) {
  const size_t colon = text.find(':');
  if (colon == std::string::npos || colon == 0 || text[0] == '/' || text[0] == '.') {
    return std::nullopt;
  }
  const std::string path = colon + 1 == text.size() ? "." : text.substr(colon + 1);
  const size_t slash = text.find('/');
  if (slash > colon) return PodPath{"", text.substr(0, colon), path};
  return PodPath{text.substr(0, slash), text.substr(slash + 1, colon - slash - 1), path};
}

// As with cp(1), a destination that is a directory gets the source under its own name.
std::string PathInDirectory(const std::string& directory, const std::string& source) {
  const std::string trimmed = source.substr(0, source.find_last_not_of('/') + 1);
  const std::string name = trimmed.substr(trimmed.rfind('/') + 1);
  if (name.empty() || name == "." || name == "..") return directory;
  return absl::StrCat(directory, absl::EndsWith(directory, "/") ? "" : "/", name);
}

absl::StatusOr<std::vector<std::string>> CopyOverSession(UniqueFd socket, bool inward,
                                                         const std::string& local,
                                                         const std::string& path) {
  SKIFF_ASSIGN_OR_RETURN(sdk::SessionFiles files,
                         sdk::SessionFiles::Open(sdk::SessionStream(std::move(socket)), ""));
  if (inward) {
    const absl::StatusOr<FileInfo> existing = files.Stat(path);
    const bool into = absl::EndsWith(path, "/") || (existing.ok() && S_ISDIR(existing->mode));
    return sdk::CopyTreeIn(files, local, into ? PathInDirectory(path, local) : path);
  }
  std::error_code error;
  const bool into = absl::EndsWith(local, "/") || std::filesystem::is_directory(local, error);
  return sdk::CopyTreeOut(files, path, into ? PathInDirectory(local, path) : local, INT64_MAX);
}

}  // namespace

absl::Status Copy(const Common& common, const CopyOptions& options) {
  const std::optional<PodPath> from = ParsePodPath(options.source);
  const std::optional<PodPath> to = ParsePodPath(options.destination);
  if (from.has_value() == to.has_value()) {
    return absl::InvalidArgumentError(
        "exactly one of the source and the destination must be [NAMESPACE/]POD:PATH");
  }
  const PodPath& remote = from ? *from : *to;
  Common connection = common;
  if (!remote.name_space.empty()) connection.kubeconfig.name_space = remote.name_space;
  SKIFF_ASSIGN_OR_RETURN(Session session, Session::Open(connection));
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue pod, PodOf(session, remote.pod));
  UniqueFd ours, relayed;
  SKIFF_RETURN_IF_ERROR(sdk::MakeSessionSockets(&ours, &relayed));
  SKIFF_ASSIGN_OR_RETURN(
      ExecChannels channels,
      ExecChannels::Open(session, pod,
                         options.container.empty() ? DefaultContainer(pod) : options.container,
                         {kSandboxSessionWord, MemberOf(pod, "metadata").TextOf("uid")},
                         {.input = relayed.get(), .output = relayed.get()}));
  absl::Status relay_status;
  absl::StatusOr<std::vector<std::string>> skipped;
  {
    ThreadPool relay(1);
    relay.Run([&] {
      const WithoutSignals no_sigpipe;
      relay_status = channels.Run().status();
      relayed.Reset();
    });
    skipped = CopyOverSession(std::move(ours), /*inward=*/to.has_value(),
                              from ? options.destination : options.source, remote.path);
  }
  if (sdk::IsSessionBroken(skipped.status()) && !relay_status.ok()) {
    return Annotate(relay_status, "cannot copy; that needs a running container on a Skiff node");
  }
  SKIFF_RETURN_IF_ERROR(skipped.status());
  for (const std::string& path : *skipped) {
    std::cerr << "Warning: skipped " << api::JsonString(path)
              << ": it is a special file, or a link that could lead out of the copy\n";
  }
  return absl::OkStatus();
}

}  // namespace skiff::cli
