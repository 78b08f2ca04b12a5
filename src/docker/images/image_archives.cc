#include "docker/images/image_archives.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/thread.h"
#include "base/unique_fd.h"
#include "docker/images/image_lookup.h"
#include "images/dockerfile/config_instructions.h"
#include "runtime/image/byte_stream.h"
#include "runtime/image/digest.h"
#include "runtime/image/image_export.h"
#include "runtime/image/manifest.h"
#include "runtime/image/staging.h"

namespace skiff::docker {
namespace {

// Runs `write` on a new thread and `read` on this one, with a pipe between them. The daemon's
// threads block SIGPIPE, so a reader that stops early only makes the writer fail.
absl::Status ThroughPipe(absl::FunctionRef<void(int fd)> write,
                         absl::FunctionRef<void(int fd)> read) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return ErrnoStatus(errno, "pipe");
  UniqueFd output(ends[0]);
  UniqueFd input(ends[1]);
  Executor::Task writer = [&] {
    write(input.get());
    input.Reset();
  };
  SKIFF_ASSIGN_OR_RETURN(const std::unique_ptr<TaskThread> thread, TaskThread::Start(&writer));
  read(output.get());
  output.Reset();
  return absl::OkStatus();
}

absl::Status CopyBytes(const runtime::ByteSource& source,
                       absl::FunctionRef<absl::Status(absl::string_view)> sink) {
  while (true) {
    SKIFF_ASSIGN_OR_RETURN(const absl::string_view bytes, source());
    if (bytes.empty()) return absl::OkStatus();
    SKIFF_RETURN_IF_ERROR(sink(bytes));
  }
}

// Returns the store's names for what a client wants saved.
absl::StatusOr<std::vector<std::string>> NamesToSave(const runtime::ImageStore& store,
                                                     const std::string& name) {
  const absl::StatusOr<ImageReference> reference = ParseReference(name);
  std::vector<std::string> names;
  if (reference.ok() && reference->digest.empty()) {
    const bool has_tag = absl::EndsWith(name, ":" + reference->tag);
    for (const runtime::Image& image : store.List()) {
      for (const std::string& stored : image.references) {
        if (has_tag ? stored == reference->Key()
                    : absl::StartsWith(stored, reference->Name() + ":")) {
          names.push_back(stored);
        }
      }
    }
  }
  if (!names.empty()) return names;
  SKIFF_ASSIGN_OR_RETURN(const runtime::Image image, FindImage(store, name));
  return std::vector{image.id};
}

absl::Status DownloadTo(int fd, std::string url, http::Cancellation* cancellation) {
  constexpr int kMaxRedirects = 10;
  http::Client client({.proxy_from_environment = true});
  absl::Status written;
  const auto write = [&](absl::string_view bytes) {
    written = runtime::WriteAllTo(fd, bytes);
    return written.ok();
  };
  for (int redirects = 0; redirects <= kMaxRedirects; ++redirects) {
    SKIFF_ASSIGN_OR_RETURN(
        const http::ClientResponse response,
        client.Do({.url = url, .stall_timeout = absl::Minutes(1), .max_body_bytes = 1 << 20},
                  {.on_data = write}, cancellation));
    if (response.status / 100 == 2) return written;
    if (response.status / 100 != 3) {
      return absl::InvalidArgumentError(absl::StrCat("unexpected status ", response.status));
    }
    SKIFF_ASSIGN_OR_RETURN(url, http::ResolveUrl(url, response.Header("Location")));
  }
  return absl::InvalidArgumentError("too many redirects");
}

// Returns the layer's diff ID.
absl::StatusOr<std::string> StageImportedLayer(const runtime::Staging& staging,
                                               Exchange& exchange) {
  const std::string source = exchange.Query("fromSrc");
  if (source == "-") return staging.AddNewLayer(exchange.Body());
  if (!absl::StartsWith(source, "http://") && !absl::StartsWith(source, "https://")) {
    return absl::InvalidArgumentError("give fromImage, or fromSrc as \"-\" or an HTTP URL");
  }
  absl::Status downloaded;
  absl::StatusOr<std::string> layer;
  SKIFF_RETURN_IF_ERROR(
      ThroughPipe([&](int fd) { downloaded = DownloadTo(fd, source, exchange.cancellation()); },
                  [&](int fd) { layer = staging.AddNewLayer(runtime::ReadFrom(fd)); }));
  // A layer that was rejected ends the download with EPIPE.
  if (downloaded.ok() || absl::StrContains(downloaded.message(), "Broken pipe")) return layer;
  return Annotate(downloaded, "download " + source);
}

}  // namespace

absl::Status ServeImageLoad(const Context& context, Exchange& exchange) {
  absl::StatusOr<std::vector<runtime::Image>> loaded;
  // A body that ends early is a truncated archive, which the store rejects.
  const auto receive = [&](int fd) {
    CopyBytes(exchange.Body(), [fd](absl::string_view bytes) {
      return runtime::WriteAllTo(fd, bytes);
    }).IgnoreError();
  };
  SKIFF_RETURN_IF_ERROR(
      ThroughPipe(receive, [&](int fd) { loaded = context.store()->LoadStream(fd); }));
  // Clients expect a failure of this request inside the stream.
  SKIFF_RETURN_IF_ERROR(exchange.StartStream(kJsonType));
  if (!loaded.ok()) return Annotate(loaded.status(), "load the image archive");
  for (const runtime::Image& image : *loaded) {
    context.events->Publish({"image", "load", image.id, {{"name", image.id}}});
    std::vector<std::string> lines;
    for (const std::string& name : image.references) {
      lines.push_back("Loaded image: " + FamiliarName(name));
    }
    if (lines.empty()) lines.push_back("Loaded image ID: " + image.id);
    for (const std::string& line : lines) {
      SKIFF_RETURN_IF_ERROR(exchange.WriteJson(JsonObject({{"stream", line + "\n"}})));
    }
  }
  return absl::OkStatus();
}

absl::Status ServeImageSave(const Context& context, Exchange& exchange) {
  const std::vector<std::string> asked =
      exchange.name().empty() ? exchange.QueryAll("names") : std::vector{exchange.name()};
  if (asked.empty()) return absl::InvalidArgumentError("the parameter `names` is missing");
  std::vector<std::string> names;
  for (const std::string& name : asked) {
    SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> stored,
                           NamesToSave(*context.store(), name));
    names.insert(names.end(), stored.begin(), stored.end());
  }
  const auto send = [&](absl::string_view bytes) {
    if (!exchange.responded()) SKIFF_RETURN_IF_ERROR(exchange.StartStream(kTarType));
    return exchange.Write(bytes);
  };
  absl::Status saved;
  absl::Status sent;
  SKIFF_RETURN_IF_ERROR(ThroughPipe(
      [&](int fd) {
        saved = runtime::SaveImages(context.store(), names, fd, exchange.cancellation());
      },
      [&](int fd) { sent = CopyBytes(runtime::ReadFrom(fd), send); }));
  SKIFF_RETURN_IF_ERROR(sent);
  SKIFF_RETURN_IF_ERROR(saved);
  for (const std::string& name : asked)
    context.events->Publish({"image", "save", name, {{"name", name}}});
  return absl::OkStatus();
}

absl::Status ServeImageImport(const Context& context, Exchange& exchange) {
  SKIFF_RETURN_IF_ERROR(CheckNativePlatform(exchange.Query("platform")));
  runtime::NewImage image{.keep_replaced = true};
  if (const std::string repository = exchange.Query("repo"); !repository.empty()) {
    SKIFF_ASSIGN_OR_RETURN(image.names.emplace_back(),
                           ParseNewTag(JoinNameAndTag(repository, exchange.Query("tag"))));
  }
  Json config = Json::Object();
  SKIFF_RETURN_IF_ERROR(images::ApplyConfigChanges(exchange.QueryAll("changes"), &config));
  SKIFF_ASSIGN_OR_RETURN(const std::unique_ptr<runtime::Staging> staging,
                         context.store()->NewStaging());
  SKIFF_ASSIGN_OR_RETURN(image.diff_ids.emplace_back(), StageImportedLayer(*staging, exchange));
  std::string comment = exchange.Query("message");
  if (comment.empty()) comment = "Imported from " + exchange.Query("fromSrc");
  const std::string created = FormatTimestamp(Now());
  const runtime::Platform platform = runtime::NativePlatform();
  image.config =
      JsonObject(
          {{"architecture", platform.architecture},
           {"os", platform.os},
           {"created", created},
           {"config", std::move(config)},
           {"history", std::vector{JsonObject({{"created", created}, {"comment", comment}})}},
           {"rootfs", JsonObject({{"type", "layers"}, {"diff_ids", image.diff_ids}})}})
          .ToString();
  SKIFF_RETURN_IF_ERROR(context.store()->Commit(*staging, {image}).status());
  const std::string id = runtime::DigestOf(image.config);
  context.events->Publish({"image", "import", id, {{"name", id}}});
  return exchange.SendJson(JsonObject({{"status", id}}));
}

}  // namespace skiff::docker
