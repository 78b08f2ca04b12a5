#include "images/image_routes.h"

#include <unistd.h>

#include <cerrno>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "api/errors.h"
#include "apiserver/http/answer.h"
#include "base/image_reference.h"
#include "base/status.h"
#include "images/stream_reader.h"
#include "sdk/images/image_definition.h"
#include "sdk/transport/user_client.h"

namespace skiff::images {
namespace {

constexpr char kImagesGroup[] = "images.skiff.dev";
constexpr size_t kMostDefinitionBytes = 8 << 20;

// The files of a build that came with its request. Their paths are only labels on the server.
class UploadedInputs final : public sdk::BuildInputs {
 public:
  // Stores the rest of `body`, so that the upload does not wait for the steps.
  absl::Status Receive(const ImageDefinition& definition, const api::JsonValue* described,
                       StreamReader* body, runtime::ImageStore* store) {
    const std::vector<sdk::BuildInput> inputs = sdk::InputsOfDefinition(definition);
    if (inputs.size() != (described == nullptr ? 0 : described->items().size())) {
      return api::BadRequest(
          "inputs must have an entry for the rootfs and for each step with files");
    }
    for (size_t i = 0; i < inputs.size(); ++i) {
      const api::JsonValue& entry = described->items()[i];
      Upload& upload = uploads_[inputs[i]];
      upload.digest = entry.TextOf("digest");
      if (!IsSha256Digest(upload.digest)) return api::BadRequest("an input has no sha256 digest");
      size_t size = 0;
      if (!absl::SimpleAtoi(entry.TextOf("size"), &size)) {
        has_content_ = false;
        continue;
      }
      if (staging_ == nullptr) {
        SKIFF_ASSIGN_OR_RETURN(staging_, store->NewStaging());
      }
      SKIFF_ASSIGN_OR_RETURN(upload.file, staging_->NewScratchFile());
      SKIFF_RETURN_IF_ERROR(Store(body, size, upload.file.get()));
    }
    SKIFF_ASSIGN_OR_RETURN(const absl::string_view rest, body->Read());
    return rest.empty() ? absl::OkStatus() : api::BadRequest("the body is longer than its inputs");
  }

  absl::StatusOr<std::string> Digest(const sdk::BuildInput& input) override {
    return uploads_.at(input).digest;
  }
  bool HasContent() const override { return has_content_; }
  absl::StatusOr<runtime::ByteSource> Open(const sdk::BuildInput& input) override {
    const int fd = uploads_.at(input).file.get();
    if (lseek(fd, 0, SEEK_SET) != 0) return ErrnoStatus(errno, "read the upload");
    return runtime::ReadFrom(fd);
  }

 private:
  struct Upload {
    std::string digest;
    UniqueFd file;
  };

  absl::Status Store(StreamReader* body, size_t size, int fd) const {
    while (size > 0) {
      SKIFF_ASSIGN_OR_RETURN(const absl::string_view piece, body->Read(size));
      if (piece.empty()) return api::BadRequest("the body is shorter than its inputs");
      SKIFF_RETURN_IF_ERROR(runtime::CheckDiskReserve(staging_->path()));
      SKIFF_RETURN_IF_ERROR(runtime::WriteAllTo(fd, piece));
      size -= piece.size();
    }
    return absl::OkStatus();
  }

  std::unique_ptr<runtime::Staging> staging_;
  std::map<sdk::BuildInput, Upload> uploads_;
  bool has_content_ = true;
};

// Answers one request with lines of JSON. Its methods may be called on any thread.
class ImageAnswer : public std::enable_shared_from_this<ImageAnswer> {
 public:
  ImageAnswer(std::shared_ptr<http::Exchange> exchange, Executor* loop)
      : exchange_(std::move(exchange)), loop_(loop) {}

  // Connects `feed` to the request's body.
  void ReadBody(const std::shared_ptr<StreamReader::Feed>& feed) {
    OnLoop([this, feed] {
      feed->Attach([exchange = exchange_](bool paused) { exchange->PauseBody(paused); });
      exchange_->ReadBody({[feed](std::string data) { feed->Push(std::move(data)); },
                           [feed] { feed->End(absl::OkStatus()); }});
    });
  }

  // After this, errors are lines of a response with status 200.
  void Begin() {
    OnLoop([this] {
      http::Response head;
      head.headers.emplace_back("Content-Type", "application/jsonl");
      exchange_->Start(std::move(head));
      begun_ = true;
    });
  }

  void Progress(const std::string& text) {
    OnLoop([this, line = absl::StrCat(R"({"progress":)", api::JsonString(text), "}\n")] {
      if (begun_) exchange_->Write({apiserver::http::Shared(line)});
    });
  }

  // The exchange is released on its loop.
  void End(const absl::StatusOr<std::string>& reference) {
    OnLoop([this, reference] {
      const std::shared_ptr<http::Exchange> exchange = std::move(exchange_);
      if (!begun_ && !reference.ok()) {
        return apiserver::http::SendError(*exchange, reference.status());
      }
      std::string line = LastLine(reference);
      if (!begun_) return apiserver::http::SendJson(*exchange, 200, std::move(line));
      exchange->Write({apiserver::http::Shared(line + "\n")});
      exchange->Finish();
    });
  }

  Executor* loop() const { return loop_; }

 private:
  static std::string LastLine(const absl::StatusOr<std::string>& reference) {
    if (!reference.ok()) {
      const metav1::Status status = api::ToMetaStatus(reference.status());
      return absl::StrCat(R"({"error":{"code":)", status.code(), R"(,"reason":)",
                          api::JsonString(status.reason()), R"(,"message":)",
                          api::JsonString(status.message()), "}}");
    }
    if (reference->empty()) return R"({"needsInputs":true})";
    return absl::StrCat(R"({"reference":)", api::JsonString(*reference), "}");
  }

  void OnLoop(std::function<void()> task) {
    loop_->Post([self = shared_from_this(), task = std::move(task)] { task(); });
  }

  std::shared_ptr<http::Exchange> exchange_;  // The loop's, as is `begun_`.
  Executor* const loop_;
  bool begun_ = false;
};

absl::Status RunForRequest(ImageService* service, const apiserver::http::RoutedRequest& request,
                           const std::shared_ptr<ImageAnswer>& answer, ImageService::Work work) {
  SKIFF_ASSIGN_OR_RETURN(
      const auto cancellation,
      service->Start(
          std::move(work), [answer](const std::string& text) { answer->Progress(text); },
          [answer](const absl::StatusOr<std::string>& reference) { answer->End(reference); }));
  request.exchange->OnClose([cancellation] { cancellation->Cancel(); });
  return absl::OkStatus();
}

// A loaded name takes precedence over its registry for every pod of the cluster.
absl::Status AuthorizeImageName(const apiserver::Authorizer& authorizer,
                                const apiserver::UserPtr& user, const std::string& name_space,
                                const std::string& name) {
  SKIFF_ASSIGN_OR_RETURN(const std::string full, sdk::CheckNewImageName(name));
  const std::string own = sdk::ClusterRepository(name_space, "");
  if (full.starts_with(own)) return absl::OkStatus();
  return Annotate(apiserver::Permit(authorizer, {.user = user.get(),
                                                 .verb = "create",
                                                 .group = kImagesGroup,
                                                 .version = "v1",
                                                 .resource = "names"}),
                  absl::StrCat("the image name ", name, " does not begin with ", own));
}

bool NamesBuilds(const apiserver::http::RequestInfo& info) {
  return info.group == kImagesGroup && info.version == "v1" && info.resource == "builds" &&
         info.verb == "create" && !info.name_space.empty() && info.name.empty();
}

}  // namespace

bool ImageRoutes::IsBuild(const http::Request& request) {
  return request.path.ends_with("/builds") && NamesBuilds(apiserver::http::InfoOf(request));
}

bool ImageRoutes::Serve(const apiserver::http::RoutedRequest& request) {
  const apiserver::http::RequestInfo& info = request.info;
  const bool is_snapshot = info.subresource == "image" && info.group.empty() &&
                           info.version == "v1" && info.resource == "pods" &&
                           info.verb == "create" && !info.name_space.empty() && info.rest.empty();
  if (!is_snapshot && !NamesBuilds(info)) return false;
  const absl::Status started = request.exchange->request().HasQuery("dryRun")
                                   ? api::BadRequest("dryRun is not supported for images")
                               : is_snapshot ? StartSnapshot(request)
                                             : StartBuild(request);
  if (!started.ok()) apiserver::http::SendError(*request.exchange, started);
  return true;
}

absl::Status ImageRoutes::StartSnapshot(const apiserver::http::RoutedRequest& request) {
  const http::Request& asked = request.exchange->request();
  const ContainerImageQuery query{
      std::string(request.info.name_space), std::string(request.info.name),
      std::string(asked.Query("container")), std::string(asked.Query("name"))};
  if (!query.name.empty()) {
    SKIFF_RETURN_IF_ERROR(
        AuthorizeImageName(*request.authorizer, request.user, query.name_space, query.name));
  }
  return RunForRequest(
      service_, request, std::make_shared<ImageAnswer>(request.exchange, request.loop),
      [query](const ImageTask& task) { return ImageService::Snapshot(task, query); });
}

absl::Status ImageRoutes::StartBuild(const apiserver::http::RoutedRequest& request) {
  const auto answer = std::make_shared<ImageAnswer>(request.exchange, request.loop);
  const auto work = [this, answer, name_space = std::string(request.info.name_space),
                     authorizer = request.authorizer,
                     user = request.user](ImageTask task) -> absl::StatusOr<std::string> {
    StreamReader body(answer->loop(), task.cancellation);
    answer->ReadBody(body.feed());
    SKIFF_ASSIGN_OR_RETURN(const std::string line, body.ReadLine(kMostDefinitionBytes));
    SKIFF_ASSIGN_OR_RETURN(api::JsonValue head, api::JsonValue::Parse(line));
    if (head.Find("definition") == nullptr) return api::BadRequest("the definition is missing");
    SKIFF_ASSIGN_OR_RETURN(const ImageDefinition definition,
                           sdk::ParseImageDefinition(*head.Find("definition")));
    SKIFF_RETURN_IF_ERROR(sdk::CheckImageDefinition(definition));
    for (const std::string& tag : sdk::TagsOfDefinition(definition)) {
      SKIFF_RETURN_IF_ERROR(AuthorizeImageName(*authorizer, user, name_space, tag));
    }
    UploadedInputs inputs;
    SKIFF_RETURN_IF_ERROR(inputs.Receive(definition, head.Find("inputs"), &body, task.store()));
    answer->Begin();
    sdk::UserClient client(client_, authorizer, user);
    sdk::Objects objects(&client, task.loop, client_);
    task.objects = &objects;
    task.is_trusted =
        apiserver::Permit(
            *authorizer,
            {.user = user.get(), .verb = "*", .group = "*", .version = "*", .resource = "*"})
            .ok();
    return service_->Build(task, definition, name_space, &inputs);
  };
  return RunForRequest(service_, request, answer, work);
}

}  // namespace skiff::images
