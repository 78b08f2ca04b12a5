// The interpreter of a session: a shared command of the sandbox's shim (session_protocol.h) that
// runs a driver. This class finds or starts it, and notices when it has been replaced.
//
// Threads: any. The calls that return a status block.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "base/mutex.h"
#include "sdk/shim/session_stream.h"
#include "skiff/sandbox.h"

namespace skiff::sdk {

struct InterpreterConnection {
  SessionStream stream;
  size_t input_window = kInputWindowBytes;
  bool started_it = false;
};

class Interpreter {
 public:
  // kInvalidArgument: the options. Makes no request.
  static absl::StatusOr<std::shared_ptr<Interpreter>> Of(ShimAccess shim,
                                                         const SessionOptions& options);
  Interpreter(ShimAccess shim, SessionOptions::Language language, std::string name,
              SessionRequest start);

  SessionOptions::Language language() const { return language_; }

  // Returns a new connection, and starts the interpreter if there is none. Returns Lost() instead
  // if the interpreter of the previous connection is gone.
  absl::StatusOr<InterpreterConnection> Connect();
  // Returns a new connection, or nothing if no interpreter has the name.
  absl::StatusOr<std::optional<InterpreterConnection>> ConnectIfRunning();

  // One connection is kept between cells. It may have been closed meanwhile.
  void Keep(InterpreterConnection connection);
  std::optional<InterpreterConnection> TakeKept();

  // Accepts any interpreter from now on, because the caller knows that the previous one is gone.
  void Forget();
  // Calls Forget, and returns the error "SessionLost".
  absl::Status Lost(absl::string_view why);
  absl::Status Explain(absl::Status status) const { return shim_.explain(std::move(status)); }

 private:
  // Sets `*id`. Returns nothing for the errno whose name is `expected`.
  absl::StatusOr<std::optional<InterpreterConnection>> Request(const SessionRequest& request,
                                                               absl::string_view expected,
                                                               std::string* id);

  const ShimAccess shim_;
  const SessionOptions::Language language_;
  const std::string name_;  // Of the shared command.
  const SessionRequest start_;
  Mutex mutex_;
  std::string id_ ABSL_GUARDED_BY(mutex_);  // Empty while no interpreter is known.
  std::optional<InterpreterConnection> kept_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::sdk
