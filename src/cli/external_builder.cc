#include "cli/external_builder.h"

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

namespace skiff::cli {
namespace {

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

absl::StatusOr<std::vector<std::string>> BuilderFlags(const Dockerfile& settings,
                                                      const std::string& scratch) {
  std::vector<std::string> words;
  const auto add = [&words](const char* flag, const std::string& value) {
    if (!value.empty()) words.insert(words.end(), {flag, value});
  };
  add("--tag", settings.tags.at(0));
  if (!settings.text.empty()) {
    SKIFF_RETURN_IF_ERROR(ReplacePrivateFile(scratch + "/Dockerfile", settings.text));
  }
  add("--file", settings.text.empty() ? settings.path : scratch + "/Dockerfile");
  add("--target", settings.target);
  add("--network", settings.network);
  for (const auto& [name, value] : settings.args)
    add("--build-arg", absl::StrCat(name, "=", value));
  for (const auto& [name, value] : settings.labels) add("--label", absl::StrCat(name, "=", value));
  for (const auto& [id, value] : settings.secrets) {
    const std::string path = absl::StrCat(scratch, "/secret-", words.size());
    SKIFF_RETURN_IF_ERROR(ReplacePrivateFile(path, value));
    add("--secret", absl::StrCat("id=", id, ",src=", path));
  }
  if (settings.no_cache) words.emplace_back("--no-cache");
  if (settings.pull) words.emplace_back("--pull");
  return words;
}

}  // namespace

std::string FindExternalBuilder() {
  const char* const path = std::getenv("PATH");
  for (const char* name : {"buildah", "podman", "docker"}) {
    for (const absl::string_view directory : absl::StrSplit(path != nullptr ? path : "", ':')) {
      if (access(absl::StrCat(directory, "/", name).c_str(), X_OK) == 0) return name;
    }
  }
  return "";
}

absl::Status BuildExternally(const std::string& builder, const Dockerfile& settings,
                             runtime::ImageStore* store) {
  std::error_code ignored;
  std::string scratch = std::filesystem::temp_directory_path(ignored) / "skiff-build-XXXXXX";
  if (mkdtemp(scratch.data()) == nullptr) return ErrnoStatus(errno, scratch);
  const absl::Cleanup remove = [&] { std::filesystem::remove_all(scratch, ignored); };
  SKIFF_ASSIGN_OR_RETURN(std::vector<std::string> words, BuilderFlags(settings, scratch));
  words.insert(words.begin(), {builder, "build"});
  words.push_back(settings.context);
  SKIFF_RETURN_IF_ERROR(RunBuilder(words));
  const std::string& image = settings.tags.at(0);
  const std::string archive = scratch + "/image.tar";
  words = {builder, "save", "--output", archive, image};
  if (builder == "buildah") {
    words = {builder, "push", "--quiet", image,
             absl::StrCat("docker-archive:", archive, ":", image)};
  }
  SKIFF_RETURN_IF_ERROR(RunBuilder(words));
  return store->Load(archive).status();
}

}  // namespace skiff::cli
