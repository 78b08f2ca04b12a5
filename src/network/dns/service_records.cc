#include "network/dns/service_records.h"

#include <arpa/inet.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "api/types.h"
#include "k8s.io/api/discovery/v1/generated.pb.h"

namespace skiff::network::dns {
namespace {

std::string ServiceDnsName(const corev1::Service& service, const std::string& domain) {
  return absl::StrCat(service.metadata().name(), ".", service.metadata().namespace_(), ".svc.",
                      domain);
}

// RFC 1035, section 3.5, and RFC 3596, section 2.5.
std::string ReverseNameOf(const Record& address) {
  const bool ipv4 = address.type == kTypeA;
  std::string name;
  for (auto it = address.data.rbegin(); it != address.data.rend(); ++it) {
    const int byte = static_cast<uint8_t>(*it);
    name += ipv4 ? absl::StrCat(byte, ".")
                 : absl::StrCat(absl::Hex(byte & 0xf), ".", absl::Hex(byte >> 4), ".");
  }
  return WireName(name + (ipv4 ? "in-addr.arpa" : "ip6.arpa"));
}

// Adds the address record of `name`, and with `reverse` the PTR record of the address.
void AddHostRecords(const std::string& name, const std::string& ip, bool reverse,
                    std::vector<Record>* out) {
  const Record address = AddressRecord(WireName(name), ip);
  if (address.owner.empty()) return;
  out->push_back(address);
  if (reverse) out->push_back({ReverseNameOf(address), kTypePtr, address.owner});
}

// Adds the SRV record of a named port. Like CoreDNS, it also lists every port under the name of the
// Service itself, which is where peer discovery in StatefulSets looks.
template <typename Port>
void AddSrvRecords(const std::string& service_name, const Port& port, const std::string& target,
                   std::vector<Record>* out) {
  const std::string target_name = WireName(target);
  if (target_name.empty()) return;
  const uint16_t fields[] = {htons(0), htons(100), htons(port.port())};  // Priority, weight, port.
  const std::string data = absl::StrCat(
      absl::string_view(reinterpret_cast<const char*>(fields), sizeof fields), target_name);
  out->push_back({WireName(service_name), kTypeSrv, data});
  if (port.name().empty()) return;
  out->push_back(
      {WireName(absl::StrCat("_", port.name(), "._", port.protocol(), ".", service_name)), kTypeSrv,
       data});
}

std::vector<Record> RecordsOfService(const api::ObjectPtr& object, const std::string& domain) {
  std::vector<Record> out;
  if (object == nullptr) return out;
  const auto& service = object->As<corev1::Service>();
  const corev1::ServiceSpec& spec = service.spec();
  const std::string name = ServiceDnsName(service, domain);
  if (spec.type() == "ExternalName") {
    // CoreDNS answers an external name that is an address with that address.
    AddHostRecords(name, spec.external_name(), /*reverse=*/false, &out);
    const std::string target = WireName(spec.external_name());
    if (out.empty() && !target.empty()) out.push_back({WireName(name), kTypeCname, target});
    return out;
  }
  AddHostRecords(name, spec.cluster_ip(), /*reverse=*/true, &out);
  if (out.empty()) return out;  // It is headless.
  if (spec.cluster_ips_size() > 1)
    AddHostRecords(name, spec.cluster_ips(1), /*reverse=*/true, &out);
  for (const corev1::ServicePort& port : spec.ports()) AddSrvRecords(name, port, name, &out);
  if (service.metadata().name() == "kube-dns" && service.metadata().namespace_() == "kube-system") {
    AddHostRecords("ns.dns." + domain, spec.cluster_ip(), /*reverse=*/false, &out);
  }
  return out;
}

std::vector<Record> RecordsOfSlice(const api::ObjectPtr& service_object,
                                   const api::ObjectPtr& slice_object, const std::string& domain) {
  std::vector<Record> out;
  if (service_object == nullptr || slice_object == nullptr) return out;
  const auto& service = service_object->As<corev1::Service>();
  const auto& slice = slice_object->As<discoveryv1::EndpointSlice>();
  if (service.spec().type() == "ExternalName" || slice.address_type() == "FQDN") return out;
  const bool headless = service.spec().cluster_ip() == "None";
  const std::string name = ServiceDnsName(service, domain);
  for (const discoveryv1::Endpoint& endpoint : slice.endpoints()) {
    const bool ready = !endpoint.conditions().has_ready() || endpoint.conditions().ready();
    if (!ready && !service.spec().publish_not_ready_addresses()) continue;
    for (const std::string& ip : endpoint.addresses()) {
      const std::string label = endpoint.hostname().empty()
                                    ? absl::StrReplaceAll(ip, {{".", "-"}, {":", "-"}})
                                    : endpoint.hostname();
      const std::string host = absl::StrCat(label, ".", name);
      AddHostRecords(host, ip, /*reverse=*/headless, &out);
      if (!headless) continue;
      AddHostRecords(name, ip, /*reverse=*/false, &out);
      for (const auto& port : slice.ports()) AddSrvRecords(name, port, host, &out);
      if (slice.ports().empty()) AddSrvRecords(name, discoveryv1::EndpointPort(), host, &out);
    }
  }
  return out;
}

// Returns "namespace/service", or "" if the slice names no Service.
std::string ServiceKeyOfSlice(const api::ObjectPtr& slice) {
  if (slice == nullptr) return "";
  const auto& labels = slice->meta().labels();
  const auto label = labels.find("kubernetes.io/service-name");
  return label == labels.end() ? "" : absl::StrCat(slice->meta().namespace_(), "/", label->second);
}

}  // namespace

void ServiceRecords::Replace(const std::vector<Record>& before, const std::vector<Record>& now) {
  if (before == now) return;
  for (const Record& record : now) zone_->Add(record);
  for (const Record& record : before) zone_->Remove(record);
}

void ServiceRecords::Prune(const std::string& key) {
  const Entry& entry = entries_.at(key);
  if (entry.service == nullptr && entry.slices.empty()) entries_.erase(key);
}

void ServiceRecords::UpdateService(const api::ObjectPtr& before, const api::ObjectPtr& now) {
  const metav1::ObjectMeta& meta = (now != nullptr ? now : before)->meta();
  const std::string key = absl::StrCat(meta.namespace_(), "/", meta.name());
  Entry& entry = entries_[key];
  Replace(RecordsOfService(entry.service, domain_), RecordsOfService(now, domain_));
  for (const auto& [name, slice] : entry.slices) {
    Replace(RecordsOfSlice(entry.service, slice, domain_), RecordsOfSlice(now, slice, domain_));
  }
  entry.service = now;
  Prune(key);
}

void ServiceRecords::UpdateSlice(const api::ObjectPtr& before, const api::ObjectPtr& now) {
  const std::string& name = (now != nullptr ? now : before)->meta().name();
  const auto set = [&](const std::string& key, const api::ObjectPtr& slice) {
    if (key.empty()) return;
    Entry& entry = entries_[key];
    api::ObjectPtr& known = entry.slices[name];
    Replace(RecordsOfSlice(entry.service, known, domain_),
            RecordsOfSlice(entry.service, slice, domain_));
    known = slice;
    if (slice == nullptr) entry.slices.erase(name);
    Prune(key);
  };
  const std::string old_key = ServiceKeyOfSlice(before);
  const std::string new_key = ServiceKeyOfSlice(now);
  if (old_key != new_key) set(old_key, nullptr);
  set(new_key, now);
}

}  // namespace skiff::network::dns
