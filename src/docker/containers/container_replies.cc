#include "docker/containers/container_replies.h"

#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "docker/containers/container_record.h"
#include "docker/containers/host_config.h"

namespace skiff::docker {
namespace {

std::string RoughDuration(absl::Duration duration) {
  const int64_t seconds = absl::ToInt64Seconds(duration);
  const int64_t hours = absl::ToInt64Hours(duration + absl::Minutes(30));
  if (seconds < 1) return "Less than a second";
  if (seconds < 60) return absl::StrCat(seconds, seconds == 1 ? " second" : " seconds");
  if (seconds < 120) return "About a minute";
  if (seconds < 3600) return absl::StrCat(seconds / 60, " minutes");
  if (hours == 1) return "About an hour";
  const int64_t days = hours / 24;
  if (days < 2) return absl::StrCat(hours, " hours");
  if (days < 14) return absl::StrCat(days, " days");
  if (days < 60) return absl::StrCat(days / 7, " weeks");
  return days < 730 ? absl::StrCat(days / 30, " months") : absl::StrCat(days / 365, " years");
}

Json HealthReply(const Health& health) {
  std::vector<Json> log;
  for (const HealthResult& result : health.log) {
    log.push_back(JsonObject({{"Start", FormatTimestamp(result.start)},
                              {"End", FormatTimestamp(result.end)},
                              {"ExitCode", result.exit_code},
                              {"Output", result.output}}));
  }
  return JsonObject({{"Status", health.status},
                     {"FailingStreak", health.failing_streak},
                     {"Log", std::move(log)}});
}

Json StateReply(const Container& container) {
  const bool restarting = container.status == ContainerStatus::kRestarting;
  Json state = JsonObject({{"Status", NameOf(container.status)},
                           {"Running", container.running() || restarting},
                           {"Paused", container.paused()},
                           {"Restarting", restarting},
                           {"OOMKilled", container.oom_killed && !container.running()},
                           {"Dead", container.status == ContainerStatus::kDead},
                           {"Pid", container.pid},
                           {"ExitCode", container.running() ? 0 : container.exit_code},
                           {"Error", container.error},
                           {"StartedAt", FormatTimestamp(container.started_at)},
                           {"FinishedAt", FormatTimestamp(container.finished_at)}});
  if (container.health) state.Member("Health") = HealthReply(*container.health);
  return state;
}

Json EmptyNetworkSettings() {
  return JsonObject({{"Ports", Json::Object()}, {"Networks", Json::Object()}});
}

}  // namespace

Json InspectReply(const Container& container) {
  std::vector<std::string> arguments = CommandOf(container);
  const std::string path = arguments.empty() ? "" : arguments.front();
  if (!arguments.empty()) arguments.erase(arguments.begin());
  return JsonObject({{"Id", container.id},
                     {"Created", FormatTimestamp(container.created)},
                     {"Path", path},
                     {"Args", arguments},
                     {"State", StateReply(container)},
                     {"Image", container.image_id},
                     {"ResolvConfPath", ""},
                     {"HostnamePath", ""},
                     {"HostsPath", ""},
                     {"LogPath", ""},
                     {"Name", "/" + container.name},
                     {"RestartCount", container.restart_count},
                     {"Driver", "overlay2"},
                     {"Platform", "linux"},
                     {"MountLabel", ""},
                     {"ProcessLabel", ""},
                     {"AppArmorProfile", ""},
                     {"ExecIDs", nullptr},
                     {"HostConfig", FullHostConfig(container.host_config)},
                     {"GraphDriver", JsonObject({{"Name", "overlay2"}, {"Data", Json::Object()}})},
                     {"Mounts", Json::Array()},
                     {"Config", container.config},
                     {"NetworkSettings", EmptyNetworkSettings()}});
}

Json ListEntry(const Container& container, absl::Time now) {
  std::vector<std::string> words = CommandOf(container);
  for (size_t i = 1; i < words.size(); ++i) {
    if (absl::StrContains(words[i], ' ')) words[i] = absl::StrCat("'", words[i], "'");
  }
  const std::string& mode = container.host_config.TextOf("NetworkMode");
  return JsonObject({{"Id", container.id},
                     {"Names", std::vector<std::string>{"/" + container.name}},
                     {"Image", container.config.TextOf("Image")},
                     {"ImageID", container.image_id},
                     {"Command", absl::StrJoin(words, " ")},
                     {"Created", absl::ToUnixSeconds(container.created)},
                     {"Ports", Json::Array()},
                     {"Labels", container.labels},
                     {"State", NameOf(container.status)},
                     {"Status", DescribeStatus(container, now)},
                     {"HostConfig", JsonObject({{"NetworkMode", mode.empty() ? "default" : mode}})},
                     {"NetworkSettings", JsonObject({{"Networks", Json::Object()}})},
                     {"Mounts", Json::Array()}});
}

std::string DescribeStatus(const Container& container, absl::Time now) {
  const std::string up = "Up " + RoughDuration(now - container.started_at);
  const std::string exit = absl::StrCat(" (", container.exit_code, ") ",
                                        RoughDuration(now - container.finished_at), " ago");
  switch (container.status) {
    case ContainerStatus::kCreated:
      return "Created";
    case ContainerStatus::kRunning:
      if (!container.health) return up;
      return absl::StrCat(up, container.health->status == "starting" ? " (health: " : " (",
                          container.health->status, ")");
    case ContainerStatus::kPaused:
      return up + " (Paused)";
    case ContainerStatus::kRestarting:
      return "Restarting" + exit;
    case ContainerStatus::kExited:
      return "Exited" + exit;
    case ContainerStatus::kRemoving:
      return "Removal In Progress";
    case ContainerStatus::kDead:
      break;
  }
  return "Dead";
}

absl::Status CheckListFilters(const Filters& filters) {
  absl::Status result;
  const auto check = [&](const char* key, absl::FunctionRef<bool(const std::string&)> is_valid) {
    for (const std::string& value : filters.Values(key)) {
      if (is_valid(value)) continue;
      result = absl::InvalidArgumentError(absl::StrCat("invalid filter '", key, "=", value, "'"));
    }
  };
  check("status", [](const std::string& value) {
    for (int i = 0; i <= static_cast<int>(ContainerStatus::kDead); ++i) {
      if (NameOf(static_cast<ContainerStatus>(i)) == value) return true;
    }
    return false;
  });
  check("health", [](const std::string& value) {
    constexpr const char* kKnown[] = {"starting", "healthy", "unhealthy", "none"};
    return absl::c_linear_search(kKnown, value);
  });
  check("exited", [](const std::string& value) {
    int code = 0;
    return absl::SimpleAtoi(value, &code);
  });
  return result;
}

bool MatchesListFilters(const Container& container, const Filters& filters) {
  const bool has_exited = container.status == ContainerStatus::kExited;
  return filters.MatchPrefix("id", container.id) &&
         (filters.MatchPattern("name", container.name) ||
          filters.MatchPattern("name", "/" + container.name)) &&
         filters.MatchLabels(container.labels) &&
         filters.MatchExact("status", NameOf(container.status)) &&
         filters.MatchExact("health", container.health ? container.health->status : "none") &&
         filters.MatchExact("exited", has_exited ? absl::StrCat(container.exit_code) : "");
}

}  // namespace skiff::docker
