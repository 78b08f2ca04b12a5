// The blocking object calls of the host and of other components, with all rights. Start returns
// once the bootstrap objects exist.
//
// Threads: as Component. After Start, any thread may use get().
#pragma once

#include <memory>

#include "sdk/objects/objects.h"
#include "server/components/control_plane_component.h"

namespace skiff::server {

class ObjectsComponent final : public Component {
 public:
  ObjectsComponent(Foundation base, const ControlPlaneComponent& plane)
      : base_(base), plane_(plane) {}

  absl::Status Start() override;
  void Interrupt(const absl::Status& why) override {
    if (objects_ != nullptr) objects_->EndWaits(why);
  }

  // Null before Start.
  sdk::Objects* get() const { return objects_.get(); }

 private:
  const Foundation base_;
  const ControlPlaneComponent& plane_;
  std::unique_ptr<sdk::Objects> objects_;
};

}  // namespace skiff::server
