// The work of a warm pool's thread: creates pods until the stock is full, and deletes those that
// were discarded. Nothing else creates the pool's pods, so there are never too many.
//
// Threads: one at a time, and not a loop of the cluster. The calls block.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "sdk/sandboxes/pool_stock.h"

namespace skiff::sdk {

class PoolFiller {
 public:
  // `pod` is the result of PodOfPool.
  PoolFiller(ClusterAccess* cluster, std::shared_ptr<PoolStock> stock, SandboxPoolOptions options,
             corev1::Pod pod);

  // Returns when the stock has ended. It ends the stock if the cluster is closed.
  void Run();
  // After Run: deletes the pods that were not acquired, and waits at most `wait` until they are
  // gone.
  absl::Status DeletePods(absl::Duration wait);

 private:
  // Returns the time after which the next step is due without a wakeup.
  absl::Duration Step();
  absl::Status KeepWatching();
  void DeleteAbandonedPods();
  void Create();
  void OnEvent(const skiff::WatchEvent& event);
  absl::Status AddToStock(const corev1::Pod& pod);
  void FailStart(const std::string& name, const absl::Status& why);
  absl::Status DeleteDiscarded();
  void AwaitEarlierDeletions(const WaitDeadline& deadline);
  std::string Selector() const;
  ObjectRef RefOf(const std::string& name) const;

  struct Start {
    WaitDeadline deadline;
    std::string progress;
  };

  ClusterAccess* const cluster_;
  const std::shared_ptr<PoolStock> stock_;
  const SandboxPoolOptions options_;
  corev1::Pod pod_;
  std::shared_ptr<Inbox<skiff::WatchEvent>> events_;
  std::unique_ptr<Subscription> watch_;
  absl::Status watch_end_;  // Why the last watch ended; the next waits until `next_watch_`.
  WaitDeadline next_watch_{absl::ZeroDuration()};
  std::map<std::string, Start> starting_;  // By name.
  std::vector<std::string> to_delete_;
};

}  // namespace skiff::sdk
