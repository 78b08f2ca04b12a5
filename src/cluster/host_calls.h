// The calls, streams and sandbox sessions that the host has open on a cluster. Earlier components
// stop only when the last call has returned.
//
// Threads: as Component. Any thread may use the accessors.
#pragma once

#include <memory>

#include "base/component.h"
#include "base/gate.h"
#include "cluster/component_list.h"
#include "sdk/objects/open_streams.h"
#include "sdk/sandboxes/session_relay.h"

namespace skiff::cluster {

class HostCalls final : public Component {
 public:
  absl::Status Start() override { return absl::OkStatus(); }
  void Interrupt(const absl::Status& /*why*/) override { gate_->Shut(); }
  absl::Status Stop(const StopRequest& /*request*/) override {
    gate_->AwaitEmpty();
    streams_.EndAll(ClosedError());
    sessions_.Stop();
    return absl::OkStatus();
  }

  // Handles that may outlive the cluster keep a copy.
  const std::shared_ptr<Gate>& gate() const { return gate_; }
  sdk::OpenStreams& streams() { return streams_; }
  sdk::SessionRelay& sessions() { return sessions_; }

 private:
  const std::shared_ptr<Gate> gate_ = std::make_shared<Gate>();
  sdk::OpenStreams streams_;
  sdk::SessionRelay sessions_;
};

}  // namespace skiff::cluster
