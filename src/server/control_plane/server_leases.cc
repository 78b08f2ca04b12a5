#include "server/control_plane/server_leases.h"

#include <memory>
#include <utility>

namespace skiff::server {
namespace {

constexpr char kServerLeaseNamespace[] = "kube-system";
constexpr char kServerLeasePrefix[] = "skiff-server-";
constexpr char kApiAddressAnnotation[] = "skiff.dev/api-address";
constexpr absl::Duration kPublishRetry = absl::Milliseconds(250);

std::string ApiAddressOf(const api::Object& lease) {
  const auto found = lease.meta().annotations().find(kApiAddressAnnotation);
  return found == lease.meta().annotations().end() ? "" : found->second;
}

struct AddressPublication : std::enable_shared_from_this<AddressPublication> {
  void Read() {
    client->Get(api::ResourceOf<coordinationv1::Lease>(), kServerLeaseNamespace,
                kServerLeasePrefix + member, loop,
                [self = shared_from_this()](const absl::StatusOr<api::ObjectPtr>& found) {
                  if (found.ok() && ApiAddressOf(**found) == self->address) return;
                  if (!found.ok() && !absl::IsNotFound(found.status())) return self->Retry();
                  self->Write(found.value_or(nullptr));
                });
  }

  void Write(const api::ObjectPtr& old) {
    auto lease = old == nullptr ? std::make_unique<coordinationv1::Lease>()
                                : old->CopyAs<coordinationv1::Lease>();
    lease->mutable_metadata()->set_namespace_(kServerLeaseNamespace);
    lease->mutable_metadata()->set_name(kServerLeasePrefix + member);
    (*lease->mutable_metadata()->mutable_annotations())[kApiAddressAnnotation] = address;
    lease->mutable_spec()->set_holder_identity(member);
    std::vector<client::Write> writes;
    writes.push_back(old == nullptr ? client::Write::Create(std::move(lease))
                                    : client::Write::Update(std::move(lease)));
    client->Commit(client::By("kube-apiserver", std::move(writes)), loop,
                   [self = shared_from_this()](const absl::StatusOr<client::WriteResult>& result) {
                     if (!result.ok()) self->Retry();
                   });
  }

  void Retry() {
    loop->PostAfter(kPublishRetry, [self = shared_from_this()] { self->Read(); });
  }

  client::Client* client = nullptr;
  Executor* loop = nullptr;
  std::string member;
  std::string address;
};

}  // namespace

void PublishServerAddress(client::Client* client, Executor* loop, std::string member,
                          std::string address) {
  const auto publication = std::make_shared<AddressPublication>();
  publication->client = client;
  publication->loop = loop;
  publication->member = std::move(member);
  publication->address = std::move(address);
  publication->Read();
}

std::map<std::string, std::string> PublishedServerAddresses(const store::Snapshot& state) {
  std::map<std::string, std::string> out;
  state.Scan(store::Key(api::ResourceOf<coordinationv1::Lease>(), kServerLeaseNamespace,
                        kServerLeasePrefix),
             "", [&](absl::string_view, const api::ObjectPtr& lease) {
               std::string address = ApiAddressOf(*lease);
               const auto& spec = lease->As<coordinationv1::Lease>().spec();
               if (!address.empty()) out[spec.holder_identity()] = std::move(address);
               return true;
             });
  return out;
}

}  // namespace skiff::server
