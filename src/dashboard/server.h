// The dashboard's HTTP server.
//
//   GET    /, /main.js, …     anyone       the page
//   POST   /session           login token  {"session": TOKEN}
//   GET    /session           session      {"server", "context", "namespace"}
//   DELETE /session           session      signs out
//   /api/…, /apis/…, …        session      forwarded to the API server (api_relay.h)
//
// Threads: any.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/remote/kubeconfig.h"
#include "skiff/dashboard.h"

namespace skiff::dashboard {

// Dashboard::Open for a kubeconfig that is already resolved; options.kubeconfig is not read.
absl::StatusOr<std::unique_ptr<Dashboard>> OpenServer(client::RestConfig config,
                                                      const DashboardOptions& options);

}  // namespace skiff::dashboard
