// Hands the inputs of a pod of `run`, or of a sandbox, to the runtime. They come from its Secrets
// (client/run_protocol.h) and from the node's cache (run_inputs.h).
#pragma once

#include <string>
#include <vector>

#include "node/containers/run_inputs.h"
#include "node/pods/node_context.h"

namespace skiff::node {

// Returns `references` and those of the pod's inputs. Pure.
std::vector<std::string> WithRunInputs(const corev1::Pod& pod, std::vector<std::string> references);

// Returns runtime::ContainerFiles::dir.
std::string RunFilesDir(const PodPlaces& places);

struct StagingSource {
  FetchedInputs fetched;
  blobs::NodeCache* cache;           // That of `fetched`.
  const std::atomic<bool>* running;  // A long copy ends when the node stops.
};

// Writes the inputs into the pod's volumes directory, and sets `spec->files`. Blocks.
// kFailedPrecondition: the container can never start.
absl::Status StageRunFiles(const corev1::Pod& pod, const PodPlaces& places,
                           const References& references, const StagingSource& source,
                           runtime::ContainerSpec* spec);

}  // namespace skiff::node
