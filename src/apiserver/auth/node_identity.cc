#include "apiserver/auth/node_identity.h"

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "store/store.h"

namespace skiff::apiserver {

std::optional<NodeIdentity> NodeIdentityOf(const User& user) {
  absl::string_view name = user.name;
  if (!absl::ConsumePrefix(&name, kNodeUserPrefix) || name.empty() ||
      !absl::c_linear_search(user.groups, kNodesGroup)) {
    return std::nullopt;
  }
  NodeIdentity out{std::string(name), ""};
  for (absl::string_view group : user.groups) {
    if (absl::ConsumePrefix(&group, kNodeKeyGroupPrefix)) out.key_id = std::string(group);
  }
  return out;
}

std::string KeyIdOf(const api::Object& node) {
  const auto found = node.meta().annotations().find(kNodeKeyAnnotation);
  return found == node.meta().annotations().end() ? "" : found->second;
}

api::ObjectPtr FindKeyRecord(const store::Snapshot& state, absl::string_view node_name) {
  return state.Get(store::Key(api::ResourceOf<corev1::ConfigMap>(), "kube-system",
                              absl::StrCat(kKeyRecordPrefix, node_name)));
}

bool IsSuperseded(const NodeIdentity& identity, const store::Snapshot& state) {
  if (identity.key_id.empty()) return false;
  if (const api::ObjectPtr record = FindKeyRecord(state, identity.name)) {
    const auto& data = record->As<corev1::ConfigMap>().data();
    if (!data.contains(kKeyRecordField) || data.at(kKeyRecordField) != identity.key_id) return true;
  }
  const api::ObjectPtr node =
      state.Get(store::Key(api::ResourceOf<corev1::Node>(), "", identity.name));
  if (node == nullptr) return false;
  const std::string owner = KeyIdOf(*node);
  return !owner.empty() && owner != identity.key_id;
}

std::string InternalIpOf(const corev1::Node& node) {
  for (const corev1::NodeAddress& address : node.status().addresses()) {
    if (address.type() == "InternalIP" && !absl::StartsWith(address.address(), "127.") &&
        address.address() != "::1") {
      return address.address();
    }
  }
  return "";
}

bool NodeMaySetLabel(absl::string_view key) {
  static constexpr absl::string_view kKubeletLabels[] = {
      "kubernetes.io/hostname",
      "kubernetes.io/os",
      "kubernetes.io/arch",
      "beta.kubernetes.io/os",
      "beta.kubernetes.io/arch",
      "beta.kubernetes.io/instance-type",
      "topology.kubernetes.io/zone",
      "topology.kubernetes.io/region",
      "failure-domain.beta.kubernetes.io/zone",
      "failure-domain.beta.kubernetes.io/region"};
  const size_t slash = key.find('/');
  if (slash == absl::string_view::npos || absl::c_linear_search(kKubeletLabels, key)) return true;
  const auto within = [prefix = key.substr(0, slash)](absl::string_view domain) {
    return prefix == domain || absl::EndsWith(prefix, absl::StrCat(".", domain));
  };
  if (within("kubelet.kubernetes.io") || within("node.kubernetes.io")) return true;
  return !within("kubernetes.io") && !within("k8s.io");
}

}  // namespace skiff::apiserver
