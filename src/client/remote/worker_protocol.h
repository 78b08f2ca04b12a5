// The routes that a server offers to workers beside the Kubernetes API, and their JSON messages.
// Errors are metav1.Status. Readers ignore unknown members, so messages can grow.
//
//   GET    /skiff/v1/ca       anyone                        the CA certificate in PEM
//   POST   /skiff/v1/node     join token or node            EnrollRequest -> Enrollment
//   DELETE /skiff/v1/node     node                          undoes a join that never became Ready
//   DELETE /skiff/v1/address  node                          frees the Node's address; not Ready
//   GET    /skiff/v1/servers  node                          ServerList; fails without a quorum
//   GET    /skiff/v1/image    node or member                ?reference=R: {"id","config","layers"}
//                                                           and with &layer=N that layer's tar
//                             member                        ?list=1: all loaded images
//          /skiff/v1/blobs    node or member                see blobs/blob_endpoint.h
//
// Threads: any.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace skiff::client {

inline constexpr char kWorkerRoutes[] = "/skiff/v1/";
inline constexpr char kCaRoute[] = "/skiff/v1/ca";
inline constexpr char kClientCertificateRoute[] = "/skiff/v1/client-certificate";
inline constexpr char kNodeRoute[] = "/skiff/v1/node";
inline constexpr char kAddressRoute[] = "/skiff/v1/address";
inline constexpr char kServersRoute[] = "/skiff/v1/servers";
inline constexpr char kImageRoute[] = "/skiff/v1/image";

// A Node's annotation with the "HOST:PORT" of its kubelet server.
inline constexpr char kKubeletAddressAnnotation[] = "skiff.dev/kubelet-address";
// Present on the Node of a worker that compares a caller's origin with that of its server.
inline constexpr char kChecksOriginAnnotation[] = "skiff.dev/checks-origin";
// The common name under which a member acts for its own nodes: as their kubelet server, and when it
// fetches images for them.
inline constexpr char kMemberKubeletName[] = "skiff:member";
// The key in Enrollment::settings of a worker's such certificate, if the server has issued one.
inline constexpr char kReportCertificateSetting[] = "reportCertificate";
// The key in Enrollment::settings that is present if the server has the option ipv6_routed.
inline constexpr char kIpv6RoutedSetting[] = "ipv6Routed";

// The key in Enrollment::settings of api::ClusterNetwork::Encode().
inline constexpr char kNetworkSetting[] = "network";

// A join is refused if the clocks of the worker and the server differ by more.
inline constexpr absl::Duration kMaxClockSkew = absl::Minutes(5);

// Requests a node's certificates: with a token to join, with a certificate to renew.
struct EnrollRequest {
  std::string name;
  std::string address;  // The node's InternalIP.
  std::string public_key_pem;
  std::map<std::string, std::string> labels;  // Applied when the Node is created.
  absl::Time now;                             // By the worker's clock.
  absl::Duration lifetime;                    // Of the certificates; zero asks for the default.
};

struct Enrollment {
  std::string client_certificate_pem;   // For the API.
  std::string serving_certificate_pem;  // For the kubelet's server.
  std::string kubelet_ca_pem;           // Verifies API servers that call the kubelet.
  absl::Time issued;
  absl::Time expires;
  std::map<std::string, std::string> settings;  // The cluster-wide options that nodes need.
};

struct ServerList {
  std::string instance;                // Changes when the answering process restarts.
  std::vector<std::string> addresses;  // "HOST:PORT" of every member's API.
  // See streaming/kubelet_caller.h. An older release sends neither.
  std::string origin = {};
  bool sole_server = false;
};

std::string ToJson(const EnrollRequest& request);
std::string ToJson(const Enrollment& enrollment);
std::string ToJson(const ServerList& servers);

// kInvalidArgument: the text is not such a message.
absl::StatusOr<EnrollRequest> ParseEnrollRequest(absl::string_view json);
absl::StatusOr<Enrollment> ParseEnrollment(absl::string_view json);
absl::StatusOr<ServerList> ParseServerList(absl::string_view json);

// Returns "HOST:PORT", with brackets around an IPv6 address.
std::string JoinHostPort(absl::string_view host, int port);
// Returns the host of "HOST:PORT", without brackets.
std::string HostOfAddress(absl::string_view address);

}  // namespace skiff::client
