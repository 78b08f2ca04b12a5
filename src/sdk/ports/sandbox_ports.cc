#include "sdk/ports/sandbox_ports.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "http/client.h"
#include "sdk/waits/operation.h"

namespace skiff::sdk {

absl::Status CheckSandboxPort(uint16_t port) {
  return port != 0 ? absl::OkStatus()
                   : absl::InvalidArgumentError("the port must be from 1 to 65535");
}

absl::StatusOr<UniqueFd> ConnectToSandboxPort(const ShimAccess& shim, uint16_t port) {
  SKIFF_RETURN_IF_ERROR(CheckSandboxPort(port));
  SKIFF_ASSIGN_OR_RETURN(SessionStream stream, shim.open());
  absl::Status status = stream.Send(SessionRequest("connect").Add("port", port));
  if (status.ok()) status = stream.ReceiveOk().status();
  if (status.ok()) return stream.Release();
  return shim.explain(Annotate(status, absl::StrCat("cannot connect to port ", port)));
}

absl::Status AwaitSandboxPort(const ShimAccess& shim, uint16_t port, absl::Duration timeout) {
  const WaitDeadline deadline(timeout);
  const http::Cancellation sleeper;
  for (absl::Duration pause = absl::Milliseconds(2);;
       pause = std::min(pause * 2, absl::Milliseconds(100))) {
    absl::Status status = ConnectToSandboxPort(shim, port).status();
    if (ReasonOfSandboxError(status) != "ECONNREFUSED") return status;
    if (deadline.passed()) {
      return shim.explain(absl::DeadlineExceededError(absl::StrCat(
          "timed out waiting for port ", port, ": nothing listens on 127.0.0.1 or ::1")));
    }
    sleeper.Sleep(std::min(pause, deadline.left()));
  }
}

}  // namespace skiff::sdk
