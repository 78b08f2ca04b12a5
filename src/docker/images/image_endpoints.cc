#include "docker/images/image_endpoints.h"

#include <fnmatch.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "docker/images/image_archives.h"
#include "docker/images/image_description.h"
#include "docker/images/image_lookup.h"
#include "docker/images/image_removal.h"
#include "docker/images/registry_endpoints.h"
#include "runtime/image/staging.h"

namespace skiff::docker {
namespace {

// Which images use each layer and which containers each image.
class ImageUsage {
 public:
  ImageUsage(const Context& context, const std::vector<ImageDescription>& images) {
    for (const ContainerSummary& container : context.hooks->containers()) {
      ++containers_[container.image_id];
    }
    for (const ImageDescription& each : images) {
      for (const std::string& layer : each.image.layer_dirs) ++layers_[layer];
    }
  }

  Json Summary(const ImageDescription& described, int version, bool with_shared_size) {
    Json summary = described.Summary(version, containers_[described.image.id]);
    if (!with_shared_size) return summary;
    int64_t shared = 0;
    for (const std::string& layer : described.image.layer_dirs) {
      if (layers_[layer] > 1) shared += LayerBytes(layer);
    }
    summary.Member("SharedSize") = ToJson(shared);
    return summary;
  }

  // Returns the size of the layers that were not counted before, and counts them.
  int64_t AddLayers(const std::vector<std::string>& layers) {
    int64_t bytes = 0;
    for (const std::string& layer : layers) {
      if (layers_.emplace(layer, 1).second) bytes += LayerBytes(layer);
    }
    return bytes;
  }

  int64_t TotalBytes() const {
    int64_t bytes = 0;
    for (const auto& [layer, users] : layers_) bytes += LayerBytes(layer);
    return bytes;
  }

 private:
  std::map<std::string, int> containers_;
  std::map<std::string, int> layers_;
};

absl::StatusOr<ImageDescription> DescribeByName(const runtime::ImageStore& store,
                                                const std::string& name) {
  SKIFF_ASSIGN_OR_RETURN(runtime::Image image, FindImage(store, name));
  return DescribeImage(store, std::move(image));
}

// The filters "since", "before" and "until", as the open interval of creation times.
absl::StatusOr<std::pair<absl::Time, absl::Time>> CreatedBetween(const runtime::ImageStore& store,
                                                                 const Filters& filters) {
  absl::Time after = absl::InfinitePast();
  SKIFF_ASSIGN_OR_RETURN(absl::Time before, filters.Until(Now()));
  for (const std::string& name : filters.Values("since")) {
    SKIFF_ASSIGN_OR_RETURN(const ImageDescription other, DescribeByName(store, name));
    after = std::max(after, other.created);
  }
  for (const std::string& name : filters.Values("before")) {
    SKIFF_ASSIGN_OR_RETURN(const ImageDescription other, DescribeByName(store, name));
    before = std::min(before, other.created);
  }
  return std::pair(after, before);
}

// Keeps only the names that match, as Docker does. Returns whether any is left.
bool KeepMatchingNames(const std::vector<std::string>& patterns, ImageDescription* image) {
  if (patterns.empty()) return true;
  const auto differs = [&](const std::string& name) {
    return std::none_of(patterns.begin(), patterns.end(), [&](const std::string& pattern) {
      return MatchesReference(pattern, name);
    });
  };
  std::erase_if(image->tags, differs);
  std::erase_if(image->digests, differs);
  return !image->tags.empty() || !image->digests.empty();
}

}  // namespace

bool MatchesReference(const std::string& pattern, const std::string& name) {
  const size_t at = name.find('@');
  const std::string repository = name.substr(0, at != std::string::npos ? at : name.rfind(':'));
  const std::string familiar = FamiliarName(pattern);
  return fnmatch(familiar.c_str(), name.c_str(), FNM_PATHNAME) == 0 ||
         fnmatch(familiar.c_str(), repository.c_str(), FNM_PATHNAME) == 0;
}

void ImageEndpoints::AddRoutes(Router* router) {
  const auto with_context = [this](absl::Status (*handler)(const Context&, Exchange&)) {
    return std::bind_front(handler, std::cref(context_));
  };
  router->Add("GET", "/images/json", this, &ImageEndpoints::List);
  router->Add("GET", "/images/{name...}/json", this, &ImageEndpoints::Inspect);
  router->Add("GET", "/images/{name...}/history", this, &ImageEndpoints::History);
  router->Add("POST", "/images/{name...}/tag", this, &ImageEndpoints::Tag);
  router->Add("DELETE", "/images/{name...}", with_context(ServeImageRemoval));
  router->Add("POST", "/images/prune", with_context(ServeImagePrune));
  router->Add("POST", "/images/create", [this](Exchange& exchange) {
    return exchange.Query("fromImage").empty() ? ServeImageImport(context_, exchange)
                                               : ServeImagePull(context_, exchange);
  });
  router->Add("POST", "/images/{name...}/push", with_context(ServeImagePush));
  router->Add("POST", "/images/load", with_context(ServeImageLoad));
  router->Add("GET", "/images/get", with_context(ServeImageSave));
  router->Add("GET", "/images/{name...}/get", with_context(ServeImageSave));
  router->Add("POST", "/auth", with_context(ServeLogin));
  router->Add("GET", "/distribution/{name...}/json", with_context(ServeDistribution));
  router->Add("GET", "/images/search", [](Exchange&) {
    return absl::UnimplementedError("Skiff does not support searching a registry");
  });
}

absl::Status ImageEndpoints::List(Exchange& exchange) const {
  SKIFF_ASSIGN_OR_RETURN(const Filters filters,
                         exchange.QueryFilters({"before", "dangling", "label", "label!",
                                                "reference", "since", "until"}));
  SKIFF_ASSIGN_OR_RETURN(const std::optional<bool> dangling, filters.Bool("dangling"));
  SKIFF_ASSIGN_OR_RETURN(const auto created, CreatedBetween(*context_.store(), filters));
  std::vector<std::string> patterns = filters.Values("reference");
  if (!exchange.Query("filter").empty()) patterns.push_back(exchange.Query("filter"));
  std::vector<ImageDescription> images = VisibleImages(*context_.store());
  ImageUsage usage(context_, images);
  std::vector<Json> list;
  for (ImageDescription& image : images) {
    if (dangling == !image.tags.empty() || !filters.MatchLabels(image.labels) ||
        image.created <= created.first || image.created >= created.second ||
        !KeepMatchingNames(patterns, &image)) {
      continue;
    }
    list.push_back(usage.Summary(image, exchange.version(), exchange.QueryBool("shared-size")));
  }
  return exchange.SendJson(ToJson(std::move(list)));
}

absl::Status ImageEndpoints::Inspect(Exchange& exchange) const {
  SKIFF_ASSIGN_OR_RETURN(const ImageDescription image,
                         DescribeByName(*context_.store(), exchange.name()));
  return exchange.SendJson(image.Inspect(exchange.version()));
}

absl::Status ImageEndpoints::History(Exchange& exchange) const {
  SKIFF_ASSIGN_OR_RETURN(const ImageDescription image,
                         DescribeByName(*context_.store(), exchange.name()));
  return exchange.SendJson(image.History());
}

absl::Status ImageEndpoints::Tag(Exchange& exchange) const {
  const std::string name = JoinNameAndTag(exchange.Query("repo"), exchange.Query("tag"));
  SKIFF_ASSIGN_OR_RETURN(const ImageReference reference, ParseImageName(name));
  SKIFF_ASSIGN_OR_RETURN(const runtime::Image image, FindImage(*context_.store(), exchange.name()));
  SKIFF_RETURN_IF_ERROR(TagImage(context_.store(), image.id, name));
  context_.events->Publish({"image", "tag", image.id, {{"name", FamiliarName(reference.Key())}}});
  return exchange.Send(201);
}

absl::Status ImageEndpoints::AddDiskUsage(Json* reply) {
  const std::vector<ImageDescription> images = VisibleImages(*context_.store());
  ImageUsage usage(context_, images);
  for (const ImageDescription& image : images) {
    reply->Member("Images").items().push_back(
        usage.Summary(image, kOldestApiVersion, /*with_shared_size=*/true));
  }
  reply->Member("LayersSize") = ToJson(usage.TotalBytes());
  for (const runtime::Image& image : context_.store()->List()) {
    if (!IsBuildCache(image)) continue;
    reply->Member("BuildCache")
        .items()
        .push_back(JsonObject({{"ID", runtime::DigestHex(image.id)},
                               {"Type", "regular"},
                               {"Description", image.references.front()},
                               {"InUse", false},
                               {"Shared", false},
                               {"Size", usage.AddLayers(image.layer_dirs)}}));
  }
  return absl::OkStatus();
}

}  // namespace skiff::docker
