#include "worker/remote/node_readiness.h"

#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "base/mutex.h"
#include "base/run_on_loop.h"
#include "client/informer.h"
#include "client/remote/worker_protocol.h"

namespace skiff::worker {
namespace {

constexpr absl::Duration kNodeReadyTimeout = absl::Seconds(30);
constexpr absl::Duration kOfflineCheckPeriod = absl::Milliseconds(100);

bool IsReadyAt(const api::Object& node, const std::string& kubelet_address) {
  const auto* ready = api::FindCondition(node.As<corev1::Node>().status().conditions(), "Ready");
  const auto address = node.meta().annotations().find(client::kKubeletAddressAnnotation);
  return ready != nullptr && ready->status() == "True" &&
         address != node.meta().annotations().end() && address->second == kubelet_address;
}

}  // namespace

absl::Status AwaitNodeReady(client::Client* client, Executor* loop, const std::string& name,
                            const std::string& kubelet_address,
                            const std::function<bool()>& offline) {
  Mutex mutex;
  CondVar changed;
  bool ready = false;
  client::WatchOptions options;
  options.field_selector = "metadata.name=" + name;
  client::Informer informer(client, loop, api::ResourceOf<corev1::Node>(), options);
  informer.AddHandler([&](const api::ObjectPtr&, const api::ObjectPtr& now) {
    if (now == nullptr || !IsReadyAt(*now, kubelet_address)) return;
    MutexLock lock(&mutex);
    ready = true;
    changed.NotifyAll();
  });
  RunOnLoop(loop, [&] { informer.Start(); });
  const absl::Duration until = loop->clock().Monotonic() + kNodeReadyTimeout;
  bool done = false;
  while (!done && loop->clock().Monotonic() < until) {
    done = offline();
    MutexLock lock(&mutex);
    done = done || changed.AwaitFor(&mutex, kOfflineCheckPeriod, [&] { return ready; });
  }
  RunOnLoop(loop, [&] { informer.Stop(); });
  if (done) return absl::OkStatus();
  return absl::DeadlineExceededError(absl::StrCat(
      "node ", name, " did not become Ready within 30 seconds: see `kubectl describe node ", name,
      "` and the worker's log"));
}

}  // namespace skiff::worker
