#include "api/cluster_network.h"

#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/json_value.h"
#include "api/validation/addresses.h"
#include "api/validation/names.h"
#include "base/status.h"

namespace skiff::api {
namespace {

// The prefix lengths that an option accepts for one family, and its default for that family.
struct FamilyRule {
  int widest;
  int narrowest;
  const char* fallback;
};

struct RangeOption {
  const char* name;
  FamilyRule v4;
  FamilyRule v6;
};

// One node takes a /24 and a /64.
constexpr RangeOption kPodRangeOption = {
    "cluster_cidr", {8, 24, "10.244.0.0/16"}, {32, 64, "fd00:10:244::/56"}};
// The range must hold the DNS address, its tenth.
constexpr RangeOption kServiceRangeOption = {
    "service_cidr", {8, 28, "10.96.0.0/16"}, {64, 124, "fd00:10:96::/112"}};

// Leaves room for SERVICE.NAMESPACE.svc. with two labels of 63 characters in a name of 253.
constexpr size_t kLongestClusterDomain = 253 - (63 + 1 + 63 + 5);

absl::Status BadNetworkOption(absl::string_view option, absl::string_view value,
                              absl::string_view problem) {
  return absl::InvalidArgumentError(absl::StrCat("option ", option, ": \"", value, "\" ", problem));
}

bool RangesOverlap(const IpNetwork& a, const IpNetwork& b) {
  return a.Contains(b.address) || b.Contains(a.address);
}

std::vector<std::string> SplitRanges(absl::string_view ranges) {
  return absl::StrSplit(ranges, ',', absl::SkipEmpty());
}

bool IsIpv6Range(absl::string_view range) { return absl::StrContains(range, ':'); }

std::string RangeOfFamily(absl::string_view ranges, bool ipv6) {
  for (const std::string& range : SplitRanges(ranges)) {
    if (IsIpv6Range(range) == ipv6) return range;
  }
  return "";
}

std::vector<std::string> FamiliesOfRanges(absl::string_view ranges) {
  std::vector<std::string> families;
  for (const std::string& range : SplitRanges(ranges)) {
    families.emplace_back(IsIpv6Range(range) ? "IPv6" : "IPv4");
  }
  return families;
}

absl::StatusOr<std::string> ParseOneRange(const RangeOption& option, absl::string_view text) {
  const std::optional<IpNetwork> range = IpNetwork::ParseLoosely(text);
  // IPv4 with leading zeros, or written as IPv6, is ambiguous.
  if (!range || (range->address.is_v4 && range->is_masked && range->ToString() != text)) {
    return BadNetworkOption(
        option.name, text,
        absl::StrCat("is not a range such as ", option.v4.fallback, " or ", option.v6.fallback));
  }
  if (!range->is_masked) {
    return BadNetworkOption(option.name, text,
                            absl::StrCat("has host bits set; write ", range->ToString()));
  }
  const FamilyRule& rule = range->address.is_v4 ? option.v4 : option.v6;
  if (range->prefix < rule.widest || range->prefix > rule.narrowest) {
    return BadNetworkOption(
        option.name, text,
        absl::StrCat("needs a prefix length from ", rule.widest, " to ", rule.narrowest));
  }
  for (const char* reserved : {"0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3", "::/8",
                               "fe80::/10", "ff00::/8"}) {
    if (RangesOverlap(*range, *IpNetwork::ParseLoosely(reserved))) {
      return BadNetworkOption(
          option.name, text,
          absl::StrCat("overlaps the reserved range ", reserved, "; choose a private range"));
    }
  }
  return range->ToString();
}

absl::StatusOr<std::string> ParseRangeOption(const RangeOption& option, absl::string_view text) {
  std::vector<std::string> ranges;
  for (const absl::string_view one : absl::StrSplit(text, ',')) {
    SKIFF_ASSIGN_OR_RETURN(ranges.emplace_back(),
                           ParseOneRange(option, absl::StripAsciiWhitespace(one)));
  }
  if (ranges.size() > 2 ||
      (ranges.size() == 2 && IsIpv6Range(ranges[0]) == IsIpv6Range(ranges[1]))) {
    return BadNetworkOption(option.name, text,
                            "has two ranges of one family; give at most one IPv4 range and one "
                            "IPv6 range");
  }
  return absl::StrJoin(ranges, ",");
}

// Returns `ranges` in the families of `model`, with the option's default for a family it lacks.
std::string InFamiliesOf(absl::string_view model, absl::string_view ranges,
                         const RangeOption& option) {
  std::vector<std::string> out;
  for (const std::string& other : SplitRanges(model)) {
    const bool ipv6 = IsIpv6Range(other);
    const std::string range = RangeOfFamily(ranges, ipv6);
    out.push_back(range.empty() ? (ipv6 ? option.v6 : option.v4).fallback : range);
  }
  return absl::StrJoin(out, ",");
}

absl::Status CheckRangesAgree(const ClusterNetwork& network) {
  if (network.cluster_cidr.empty()) return absl::OkStatus();
  if (FamiliesOfRanges(network.cluster_cidr) != network.Families()) {
    return BadNetworkOption("cluster_cidr", network.cluster_cidr,
                            absl::StrCat("and service_cidr ", network.service_cidr,
                                         " need the same IP families in the same order"));
  }
  for (const bool ipv6 : {false, true}) {
    const auto pods = IpNetwork::ParseLoosely(RangeOfFamily(network.cluster_cidr, ipv6));
    const auto services = IpNetwork::ParseLoosely(RangeOfFamily(network.service_cidr, ipv6));
    if (pods && services && RangesOverlap(*pods, *services)) {
      return BadNetworkOption("cluster_cidr", pods->ToString(),
                              absl::StrCat("overlaps service_cidr ", services->ToString(),
                                           "; pods and Services need separate ranges"));
    }
  }
  return absl::OkStatus();
}

absl::Status ParseNodePortOption(absl::string_view text, ClusterNetwork* network) {
  const std::pair<absl::string_view, absl::string_view> ends =
      absl::StrSplit(text, absl::MaxSplits('-', 1));
  int32_t first = 0;
  int32_t last = 0;
  if (!absl::SimpleAtoi(ends.first, &first) || !absl::SimpleAtoi(ends.second, &last) || first < 1 ||
      last < first || last > 65535) {
    return BadNetworkOption("service_node_port_range", text,
                            "is not FIRST-LAST with ports from 1 to 65535, such as 30000-32767");
  }
  network->first_node_port = first;
  network->last_node_port = last;
  return absl::OkStatus();
}

absl::StatusOr<std::string> ParseDomainOption(absl::string_view text) {
  std::string domain = absl::AsciiStrToLower(absl::StripSuffix(text, "."));
  bool valid = domain.size() <= kLongestClusterDomain;
  for (const absl::string_view label : absl::StrSplit(domain, '.')) {
    valid = valid && CheckDns1123Label(label).empty();
  }
  if (valid) return domain;
  return BadNetworkOption("cluster_domain", text,
                          absl::StrCat("is not a DNS name of at most ", kLongestClusterDomain,
                                       " characters, such as cluster.local"));
}

std::string ServiceRangeHost(absl::string_view ranges, uint8_t host) {
  const absl::string_view cidr = ranges.substr(0, ranges.find(','));
  IpAddress address = IpNetwork::ParseLoosely(cidr).value_or(IpNetwork()).address;
  address.bytes.back() |= host;
  return address.ToString();
}

}  // namespace

absl::StatusOr<ClusterNetwork> ClusterNetwork::With(const NetworkSettings& settings) const {
  ClusterNetwork out = *this;
  if (!settings.cluster_cidr.empty()) {
    SKIFF_ASSIGN_OR_RETURN(out.cluster_cidr,
                           ParseRangeOption(kPodRangeOption, settings.cluster_cidr));
    out.service_cidr = InFamiliesOf(out.cluster_cidr, out.service_cidr, kServiceRangeOption);
  }
  if (!settings.service_cidr.empty()) {
    SKIFF_ASSIGN_OR_RETURN(out.service_cidr,
                           ParseRangeOption(kServiceRangeOption, settings.service_cidr));
    if (settings.cluster_cidr.empty() && (out.HasIpv6() || !out.cluster_cidr.empty())) {
      out.cluster_cidr = InFamiliesOf(out.service_cidr, out.cluster_cidr, kPodRangeOption);
    }
  }
  if (!settings.service_node_port_range.empty()) {
    SKIFF_RETURN_IF_ERROR(ParseNodePortOption(settings.service_node_port_range, &out));
  }
  if (!settings.cluster_domain.empty()) {
    SKIFF_ASSIGN_OR_RETURN(out.domain, ParseDomainOption(settings.cluster_domain));
  }
  SKIFF_RETURN_IF_ERROR(CheckRangesAgree(out));
  return out;
}

std::string ClusterNetwork::Encode() const {
  ClusterNetwork defaults;
  defaults.add_ons = add_ons;
  if (*this == defaults) return "";
  JsonValue json = JsonValue::Object();
  json.Member("clusterCIDR") = JsonValue::String(cluster_cidr);
  json.Member("serviceCIDR") = JsonValue::String(service_cidr);
  json.Member("serviceNodePortRange") = JsonValue::String(NodePortRange());
  json.Member("clusterDomain") = JsonValue::String(domain);
  return json.ToString();
}

absl::StatusOr<ClusterNetwork> ClusterNetwork::Decode(absl::string_view text) {
  if (text.empty()) return ClusterNetwork();
  SKIFF_ASSIGN_OR_RETURN(const JsonValue json, JsonValue::Parse(text));
  if (json.TextOf("serviceCIDR").empty()) return absl::InvalidArgumentError("no serviceCIDR");
  return ClusterNetwork().With({json.TextOf("clusterCIDR"), json.TextOf("serviceCIDR"),
                                json.TextOf("serviceNodePortRange"), json.TextOf("clusterDomain")});
}

bool ClusterNetwork::HasIpv4() const { return !ServiceCidrV4().empty(); }

bool ClusterNetwork::HasIpv6() const { return IsIpv6Range(service_cidr); }

bool ClusterNetwork::IsIpv6Primary() const {
  return service_cidr.find(':') < service_cidr.find(',');
}

std::vector<std::string> ClusterNetwork::Families() const { return FamiliesOfRanges(service_cidr); }

std::vector<std::string> ClusterNetwork::ServiceCidrs() const { return SplitRanges(service_cidr); }

std::string ClusterNetwork::PodCidrV4() const { return RangeOfFamily(cluster_cidr, false); }

std::string ClusterNetwork::ServiceCidrV4() const { return RangeOfFamily(service_cidr, false); }

std::string ClusterNetwork::NodePortRange() const {
  return absl::StrCat(first_node_port, "-", last_node_port);
}

std::string ClusterNetwork::ApiServiceIp() const { return ServiceRangeHost(service_cidr, 1); }

std::string ClusterNetwork::DnsServiceIp() const { return ServiceRangeHost(service_cidr, 10); }

}  // namespace skiff::api
