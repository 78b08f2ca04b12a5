#include "node/volumes/pod_volumes.h"

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "k8s.io/api/certificates/v1/generated.pb.h"
#include "node/volumes/pod_certificates.h"
#include "node/volumes/pod_token.h"
#include "node/volumes/storage_references.h"
#include "node/volumes/volumes.h"

namespace skiff::node {
namespace {

const api::ResourceInfo& ResourceOfReference(const std::string& name) {
  if (name == kTrustBundlesReference) return api::ResourceOf<certificatesv1::ClusterTrustBundle>();
  return absl::StartsWith(name, "configmaps/") ? api::ResourceOf<corev1::ConfigMap>()
                                               : api::ResourceOf<corev1::Secret>();
}

bool IsCertificateReference(const std::string& name) {
  return name == kTrustBundlesReference || IsPodCertificateReference(name);
}

}  // namespace

void PodVolumes::Follow(const std::string& uid, const PodRecord& pod) {
  if (pod.runtime == nullptr || !pod.runtime->RunsProcesses()) return;
  for (const std::string& name : VolumeReferencesOf(pod.object->As<corev1::Pod>().spec())) {
    if (IsTokenReference(name) || IsStorageReference(name) || IsPodCertificateReference(name)) {
      continue;
    }
    client::WatchOptions options;
    if (name != kTrustBundlesReference) {
      options.name_space = pod.object->meta().namespace_();
      options.field_selector = absl::StrCat("metadata.name=", name.substr(name.find('/') + 1));
    }
    const std::string key = absl::StrCat(options.name_space, "/", name);
    Followed& followed = followed_[key];
    followed.pods.insert(uid);
    if (followed.informer != nullptr) continue;
    followed.informer = std::make_unique<client::Informer>(node_.client, node_.loop,
                                                           ResourceOfReference(name), options);
    followed.informer->AddHandler(
        [this, key](const api::ObjectPtr& before, const api::ObjectPtr& now) {
          const auto it = followed_.find(key);
          if (it == followed_.end() || !it->second.informer->synced()) return;
          // The first sync can come after a volume was made, if the watch had to wait for a quorum.
          const bool synced_now = before == nullptr && now == nullptr;
          const std::set<std::string> pods = it->second.pods;
          for (const std::string& each : pods) {
            const PodRecordPtr pod = node_.Find(each);
            if (pod == nullptr || (synced_now && !pod->state.has_value())) continue;
            pod->stale_volumes = true;
            node_.workers.Sync(each);
          }
        });
    followed.informer->Start();
  }
}

void PodVolumes::Unfollow(const std::string& uid) {
  if (certificates_ != nullptr) certificates_->Forget(uid);
  for (auto it = followed_.begin(); it != followed_.end();) {
    it->second.pods.erase(uid);
    it = it->second.pods.empty() ? followed_.erase(it) : std::next(it);
  }
}

void PodVolumes::FetchReferences(const api::ObjectPtr& pod, std::vector<std::string> names,
                                 std::function<void(absl::StatusOr<References>)> done) {
  if (names.empty()) return done(References());
  struct Gather {
    References found;
    absl::Status status;
    size_t left;
    std::function<void(absl::StatusOr<References>)> done;
  };
  auto gather = std::make_shared<Gather>();
  gather->left = names.size();
  gather->done = std::move(done);
  for (const std::string& name : names) {
    const auto found = [gather, name](absl::StatusOr<api::ObjectPtr> object) {
      gather->found[name] = object.ok() ? *object : nullptr;
      if (!absl::IsNotFound(object.status())) gather->status.Update(object.status());
      if (--gather->left > 0) return;
      if (!gather->status.ok()) return gather->done(gather->status);
      gather->done(std::move(gather->found));
    };
    if (IsTokenReference(name)) {
      tokens_.Fetch(pod, name, found);
      continue;
    }
    if (IsStorageReference(name)) {
      FetchStorage({node_.client, node_.loop, node_.alive, pod, name, node_.options.cluster_domain},
                   [gather, found](absl::StatusOr<References> objects) {
                     if (!objects.ok()) return found(objects.status());
                     gather->found.merge(*objects);
                     found(api::ObjectPtr());
                   });
      continue;
    }
    if (IsPodCertificateReference(name)) {
      const PodRecordPtr known = node_.Find(pod->meta().uid());
      if (!node_.running || known == nullptr || !known->runtime->RunsProcesses()) {
        found(api::ObjectPtr());
        continue;
      }
      if (certificates_ == nullptr) certificates_ = std::make_shared<PodCertificates>(node_, pool_);
      found(WrapCredential(certificates_->Get(pod, name)));
      continue;
    }
    if (name == kTrustBundlesReference) {
      node_.client->List(ResourceOfReference(name), {}, node_.loop,
                         [gather, found](const absl::StatusOr<client::ListResult>& bundles) {
                           if (!bundles.ok()) return found(bundles.status());
                           for (const api::ObjectPtr& bundle : bundles->items) {
                             gather->found[kTrustBundlesReference + bundle->meta().name()] = bundle;
                           }
                           found(api::ObjectPtr());
                         });
      continue;
    }
    node_.client->Get(ResourceOfReference(name), pod->meta().namespace_(),
                      name.substr(name.find('/') + 1), node_.loop, found);
  }
}

void PodVolumes::Refresh(const std::string& uid) {
  static constexpr absl::Duration kRefreshRetry = absl::Seconds(10);
  const PodRecordPtr pod = node_.Find(uid);
  pod->stale_volumes = false;
  pod->busy = true;
  const std::vector<std::string> names = VolumeReferencesOf(
      MountableSpec(pod->object->As<corev1::Pod>(), node_.workers.PlacesOf(uid, *pod)));
  // A container that waits for a certificate starts as soon as there is one, without a back-off.
  if (absl::c_any_of(names, IsCertificateReference)) {
    for (auto& [container, failure] : pod->memory.failures) {
      if (failure.reason.empty()) failure.at = absl::InfinitePast();
    }
  }
  FetchReferences(pod->object, names,
                  [this, alive = node_.alive, uid](const absl::StatusOr<References>& references) {
                    const PodRecordPtr now = *alive ? node_.Find(uid) : nullptr;
                    if (now == nullptr || !node_.running) return;
                    if (!references.ok()) {
                      now->stale_volumes = true;
                      return node_.workers.Postpone(uid, references.status());
                    }
                    if (now->object == nullptr) {
                      now->busy = false;
                      return node_.workers.Sync(uid);
                    }
                    node_.workers.RunAction(
                        uid,
                        [object = now->object, places = node_.workers.PlacesOf(uid, *now),
                         references = *references] {
                          return UpdateVolumes(object->As<corev1::Pod>(), places, references);
                        },
                        [this, uid](const absl::Status& status) {
                          if (status.ok()) return;
                          node_.RecordEvent(
                              *node_.Find(uid), "Warning", "FailedMount",
                              absl::StrCat("volumes stay as they were: ", status.message()));
                          if (!awaiting_retry_.insert(uid).second) return;
                          node_.loop->PostAfter(kRefreshRetry, [this, alive = node_.alive, uid] {
                            if (!*alive) return;
                            awaiting_retry_.erase(uid);
                            const PodRecordPtr again = node_.Find(uid);
                            if (again == nullptr) return;
                            again->stale_volumes = true;
                            node_.workers.Sync(uid);
                          });
                        });
                  });
}

void PodVolumes::Forget(const std::string& uid) {
  tokens_.Forget(uid);
  if (certificates_ != nullptr) certificates_->Forget(uid);
}

void PodVolumes::Stop() {
  followed_.clear();
  tokens_.Stop();
  certificates_.reset();
}

}  // namespace skiff::node
