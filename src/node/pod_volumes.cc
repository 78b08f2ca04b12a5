#include "node/pod_volumes.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "node/pod_token.h"
#include "node/storage_references.h"
#include "node/volumes.h"

namespace skiff::node {

void PodVolumes::Follow(const std::string& uid, const PodRecord& pod) {
  if (pod.runtime == nullptr || !pod.runtime->RunsProcesses()) return;
  const std::string& name_space = pod.object->meta().namespace_();
  for (const std::string& name : VolumeReferencesOf(pod.object->As<corev1::Pod>().spec())) {
    if (IsTokenReference(name) || IsStorageReference(name)) continue;
    const bool config = absl::StartsWith(name, "configmaps/");
    Followed& followed = followed_[absl::StrCat(name_space, "/", name)];
    followed.pods.insert(uid);
    if (followed.informer != nullptr) continue;
    client::WatchOptions options;
    options.name_space = name_space;
    options.field_selector = absl::StrCat("metadata.name=", name.substr(name.find('/') + 1));
    followed.informer = std::make_unique<client::Informer>(
        node_.client, node_.loop,
        config ? api::ResourceOf<corev1::ConfigMap>() : api::ResourceOf<corev1::Secret>(), options);
    followed.informer->AddHandler([this, key = absl::StrCat(name_space, "/", name)](
                                      const api::ObjectPtr& before, const api::ObjectPtr& now) {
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
    const bool config = absl::StartsWith(name, "configmaps/");
    node_.client->Get(
        config ? api::ResourceOf<corev1::ConfigMap>() : api::ResourceOf<corev1::Secret>(),
        pod->meta().namespace_(), name.substr(name.find('/') + 1), node_.loop, found);
  }
}

void PodVolumes::Refresh(const std::string& uid) {
  static constexpr absl::Duration kRefreshRetry = absl::Seconds(10);
  const PodRecordPtr pod = node_.Find(uid);
  pod->stale_volumes = false;
  pod->busy = true;
  FetchReferences(
      pod->object,
      VolumeReferencesOf(
          MountableSpec(pod->object->As<corev1::Pod>(), node_.workers.PlacesOf(uid, *pod))),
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
              node_.RecordEvent(*node_.Find(uid), "Warning", "FailedMount",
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

void PodVolumes::Forget(const std::string& uid) { tokens_.Forget(uid); }

void PodVolumes::Stop() {
  followed_.clear();
  tokens_.Stop();
}

}  // namespace skiff::node
