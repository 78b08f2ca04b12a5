#include "docker/files/file_routes.h"

#include <memory>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/status.h"
#include "docker/files/file_formats.h"
#include "docker/images/image_lookup.h"
#include "docker/streams/node_stream.h"
#include "docker/streams/process_routes.h"
#include "images/container_snapshot.h"

namespace skiff::docker {
namespace {

constexpr char kPathStatHeader[] = "X-Docker-Container-Path-Stat";
constexpr int kMostFileAttempts = 12;

absl::StatusOr<std::string> ReadPathParameter(const Exchange& exchange) {
  const std::string path = exchange.Query("path");
  if (path.empty() || absl::StrContains(path, '\0')) {
    return absl::InvalidArgumentError("bad parameter: path cannot be empty or contain NUL");
  }
  return path[0] == '/' ? path : "/" + path;
}

// Returns "" for an image without a name.
absl::StatusOr<std::string> ReadCommitName(const Exchange& exchange) {
  std::string name = exchange.Query("repo");
  const std::string tag = exchange.Query("tag");
  if (name.empty()) return name;
  if (!tag.empty()) {
    const size_t last = name.find_last_of(":/");
    if (last != std::string::npos && name[last] == ':') name.erase(last);
    absl::StrAppend(&name, ":", tag);
  }
  SKIFF_RETURN_IF_ERROR(sdk::CheckNewImageName(name).status());
  return name;
}

}  // namespace

void FileRoutes::AddRoutes(Router* router) {
  router->Add("HEAD", "/containers/{name}/archive", this, &FileRoutes::StatPath);
  router->Add("GET", "/containers/{name}/archive", this, &FileRoutes::ReadArchive);
  router->Add("PUT", "/containers/{name}/archive", this, &FileRoutes::WriteArchive);
  router->Add("GET", "/containers/{name}/export", this, &FileRoutes::Export);
  router->Add("GET", "/containers/{name}/changes", this, &FileRoutes::Changes);
  router->Add("POST", "/commit", this, &FileRoutes::Commit);
}

absl::Status FileRoutes::WithFiles(const std::string& name_or_id, Exchange& exchange,
                                   absl::FunctionRef<absl::Status(const Target&)> use) {
  SKIFF_ASSIGN_OR_RETURN(ContainerPtr container, containers_->Find(name_or_id));
  for (int attempt = 1;; ++attempt) {
    SKIFF_ASSIGN_OR_RETURN(std::unique_ptr<FilesLease> lease,
                           containers_->OpenFiles(container->id));
    // The pod may have had no node before.
    SKIFF_ASSIGN_OR_RETURN(container, containers_->Find(container->id));
    absl::Status result = use({*container, lease->container_name()});
    lease.reset();
    if (!absl::IsAborted(result) || exchange.responded() || attempt == kMostFileAttempts ||
        !exchange.cancellation()->Sleep(absl::Milliseconds(1 << attempt))) {
      return result;
    }
  }
}

absl::StatusOr<std::string> FileRoutes::DescribePath(const Target& target, const std::string& path,
                                                     Exchange& exchange) {
  const auto answer =
      CallNode(context_, target.container, target.name,
               {.kind = ContainerCall::Kind::kStatPath, .path = path}, *exchange.cancellation());
  if (absl::IsNotFound(answer.status())) {
    return absl::NotFoundError(absl::StrCat("Could not find the file ", exchange.Query("path"),
                                            " in container ", exchange.name()));
  }
  SKIFF_RETURN_IF_ERROR(answer.status());
  SKIFF_ASSIGN_OR_RETURN(const Json stat, FormatPathStat(path, *answer));
  return absl::Base64Escape(stat.ToString());
}

absl::Status FileRoutes::StatPath(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const std::string path, ReadPathParameter(exchange));
  SKIFF_RETURN_IF_ERROR(
      WithFiles(exchange.name(), exchange, [&](const Target& target) -> absl::Status {
        SKIFF_ASSIGN_OR_RETURN(const std::string stat, DescribePath(target, path, exchange));
        exchange.SetHeader(kPathStatHeader, stat);
        return absl::OkStatus();
      }));
  return exchange.Send(200);
}

absl::Status FileRoutes::SendArchive(const Target& target, const ContainerCall& call,
                                     const std::string& path_stat, Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const auto tar,
                         NodeStream::Call(context_, target.container, target.name, call));
  SKIFF_ASSIGN_OR_RETURN(std::string piece, tar->ReadResult(*exchange.cancellation()));
  if (!path_stat.empty()) exchange.SetHeader(kPathStatHeader, path_stat);
  SKIFF_RETURN_IF_ERROR(exchange.StartStream(kTarType));
  while (!piece.empty()) {
    SKIFF_RETURN_IF_ERROR(exchange.Write(piece));
    SKIFF_ASSIGN_OR_RETURN(piece, tar->ReadResult(*exchange.cancellation()));
  }
  containers_->Emit(target.container, path_stat.empty() ? "export" : "archive-path");
  return absl::OkStatus();
}

absl::Status FileRoutes::ReadArchive(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const std::string path, ReadPathParameter(exchange));
  return WithFiles(exchange.name(), exchange, [&](const Target& target) -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(const std::string stat, DescribePath(target, path, exchange));
    return SendArchive(target, {.kind = ContainerCall::Kind::kReadArchive, .path = path}, stat,
                       exchange);
  });
}

absl::Status FileRoutes::Export(Exchange& exchange) {
  return WithFiles(exchange.name(), exchange, [&](const Target& target) {
    return SendArchive(target, {.kind = ContainerCall::Kind::kExportRoot}, "", exchange);
  });
}

absl::Status FileRoutes::WriteArchive(Exchange& exchange) {
  ContainerCall call{.kind = ContainerCall::Kind::kWriteArchive};
  SKIFF_ASSIGN_OR_RETURN(call.path, ReadPathParameter(exchange));
  call.keeps_file_types = exchange.QueryBool("noOverwriteDirNonDir");
  SKIFF_RETURN_IF_ERROR(
      WithFiles(exchange.name(), exchange, [&](const Target& target) -> absl::Status {
        SKIFF_RETURN_IF_ERROR(DescribePath(target, call.path, exchange).status());
        if (exchange.QueryBool("copyUIDGID")) call.user = target.container.config.TextOf("User");
        SKIFF_ASSIGN_OR_RETURN(const auto unpacker,
                               NodeStream::Call(context_, target.container, target.name, call));
        SKIFF_RETURN_IF_ERROR(unpacker->ReadResult(*exchange.cancellation()).status());
        while (true) {
          SKIFF_ASSIGN_OR_RETURN(const absl::string_view piece, exchange.Read());
          if (piece.empty() || !unpacker->Write(std::string(piece))) break;
        }
        unpacker->CloseInput();
        SKIFF_RETURN_IF_ERROR(unpacker->ReadWholeResult(*exchange.cancellation()).status());
        containers_->Emit(target.container, "extract-to-dir");
        return absl::OkStatus();
      }));
  return exchange.Send(200);
}

absl::Status FileRoutes::Changes(Exchange& exchange) {
  return WithFiles(exchange.name(), exchange, [&](const Target& target) -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(
        const std::string answer,
        CallNode(context_, target.container, target.name,
                 {.kind = ContainerCall::Kind::kListChanges}, *exchange.cancellation()));
    return exchange.SendJson(FormatChanges(answer));
  });
}

absl::StatusOr<std::string> FileRoutes::Snapshot(const Target& target, const Json& config,
                                                 Exchange& exchange) {
  const Container& container = target.container;
  const auto edit = [&](sdk::ImageConfig* image) {
    Json& document = image->document();
    Json& step = document.Member("history").items().back();
    for (Json* each : {&step, &document}) {
      each->Member("created") = ToJson(FormatTimestamp(Now()));
      each->Member("author") = ToJson(exchange.Query("author"));
      each->Member("comment") = ToJson(exchange.Query("comment"));
    }
    document.Member("container") = ToJson(container.id);
    document.Member("container_config") = container.config;
    document.Member("config") = config;
    document.Member("config").Member("Image") = ToJson(container.image_id);
  };
  std::string command;
  if (const Json* const words = container.config.Find("Cmd")) {
    for (const Json& word : words->items())
      absl::StrAppend(&command, command.empty() ? "" : " ", word.text());
  }
  // The name of an unnamed build is not shown as a tag.
  const images::ImageTask task{context_.puller,         context_.nodes,
                               context_.loop,           context_.objects,
                               exchange.cancellation(), [](const std::string&) {}};
  SKIFF_ASSIGN_OR_RETURN(
      const std::string reference,
      images::SnapshotContainer(task, container.pod(), target.name, command,
                                {"", sdk::ClusterRepository(context_.name_space, "build")}, edit));
  SKIFF_ASSIGN_OR_RETURN(const runtime::Image image, context_.store()->Find(reference));
  return image.id;
}

absl::Status FileRoutes::Commit(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const Json body, exchange.ReadJson());
  SKIFF_ASSIGN_OR_RETURN(const std::string name, ReadCommitName(exchange));
  SKIFF_ASSIGN_OR_RETURN(const ContainerPtr container,
                         containers_->Find(exchange.Query("container")));
  SKIFF_ASSIGN_OR_RETURN(const Json config,
                         CommittedConfig(container->config, body, exchange.QueryAll("changes")));
  bool pauses = exchange.QueryBool("pause", true) && container->running() && !container->paused();
  if (pauses) {
    const absl::Status paused = SetContainerPaused(*containers_, *container, true);
    pauses = paused.ok();
    if (!paused.ok() && !absl::IsFailedPrecondition(paused)) {
      return Annotate(paused, "cannot commit unless pause is false");
    }
  }
  std::string id;
  absl::Status result =
      WithFiles(container->id, exchange, [&](const Target& target) -> absl::Status {
        SKIFF_ASSIGN_OR_RETURN(id, Snapshot(target, config, exchange));
        return absl::OkStatus();
      });
  if (pauses) result.Update(SetContainerPaused(*containers_, *container, false));
  SKIFF_RETURN_IF_ERROR(result);
  if (!name.empty()) {
    SKIFF_RETURN_IF_ERROR(TagImage(context_.store(), id, name));
    context_.events->Publish({"image", "tag", id, {{"name", name}}});
  }
  containers_->Emit(*container, "commit",
                    {{"comment", exchange.Query("comment")}, {"imageID", id}, {"imageRef", name}});
  return exchange.SendJson(JsonObject({{"Id", id}}), 201);
}

}  // namespace skiff::docker
