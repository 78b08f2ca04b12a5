#include "server/components/plane_access.h"

#include "absl/algorithm/container.h"
#include "base/status.h"
#include "client/remote/worker_protocol.h"
#include "loops/await.h"
#include "server/control_plane/server_leases.h"
#include "store/member_note.h"

namespace skiff::server {

absl::Status PlaneAccess::AwaitFresh() {
  if (!base_.credentials.identity()) return absl::OkStatus();
  Executor* const loop = base_.loops.front();
  return Await<bool>(loop,
                     [&](client::Callback<bool> done) {
                       plane_.single()->server().Fresh(
                           loop, [done = std::move(done)](const absl::Status& status) mutable {
                             std::move(done)(status.ok() ? absl::StatusOr<bool>(true) : status);
                           });
                     })
      .status();
}

api::ObjectPtr PlaneAccess::Get(const api::ResourceInfo& resource, absl::string_view name_space,
                                absl::string_view name) {
  return plane_.single()->server().snapshot()->Get(store::Key(resource, name_space, name));
}

void PlaneAccess::Scan(const std::vector<const api::ResourceInfo*>& resources,
                       absl::string_view name_space,
                       absl::FunctionRef<void(const api::Object&)> visit) {
  const auto state = plane_.single()->server().snapshot();
  for (const api::ResourceInfo* resource : resources) {
    state->Scan(store::Prefix(*resource, name_space), "",
                [&visit](absl::string_view /*key*/, const api::ObjectPtr& object) {
                  visit(*object);
                  return true;
                });
  }
}

absl::StatusOr<api::ObjectPtr> PlaneAccess::Commit(client::Write write) {
  std::vector<client::Write> writes;
  writes.push_back(std::move(write));
  Executor* const loop = base_.loops.front();
  SKIFF_ASSIGN_OR_RETURN(const client::WriteResult result,
                         Await<client::WriteResult>(loop, [&](auto done) {
                           plane_.host_client()->Commit(
                               client::By("skiff-blobs", std::move(writes)), loop, std::move(done));
                         }));
  return result.objects.front();
}

absl::StatusOr<std::vector<std::string>> PlaneAccess::OtherServers(const std::string& own) const {
  std::vector<std::string> names;
  if (base_.settings.datastore() != nullptr) {
    for (const auto& [name, address] :
         PublishedServerAddresses(*plane_.single()->server().snapshot())) {
      names.push_back(name);
    }
  } else {
    SKIFF_ASSIGN_OR_RETURN(const store::StoreStatus status,
                           Await<store::StoreStatus>(nullptr, [this](auto done) {
                             plane_.single()->store().Status(std::move(done));
                           }));
    for (const store::MemberStatus& member : status.members) {
      if (member.voter) names.push_back(store::MemberName(member.note));
    }
  }
  std::erase(names, own);
  return names;
}

absl::StatusOr<std::vector<std::string>> PlaneAccess::Peers() {
  std::vector<std::string> addresses;
  const auto& identity = base_.credentials.identity();
  if (!identity) return addresses;
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> others, OtherServers(identity->name));
  if (others.empty()) return addresses;
  auto published = PublishedServerAddresses(*plane_.single()->server().snapshot());
  const auto is_loopback = [](const std::string& address) {
    return http::IsLoopbackHost(client::HostOfAddress(address));
  };
  // A loopback address is of use only among members of one machine.
  const auto is_usable = [&](const std::string& address) {
    return !address.empty() && (!is_loopback(address) || is_loopback(identity->address));
  };
  const std::string own = published[identity->name];
  for (const std::string& name : others) {
    if (is_usable(published[name]) && published[name] != own) addresses.push_back(published[name]);
  }
  if (!addresses.empty() && is_usable(own) && base_.credentials.api_in_pods()) return addresses;
  return absl::UnimplementedError(
      "the servers cannot copy blobs to each other: give each the option listen, with TLS and an "
      "address that the others reach, or a bucket with blob_config");
}

absl::StatusOr<http::ClientTls> PlaneAccess::PeerTls() {
  const TlsIdentity& authority = base_.credentials.authority();
  const MutexLock lock(&mutex_);
  if (!identity_) {
    SKIFF_ASSIGN_OR_RETURN(identity_,
                           IssueCertificate(authority, {.common_name = client::kMemberKubeletName},
                                            absl::UnixEpoch()));
  }
  return http::ClientTls{.ca_pem = authority.certificate_pem, .identity = *identity_};
}

}  // namespace skiff::server
