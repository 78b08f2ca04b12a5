#include "api/add_ons.h"

#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "api/json_value.h"
#include "base/ipv4.h"
#include "base/status.h"

namespace skiff::api {
namespace {

constexpr std::pair<AddOn, absl::string_view> kAddOnNames[] = {
    {AddOn::kIngress, "ingress"},
    {AddOn::kLoadBalancer, "load-balancer"},
    {AddOn::kMetrics, "metrics"},
    {AddOn::kNetworkPolicy, "network-policy"},
};

std::optional<AddOn> AddOnNamed(absl::string_view name) {
  for (const auto& [add_on, known] : kAddOnNames) {
    if (known == name) return add_on;
  }
  return std::nullopt;
}

absl::StatusOr<AddressPool> ParseAddressPool(absl::string_view text) {
  const auto refuse = [&](absl::string_view problem) {
    return absl::InvalidArgumentError(
        absl::StrCat("option load_balancer_pool: \"", text, "\" ", problem));
  };
  AddressPool pool;
  if (const absl::StatusOr<Subnet> subnet = Subnet::Parse(text); subnet.ok()) {
    pool = {subnet->base, subnet->base | ~subnet->mask()};
  } else {
    const std::pair<absl::string_view, absl::string_view> ends =
        absl::StrSplit(text, absl::MaxSplits('-', 1));
    const std::optional<uint32_t> first = ParseIpv4(ends.first);
    const std::optional<uint32_t> last = ParseIpv4(ends.second);
    if (!first || !last || *first > *last) {
      return refuse("is not an IPv4 range such as 192.168.1.240/28 or 192.168.1.240-192.168.1.250");
    }
    pool = {*first, *last};
  }
  for (const char* name : {"0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3"}) {
    const Subnet reserved = *Subnet::Parse(name);
    if (pool.Contains(reserved.base) || reserved.Contains(pool.first)) {
      return refuse(absl::StrCat("overlaps the reserved range ", name,
                                 "; choose unused addresses of the nodes' subnet"));
    }
  }
  return pool;
}

}  // namespace

std::string AddressPool::ToString() const {
  return absl::StrCat(FormatIpv4(first), "-", FormatIpv4(last));
}

absl::StatusOr<AddOns> AddOns::Parse(absl::string_view disable, absl::string_view pool) {
  AddOns out;
  for (const absl::string_view name : absl::StrSplit(disable, ',', absl::SkipWhitespace())) {
    const std::optional<AddOn> add_on = AddOnNamed(absl::StripAsciiWhitespace(name));
    if (!add_on) {
      return absl::InvalidArgumentError(
          absl::StrCat("option disable: \"", name,
                       "\" is not one of ingress, load-balancer, metrics, network-policy"));
    }
    out.disabled.insert(*add_on);
  }
  if (pool.empty()) return out;
  if (out.IsDisabled(AddOn::kLoadBalancer)) {
    return absl::InvalidArgumentError(
        "option load_balancer_pool: the load balancer is disabled; leave one of the two options "
        "out");
  }
  SKIFF_ASSIGN_OR_RETURN(out.load_balancer_pool, ParseAddressPool(pool));
  return out;
}

absl::Status AddOns::SetIngressTrustedProxies(absl::string_view ranges) {
  std::vector<IpPrefix> parsed;
  for (absl::string_view item : absl::StrSplit(ranges, ',', absl::SkipWhitespace())) {
    item = absl::StripAsciiWhitespace(item);
    const std::optional<Ip> address = Ip::Parse(item);
    const absl::StatusOr<IpPrefix> range = address ? IpPrefix::Of(*address) : IpPrefix::Parse(item);
    if (!range.ok()) {
      return absl::InvalidArgumentError(absl::StrCat(
          "option ingress_trusted_proxies: \"", item,
          "\" is not an IP address or a range such as 192.168.1.0/24 or 2001:db8::/64"));
    }
    parsed.push_back(*range);
  }
  ingress_trusted_proxies = std::move(parsed);
  return absl::OkStatus();
}

std::string AddOns::Encode() const {
  if (*this == AddOns()) return "";
  std::vector<absl::string_view> names;
  for (const auto& [add_on, name] : kAddOnNames) {
    if (IsDisabled(add_on)) names.push_back(name);
  }
  JsonValue json = JsonValue::Object();
  json.Member("disable") = JsonValue::String(absl::StrJoin(names, ","));
  if (load_balancer_pool) {
    json.Member("loadBalancerPool") = JsonValue::String(load_balancer_pool->ToString());
  }
  if (ingress_exclusive_hosts) json.Member("ingressHosts") = JsonValue::String("exclusive");
  if (!ingress_trusted_proxies.empty()) {
    json.Member("ingressTrustedProxies") =
        JsonValue::String(IpPrefix::FormatList(ingress_trusted_proxies));
  }
  return json.ToString();
}

AddOns AddOns::Decode(absl::string_view text) {
  AddOns out;
  if (text.empty()) return out;
  const absl::StatusOr<JsonValue> json = JsonValue::Parse(text);
  if (!json.ok()) return out;
  const std::string names = json->TextOf("disable");
  for (const absl::string_view name : absl::StrSplit(names, ',')) {
    if (const std::optional<AddOn> add_on = AddOnNamed(name)) out.disabled.insert(*add_on);
  }
  if (const auto pool = ParseAddressPool(json->TextOf("loadBalancerPool")); pool.ok()) {
    out.load_balancer_pool = *pool;
  }
  out.ingress_exclusive_hosts = json->TextOf("ingressHosts") == "exclusive";
  out.SetIngressTrustedProxies(json->TextOf("ingressTrustedProxies")).IgnoreError();
  return out;
}

}  // namespace skiff::api
