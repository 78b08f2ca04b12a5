// The Node authorizer. It lets a node read its own pods, the objects that those pods refer to, and
// the cluster-wide objects that the data plane needs. The NodeRestriction admission plugin limits
// the writes that it allows to the node's own objects.
//
// Threads: any.
#pragma once

#include "api/object.h"
#include "apiserver/auth/authorizer.h"
#include "store/store.h"

namespace skiff::apiserver {

// Lists and watches of pods with "?view=addresses" are authorized as this subresource.
inline constexpr char kPodAddressesView[] = "addresses";

// Has no opinion on users that are not nodes. Denies everything to a superseded node.
Decision AuthorizeNode(const store::Snapshot& state, const Attributes& asked);

// Narrows the field selector of a node's list or watch of Secrets to TLS Secrets, unless one of its
// pods uses the Secret. The Secret that an Ingress names can be replaced while a watch is open.
void RestrictSecretsOfNode(const store::Snapshot& state, const User& user,
                           absl::string_view name_space, std::string* field_selector);

// Returns what NetworkPolicy and DNS need of a pod: its name, labels, addresses, phase and ports.
api::ObjectPtr PodAddressesOf(const api::Object& pod);

}  // namespace skiff::apiserver
