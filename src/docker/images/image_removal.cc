#include "docker/images/image_removal.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "docker/images/image_description.h"
#include "docker/images/image_lookup.h"
#include "runtime/image/staging.h"

namespace skiff::docker {
namespace {

std::string ShortImageId(const std::string& id) { return runtime::DigestHex(id).substr(0, 12); }

// Returns a container of the image, preferably one that runs.
std::optional<ContainerSummary> UserOfImage(const Context& context, const std::string& id) {
  std::optional<ContainerSummary> user;
  for (ContainerSummary& container : context.hooks->containers()) {
    if (container.image_id != id) continue;
    if (container.state != "created" && container.state != "exited") return std::move(container);
    user = std::move(container);
  }
  return user;
}

void ReportUntagged(const Context& context, const std::string& id, const std::string& name,
                    std::vector<Json>* report) {
  report->push_back(JsonObject({{"Untagged", name}}));
  context.events->Publish({"image", "untag", id, {{"name", name}}});
}

// kFailedPrecondition: a pod uses the image.
absl::Status DeleteImage(const Context& context, const ImageDescription& described,
                         std::vector<Json>* report) {
  const std::string& id = described.image.id;
  SKIFF_RETURN_IF_ERROR(context.store()->Remove(id));
  for (const std::string& name : described.tags) ReportUntagged(context, id, name, report);
  for (const std::string& name : described.digests) ReportUntagged(context, id, name, report);
  report->push_back(JsonObject({{"Deleted", id}}));
  context.events->Publish({"image", "delete", id, {{"name", id}}});
  return absl::OkStatus();
}

absl::Status CheckRemovalById(const ImageDescription& described,
                              const std::optional<ContainerSummary>& user, bool force) {
  const auto conflict = [&](absl::string_view how, absl::string_view why) {
    return absl::FailedPreconditionError(absl::StrCat(
        "conflict: unable to delete ", ShortImageId(described.image.id), " (", how, ") - ", why));
  };
  if (user && user->state != "created" && user->state != "exited") {
    return conflict("cannot be forced",
                    "image is being used by running container " + user->id.substr(0, 12));
  }
  if (force) return absl::OkStatus();
  if (described.tags.size() > 1) {
    return conflict("must be forced", "image is referenced in multiple repositories");
  }
  if (!user) return absl::OkStatus();
  return conflict("must be forced",
                  "image is being used by stopped container " + user->id.substr(0, 12));
}

// Returns the store's spelling of `name`, or "" if `name` is the image's ID.
std::string StoredName(const runtime::Image& image, const std::string& name) {
  const absl::StatusOr<ImageReference> reference = ParseReference(name);
  if (!reference.ok()) return "";
  const std::string key = reference->Key();
  const auto has = [&](const std::vector<std::string>& names) {
    return std::find(names.begin(), names.end(), key) != names.end();
  };
  return has(image.references) || has(image.digests) ? key : "";
}

std::map<std::string, int64_t> StoredLayers(const runtime::ImageStore& store) {
  std::map<std::string, int64_t> layers;
  for (const runtime::Image& image : store.List()) {
    for (const std::string& layer : image.layer_dirs) {
      if (!layers.contains(layer)) layers[layer] = LayerBytes(layer);
    }
  }
  return layers;
}

}  // namespace

absl::Status ServeImageRemoval(const Context& context, Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const runtime::Image image, FindImage(*context.store(), exchange.name()));
  SKIFF_ASSIGN_OR_RETURN(const ImageDescription described, DescribeImage(*context.store(), image));
  const bool force = exchange.QueryBool("force");
  const std::optional<ContainerSummary> user = UserOfImage(context, image.id);
  std::vector<std::string> names;  // Those to remove.
  bool keeps_a_tag = false;
  if (const std::string name = StoredName(image, exchange.name()); !name.empty()) {
    names = {name};
    keeps_a_tag = described.tags.size() > (IsUserTag(name) ? 1 : 0);
    if (!keeps_a_tag && user && !force) {
      return absl::FailedPreconditionError(
          absl::StrCat("conflict: unable to remove repository reference \"", exchange.name(),
                       "\" (must force) - container ", user->id.substr(0, 12),
                       " is using its referenced image ", ShortImageId(image.id)));
    }
  } else {
    SKIFF_RETURN_IF_ERROR(CheckRemovalById(described, user, force));
    std::copy_if(image.references.begin(), image.references.end(), std::back_inserter(names),
                 IsUserTag);
  }
  std::vector<Json> report;
  if (!keeps_a_tag && !user && !IsHeld(image)) {
    const absl::Status deleted = DeleteImage(context, described, &report);
    if (deleted.ok()) return exchange.SendJson(ToJson(std::move(report)));
    if (!force || !absl::IsFailedPrecondition(deleted)) return deleted;
  }
  SKIFF_RETURN_IF_ERROR(context.store()->Untag(image.id, names));
  for (const std::string& name : names)
    ReportUntagged(context, image.id, FamiliarName(name), &report);
  return exchange.SendJson(ToJson(std::move(report)));
}

absl::Status ServeImagePrune(const Context& context, Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const Filters filters,
                         exchange.QueryFilters({"dangling", "label", "label!", "until"}));
  SKIFF_ASSIGN_OR_RETURN(const std::optional<bool> dangling, filters.Bool("dangling"));
  SKIFF_ASSIGN_OR_RETURN(const absl::Time until, filters.Until(Now()));
  std::map<std::string, int64_t> freed = StoredLayers(*context.store());
  std::vector<Json> report;
  for (const ImageDescription& each : VisibleImages(*context.store())) {
    // A pod may have pulled the image by a digest, which is then its name.
    const auto is_digest = [](const std::string& name) { return absl::StrContains(name, '@'); };
    const std::vector<std::string>& names = each.image.references;
    const bool named = !each.tags.empty() || std::any_of(names.begin(), names.end(), is_digest);
    if ((named && dangling.value_or(true)) || each.created >= until ||
        !filters.MatchLabels(each.labels) || IsHeld(each.image) ||
        UserOfImage(context, each.image.id)) {
      continue;
    }
    const absl::Status deleted = DeleteImage(context, each, &report);
    if (!absl::IsFailedPrecondition(deleted) && !absl::IsNotFound(deleted)) {
      SKIFF_RETURN_IF_ERROR(deleted);
    }
  }
  for (const auto& [layer, bytes] : StoredLayers(*context.store())) freed.erase(layer);
  int64_t reclaimed = 0;
  for (const auto& [layer, bytes] : freed) reclaimed += bytes;
  context.events->Publish({"image", "prune", "", {{"reclaimed", absl::StrCat(reclaimed)}}});
  return exchange.SendJson(
      JsonObject({{"ImagesDeleted", report.empty() ? Json() : ToJson(std::move(report))},
                  {"SpaceReclaimed", reclaimed}}));
}

}  // namespace skiff::docker
