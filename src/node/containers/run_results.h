// Collects the outputs and the log of a container of `run` that has ended, as the data of the
// Secrets that record them (client/run_protocol.h, client/run_data.h).
//
// Threads: any but an event loop; blocks on the disk and the network.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "api/object.h"
#include "blobs/lease_keeper.h"
#include "runtime/runtime.h"

namespace skiff::node {

struct ResultSource {
  api::ObjectPtr pod;
  runtime::ContainerState container;
  std::string files_dir;  // runtime::ContainerFiles::dir.
  std::string log_path;
  std::shared_ptr<blobs::BlobStore> store;  // Null if the cluster has none.
  blobs::Heartbeat heartbeat;
};

struct RunResults {
  std::vector<std::map<std::string, std::string>> secrets;  // By part.
  std::unique_ptr<blobs::LeaseKeeper> leases;               // Of their blobs.
  absl::Status outputs;  // Why some outputs are absent, if that fails the pod.
  absl::Status log;      // Why the log is absent.
};

// kNotFound: the container's files are gone. kInvalidArgument: the pod's annotation. Other errors
// are worth another attempt.
absl::StatusOr<RunResults> CollectRunResults(const ResultSource& source);

}  // namespace skiff::node
