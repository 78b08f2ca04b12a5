// The factories of the storage controllers, for the registration table.
#pragma once

#include <memory>

#include "controllers/controller.h"

namespace skiff::controllers {

// Binds claims to volumes and maintains the phases of both.
std::unique_ptr<Reconciler> MakeVolumeBinder(const ControllerContext& context);
// Creates and deletes the VolumeAttachments of CSI volumes.
std::unique_ptr<Reconciler> MakeAttachDetachController(const ControllerContext& context);
// Maintains the Unused condition of bound claims.
std::unique_ptr<Reconciler> MakeClaimUsageController(const ControllerContext& context);
// Creates the claims of generic ephemeral volumes.
std::unique_ptr<Reconciler> MakeEphemeralVolumeController(const ControllerContext& context);
// Creates and expands local-path volumes.
std::unique_ptr<Reconciler> MakeLocalPathProvisioner(const ControllerContext& context);
// Has nodes delete the directories of released local-path volumes, and then deletes the volumes.
std::unique_ptr<Reconciler> MakeLocalPathReclaimer(const ControllerContext& context);

}  // namespace skiff::controllers
