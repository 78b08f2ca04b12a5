// An exec in a container over the WebSocket protocol v5.channel.k8s.io, joined to descriptors.
//
// Threads: one at a time.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "cli/session.h"
#include "http/websocket_client.h"

namespace skiff::cli {

struct ExecDescriptors {
  int input = -1;  // -1: the command has no stdin.
  int output = -1;
  int error = -1;     // -1: it is not wanted.
  int terminal = -1;  // The terminal whose size the command's follows; -1: it has none.
  // A signalfd(2), or -1. SIGWINCH reports a new size, and any other signal ends the call.
  int signals = -1;
};

class ExecChannels {
 public:
  // `pod` is the pod's object. An empty command attaches to the container.
  static absl::StatusOr<ExecChannels> Open(Session& session, const api::JsonValue& pod,
                                           const std::string& container,
                                           const std::vector<std::string>& command,
                                           const ExecDescriptors& descriptors);

  // Moves bytes until the command has ended, and returns its exit code.
  absl::StatusOr<int> Run();

 private:
  ExecChannels(std::unique_ptr<http::WebSocketClient> socket, const ExecDescriptors& descriptors)
      : socket_(std::move(socket)), fds_(descriptors) {}
  void SendInput();
  void SendSize();
  void OnMessage(absl::string_view message);

  std::unique_ptr<http::WebSocketClient> socket_;
  ExecDescriptors fds_;
  std::string report_;  // The Status object that ends the exec.
  absl::Status output_failure_;
};

}  // namespace skiff::cli
