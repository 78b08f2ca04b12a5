#include "blobs/blob_records.h"

#include <openssl/rand.h>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/errors.h"
#include "api/quantity.h"
#include "api/time.h"
#include "base/status.h"
#include "blobs/blob_store.h"
#include "blobs/disk_space.h"
#include "client/node_features.h"
#include "client/run_data.h"

namespace skiff::blobs {
namespace {

constexpr char kSettingsNamespace[] = "kube-system";
constexpr char kSettingsName[] = "skiff-blobs";
constexpr char kSettingsKey[] = "key";
constexpr char kSettingsFolder[] = "folder";
constexpr char kEarlierFolders[] = "earlier-folders";

const api::ResourceInfo& Secrets() { return api::ResourceOf<corev1::Secret>(); }

bool IsSecretOfType(const api::Object& object, const char* type) {
  return &object.resource() == &Secrets() && object.As<corev1::Secret>().type() == type;
}

bool HasExpired(const api::Object& secret, absl::Time now) {
  const auto found = secret.meta().annotations().find(client::kExpiresAnnotation);
  if (found == secret.meta().annotations().end()) return false;
  return api::ParseTime(found->second).value_or(absl::InfiniteFuture()) <= now &&
         !secret.meta().has_deletion_timestamp();
}

void SetLeaseExpiry(absl::Time now, corev1::Secret* lease) {
  (*lease->mutable_metadata()->mutable_annotations())[client::kExpiresAnnotation] =
      api::FormatTime(now + kLeaseDuration);
}

std::string NewFolder() { return RandomHex(8) + "/"; }

}  // namespace

std::string RandomHex(size_t bytes) {
  std::string random(bytes, '\0');
  SKIFF_CHECK(
      RAND_bytes(reinterpret_cast<unsigned char*>(random.data()), static_cast<int>(bytes)) == 1);
  return absl::BytesToHexString(random);
}

absl::Status BlobQuota::Admit(const std::string& name_space, int64_t size) const {
  if (size <= limit - used) return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat(
      "exceeded quota: ", name, " limits ", client::kBlobQuotaResource, " of namespace ",
      name_space, " to ", FormatBytes(limit), ", of which ", FormatBytes(used), " are used, and ",
      FormatBytes(size), " more are needed; delete Jobs or uploads"));
}

NamedBlobs BlobRecords::Named(const std::string& name_space) const {
  NamedBlobs named;
  const absl::Time now = server_->Now();
  const auto visit = [&](const api::Object& object) {
    const bool is_lease = IsSecretOfType(object, client::kBlobLeaseType);
    for (std::string& id : client::BlobsNamedBy(object)) {
      const BlobRef blob(object.meta().namespace_(), std::move(id));
      named.all.insert(blob);
      if (!is_lease) named.complete.insert(blob);
    }
    if ((is_lease || IsSecretOfType(object, client::kUploadType)) && HasExpired(object, now)) {
      named.expired.push_back(client::Write::Delete(object));
      named.expired.back().if_revision = object.revision();  // A renewal takes precedence.
    }
  };
  server_->Scan({&Secrets(), &api::ResourceOf<batchv1::Job>(), &api::ResourceOf<corev1::Pod>()},
                name_space, visit);
  return named;
}

std::optional<BlobQuota> BlobRecords::QuotaOf(const std::string& name_space) const {
  std::optional<BlobQuota> quota;
  server_->Scan({&api::ResourceOf<corev1::ResourceQuota>()}, name_space,
                [&quota](const api::Object& object) {
                  const auto& hard = object.As<corev1::ResourceQuota>().spec().hard();
                  const auto found = hard.find(client::kBlobQuotaResource);
                  if (found == hard.end()) return;
                  const int64_t limit =
                      api::Quantity::FromProto(found->second).value_or(api::Quantity()).Value();
                  if (!quota || limit < quota->limit) quota = {object.meta().name(), limit, 0, {}};
                });
  if (!quota) return quota;
  for (const BlobRef& blob : Named(name_space).all) {
    const int64_t size = client::BlobSize(blob.second).value_or(0);
    quota->used += std::min(size, INT64_MAX - quota->used);
    quota->sizes.insert(size);
  }
  // Anyone may write a record first, and so pretend that the namespace has the blob already.
  if (quota->used > quota->limit) quota->sizes.clear();
  return quota;
}

absl::Status BlobRecords::CheckNamespace(const std::string& name_space) const {
  const api::ResourceInfo& namespaces = api::ResourceOf<corev1::Namespace>();
  if (server_->Get(namespaces, "", name_space) != nullptr) return absl::OkStatus();
  SKIFF_RETURN_IF_ERROR(server_->AwaitFresh());
  if (server_->Get(namespaces, "", name_space) != nullptr) return absl::OkStatus();
  return api::NotFound(namespaces, name_space);
}

bool BlobRecords::AllNodesReadBlobs() const {
  bool all = true;
  server_->Scan({&api::ResourceOf<corev1::Node>()}, "", [&all](const api::Object& object) {
    const auto& node = object.As<corev1::Node>();
    all = all && (!client::HasSkiffKubelet(node) ||
                  absl::c_linear_search(node.status().declared_features(), client::kBlobsFeature));
  });
  return all;
}

absl::StatusOr<std::string> BlobRecords::CreateLease(const BlobRef& blob) {
  if (!QuotaOf(blob.first)) return StoreLease(blob);
  const MutexLock lock(&quota_mutex_);
  SKIFF_RETURN_IF_ERROR(server_->AwaitFresh());
  const std::optional<BlobQuota> quota = QuotaOf(blob.first);
  if (quota && (quota->used > quota->limit || !Named(blob.first).all.contains(blob))) {
    SKIFF_RETURN_IF_ERROR(quota->Admit(blob.first, client::BlobSize(blob.second).value_or(0)));
  }
  return StoreLease(blob);
}

absl::StatusOr<std::string> BlobRecords::StoreLease(const BlobRef& blob) const {
  auto lease = std::make_unique<corev1::Secret>();
  lease->mutable_metadata()->set_generate_name("blob-lease-" + blob.second.substr(0, 12) + "-");
  lease->mutable_metadata()->set_namespace_(blob.first);
  lease->set_type(client::kBlobLeaseType);
  (*lease->mutable_data())[client::kBlobKey] = blob.second;
  SetLeaseExpiry(server_->Now(), lease.get());
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr stored,
                         server_->Commit(client::Write::Create(std::move(lease))));
  return stored->meta().name();
}

api::ObjectPtr BlobRecords::FindLease(const std::string& name_space,
                                      const std::string& name) const {
  const api::ObjectPtr found = server_->Get(Secrets(), name_space, name);
  return found != nullptr && IsSecretOfType(*found, client::kBlobLeaseType) ? found : nullptr;
}

absl::Status BlobRecords::RenewLease(const std::string& name_space, const std::string& name) const {
  SKIFF_RETURN_IF_ERROR(server_->AwaitFresh());
  const api::ObjectPtr found = FindLease(name_space, name);
  if (found == nullptr) return api::NotFound(Secrets(), name);
  auto lease = found->CopyAs<corev1::Secret>();
  SetLeaseExpiry(server_->Now(), lease.get());
  return server_->Commit(client::Write::Update(std::move(lease))).status();
}

absl::Status BlobRecords::DeleteLease(const std::string& name_space,
                                      const std::string& name) const {
  const api::ObjectPtr found = FindLease(name_space, name);
  if (found == nullptr) return absl::OkStatus();
  const absl::Status deleted = server_->Commit(client::Write::Delete(*found)).status();
  return absl::IsNotFound(deleted) ? absl::OkStatus() : deleted;
}

api::ObjectPtr BlobRecords::FindSettings() const {
  return server_->Get(Secrets(), kSettingsNamespace, kSettingsName);
}

absl::StatusOr<BlobSettings> BlobRecords::Settings() const {
  api::ObjectPtr found = FindSettings();
  if (found == nullptr) {
    auto secret = std::make_unique<corev1::Secret>();
    secret->mutable_metadata()->set_name(kSettingsName);
    secret->mutable_metadata()->set_namespace_(kSettingsNamespace);
    // Nothing removes the finalizer: without this Secret, blobs cannot be found or decrypted.
    secret->mutable_metadata()->add_finalizers("skiff.dev/blobs");
    (*secret->mutable_data())[kSettingsKey] = RandomHex(32);
    (*secret->mutable_data())[kSettingsFolder] = NewFolder();
    const absl::Status created = server_->Commit(client::Write::Create(std::move(secret))).status();
    if (!absl::IsAlreadyExists(created)) SKIFF_RETURN_IF_ERROR(created);
    SKIFF_RETURN_IF_ERROR(server_->AwaitFresh());
    found = FindSettings();
    if (found == nullptr) return api::NotFound(Secrets(), kSettingsName);
  }
  const auto& data = found->As<corev1::Secret>().data();
  if (!data.contains(kSettingsKey) || !data.contains(kSettingsFolder) ||
      data.at(kSettingsKey).size() < 32 || !data.at(kSettingsFolder).ends_with('/')) {
    return absl::DataLossError(absl::StrCat("the Secret ", kSettingsNamespace, "/", kSettingsName,
                                            " was changed; restore it from a backup"));
  }
  BlobSettings settings{data.at(kSettingsKey), data.at(kSettingsFolder)};
  if (data.contains(kEarlierFolders)) {
    settings.earlier_folders = absl::StrSplit(data.at(kEarlierFolders), ' ', absl::SkipEmpty());
  }
  return settings;
}

absl::Status BlobRecords::ReplaceFolder() const {
  SKIFF_RETURN_IF_ERROR(server_->AwaitFresh());
  const api::ObjectPtr found = FindSettings();
  if (found == nullptr) return absl::OkStatus();
  auto secret = found->CopyAs<corev1::Secret>();
  auto& data = *secret->mutable_data();
  const std::string former = std::exchange(data[kSettingsFolder], NewFolder());
  data[kEarlierFolders].insert(0, former + " ");
  return server_->Commit(client::Write::Update(std::move(secret))).status();
}

}  // namespace skiff::blobs
