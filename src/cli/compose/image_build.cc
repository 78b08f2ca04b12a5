#include "cli/compose/image_build.h"

#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/replace_file.h"
#include "base/status.h"
#include "cli/running_cluster.h"
#include "worker/nodes/images.h"

namespace skiff::cli::compose {
namespace {

std::string FindBuilder() {
  const char* const path = std::getenv("PATH");
  for (const char* name : {"buildah", "podman", "docker"}) {
    for (const absl::string_view directory : absl::StrSplit(path != nullptr ? path : "", ':')) {
      if (access(absl::StrCat(directory, "/", name).c_str(), X_OK) == 0) return name;
    }
  }
  return "";
}

absl::Status RunBuilder(std::vector<std::string> words) {
  std::vector<char*> arguments;
  arguments.reserve(words.size() + 1);
  for (std::string& word : words) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  std::cout << std::flush;
  pid_t pid = 0;
  const int error = posix_spawnp(&pid, arguments[0], nullptr, nullptr, arguments.data(), environ);
  if (error != 0) return ErrnoStatus(error, words[0]);
  int status = 0;
  if (waitpid(pid, &status, 0) == pid && status == 0) return absl::OkStatus();
  return absl::AbortedError(absl::StrCat("`", words[0], " ", words[1], "` has failed"));
}

absl::Status BuildArchive(const std::string& builder, const Build& build,
                          const std::string& archive) {
  std::vector<std::string> words = {builder, "build", "--tag", build.image};
  if (!build.dockerfile_text.empty()) {
    const std::string path = archive + ".Dockerfile";
    SKIFF_RETURN_IF_ERROR(ReplacePrivateFile(path, build.dockerfile_text));
    words.insert(words.end(), {"--file", path});
  } else if (!build.dockerfile.empty()) {
    words.insert(words.end(), {"--file", build.dockerfile});
  }
  if (!build.target.empty()) words.insert(words.end(), {"--target", build.target});
  if (!build.network.empty() && build.network != "default") {
    words.insert(words.end(), {"--network", build.network});
  }
  for (const std::string& pair : build.arguments) words.insert(words.end(), {"--build-arg", pair});
  words.push_back(build.context);
  SKIFF_RETURN_IF_ERROR(RunBuilder(words));
  if (builder != "buildah") return RunBuilder({builder, "save", "--output", archive, build.image});
  return RunBuilder({builder, "push", "--quiet", build.image,
                     absl::StrCat("docker-archive:", archive, ":", build.image)});
}

}  // namespace

absl::StatusOr<std::string> EnsureImage(const Build& build, const std::string& data_dir,
                                        bool rebuild) {
  SKIFF_ASSIGN_OR_RETURN(const std::string directory, FindDataDir(data_dir));
  SKIFF_ASSIGN_OR_RETURN(const auto store, worker::OpenImages(directory));
  if (const auto image = store->Find(build.image); image.ok() && !rebuild) return image->id;
  const std::string builder = FindBuilder();
  if (builder.empty()) {
    const std::string problem =
        absl::StrCat("building ", build.image, " needs buildah, podman or docker");
    if (!build.may_pull || rebuild) {
      return absl::FailedPreconditionError(
          absl::StrCat(problem, ": install one, or load the image with `skiff image load`"));
    }
    std::cerr << "Warning: " << problem << "; it is pulled instead\n";
    return "";
  }
  std::error_code ignored;
  std::string scratch = std::filesystem::temp_directory_path(ignored) / "skiff-compose-XXXXXX";
  if (mkdtemp(scratch.data()) == nullptr) return ErrnoStatus(errno, scratch);
  const absl::Cleanup remove = [&] { std::filesystem::remove_all(scratch, ignored); };
  SKIFF_RETURN_IF_ERROR(BuildArchive(builder, build, scratch + "/image.tar"));
  SKIFF_RETURN_IF_ERROR(store->Load(scratch + "/image.tar").status());
  SKIFF_ASSIGN_OR_RETURN(const runtime::Image image, store->Find(build.image));
  return image.id;
}

}  // namespace skiff::cli::compose
