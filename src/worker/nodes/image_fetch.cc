#include "worker/nodes/image_fetch.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <set>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/json_value.h"
#include "base/status.h"
#include "client/remote/server_pool.h"
#include "client/remote/wire_format.h"
#include "client/remote/worker_protocol.h"
#include "runtime/image/digest.h"
#include "runtime/image/layer_transfer.h"
#include "runtime/image/manifest.h"

namespace skiff::worker {
namespace {

constexpr absl::Duration kImageLookupTimeout = absl::Seconds(5);
constexpr absl::Duration kLayerStallTimeout = absl::Seconds(30);

class ImageDownload {
 public:
  ImageDownload(const std::string& address, const http::ClientTls& tls,
                http::Cancellation* cancellation)
      : address_(address), tls_(tls), cancellation_(cancellation) {}

  absl::StatusOr<std::string> Describe(const std::string& reference) {
    http::ClientRequest request = RequestFor(reference, "");
    request.timeout = kImageLookupTimeout;
    SKIFF_ASSIGN_OR_RETURN(http::ClientResponse response, http_.Do(request, {}, cancellation_));
    SKIFF_RETURN_IF_ERROR(client::StatusOfResponse(response));
    return std::move(response.body);
  }

  absl::StatusOr<runtime::Image> Copy(const std::string& name, const std::string& description,
                                      runtime::ImageStore* store) {
    SKIFF_ASSIGN_OR_RETURN(const api::JsonValue json, api::JsonValue::Parse(description));
    runtime::NewImage image;
    image.config = json.TextOf("config");
    image.names = {name};
    image.pulled = true;
    image.digest =
        ParseReference(json.TextOf("repositoryDigest")).value_or(ImageReference()).digest;
    // Layers are requested by image ID, because the name can move during the download.
    const std::string& id = json.TextOf("id");
    size_t count = 0;
    if (runtime::DigestOf(image.config) != id || !absl::SimpleAtoi(json.TextOf("layers"), &count)) {
      return absl::DataLossError("the description of the image is damaged");
    }
    SKIFF_ASSIGN_OR_RETURN(const runtime::ImageLayers layers,
                           runtime::ParseImageLayers(image.config, count));
    if (!layers.platform.Rank()) return runtime::NoMatchingPlatform({layers.platform});
    image.diff_ids = layers.diff_ids;
    SKIFF_ASSIGN_OR_RETURN(const std::unique_ptr<runtime::Staging> staging, store->NewStaging());
    std::set<std::string> seen;
    for (size_t i = 0; i < count; ++i) {
      if (!seen.insert(image.diff_ids[i]).second || store->HasLayer(image.diff_ids[i])) continue;
      SKIFF_RETURN_IF_ERROR(
          CopyLayer(RequestFor(id, absl::StrCat(i)), image.diff_ids[i], *staging));
    }
    SKIFF_ASSIGN_OR_RETURN(std::vector<runtime::Image> images, store->Commit(*staging, {image}));
    return std::move(images.front());
  }

 private:
  http::ClientRequest RequestFor(const std::string& reference, const std::string& layer) const {
    std::string target = client::kImageRoute;
    client::AddQuery("reference", reference, &target);
    client::AddQuery("layer", layer, &target);
    return client::RequestToServer(address_, target, tls_);
  }

  absl::Status CopyLayer(http::ClientRequest request, const std::string& diff_id,
                         const runtime::Staging& staging) {
    const std::string path = staging.path() + "/download";
    const UniqueFd file(open(path.c_str(), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
    if (!file.valid() || unlink(path.c_str()) != 0) return ErrnoStatus(errno, path);
    absl::Status written;
    http::BodyStream stream;
    stream.on_data = [&](absl::string_view data) {
      const ssize_t count = write(file.get(), data.data(), data.size());
      if (count != static_cast<ssize_t>(data.size())) {
        written = ErrnoStatus(count < 0 ? errno : ENOSPC, path);
      }
      return written.ok();
    };
    request.stall_timeout = kLayerStallTimeout;
    SKIFF_ASSIGN_OR_RETURN(const http::ClientResponse response,
                           http_.Do(std::move(request), std::move(stream), cancellation_));
    SKIFF_RETURN_IF_ERROR(written);
    SKIFF_RETURN_IF_ERROR(client::StatusOfResponse(response));
    return runtime::StagePackedLayer(file.get(), diff_id, staging);
  }

  const std::string& address_;
  const http::ClientTls& tls_;
  http::Cancellation* const cancellation_;
  http::Client http_;
};

}  // namespace

absl::StatusOr<runtime::Image> FetchImageFromServers(const ImageServers& servers,
                                                     const ImageReference& image,
                                                     runtime::ImageStore* store,
                                                     http::Cancellation* cancellation) {
  absl::Status failure = absl::NotFoundError(
      absl::StrCat("image \"", image.Key(), "\" is not present on this node or on a server"));
  for (const std::string& address : servers.addresses) {
    ImageDownload download(address, servers.tls, cancellation);
    const auto description = download.Describe(image.Key());
    if (absl::IsCancelled(description.status())) return description.status();
    if (absl::IsNotFound(description.status())) continue;
    // Another image may still come from its registry. This one may be on the server that is silent.
    if (!description.ok() && image.registry != runtime::kClusterRegistry) continue;
    absl::StatusOr<runtime::Image> copied =
        description.ok() ? download.Copy(image.Key(), *description, store)
                         : absl::StatusOr<runtime::Image>(description.status());
    if (copied.ok() || absl::IsCancelled(copied.status())) return copied;
    failure = absl::UnavailableError(absl::StrCat("cannot copy the image from the server at ",
                                                  address, ": ", copied.status().message()));
  }
  return failure;
}

}  // namespace skiff::worker
