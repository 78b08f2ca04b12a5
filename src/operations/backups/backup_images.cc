#include "operations/backups/backup_images.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "api/json_value.h"
#include "base/image_reference.h"
#include "base/status.h"
#include "operations/backups/backup_files.h"
#include "operations/backups/image_holders.h"
#include "runtime/image/digest.h"
#include "runtime/image/image_puller.h"
#include "runtime/image/manifest.h"
#include "runtime/image/staging.h"

namespace skiff::operations {
namespace {

class BackupImageWriter {
 public:
  BackupImageWriter(const BackupJob& job, BackupManifest* manifest)
      : job_(job), manifest_(manifest), files_(job, manifest) {}

  absl::Status Write(const BackupInventory& inventory) {
    if (job_.images) {
      SKIFF_ASSIGN_OR_RETURN(const std::vector<ImageHolder> holders, FindImageHolders(job_));
      for (const ImageHolder& holder : holders) {
        const size_t warnings = manifest_->warnings.size();
        SKIFF_RETURN_IF_ERROR(CopyImages(holder));
        // This server's own images must be readable.
        if (&holder == holders.data() && manifest_->warnings.size() > warnings) {
          return absl::DataLossError(manifest_->warnings.back());
        }
      }
    }
    for (const auto& [name, use] : inventory.images) CheckUse(name, use);
    return files_.Store("images.json", BackupTextSource(list_.ToString()));
  }

 private:
  static std::vector<std::string> Words(const api::JsonValue& image, const char* field) {
    return absl::StrSplit(image.TextOf(field), ' ', absl::SkipEmpty());
  }

  void NoteMissing(const std::string& image, absl::string_view why) {
    manifest_->AddOmission("image", absl::StrCat("image ", image, " is not included: ", why));
  }

  absl::Status CopyImages(const ImageHolder& holder) {
    const auto list =
        holder.images.ok() ? api::JsonValue::Parse(*holder.images) : holder.images.status();
    if (list.ok()) {
      for (const api::JsonValue& image : list->items()) SKIFF_RETURN_IF_ERROR(Copy(holder, image));
    } else if (holder.worker.empty()) {
      manifest_->AddOmission("image", absl::StrCat("images that are loaded only on ", holder.name,
                                                   " are not included: ", list.status().message()));
    } else {
      unread_workers_[holder.worker] = list.status();
    }
    return absl::OkStatus();
  }

  // Layers keep their diff IDs, so that images keep their IDs and digests.
  absl::Status Copy(const ImageHolder& holder, api::JsonValue image) {
    const std::string id = runtime::DigestOf(image.TextOf("config"));
    const std::vector<std::string> names = Words(image, "names");
    const auto layers =
        runtime::ParseImageLayers(image.TextOf("config"), Words(image, "layers").size());
    absl::Status unreadable = layers.status();
    for (size_t i = 0; unreadable.ok() && i < layers->diff_ids.size(); ++i) {
      const std::string& diff_id = layers->diff_ids[i];
      const std::string file = "layer-" + runtime::DigestHex(diff_id) + ".tar.gz";
      if (manifest_->files.contains(file)) continue;
      SKIFF_RETURN_IF_ERROR(
          files_.StoreTar(file, holder.open_layer({id, i, diff_id}), &unreadable));
    }
    if (!unreadable.ok()) {
      NoteMissing((names.empty() ? id : names.front()) + " of " + holder.name,
                  unreadable.message());
      return absl::OkStatus();
    }
    std::vector<std::string> new_names;
    for (const std::string& name : names) {
      if (const auto [known, added] = ids_.emplace(name, id); added) {
        new_names.push_back(name);
      } else if (known->second != id) {
        NoteMissing(name + " of " + holder.name,
                    "another machine has a different image of that name");
      }
    }
    if (new_names.empty() && (!names.empty() || ids_.contains(id))) return absl::OkStatus();
    ids_.emplace(id, id);
    for (const std::string& alias : Words(image, "aliases")) ids_.emplace(alias, id);
    image.Member("names") = api::JsonValue::String(absl::StrJoin(new_names, " "));
    list_.items().push_back(std::move(image));
    return absl::OkStatus();
  }

  void CheckUse(const std::string& name, const BackupInventory::ImageUse& use) {
    const ImageReference reference = ParseReference(name).value_or(ImageReference());
    const auto local = job_.sources.images->Find(name);
    if (ids_.contains(name) || ids_.contains(reference.Key()) ||
        (local.ok() && !local->pulled && ids_.contains(local->id))) {
      return;
    }
    manifest_->missing_images.push_back(name);
    if (!job_.images) return;
    if (use.never_pulled || reference.registry == runtime::kClusterRegistry) {
      return NoteMissing(name, "it cannot be pulled, and no machine that answered has loaded it");
    }
    // An image that this server has pulled can be pulled again.
    if (unread_workers_.empty() || local.ok()) return;
    auto worker = std::ranges::find_if(
        unread_workers_, [&](const auto& one) { return use.nodes.contains(one.first); });
    if (worker == unread_workers_.end()) worker = unread_workers_.begin();
    NoteMissing(name, absl::StrCat("it may be loaded only on worker ", worker->first, ": ",
                                   worker->second.message()));
  }

  const BackupJob& job_;
  BackupManifest* const manifest_;
  BackupFiles files_;
  api::JsonValue list_ = api::JsonValue::Array();
  std::map<std::string, std::string> ids_;  // Of the stored images, by name, alias and ID.
  std::map<std::string, absl::Status> unread_workers_;
};

}  // namespace

absl::Status StoreBackupImages(const BackupJob& job, const BackupInventory& inventory,
                               BackupManifest* manifest) {
  return BackupImageWriter(job, manifest).Write(inventory);
}

}  // namespace skiff::operations
