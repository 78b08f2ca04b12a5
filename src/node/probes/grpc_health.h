// The call grpc.health.v1.Health/Check over plain HTTP/2, as grpc probes make it: one request on a
// connection of its own. Knows no socket: bytes out, bytes in.
//
//   HealthCall call("10.1.0.7:50051", "db");
//   while (!call.done()) { Send(call.TakeBytes()); call.Feed(Receive()); }
//   return call.Verdict();
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "grpc/session.h"

namespace skiff::node {

class HealthCall {
 public:
  // An empty `service` asks for the server as a whole.
  HealthCall(const std::string& authority, absl::string_view service);
  HealthCall(const HealthCall&) = delete;
  HealthCall& operator=(const HealthCall&) = delete;

  // What is to be sent now; often nothing.
  std::string TakeBytes();
  // What the server sent next, in pieces of any size.
  void Feed(absl::string_view bytes);
  // Nothing more is needed.
  bool done() const { return done_; }
  // OK: SERVING. Otherwise why not.
  absl::Status Verdict() const;

 private:
  void Pump();

  grpc::Session session_;
  const grpc::Stream* stream_ = nullptr;
  std::string to_send_;
  bool done_ = false;
};

}  // namespace skiff::node
