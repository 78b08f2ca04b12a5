// What the files of the conversion share.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "api/types.h"
#include "cli/compose/conversion.h"
#include "cli/compose/field.h"

namespace skiff::cli::compose {

struct Context {
  Project project;
  std::string name_space;
  Field root;
  std::map<std::string, api::JsonValue> shared_objects;  // By "KIND/NAME".

  // A path of the host: relative to the project's directory, or to the home directory with "~".
  std::string HostPath(const std::string& path) const;
  // The labels of the project and, unless it is empty, of the service.
  std::map<std::string, std::string> Labels(const std::string& service) const;
  // Sets the object's name, namespace and labels, and returns its manifest.
  api::JsonValue Manifest(const std::string& name, const std::string& service,
                          google::protobuf::Message* object) const;
};

// container.cc: the image, command, environment, health check, resources and privileges.
void ConvertContainer(const Field& service, Context* context, corev1::PodTemplateSpec* pod);
// mounts.cc: volumes, tmpfs, secrets and configs. The pod has its container.
void ConvertMounts(const Field& service, Context* context, corev1::PodTemplateSpec* pod);
// networking.cc: ports, DNS names and networks. `services` are all that are enabled. A service with
// `replicated` pods cannot use host ports. Returns the Services and the NetworkPolicy.
std::vector<api::JsonValue> ConvertNetworking(const Field& service,
                                              const std::vector<Field>& services, bool replicated,
                                              const Context& context, corev1::PodTemplateSpec* pod);

}  // namespace skiff::cli::compose
