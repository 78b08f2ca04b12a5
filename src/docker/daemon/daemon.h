// The Docker daemon: its parts, behind the socket of ClusterOptions::docker_socket.
//
// Threads: as Component.
#pragma once

#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "base/component.h"

namespace skiff::docker {

struct Context;

class Daemon final : public Component {
 public:
  // Start calls `describe` to fill in the Context's view of the cluster. The daemon stays off if
  // the socket's path is left empty.
  explicit Daemon(std::function<void(Context*)> describe);
  ~Daemon() override;

  absl::Status Start() override;
  void Interrupt(const absl::Status& why) override;
  absl::Status Stop(const StopRequest& request) override;
  void Release() override;

 private:
  struct Running;

  const std::function<void(Context*)> describe_;
  std::unique_ptr<Running> running_;
};

}  // namespace skiff::docker
