#include "runtime/linux/input_steps.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/sandbox_changes.h"
#include "base/sandbox_words.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "base/user_namespace.h"
#include "runtime/image/layer.h"
#include "runtime/image/layer_fetch.h"
#include "runtime/linux/output_files.h"

namespace skiff::runtime {
namespace {

std::vector<std::string> TransferredPaths(const ContainerFiles& files) {
  std::vector<std::string> paths = files.inputs;
  paths.insert(paths.end(), files.outputs.begin(), files.outputs.end());
  for (const LargeInput& input : files.large) paths.push_back(input.path);
  return paths;
}

bool IsAtOrBelow(const std::string& path, const std::string& dir) {
  return dir == "/" || path == dir || absl::StartsWith(path, dir + "/");
}

// `prefix` goes before relative paths.
void AddFileSteps(const ContainerFiles& files, const std::string& prefix, const InputLayers& layers,
                  Script* script) {
  const auto full = [&prefix](const std::string& path) {
    return absl::StartsWith(path, "/") ? path : prefix + path;
  };
  for (size_t i = 0; i < files.large.size(); ++i) {
    if (layers.inputs.contains(i)) {
      if (layers.marker.empty()) continue;
      script->Step({"input-skip-if-mounted"});
    }
    const LargeInput& input = files.large[i];
    script->Step({input.is_tree ? "input-tree" : "input-file", input.staged, full(input.path)});
  }
  for (size_t i = 0; i < files.inputs.size(); ++i) {
    script->Step({"input-file", absl::StrCat(i), full(files.inputs[i])});
  }
  for (const std::string& path : files.outputs) script->Step({"input-parents", full(path)});
  script->Step({"input-end"});
}

bool IsResumedSandbox(const ContainerSpec& container) {
  return IsSandboxInit(container.command) && !container.files.large.empty() &&
         container.files.large.back().path == kSandboxChangesPath;
}

absl::Status RestoreSandboxChanges(const ContainerFiles& files, const std::string& attempt_dir) {
  const std::string path = absl::StrCat(files.dir, "/", files.large.back().staged);
  const std::string upper = attempt_dir + "/upper";
  const UniqueFd tar(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!tar.valid()) return ErrnoStatus(errno, path);
  if (mkdir(upper.c_str(), 0755) != 0 && errno != EEXIST) return ErrnoStatus(errno, upper);
  const auto unpacked = UnpackLayer(ReadFrom(tar.get()), upper,
                                    [&](int64_t) { return CheckDiskReserve(attempt_dir); });
  if (unpacked.ok()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("cannot restore the sandbox's files: ", unpacked.status().message()));
}

}  // namespace

absl::Status OpenInputs(const ContainerSpec& container, const ContainerPlace& place,
                        Script* script) {
  if (container.files.dir.empty()) return absl::OkStatus();
  if (place.shim_version < 5) {
    return absl::FailedPreconditionError(
        "the pod was started by a version of Skiff that cannot pass files: recreate the pod");
  }
  script->Step({"input-source", container.files.dir});
  if (container.files.has_stdin) script->Step({"input-stdin", "stdin"});
  return absl::OkStatus();
}

absl::Status KeepFilesOutOfMounts(const ContainerSpec& container, const std::string& cwd,
                                  std::vector<PlannedMount>* mounts) {
  for (const std::string& given : TransferredPaths(container.files)) {
    const std::string path = ContainerPath(cwd, given);
    std::erase_if(*mounts, [&path](const PlannedMount& each) {
      return each.kind == PlannedMount::Kind::kImageVolume &&
             (IsAtOrBelow(path, each.mount.target) || IsAtOrBelow(each.mount.target, path));
    });
    std::vector<std::string> targets = {"/dev", "/proc", "/sys"};
    for (const PlannedMount& each : *mounts) targets.push_back(each.mount.target);
    for (const std::string& target : targets) {
      if (!IsAtOrBelow(path, target)) continue;
      return absl::FailedPreconditionError(
          absl::StrCat("the input or output \"", given, "\" is hidden by the mount at ", target,
                       ": choose a path in the container's own file system"));
    }
  }
  return absl::OkStatus();
}

absl::Status PlaceImageInputs(const ContainerSpec& container, const ContainerPlace& place,
                              const std::string& cwd, const User& user, const InputLayers& layers,
                              Script* script) {
  const bool has_files = !container.files.dir.empty();
  if (!has_files && (!container.owns_working_dir || place.shim_version < 5))
    return absl::OkStatus();
  // With one mapped ID, every file belongs to the container's user already.
  if (!Rootless() || place.mapped_ids > 1) {
    script->Step({"input-owner", absl::StrCat(user.uid), absl::StrCat(user.gid)});
  }
  script->Step({"input-parents", cwd + "/"});
  if (!has_files) return absl::OkStatus();
  if (IsResumedSandbox(container)) {
    // The inputs that were copied at the first start are among the changes, unless deleted.
    SKIFF_RETURN_IF_ERROR(RestoreSandboxChanges(container.files, place.dir));
    script->Step({"input-end"});
  } else {
    AddFileSteps(container.files, cwd + "/", layers, script);
  }
  return RecordOutputRoot(container.files.dir,
                          {place.dir + "/upper", cwd, /*on_host=*/false, layers.dirs});
}

absl::Status PlaceProcessInputs(const ContainerSpec& container, const std::string& work,
                                Script* script, const InputLayers& layers) {
  if (container.files.dir.empty()) return absl::OkStatus();
  for (const std::string& path : TransferredPaths(container.files)) {
    if (container.working_dir.empty() && !absl::StartsWith(path, "/")) continue;
    return absl::FailedPreconditionError(
        absl::StrCat("the input or output \"", path, "\" is outside the private directory of a ",
                     "container without an image: use a relative path and no working directory"));
  }
  AddFileSteps(container.files, "", layers, script);
  return RecordOutputRoot(container.files.dir,
                          {work, "/", /*on_host=*/true, layers.dirs, layers.marker});
}

absl::Duration LongestInputCopy(const ContainerFiles& files) {
  // A slow disk; a tree may consist of empty files.
  constexpr int64_t kFileBytesPerSecond = 4 << 20;
  constexpr int64_t kTreeBytesPerSecond = 64 << 10;
  absl::Duration time;
  for (const LargeInput& input : files.large) {
    time += absl::Seconds(input.size / (input.is_tree ? kTreeBytesPerSecond : kFileBytesPerSecond));
  }
  return time;
}

Script MakeMappedWorkingDir(const ContainerSpec& container, const ContainerPlace& place,
                            const std::string& cwd, const User& user) {
  Script script;
  if (!container.owns_working_dir || place.shim_version < 7) return script;
  script.Step({"input-owner", absl::StrCat(user.uid), absl::StrCat(user.gid)});
  script.Step({"input-map-owner"}).Step({"input-parents", cwd + "/"});
  return script;
}

}  // namespace skiff::runtime
