#include "sdk/files/uploads.h"

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "api/time.h"
#include "base/status.h"
#include "blobs/blob_readers.h"
#include "blobs/lease_keeper.h"
#include "sdk/files/input_source.h"

namespace skiff::sdk {
namespace {

constexpr char kDirectoryUpload[] = "directory";

std::optional<Upload> UploadOfSecret(const corev1::Secret& secret) {
  const metav1::ObjectMeta& meta = secret.metadata();
  if (secret.type() != client::kUploadType || !secret.data().contains(client::kBlobKey) ||
      !meta.labels().contains(client::kUploadLabel)) {
    return std::nullopt;
  }
  const std::string& id = secret.data().at(client::kBlobKey);
  const std::optional<int64_t> size = client::BlobSize(id);
  if (!size) return std::nullopt;
  return Upload{meta.name(), meta.namespace_(), blobs::DigestOfId(id), *size,
                meta.labels().at(client::kUploadLabel) == kDirectoryUpload};
}

absl::StatusOr<std::vector<Upload>> SelectUploads(Objects& objects, ListQuery query) {
  query.label_selector = client::kUploadLabel;
  SKIFF_ASSIGN_OR_RETURN(const client::ListResult secrets, objects.List(query));
  std::vector<Upload> uploads;
  for (const api::ObjectPtr& secret : secrets.items) {
    if (auto upload = UploadOfSecret(secret->As<corev1::Secret>())) uploads.push_back(*upload);
  }
  return uploads;
}

// The server's own check would come only after the transfer.
absl::Status CheckUploadOptions(const UploadOptions& options) {
  const std::string& name = options.name;
  if (name.size() > 253 ||
      name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-.") != std::string::npos) {
    return absl::InvalidArgumentError(absl::StrCat("the name ", api::JsonString(name),
                                                   " must consist of a-z, 0-9, \"-\" and \".\""));
  }
  if (options.ttl > absl::ZeroDuration()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("ttl is ", absl::FormatDuration(options.ttl), "; it must be above 0"));
}

std::string UploadManifest(const UploadOptions& options, const std::string& id, bool is_tree,
                           absl::Time now) {
  corev1::Secret secret;
  metav1::ObjectMeta* meta = secret.mutable_metadata();
  options.name.empty() ? meta->set_generate_name("upload-") : meta->set_name(options.name);
  (*meta->mutable_labels())[client::kUploadLabel] = is_tree ? kDirectoryUpload : "file";
  if (options.ttl < absl::Seconds(INT32_MAX)) {
    (*meta->mutable_annotations())[client::kExpiresAnnotation] =
        api::FormatTime(now + options.ttl + absl::Seconds(1));
  }
  secret.set_type(client::kUploadType);
  secret.set_immutable(true);
  (*secret.mutable_data())[client::kBlobKey] = id;
  std::string json;
  api::EncodeJson(secret, {.kind = "Secret", .api_version = "v1"}, &json);
  return json;
}

absl::StatusOr<Upload> RecordUpload(ClusterAccess* cluster, const UploadOptions& options,
                                    const std::string& name_space, const std::string& id,
                                    bool is_tree) {
  const auto stored =
      cluster->Create(UploadManifest(options, id, is_tree, cluster->Now()), name_space);
  if (absl::IsAlreadyExists(stored.status())) {
    auto known = cluster->FindUpload(options.name, name_space);
    if (known.ok() && known->digest == blobs::DigestOfId(id) && known->is_directory == is_tree) {
      return known;
    }
    return Annotate(stored.status(), "the name is in use for other content");
  }
  SKIFF_RETURN_IF_ERROR(stored.status());
  SKIFF_ASSIGN_OR_RETURN(api::JsonValue secret, api::JsonValue::Parse(*stored));
  return Upload{secret.Member("metadata").TextOf("name"), name_space, blobs::DigestOfId(id),
                client::BlobSize(id).value_or(0), is_tree};
}

absl::StatusOr<Upload> StoreUpload(ClusterAccess* cluster, const Input& input,
                                   const UploadOptions& options) {
  SKIFF_RETURN_IF_ERROR(CheckUploadOptions(options));
  const std::string name_space = options.name_space.empty() ? "default" : options.name_space;
  SKIFF_ASSIGN_OR_RETURN(const std::shared_ptr<blobs::BlobStore> store, cluster->Blobs());
  SKIFF_ASSIGN_OR_RETURN(const InputSource source, InputSource::Open(input));
  ProgressReporter progress(options.progress);
  progress.Expect(source.size());
  SKIFF_ASSIGN_OR_RETURN(
      const blobs::LeasedBlob blob,
      StoreBlob(
          store.get(), name_space, source.size(),
          [&source](const blobs::ByteSink& sink) { return source.WriteTo(sink); }, &progress));
  blobs::LeaseKeeper leases(store, name_space);
  const absl::Cleanup release = [&leases] { leases.ReleaseAll(); };
  SKIFF_RETURN_IF_ERROR(leases.Add(blob.lease));
  SKIFF_RETURN_IF_ERROR(progress.Finish());
  SKIFF_RETURN_IF_ERROR(leases.Check());
  return RecordUpload(cluster, options, name_space, blob.id, source.is_tree());
}

}  // namespace

absl::StatusOr<Upload> CreateUpload(ClusterAccess* cluster, const Input& source,
                                    const UploadOptions& options) {
  absl::StatusOr<Upload> upload = StoreUpload(cluster, source, options);
  return upload.ok() ? upload : Annotate(upload.status(), "cannot upload");
}

// It lists, because the roles for `run` need not allow to get a Secret.
absl::StatusOr<Upload> GetUpload(Objects& objects, const std::string& name_space,
                                 const std::string& name) {
  SKIFF_ASSIGN_OR_RETURN(
      const std::vector<Upload> found,
      SelectUploads(objects,
                    QueryOfName({"secrets", name_space.empty() ? "default" : name_space, name})));
  if (!found.empty()) return found.front();
  return absl::NotFoundError(absl::StrCat("upload ", api::JsonString(name), " not found"));
}

absl::StatusOr<std::vector<Upload>> GetUploads(Objects& objects, const std::string& name_space) {
  return SelectUploads(objects, {"secrets", name_space.empty() ? "default" : name_space, "", ""});
}

absl::Status CheckUploadNamespace(const Input& upload, const std::string& name_space) {
  if (upload.name_space.empty() || upload.name_space == name_space) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("the upload ", api::JsonString(upload.name),
                                                 " is in namespace ", upload.name_space,
                                                 ", not in ", name_space, "; upload it there too"));
}

client::DataInput DataInputOf(const Upload& upload, const std::string& path) {
  using Kind = client::DataInput::Kind;
  return {.kind = upload.is_directory ? Kind::kMember : Kind::kFile,
          .path = path,
          .blob = blobs::IdOfDigest(upload.digest, upload.size),
          .member = upload.is_directory ? "." : "",
          .shared = true};
}

absl::StatusOr<client::DataInput> InputOfUpload(Objects& objects, const std::string& name_space,
                                                const Input& upload, const std::string& path) {
  SKIFF_RETURN_IF_ERROR(CheckUploadNamespace(upload, name_space));
  SKIFF_ASSIGN_OR_RETURN(const Upload found, GetUpload(objects, name_space, upload.name));
  return DataInputOf(found, path);
}

}  // namespace skiff::sdk
