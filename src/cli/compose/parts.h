// What the files of the conversion share.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/types.h"
#include "cli/compose/conversion.h"
#include "cli/compose/field.h"

namespace skiff::cli::compose {

// A volume, secret or config that a service uses.
struct Definition {
  Field field;
  std::string name;    // Of its object.
  std::string digest;  // Of the content of a secret or config, once that has been read.
};

struct Context {
  const Project& project;
  const ConvertOptions& options;
  Field root;
  Inputs& inputs;
  std::map<std::string, Field> services;  // Those that are enabled, by their keys.
  std::set<std::string> service_names;    // The names of their objects.
  std::set<std::string> awaited;          // The keys of those that must complete.
  // The items of `links` that give a service another name, by that service's key.
  std::multimap<std::string, Field> links;
  std::map<std::string, Definition> definitions;  // By "SECTION/KEY".
  // The names that map to each object name, by section.
  std::map<std::string, std::map<std::string, std::set<std::string>>> wanted_names;
  std::map<std::string, api::JsonValue> shared_objects;  // By "KIND/NAME".

  // The labels of the project and, unless it is empty, of the service.
  std::map<std::string, std::string> Labels(const std::string& service) const;
  // Sets the object's name, namespace and labels, and returns its manifest.
  api::JsonValue Manifest(const std::string& name, const std::string& service,
                          google::protobuf::Message* object) const;
};

inline void SetAnnotation(const char* key, const std::string& value, corev1::PodTemplateSpec* pod) {
  (*pod->mutable_metadata()->mutable_annotations())[key] = value;
}

// Reads a setting that has two keys. Fails if they have different values.
template <typename T>
std::optional<T> Agreed(const Field& first, const Field& second,
                        std::optional<T> (Field::*read)() const) {
  const std::optional<T> one = (first.*read)();
  const std::optional<T> other = (second.*read)();
  if (one && other && one != other) second.Fail("it differs from " + first.path());
  return one ? one : other;
}

// Whether the text is valid as the name of a label or annotation, without a prefix.
bool IsLabelName(absl::string_view name);

class Networks;

// container.cc: the image, command, environment, health check, hooks and resources.
void ConvertContainer(const Field& service, Context* context, corev1::PodTemplateSpec* pod);
// privileges.cc: the user, capabilities, namespaces and security options.
void ConvertPrivileges(const Field& service, corev1::PodTemplateSpec* pod);
// privileges.cc: fails for the limits on resources that no node would enforce.
void RejectUnenforcedLimits(const Field& service);
// mounts.cc: volumes, tmpfs, secrets and configs. The pod has its container.
void ConvertMounts(const Field& service, Context* context, corev1::PodTemplateSpec* pod);
// networking.cc: ports, DNS and networks. A service with `replicated` pods cannot use host ports.
// Returns the Services and the NetworkPolicy.
std::vector<api::JsonValue> ConvertNetworking(const Field& service, bool replicated,
                                              const Context& context, Networks* networks,
                                              corev1::PodTemplateSpec* pod);

}  // namespace skiff::cli::compose
