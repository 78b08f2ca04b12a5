// The certificates of the API: an authority of its own, the server's, and the admin's, who is the
// user of the cluster's kubeconfig; and the key of its tokens.
//
// Threads: any; making them blocks on disk.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "api/cluster_network.h"
#include "apiserver/aggregation/front_proxy.h"
#include "base/certificate.h"
#include "base/jwt.h"

namespace skiff::server {

struct ApiCertificates {
  std::string authority_pem;
  TlsIdentity server;
  TlsIdentity admin;
};

// The authority of the cluster at `home`, kept at HOME/pki and made there by the first start.
// kDataLoss: its files are damaged, naming them and what to do.
absl::StatusOr<TlsIdentity> ApiAuthority(const std::string& home);
// That of a cluster of several members, which follows from theirs: each has it, and no certificate
// for the API opens the door between members.
absl::StatusOr<TlsIdentity> ApiAuthorityOfMembers(const TlsIdentity& members);

// What the tokens of service accounts are signed with. It follows from that authority, so that
// every member has it, and no start makes another.
absl::StatusOr<JwtKey> AccountTokenKey(const TlsIdentity& authority);

// What the API shows to aggregated servers; its authority follows from the API's as well.
absl::StatusOr<apiserver::FrontProxy> MakeFrontProxy(const TlsIdentity& authority, absl::Time now);

// For a server that listens on `host`, an IP address; of 0.0.0.0 and [::] it is good for every
// address that this machine has now.
absl::StatusOr<ApiCertificates> MakeApiCertificates(const TlsIdentity& authority,
                                                    const std::string& host, absl::Time now,
                                                    const api::ClusterNetwork& network = {});

// In YAML. `certificates`: null for a server without TLS.
std::string Kubeconfig(const std::string& url, const ApiCertificates* certificates);

}  // namespace skiff::server
