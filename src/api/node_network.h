// The label and annotations by which a Node takes part in Skiff's pod network.
#pragma once

namespace skiff::api {

// A Node with this label gets a pod CIDR from the node IPAM controller, and the other Nodes with
// the label route that CIDR to it. Simulated nodes do not have it.
inline constexpr char kPodNetworkLabel[] = "skiff.dev/pod-network";
inline constexpr char kPodNetworkLabelValue[] = "vxlan";

// The machine's address for VXLAN traffic. Empty if the node is local to one machine.
inline constexpr char kUnderlayAddressAnnotation[] = "skiff.dev/underlay-address";

// The subnet of the underlay address's link if the node uses direct routing, and otherwise empty.
inline constexpr char kDirectRoutingAnnotation[] = "skiff.dev/direct-routing";

// The pod CIDR that the node would like: the one it had before, or one that is free on its machine.
inline constexpr char kPreferredPodCidrAnnotation[] = "skiff.dev/preferred-pod-cidr";

}  // namespace skiff::api
