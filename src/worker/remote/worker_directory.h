// What a worker keeps about its membership, in DATA_DIR/worker/:
//
//   node.key        its private key, written before the join so that a repeated join is harmless
//   identity.json   WorkerIdentity
//   cache/          the last known objects (client/remote/offline_client.h)
//
// Threads: one at a time. Blocks on disk.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/unique_fd.h"
#include "client/remote/worker_protocol.h"

namespace skiff::worker {

struct WorkerIdentity {
  std::string name;
  std::string node_ip;
  std::string ca_pem;
  std::vector<std::string> servers;  // "HOST:PORT"
  client::Enrollment enrollment;
};

class WorkerDirectory {
 public:
  // Creates and locks the directory, and the key if there is none. kFailedPrecondition: another
  // process uses it, or it belongs to a server. kDataLoss: a file is damaged.
  static absl::StatusOr<std::unique_ptr<WorkerDirectory>> Open(const std::string& data_dir);

  const std::string& data_dir() const { return data_dir_; }  // Absolute.
  std::string cache_dir() const { return data_dir_ + "/worker/cache"; }
  const std::string& key_pem() const { return key_pem_; }
  // As it was at Open; nothing before the first join.
  const std::optional<WorkerIdentity>& identity() const { return identity_; }

  absl::Status Save(const WorkerIdentity& identity);

  // After a failed first join: removes the files and directories that did not exist before Open.
  void RemoveCreated();

 private:
  WorkerDirectory() = default;
  absl::Status ReadFiles();

  std::string data_dir_;
  std::string key_pem_;
  std::optional<WorkerIdentity> identity_;
  std::vector<std::string> created_dirs_;  // data_dir_ and its parents, innermost first.
  std::vector<std::string> found_;         // The entries of data_dir_ before Open.
  UniqueFd lock_;
};

}  // namespace skiff::worker
