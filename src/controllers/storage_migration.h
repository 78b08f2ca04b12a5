// The StorageVersionMigration controller. It rewrites the objects of a custom resource in the
// storage version, and then removes the other versions from the CRD's status.storedVersions.
// Built-in kinds have only one stored form, so their migrations succeed without a write.
//
// Threads: the control loop.
#pragma once

#include <memory>

#include "controllers/controller.h"

namespace skiff::controllers {

std::unique_ptr<Reconciler> MakeStorageMigrationController(const ControllerContext& context);

}  // namespace skiff::controllers
