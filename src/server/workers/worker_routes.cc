#include "server/workers/worker_routes.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "apiserver/auth/authenticator.h"
#include "apiserver/http/answer.h"
#include "base/ip_address.h"
#include "base/status.h"
#include "client/remote/join_token.h"
#include "client/remote/worker_protocol.h"
#include "http/client.h"
#include "server/control_plane/server_leases.h"
#include "server/credentials/join_token_records.h"
#include "server/workers/blob_routes.h"
#include "server/workers/cluster_nodes.h"
#include "server/workers/node_address.h"
#include "server/workers/node_enrollment.h"
#include "store/member_note.h"
#include "worker/nodes/worker_addresses.h"
#include "worker/remote/enroll_request.h"

namespace skiff::server {
namespace {

// A worker that had a certificate of the API's CA for such an address could pose as an API server.
bool MayReachApiServer(const std::string& ip, const apiserver::Server& server) {
  if (http::IsLoopbackHost(ip) || worker::IsLocalIp(ip)) return true;
  for (const auto& [member, address] : PublishedServerAddresses(*server.snapshot())) {
    if (client::HostOfAddress(address) == ip) return true;
  }
  const auto services = IpPrefix::ParseList(server.network().service_cidr);
  const std::optional<Ip> address = Ip::Parse(ip);
  if (!services.ok() || !address) return true;
  return std::any_of(services->begin(), services->end(),
                     [&](const IpPrefix& range) { return range.Contains(*address); });
}

}  // namespace

WorkerRoutes::WorkerRoutes(WorkerRoutesOptions options)
    : options_(std::move(options)), instance_(Rng::FromSystem().Uuid()) {}

void WorkerRoutes::Handle(const ExchangePtr& exchange, Executor* loop) {
  const http::Request& request = exchange->request();
  if (request.method == "GET" && request.path == client::kCaRoute) {
    return http::SendText(*exchange, 200, options_.api_authority.certificate_pem);
  }
  const TlsSession* tls = exchange->tls();
  const bool is_member = tls != nullptr && tls->peer_common_name() == client::kMemberKubeletName;
  if (is_member && request.path == blobs::kBlobRoute) {
    return options_.blobs->ServeInternal(blobs::BlobCaller::kMember, exchange, loop);
  }
  if (request.method == "GET" && request.path == client::kImageRoute) {
    const absl::Status known = is_member ? absl::OkStatus() : AuthenticateNode(*exchange).status();
    if (!known.ok()) return apiserver::http::SendError(*exchange, known);
    if (!is_member && request.Flag("list")) {
      return apiserver::http::SendError(
          *exchange, absl::PermissionDeniedError("only a member may list a server's images"));
    }
    return images_.Serve(exchange, loop);
  }
  options_.plane->server().Fresh(loop, [this, exchange, loop](absl::Status status) {
    if (status.ok()) status = Route(exchange, loop);
    if (!status.ok()) apiserver::http::SendError(*exchange, status);
  });
}

absl::Status WorkerRoutes::Route(const ExchangePtr& exchange, Executor* loop) {
  const std::string& method = exchange->request().method;
  const std::string& path = exchange->request().path;
  if (method == "POST" && path == client::kNodeRoute) return Enroll(exchange, loop);
  SKIFF_ASSIGN_OR_RETURN(const apiserver::NodeIdentity node, AuthenticateNode(*exchange));
  if (method == "DELETE" && path == client::kNodeRoute) return Withdraw(exchange, loop, node.name);
  if (method == "DELETE" && path == client::kAddressRoute)
    return Release(exchange, loop, node.name);
  if (path == blobs::kBlobRoute) {
    SKIFF_RETURN_IF_ERROR(AuthorizeNodeBlobRequest(*options_.plane->server().snapshot(), node.name,
                                                   exchange->request()));
    options_.blobs->ServeInternal(blobs::BlobCaller::kNode, exchange, loop);
    return absl::OkStatus();
  }
  if (method == "GET" && path == client::kServersRoute) {
    ListServers(exchange, loop);
    return absl::OkStatus();
  }
  return absl::NotFoundError(absl::StrCat("there is no route ", method, " ", path));
}

api::ObjectPtr WorkerRoutes::FindNode(const std::string& name) const {
  return options_.plane->server().snapshot()->Get(
      store::Key(api::ResourceOf<corev1::Node>(), "", name));
}

absl::StatusOr<apiserver::NodeIdentity> WorkerRoutes::AuthenticateNode(
    const http::Exchange& exchange) const {
  const auto user = apiserver::Authenticator().Authenticate(exchange.tls(), "");
  const auto node = user.ok() ? apiserver::NodeIdentityOf(**user) : std::nullopt;
  if (!node || node->key_id.empty()) {
    return absl::UnauthenticatedError(
        "the node's certificate is missing or has expired: start the worker with a new token from "
        "`skiff token create`");
  }
  if (apiserver::IsSuperseded(*node, *options_.plane->server().snapshot())) {
    return absl::PermissionDeniedError(absl::StrCat(
        "another machine has joined as node \"", node->name,
        "\" since this one was deleted: ", "join under another name with an empty data directory"));
  }
  return *node;
}

absl::Status WorkerRoutes::AuthorizeEnrollment(const http::Exchange& exchange,
                                               const client::EnrollRequest& request,
                                               const std::string& key_id, absl::Time now) const {
  absl::string_view token = exchange.request().Header("authorization");
  if (absl::ConsumePrefix(&token, "Bearer ")) {
    SKIFF_RETURN_IF_ERROR(client::VerifyJoinToken(options_.api_authority, token, now));
    SKIFF_RETURN_IF_ERROR(CheckNotRevoked(*options_.plane->server().snapshot(), token));
    return CheckWorkerClock(request, now);
  }
  SKIFF_ASSIGN_OR_RETURN(const apiserver::NodeIdentity node, AuthenticateNode(exchange));
  if (node.name == request.name && node.key_id == key_id) return absl::OkStatus();
  return absl::PermissionDeniedError("a node can renew only its own name and key");
}

absl::Status WorkerRoutes::Enroll(const ExchangePtr& exchange, Executor* loop) {
  const absl::Time now = loop->clock().Now();
  SKIFF_ASSIGN_OR_RETURN(const client::EnrollRequest request,
                         client::ParseEnrollRequest(exchange->request().body));
  SKIFF_ASSIGN_OR_RETURN(const std::string key_id, NodeKeyId(request.public_key_pem));
  SKIFF_RETURN_IF_ERROR(AuthorizeEnrollment(*exchange, request, key_id, now));
  SKIFF_RETURN_IF_ERROR(worker::CheckEnrollRequest(request));
  SKIFF_RETURN_IF_ERROR(CheckNodeFamily(request, options_.plane->server().network()));
  absl::StatusOr<api::MessagePtr> node =
      PlanNode(*options_.plane->server().snapshot(), request, key_id);
  const api::ObjectPtr own = FindNode(request.name);
  if (own == nullptr || apiserver::KeyIdOf(*own) != key_id) SKIFF_RETURN_IF_ERROR(node.status());
  SKIFF_ASSIGN_OR_RETURN(const TlsIdentity kubelet_ca, KubeletAuthority(options_.api_authority));
  SKIFF_ASSIGN_OR_RETURN(client::Enrollment enrollment,
                         IssueNodeCertificates(options_.api_authority, kubelet_ca, request, now));
  enrollment.settings = options_.settings;
  // The connection proves that the worker has the address.
  if (exchange->client_address() == request.address &&
      !MayReachApiServer(request.address, options_.plane->server())) {
    SKIFF_ASSIGN_OR_RETURN(
        enrollment.settings[client::kReportCertificateSetting],
        IssueReportCertificate(options_.api_authority, request, enrollment.expires));
  }
  if (!node.ok()) return ResolveAddressConflict(exchange, loop, request, enrollment, node.status());
  std::vector<client::Write> writes;
  // Of two machines that join under one name at once, the store lets one create the Node.
  if (*node != nullptr) writes.push_back(client::Write::Create(*std::move(node)));
  if (auto record = PlanKeyRecord(*options_.plane->server().snapshot(), request.name, key_id)) {
    writes.push_back(*std::move(record));
  }
  if (writes.empty()) {
    apiserver::http::SendJson(*exchange, 200, client::ToJson(enrollment));
  } else {
    CommitThenSend(std::move(writes), exchange, loop, client::ToJson(enrollment));
  }
  return absl::OkStatus();
}

absl::Status WorkerRoutes::ResolveAddressConflict(const ExchangePtr& exchange, Executor* loop,
                                                  const client::EnrollRequest& request,
                                                  const client::Enrollment& enrollment,
                                                  absl::Status refusal) {
  const absl::Time now = loop->clock().Now();
  const api::ObjectPtr holder =
      HolderOfAddress(*options_.plane->server().snapshot(), request.address, request.name);
  const api::ObjectPtr own = FindNode(request.name);
  if (holder == nullptr || own == nullptr) return refusal;
  // The connection proves that this machine has the address, and the holder does not contest it.
  if (IsSilentWorker(*holder) && exchange->client_address() == request.address) {
    const std::string why =
        absl::StrCat("The address ", request.address, " now belongs to node ", request.name);
    CommitThenSend(ReleaseAddress(*holder, why, now), exchange, loop, client::ToJson(enrollment));
    return absl::OkStatus();
  }
  // The holder may be waiting for this node's old address in turn.
  if (apiserver::InternalIpOf(own->As<corev1::Node>()).empty()) return refusal;
  const std::string why = absl::StrCat("The machine's new address ", request.address,
                                       " is in use by node ", holder->meta().name());
  CommitThenSend(ReleaseAddress(*own, why, now), exchange, loop, std::move(refusal));
  return absl::OkStatus();
}

absl::Status WorkerRoutes::Release(const ExchangePtr& exchange, Executor* loop,
                                   const std::string& name) {
  const api::ObjectPtr node = FindNode(name);
  if (node == nullptr) return absl::NotFoundError(absl::StrCat("node ", name, " does not exist"));
  const std::string why = "The machine no longer has the node's address; see the worker's log";
  CommitThenSend(ReleaseAddress(*node, why, loop->clock().Now()), exchange, loop, "{}");
  return absl::OkStatus();
}

// A node that has run must not delete its Node: it could come back without its taints.
absl::Status WorkerRoutes::Withdraw(const ExchangePtr& exchange, Executor* loop,
                                    const std::string& name) {
  const api::ObjectPtr node = FindNode(name);
  if (node == nullptr) return absl::NotFoundError(absl::StrCat("node ", name, " does not exist"));
  if (!node->As<corev1::Node>().status().node_info().kubelet_version().empty()) {
    return absl::PermissionDeniedError(
        absl::StrCat("node ", name, " has reported its status: use `kubectl delete node`"));
  }
  CommitThenSend(client::Write::Delete(*node), exchange, loop, "{}");
  return absl::OkStatus();
}

void WorkerRoutes::CommitThenSend(client::Write write, const ExchangePtr& exchange, Executor* loop,
                                  absl::StatusOr<std::string> json) {
  std::vector<client::Write> writes;
  writes.push_back(std::move(write));
  CommitThenSend(std::move(writes), exchange, loop, std::move(json));
}

void WorkerRoutes::CommitThenSend(std::vector<client::Write> writes, const ExchangePtr& exchange,
                                  Executor* loop, absl::StatusOr<std::string> json) {
  options_.plane->server().Commit(
      client::By("kubelet", std::move(writes)), loop,
      [exchange, json = std::move(json)](const absl::StatusOr<client::WriteResult>& result) {
        if (!json.ok()) return apiserver::http::SendError(*exchange, json.status());
        if (!result.ok()) return apiserver::http::SendError(*exchange, result.status());
        apiserver::http::SendJson(*exchange, 200, *json);
      });
}

void WorkerRoutes::ListServers(const ExchangePtr& exchange, Executor* loop) {
  auto published = PublishedServerAddresses(*options_.plane->server().snapshot());
  if (!http::IsLoopbackHost(exchange->client_address())) {
    std::erase_if(published, [](const auto& entry) {
      return http::IsLoopbackHost(client::HostOfAddress(entry.second));
    });
  }
  options_.plane->store().Status(
      [exchange = exchange, loop, published = std::move(published), instance = instance_,
       origin = options_.origin](const store::StoreStatus& status) mutable {
        client::ServerList list{instance, {}, origin, status.members.size() <= 1};
        for (const store::MemberStatus& member : status.members) {
          const auto found = published.find(store::MemberName(member.note));
          if (found != published.end()) list.addresses.push_back(found->second);
        }
        loop->Post([exchange = std::move(exchange), json = client::ToJson(list)] {
          apiserver::http::SendJson(*exchange, 200, json);
        });
      });
}

}  // namespace skiff::server
