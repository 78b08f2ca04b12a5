#include "docker/system/event_stream.h"

#include <algorithm>
#include <string>

#include "absl/strings/match.h"
#include "base/status.h"
#include "docker/core/context.h"

namespace skiff::docker {
namespace {

std::string AttributeOf(const Event& event, const std::string& key) {
  const auto found = event.attributes.find(key);
  return found == event.attributes.end() ? "" : found->second;
}

absl::string_view WithoutTag(absl::string_view image) {
  const size_t colon = image.rfind(':');
  return absl::StrContains(image.substr(std::min(colon, image.size())), '/')
             ? image
             : image.substr(0, colon);
}

Json DescribeEvent(const Event& event) {
  Json message =
      JsonObject({{"Type", event.type},
                  {"Action", event.action},
                  {"Actor", JsonObject({{"ID", event.id}, {"Attributes", event.attributes}})},
                  {"scope", "local"},
                  {"time", absl::ToUnixSeconds(event.time)},
                  {"timeNano", absl::ToUnixNanos(event.time)}});
  if (event.type == "container" || event.type == "image") {
    message.Member("status") = ToJson(event.action);
    message.Member("id") = ToJson(event.id);
  }
  if (event.type == "container") message.Member("from") = ToJson(AttributeOf(event, "image"));
  return message;
}

absl::StatusOr<absl::Time> TimeParameter(const Exchange& exchange, absl::string_view key,
                                         absl::Time if_absent) {
  const std::string text = exchange.Query(key);
  if (text.empty()) return if_absent;
  return ParseTimestamp(text, Now());
}

}  // namespace

bool EventMatches(const Event& event, const Filters& filters) {
  const std::string name = AttributeOf(event, "name");
  for (const char* type : {"container", "network", "volume", "daemon", "plugin", "node", "service",
                           "secret", "config"}) {
    if (!filters.MatchPrefix(type, event.id) && !filters.MatchExact(type, name)) return false;
  }
  const std::string image = event.type == "image" ? name : AttributeOf(event, "image");
  const auto is_image = [&](const std::string& wanted) {
    return wanted == image || wanted == WithoutTag(image) || wanted == event.id;
  };
  // "health_status" also selects "health_status: healthy".
  const auto is_action = [&](const std::string& wanted) {
    return wanted == event.action || absl::StartsWith(event.action, wanted + ":");
  };
  return filters.MatchExact("type", event.type) && filters.MatchAny("event", is_action) &&
         filters.MatchAny("image", is_image) && filters.MatchExact("scope", "local") &&
         filters.MatchLabels(event.attributes);
}

absl::Status StreamEvents(EventBus* events, Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(
      const Filters filters,
      exchange.QueryFilters({"config", "container", "daemon", "event", "image", "label", "network",
                             "node", "plugin", "scope", "secret", "service", "type", "volume"}));
  SKIFF_ASSIGN_OR_RETURN(const absl::Time since,
                         TimeParameter(exchange, "since", absl::InfinitePast()));
  SKIFF_ASSIGN_OR_RETURN(const absl::Time until,
                         TimeParameter(exchange, "until", absl::InfiniteFuture()));
  if (since > until) return absl::InvalidArgumentError("`since` cannot be after `until`");
  const bool replays = since != absl::InfinitePast() || until != absl::InfiniteFuture();
  uint64_t position = replays ? 0 : events->end();
  const auto watch = exchange.OnClose([events] { events->Wake(); });
  SKIFF_RETURN_IF_ERROR(exchange.StartStream(kJsonType));
  for (bool last = false; !last && !exchange.closed();) {
    const absl::Duration left = until - Now();
    last = left <= absl::ZeroDuration();
    for (const Event& event : events->Read(&position, std::max(left, absl::ZeroDuration()),
                                           [&] { return exchange.closed(); })) {
      if (event.time < since || event.time > until || !EventMatches(event, filters)) continue;
      SKIFF_RETURN_IF_ERROR(exchange.WriteJson(DescribeEvent(event)));
    }
  }
  return absl::OkStatus();
}

}  // namespace skiff::docker
