// What operations need from a cluster besides its public calls. WorkloadCalls implements it for
// every transport.
//
// Threads: as Cluster.
#pragma once

#include <optional>
#include <string>
#include <type_traits>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_replace.h"
#include "blobs/blob_store.h"
#include "sdk/objects/objects.h"
#include "sdk/waits/shared_watches.h"
#include "skiff/cluster.h"

namespace skiff::sdk {

struct ClusterTraits {
  bool foreign = false;    // The cluster does not know the annotations of `run`.
  bool simulated = false;  // Pods without a runtime class are known to be simulated.
  bool virtual_clock = false;
  bool knows_blobs = false;  // The servers know client/run_data.h.
  bool connected = false;
};

class ClusterAccess : public Cluster {
 public:
  // kInvalidArgument: `cluster` is null, or an implementation of the host program.
  static absl::StatusOr<ClusterAccess*> Of(Cluster* cluster) {
    auto* const access = dynamic_cast<ClusterAccess*>(cluster);
    if (access == nullptr) return absl::InvalidArgumentError("the call needs an open cluster");
    return access;
  }

  // kUnavailable: the cluster is closed.
  virtual absl::StatusOr<ClusterTraits> Traits() = 0;

  // Appends to a timeout what keeps the pods of `object` from making progress, and the state of a
  // virtual clock.
  virtual absl::Status ExplainTimeout(const std::string& message, const ObjectRef& object,
                                      bool clock_was_still) = 0;

  // Applies a merge patch with the rights to get and update the object.
  virtual absl::Status PatchByUpdate(const ObjectRef& object, const std::string& patch) = 0;

  // Returns the result of client::ReportQueue. kNotFound: the queue is not defined, or lacks `job`.
  // kUnimplemented: the cluster has no queues.
  virtual absl::StatusOr<api::JsonValue> QueueReport(const std::string& name_space,
                                                     const std::string& queue,
                                                     const std::string& job) = 0;

  // kUnimplemented: the cluster has no queue controller, and would ignore a queue.
  virtual absl::Status CheckHasQueues(const std::string& /*name_space*/) {
    return absl::OkStatus();
  }

  // Has the rights of this handle's user, and may outlive the cluster. kUnimplemented: the cluster
  // stores no blobs, and why.
  virtual absl::StatusOr<std::shared_ptr<blobs::BlobStore>> Blobs() = 0;

  // Returns the Status or StatusOr of `call(Objects&)`, which has the rights of this handle's user.
  // Close waits for the call, so it must not wait for the cluster to change.
  template <typename Call>
  std::invoke_result_t<Call, Objects&> UseObjects(Call call) {
    std::optional<std::invoke_result_t<Call, Objects&>> result;
    absl::Status entered = EnterObjects([&](Objects& objects) { result.emplace(call(objects)); });
    if (!result.has_value()) return entered;
    return *std::move(result);
  }

  SharedWatches& shared_watches() { return *shared_watches_; }

 private:
  virtual absl::Status EnterObjects(absl::FunctionRef<void(Objects&)> call) = 0;

  const std::shared_ptr<SharedWatches> shared_watches_ = std::make_shared<SharedWatches>();
};

// Returns the query for a watch of one object.
inline ListQuery QueryOfName(const ObjectRef& object) {
  return {object.kind, object.name_space, "",
          "metadata.name=" +
              absl::StrReplaceAll(object.name, {{"\\", "\\\\"}, {",", "\\,"}, {"=", "\\="}})};
}

}  // namespace skiff::sdk
