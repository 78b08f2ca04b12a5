#include "api/validation/storage_migration.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "api/same.h"
#include "api/validation/kinds.h"
#include "api/validation/names.h"

namespace skiff::api {
namespace {

using storagemigrationv1::StorageVersionMigration;

bool MigrationEndedAs(const StorageVersionMigration& migration, absl::string_view outcome) {
  const auto* condition = FindCondition(migration.status().conditions(), outcome);
  return condition != nullptr && condition->status() == "True";
}

}  // namespace

void CheckStorageMigration(const StorageVersionMigration& migration, ErrorList* errors) {
  const auto& resource = migration.spec().resource();
  const Path path("spec.resource");
  if (resource.resource().empty()) {
    errors->Required(path / "resource", "resource is required to be set");
  } else {
    errors->InvalidEach(path / "resource", resource.resource(),
                        CheckDns1035Label(resource.resource()));
  }
  if (!resource.group().empty()) {
    errors->InvalidEach(path / "group", resource.group(), CheckDns1123Subdomain(resource.group()));
  }
}

void CheckStorageMigrationUpdate(const StorageVersionMigration& now,
                                 const StorageVersionMigration& old, ErrorList* errors) {
  CheckStorageMigration(now, errors);
  if (!LooksSame(now.spec(), old.spec())) {
    errors->Invalid(Path("spec"), now.spec(), "field is immutable");
  }
}

void CheckStorageMigrationStatus(const StorageVersionMigration& now,
                                 const StorageVersionMigration& old, ErrorList* errors) {
  const Path revision_path("status.resourceVersion");
  const std::string& revision = now.status().resource_version();
  if (revision.starts_with('0') || revision.find_first_not_of("0123456789") != std::string::npos) {
    errors->Invalid(revision_path, revision, "must be a positive number without leading zeros");
  }
  if (!old.status().resource_version().empty() && old.status().resource_version() != revision) {
    errors->Invalid(revision_path, revision, "field is immutable");
  }
  const Path path("status.conditions");
  const auto& conditions = now.status().conditions();
  CheckConditions(conditions, path, errors);
  if (MigrationEndedAs(now, "Succeeded") && MigrationEndedAs(now, "Failed")) {
    errors->Invalid(path, conditions,
                    "Both success and failed conditions cannot be true at the same time");
  }
  if (MigrationEndedAs(old, "Succeeded") && !MigrationEndedAs(now, "Succeeded")) {
    errors->Invalid(path, conditions, "Success condition cannot be set to false once it is true");
  }
  if (MigrationEndedAs(old, "Failed") && !MigrationEndedAs(now, "Failed")) {
    errors->Invalid(path, conditions, "Failed condition cannot be set to false once it is true");
  }
}

}  // namespace skiff::api
