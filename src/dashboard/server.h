// The dashboard's HTTP server.
//
//   GET    /, /main.js, …     anyone       the page
//   POST   /session           login token  {"session": TOKEN}
//   GET    /session           session      {"server", "context", "namespace"}
//   DELETE /session           session      signs out
//   GET    /sign-in           anyone       {"issuer", "url"}, or {} with login links
//   POST   /sign-in           anyone       starts an OIDC sign-in, which returns to /callback and
//                                          ends with POST /session (oidc_sessions.h)
//   /api/…, /apis/…, …        session      forwarded to the API server (api_relay.h)
//
// Threads: any.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/remote/kubeconfig.h"
#include "dashboard/oidc_provider.h"
#include "skiff/dashboard.h"

namespace skiff::dashboard {

// For a dashboard that several users share.
struct SharingOptions {
  OidcOptions oidc;          // With it, the kubeconfig's credentials are never used.
  std::string external_url;  // The origin that browsers open. Empty: the listening address.
  TlsIdentity tls;           // Empty: plain HTTP.
};

// Dashboard::Open for a kubeconfig that is already resolved; options.kubeconfig is not read.
absl::StatusOr<std::unique_ptr<Dashboard>> OpenServer(client::RestConfig config,
                                                      const DashboardOptions& options,
                                                      const SharingOptions& sharing = {});

}  // namespace skiff::dashboard
