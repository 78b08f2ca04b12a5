// Node's volumes while pods run: ConfigMaps, Secrets and fields of the pod are followed, and what
// containers see of them is brought up to date.
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "node/node.h"
#include "node/pod_token.h"
#include "node/storage_references.h"
#include "node/volumes.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kTokenRetry = absl::Seconds(10);

}  // namespace

// Begins to watch what the pod's volumes hold. One watch an object, however many pods have it.
void Node::FollowVolumes(const std::string& uid, const Pod& pod) {
  if (pod.runtime == nullptr || pod.runtime->name() == "fake") return;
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
        client_, loop_,
        config ? api::ResourceOf<corev1::ConfigMap>() : api::ResourceOf<corev1::Secret>(), options);
    followed.informer->AddHandler([this, key = absl::StrCat(name_space, "/", name)](
                                      const api::ObjectPtr& before, const api::ObjectPtr& now) {
      const auto it = followed_.find(key);
      if (it == followed_.end() || !it->second.informer->synced()) return;
      // The first sync can come after a volume was made, if the watch had to wait for a quorum.
      const bool synced_now = before == nullptr && now == nullptr;
      const std::set<std::string> pods = it->second.pods;
      for (const std::string& each : pods) {
        const PodPtr pod = Find(each);
        if (pod == nullptr || (synced_now && !pod->state.has_value())) continue;
        pod->stale_volumes = true;
        Sync(each);
      }
    });
    followed.informer->Start();
  }
}

// Not from a watch's own call: it may end with this.
void Node::UnfollowVolumes(const std::string& uid) {
  for (auto it = followed_.begin(); it != followed_.end();) {
    it->second.pods.erase(uid);
    it = it->second.pods.empty() ? followed_.erase(it) : std::next(it);
  }
}

// What the pod has is good until it is to be renewed; then its volumes are brought up to date, and
// ask again.
void Node::FetchToken(const api::ObjectPtr& pod, const std::string& name,
                      client::Callback<api::ObjectPtr> done) {
  const std::string& uid = pod->meta().uid();
  const PodPtr known = Find(uid);
  if (known == nullptr || known->runtime == nullptr || known->runtime->name() == "fake") {
    return std::move(done)(api::ObjectPtr());
  }
  const api::ObjectPtr before = known->tokens[name].response;
  if (before != nullptr && loop_->clock().Now() < TokenRenewal(*before)) {
    return std::move(done)(before);
  }
  std::vector<client::Write> writes;
  writes.push_back(RequestForToken(*pod, name));
  client_->Commit(
      std::move(writes), loop_,
      [this, alive = alive_, uid, name, before,
       done = std::move(done)](absl::StatusOr<client::WriteResult> result) mutable {
        if (!*alive) return;
        const PodPtr now = Find(uid);
        if (!result.ok())
          logger_.Warning("no token for pod %s: %s", uid, result.status().message());
        // One that lasts longer than it is used serves for a while yet.
        const api::ObjectPtr token = result.ok() ? result->objects[0] : before;
        // After a restart without a server, the token in the volume still needs renewal.
        if (now != nullptr && (token != nullptr || absl::IsUnavailable(result.status()))) {
          Pod::Token& kept = now->tokens[name];
          kept.response = token;
          if (kept.renewal != 0) loop_->Cancel(kept.renewal);
          const absl::Duration used =
              token == nullptr ? kTokenRetry : TokenRenewal(*token) - loop_->clock().Now();
          kept.renewal = loop_->PostAfter(std::max(used, kTokenRetry), [this, alive, uid] {
            const PodPtr later = *alive ? Find(uid) : nullptr;
            if (later == nullptr || later->object == nullptr) return;
            later->stale_volumes = true;
            Sync(uid);
          });
        }
        std::move(done)(token);
      });
}

void Node::RefreshVolumes(const std::string& uid) {
  const PodPtr pod = Find(uid);
  pod->stale_volumes = false;
  pod->busy = true;
  FetchReferences(
      pod->object,
      VolumeReferencesOf(MountableSpec(pod->object->As<corev1::Pod>(), PlacesOf(uid, *pod))),
      [this, alive = alive_, uid](const absl::StatusOr<References>& references) {
        const PodPtr now = *alive ? Find(uid) : nullptr;
        if (now == nullptr || !running_) return;
        if (!references.ok()) {
          now->stale_volumes = true;
          return Postpone(uid, references.status());
        }
        if (now->object == nullptr) {
          now->busy = false;
          return Sync(uid);
        }
        RunAction(
            uid,
            [object = now->object, places = PlacesOf(uid, *now), references = *references] {
              return UpdateVolumes(object->As<corev1::Pod>(), places, references);
            },
            [this, uid](const absl::Status& status) {
              if (status.ok()) return;
              Say(*Find(uid), "Warning", "FailedMount",
                  absl::StrCat("volumes stay as they were: ", status.message()));
            });
      });
}

}  // namespace skiff::node
