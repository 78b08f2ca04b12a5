// Names that pods of one namespace give themselves in cluster DNS, visible only within a group. The
// Docker daemon uses a group for each network. docs/dns.md describes the format.
//
// Threads: any; constants.
#pragma once

namespace skiff::api {

// As a label, with any value: the pod takes part, and its first search domain is
// UID.peers.CLUSTER_DOMAIN. As an annotation: one line "GROUP NAME..." for each of its groups.
inline constexpr char kPeerNames[] = "skiff.dev/peer-names";
// ALIAS=NAME, separated by spaces: further names that only this pod has for its peers.
inline constexpr char kPeerLinksAnnotation[] = "skiff.dev/peer-links";
inline constexpr char kPeerSubdomain[] = "peers";

}  // namespace skiff::api
