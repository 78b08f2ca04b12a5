#include "docker/volumes/volume_routes.h"

#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/status.h"

namespace skiff::docker {
namespace {

// From this version on, a prune request removes only anonymous volumes, unless it has `all`.
constexpr int kAnonymousPruneVersion = 42;

Json MapOrNull(const StringMap& values) { return values.empty() ? Json() : ToJson(values); }

}  // namespace

void VolumeRoutes::AddRoutes(Router* router) {
  router->Add("GET", "/volumes", this, &VolumeRoutes::List);
  router->Add("POST", "/volumes/create", this, &VolumeRoutes::Create);
  router->Add("POST", "/volumes/prune", this, &VolumeRoutes::Prune);
  router->Add("GET", "/volumes/{name}", this, &VolumeRoutes::Inspect);
  router->Add("DELETE", "/volumes/{name}", this, &VolumeRoutes::Remove);
}

Json VolumeRoutes::Describe(const Volume& volume) const {
  return JsonObject({{"Name", volume.name},
                     {"Driver", "local"},
                     {"Mountpoint", store_.MountpointOf(volume)},
                     {"CreatedAt", FormatTimestamp(volume.created)},
                     {"Labels", MapOrNull(volume.labels)},
                     {"Scope", "local"},
                     {"Options", MapOrNull(volume.options)}});
}

int64_t VolumeRoutes::SizeOf(const Volume& volume) const {
  if (!volume.bound_directory().empty()) return -1;
  const std::string directory = store_.MountpointOf(volume);
  if (directory.empty()) return 0;
  int64_t bytes = 0;
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator it(directory, error), end; !error && it != end;
       it.increment(error)) {
    struct stat info;
    if (lstat(it->path().c_str(), &info) == 0 && S_ISREG(info.st_mode)) bytes += info.st_size;
  }
  return error ? -1 : bytes;
}

absl::Status VolumeRoutes::AddDiskUsage(Json* reply) {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<Volume> volumes, store_.List());
  std::vector<Json> list;
  for (const Volume& volume : volumes) {
    list.emplace_back(Describe(volume)).Member("UsageData") =
        JsonObject({{"Size", SizeOf(volume)}, {"RefCount", volume.users.size()}});
  }
  reply->Member("Volumes") = ToJson(std::move(list));
  return absl::OkStatus();
}

absl::Status VolumeRoutes::List(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const Filters filters,
                         exchange.QueryFilters({"dangling", "driver", "label", "name"}));
  SKIFF_ASSIGN_OR_RETURN(const std::optional<bool> dangling, filters.Bool("dangling"));
  SKIFF_ASSIGN_OR_RETURN(const std::vector<Volume> volumes, store_.List());
  std::vector<Json> list;
  for (const Volume& volume : volumes) {
    if (filters.MatchExact("driver", "local") && filters.MatchLabels(volume.labels) &&
        filters.MatchPattern("name", volume.name) &&
        (!dangling || *dangling == volume.users.empty())) {
      list.push_back(Describe(volume));
    }
  }
  return exchange.SendJson(JsonObject({{"Volumes", std::move(list)}, {"Warnings", nullptr}}));
}

absl::Status VolumeRoutes::Inspect(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const Volume volume, store_.Find(exchange.name()));
  return exchange.SendJson(Describe(volume));
}

absl::Status VolumeRoutes::Create(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const Json body, exchange.ReadJson());
  Settings request(body);
  const std::string name = request.String("Name");
  StringMap labels = request.Map("Labels");
  StringMap options = request.Map("DriverOpts");
  request.AllowOnly("Driver", "local", "plugins are out of scope; use the driver local");
  request.Refuse("ClusterVolumeSpec", "Swarm mode is out of scope");
  SKIFF_RETURN_IF_ERROR(request.Finish());
  SKIFF_ASSIGN_OR_RETURN(const Volume volume,
                         store_.Ensure(name, std::move(labels), std::move(options), ""));
  return exchange.SendJson(Describe(volume), 201);
}

absl::Status VolumeRoutes::Remove(Exchange& exchange) {
  const absl::Status removed = store_.Remove(exchange.name());
  if (!absl::IsNotFound(removed) || !exchange.QueryBool("force")) SKIFF_RETURN_IF_ERROR(removed);
  return exchange.Send(204);
}

absl::Status VolumeRoutes::Prune(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const Filters filters, exchange.QueryFilters({"all", "label", "label!"}));
  SKIFF_ASSIGN_OR_RETURN(const std::optional<bool> all, filters.Bool("all"));
  const bool also_named = all.value_or(exchange.version() < kAnonymousPruneVersion);
  SKIFF_ASSIGN_OR_RETURN(const std::vector<Volume> volumes, store_.List());
  std::vector<std::string> deleted;
  int64_t reclaimed = 0;
  for (const Volume& volume : volumes) {
    if (!volume.users.empty() || !(also_named || volume.anonymous()) ||
        !filters.MatchLabels(volume.labels)) {
      continue;
    }
    const int64_t bytes = SizeOf(volume);
    const absl::Status removed = store_.Remove(volume.name);
    if (absl::IsFailedPrecondition(removed) || absl::IsNotFound(removed)) continue;
    SKIFF_RETURN_IF_ERROR(removed);
    deleted.push_back(volume.name);
    reclaimed += std::max<int64_t>(bytes, 0);
  }
  context_.events->Publish({"volume", "prune", "", {{"reclaimed", absl::StrCat(reclaimed)}}});
  return exchange.SendJson(
      JsonObject({{"VolumesDeleted", deleted}, {"SpaceReclaimed", reclaimed}}));
}

}  // namespace skiff::docker
