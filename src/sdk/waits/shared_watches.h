// Lets concurrent waits for single objects share one watch of their namespace.
//
// A watch of a namespace begins with a list of all its objects, which costs more than a few watches
// by name. So the first waits get their own watches, and those beyond them share one, which stays
// open until the last of them has ended.
//
// Threads: any but the cluster's loops.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "base/fork_safety.h"
#include "base/mutex.h"
#include "skiff/cluster.h"

namespace skiff::sdk {

class SharedWatches : public std::enable_shared_from_this<SharedWatches> {
 public:
  using Filter = bool (*)(const skiff::WatchEvent&);
  // Cluster::Watch.
  using Opener = absl::FunctionRef<absl::StatusOr<std::unique_ptr<Subscription>>(
      const ListQuery&, std::function<void(skiff::WatchEvent)>, std::function<void(absl::Status)>)>;
  static constexpr int kMostOwnWatches = 3;

  // As Cluster::Watch for one object, but only with the changes from now on that pass `filter`; it
  // may or may not report the present state. All calls for a kind must give the same filter. The
  // callbacks must not block. The result may outlive the cluster.
  absl::StatusOr<std::unique_ptr<Subscription>> WatchObject(
      Opener open, const ObjectRef& object, Filter filter,
      std::function<void(skiff::WatchEvent)> on_event, std::function<void(absl::Status)> on_end);

 private:
  using Scope = std::pair<std::string, std::string>;  // A kind and a namespace.
  class Feed;
  class Ticket;
  struct Usage {
    int waits = 0;
    bool opening = false;  // A thread is opening the feed, or the user may not.
    std::weak_ptr<Feed> feed;
  };

  // Counts a wait, and returns the feed that it is to use, or null.
  std::shared_ptr<Feed> Enter(Opener open, const Scope& scope, Filter filter);
  void Leave(const Scope& scope);

  // A forked child shares nothing: it may find the lock held, and has none of the watches.
  const int generation_ = ForkGeneration();
  Mutex mutex_;
  std::map<Scope, Usage> usage_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::sdk
