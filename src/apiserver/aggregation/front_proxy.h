// Who the API is to aggregated servers, and how it tells them whose requests it passes on: what
// Kubernetes calls its front proxy.
//
// Threads: any; AuthenticationMap is made and used on its loop, and goes there as well.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "apiserver/auth/user.h"
#include "base/certificate.h"
#include "client/informer.h"

namespace skiff::apiserver {

struct FrontProxy {
  std::string authority_pem;         // Whom such servers believe who somebody is.
  TlsIdentity identity;              // Signed by it, with kFrontProxyName.
  std::string client_authority_pem;  // Who signs the certificates of users.
};
inline constexpr char kFrontProxyName[] = "front-proxy-client";

// What says whose a request is.
inline constexpr char kUserHeader[] = "X-Remote-User";
inline constexpr char kUidHeader[] = "X-Remote-Uid";
inline constexpr char kGroupHeader[] = "X-Remote-Group";
inline constexpr char kExtraPrefix[] = "X-Remote-Extra-";

// Who asks for what aggregated servers serve, whoever wants to know: it may see everything.
User AggregatorUser();

// "X-Remote-User: jane" and so on, each name and its value.
std::vector<std::pair<std::string, std::string>> IdentityHeaders(const User& user);

// Keeps kube-system/extension-apiserver-authentication as it is to be: the ConfigMap by which
// aggregated servers know whom to believe.
class AuthenticationMap {
 public:
  // `client` and `loop` outlive it.
  AuthenticationMap(client::Client* client, Executor* loop,
                    std::shared_ptr<const FrontProxy> proxy);
  ~AuthenticationMap() { *alive_ = false; }

  // Replaces FrontProxy::client_authority_pem.
  void SetClientAuthority(std::string pem);

 private:
  void Mend();

  client::Client* const client_;
  Executor* const loop_;
  std::shared_ptr<const FrontProxy> proxy_;
  client::Informer maps_;  // Of that one.
  // Answers that come after this object is gone find it so.
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace skiff::apiserver
