// The daemon's volumes, and the containers that use them. A volume is a PersistentVolumeClaim of
// the default StorageClass, whose annotation holds the record. The claims are read at the first
// use.
//
// Threads: any of the daemon's; calls block.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/mutex.h"
#include "docker/core/context.h"
#include "docker/http/json.h"

namespace skiff::docker {

// The label with which Docker marks a volume that was created without a name.
inline constexpr char kAnonymousVolumeLabel[] = "com.docker.volume.anonymous";

struct Volume {
  std::string name;
  absl::Time created;
  StringMap labels;
  StringMap options;
  api::ObjectPtr claim;         // As it was created.
  std::set<std::string> users;  // The IDs of the containers that mount it, in any state.
  std::string creator = "";     // The container for which this run of the daemon created it.

  bool anonymous() const { return labels.contains(kAnonymousVolumeLabel); }
  // The directory of the host that the options name instead of the claim, or "".
  std::string bound_directory() const;
};

class VolumeStore {
 public:
  explicit VolumeStore(const Context& context) : context_(context) {}

  // Returns the volume with this name, and creates it if there is none. An empty name gives a new
  // anonymous volume. `user`, unless empty, is added to its users.
  absl::StatusOr<Volume> Ensure(const std::string& name, StringMap labels, StringMap options,
                                const std::string& user);
  absl::StatusOr<Volume> Find(const std::string& name);
  absl::StatusOr<std::vector<Volume>> List();
  // kNotFound. kFailedPrecondition: it has users.
  absl::Status Remove(const std::string& name);

  absl::Status AddUser(const std::string& name, const std::string& user);
  // Returns the volumes that the container used.
  std::vector<Volume> RemoveUser(const std::string& user);

  // The directory on this machine; empty until a container has used the volume, or if it has none.
  std::string MountpointOf(const Volume& volume) const;

 private:
  absl::Status Load() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::StatusOr<Volume*> Lookup(const std::string& name) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Context& context_;
  Mutex mutex_;
  bool loaded_ ABSL_GUARDED_BY(mutex_) = false;
  std::map<std::string, Volume> by_name_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::docker
