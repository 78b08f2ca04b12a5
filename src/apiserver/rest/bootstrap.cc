// What every cluster has from its first moment. Later the control plane sees to it
// (controllers/system_objects.h).
#include <algorithm>

#include "api/api_services.h"
#include "api/default_roles.h"
#include "api/system_objects.h"
#include "apiserver/rest/server.h"
#include "apiserver/rest/service_network.h"
#include "apiserver/rest/strategy.h"
#include "k8s.io/api/networking/v1/generated.pb.h"
#include "k8s.io/kube_aggregator/pkg/apis/apiregistration/v1/generated.pb.h"

namespace skiff::apiserver {
namespace {

// Whether others may be let in that this one has nothing to do with.
bool IsRefusal(const absl::Status& status) {
  return absl::IsInvalidArgument(status) || absl::IsPermissionDenied(status) ||
         absl::IsNotFound(status) || absl::IsAlreadyExists(status) || absl::IsAborted(status) ||
         absl::IsFailedPrecondition(status) ||
         absl::IsInternal(status);  // A mutating policy's patch made an invalid object.
}

// A cluster from before cluster DNS may have given the usual address to another Service.
void AvoidTakenDnsAddress(const store::Snapshot& snapshot, corev1::Service* dns) {
  const std::string& ip = dns->spec().cluster_ip();
  bool taken = IsReserved(snapshot, ip);
  snapshot.Scan(store::Prefix(api::ResourceOf<corev1::Service>()), "",
                [&](absl::string_view, const api::ObjectPtr& other) {
                  taken = taken || ClaimsOf(other->As<corev1::Service>()).contains(ip);
                  return !taken;
                });
  if (taken) dns->mutable_spec()->clear_cluster_ip();
}

// Returns a copy of `stored` with the given add-on options, or null if it is not the ServiceCIDR or
// has them already.
api::MessagePtr WithAddOns(const api::Object& stored, const api::AddOns& add_ons) {
  if (stored.message().GetDescriptor() != networkingv1::ServiceCIDR::descriptor()) return nullptr;
  const std::string wanted = add_ons.Encode();
  auto range = stored.CopyAs<networkingv1::ServiceCIDR>();
  auto& annotations = *range->mutable_metadata()->mutable_annotations();
  if (std::exchange(annotations[api::kAddOnsAnnotation], wanted) == wanted) return nullptr;
  if (wanted.empty()) annotations.erase(api::kAddOnsAnnotation);
  return range;
}

}  // namespace

std::vector<client::Write> Server::MissingSystemObjects() const {
  const auto snapshot = store_->snapshot();
  std::vector<client::Write> writes;
  const auto want = [&](const google::protobuf::Message& object) {
    const metav1::ObjectMeta& meta = *api::MetaOf(object);
    const api::ResourceInfo& resource = api::ResourceOfDescriptor(object.GetDescriptor());
    const api::ObjectPtr there =
        snapshot->Get(store::Key(resource, meta.namespace_(), meta.name()));
    if (there == nullptr) {
      api::MessagePtr missing(object.New());
      missing->CopyFrom(object);
      if (auto* dns = api::AsDnsService(missing.get())) AvoidTakenDnsAddress(*snapshot, dns);
      writes.push_back(client::Write::Create(std::move(missing)));
    } else if (api::MessagePtr role = api::WithMissingRules(there->message(), object)) {
      writes.push_back(client::Write::Update(std::move(role)));
    } else if (api::MessagePtr range = WithAddOns(*there, network_.add_ons)) {
      writes.push_back(client::Write::Update(std::move(range)));
    }
  };
  const auto objects = api::SystemObjects(!tokens()->authority_pem().empty(), network_);
  for (const auto& object : *objects) want(*object);
  for (const auto& service : api::BuiltInApiServices()) want(service);
  return writes;
}

void Server::Bootstrap(Executor* reply_on, client::Callback<uint64_t> done) {
  std::vector<std::vector<client::Write>> batches;
  batches.push_back(MissingSystemObjects());
  if (batches[0].empty()) batches.clear();
  MakeInBatches(std::move(batches), reply_on, std::move(done));
}

// Where a batch is refused, because somebody has an address of it or a quota is full, each object
// goes for itself: nobody could mend that in a cluster that does not start.
void Server::MakeInBatches(std::vector<std::vector<client::Write>> batches, Executor* reply_on,
                           client::Callback<uint64_t> done) {
  if (batches.empty()) {
    reply_on->Post(
        [done = std::move(done), revision = revision()]() mutable { std::move(done)(revision); });
    return;
  }
  std::vector<client::Write> batch = std::move(batches.back());
  batches.pop_back();
  const bool is_whole = batch.size() > 1;
  WriteOptions options;
  options.webhooks = false;  // Those who answer may need what is not there yet.
  options.once = true;
  Write(client::By("kube-apiserver", std::move(batch)), std::move(options), reply_on,
        [this, is_whole, batches = std::move(batches), reply_on,
         done = std::move(done)](const absl::StatusOr<Written>& written) mutable {
          if (!written.ok() && !IsRefusal(written.status())) {
            return std::move(done)(written.status());
          }
          if (!written.ok() && is_whole) {
            for (client::Write& write : MissingSystemObjects()) {
              batches.emplace_back();
              batches.back().push_back(std::move(write));
            }
            std::reverse(batches.begin(), batches.end());
          }
          MakeInBatches(std::move(batches), reply_on, std::move(done));
        });
}

}  // namespace skiff::apiserver
