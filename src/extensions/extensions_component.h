// The host program's admission hooks, RuntimeClasses and controllers in one cluster.
//
// The component precedes the control plane, because the control plane posts to the controllers'
// loops until it is destroyed. Its other methods are later steps of the start, in their order here.
//
// Threads: as Component, or the harness while it saves or restores the cluster.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>

#include "base/component.h"
#include "extensions/extensions.h"
#include "loops/virtual_time.h"

namespace skiff::extensions {

// All of it stays until the component has stopped.
struct ControllerSurroundings {
  client::Client* client = nullptr;
  sdk::Objects* objects = nullptr;
  VirtualTime* virtual_time = nullptr;  // Null in real time.
  std::shared_ptr<LogSink> sink;
  Metrics* metrics = nullptr;
};

class ExtensionsComponent final : public Component {
 public:
  using FindInterceptor = std::function<ControllerInterceptor*(const std::string& name)>;

  // `extensions` outlives this object.
  explicit ExtensionsComponent(const Extensions& extensions) : extensions_(extensions) {}

  absl::Status Start() override { return absl::OkStatus(); }
  absl::Status Stop(const StopRequest& request) override;
  void Release() override;

  // Returns the hooks as plugins, which admit everything until Install.
  absl::StatusOr<apiserver::AdmissionPlugins> MakeAdmission() const;
  // Creates the RuntimeClasses, turns on the hooks, and makes the controllers without running them.
  absl::Status Install(ControllerSurroundings surroundings);
  // As HostedControllers::Intercept, also for the controllers of RestartControllers.
  void Intercept(FindInterceptor find);
  void StartControllers();
  // Waits for their callbacks. It may be called again.
  void StopControllers();
  // Replaces stopped controllers with new ones, and starts those.
  absl::Status RestartControllers();

  // The address is stable; RestartControllers replaces the content.
  std::unique_ptr<HostedControllers>* controllers() { return &controllers_; }

 private:
  absl::Status MakeControllers();
  void OnControllerThread(absl::FunctionRef<void()> task) const;

  const Extensions& extensions_;
  const std::shared_ptr<std::atomic<bool>> armed_ = std::make_shared<std::atomic<bool>>(false);
  ControllerSurroundings surroundings_;
  FindInterceptor find_interceptor_;
  std::unique_ptr<Loop> virtual_loop_;  // Null in real time.
  std::unique_ptr<HostedControllers> controllers_;
};

}  // namespace skiff::extensions
