#include "cli/docker_login.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <iostream>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/read_file.h"
#include "base/status.h"

namespace skiff::cli {
namespace {

std::string DockerConfigPath() {
  const char* const dir = std::getenv("DOCKER_CONFIG");
  if (dir != nullptr && *dir != '\0') return absl::StrCat(dir, "/config.json");
  const char* const home = std::getenv("HOME");
  return home == nullptr ? "" : absl::StrCat(home, "/.docker/config.json");
}

struct HelperReply {
  bool succeeded = false;
  std::string output;
};

absl::StatusOr<HelperReply> RunCredentialHelper(std::string program, const std::string& server) {
  int input[2];
  int output[2];
  if (pipe2(input, O_CLOEXEC) != 0) return ErrnoStatus(errno, "pipe");
  const UniqueFd child_input(input[0]);
  // A host name fits the pipe's buffer.
  SKIFF_RETURN_IF_ERROR(runtime::WriteAllTo(UniqueFd(input[1]).get(), server));
  if (pipe2(output, O_CLOEXEC) != 0) return ErrnoStatus(errno, "pipe");
  const UniqueFd reader(output[0]);
  UniqueFd child_output(output[1]);
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, child_input.get(), STDIN_FILENO);
  posix_spawn_file_actions_adddup2(&actions, child_output.get(), STDOUT_FILENO);
  char verb[] = "get";
  char* arguments[] = {program.data(), verb, nullptr};
  pid_t pid = 0;
  const int error = posix_spawnp(&pid, program.c_str(), &actions, nullptr, arguments, environ);
  posix_spawn_file_actions_destroy(&actions);
  if (error != 0) return ErrnoStatus(error, "cannot run it");
  child_output.Reset();
  const auto text = ReadDescriptorContents(reader.get(), "its output");
  int status = 0;
  const bool succeeded = waitpid(pid, &status, 0) == pid && status == 0;
  SKIFF_RETURN_IF_ERROR(text.status());
  return HelperReply{succeeded, *text};
}

// The protocol of docker-credential-helpers. Returns nothing if the helper has no such login.
absl::StatusOr<std::optional<runtime::RegistryCredential>> AskCredentialHelper(
    const std::string& program, const ImageReference& image) {
  if (absl::StrContains(program, '/')) return absl::InvalidArgumentError("its name has a slash");
  SKIFF_ASSIGN_OR_RETURN(
      const HelperReply reply,
      RunCredentialHelper(
          program, image.registry == "docker.io" ? "https://index.docker.io/v1/" : image.registry));
  if (!reply.succeeded) {
    if (absl::StrContains(reply.output, "credentials not found")) return std::nullopt;
    return absl::UnknownError(
        absl::StrCat("it failed: ", absl::StripAsciiWhitespace(reply.output).substr(0, 300)));
  }
  const auto json = api::JsonValue::Parse(reply.output);
  if (!json.ok() || !json->is_object()) return absl::UnknownError("its output is not JSON");
  if (json->TextOf("Secret").empty()) return std::nullopt;
  runtime::RegistryCredential credential;
  if (json->TextOf("Username") == "<token>") {
    credential.identity_token = json->TextOf("Secret");
  } else {
    credential.username = json->TextOf("Username");
    credential.password = json->TextOf("Secret");
  }
  return credential;
}

// Returns "" if the credentials are in the file itself.
std::string CredentialHelperFor(const api::JsonValue& config, const ImageReference& image) {
  if (const api::JsonValue* const helpers = config.Find("credHelpers")) {
    for (const auto& [host, helper] : helpers->entries()) {
      if (worker::NormalizeCredentialKey(host) == image.registry) return helper.text();
    }
  }
  return config.TextOf("credsStore");
}

}  // namespace

std::vector<runtime::RegistryCredential> DockerLoginsFor(const ImageReference& image) {
  const std::string path = DockerConfigPath();
  const auto warn = [&path](absl::string_view problem) {
    std::cerr << "Warning: " << path << ": " << problem << "\n";
  };
  const auto text = ReadFileContents(path);
  if (absl::IsNotFound(text.status()) || (text.ok() && text->empty())) return {};
  const auto config = api::JsonValue::Parse(text.value_or(""));
  if (!config.ok() || !config->is_object()) {
    warn(text.ok() ? "it is not a JSON object" : text.status().message());
    return {};
  }
  worker::PullCredentials found = worker::CredentialsInDockerConfig(image, *config);
  for (const std::string& problem : found.problems) warn(problem);
  if (const std::string helper = CredentialHelperFor(*config, image); !helper.empty()) {
    const std::string program = "docker-credential-" + helper;
    const auto stored = AskCredentialHelper(program, image);
    if (!stored.ok()) warn(absl::StrCat(program, ": ", stored.status().message()));
    if (const auto credential = stored.value_or(std::nullopt)) {
      found.credentials.insert(found.credentials.begin(), *credential);
    }
  }
  return std::move(found.credentials);
}

}  // namespace skiff::cli
