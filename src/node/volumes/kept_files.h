// The files and the log that the container of a pod on demand (api/on_demand.h) keeps between its
// runs. They outlive the pod's sandbox, and are deleted with the pod.
//
// On disk: <state_dir>/kept/<pod uid>/ is the container's scratch directory. Its file `image` keeps
// the image in the store.
//
// Threads: any, one call at a time for a pod; calls block on the disk.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "api/types.h"
#include "runtime/runtime.h"

namespace skiff::node {

// With an empty `uid`, returns the parent of all such directories.
std::string KeptFilesDir(const std::string& state_dir, const std::string& uid);

// Creates the directory, if the pod is on demand and its containers have images.
absl::Status MakeKeptFilesDir(const corev1::Pod& pod, const runtime::Runtime& runtime,
                              const std::string& state_dir);

// Gives the kept files to the container that is about to start, if it is one that uses them, and
// renames the log of the earlier runs so that this run continues it.
absl::Status UseKeptFiles(const corev1::Pod& pod, const runtime::Runtime& runtime,
                          const std::string& state_dir, const std::string& log_dir,
                          runtime::ContainerSpec* spec);

// Returns the attempt whose name the kept log has, or -1 if there is no log.
int AttemptOfKeptLog(const std::string& log_dir, const std::string& container);

// Lets the image be removed. Returns whether the pod has kept files, which the caller then deletes.
bool ReleaseKeptImage(const std::string& dir);

}  // namespace skiff::node
