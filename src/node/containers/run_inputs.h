// Fetches the blobs among a pod's inputs (client/run_data.h) into the node's cache. The pod is not
// busy meanwhile, so it can be deleted or fail its deadline during a long transfer.
//
// Threads: the node's event loop.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/elastic_pool.h"
#include "blobs/node_cache.h"
#include "client/run_data.h"
#include "node/pods/node_context.h"

namespace skiff::node {

struct FetchedInput {
  client::DataInput input;
  blobs::CachedInput cached;
};
using FetchedInputs = std::vector<FetchedInput>;

class RunInputs {
 public:
  explicit RunInputs(const NodeContext& node) : node_(node) {}
  ~RunInputs();

  // Returns the inputs of the container, which are none for most. Otherwise it begins to fetch them
  // and returns nothing; the pod is synced when they are there, or have failed for good.
  std::optional<FetchedInputs> Request(const std::string& uid, const std::string& container,
                                       const References& references);
  bool IsPending(const std::string& uid) const;
  // Cancels the pod's transfer.
  void Forget(const std::string& uid);

 private:
  struct Fetch {
    std::atomic<bool> cancelled = false;
    std::optional<FetchedInputs> inputs;  // The loop's, as is `warned`.
    bool warned = false;
  };

  void Begin(const std::string& uid, const std::shared_ptr<Fetch>& fetch,
             const References& references);
  void OnFetched(const std::string& uid, const std::shared_ptr<Fetch>& fetch,
                 const References& references, absl::StatusOr<FetchedInputs> inputs);

  const NodeContext& node_;
  std::map<std::string, std::shared_ptr<Fetch>> fetches_;  // By pod uid.
  // Pods that wait for one blob must not hold up those that need another.
  ElasticPool pool_{256};
};

}  // namespace skiff::node
