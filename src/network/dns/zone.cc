#include "network/dns/zone.h"

#include <arpa/inet.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"

namespace skiff::network::dns {
namespace {

constexpr uint32_t kRecordTtlSeconds = 5;
// Peers of a StatefulSet look each other up before they exist, and must not remember the failure.
constexpr uint32_t kNegativeTtlSeconds = 1;
constexpr size_t kSrvTargetOffset = 6;
constexpr size_t kMostAdditionalTargets = 64;

std::string SoaData(const std::string& domain) {
  // Serial, refresh, retry, expire and minimum.
  const uint32_t numbers[] = {htonl(1), htonl(7200), htonl(1800), htonl(86400),
                              htonl(kNegativeTtlSeconds)};
  return absl::StrCat(WireName("ns.dns." + domain), WireName("hostmaster." + domain),
                      absl::string_view(reinterpret_cast<const char*>(numbers), sizeof numbers));
}

}  // namespace

Record AddressRecord(std::string owner, const std::string& ip) {
  char bytes[16];
  if (inet_pton(AF_INET, ip.c_str(), bytes) == 1) return {std::move(owner), kTypeA, {bytes, 4}};
  if (inet_pton(AF_INET6, ip.c_str(), bytes) == 1) {
    return {std::move(owner), kTypeAaaa, {bytes, 16}};
  }
  return {};
}

Zone::Zone(const std::string& domain)
    : apex_(WireName(domain)),
      pod_zone_(WireName("pod." + domain)),
      negative_soa_(MakeRr(apex_, kTypeSoa, kNegativeTtlSeconds, SoaData(domain))) {
  Add({apex_, kTypeSoa, SoaData(domain)});
  Add({apex_, kTypeNs, WireName("ns.dns." + domain)});
  Add({WireName("dns-version." + domain), kTypeTxt, "\0051.1.0"});
}

void Zone::Count(absl::string_view owner, int change) {
  ++version_;
  for (absl::string_view name = owner;; name = ParentName(name)) {
    const auto node = nodes_.try_emplace(name).first;
    node->second.records_at_or_below += change;
    if (node->second.records_at_or_below == 0) nodes_.erase(node);
    if (name.size() <= apex_.size() || !IsWithin(name, apex_)) return;
  }
}

void Zone::Add(const Record& record) {
  if (record.owner.empty()) return;
  ++nodes_[record.owner].records[{record.type, record.data}];
  Count(record.owner, 1);
}

void Zone::Remove(const Record& record) {
  const auto node = nodes_.find(record.owner);
  if (node == nodes_.end()) return;
  auto& records = node->second.records;
  const auto found = records.find({record.type, record.data});
  if (found == records.end()) return;
  if (--found->second == 0) records.erase(found);
  Count(record.owner, -1);
}

bool Zone::Covers(absl::string_view name) const {
  return IsWithin(name, apex_) || nodes_.contains(name);
}

void Zone::AppendRecords(absl::string_view name, uint16_t type, std::vector<Rr>* section) const {
  const auto node = nodes_.find(name);
  if (node == nodes_.end()) return;
  const auto& records = node->second.records;
  for (auto it = type == kTypeAny ? records.begin() : records.lower_bound({type, ""});
       it != records.end() && (type == kTypeAny || it->first.first == type); ++it) {
    Rr rr = MakeRr(name, it->first.first, kRecordTtlSeconds, it->first.second);
    if (rr != nullptr) section->push_back(std::move(rr));
  }
}

// 10-1-2-3.NAMESPACE.pod.DOMAIN is 10.1.2.3 whether or not such a pod exists, as with the default
// configuration of CoreDNS in Kubernetes.
bool Zone::LookupPod(absl::string_view name, uint16_t type, Response* response) const {
  if (name == pod_zone_ || ParentName(name) == pod_zone_) return true;
  if (ParentName(ParentName(name)) != pod_zone_) return false;
  const absl::string_view label = FirstLabel(name);
  if (label.find_first_not_of("0123456789abcdef-") != absl::string_view::npos) return false;
  for (const char* separator : {".", ":"}) {
    const Record record =
        AddressRecord(std::string(name), absl::StrReplaceAll(label, {{"-", separator}}));
    if (record.owner.empty()) continue;
    if (type == record.type || type == kTypeAny) {
      response->answer.push_back(MakeRr(name, record.type, kRecordTtlSeconds, record.data));
    }
    return true;
  }
  return false;
}

std::string Zone::Lookup(absl::string_view name, uint16_t type, Response* response) const {
  const size_t answers_before = response->answer.size();
  const auto node = nodes_.find(name);
  bool exists = node != nodes_.end();
  if (exists) {
    const auto& records = node->second.records;
    const auto alias = records.lower_bound({kTypeCname, ""});
    if (alias != records.end() && alias->first.first == kTypeCname) {
      AppendRecords(name, kTypeCname, &response->answer);
      return type == kTypeCname || type == kTypeAny ? "" : alias->first.second;
    }
    AppendRecords(name, type, &response->answer);
    if (type == kTypeSrv && response->answer.size() <= kMostAdditionalTargets) {
      std::map<absl::string_view, bool> seen;
      for (const auto& [record, count] : records) {
        if (record.first != kTypeSrv) continue;
        const auto target = absl::string_view(record.second).substr(kSrvTargetOffset);
        if (std::exchange(seen[target], true)) continue;
        AppendRecords(target, kTypeA, &response->additional);
        AppendRecords(target, kTypeAaaa, &response->additional);
      }
    }
  } else if (IsWithin(name, pod_zone_)) {
    exists = LookupPod(name, type, response);
  }
  if (!exists) response->rcode = Rcode::kNxDomain;
  if (response->answer.size() == answers_before && IsWithin(name, apex_)) {
    response->authority.push_back(negative_soa_);
  }
  return "";
}

}  // namespace skiff::network::dns
