// Sandbox sessions on a Kubernetes other than Skiff, whose nodes offer only plain exec. The request
// "exec" runs through the image's `sh`, `env` and `timeout`, and every other request is refused.
//
// Threads: as client::NodeApi::OpenProcess.
#pragma once

#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "api/types.h"
#include "base/executor.h"
#include "base/process_stream.h"
#include "k8s.io/api/core/v1/generated.pb.h"

namespace skiff::sdk {

// Returns whether a sandbox's pod was made for such a cluster.
bool IsPlainSandbox(const corev1::Pod& pod);

struct PlainCommand {
  ProcessRequest process;
  std::string terminal_size;  // "COLUMNS ROWS", if the process has a terminal.
  absl::Duration timeout = absl::InfiniteDuration();
};

// Translates the payload of a session's request. kUnimplemented: plain exec cannot serve it.
absl::StatusOr<PlainCommand> PlainCommandOfRequest(absl::string_view request);

// Starts a process in the sandbox's container. The callbacks run on the session's executor.
using OpenContainerProcess = std::function<void(ProcessRequest, ProcessSink, ProcessStarted)>;

// Starts a stream that speaks the shim's side of the session protocol.
void OpenPlainSession(OpenContainerProcess open, Executor* loop, ProcessSink sink,
                      ProcessStarted started);

}  // namespace skiff::sdk
