// Reads the outputs and the log of a finished Job from its Secrets and the blobs that they name
// (client/run_protocol.h, client/run_data.h).
//
// Threads: as Cluster.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "blobs/stored_log.h"
#include "client/run_protocol.h"
#include "sdk/waits/cluster_access.h"
#include "skiff/jobs.h"

namespace skiff::sdk {

// Returns the container whose log and files belong to the result; null if its pod is gone.
const ContainerResult* LastContainerOf(const JobResult& result);

// What the last attempt of a Job has stored. It reads the Secrets when they are first needed.
class StoredResults {
 public:
  // `cluster` and `result` outlive the object. kNotFound: the Job is gone.
  static absl::StatusOr<std::unique_ptr<StoredResults>> Open(ClusterAccess* cluster,
                                                             const ObjectRef& job,
                                                             const JobResult& result);

  // Fills `files` and `file_errors`. kDataLoss: what is stored is damaged.
  absl::Status LoadOutputs(JobOutput* out);
  // Returns the outputs as an archive, however they are stored. What no pod has stored, or what is
  // gone, is an error entry.
  absl::StatusOr<std::unique_ptr<blobs::BlobReader>> OpenOutputs(const blobs::Heartbeat& heartbeat);
  // kNotFound: no log was stored, or it is gone.
  absl::StatusOr<blobs::DecodedLog> ReadLog();

  // The paths that the Job named as outputs, without a final slash.
  const std::vector<std::string>& paths() const { return paths_; }
  // Why any of the files may be incomplete, or "".
  std::string Doubt() const;

 private:
  StoredResults(ClusterAccess* cluster, api::ObjectPtr job, const JobResult& result)
      : cluster_(cluster), job_(std::move(job)), result_(result) {}

  absl::Status FindSecrets();
  absl::StatusOr<std::vector<api::ObjectPtr>> ListSecrets(Objects& objects);
  // Null if the first Secret has neither key.
  absl::StatusOr<std::unique_ptr<blobs::BlobReader>> OpenKey(const char* inline_key,
                                                             const char* blob_key,
                                                             const blobs::Heartbeat& heartbeat);
  // Returns null, and sets `*bundle`, unless the outputs are an archive.
  absl::StatusOr<std::unique_ptr<blobs::BlobReader>> OpenArchiveOrBundle(
      const blobs::Heartbeat& heartbeat, std::vector<client::BundleEntry>* bundle);

  ClusterAccess* const cluster_;
  const api::ObjectPtr job_;
  const JobResult& result_;
  std::vector<std::string> paths_;
  bool searched_ = false;
  api::ObjectPtr pod_;                 // The last one, if it still exists.
  std::vector<api::ObjectPtr> parts_;  // Empty if some are missing.
};

}  // namespace skiff::sdk
