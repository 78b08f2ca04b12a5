// Validation of StorageVersionMigrations.
//
// Threads: any.
#pragma once

#include "api/types.h"
#include "api/validation/field_errors.h"
#include "k8s.io/api/storagemigration/v1/generated.pb.h"

namespace skiff::api {

void CheckStorageMigration(const storagemigrationv1::StorageVersionMigration& migration,
                           ErrorList* errors);
void CheckStorageMigrationUpdate(const storagemigrationv1::StorageVersionMigration& now,
                                 const storagemigrationv1::StorageVersionMigration& old,
                                 ErrorList* errors);
void CheckStorageMigrationStatus(const storagemigrationv1::StorageVersionMigration& now,
                                 const storagemigrationv1::StorageVersionMigration& old,
                                 ErrorList* errors);

}  // namespace skiff::api
