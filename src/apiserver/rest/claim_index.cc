#include "apiserver/rest/claim_index.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "apiserver/rest/service_network.h"
#include "store/state_machine.h"

namespace skiff::apiserver {
namespace {

// Includes a health check port that the Service's type leaves unused.
std::set<std::string> NamedClaims(const api::ObjectPtr& service) {
  std::set<std::string> claims;
  if (service == nullptr) return claims;
  const corev1::ServiceSpec& spec = service->As<corev1::Service>().spec();
  for (std::string& ip : ClusterIpsOf(spec)) claims.insert(std::move(ip));
  const auto add_port = [&claims](int32_t port) {
    if (port != 0) claims.insert(absl::StrCat(port));
  };
  for (const corev1::ServicePort& port : spec.ports()) add_port(port.node_port());
  add_port(spec.health_check_node_port());
  return claims;
}

}  // namespace

void ClaimIndex::MoveTo(const store::Snapshot& snapshot) {
  store::ObjectTree services = dynamic_cast<const store::TreeSnapshot&>(snapshot).tree().Slice(
      store::Prefix(api::ResourceOf<corev1::Service>()));
  services_.Compare(services,
                    [this](const api::ObjectPtr& old, const api::ObjectPtr& now)
                        ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
                          for (const std::string& claim : NamedClaims(old)) {
                            auto& of_claim = holders_.at(claim);
                            of_claim.erase(std::find(of_claim.begin(), of_claim.end(), old.get()));
                            if (of_claim.empty()) holders_.erase(claim);
                          }
                          for (const std::string& claim : NamedClaims(now))
                            holders_[claim].push_back(now.get());
                        });
  services_ = std::move(services);
}

void ClaimIndex::Read(const store::Snapshot& snapshot,
                      absl::FunctionRef<void(IsTaken is_taken)> read) {
  MutexLock lock(&mutex_);
  MoveTo(snapshot);
  read([this](const std::string& claim)
           ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return holders_.contains(claim); });
}

std::vector<const api::Object*> ClaimIndex::Holders(const store::Snapshot& snapshot,
                                                    const std::vector<std::string>& claims) {
  MutexLock lock(&mutex_);
  MoveTo(snapshot);
  std::map<std::string, const api::Object*> by_key;
  for (const std::string& claim : claims) {
    const auto found = holders_.find(claim);
    if (found == holders_.end()) continue;
    for (const api::Object* service : found->second) {
      by_key[absl::StrCat(service->meta().namespace_(), "/", service->meta().name())] = service;
    }
  }
  std::vector<const api::Object*> out;
  out.reserve(by_key.size());
  for (const auto& [key, service] : by_key) out.push_back(service);
  return out;
}

}  // namespace skiff::apiserver
