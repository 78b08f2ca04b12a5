// Names one fault aimed at a client, and the place in the client's run where it happens:
// "crash:2", "missed-event:configmaps:3". docs/test-api.md describes the effects.
//
// Threads: a plain value.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace skiff::apiserver {

enum class ClientFault { kCrash, kLostReply, kMissedEvent, kStaleRead, kExpiredWatch };

// kInvalidArgument lists the names.
absl::StatusOr<ClientFault> ParseClientFault(absl::string_view name);

struct FaultPoint {
  ClientFault fault = ClientFault::kCrash;
  std::string resource;  // Empty: `number` counts writes. Otherwise it counts events of this.
  int number = 1;        // From 1.

  // kInvalidArgument shows the accepted forms.
  static absl::StatusOr<FaultPoint> Parse(absl::string_view text);
  std::string ToString() const;
  // A clause for reports: "the client crashes after write 2".
  std::string Describe() const;
};

}  // namespace skiff::apiserver
