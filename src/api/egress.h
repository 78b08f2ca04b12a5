// A pod's egress rules, and the annotations through which clients and the pod's node exchange them.
// docs/egress.md describes the rules.
//
// Threads: any; pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "api/types.h"
#include "base/ip_address.h"

namespace skiff::api {

// "none", "all", "public", or "allow" and destinations with spaces between them. It may change.
inline constexpr char kEgressAnnotation[] = "skiff.dev/egress";
// A value of skiff.dev/network for a pod that starts with rules. A server that does not know the
// rules rejects it. The pod reaches nothing while it lacks kEgressAnnotation.
inline constexpr char kFilteredNetwork[] = "filtered";
// A number. A client raises it to ask the node for a new report.
inline constexpr char kEgressRequestAnnotation[] = "skiff.dev/egress-request";
// An encoded EgressReport, which the node writes.
inline constexpr char kEgressReportAnnotation[] = "skiff.dev/egress-report";
// Of a Node: its machine's public addresses, with commas between them.
inline constexpr char kPublicAddressesAnnotation[] = "skiff.dev/public-addresses";

inline constexpr size_t kMaxEgressDestinations = 256;

struct EgressRules {
  enum class Mode { kNone, kAll, kPublic, kAllow };
  struct Name {
    std::string name;   // In lower case. With a leading dot, it stands for all names below.
    uint16_t port = 0;  // 0: any.
    bool operator==(const Name&) const = default;
  };
  struct Range {
    IpPrefix prefix;
    uint16_t port = 0;  // 0: any, and any protocol.
    bool operator==(const Range&) const = default;
  };

  Mode mode = Mode::kNone;
  std::vector<Name> names = {};
  std::vector<Range> ranges = {};

  // Reads the value of kEgressAnnotation. kInvalidArgument names the destination and the cause.
  static absl::StatusOr<EgressRules> Parse(absl::string_view text);
  // Adds one destination of kAllow, with the same errors.
  absl::Status Add(absl::string_view destination);
  std::string ToString() const;

  // Whether `names` has `name`, which is in lower case, for that port or else for any port.
  bool ListsName(absl::string_view name, std::optional<uint16_t> port) const;
  // Whether `ranges` has the address for that TCP or UDP port. Other protocols have the port 0.
  bool ListsAddress(const Ip& address, uint16_t port) const;
  bool operator==(const EgressRules&) const = default;
};

// Whether `name` is at most 253 letters, digits, hyphens and underscores in labels, in lower case.
bool IsHostName(absl::string_view name);

// Whether the pod was created with kFilteredNetwork.
bool StartedFiltered(const metav1::ObjectMeta& pod);
// Whether the pod has that or kEgressAnnotation.
bool HasEgressRules(const metav1::ObjectMeta& pod);
// Rules that cannot be read allow nothing.
EgressRules EgressRulesOf(const metav1::ObjectMeta& pod);
// Returns 0 if there is none.
int64_t EgressRequestOf(const metav1::ObjectMeta& pod);
// Undoes changes to the rules, for the subresources that may write other annotations.
void KeepEgressAnnotation(const metav1::ObjectMeta& old, metav1::ObjectMeta* pod);

struct EgressReport {
  struct Refusal {
    std::string kind;
    std::string destination;
    int64_t count = 0;
    absl::Time last_time;
  };
  int64_t request = 0;  // The request that it answers.
  std::string error;    // Why the rules that came with the request are not in force.
  std::vector<Refusal> refusals;
  int64_t unlisted = 0;

  // Returns an empty report if the pod has none that can be read.
  static EgressReport Of(const metav1::ObjectMeta& pod);
  std::string Encode() const;
};

}  // namespace skiff::api
