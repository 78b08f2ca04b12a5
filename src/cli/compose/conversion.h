// Converts a Compose project to Kubernetes objects; docs/compose.md has the mapping.
//
// Threads: any. It reads the files that the project names.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "api/json_value.h"
#include "cli/compose/project.h"

namespace google::protobuf {
class Message;
}  // namespace google::protobuf

namespace skiff::cli::compose {

inline constexpr char kProjectLabel[] = "com.docker.compose.project";
inline constexpr char kServiceLabel[] = "com.docker.compose.service";
// On a Secret or ConfigMap: where its content comes from.
inline constexpr char kSourceAnnotation[] = "skiff.dev/compose-source";
// On a claim or a workload: the volume's or service's own name. Several give the same DNS label.
inline constexpr char kNameAnnotation[] = "skiff.dev/compose-name";

// The pod labels that stand for the networks of one service.
using NetworkLabels = std::set<std::string>;

struct BuildSecret {
  std::string id;
  std::string file;  // Empty: `content` has the value.
  std::string content;
};

struct Build {
  std::string image;      // The name to give it, in its long form.
  bool may_pull = false;  // The service has `image`, too.
  std::string context;
  std::string dockerfile;
  std::string dockerfile_text;  // Of `dockerfile_inline`.
  std::string target;
  std::string network;                 // Of the RUN steps; empty for the default.
  std::vector<std::string> arguments;  // "NAME=VALUE"
  std::map<std::string, std::string> labels;
  std::vector<BuildSecret> secrets;
  bool no_cache = false;
  bool pull = false;
};

struct Dependency {
  std::string service;
  std::string condition;  // service_started, service_healthy or service_completed_successfully.
  bool restart = false;   // Replacing that service replaces this one.
  bool required = true;   // Otherwise this one starts even if the condition is not met.
};

struct Service {
  std::string name;  // Of its objects: a DNS label.
  std::optional<Build> build;
  std::vector<Dependency> dependencies;
  std::vector<api::JsonValue> objects;  // The last is its Deployment, DaemonSet or Job.
};

struct Conversion {
  std::vector<api::JsonValue> shared_objects;  // Claims, Secrets and ConfigMaps.
  std::vector<Service> services;               // Each after those that it depends on.
  std::vector<std::string> warnings;
};

struct ConvertOptions {
  std::string name_space;
  // The objects may go to a cluster that is not Skiff, and that does not seed volumes.
  bool portable = false;
  // Of the project's services that stay in the cluster beside the loaded ones.
  std::set<NetworkLabels> deployed_networks = {};
};

// kInvalidArgument names the key that is wrong.
absl::StatusOr<Conversion> ConvertProject(const Project& project, const ConvertOptions& options);

// The manifest of an object, without a status.
api::JsonValue ManifestOf(const google::protobuf::Message& object);

// The first `bytes` of the text's SHA-256, in hexadecimal.
std::string ShortDigest(absl::string_view text, size_t bytes);

// `name` in lower case with dashes for other characters, and beginning with a letter.
std::string DnsLabelOf(absl::string_view name);

}  // namespace skiff::cli::compose
