// The link from a sandbox's handle to its cluster, embedded or connected.
//
// Threads: any but the cluster's loops. The calls block.
#pragma once

#include <functional>
#include <memory>

#include "absl/functional/function_ref.h"
#include "base/gate.h"
#include "client/node_api.h"
#include "sdk/sandboxes/pod_sandbox.h"
#include "sdk/sandboxes/session_relay.h"

namespace skiff::sdk {

// The parts of a cluster that its sandboxes use. A sandbox may outlive the cluster, so it uses the
// other members only while it holds a pass of `gate`.
struct SandboxHost {
  std::shared_ptr<Gate> gate;
  // Runs a call as the cluster runs each call of the host program, or returns why it may not.
  std::function<absl::Status(absl::FunctionRef<absl::Status()>)> enter;
  Cluster* cluster = nullptr;  // Saves containers as images.
  Objects* objects = nullptr;
  client::NodeDirectory* nodes = nullptr;
  SessionRelay* sessions = nullptr;
  bool connected = false;  // The cluster may be a Kubernetes other than Skiff.
};

std::shared_ptr<SandboxLink> LinkToSandbox(SandboxHost host, const api::ObjectPtr& pod);

// As Cluster::FindSandbox. The caller has entered the cluster.
absl::StatusOr<std::unique_ptr<Sandbox>> OpenSandbox(SandboxHost host, const ObjectRef& pod,
                                                     absl::Duration timeout);

}  // namespace skiff::sdk
