// The objects that concern blobs: those that name them, quotas, leases and the cluster's settings.
//
// Threads: any; the calls block as those of ServerAccess do.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "blobs/server_access.h"

namespace skiff::blobs {

using BlobRef = std::pair<std::string, std::string>;  // The namespace and the ID.

struct NamedBlobs {
  std::set<BlobRef> all;
  std::set<BlobRef> complete;          // Named by something other than a lease.
  std::vector<client::Write> expired;  // The deletions of the leases and uploads that are due.
};

// A namespace's limit, and what counts against it.
struct BlobQuota {
  std::string name;  // Of the ResourceQuota.
  int64_t limit = 0;
  int64_t used = 0;
  std::set<int64_t> sizes;  // Of the blobs that it has; none if it is beyond the limit.

  // kResourceExhausted: a new blob of that size does not fit.
  absl::Status Admit(const std::string& name_space, int64_t size) const;
};

struct BlobSettings {
  std::string key;     // From which the keys of encrypted blobs are derived.
  std::string folder;  // Of this cluster in a bucket; it ends with a slash.
  // Of the clusters from which this one was restored. They are only read.
  std::vector<std::string> earlier_folders = {};
};

class BlobRecords {
 public:
  // `server` outlives this object.
  explicit BlobRecords(ServerAccess* server) : server_(server) {}

  // An empty namespace stands for all.
  NamedBlobs Named(const std::string& name_space) const;
  std::optional<BlobQuota> QuotaOf(const std::string& name_space) const;
  // kNotFound.
  absl::Status CheckNamespace(const std::string& name_space) const;
  bool AllNodesReadBlobs() const;

  // Returns the lease's name. kResourceExhausted: the blob is new, and does not fit the quota.
  absl::StatusOr<std::string> CreateLease(const BlobRef& blob);
  // kNotFound: there is no such lease.
  absl::Status RenewLease(const std::string& name_space, const std::string& name) const;
  absl::Status DeleteLease(const std::string& name_space, const std::string& name) const;

  // Reads the Secret kube-system/skiff-blobs, which the first call in a cluster creates.
  absl::StatusOr<BlobSettings> Settings() const;
  // Gives the cluster a new folder, if it has one, and keeps that among the earlier ones.
  absl::Status ReplaceFolder() const;

 private:
  absl::StatusOr<std::string> StoreLease(const BlobRef& blob) const;
  api::ObjectPtr FindLease(const std::string& name_space, const std::string& name) const;
  api::ObjectPtr FindSettings() const;

  ServerAccess* const server_;
  Mutex quota_mutex_;  // Makes the check of a quota and the creation of a lease one step.
};

// Returns that many random bytes in hexadecimal.
std::string RandomHex(size_t bytes);

}  // namespace skiff::blobs
