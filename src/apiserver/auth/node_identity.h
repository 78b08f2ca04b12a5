// How a request is recognized as a node's. As in Kubernetes, a node is the user "system:node:NAME"
// in the group "system:nodes". A worker's certificate also names its key in a group, and its Node
// names the same key in an annotation. When another machine has joined under the name, the two
// differ, and the older certificate is no longer accepted. A ConfigMap, the key record, keeps the
// last key of each name after its Node has been deleted.
//
// Threads: any.
#pragma once

#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "api/object.h"
#include "apiserver/auth/user.h"

namespace skiff::store {
class Snapshot;
}

namespace skiff::apiserver {

inline constexpr char kNodesGroup[] = "system:nodes";
inline constexpr char kNodeUserPrefix[] = "system:node:";
inline constexpr char kNodeKeyGroupPrefix[] = "skiff:node-key:";
inline constexpr char kNodeKeyAnnotation[] = "skiff.dev/node-key";
// The name of a key record in kube-system is this and the node's. Its data has the one field.
inline constexpr char kKeyRecordPrefix[] = "skiff-node-key-";
inline constexpr char kKeyRecordField[] = "key";

struct NodeIdentity {
  std::string name;
  std::string key_id;  // Empty for a certificate from a CertificateSigningRequest.
};

// Returns nothing if the user is not a node.
std::optional<NodeIdentity> NodeIdentityOf(const User& user);

// Returns the key that a Node belongs to, or "" for a Node that no worker registered.
std::string KeyIdOf(const api::Object& node);

// Returns the key record of a node name, or null.
api::ObjectPtr FindKeyRecord(const store::Snapshot& state, absl::string_view node_name);

// Whether another machine has joined under the identity's name.
bool IsSuperseded(const NodeIdentity& identity, const store::Snapshot& state);

// Returns the first InternalIP of the Node that is not a loopback address, or "".
std::string InternalIpOf(const corev1::Node& node);

// Whether a node may set this label on itself (the rules of Kubernetes' NodeRestriction).
bool NodeMaySetLabel(absl::string_view key);

}  // namespace skiff::apiserver
