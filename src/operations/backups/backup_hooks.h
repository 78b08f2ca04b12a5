// Runs the commands that a pod's annotations name, before and after its volumes are copied.
//
// Threads: one at a time, and not the sources' loop. Calls block.
#pragma once

#include <set>
#include <string>

#include "api/type_names.h"
#include "api/types.h"
#include "http/client.h"
#include "operations/backups/backups.h"

namespace skiff::operations {

// Pods are named by their keys in the store.
class BackupHooks {
 public:
  // The file `home`/backup-hooks lists the pods whose post-hook is due, and survives a crash.
  BackupHooks(const BackupSources& sources, const std::string& home,
              const http::Cancellation* cancellation);

  static bool HasHooks(const corev1::Pod& pod);

  // Runs a pod's pre-hook once. kNotFound: the container does not run.
  absl::Status Before(const std::string& pod);
  // Runs the post-hook if it is due, also after a cancellation. After kUnavailable it stays due.
  absl::Status After(const std::string& pod);
  std::set<std::string> due() const { return due_; }

 private:
  absl::Status Run(const std::string& key, const std::string& hook);
  void Save() const;

  const BackupSources& sources_;
  const std::string file_;
  const http::Cancellation* const cancellation_;
  std::set<std::string> begun_;
  std::set<std::string> due_;
};

}  // namespace skiff::operations
