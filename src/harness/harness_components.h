// The components that make a cluster a test harness.
//
// Threads: as Component. Between Start and Release, any thread may use the accessors.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "extensions/extensions_component.h"
#include "harness/auto_advance.h"
#include "harness/harness.h"
#include "harness/test_api.h"
#include "server/components/node_components.h"
#include "server/credentials/api_certificates.h"

namespace skiff::harness {

// Settling, faults, saving and restoring. Every cluster has it.
class HarnessComponent final : public Component {
 public:
  HarnessComponent(server::Foundation base, server::ControlPlaneComponent& plane,
                   const server::NodesComponent& nodes, extensions::ExtensionsComponent& hosted)
      : base_(base), plane_(plane), nodes_(nodes), hosted_(hosted) {}

  absl::Status Start() override;
  void Interrupt(const absl::Status& /*why*/) override {
    if (harness_ != nullptr) harness_->EndWaits();
  }
  void Release() override { harness_.reset(); }

  // Lets virtual time pass until a group of members has a leader and the nodes are ready.
  absl::Status AdvanceUntilReady(sdk::Objects& objects) const;

  Harness* get() const { return harness_.get(); }

 private:
  const server::Foundation base_;
  server::ControlPlaneComponent& plane_;
  const server::NodesComponent& nodes_;
  extensions::ExtensionsComponent& hosted_;
  std::unique_ptr<Harness> harness_;
};

// The test control API, if the option `test_api` is set. The host's controllers must stop first,
// because their requests pass through it.
class TestApiComponent final : public Component {
 public:
  // Returns where the API will keep its certificates.
  using Certificates = std::function<const std::optional<server::ApiCertificates>*()>;

  TestApiComponent(server::Foundation base, const server::ControlPlaneComponent& plane,
                   extensions::ExtensionsComponent& hosted, Cluster* cluster,
                   Certificates certificates)
      : base_(base),
        plane_(plane),
        hosted_(hosted),
        cluster_(cluster),
        certificates_(std::move(certificates)) {}

  absl::Status Start() override;
  void Interrupt(const absl::Status& /*why*/) override {
    if (api_ != nullptr) api_->EndWaits();
  }
  absl::Status Stop(const StopRequest& request) override;

  // Null without the option.
  TestApi* get() const { return api_.get(); }

 private:
  const server::Foundation base_;
  const server::ControlPlaneComponent& plane_;
  extensions::ExtensionsComponent& hosted_;
  Cluster* const cluster_;
  const Certificates certificates_;
  std::unique_ptr<TestApi> api_;
};

// Moves the virtual clock, if the option `auto_advance` is set.
class AutoAdvanceComponent final : public Component {
 public:
  AutoAdvanceComponent(server::Foundation base, const server::ControlPlaneComponent& plane,
                       const server::NodesComponent& nodes, const HarnessComponent& harness)
      : base_(base), plane_(plane), nodes_(nodes), harness_(harness) {}

  absl::Status Start() override;
  absl::Status Stop(const StopRequest& request) override;

 private:
  const server::Foundation base_;
  const server::ControlPlaneComponent& plane_;
  const server::NodesComponent& nodes_;
  const HarnessComponent& harness_;
  std::unique_ptr<AutoAdvance> advance_;
};

}  // namespace skiff::harness
