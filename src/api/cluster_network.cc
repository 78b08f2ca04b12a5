#include "api/cluster_network.h"

#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/json_value.h"
#include "api/validation/addresses.h"
#include "api/validation/names.h"
#include "base/status.h"

namespace skiff::api {
namespace {

constexpr int kWidestRangePrefix = 8;
constexpr int kNarrowestPodPrefix = 24;      // One node takes a /24.
constexpr int kNarrowestServicePrefix = 28;  // The range must hold the DNS address, its tenth.
// Leaves room for SERVICE.NAMESPACE.svc. with two labels of 63 characters in a name of 253.
constexpr size_t kLongestClusterDomain = 253 - (63 + 1 + 63 + 5);

absl::Status BadNetworkOption(absl::string_view option, absl::string_view value,
                              absl::string_view problem) {
  return absl::InvalidArgumentError(absl::StrCat("option ", option, ": \"", value, "\" ", problem));
}

bool RangesOverlap(const IpNetwork& a, const IpNetwork& b) {
  return a.Contains(b.address) || b.Contains(a.address);
}

absl::StatusOr<std::string> ParseRangeOption(absl::string_view option, absl::string_view text,
                                             int narrowest) {
  const std::optional<IpNetwork> range = IpNetwork::ParseLoosely(text);
  if (!range || !range->address.is_v4 || (range->is_masked && range->ToString() != text)) {
    return BadNetworkOption(option, text, "is not one IPv4 range such as 10.42.0.0/16");
  }
  if (!range->is_masked) {
    return BadNetworkOption(option, text,
                            absl::StrCat("has host bits set; write ", range->ToString()));
  }
  if (range->prefix < kWidestRangePrefix || range->prefix > narrowest) {
    return BadNetworkOption(
        option, text,
        absl::StrCat("needs a prefix length from ", kWidestRangePrefix, " to ", narrowest));
  }
  for (const char* reserved : {"0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3"}) {
    if (RangesOverlap(*range, *IpNetwork::ParseLoosely(reserved))) {
      return BadNetworkOption(
          option, text,
          absl::StrCat("overlaps the reserved range ", reserved, "; choose a private range"));
    }
  }
  return range->ToString();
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

std::string ServiceRangeHost(const std::string& cidr, uint8_t host) {
  IpAddress address = IpNetwork::ParseLoosely(cidr).value_or(IpNetwork()).address;
  address.bytes.back() |= host;
  return address.ToString();
}

}  // namespace

absl::StatusOr<ClusterNetwork> ClusterNetwork::With(const NetworkSettings& settings) const {
  ClusterNetwork out = *this;
  if (!settings.cluster_cidr.empty()) {
    SKIFF_ASSIGN_OR_RETURN(out.cluster_cidr, ParseRangeOption("cluster_cidr", settings.cluster_cidr,
                                                              kNarrowestPodPrefix));
  }
  if (!settings.service_cidr.empty()) {
    SKIFF_ASSIGN_OR_RETURN(out.service_cidr, ParseRangeOption("service_cidr", settings.service_cidr,
                                                              kNarrowestServicePrefix));
  }
  if (!settings.service_node_port_range.empty()) {
    SKIFF_RETURN_IF_ERROR(ParseNodePortOption(settings.service_node_port_range, &out));
  }
  if (!settings.cluster_domain.empty()) {
    SKIFF_ASSIGN_OR_RETURN(out.domain, ParseDomainOption(settings.cluster_domain));
  }
  const std::optional<IpNetwork> pods = IpNetwork::ParseLoosely(out.cluster_cidr);
  const std::optional<IpNetwork> services = IpNetwork::ParseLoosely(out.service_cidr);
  if (pods && services && RangesOverlap(*pods, *services)) {
    return BadNetworkOption("cluster_cidr", out.cluster_cidr,
                            absl::StrCat("overlaps service_cidr ", out.service_cidr,
                                         "; pods and Services need separate ranges"));
  }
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

std::string ClusterNetwork::NodePortRange() const {
  return absl::StrCat(first_node_port, "-", last_node_port);
}

std::string ClusterNetwork::ApiServiceIp() const { return ServiceRangeHost(service_cidr, 1); }

std::string ClusterNetwork::DnsServiceIp() const { return ServiceRangeHost(service_cidr, 10); }

}  // namespace skiff::api
