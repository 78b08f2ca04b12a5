#include "docker/system/system_endpoints.h"

#include <sys/sysinfo.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "docker/http/errors.h"
#include "docker/images/image_description.h"
#include "docker/system/event_stream.h"
#include "runtime/image/manifest.h"

namespace skiff::docker {
namespace {

// Clients compare this with Docker's releases; 25.0 is the one that introduced API 1.44.
constexpr char kEngineVersion[] = "25.0.0+skiff." SKIFF_VERSION;

utsname Uname() {
  utsname names{};
  uname(&names);
  return names;
}

absl::Status Ping(Exchange& exchange) {
  // Builder 1 makes clients send the build context to /build instead of opening a BuildKit session.
  exchange.SetHeader("Builder-Version", "1");
  exchange.SetHeader("Swarm", "inactive");
  exchange.SetHeader("Cache-Control", "no-cache, no-store, must-revalidate");
  return exchange.SendBytes("text/plain; charset=utf-8", "OK");
}

absl::Status Version(Exchange& exchange) {
  Json reply = JsonObject({{"ApiVersion", absl::StrCat("1.", kNewestApiVersion)},
                           {"MinAPIVersion", absl::StrCat("1.", kOldestApiVersion)},
                           {"GitCommit", ""},
                           {"GoVersion", ""},
                           {"Os", "linux"},
                           {"Arch", runtime::NativePlatform().architecture},
                           {"KernelVersion", Uname().release}});
  Json engine = JsonObject({{"Name", "Engine"}, {"Version", kEngineVersion}, {"Details", reply}});
  reply.Member("Components") = ToJson(std::vector<Json>{std::move(engine)});
  reply.Member("Platform") = JsonObject({{"Name", "Skiff " SKIFF_VERSION}});
  reply.Member("Version") = ToJson(kEngineVersion);
  return exchange.SendJson(reply);
}

void AddOutOfScopeRoutes(Router* router) {
  const auto refuse = [router](absl::string_view path, int status, const char* message) {
    const Handler handler = [status, message](Exchange&) {
      return WithHttpStatus(status, absl::UnimplementedError(message));
    };
    router->Add("*", path, handler);
    router->Add("*", absl::StrCat(path, "/{name...}"), handler);
  };
  // Clients take 503, and these first words, for a daemon that is in no swarm.
  for (const char* path : {"/swarm", "/nodes", "/services", "/tasks", "/secrets", "/configs"}) {
    refuse(path, 503,
           "This node is not a swarm manager. Skiff does not support Swarm mode: use the "
           "Kubernetes API of this cluster");
  }
  refuse("/plugins", 501, "Skiff does not support Docker plugins");
  for (const char* path : {"/session", "/grpc"}) {
    refuse(path, 501,
           "Skiff does not support BuildKit's session protocol: build with DOCKER_BUILDKIT=0");
  }
  refuse("/containers/{name}/checkpoints", 501, "Skiff does not support checkpoints of containers");
}

// The cluster's own list of what this host cannot provide.
void AddHostFeatures(const Context& context, Json* info) {
  const std::vector<HostLimitation> limitations = context.cluster->HostLimitations();
  const auto has = [&](absl::string_view feature) {
    return std::none_of(limitations.begin(), limitations.end(),
                        [&](const HostLimitation& each) { return each.feature == feature; });
  };
  for (const auto& [member, feature] :
       {std::pair("MemoryLimit", "memory-limits"), std::pair("CpuCfsPeriod", "cpu-limits"),
        std::pair("CpuCfsQuota", "cpu-limits"), std::pair("CPUShares", "cpu-limits"),
        std::pair("PidsLimit", "pid-limits")}) {
    info->Member(member) = ToJson(has(feature));
  }
  std::vector<std::string> warnings;
  for (const HostLimitation& each : limitations) {
    warnings.push_back(absl::StrCat("WARNING: no ", each.feature, ": ", each.detail));
  }
  info->Member("Warnings") = ToJson(warnings);
}

}  // namespace

void SystemEndpoints::AddRoutes(Router* router) {
  router->Add("GET", "/_ping", Ping);
  router->Add("HEAD", "/_ping", Ping);
  router->Add("GET", "/version", Version);
  router->Add("GET", "/info", this, &SystemEndpoints::Info);
  router->Add("GET", "/system/df", this, &SystemEndpoints::DiskUsage);
  router->Add("GET", "/events", std::bind_front(StreamEvents, context_.events));
  AddOutOfScopeRoutes(router);
}

absl::Status SystemEndpoints::Info(Exchange& exchange) const {
  const std::vector<ContainerSummary> containers = context_.hooks->containers();
  const auto count = [&](absl::string_view state) {
    return std::count_if(containers.begin(), containers.end(),
                         [&](const ContainerSummary& each) { return each.state == state; });
  };
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr name_space,
                         context_.objects->Get({"namespaces", "", context_.name_space}));
  const utsname names = Uname();
  struct sysinfo memory {};
  sysinfo(&memory);
  std::vector<std::string> security = {"name=seccomp,profile=builtin"};
  if (context_.rootless) security.emplace_back("name=rootless");
  using Names = std::vector<std::string>;
  Json info = JsonObject({
      {"ID", name_space->meta().uid()},
      {"Containers", containers.size()},
      {"ContainersRunning", count("running")},
      {"ContainersPaused", count("paused")},
      {"ContainersStopped", std::ssize(containers) - count("running") - count("paused")},
      {"Images", VisibleImages(*context_.store()).size()},
      {"Driver", "overlay2"},
      {"DriverStatus", Json::Array()},
      {"Plugins", JsonObject({{"Volume", Names{"local"}},
                              {"Network", Names{"bridge", "host", "null"}},
                              {"Log", Names{"json-file"}}})},
      {"IPv4Forwarding", true},
      {"Debug", false},
      {"SystemTime", FormatTimestamp(Now())},
      {"LoggingDriver", "json-file"},
      {"CgroupDriver", "cgroupfs"},
      {"CgroupVersion", access("/sys/fs/cgroup/cgroup.controllers", F_OK) == 0 ? "2" : "1"},
      {"KernelVersion", names.release},
      {"OperatingSystem", "Skiff " SKIFF_VERSION},
      {"OSType", "linux"},
      {"Architecture", names.machine},
      {"IndexServerAddress", "https://index.docker.io/v1/"},
      {"RegistryConfig",
       JsonObject({{"IndexConfigs", Json::Object()}, {"Mirrors", Json::Array()}})},
      {"NCPU", sysconf(_SC_NPROCESSORS_ONLN)},
      {"MemTotal", static_cast<int64_t>(memory.totalram) * memory.mem_unit},
      {"DockerRootDir", context_.cluster->data_dir()},
      {"Name", names.nodename},
      {"Labels", Json::Array()},
      {"ExperimentalBuild", false},
      {"ServerVersion", kEngineVersion},
      {"Runtimes", JsonObject({{"runc", Json::Object()}})},
      {"DefaultRuntime", "runc"},
      {"Swarm", JsonObject({{"LocalNodeState", "inactive"}, {"ControlAvailable", false}})},
      {"LiveRestoreEnabled", true},
      {"SecurityOptions", security},
  });
  AddHostFeatures(context_, &info);
  return exchange.SendJson(info);
}

absl::Status SystemEndpoints::DiskUsage(Exchange& exchange) const {
  Json reply = JsonObject({{"LayersSize", 0},
                           {"Images", Json::Array()},
                           {"Containers", Json::Array()},
                           {"Volumes", Json::Array()},
                           {"BuildCache", Json::Array()}});
  for (const std::unique_ptr<Part>& part : *parts_) {
    SKIFF_RETURN_IF_ERROR(part->AddDiskUsage(&reply));
  }
  const std::vector<std::string> types = exchange.QueryAll("type");
  for (const auto& [type, member] :
       {std::pair("image", "Images"), std::pair("container", "Containers"),
        std::pair("volume", "Volumes"), std::pair("build-cache", "BuildCache")}) {
    if (!types.empty() && std::count(types.begin(), types.end(), type) == 0) {
      reply.Member(member) = Json();
    }
  }
  return exchange.SendJson(reply);
}

}  // namespace skiff::docker
