// Options for keeping a cluster's objects in etcd (docs/etcd.md), and for its audit log
// (docs/audit.md).
//
// Threads: plain values.
#pragma once

#include <string>
#include <vector>

#include "absl/time/time.h"

namespace skiff {

struct DatastoreOptions {
  // The members of an etcd cluster, as "https://HOST:PORT" or "http://HOST:PORT". Empty: the
  // embedded store is used.
  std::vector<std::string> endpoints;
  // PEM files: etcd's CA, which https requires, and the client certificate with its key.
  std::string ca_file;
  std::string cert_file;
  std::string key_file;
  // Clusters that share one etcd have different prefixes.
  std::string prefix = "/skiff";
  // How often etcd's history is compacted, for all of its users. Zero: never.
  absl::Duration compaction_interval = absl::Minutes(5);
};

struct AuditOptions {
  // An audit.k8s.io/v1 Policy, and the file that events are appended to. Both or neither.
  std::string policy_file;
  std::string log_path;
  int max_megabytes = 100;  // The log is rotated at this size; 0: never.
  int max_backups = 10;     // How many rotated files are kept; at least 1.
};

}  // namespace skiff
