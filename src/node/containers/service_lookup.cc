#include "node/containers/service_lookup.h"

#include <utility>
#include <vector>

#include "api/system_objects.h"
#include "node/containers/pod_env.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kOldestPrefetch = absl::Milliseconds(100);

}  // namespace

void ServiceLookup::Prefetch(const std::string& uid) {
  const auto ahead = std::make_shared<Prefetched>();
  ahead->began = node_.loop->clock().Monotonic();
  ahead_[uid] = ahead;
  Request(uid, [ahead](absl::StatusOr<Variables> result) {
    if (ahead->waiter) return ahead->waiter(std::move(result));
    ahead->result = std::move(result);
  });
}

void ServiceLookup::Fetch(const std::string& uid, Done done) {
  const auto entry = ahead_.extract(uid);
  if (entry.empty() || node_.loop->clock().Monotonic() - entry.mapped()->began > kOldestPrefetch) {
    return Request(uid, std::move(done));
  }
  Prefetched& ahead = *entry.mapped();
  if (!ahead.result.has_value()) {
    ahead.waiter = std::move(done);
  } else if (ahead.result->ok()) {
    done(*std::move(ahead.result));
  } else {
    Request(uid, std::move(done));
  }
}

void ServiceLookup::Request(const std::string& uid, Done done) {
  const PodRecordPtr pod = node_.Find(uid);
  if (pod == nullptr || pod->object == nullptr || !pod->runtime->RunsProcesses()) {
    return done(Variables());
  }
  const bool has_resolv_conf = !node_.workers.PlacesOf(uid, *pod).files_dir.empty();
  RequestVariables(pod->object->As<corev1::Pod>(), [this, has_resolv_conf, done = std::move(done)](
                                                       const absl::StatusOr<Variables>& variables) {
    if (!variables.ok() || !has_resolv_conf) return done(variables);
    RequestDnsAddress(
        [done, variables](const absl::Status& status) { done(status.ok() ? variables : status); });
  });
}

// The Services of the pod's namespace count only if the pod wants them.
void ServiceLookup::RequestVariables(const corev1::Pod& pod, Done done) {
  const bool links = !pod.spec().has_enable_service_links() || pod.spec().enable_service_links();
  node_.client->Get(api::ResourceOf<corev1::Service>(), "default", "kubernetes", node_.loop,
                    [this, alive = node_.alive, links, name_space = pod.metadata().namespace_(),
                     done = std::move(done)](const absl::StatusOr<api::ObjectPtr>& master) mutable {
                      if (!*alive) return;
                      if (!master.ok() && !absl::IsNotFound(master.status()))
                        return done(master.status());
                      std::vector<api::ObjectPtr> found;
                      if (master.ok()) found.push_back(*master);
                      if (!links) return done(ServiceVariables(found, name_space, links));
                      client::ListOptions options;
                      options.name_space = name_space;
                      node_.client->List(
                          api::ResourceOf<corev1::Service>(), options, node_.loop,
                          [alive, name_space, found = std::move(found), done = std::move(done)](
                              const absl::StatusOr<client::ListResult>& list) mutable {
                            if (!*alive) return;
                            if (!list.ok()) return done(list.status());
                            found.insert(found.end(), list->items.begin(), list->items.end());
                            done(ServiceVariables(found, name_space, /*links=*/true));
                          });
                    });
}

void ServiceLookup::RequestDnsAddress(std::function<void(const absl::Status&)> done) {
  node_.client->Get(api::ResourceOf<corev1::Service>(), api::kDnsServiceNamespace,
                    api::kDnsServiceName, node_.loop,
                    [this, alive = node_.alive,
                     done = std::move(done)](const absl::StatusOr<api::ObjectPtr>& service) {
                      if (!*alive) return;
                      // A deleted Service comes back at its last address.
                      if (absl::IsNotFound(service.status())) return done(absl::OkStatus());
                      if (!service.ok()) return done(service.status());
                      const std::string& ip = (*service)->As<corev1::Service>().spec().cluster_ip();
                      if (!ip.empty() && ip != "None") dns_ip_ = ip;
                      done(absl::OkStatus());
                    });
}

}  // namespace skiff::node
