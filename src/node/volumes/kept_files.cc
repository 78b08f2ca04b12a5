#include "node/volumes/kept_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/on_demand.h"
#include "base/list_directory.h"
#include "base/status.h"
#include "runtime/file_tree.h"
#include "runtime/linux/records.h"

namespace skiff::node {
namespace {

// Parses "N.log" and the names of its rotated files. Returns -1 for another name.
int AttemptOfLogFile(const std::string& file) {
  int attempt = 0;
  return absl::SimpleAtoi(file.substr(0, file.find('.')), &attempt) ? attempt : -1;
}

// The shim appends to a log that exists. A crash between two renames is repaired by the next call.
absl::Status ContinueLog(const std::string& dir, int attempt) {
  for (const std::string& file : ListDirectory(dir)) {
    const int earlier = AttemptOfLogFile(file);
    if (earlier < 0 || earlier == attempt || !absl::StrContains(file, ".log")) continue;
    const std::string from = absl::StrCat(dir, "/", file);
    if (absl::EndsWith(file, ".dropped")) {  // The shim counts from zero in each run.
      unlink(from.c_str());
      continue;
    }
    const std::string to = absl::StrCat(dir, "/", attempt, file.substr(file.find('.')));
    if (rename(from.c_str(), to.c_str()) != 0) return ErrnoStatus(errno, from);
  }
  return absl::OkStatus();
}

}  // namespace

std::string KeptFilesDir(const std::string& state_dir, const std::string& uid) {
  return absl::StrCat(state_dir, "/kept/", uid);
}

absl::Status MakeKeptFilesDir(const corev1::Pod& pod, const runtime::Runtime& runtime,
                              const std::string& state_dir) {
  if (!api::IsOnDemand(pod) || !runtime.UsesImages()) return absl::OkStatus();
  const std::string dir = KeptFilesDir(state_dir, pod.metadata().uid());
  if (access((dir + "/image").c_str(), F_OK) == 0) return absl::OkStatus();
  runtime::MakeSpreadDirectory(KeptFilesDir(state_dir, ""));
  if (mkdir(dir.c_str(), 0755) != 0 && errno != EEXIST) return ErrnoStatus(errno, dir);
  return runtime::WriteNewRecord(dir + "/image", pod.spec().containers(0).image());
}

absl::Status UseKeptFiles(const corev1::Pod& pod, const runtime::Runtime& runtime,
                          const std::string& state_dir, const std::string& log_dir,
                          runtime::ContainerSpec* spec) {
  const bool is_first = api::RunsOnDemand(pod, spec->name);
  if (!is_first && !api::IsFilesContainer(pod, spec->name)) return absl::OkStatus();
  if (is_first && spec->attempt > 0) {
    SKIFF_RETURN_IF_ERROR(ContinueLog(absl::StrCat(log_dir, "/", spec->name), spec->attempt));
  }
  if (!runtime.UsesImages()) return absl::OkStatus();
  if (!spec->scratch_dir.empty()) {
    return absl::InvalidArgumentError(absl::StrCat(
        "annotation ", api::kRunsAnnotation,
        ": a strict pod with an ephemeral-storage limit cannot keep its files between runs"));
  }
  SKIFF_RETURN_IF_ERROR(MakeKeptFilesDir(pod, runtime, state_dir));
  spec->scratch_dir = KeptFilesDir(state_dir, pod.metadata().uid());
  spec->keeps_image_volumes = true;
  // The kernel refuses the work directory of an earlier volatile mount (overlayfs.rst).
  SKIFF_RETURN_IF_ERROR(runtime::RemoveTree(spec->scratch_dir + "/work"));
  return runtime::RemoveTree(spec->scratch_dir + "/termination");
}

int AttemptOfKeptLog(const std::string& log_dir, const std::string& container) {
  int attempt = -1;
  for (const std::string& file : ListDirectory(absl::StrCat(log_dir, "/", container))) {
    if (absl::EndsWith(file, ".log")) attempt = std::max(attempt, AttemptOfLogFile(file));
  }
  return attempt;
}

bool ReleaseKeptImage(const std::string& dir) {
  unlink((dir + "/image").c_str());
  return access(dir.c_str(), F_OK) == 0;
}

}  // namespace skiff::node
