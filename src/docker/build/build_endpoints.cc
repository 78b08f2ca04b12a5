#include "docker/build/build_endpoints.h"

#include <fcntl.h>

#include <cerrno>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/mutex.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "docker/build/build_query.h"
#include "docker/http/errors.h"
#include "docker/images/image_lookup.h"
#include "images/dockerfile/step_cache.h"
#include "images/image_step_pod.h"
#include "runtime/image/layer_fetch.h"

namespace skiff::docker {
namespace {

absl::Status ReceiveBuildContext(Exchange& exchange, const std::string& path) {
  const UniqueFd fd(open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!fd.valid()) return ErrnoStatus(errno, path);
  while (true) {
    SKIFF_ASSIGN_OR_RETURN(const absl::string_view piece, exchange.Read());
    if (piece.empty()) return absl::OkStatus();
    SKIFF_RETURN_IF_ERROR(runtime::CheckDiskReserve(path));
    SKIFF_RETURN_IF_ERROR(runtime::WriteAllTo(fd.get(), piece));
  }
}

absl::Status WriteBuildMessage(Exchange& exchange, const Json& message) {
  if (!exchange.responded()) SKIFF_RETURN_IF_ERROR(exchange.StartStream(kJsonType));
  return exchange.WriteJson(message);
}

absl::Status WriteBuildText(Exchange& exchange, const std::string& text) {
  return WriteBuildMessage(exchange, JsonObject({{"stream", text}}));
}

// Clients take the image's ID from one of these messages.
absl::Status ReportBuiltImage(Exchange& exchange, const std::string& id,
                              const std::vector<std::string>& tags) {
  if (exchange.QueryBool("q")) return WriteBuildText(exchange, id + "\n");
  SKIFF_RETURN_IF_ERROR(
      WriteBuildMessage(exchange, JsonObject({{"aux", JsonObject({{"ID", id}})}})));
  SKIFF_RETURN_IF_ERROR(WriteBuildText(
      exchange, absl::StrCat("Successfully built ", runtime::DigestHex(id).substr(0, 12), "\n")));
  for (const std::string& tag : tags) {
    SKIFF_RETURN_IF_ERROR(
        WriteBuildText(exchange, absl::StrCat("Successfully tagged ", FamiliarName(tag), "\n")));
  }
  return absl::OkStatus();
}

}  // namespace

void BuildEndpoints::AddRoutes(Router* router) {
  router->Add("POST", "/build", this, &BuildEndpoints::Build);
  router->Add("POST", "/build/prune", this, &BuildEndpoints::Prune);
}

absl::StatusOr<std::string> BuildEndpoints::Follow(const Dockerfile& settings,
                                                   Exchange& exchange) const {
  Mutex mutex;
  CondVar changed;
  std::optional<absl::StatusOr<std::string>> result;
  const auto end = [&](absl::StatusOr<std::string> reference) {
    const MutexLock lock(&mutex);
    if (!result) result = std::move(reference);
    changed.NotifyAll();
  };
  const auto watch =
      exchange.OnClose([&] { end(absl::CancelledError("the build was cancelled")); });
  const auto report = [&exchange, quiet = exchange.QueryBool("q")](const std::string& text) {
    if (!quiet) {
      WriteBuildText(exchange, text).IgnoreError();
    } else if (!exchange.responded()) {
      exchange.StartStream(kJsonType).IgnoreError();
    }
  };
  SKIFF_ASSIGN_OR_RETURN(
      const auto build, context_.cluster->StartImageBuild(ImageDefinition::FromDockerfile(settings),
                                                          {context_.name_space, report}, end));
  const MutexLock lock(&mutex);
  changed.Await(&mutex, [&] { return result.has_value(); });
  return *result;
}

absl::Status BuildEndpoints::Build(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(Dockerfile settings, ReadBuildQuery(exchange));
  runtime::ImageStore* const store = context_.store();
  SKIFF_ASSIGN_OR_RETURN(const auto scratch, store->NewStaging());
  settings.context = scratch->path() + "/context";
  SKIFF_RETURN_IF_ERROR(ReceiveBuildContext(exchange, settings.context));
  // TagImage gives the names, because it keeps the image that had them, which a container may use.
  const std::vector<std::string> tags = std::exchange(settings.tags, {});
  if (!tags.empty()) {
    settings.tags = {
        absl::StrCat(sdk::ClusterRepository(context_.name_space, "build"), ":", NewId())};
  }
  const absl::StatusOr<std::string> reference = Follow(settings, exchange);
  if (absl::IsNotFound(reference.status())) return WithHttpStatus(400, reference.status());
  SKIFF_RETURN_IF_ERROR(reference.status());
  SKIFF_ASSIGN_OR_RETURN(const runtime::Image image, store->Find(*reference));
  for (const std::string& tag : tags) {
    SKIFF_RETURN_IF_ERROR(TagImage(store, image.id, tag));
    context_.events->Publish({"image", "tag", image.id, {{"name", FamiliarName(tag)}}});
  }
  if (!tags.empty()) SKIFF_RETURN_IF_ERROR(store->Remove(*reference));
  return ReportBuiltImage(exchange, image.id, tags);
}

absl::Status BuildEndpoints::Prune(Exchange& exchange) {
  SKIFF_RETURN_IF_ERROR(exchange.QueryFilters({}).status());
  for (const char* name : {"keep-storage", "reserved-space", "max-used-space", "min-free-space"}) {
    if (exchange.QueryBool(name)) return Unsupported(name, "the whole cache is pruned");
  }
  SKIFF_ASSIGN_OR_RETURN(const images::PrunedSteps pruned,
                         images::PruneCachedSteps(context_.store(), context_.name_space));
  SKIFF_ASSIGN_OR_RETURN(const client::ListResult claims,
                         context_.objects->List({"persistentvolumeclaims", context_.name_space,
                                                 images::kImageBuildLabel}));
  for (const api::ObjectPtr& claim : claims.items) {
    const absl::Status deleted = context_.objects->Delete(
        {"persistentvolumeclaims", context_.name_space, claim->meta().name()}, std::nullopt);
    if (!absl::IsNotFound(deleted)) SKIFF_RETURN_IF_ERROR(deleted);
  }
  context_.events->Publish(
      {"builder", "prune", "", {{"reclaimed", absl::StrCat(pruned.size_bytes)}}});
  return exchange.SendJson(
      JsonObject({{"CachesDeleted", pruned.ids}, {"SpaceReclaimed", pruned.size_bytes}}));
}

}  // namespace skiff::docker
