#include "network/egress/refusal_log.h"

#include <algorithm>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"

namespace skiff::network::egress {

void RefusalLog::Add(absl::string_view kind, absl::string_view destination, int64_t count,
                     absl::Time time) {
  constexpr size_t kLongestDestination = 260;  // A name and a port.
  std::string text(destination.substr(0, kLongestDestination));
  for (char& c : text) {
    if (!absl::ascii_isalnum(c) && !absl::StrContains(".-_:[]", c)) c = '?';
  }
  for (api::EgressReport::Refusal& known : report_.refusals) {
    if (known.kind != kind || known.destination != text) continue;
    known.count += count;
    known.last_time = std::max(known.last_time, time);
    return;
  }
  if (report_.refusals.size() >= kMaxEntries) return AddUnlisted(count);
  report_.refusals.push_back({std::string(kind), std::move(text), count, time});
}

void RefusalLog::Merge(const api::EgressReport& earlier) {
  for (const auto& each : earlier.refusals) {
    Add(each.kind, each.destination, each.count, each.last_time);
  }
  AddUnlisted(earlier.unlisted);
}

}  // namespace skiff::network::egress
