#include "runtime/image/registry_queries.h"

#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "runtime/image/registry_session.h"

namespace skiff::runtime {
namespace {

using SessionCall = absl::FunctionRef<absl::Status(RegistrySession&)>;

constexpr int64_t kMaxRemoteConfigBytes = 16 << 20;

absl::Status AskEndpoint(RegistryEndpoint endpoint, const RegistryCredential& credential,
                         SessionCall call) {
  while (true) {
    RegistrySession session(endpoint, credential);
    const absl::Status status = call(session);
    // A TLS server answers plain HTTP with status 400, or hangs up.
    if (!std::exchange(endpoint.may_need_tls, false) ||
        (!absl::IsUnimplemented(status) && !http::PeerClosed(status))) {
      return Annotate(status, endpoint.url);
    }
    endpoint.url.insert(4, "s");
  }
}

absl::Status AskAnyEndpoint(const RegistryQuery& query, SessionCall call) {
  absl::Status status = absl::UnavailableError("no endpoint is configured for the registry");
  for (const RegistryEndpoint& endpoint : EndpointsFor(query.config, query.image)) {
    std::vector<RegistryCredential> credentials;
    if (endpoint.is_upstream) credentials = query.credentials;
    credentials.push_back(endpoint.settings.credential);
    for (const RegistryCredential& credential : credentials) {
      status = AskEndpoint(endpoint, credential, call);
      if (status.ok() || absl::IsCancelled(status)) return status;
      if (!absl::IsPermissionDenied(status) && !absl::IsNotFound(status)) break;
    }
  }
  return status;
}

absl::StatusOr<RemoteImage> ReadRemoteImage(RegistrySession& session, const RegistryQuery& query) {
  const ImageReference& image = query.image;
  RemoteImage remote;
  SKIFF_ASSIGN_OR_RETURN(
      remote.manifest,
      session.GetManifest(image.digest.empty() ? image.tag : image.digest, query.cancellation));
  SKIFF_ASSIGN_OR_RETURN(const Manifest manifest, ParseManifest(remote.manifest));
  for (const Descriptor& entry : manifest.manifests) remote.platforms.push_back(entry.platform);
  if (manifest.is_index || !manifest.IsImage() || manifest.config.size > kMaxRemoteConfigBytes) {
    return remote;
  }
  std::string config;
  SKIFF_RETURN_IF_ERROR(session.GetBlob(
      manifest.config, [&](absl::string_view bytes) { absl::StrAppend(&config, bytes); },
      query.cancellation));
  SKIFF_ASSIGN_OR_RETURN(const ImageLayers layers,
                         ParseImageLayers(config, manifest.layers.size()));
  remote.platforms.push_back(layers.platform);
  return remote;
}

}  // namespace

absl::Status CheckRegistryLogin(const RegistryConfig& config, const std::string& registry,
                                const RegistryCredential& credential,
                                http::Cancellation* cancellation) {
  return AskEndpoint(PushEndpointFor(config, {.registry = registry}), credential,
                     [&](RegistrySession& session) { return session.CheckLogin(cancellation); });
}

absl::StatusOr<std::vector<std::string>> ListRemoteTags(const RegistryQuery& query) {
  absl::StatusOr<std::vector<std::string>> tags;
  SKIFF_RETURN_IF_ERROR(AskAnyEndpoint(query, [&](RegistrySession& session) {
    tags = session.ListTags(query.cancellation);
    return tags.status();
  }));
  return tags;
}

absl::StatusOr<RemoteImage> DescribeRemoteImage(const RegistryQuery& query) {
  absl::StatusOr<RemoteImage> remote;
  SKIFF_RETURN_IF_ERROR(AskAnyEndpoint(query, [&](RegistrySession& session) {
    remote = ReadRemoteImage(session, query);
    return remote.status();
  }));
  return remote;
}

}  // namespace skiff::runtime
