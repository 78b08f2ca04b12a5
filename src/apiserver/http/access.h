// The lock on the door: who a request comes from, and whether they may do what it asks.
//
// Threads: any.
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "apiserver/auth/authenticator.h"
#include "apiserver/auth/authorizer.h"
#include "apiserver/http/request_info.h"
#include "apiserver/http/transport.h"
#include "base/executor.h"
#include "http/message.h"

namespace skiff::apiserver {
class AuditLog;
class Server;
}  // namespace skiff::apiserver

namespace skiff::apiserver::http {

// What Admit has found out, for the audit log.
struct Requester {
  UserPtr user;          // Null if the request was not authenticated.
  UserPtr impersonated;  // Null without impersonation.
  bool allowed = false;
};

struct Access {
  Authenticator authenticator;
  std::shared_ptr<const Authorizer> authorizer = std::make_shared<AdminAuthorizer>();
  std::shared_ptr<AuditLog> audit_log;  // May be null.

  // The user that the request counts as: of an admin who impersonates somebody, that one. 401
  // Unauthorized: nobody known; 403 Forbidden: who may not do what.
  absl::StatusOr<UserPtr> Admit(const Exchange& exchange, const RequestInfo& info,
                                Requester* requester = nullptr) const;
  // After a 503 of Admit: posts `then` to `loop` once the token's issuer has been asked for keys.
  void AwaitKeys(const Request& request, Executor* loop, Executor::Task then) const;
  // The same of one thing that somebody would do.
  absl::Status Permit(const Attributes& asked) const;
};

// Returns `access` with the server's ServiceAccount tokens and RBAC rules.
std::shared_ptr<const Access> WithAccounts(const Access& access, Server* server);

// Whether the request lists or watches pods with "?view=addresses". It is authorized as the
// subresource pods/addresses, so every pod of the answer must pass through PodAddressesOf.
bool AsksForPodAddresses(const Request& request);
// The same for Secrets with "?view=passwords", secrets/passwords and api::PasswordHashesOf.
bool AsksForPasswordHashes(const Request& request);

// As Authorizer is asked for it.
Attributes AttributesOf(const User& user, const RequestInfo& info, absl::string_view path);

}  // namespace skiff::apiserver::http
