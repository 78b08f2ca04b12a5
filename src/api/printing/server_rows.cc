// What the server says of itself.
#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "api/printing/rows.h"
#include "k8s.io/api/storagemigration/v1/generated.pb.h"
#include "k8s.io/kube_aggregator/pkg/apis/apiregistration/v1/generated.pb.h"

namespace skiff::api::printing {
namespace {

constexpr Column kApiService[] = {
    kName,
    {"Service", "string", "", "The service that answers, or Local for the server itself.", 0},
    {"Available", "string", "", "Whether it is answered, and else why not.", 0},
    kAge,
};
constexpr Column kComponentStatus[] = {
    kName,
    {"Status", "string", "", "Healthy or Unhealthy.", 0},
    {"Message", "string", "", "What the component says.", 0},
    {"Error", "string", "", "What is wrong with it.", 0},
};
constexpr Column kStorageMigration[] = {
    kName,
    {"Resource", "string", "", "The resource that is migrated.", 0},
    {"Status", "string", "", "Running, Succeeded, Failed or Unknown.", 0},
};

Cells ApiServiceRow(const apiregistrationv1::APIService& service, absl::Time now) {
  const auto& reference = service.spec().service();
  const auto* available = api::FindCondition(service.status().conditions(), "Available");
  std::string state = available == nullptr ? "Unknown" : available->status();
  if (available != nullptr && state != "True") {
    absl::StrAppend(&state, " (", available->reason(), ")");
  }
  return {service.metadata().name(),
          service.spec().has_service() ? absl::StrCat(reference.namespace_(), "/", reference.name())
                                       : "Local",
          state, Age(service.metadata(), now)};
}

Cells ComponentStatusRow(const corev1::ComponentStatus& component, absl::Time) {
  const auto* healthy = api::FindCondition(component.conditions(), "Healthy");
  if (healthy == nullptr) return {component.metadata().name(), "Unknown", "", ""};
  return {component.metadata().name(), healthy->status() == "True" ? "Healthy" : "Unhealthy",
          healthy->message(), healthy->error()};
}

Cells StorageMigrationRow(const storagemigrationv1::StorageVersionMigration& migration,
                          absl::Time) {
  std::string state = "Unknown";
  for (const char* type : {"Running", "Succeeded", "Failed"}) {
    const auto* condition = api::FindCondition(migration.status().conditions(), type);
    if (condition != nullptr && condition->status() == "True") state = type;
  }
  const auto& resource = migration.spec().resource();
  return {migration.metadata().name(),
          absl::StrCat(resource.resource(), resource.group().empty() ? "" : ".", resource.group()),
          state};
}

}  // namespace

std::span<const Table> ServerTables() {
  static const Table kTables[] = {
      MakeTable<apiregistrationv1::APIService, ApiServiceRow>(kApiService),
      MakeTable<corev1::ComponentStatus, ComponentStatusRow>(kComponentStatus),
      MakeTable<storagemigrationv1::StorageVersionMigration, StorageMigrationRow>(
          kStorageMigration),
  };
  return kTables;
}

}  // namespace skiff::api::printing
