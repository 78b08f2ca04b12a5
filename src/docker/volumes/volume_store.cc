#include "docker/volumes/volume_store.h"

#include <filesystem>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/local_path.h"
#include "api/quantity.h"
#include "base/status.h"
#include "docker/http/errors.h"
#include "docker/objects/records.h"
#include "node/volumes/storage_volumes.h"

namespace skiff::docker {
namespace {

// As a label, it marks the claims of volumes. As an annotation, it holds the record.
constexpr char kVolumeRecord[] = "docker.skiff.dev/volume";
// A claim needs a size. The class local-path does not enforce it.
constexpr int64_t kClaimBytes = int64_t{1} << 30;

absl::Status CheckVolumeName(const std::string& name) {
  const auto allowed = [](char c) {
    return absl::ascii_isalnum(c) || c == '_' || c == '.' || c == '-';
  };
  if (absl::ascii_isalnum(name.front()) && absl::c_all_of(name, allowed)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "create ", name, ": a volume's name must match [a-zA-Z0-9][a-zA-Z0-9_.-]*; to mount a ",
      "directory of the host, use an absolute path"));
}

absl::Status CheckVolumeOptions(const StringMap& options) {
  constexpr char kOnlyBinds[] = "the only options are type=none, o=bind and device=/DIRECTORY";
  for (const auto& [key, value] : options) {
    if ((key == "type" && (value == "none" || value == "bind" || value.empty())) ||
        (key == "o" && (value == "bind" || value == "rbind")) ||
        (key == "device" && absl::StartsWith(value, "/"))) {
      continue;
    }
    return Unsupported(absl::StrCat("DriverOpts.", key, "=", value), kOnlyBinds);
  }
  if (options.empty() || (options.contains("o") && options.contains("device"))) {
    return absl::OkStatus();
  }
  return Unsupported("DriverOpts", kOnlyBinds);
}

// The claim's name is random, because a deleted claim may keep its name for a while.
api::MessagePtr ClaimOf(const Context& context, const Volume& volume) {
  auto claim = NewRecord<corev1::PersistentVolumeClaim>(context, "volume-" + LabelId(NewId()));
  (*claim->mutable_metadata()->mutable_labels())[kVolumeRecord] = "true";
  (*claim->mutable_metadata()->mutable_annotations())[kVolumeRecord] =
      JsonObject({{"Name", volume.name},
                  {"Created", absl::ToUnixSeconds(volume.created)},
                  {"Labels", volume.labels},
                  {"Options", volume.options}})
          .ToString();
  claim->mutable_spec()->add_access_modes("ReadWriteOnce");
  (*claim->mutable_spec()->mutable_resources()->mutable_requests())["storage"] =
      api::Quantity::FromInt(kClaimBytes, api::Quantity::Format::kBinarySi).ToProto();
  return claim;
}

// Whether somebody has deleted the claim through the Kubernetes API.
bool IsDeleted(const Context& context, const api::Object& claim) {
  const auto stored =
      context.objects->Get({"PersistentVolumeClaim", context.name_space, claim.meta().name()});
  return stored.ok() ? (*stored)->meta().has_deletion_timestamp()
                     : absl::IsNotFound(stored.status());
}

}  // namespace

std::string Volume::bound_directory() const {
  const auto device = options.find("device");
  return device == options.end() ? "" : device->second;
}

absl::Status VolumeStore::Load() {
  if (loaded_) return absl::OkStatus();
  SKIFF_ASSIGN_OR_RETURN(const auto claims,
                         ListRecords(context_, "PersistentVolumeClaim", kVolumeRecord));
  for (const api::ObjectPtr& claim : claims) {
    const Json json = JsonAnnotation(claim->meta(), kVolumeRecord);
    Settings record(json);
    const Volume volume{record.String("Name"),
                        absl::FromUnixSeconds(record.Int("Created")),
                        record.Map("Labels"),
                        record.Map("Options"),
                        claim,
                        {}};
    if (!volume.name.empty()) by_name_.emplace(volume.name, volume);
  }
  loaded_ = true;
  return absl::OkStatus();
}

absl::StatusOr<Volume*> VolumeStore::Lookup(const std::string& name) {
  SKIFF_RETURN_IF_ERROR(Load());
  const auto found = by_name_.find(name);
  if (found == by_name_.end()) return absl::NotFoundError("get " + name + ": no such volume");
  return &found->second;
}

absl::StatusOr<Volume> VolumeStore::Ensure(const std::string& name, StringMap labels,
                                           StringMap options, const std::string& user) {
  if (!name.empty()) SKIFF_RETURN_IF_ERROR(CheckVolumeName(name));
  SKIFF_RETURN_IF_ERROR(CheckVolumeOptions(options));
  const MutexLock lock(&mutex_);
  SKIFF_RETURN_IF_ERROR(Load());
  auto found = by_name_.find(name);
  if (found != by_name_.end() && IsDeleted(context_, *found->second.claim)) {
    by_name_.erase(std::exchange(found, by_name_.end()));
  }
  if (found == by_name_.end()) {
    if (name.empty()) labels[kAnonymousVolumeLabel] = "";
    Volume volume{name.empty() ? NewId() : name,
                  absl::FromUnixSeconds(absl::ToUnixSeconds(Now())),
                  std::move(labels),
                  std::move(options),
                  nullptr,
                  {},
                  user};
    SKIFF_ASSIGN_OR_RETURN(volume.claim, CreateRecord(context_, ClaimOf(context_, volume)));
    found = by_name_.emplace(volume.name, volume).first;
    context_.events->Publish({"volume", "create", volume.name, {{"driver", "local"}}});
  }
  if (!user.empty()) found->second.users.insert(user);
  return found->second;
}

absl::StatusOr<Volume> VolumeStore::Find(const std::string& name) {
  const MutexLock lock(&mutex_);
  SKIFF_ASSIGN_OR_RETURN(const Volume* volume, Lookup(name));
  return *volume;
}

absl::StatusOr<std::vector<Volume>> VolumeStore::List() {
  const MutexLock lock(&mutex_);
  SKIFF_RETURN_IF_ERROR(Load());
  std::vector<Volume> volumes;
  for (const auto& [name, volume] : by_name_) volumes.push_back(volume);
  return volumes;
}

absl::Status VolumeStore::Remove(const std::string& name) {
  const MutexLock lock(&mutex_);
  SKIFF_ASSIGN_OR_RETURN(const Volume* volume, Lookup(name));
  if (!volume->users.empty()) {
    return absl::FailedPreconditionError(absl::StrCat("remove ", name, ": volume is in use - [",
                                                      absl::StrJoin(volume->users, ", "), "]"));
  }
  SKIFF_RETURN_IF_ERROR(DeleteRecord(context_, *volume->claim));
  by_name_.erase(name);
  context_.events->Publish({"volume", "destroy", name, {{"driver", "local"}}});
  return absl::OkStatus();
}

absl::Status VolumeStore::AddUser(const std::string& name, const std::string& user) {
  const MutexLock lock(&mutex_);
  SKIFF_ASSIGN_OR_RETURN(Volume* const volume, Lookup(name));
  volume->users.insert(user);
  return absl::OkStatus();
}

std::vector<Volume> VolumeStore::RemoveUser(const std::string& user) {
  const MutexLock lock(&mutex_);
  std::vector<Volume> used;
  for (auto& [name, volume] : by_name_) {
    if (volume.users.erase(user) != 0) used.push_back(volume);
  }
  return used;
}

std::string VolumeStore::MountpointOf(const Volume& volume) const {
  if (!volume.bound_directory().empty()) return volume.bound_directory();
  const auto claim = context_.objects->Get(
      {"PersistentVolumeClaim", context_.name_space, volume.claim->meta().name()});
  if (!claim.ok()) return "";
  const std::string& bound = (*claim)->As<corev1::PersistentVolumeClaim>().spec().volume_name();
  if (bound.empty()) return "";
  const auto stored = context_.objects->Get({"PersistentVolume", "", bound});
  if (!stored.ok()) return "";
  const auto local = api::LocalPathOf((*stored)->As<corev1::PersistentVolume>());
  if (local && local->node.empty()) return local->shared_directory + "/" + local->handle;
  if (local) {
    if (!absl::c_linear_search(context_.local_nodes, local->node)) return "";
    const std::string data_dir = std::filesystem::path(context_.directory).parent_path();
    return absl::StrCat(node::LocalPathDir(data_dir + "/nodes/" + local->node), "/", local->handle,
                        local->enforces_size ? "/data" : "");
  }
  const auto& source = (*stored)->As<corev1::PersistentVolume>().spec().persistent_volume_source();
  return source.has_local() ? source.local().path() : source.host_path().path();
}

}  // namespace skiff::docker
