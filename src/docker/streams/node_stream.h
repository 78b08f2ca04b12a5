// A stream from the node of a container, for threads that block: a log, a process or a call.
//
// Threads: any but the loop's. One thread may read while another writes.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/container_call.h"
#include "base/process_stream.h"
#include "client/node_api.h"
#include "docker/containers/container.h"
#include "docker/core/context.h"
#include "http/client.h"

namespace skiff::docker {

// Destroying it hangs up, and waits for the loop.
class NodeStream {
 public:
  using OnEnd = std::function<void(const absl::StatusOr<int>& exit_code)>;
  struct Piece {
    Output from = Output::kStdout;
    std::string data;  // Empty: the stream has ended.
  };

  // These wait until the stream has started, and return the errors of client::NodeApi. `name` is a
  // container of the pod. `on_end` runs on the loop, before Read reports the end.
  static absl::StatusOr<std::shared_ptr<NodeStream>> Call(const Context& context,
                                                          const Container& container,
                                                          const std::string& name,
                                                          const ContainerCall& call,
                                                          OnEnd on_end = nullptr);
  static absl::StatusOr<std::shared_ptr<NodeStream>> Attach(const Context& context,
                                                            const Container& container,
                                                            const ProcessRequest& request);
  static absl::StatusOr<std::shared_ptr<NodeStream>> Logs(const Context& context,
                                                          const Container& container,
                                                          const client::LogOptions& options);

  explicit NodeStream(const Context& context);
  ~NodeStream();

  // Returns the next output. kCancelled: by `cancellation` or Interrupt; kDeadlineExceeded.
  absl::StatusOr<Piece> Read(const http::Cancellation& cancellation,
                             absl::Duration timeout = absl::InfiniteDuration());
  // For a call that a thread of the node serves: returns the next bytes of its result, "" at the
  // end, or its error.
  absl::StatusOr<std::string> ReadResult(const http::Cancellation& cancellation);
  absl::StatusOr<std::string> ReadWholeResult(const http::Cancellation& cancellation);

  // Blocks while the process does not read. Returns false once the stream has ended, or the daemon
  // stops.
  bool Write(std::string data);
  void CloseInput();
  // Returns once the request is on its way to the node.
  void Resize(uint16_t columns, uint16_t rows);

  // Makes Read fail from now on.
  void Interrupt();
  // Drops all output from now on, so that the process never waits for a reader.
  void DiscardOutput();
  // Receives the rest of the output, however much the reader is behind. For a process that has
  // ended, whose remaining output is bounded.
  void ReceiveRest(absl::Duration timeout);

 private:
  struct State;
  using Opener = std::function<void(client::NodeApi*, const std::shared_ptr<State>&)>;

  static absl::StatusOr<std::shared_ptr<NodeStream>> Open(const Context& context,
                                                          const Container& container,
                                                          const Opener& open);

  const Context& context_;
  const std::shared_ptr<State> state_;
  std::string error_text_;  // The reader's.
};

// Makes a call without input, and returns its whole result.
absl::StatusOr<std::string> CallNode(const Context& context, const Container& container,
                                     const std::string& name, const ContainerCall& call,
                                     const http::Cancellation& cancellation);

}  // namespace skiff::docker
