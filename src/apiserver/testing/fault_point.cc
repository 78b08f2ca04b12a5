#include "apiserver/testing/fault_point.h"

#include <iterator>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/status.h"

namespace skiff::apiserver {
namespace {

// In the order of ClientFault.
constexpr absl::string_view kClientFaultNames[] = {"crash", "lost-reply", "missed-event",
                                                   "stale-read", "expired-watch"};

}  // namespace

absl::StatusOr<ClientFault> ParseClientFault(absl::string_view name) {
  for (size_t i = 0; i < std::size(kClientFaultNames); ++i) {
    if (kClientFaultNames[i] == name) return static_cast<ClientFault>(i);
  }
  return absl::InvalidArgumentError(absl::StrCat("the fault \"", name, "\" is not one of ",
                                                 absl::StrJoin(kClientFaultNames, ", ")));
}

absl::StatusOr<FaultPoint> FaultPoint::Parse(absl::string_view text) {
  const std::vector<absl::string_view> parts = absl::StrSplit(text, ':');
  FaultPoint out;
  SKIFF_ASSIGN_OR_RETURN(out.fault, ParseClientFault(parts.front()));
  const bool at_write = out.fault == ClientFault::kCrash || out.fault == ClientFault::kLostReply;
  const bool has_resource = parts.size() == 3 && !parts[1].empty();
  const bool fits = has_resource
                        ? !at_write
                        : parts.size() == 2 && (at_write || out.fault == ClientFault::kStaleRead);
  if (!fits || !absl::SimpleAtoi(parts.back(), &out.number) || out.number < 1) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the point \"", text, "\" is not crash:N, lost-reply:N, missed-event:RESOURCE:N, ",
        "stale-read:N, stale-read:RESOURCE:N or expired-watch:RESOURCE:N, with N from 1"));
  }
  if (has_resource) out.resource = std::string(parts[1]);
  return out;
}

std::string FaultPoint::ToString() const {
  return absl::StrCat(kClientFaultNames[static_cast<size_t>(fault)], ":", resource,
                      resource.empty() ? "" : ":", number);
}

std::string FaultPoint::Describe() const {
  const std::string event = absl::StrCat("event ", number, " of ", resource);
  switch (fault) {
    case ClientFault::kCrash:
      return absl::StrCat("the client crashes after write ", number);
    case ClientFault::kLostReply:
      return absl::StrCat("write ", number, " is stored, but the client gets a timeout");
    case ClientFault::kMissedEvent:
      return "the client misses " + event;
    case ClientFault::kStaleRead:
      return resource.empty() ? absl::StrCat("the client's cache lags behind write ", number)
                              : "the client restarts with a cache that ends at " + event;
    case ClientFault::kExpiredWatch:
      return "the watch expires before " + event;
  }
  return "";
}

}  // namespace skiff::apiserver
