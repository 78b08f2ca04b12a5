// The audit log file, with its policy. A full file becomes PATH.1, and older files move up by one.
//
// Threads: any. Append blocks until the kernel has the line, as in kube-apiserver's blocking mode.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "apiserver/audit/audit_policy.h"
#include "base/log.h"
#include "base/mutex.h"
#include "base/rng.h"
#include "base/unique_fd.h"

namespace skiff::apiserver {

class AuditLog {
 public:
  struct Options {
    std::string policy_file;
    std::string path;
    int64_t max_bytes = 0;  // 0: the file is never rotated.
    int max_backups = 0;
  };
  // kInvalidArgument: the policy cannot be read, or the log cannot be written.
  static absl::StatusOr<std::shared_ptr<AuditLog>> Open(Options options, Logger logger);

  const AuditPolicy& policy() const { return policy_; }
  std::string NewId();
  // A failure is logged once, and does not fail the request.
  void Append(const std::string& line);

 private:
  AuditLog() = default;
  absl::Status OpenFile() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status Write(const std::string& line) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status Rotate() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Options options_;
  AuditPolicy policy_;
  Logger logger_;
  Mutex mutex_;
  UniqueFd file_ ABSL_GUARDED_BY(mutex_);
  Rng rng_ ABSL_GUARDED_BY(mutex_) = Rng::FromSystem();
  bool failing_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace skiff::apiserver
