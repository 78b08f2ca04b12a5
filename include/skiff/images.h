// Images without Docker: definitions that a cluster builds, and a container's files as an image.
//
//   const auto image = skiff::ImageDefinition::FromRegistry("python:3.12-slim")
//                          .PipInstall({"numpy==2.1.0"})
//                          .Copy("app", "/app");
//   auto reference = cluster->BuildImage(image, {});
//
// Threads: plain values. docs/images.md describes caching and limits.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "skiff/egress.h"

namespace skiff {

struct ImageStep {
  enum class Kind { kRun, kAptInstall, kPipInstall, kCopy, kEnv, kWorkdir };
  Kind kind = Kind::kRun;
  // The command; the packages; the source and the destination; nothing; the directory.
  std::vector<std::string> arguments = {};
  std::map<std::string, std::string> env = {};  // Of kEnv.
  // Secrets whose keys are variables while the step runs. Their values do not affect the cache.
  std::vector<std::string> secrets = {};
  std::string index_url = {};  // Of kPipInstall. Empty: pip's default.
  // Of kPipInstall: requirements files and wheels on the caller's machine.
  std::vector<std::string> requirements = {};
  std::vector<std::string> wheels = {};
  std::optional<Egress> egress = {};  // Of a step that runs in a pod. Unset: the pod network.
};

// A Dockerfile and the settings of its build (docs/dockerfiles.md).
struct Dockerfile {
  struct Login {
    std::string username = {};
    std::string password = {};
    std::string identity_token = {};
  };

  std::string context = {};  // A directory or a tar archive on the caller's machine.
  // Relative to `context`, or absolute. Empty: "Dockerfile", or else "Containerfile".
  std::string path = {};
  std::string text = {};                           // If not empty, it replaces the file.
  std::string target = {};                         // The stage to build. Empty: the last one.
  std::map<std::string, std::string> args = {};    // Values for ARG.
  std::map<std::string, std::string> labels = {};  // Added to the image.
  // The values for RUN --mount=type=secret, by ID. They do not affect the cache.
  std::map<std::string, std::string> secrets = {};
  std::vector<std::string> tags = {};  // Names for the image. Empty: one is derived from its ID.
  bool no_cache = false;               // Builds every step again.
  bool pull = false;                   // Asks the registries for newer base images.
  std::map<std::string, Login> logins = {};  // For base images, by the registry's host.
  // These apply to the pods of RUN.
  std::string network = {};                       // "none", "host", or empty for the pod network.
  std::map<std::string, std::string> hosts = {};  // Addresses for /etc/hosts, by name.
  std::map<std::string, std::string> pod_labels = {};
  int64_t memory_bytes = 0;  // 0: no limit.
  int64_t shm_bytes = 0;     // The size of /dev/shm. 0: the default.
};

// A base image and the steps that change it. Each method returns a longer copy.
struct ImageDefinition {
  // Exactly one of `reference`, `rootfs` and `dockerfile` is set.
  std::string reference = {};  // An image in a registry, or one that the cluster has.
  std::string rootfs = {};     // A directory or a tar archive on the caller's machine.
  std::vector<std::string> pull_secrets = {};
  std::vector<ImageStep> steps = {};
  std::optional<Dockerfile> dockerfile = {};

  static ImageDefinition FromRegistry(std::string reference,
                                      std::vector<std::string> pull_secrets = {}) {
    return {.reference = std::move(reference), .pull_secrets = std::move(pull_secrets)};
  }
  static ImageDefinition FromRootfs(std::string path) { return {.rootfs = std::move(path)}; }
  static ImageDefinition FromDockerfile(Dockerfile dockerfile,
                                        std::vector<std::string> pull_secrets = {}) {
    return {.pull_secrets = std::move(pull_secrets), .dockerfile = std::move(dockerfile)};
  }

  // These run in a pod, as root, with the pod network. No shell is implied.
  [[nodiscard]] ImageDefinition Run(std::vector<std::string> command,
                                    std::vector<std::string> secrets = {}) const {
    return With({.arguments = std::move(command), .secrets = std::move(secrets)});
  }
  [[nodiscard]] ImageDefinition AptInstall(std::vector<std::string> packages) const {
    return With({ImageStep::Kind::kAptInstall, std::move(packages)});
  }
  [[nodiscard]] ImageDefinition PipInstall(std::vector<std::string> packages,
                                           std::string index_url = "") const {
    return With({.kind = ImageStep::Kind::kPipInstall,
                 .arguments = std::move(packages),
                 .index_url = std::move(index_url)});
  }
  // Installs from a requirements file on the caller's machine, with the local files that it names.
  [[nodiscard]] ImageDefinition PipInstallRequirements(std::string path,
                                                       std::string index_url = "") const {
    return With({.kind = ImageStep::Kind::kPipInstall,
                 .index_url = std::move(index_url),
                 .requirements = {std::move(path)}});
  }
  // Limits what the last step so far may reach.
  [[nodiscard]] ImageDefinition Reaching(Egress egress) const {
    ImageDefinition limited = *this;
    if (limited.steps.empty()) limited.steps.emplace_back();  // The build rejects an empty step.
    limited.steps.back().egress = std::move(egress);
    return limited;
  }
  // Copies a file, or the content of a directory, from the caller's machine. Root owns the copies.
  [[nodiscard]] ImageDefinition Copy(std::string source, std::string destination) const {
    return With({ImageStep::Kind::kCopy, {std::move(source), std::move(destination)}});
  }
  // Values are literal: $NAME is not expanded.
  [[nodiscard]] ImageDefinition Env(std::map<std::string, std::string> variables) const {
    return With({.kind = ImageStep::Kind::kEnv, .env = std::move(variables)});
  }
  [[nodiscard]] ImageDefinition Workdir(std::string directory) const {
    return With({ImageStep::Kind::kWorkdir, {std::move(directory)}});
  }
  [[nodiscard]] ImageDefinition With(ImageStep step) const {
    ImageDefinition longer = *this;
    longer.steps.push_back(std::move(step));
    return longer;
  }
};

struct ImageBuildOptions {
  std::string name_space = "default";  // Of the steps' pods, the Secrets and the cache.
  // Gets each step's heading, the progress of pulls, and the output of commands. It is called on a
  // thread of the cluster, and must not call the cluster. May be empty.
  std::function<void(const std::string& text)> on_progress = {};
};

// For Cluster::SaveContainerImage.
struct ContainerImageQuery {
  std::string name_space = "default";
  std::string pod;             // Or KIND/NAME, as in LogQuery.
  std::string container = {};  // Empty: the one that kubectl would choose.
  std::string name = {};       // The image's reference. Empty: one is derived from its content.
};

// For Cluster::ListImages.
struct ImageInfo {
  std::string id;                       // "sha256:HEX" of its configuration.
  std::vector<std::string> references;  // "docker.io/library/web:v1"; empty if its tags have moved.
  std::vector<std::string> digests;     // "docker.io/library/web@sha256:HEX".
  int64_t size_bytes = 0;               // Unpacked; images may share layers.
  bool pulled = false;                  // All its names came from a registry.
};

// A pod with this annotation set to "true" keeps its containers' files from its end until it is
// deleted, so that they can still be saved.
inline constexpr char kKeepFilesAnnotation[] = "skiff.dev/keep-files";

}  // namespace skiff
