#include "worker/nodes/inherited_pod_cidr.h"

#include <unistd.h>

#include <memory>
#include <tuple>
#include <utility>
#include <vector>

#include "api/node_network.h"
#include "base/mutex.h"
#include "base/status.h"
#include "network/host_inspection.h"

namespace skiff::worker {
namespace {

// A member without a quorum must start all the same.
constexpr absl::Duration kNodeReadTimeout = absl::Seconds(5);
constexpr absl::Duration kNodeWriteTimeout = absl::Seconds(30);

// Calls `request` with a callback, and waits for the callback's argument.
template <typename T, typename Request>
absl::StatusOr<T> AwaitApiReply(absl::Duration timeout, Request request) {
  struct Reply {
    Mutex mutex;
    CondVar changed;
    bool arrived = false;
    absl::StatusOr<T> result = absl::DeadlineExceededError("the API server does not answer");
  };
  const auto reply = std::make_shared<Reply>();
  request([reply](absl::StatusOr<T> result) {
    MutexLock lock(&reply->mutex);
    reply->result = std::move(result);
    reply->arrived = true;
    reply->changed.NotifyAll();
  });
  MutexLock lock(&reply->mutex);
  std::ignore = reply->changed.AwaitFor(&reply->mutex, timeout, [&] { return reply->arrived; });
  return reply->result;
}

absl::Status CommitNodeWrite(client::Write write, client::Client* client, Executor* loop) {
  std::vector<client::Write> writes;
  writes.push_back(std::move(write));
  const auto commit = [&](client::Callback<client::WriteResult> done) {
    client->Commit(client::By("kubelet", std::move(writes)), loop, std::move(done));
  };
  return AwaitApiReply<client::WriteResult>(kNodeWriteTimeout, commit).status();
}

// Without `subnet`, the node IPAM controller leases the next free one.
absl::Status RecreateNode(const api::Object& stored, std::optional<Subnet> subnet,
                          client::Client* client, Executor* loop) {
  auto node = stored.CopyAs<corev1::Node>();
  metav1::ObjectMeta* meta = node->mutable_metadata();
  meta->clear_uid();
  meta->clear_resource_version();
  meta->clear_managed_fields();
  meta->mutable_annotations()->erase(api::kPreferredPodCidrAnnotation);
  node->mutable_spec()->clear_pod_cidr();
  node->mutable_spec()->clear_pod_cidrs();
  if (subnet) {
    node->mutable_spec()->set_pod_cidr(subnet->ToString());
    node->mutable_spec()->add_pod_cidrs(subnet->ToString());
  }
  SKIFF_RETURN_IF_ERROR(CommitNodeWrite(client::Write::Delete(stored), client, loop));
  return CommitNodeWrite(client::Write::Create(std::move(node)), client, loop);
}

}  // namespace

absl::Status CorrectInheritedPodCidr(const std::string& node_name, const std::string& state_dir,
                                     std::optional<Subnet> legacy_subnet, client::Client* client,
                                     Executor* loop) {
  if (access((state_dir + "/pod-subnet").c_str(), F_OK) == 0) return absl::OkStatus();
  const auto stored =
      AwaitApiReply<api::ObjectPtr>(kNodeReadTimeout, [&](client::Callback<api::ObjectPtr> done) {
        client->Get(api::ResourceOf<corev1::Node>(), "", node_name, loop, std::move(done));
      });
  // A Node with a finalizer would stay, marked for deletion.
  if (!stored.ok() || !(*stored)->meta().finalizers().empty()) return absl::OkStatus();
  const auto inherited = IpPrefix::Parse((*stored)->As<corev1::Node>().spec().pod_cidr());
  if (!inherited.ok()) return absl::OkStatus();
  if (access((state_dir + "/leases").c_str(), F_OK) == 0) {
    if (!legacy_subnet || IpPrefix(*legacy_subnet) == *inherited) return absl::OkStatus();
    return RecreateNode(**stored, legacy_subnet, client, loop);
  }
  SKIFF_ASSIGN_OR_RETURN(const auto host, network::HostNetwork::Read(inherited->base.is_v6()));
  if (!host.HasAddressIn(*inherited)) return absl::OkStatus();
  return RecreateNode(**stored, std::nullopt, client, loop);
}

}  // namespace skiff::worker
