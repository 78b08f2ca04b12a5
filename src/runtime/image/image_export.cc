#include "runtime/image/image_export.h"

#include <archive.h>
#include <archive_entry.h>
#include <sys/mman.h>

#include <cerrno>
#include <map>
#include <set>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "base/status.h"
#include "runtime/image/digest.h"
#include "runtime/image/gzip_writer.h"
#include "runtime/image/layer_fetch.h"
#include "runtime/image/manifest.h"
#include "runtime/image/registry_session.h"
#include "runtime/image/staging.h"
#include "runtime/image/tree_packer.h"

namespace skiff::runtime {
namespace {

constexpr char kOciManifestType[] = "application/vnd.oci.image.manifest.v1+json";
constexpr char kOciConfigType[] = "application/vnd.oci.image.config.v1+json";
constexpr char kOciLayerType[] = "application/vnd.oci.image.layer.v1.tar";

// Stores a blob wherever the image goes.
using BlobSink = absl::FunctionRef<absl::Status(const std::string& digest, absl::string_view)>;

// `more` is JSON members, each with a comma before it.
std::string DescriptorJson(absl::string_view type, const std::string& digest, size_t size,
                           absl::string_view more = "") {
  return absl::StrCat(R"({"mediaType":")", type, R"(","digest":")", digest, R"(","size":)", size,
                      more, "}");
}

struct ExportedImage {
  std::string manifest;
  std::string config_digest;
  std::vector<std::string> layer_digests;
};

// Hands the layers and the config of images to a sink. One layer at a time is on disk.
class BlobExporter {
 public:
  BlobExporter(ImageStore* store, bool compress, BlobSink sink, http::Cancellation* cancellation)
      : store_(store), compress_(compress), sink_(sink), cancellation_(cancellation) {}

  absl::StatusOr<ExportedImage> Export(const Image& image) {
    SKIFF_ASSIGN_OR_RETURN(const std::string stored, store_->ReadConfig(image.id));
    SKIFF_ASSIGN_OR_RETURN(const ImageLayers layers,
                           ParseImageLayers(stored, image.layer_dirs.size()));
    ExportedImage out;
    std::map<std::string, std::string> new_diff_ids;
    std::vector<std::string> descriptors;
    for (size_t i = 0; i < image.layer_dirs.size(); ++i) {
      const std::string& dir = image.layer_dirs[i];
      if (!packed_.contains(dir)) {
        SKIFF_ASSIGN_OR_RETURN(Layer layer, ExportLayer(dir));
        packed_[dir] = std::move(layer);
      }
      const Layer& layer = packed_[dir];
      new_diff_ids[layers.diff_ids[i]] = layer.diff_id;
      out.layer_digests.push_back(layer.digest);
      descriptors.push_back(DescriptorJson(absl::StrCat(kOciLayerType, compress_ ? "+gzip" : ""),
                                           layer.digest, layer.size));
    }
    const std::string config = absl::StrReplaceAll(stored, new_diff_ids);
    out.config_digest = DigestOf(config);
    SKIFF_RETURN_IF_ERROR(sink_(out.config_digest, config));
    out.manifest =
        absl::StrCat(R"({"schemaVersion":2,"mediaType":")", kOciManifestType, R"(","config":)",
                     DescriptorJson(kOciConfigType, out.config_digest, config.size()),
                     R"(,"layers":[)", absl::StrJoin(descriptors, ","), "]}");
    return out;
  }

 private:
  struct Layer {
    std::string diff_id;
    std::string digest;
    size_t size = 0;
  };

  absl::StatusOr<Layer> ExportLayer(const std::string& dir) {
    SKIFF_ASSIGN_OR_RETURN(const std::unique_ptr<Staging> staging, store_->NewStaging());
    SKIFF_ASSIGN_OR_RETURN(const UniqueFd file, staging->NewScratchFile());
    TreePacker packer(dir);
    GzipWriter gzip;
    Sha256 plain;
    Sha256 compressed;
    Layer layer;
    for (bool ended = false; !ended;) {
      if (cancellation_->cancelled()) return absl::CancelledError("it was cancelled");
      SKIFF_RETURN_IF_ERROR(CheckDiskReserve(staging->path()));
      SKIFF_ASSIGN_OR_RETURN(std::string piece, packer.Next());
      ended = piece.empty();
      plain.Update(piece);
      if (compress_) compressed.Update(piece = gzip.Compress(piece));
      layer.size += piece.size();
      SKIFF_RETURN_IF_ERROR(WriteAllTo(file.get(), piece));
    }
    layer.diff_id = plain.Finish();
    layer.digest = compress_ ? compressed.Finish() : layer.diff_id;
    void* const mapped = mmap(nullptr, layer.size, PROT_READ, MAP_SHARED, file.get(), 0);
    if (mapped == MAP_FAILED) return ErrnoStatus(errno, "map the packed layer");
    const absl::Cleanup unmap = [mapped, size = layer.size] { munmap(mapped, size); };
    SKIFF_RETURN_IF_ERROR(sink_(layer.digest, {static_cast<const char*>(mapped), layer.size}));
    return layer;
  }

  ImageStore* const store_;
  const bool compress_;
  const BlobSink sink_;
  http::Cancellation* const cancellation_;
  std::map<std::string, Layer> packed_;  // By directory.
};

class ArchiveWriter {
 public:
  explicit ArchiveWriter(int fd) {
    archive_write_set_format_pax_restricted(writer_.get());
    archive_write_open_fd(writer_.get(), fd);
  }
  // An archive that was not closed gets no end marker.
  ~ArchiveWriter() { archive_write_fail(writer_.get()); }

  // Does nothing if the archive has that name already.
  absl::Status Add(const std::string& name, absl::string_view content) {
    if (!names_.insert(name).second) return absl::OkStatus();
    const std::unique_ptr<archive_entry, void (*)(archive_entry*)> entry(archive_entry_new(),
                                                                         archive_entry_free);
    archive_entry_set_pathname(entry.get(), name.c_str());
    archive_entry_set_mode(entry.get(), AE_IFREG | 0644);
    archive_entry_set_size(entry.get(), static_cast<la_int64_t>(content.size()));
    if (archive_write_header(writer_.get(), entry.get()) != ARCHIVE_OK) return Failure();
    while (!content.empty()) {
      const la_ssize_t count = archive_write_data(writer_.get(), content.data(), content.size());
      if (count <= 0) return Failure();
      content.remove_prefix(static_cast<size_t>(count));
    }
    return absl::OkStatus();
  }

  absl::Status Close() {
    return archive_write_close(writer_.get()) == ARCHIVE_OK ? absl::OkStatus() : Failure();
  }

 private:
  absl::Status Failure() const {
    const int number = archive_errno(writer_.get());
    return ErrnoStatus(number > 0 ? number : EIO, "write the archive");
  }

  const std::unique_ptr<archive, int (*)(archive*)> writer_{archive_write_new(),
                                                            archive_write_free};
  std::set<std::string> names_;
};

std::string BlobEntryName(const std::string& digest) { return "blobs/sha256/" + DigestHex(digest); }

// Returns "" for an image that was named by its ID or by a digest, which does not survive.
std::string SavedNameOf(const std::string& reference, const Image& image) {
  const auto parsed = ParseReference(reference);
  if (!parsed.ok() || !parsed->digest.empty()) return "";
  const auto& names = image.references;
  return std::find(names.begin(), names.end(), parsed->Key()) == names.end() ? "" : parsed->Key();
}

absl::StatusOr<std::string> PushWith(RegistrySession* session, ImageStore* store,
                                     const Image& image, const PushRequest& request,
                                     http::Cancellation* cancellation) {
  const auto upload = [&](const std::string& digest, absl::string_view content) -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(const bool sent, session->PutBlob(digest, content, cancellation));
    request.progress(absl::StrFormat("blob %s: %.1f MiB, %s", digest.substr(7, 12),
                                     static_cast<double>(content.size()) / (1 << 20),
                                     sent ? "uploaded" : "already there"));
    return absl::OkStatus();
  };
  // A wrong address or scheme shows before the first layer is packed.
  const std::string& tag = request.destination.tag;
  SKIFF_RETURN_IF_ERROR(session->ResolveDigest(tag, cancellation).status());
  SKIFF_ASSIGN_OR_RETURN(
      const ExportedImage exported,
      BlobExporter(store, /*compress=*/true, upload, cancellation).Export(image));
  SKIFF_RETURN_IF_ERROR(
      session->PutManifest(tag, kOciManifestType, exported.manifest, cancellation));
  if (request.manifest_bytes != nullptr) *request.manifest_bytes = exported.manifest.size();
  return DigestOf(exported.manifest);
}

}  // namespace

absl::Status SaveImages(ImageStore* store, const std::vector<std::string>& references, int fd,
                        http::Cancellation* cancellation) {
  std::vector<Image> images;
  for (const std::string& reference : references) {
    SKIFF_ASSIGN_OR_RETURN(images.emplace_back(), store->Find(reference));
  }
  ArchiveWriter archive(fd);
  const auto add = [&](const std::string& digest, absl::string_view content) {
    return archive.Add(BlobEntryName(digest), content);
  };
  BlobExporter exporter(store, /*compress=*/false, add, cancellation);
  std::vector<std::string> oci_entries;
  std::vector<std::string> docker_entries;
  for (size_t i = 0; i < images.size(); ++i) {
    SKIFF_ASSIGN_OR_RETURN(const ExportedImage exported, exporter.Export(images[i]));
    const std::string digest = DigestOf(exported.manifest);
    SKIFF_RETURN_IF_ERROR(add(digest, exported.manifest));
    // The grammar of references has no character that JSON escapes.
    const std::string name = SavedNameOf(references[i], images[i]);
    const std::string annotations =
        absl::StrCat(R"(,"annotations":{"io.containerd.image.name":")", name,
                     R"(","org.opencontainers.image.ref.name":")", name, R"("})");
    oci_entries.push_back(DescriptorJson(kOciManifestType, digest, exported.manifest.size(),
                                         name.empty() ? "" : annotations));
    const auto quoted_entry = [](std::string* out, const std::string& layer) {
      absl::StrAppend(out, "\"", BlobEntryName(layer), "\"");
    };
    docker_entries.push_back(
        absl::StrCat(R"({"Config":")", BlobEntryName(exported.config_digest), R"(","RepoTags":[)",
                     name.empty() ? "" : "\"" + name + "\"", R"(],"Layers":[)",
                     absl::StrJoin(exported.layer_digests, ",", quoted_entry), "]}"));
  }
  SKIFF_RETURN_IF_ERROR(archive.Add("oci-layout", R"({"imageLayoutVersion":"1.0.0"})"));
  SKIFF_RETURN_IF_ERROR(archive.Add(
      "index.json",
      absl::StrCat(R"({"schemaVersion":2,"manifests":[)", absl::StrJoin(oci_entries, ","), "]}")));
  SKIFF_RETURN_IF_ERROR(
      archive.Add("manifest.json", absl::StrCat("[", absl::StrJoin(docker_entries, ","), "]")));
  return archive.Close();
}

absl::StatusOr<std::string> PushImage(ImageStore* store, const RegistryConfig& config,
                                      const PushRequest& request,
                                      http::Cancellation* cancellation) {
  SKIFF_ASSIGN_OR_RETURN(const Image image, store->Find(request.image));
  RegistryEndpoint endpoint = PushEndpointFor(config, request.destination);
  std::vector<RegistryCredential> credentials = request.credentials;
  credentials.push_back(endpoint.settings.credential);
  absl::Status first_error;
  for (size_t i = 0; i < credentials.size();) {
    RegistrySession session(endpoint, credentials[i], /*for_push=*/true);
    auto digest = PushWith(&session, store, image, request, cancellation);
    // A TLS server answers plain HTTP with status 400, or hangs up.
    if (std::exchange(endpoint.may_need_tls, false) &&
        (absl::IsUnimplemented(digest.status()) || http::PeerClosed(digest.status()))) {
      endpoint.url.insert(4, "s");
      continue;
    }
    if (digest.ok()) return digest;
    if (!absl::IsPermissionDenied(digest.status())) return Annotate(digest.status(), endpoint.url);
    first_error.Update(digest.status());
    ++i;
  }
  return Annotate(first_error, endpoint.url);
}

}  // namespace skiff::runtime
