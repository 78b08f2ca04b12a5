#include "runtime/image/image_puller.h"

#include <sys/statvfs.h>

#include <optional>

#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "runtime/image/digest.h"

namespace skiff::runtime {
namespace {

// The kubelet's defaults.
constexpr double kHighDiskUsage = 0.85;
constexpr double kLowDiskUsage = 0.80;
constexpr absl::Duration kMinimumUnusedTime = absl::Minutes(2);

constexpr int64_t kMaxConfigBytes = 16 << 20;
constexpr size_t kMaxIndexDepth = 4;
constexpr absl::Duration kCancellationCheckInterval = absl::Milliseconds(50);

double FileSystemUsage(const std::string& dir) {
  struct statvfs disk {};
  if (statvfs(dir.c_str(), &disk) != 0 || disk.f_blocks == 0) return 0;
  return 1 - static_cast<double>(disk.f_bavail) / static_cast<double>(disk.f_blocks);
}

// Marks an error that came before the image's manifest was known.
constexpr char kUnresolvedPayload[] = "skiff.dev/unresolved";

absl::Status Unresolved(absl::Status error) {
  error.SetPayload(kUnresolvedPayload, absl::Cord());
  return error;
}

// Joins the endpoints' errors, after containerd's words for the last one.
absl::Status PullFailure(const ImageReference& image, const absl::Status& last,
                         const std::vector<std::string>& errors) {
  const absl::Status joined(last.code(), absl::StrJoin(errors, "; "));
  if (!last.GetPayload(kUnresolvedPayload)) return joined;
  return Annotate(joined,
                  absl::StrCat("failed to resolve reference \"", image.Key(), "\"",
                               absl::IsNotFound(last) ? ": " + image.Key() + ": not found" : ""));
}

// One attempt to pull an image from one endpoint with one credential.
class PullAttempt {
 public:
  PullAttempt(ImageStore* store, const RegistryEndpoint& endpoint,
              const RegistryCredential& credential, const ImageReference& image,
              http::Cancellation* cancellation)
      : store_(store), session_(endpoint, credential), image_(image), cancellation_(cancellation) {
    result_.names = {image.Key()};
    result_.pulled = true;
    result_.credential_keys = credential.Keys();
  }

  absl::StatusOr<Image> Run(const PullRequest& request) {
    result_.keep_replaced = request.keep_replaced;
    const std::string& asked = image_.digest.empty() ? image_.tag : image_.digest;
    const auto digest = session_.ResolveDigest(asked, cancellation_);
    if (!digest.ok()) return Unresolved(digest.status());
    std::vector<LayerToFetch> missing;
    if (digest->empty() || !TakeFromStore(*digest)) {
      const auto manifest = FindManifest(digest->empty() ? asked : *digest);
      if (!manifest.ok()) return Unresolved(manifest.status());
      SKIFF_ASSIGN_OR_RETURN(missing, ReadConfig(*manifest));
    }
    result_.digest = result_.aliases.front().substr(image_.Name().size() + 1);
    SKIFF_ASSIGN_OR_RETURN(const std::unique_ptr<Staging> staging, store_->NewStaging());
    SKIFF_RETURN_IF_ERROR(
        FetchLayers(&session_, std::move(missing), *staging, request.progress, cancellation_));
    SKIFF_ASSIGN_OR_RETURN(std::vector<Image> images, store_->Commit(*staging, {result_}));
    return std::move(images.front());
  }

 private:
  // Returns whether the store has the manifest's image, so that no manifest need be downloaded.
  bool TakeFromStore(const std::string& digest) {
    const std::string alias = absl::StrCat(image_.Name(), "@", digest);
    const auto known = store_->Find(alias);
    if (!known.ok()) return false;
    auto config = store_->ReadConfig(known->id);
    if (!config.ok()) return false;
    auto layers = ParseImageLayers(*config, known->layer_dirs.size());
    if (!layers.ok()) return false;
    result_.config = *std::move(config);
    result_.diff_ids = std::move(layers->diff_ids);
    result_.aliases.push_back(alias);
    return true;
  }

  // Descends through indexes to the manifest for this machine.
  absl::StatusOr<Manifest> FindManifest(std::string reference) {
    while (result_.aliases.size() < kMaxIndexDepth) {
      SKIFF_ASSIGN_OR_RETURN(const std::string text,
                             session_.GetManifest(reference, cancellation_));
      result_.aliases.push_back(absl::StrCat(image_.Name(), "@", DigestOf(text)));
      SKIFF_ASSIGN_OR_RETURN(Manifest manifest, ParseManifest(text));
      if (!manifest.is_index) return manifest;
      const std::vector<Descriptor> runnable = RunnableManifests(manifest);
      if (runnable.empty()) {
        std::vector<Platform> offered;
        offered.reserve(manifest.manifests.size());
        for (const Descriptor& each : manifest.manifests) offered.push_back(each.platform);
        return NoMatchingPlatform(offered);
      }
      reference = runnable.front().digest;
      if (!IsSha256Digest(reference)) {
        return absl::InvalidArgumentError("the index names a manifest by no sha256 digest");
      }
    }
    return absl::InvalidArgumentError("its image indexes nest too deeply");
  }

  // Returns the layers that the store lacks, each once.
  absl::StatusOr<std::vector<LayerToFetch>> ReadConfig(const Manifest& manifest) {
    if (!manifest.IsImage()) {
      return absl::InvalidArgumentError(
          absl::StrCat("it is no container image but an artifact with a config of type ",
                       manifest.config.media_type.substr(0, 100)));
    }
    if (manifest.config.size > kMaxConfigBytes) {
      return absl::InvalidArgumentError("its config is larger than 16 MiB");
    }
    const auto append = [this](absl::string_view bytes) {
      absl::StrAppend(&result_.config, bytes);
    };
    SKIFF_RETURN_IF_ERROR(
        Annotate(session_.GetBlob(manifest.config, append, cancellation_), "config"));
    SKIFF_ASSIGN_OR_RETURN(const ImageLayers layers,
                           ParseImageLayers(result_.config, manifest.layers.size()));
    if (!layers.platform.Rank()) return NoMatchingPlatform({layers.platform});
    result_.diff_ids = layers.diff_ids;
    std::vector<LayerToFetch> missing;
    std::set<std::string> seen;
    for (size_t i = 0; i < layers.diff_ids.size(); ++i) {
      const std::string& diff_id = layers.diff_ids[i];
      if (seen.insert(diff_id).second && !store_->HasLayer(diff_id)) {
        missing.push_back({manifest.layers[i], diff_id});
      }
    }
    return missing;
  }

  ImageStore* const store_;
  RegistrySession session_;
  const ImageReference& image_;
  http::Cancellation* const cancellation_;
  NewImage result_;
};

}  // namespace

// A pull in progress.
struct ImagePuller::Flight {
  std::string credential_keys;
  std::optional<absl::StatusOr<Image>> result;
};

bool MayUseImage(const Image& image, const std::vector<RegistryCredential>& credentials) {
  for (const RegistryCredential& credential : credentials) {
    for (const std::string& key : credential.Keys()) {
      if (image.credential_keys.contains(key)) return true;
    }
  }
  return image.credential_keys.empty();
}

absl::StatusOr<Image> ImagePuller::Pull(const PullRequest& request,
                                        http::Cancellation* cancellation) {
  SKIFF_ASSIGN_OR_RETURN(const ImageReference image, ParseReference(request.image));
  const auto own = std::make_shared<Flight>();
  for (const RegistryCredential& credential : request.credentials) {
    absl::StrAppend(&own->credential_keys, absl::StrJoin(credential.Keys(), " "), "\n");
  }
  while (true) {
    const MutexLock lock(&mutex_);
    const std::shared_ptr<Flight> other = flights_.emplace(image.Key(), own).first->second;
    if (other == own) break;
    while (!finished_.AwaitFor(&mutex_, kCancellationCheckInterval,
                               [&] { return other->result.has_value(); })) {
      if (cancellation->cancelled()) return absl::CancelledError("the pull was cancelled");
    }
    // With other credentials the registry must be asked again, but the layers are there by now.
    auto result = other->result.value_or(absl::CancelledError());
    if (other->credential_keys == own->credential_keys && !absl::IsCancelled(result.status())) {
      return result;
    }
  }
  absl::StatusOr<Image> result = PullFromAny(image, request, cancellation);
  if (MayRetryAfter(result.status())) result = PullFromAny(image, request, cancellation);
  const MutexLock lock(&mutex_);
  own->result = result;
  flights_.erase(image.Key());
  finished_.NotifyAll();
  return result;
}

bool ImagePuller::MayRetryAfter(const absl::Status& error) {
  if (!absl::IsResourceExhausted(error)) return absl::IsAborted(error);
  const auto removed = store_->Collect(clock_.Now() - kMinimumUnusedTime, [] { return false; });
  return removed.ok() && !removed->empty();
}

absl::StatusOr<Image> ImagePuller::PullFromAny(const ImageReference& image,
                                               const PullRequest& request,
                                               http::Cancellation* cancellation) {
  if (cluster_source_) {
    absl::StatusOr<Image> copied = cluster_source_(image, store_, cancellation);
    if (!absl::IsNotFound(copied.status())) return copied;
  }
  if (request.cluster_only) return store_->Find(request.image);
  if (image.registry == kClusterRegistry) {
    return absl::NotFoundError(absl::StrCat(
        image.Key(), ": not found: no server of this cluster has it; build or save it again"));
  }
  std::vector<std::string> errors;
  absl::Status last = absl::UnavailableError("");
  for (RegistryEndpoint& endpoint : EndpointsFor(config_, image)) {
    absl::StatusOr<Image> result = PullFrom(endpoint, image, request, cancellation);
    // A TLS server answers plain HTTP with status 400, or hangs up.
    if (endpoint.may_need_tls &&
        (absl::IsUnimplemented(result.status()) || http::PeerClosed(result.status()))) {
      errors.push_back(absl::StrCat(endpoint.url, ": ", result.status().message()));
      endpoint.url.insert(4, "s");
      result = PullFrom(endpoint, image, request, cancellation);
    }
    last = result.status();
    const absl::StatusCode code = last.code();
    // No other endpoint would mend these.
    if (result.ok() || code == absl::StatusCode::kCancelled || code == absl::StatusCode::kAborted ||
        code == absl::StatusCode::kResourceExhausted) {
      return result;
    }
    errors.push_back(absl::StrCat(
        endpoint.url, ": ", result.status().message(),
        code == absl::StatusCode::kUnauthenticated
            ? " (tls: failed to verify certificate: x509; name its CA in the --registries file)"
            : ""));
  }
  return PullFailure(image, last, errors);
}

absl::StatusOr<Image> ImagePuller::PullFrom(const RegistryEndpoint& endpoint,
                                            const ImageReference& image, const PullRequest& request,
                                            http::Cancellation* cancellation) {
  std::vector<RegistryCredential> credentials;
  if (endpoint.is_upstream) credentials = request.credentials;
  credentials.push_back(endpoint.settings.credential);
  absl::Status first_error;
  for (const RegistryCredential& credential : credentials) {
    auto result = PullAttempt(store_, endpoint, credential, image, cancellation).Run(request);
    // Registries hide a repository from a user without access by 404, too.
    if (!absl::IsPermissionDenied(result.status()) && !absl::IsNotFound(result.status())) {
      return result;
    }
    first_error.Update(result.status());
  }
  return first_error;
}

bool ImagePuller::DiskIsFilling() const { return FileSystemUsage(store_->dir()) > kHighDiskUsage; }

absl::StatusOr<std::vector<Image>> ImagePuller::CollectGarbage() {
  return store_->Collect(clock_.Now() - kMinimumUnusedTime,
                         [this] { return FileSystemUsage(store_->dir()) < kLowDiskUsage; });
}

}  // namespace skiff::runtime
