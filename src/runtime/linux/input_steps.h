// Writes the script steps for ContainerSpec::files, which head/inputs.c executes, and records where
// the container's outputs will be (output_files.h).
//
// Threads: any; blocks on the disk.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "runtime/linux/container_script.h"
#include "runtime/linux/input_layers.h"
#include "runtime/linux/mounts.h"

namespace skiff::runtime {

// Adds the steps that run while host paths resolve and the process has its privileges.
absl::Status OpenInputs(const ContainerSpec& container, const ContainerPlace& place,
                        Script* script);

// Removes the image's volumes that overlap an input or output, so that all of them are in the
// container's own layer. kFailedPrecondition: another mount would hide one.
absl::Status KeepFilesOutOfMounts(const ContainerSpec& container, const std::string& cwd,
                                  std::vector<PlannedMount>* mounts);

// For a container of an image. The steps run after pivot_root, before anything is mounted.
absl::Status PlaceImageInputs(const ContainerSpec& container, const ContainerPlace& place,
                              const std::string& cwd, const User& user, const InputLayers& layers,
                              Script* script);

// For a `process` container. The steps run as its user, in its private directory `work`.
// kFailedPrecondition: a path is outside that directory.
absl::Status PlaceProcessInputs(const ContainerSpec& container, const std::string& work,
                                Script* script, const InputLayers& layers = {});

// Returns how much longer than usual the container's start may take.
absl::Duration LongestInputCopy(const ContainerFiles& files);

// The steps that create the working directory for `user` in a pod with a user namespace. They run
// before a mount at or below it would create it for root.
Script MakeMappedWorkingDir(const ContainerSpec& container, const ContainerPlace& place,
                            const std::string& cwd, const User& user);

}  // namespace skiff::runtime
