#include "docker/images/registry_endpoints.h"

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/clock.h"
#include "base/mutex.h"
#include "base/status.h"
#include "docker/http/errors.h"
#include "docker/images/image_lookup.h"
#include "runtime/image/digest.h"
#include "runtime/image/image_export.h"
#include "runtime/image/registry_queries.h"
#include "runtime/image/staging.h"

namespace skiff::docker {
namespace {

constexpr absl::Duration kProgressInterval = absl::Milliseconds(100);

// The messages of a pull. The response begins with the first one.
class PullReport {
 public:
  explicit PullReport(Exchange* exchange) : exchange_(*exchange) {}

  void Begin(const ImageReference& image) {
    MutexLock lock(&mutex_);
    heading_ = JsonObject({{"status", "Pulling from " + image.repository},
                           {"id", image.digest.empty() ? image.tag : image.digest}});
  }

  void Status(const std::string& text) {
    MutexLock lock(&mutex_);
    Send(JsonObject({{"status", text}}));
  }

  void Layer(const runtime::LayerProgress& layer) {
    MutexLock lock(&mutex_);
    const std::string id = runtime::DigestHex(layer.digest).substr(0, 12);
    const auto send = [&](const char* status, Json detail) ABSL_NO_THREAD_SAFETY_ANALYSIS {
      Send(JsonObject({{"status", status}, {"progressDetail", std::move(detail)}, {"id", id}}));
    };
    const absl::Duration now = SystemClock().Monotonic();
    const auto [due, is_new] = next_report_.emplace(layer.digest, now);
    if (is_new) send("Pulling fs layer", Json::Object());
    if (layer.complete || now >= due->second) {
      due->second = now + kProgressInterval;
      send("Downloading",
           JsonObject({{"current", layer.received_bytes}, {"total", layer.total_bytes}}));
    }
    if (layer.complete) send("Pull complete", Json::Object());
  }

 private:
  // A write fails only when the client is gone, which also cancels the pull.
  void Send(const Json& message) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (!exchange_.responded()) exchange_.StartStream(kJsonType).IgnoreError();
    if (!heading_.is_null()) exchange_.WriteJson(std::exchange(heading_, Json())).IgnoreError();
    exchange_.WriteJson(message).IgnoreError();
  }

  Exchange& exchange_;
  Mutex mutex_;
  Json heading_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, absl::Duration> next_report_ ABSL_GUARDED_BY(mutex_);
};

// Clients tell a missing image from an outage by the status, and by Docker's words.
absl::Status PullError(const ImageReference& image, const absl::Status& error) {
  if (absl::IsNotFound(error)) {
    return Annotate(error, absl::StrCat("manifest for ", FamiliarName(image.Key()),
                                        " not found, the tag or repository does not exist"));
  }
  if (!absl::IsPermissionDenied(error)) return WithHttpStatus(500, error);
  return WithHttpStatus(
      404,
      Annotate(error, absl::StrCat("pull access denied for ", FamiliarName(image.Name()),
                                   ", repository does not exist or may require 'docker login'")));
}

bool NamesTagOrDigest(absl::string_view name) {
  return absl::StrContains(name.substr(name.rfind('/') + 1), ':');
}

absl::StatusOr<runtime::RegistryQuery> QueryFor(const Context& context, const Exchange& exchange,
                                                const std::string& name) {
  SKIFF_ASSIGN_OR_RETURN(ImageReference image, ParseImageName(name));
  SKIFF_ASSIGN_OR_RETURN(std::vector<runtime::RegistryCredential> credentials,
                         ParseRegistryAuth(exchange.request().Header("x-registry-auth")));
  return runtime::RegistryQuery{context.puller->config(), std::move(image), std::move(credentials),
                                exchange.cancellation()};
}

absl::Status PullOne(const Context& context, const runtime::RegistryQuery& query,
                     PullReport* report) {
  const std::string key = query.image.Key();
  const absl::StatusOr<runtime::Image> before = context.store()->Find(key);
  report->Begin(query.image);
  const absl::StatusOr<runtime::Image> pulled =
      context.puller->Pull({.image = key,
                            .credentials = query.credentials,
                            .progress = std::bind_front(&PullReport::Layer, report),
                            .keep_replaced = true},
                           query.cancellation);
  if (!pulled.ok()) return PullError(query.image, pulled.status());
  const std::string resolved = context.store()->Find(key).value_or(*pulled).repository_digest;
  if (!resolved.empty()) report->Status("Digest: " + resolved.substr(resolved.find('@') + 1));
  const bool same = before.ok() && before->id == pulled->id;
  report->Status(absl::StrCat("Status: ", same ? "Image is up to date" : "Downloaded newer image",
                              " for ", FamiliarName(key)));
  context.events->Publish(
      {"image", "pull", FamiliarName(key), {{"name", FamiliarName(query.image.Name())}}});
  return absl::OkStatus();
}

absl::Status PushOne(const Context& context, const runtime::RegistryQuery& query,
                     Exchange& exchange) {
  const ImageReference& image = query.image;
  size_t size = 0;
  const auto progress = [&](const std::string& line) {
    exchange.WriteJson(JsonObject({{"status", line}})).IgnoreError();
  };
  SKIFF_ASSIGN_OR_RETURN(
      const std::string digest,
      runtime::PushImage(context.store(), query.config,
                         {image.Key(), image, query.credentials, progress, &size},
                         query.cancellation));
  progress(absl::StrCat(image.tag, ": digest: ", digest, " size: ", size));
  context.events->Publish(
      {"image", "push", FamiliarName(image.Key()), {{"name", FamiliarName(image.Name())}}});
  return exchange.WriteJson(
      JsonObject({{"progressDetail", Json::Object()},
                  {"aux", JsonObject({{"Tag", image.tag}, {"Digest", digest}, {"Size", size}})}}));
}

}  // namespace

absl::Status ServeImagePull(const Context& context, Exchange& exchange) {
  SKIFF_RETURN_IF_ERROR(CheckNativePlatform(exchange.Query("platform")));
  const std::string name = JoinNameAndTag(exchange.Query("fromImage"), exchange.Query("tag"));
  SKIFF_ASSIGN_OR_RETURN(runtime::RegistryQuery query, QueryFor(context, exchange, name));
  PullReport report(&exchange);
  if (NamesTagOrDigest(name)) return PullOne(context, query, &report);
  const absl::StatusOr<std::vector<std::string>> tags = runtime::ListRemoteTags(query);
  if (!tags.ok()) return PullError(query.image, tags.status());
  if (tags->empty()) return absl::NotFoundError(absl::StrCat("repository ", name, " has no tags"));
  for (const std::string& tag : *tags) {
    query.image.tag = tag;
    SKIFF_RETURN_IF_ERROR(PullOne(context, query, &report));
  }
  return absl::OkStatus();
}

absl::Status ServeImagePush(const Context& context, Exchange& exchange) {
  const std::string name = JoinNameAndTag(exchange.name(), exchange.Query("tag"));
  SKIFF_ASSIGN_OR_RETURN(runtime::RegistryQuery query, QueryFor(context, exchange, name));
  if (!query.image.digest.empty())
    return absl::InvalidArgumentError("cannot push a digest reference");
  std::vector<std::string> tags;
  const std::string prefix = query.image.Name() + ":";
  for (const runtime::Image& image : context.store()->List()) {
    for (const std::string& stored : image.references) {
      if (NamesTagOrDigest(name) ? stored == query.image.Key() : absl::StartsWith(stored, prefix)) {
        tags.push_back(stored.substr(prefix.size()));
      }
    }
  }
  if (tags.empty()) {
    return absl::NotFoundError("An image does not exist locally with the tag: " + name);
  }
  SKIFF_RETURN_IF_ERROR(exchange.StartStream(kJsonType));
  SKIFF_RETURN_IF_ERROR(exchange.WriteJson(JsonObject(
      {{"status", absl::StrCat("The push refers to repository [", query.image.Name(), "]")}})));
  for (const std::string& tag : tags) {
    query.image.tag = tag;
    SKIFF_RETURN_IF_ERROR(PushOne(context, query, exchange));
  }
  return absl::OkStatus();
}

absl::Status ServeLogin(const Context& context, Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const Json auth, exchange.ReadJson());
  const std::string registry = RegistryOfAddress(Settings(auth).String("serveraddress"));
  const absl::Status login = runtime::CheckRegistryLogin(
      context.puller->config(), registry, ReadRegistryCredential(auth), exchange.cancellation());
  if (!login.ok()) {
    return WithHttpStatus(absl::IsPermissionDenied(login) ? 401 : 500,
                          Annotate(login, "login attempt failed"));
  }
  return exchange.SendJson(JsonObject({{"IdentityToken", ""}, {"Status", "Login Succeeded"}}));
}

absl::Status ServeDistribution(const Context& context, Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const runtime::RegistryQuery query,
                         QueryFor(context, exchange, exchange.name()));
  SKIFF_ASSIGN_OR_RETURN(const runtime::RemoteImage remote, runtime::DescribeRemoteImage(query));
  SKIFF_ASSIGN_OR_RETURN(const Json manifest, Json::Parse(remote.manifest));
  std::string type = manifest.TextOf("mediaType");
  if (type.empty()) {
    type = absl::StrCat("application/vnd.oci.image.",
                        manifest.Find("manifests") != nullptr ? "index" : "manifest", ".v1+json");
  }
  std::vector<Json> platforms;
  for (const runtime::Platform& each : remote.platforms) {
    platforms.push_back(JsonObject({{"architecture", each.architecture}, {"os", each.os}}));
    if (!each.variant.empty()) platforms.back().Member("variant") = ToJson(each.variant);
  }
  return exchange.SendJson(
      JsonObject({{"Descriptor", JsonObject({{"mediaType", type},
                                             {"digest", runtime::DigestOf(remote.manifest)},
                                             {"size", remote.manifest.size()}})},
                  {"Platforms", std::move(platforms)}}));
}

}  // namespace skiff::docker
