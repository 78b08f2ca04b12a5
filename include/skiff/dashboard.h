// The web dashboard: a local HTTP server that serves the page and forwards its API requests with
// the credentials of a kubeconfig.
//
//   auto dashboard = skiff::Dashboard::Open({.kubeconfig = (*cluster)->kubeconfig()});
//   std::cout << *(*dashboard)->NewLoginLink();
//
// Threads: any. A dashboard starts two threads, which its destructor joins.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "skiff/types.h"

namespace skiff {

struct DashboardOptions {
  // The text of a kubeconfig. The page acts as the user of its current context.
  std::string kubeconfig;
  // "IP:PORT" of the page, without TLS. Port 0 takes a free one.
  std::string listen = "127.0.0.1:0";
  // How long a login link stays valid if it is not used.
  absl::Duration link_ttl = absl::Minutes(15);
};

class SKIFF_EXPORT Dashboard {
 public:
  // Starts listening; it does not contact the cluster. kInvalidArgument: an option is malformed.
  // kNotFound: the kubeconfig names no server. kAlreadyExists: the address is in use.
  static absl::StatusOr<std::unique_ptr<Dashboard>> Open(DashboardOptions options);
  // Closes all connections and ends all sessions.
  virtual ~Dashboard() = default;

  // "http://127.0.0.1:PORT".
  virtual std::string url() const = 0;
  // Returns a URL that signs in one browser, once. It is a secret until then.
  virtual absl::StatusOr<std::string> NewLoginLink() = 0;
};

}  // namespace skiff
