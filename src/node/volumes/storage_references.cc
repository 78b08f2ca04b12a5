#include "node/volumes/storage_references.h"

#include <algorithm>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/storage.h"

namespace skiff::node {
namespace {

constexpr char kStoragePrefix[] = "storage/";

// Gets one object after another, because each object names the next.
class StorageFetch : public std::enable_shared_from_this<StorageFetch> {
 public:
  StorageFetch(StorageRequest request, std::function<void(absl::StatusOr<References>)> done)
      : request_(std::move(request)), done_(std::move(done)) {}

  void Start() {
    for (const corev1::Volume& volume : pod().spec().volumes()) {
      if (StorageReference(volume) != request_.reference) continue;
      if (volume.volume_source().has_csi()) break;
      if (volume.volume_source().has_nfs()) return GetServer(volume.volume_source().nfs());
      return Get<corev1::PersistentVolumeClaim>("claim", pod().metadata().namespace_(),
                                                api::ClaimNameOf(pod(), volume),
                                                &StorageFetch::OnClaim);
    }
    done_(found_);
  }

 private:
  const corev1::Pod& pod() const { return request_.pod->As<corev1::Pod>(); }

  // Ends the fetch if the object does not exist or `next` is null.
  template <typename T>
  void Get(const char* role, const std::string& name_space, const std::string& name,
           void (StorageFetch::*next)(const T&) = nullptr) {
    request_.client->Get(
        api::ResourceOf<T>(), name_space, name, request_.loop,
        [self = shared_from_this(), role, next](const absl::StatusOr<api::ObjectPtr>& object) {
          if (!*self->request_.alive) return;
          if (absl::IsNotFound(object.status())) return self->done_(self->found_);
          if (!object.ok()) return self->done_(object.status());
          self->found_[absl::StrCat(self->request_.reference, "/", role)] = *object;
          if (next == nullptr) return self->done_(self->found_);
          ((*self).*next)((*object)->template As<T>());
        });
  }

  void OnClaim(const corev1::PersistentVolumeClaim& claim) {
    if (claim.status().phase() != "Bound" || claim.spec().volume_name().empty()) {
      return done_(found_);
    }
    Get<corev1::PersistentVolume>("volume", "", claim.spec().volume_name(),
                                  &StorageFetch::OnVolume);
  }

  void OnVolume(const corev1::PersistentVolume& volume) {
    nfs_ = volume.spec().persistent_volume_source().nfs();
    if (!volume.spec().has_node_affinity()) return GetServer(nfs_);
    Get<corev1::Node>("node", "", pod().spec().node_name(), &StorageFetch::OnNode);
  }

  void OnNode(const corev1::Node&) { GetServer(nfs_); }

  // The node's resolver does not know cluster names: SERVICE[.NAMESPACE[.svc[.DOMAIN]]].
  void GetServer(const corev1::NFSVolumeSource& nfs) {
    absl::string_view name = absl::StripSuffix(nfs.server(), ".");
    if (!absl::ConsumeSuffix(&name, ".svc." + request_.cluster_domain)) {
      absl::ConsumeSuffix(&name, ".svc");
    }
    const std::vector<std::string> labels = absl::StrSplit(name, '.');
    if (name.empty() || labels.size() > 2 || absl::StrContains(name, ":")) return done_(found_);
    Get<corev1::Service>("service", labels.size() == 2 ? labels[1] : pod().metadata().namespace_(),
                         labels[0], &StorageFetch::OnService);
  }

  void OnService(const corev1::Service& service) {
    if (service.spec().cluster_ip() != "None") return done_(found_);
    Get<corev1::Endpoints>("endpoints", service.metadata().namespace_(), service.metadata().name());
  }

  const StorageRequest request_;
  const std::function<void(absl::StatusOr<References>)> done_;
  References found_;
  corev1::NFSVolumeSource nfs_;  // Of the PersistentVolume; empty for other sources.
};

}  // namespace

bool IsStorageVolume(const corev1::Volume& volume) {
  const corev1::VolumeSource& source = volume.volume_source();
  return source.has_persistent_volume_claim() || source.has_ephemeral() || source.has_nfs() ||
         source.has_csi();
}

bool HasStorageVolumes(const corev1::PodSpec& spec) {
  return std::any_of(spec.volumes().begin(), spec.volumes().end(), IsStorageVolume);
}

std::string StorageReference(const corev1::Volume& volume) {
  return kStoragePrefix + volume.name();
}

bool IsStorageReference(const std::string& reference) {
  return absl::StartsWith(reference, kStoragePrefix);
}

StorageObjects StorageObjectsOf(const References& references, const corev1::Volume& volume) {
  const auto find = [&](const char* role) {
    const auto found = references.find(absl::StrCat(StorageReference(volume), "/", role));
    return found == references.end() ? nullptr : found->second;
  };
  return {find("claim"), find("volume"), find("node"), find("service"), find("endpoints")};
}

void FetchStorage(StorageRequest request, std::function<void(absl::StatusOr<References>)> done) {
  std::make_shared<StorageFetch>(std::move(request), std::move(done))->Start();
}

}  // namespace skiff::node
