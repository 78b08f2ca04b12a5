#include "network/dns/peer_directory.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "api/container_annotations.h"
#include "api/peer_names.h"
#include "k8s.io/api/core/v1/generated.pb.h"

namespace skiff::network::dns {

PeerDirectory::Peer PeerDirectory::Parse(const corev1::Pod& pod) {
  Peer peer;
  peer.name_space = pod.metadata().namespace_();
  for (const corev1::PodIP& each : pod.status().pod_ips()) peer.addresses.push_back(each.ip());
  for (const corev1::ContainerStatus& container : pod.status().container_statuses()) {
    peer.running |= container.state().has_running();
  }
  const std::string names = absl::AsciiStrToLower(api::PodAnnotation(pod, api::kPeerNames));
  for (const absl::string_view line : absl::StrSplit(names, '\n')) {
    const std::vector<std::string> words = absl::StrSplit(line, ' ', absl::SkipEmpty());
    if (!words.empty()) peer.names[words[0]].assign(words.begin() + 1, words.end());
  }
  const std::string links =
      absl::AsciiStrToLower(api::PodAnnotation(pod, api::kPeerLinksAnnotation));
  for (const absl::string_view link : absl::StrSplit(links, ' ', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> parts = absl::StrSplit(link, '=');
    peer.links.insert(parts);
  }
  return peer;
}

void PeerDirectory::Remove(const std::string& uid) {
  const auto removed = peers_.extract(uid);
  if (removed.empty()) return;
  for (const auto& [group, names] : removed.mapped().names) {
    for (const std::string& name : names) {
      const auto owners = owners_.find({removed.mapped().name_space, group, name});
      if (owners == owners_.end()) continue;
      owners->second.erase(uid);
      if (owners->second.empty()) owners_.erase(owners);
    }
  }
}

void PeerDirectory::Update(const api::ObjectPtr& before, const api::ObjectPtr& now) {
  if (before != nullptr) Remove(before->meta().uid());
  if (now == nullptr) return;
  const std::string& uid = now->meta().uid();
  const Peer& peer = peers_[uid] = Parse(now->As<corev1::Pod>());
  for (const auto& [group, names] : peer.names) {
    for (const std::string& name : names) owners_[{peer.name_space, group, name}].insert(uid);
  }
}

std::vector<std::string> PeerDirectory::Find(const std::string& viewer_uid,
                                             const std::string& name) const {
  std::vector<std::string> addresses;
  const auto viewer = peers_.find(viewer_uid);
  if (viewer == peers_.end()) return addresses;
  const auto link = viewer->second.links.find(name);
  const std::string& wanted = link == viewer->second.links.end() ? name : link->second;
  for (const auto& [group, own_names] : viewer->second.names) {
    const auto owners = owners_.find({viewer->second.name_space, group, wanted});
    if (owners == owners_.end()) continue;
    for (const std::string& uid : owners->second) {
      const Peer& peer = peers_.at(uid);
      if (!peer.running && uid != viewer_uid) continue;
      addresses.insert(addresses.end(), peer.addresses.begin(), peer.addresses.end());
    }
    if (!addresses.empty()) break;
  }
  return addresses;
}

}  // namespace skiff::network::dns
