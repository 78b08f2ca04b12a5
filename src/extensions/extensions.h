// What the host has added to its cluster, while it is open: the checks of it, and where its
// controllers run.
//
// Threads: the one that opens and closes the cluster.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "apiserver/admission/admission.h"
#include "base/gate.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/uv_executor.h"
#include "extensions/custom_controller.h"
#include "skiff/cluster.h"

namespace skiff::extensions {

// Runtimes of the host's that cannot be: kInvalidArgument names the one.
absl::Status CheckRuntimes(const std::vector<CustomRuntime>& runtimes);
// The RuntimeClasses that choose them, where they are not there yet. Blocks.
absl::Status MakeRuntimeClasses(const std::vector<CustomRuntime>& runtimes, sdk::Objects* objects);

// Stands between one controller and the cluster, so that a test can aim faults at the controller.
class ControllerInterceptor {
 public:
  virtual ~ControllerInterceptor() = default;
  virtual client::Client* client() = 0;
  virtual sdk::Objects* objects() = 0;
  // Returns true once after each injected crash. The caller then restarts the controller.
  virtual bool TakeCrash() = 0;
};

// Where controllers run instead of on threads of their own: on a virtual clock, its driver's.
struct ControllerPlace {
  Executor* loop = nullptr;
  WorkPool* worker = nullptr;
};

class HostedControllers {
 public:
  // Starts none. What is given outlives it. kInvalidArgument, kNotFound: as
  // CustomController::Check, and for two of one name.
  static absl::StatusOr<std::unique_ptr<HostedControllers>> Make(
      const std::vector<Controller>& controllers, client::Client* client, sdk::Objects* objects,
      std::shared_ptr<LogSink> sink, Metrics* metrics, ControllerPlace place = {});
  ~HostedControllers();

  // Before Start. `find` returns the interceptor of a controller, which outlives this.
  void Intercept(absl::FunctionRef<ControllerInterceptor*(const std::string& name)> find);
  // Replaces each crashed controller whose callback is not running with a new one. On the loop.
  void RestartCrashed();

  // Those for custom resources begin once there are such, and end with their definitions.
  void Start();
  // Turns away what their callbacks still ask for and waits until they have returned. Idempotent.
  void Stop();

  // See controllers::ControllerManager; on the loop.
  bool Settled(absl::Duration within) const;
  absl::Time NextWake() const;
  std::vector<const CustomController*> all() const;
  Executor* loop() const { return loop_; }

 private:
  HostedControllers() = default;

  struct Hosted {
    CustomController::Definition definition;
    WorkPool* worker;
    std::unique_ptr<CustomController> controller;  // While its kinds are there.
    ControllerInterceptor* interceptor = nullptr;
  };

  void OnLoop(absl::FunctionRef<void()> task);
  // To the definitions that there are.
  void Adjust();
  std::unique_ptr<CustomController> Run(const Hosted& hosted);

  std::atomic<bool> closing_ = false;
  Gate calls_;  // Callbacks that are under way.
  std::unique_ptr<UvExecutor> own_loop_;
  std::vector<std::unique_ptr<ThreadPool>> own_workers_;  // One each: callbacks block.
  Executor* loop_ = nullptr;
  client::Client* client_ = nullptr;
  sdk::Objects* objects_ = nullptr;
  std::shared_ptr<LogSink> sink_;
  Metrics* metrics_ = nullptr;
  std::unique_ptr<client::Informer> definitions_;  // Null: none is for custom resources.
  std::vector<Hosted> hosted_;
  std::vector<std::unique_ptr<CustomController>> ended_;  // Their callbacks may be under way.
};

}  // namespace skiff::extensions
