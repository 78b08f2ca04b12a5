// Uploads: blobs that a Secret of the type client::kUploadType names.
//
// Threads: as Cluster.
#pragma once

#include <string>
#include <vector>

#include "client/run_data.h"
#include "sdk/waits/cluster_access.h"

namespace skiff::sdk {

absl::StatusOr<Upload> CreateUpload(ClusterAccess* cluster, const Input& source,
                                    const UploadOptions& options);
absl::StatusOr<Upload> GetUpload(Objects& objects, const std::string& name_space,
                                 const std::string& name);
absl::StatusOr<std::vector<Upload>> GetUploads(Objects& objects, const std::string& name_space);

// Returns the input that gives a pod of `name_space` the upload at `path`. kNotFound.
// kInvalidArgument: the upload is of another namespace.
absl::StatusOr<client::DataInput> InputOfUpload(Objects& objects, const std::string& name_space,
                                                const Input& upload, const std::string& path);

// The steps of InputOfUpload that need no request.
absl::Status CheckUploadNamespace(const Input& upload, const std::string& name_space);
client::DataInput DataInputOf(const Upload& upload, const std::string& path);

}  // namespace skiff::sdk
