#include "sdk/remote/remote_images.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/types.h"
#include "base/callback.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "loops/await.h"
#include "sdk/images/build_context.h"
#include "sdk/images/image_definition.h"
#include "sdk/transport/discovery.h"

namespace skiff::sdk {
namespace {

absl::Status NeedsSkiff(absl::Status status, const char* action) {
  const bool no_route =
      absl::StrContains(status.message(), "the server could not find the requested resource") ||
      absl::StrContains(status.message(), "page not found");
  if (!absl::IsNotFound(status) || !no_route) return status;
  return absl::UnimplementedError(absl::StrCat(
      "this server cannot ", action,
      ": that needs a current Skiff. Build the image there, `skiff image push` it, and use its "
      "reference"));
}

absl::StatusOr<UniqueFd> OpenUploadFile() {
  const char* directory = std::getenv("TMPDIR");  // NOLINT(concurrency-mt-unsafe)
  std::string path = absl::StrCat(directory == nullptr || *directory == '\0' ? "/tmp" : directory,
                                  "/skiff-upload-XXXXXX");
  UniqueFd file(mkostemp(path.data(), O_CLOEXEC));
  if (!file.valid()) return ErrnoStatus(errno, "create a temporary file for the build's inputs");
  unlink(path.c_str());
  return file;
}

}  // namespace

// Sends the definition with the digests of its inputs, and again with the inputs if the server
// lacks them. The request is a line of JSON and then the inputs; the response has a line per event.
class RemoteImages::Build : public std::enable_shared_from_this<Build> {
 public:
  Build(RemoteImages* owner, ImageDefinition definition, ImageBuildOptions options,
        std::function<void(absl::StatusOr<std::string>)> on_end)
      : owner_(owner),
        definition_(std::move(definition)),
        options_(std::move(options)),
        on_end_(std::move(on_end)),
        cancellation_(owner->connection_->closing()) {}

  // Runs on a thread of its own.
  void Run() {
    // Only the server knows which files of a Dockerfile's context decide its cache keys.
    absl::StatusOr<std::string> reference = definition_.dockerfile ? std::string() : SendDigests();
    if (reference.ok() && reference->empty()) reference = SendInputs();
    if (reference.ok() && reference->empty()) {
      reference = absl::InternalError("the server did not accept the files of the build");
    }
    if (!reference.ok()) reference = NeedsSkiff(reference.status(), "build images");
    Report([reference](Build& self) { self.on_end_(reference); });
  }

  // Destroying it cancels the build, and no callback runs afterwards.
  class Handle final : public Subscription {
   public:
    explicit Handle(std::shared_ptr<Build> build) : build_(std::move(build)) {}
    ~Handle() override {
      build_->cancellation_.Cancel();
      Executor* loop = build_->owner_->loop_;
      Await<bool>(loop, [&](client::Callback<bool> done) {
        loop->Post([this, done = std::move(done)]() mutable {
          build_->reporting_ = false;
          std::move(done)(true);
        });
      }).IgnoreError();
    }

   private:
    const std::shared_ptr<Build> build_;
  };

 private:
  void Report(std::function<void(Build&)> call) {
    owner_->loop_->Post([self = shared_from_this(), call = std::move(call)] {
      CallHost([&] {
        if (self->reporting_) call(*self);
        return absl::OkStatus();
      }).IgnoreError();
    });
  }

  std::string Head(const api::JsonValue& inputs) const {
    api::JsonValue head = api::JsonValue::Object();
    head.Member("definition") = EncodeImageDefinition(definition_);
    head.Member("inputs") = inputs;
    return head.ToString();
  }

  absl::StatusOr<std::string> SendDigests() {
    api::JsonValue inputs = api::JsonValue::Array();
    for (const BuildInput& input : InputsOfDefinition(definition_)) {
      SKIFF_ASSIGN_OR_RETURN(const std::string digest, owner_->inputs_.Digest(input));
      inputs.items().emplace_back(api::JsonValue::Object()).Member("digest") =
          api::JsonValue::String(digest);
    }
    return Send(Head(inputs) + "\n");
  }

  absl::StatusOr<std::string> SendInputs() {
    constexpr size_t kLongestInputEntry = 128;
    runtime::ByteSource context;
    if (definition_.dockerfile) {
      SKIFF_ASSIGN_OR_RETURN(context, PackBuildContext(&*definition_.dockerfile));
    }
    const std::vector<BuildInput> all = InputsOfDefinition(definition_);
    api::JsonValue inputs = api::JsonValue::Array();
    // The first line needs the sizes, so it is written last, padded to the room left for it.
    const size_t room = Head(inputs).size() + all.size() * kLongestInputEntry + 1;
    SKIFF_ASSIGN_OR_RETURN(const UniqueFd file, OpenUploadFile());
    off_t end = lseek(file.get(), static_cast<off_t>(room), SEEK_SET);
    for (const BuildInput& input : all) {
      SKIFF_ASSIGN_OR_RETURN(const std::string digest, context&& input.is_rootfs
                                                           ? PackBuildInput(context, file.get())
                                                           : PackBuildInput(input, file.get()));
      const off_t start = std::exchange(end, lseek(file.get(), 0, SEEK_CUR));
      api::JsonValue& entry = inputs.items().emplace_back(api::JsonValue::Object());
      entry.Member("digest") = api::JsonValue::String(digest);
      entry.Member("size") = api::JsonValue::Number(end - start);
    }
    std::string head = Head(inputs);
    head.resize(room, ' ');
    head.back() = '\n';
    errno = ENOSPC;  // A short write sets none.
    if (pwrite(file.get(), head.data(), room, 0) != static_cast<ssize_t>(room)) {
      return ErrnoStatus(errno, "write the build's inputs to a temporary file");
    }
    const auto size = static_cast<size_t>(end);
    void* mapped = mmap(nullptr, size, PROT_READ, MAP_SHARED, file.get(), 0);
    if (mapped == MAP_FAILED) return ErrnoStatus(errno, "map the build's inputs");
    const absl::Cleanup unmap = [&] { munmap(mapped, size); };
    return Send({static_cast<const char*>(mapped), size});
  }

  // Returns the reference, or "" if the server needs the inputs.
  absl::StatusOr<std::string> Send(absl::string_view body) {
    SKIFF_ASSIGN_OR_RETURN(const std::string name_space, PathSegment(options_.name_space));
    std::optional<absl::StatusOr<std::string>> result;
    std::string pending;
    http::BodyStream stream;
    stream.on_data = [&](absl::string_view data) {
      pending.append(data.data(), data.size());
      for (size_t end = 0; !result && (end = pending.find('\n')) != std::string::npos;) {
        result = ReadEvent(pending.substr(0, end));
        pending.erase(0, end + 1);
      }
      return !result.has_value();
    };
    const ApiCall call{.method = "POST",
                       .path = "/apis/images.skiff.dev/v1/namespaces" + name_space + "/builds",
                       .content_type = "application/octet-stream",
                       .timeout = absl::InfiniteDuration(),
                       .borrowed_body = body};
    SKIFF_RETURN_IF_ERROR(owner_->connection_->Call(call, stream, &cancellation_).status());
    return result.value_or(absl::UnavailableError("the build's stream ended without a result"));
  }

  // Returns nothing while the build goes on.
  std::optional<absl::StatusOr<std::string>> ReadEvent(const std::string& line) {
    const absl::StatusOr<api::JsonValue> event = api::JsonValue::Parse(line);
    if (!event.ok()) return absl::InternalError("the server sent a malformed build event");
    if (const api::JsonValue* error = event->Find("error")) {
      int code = 0;
      const absl::Status failure = ErrorOfResponse(
          absl::SimpleAtoi(error->TextOf("code"), &code) ? code : 500, error->ToString());
      // The API has one status code for a conflict and for a step that failed.
      return absl::IsAborted(failure) ? absl::FailedPreconditionError(failure.message()) : failure;
    }
    if (event->Find("needsInputs") != nullptr) return std::string();
    if (event->Find("reference") != nullptr) return event->TextOf("reference");
    if (options_.on_progress != nullptr && !event->TextOf("progress").empty()) {
      Report([text = event->TextOf("progress")](Build& self) { self.options_.on_progress(text); });
    }
    return std::nullopt;
  }

  RemoteImages* const owner_;
  ImageDefinition definition_;  // Only Run uses it.
  const ImageBuildOptions options_;
  const std::function<void(absl::StatusOr<std::string>)> on_end_;
  http::Cancellation cancellation_;
  bool reporting_ = true;  // Only the loop uses it.
};

absl::StatusOr<std::unique_ptr<Subscription>> RemoteImages::StartBuild(
    const ImageDefinition& definition, const ImageBuildOptions& options,
    std::function<void(absl::StatusOr<std::string>)> on_end) {
  SKIFF_RETURN_IF_ERROR(CheckImageDefinition(definition));
  auto build = std::make_shared<Build>(this, definition, options, std::move(on_end));
  SKIFF_RETURN_IF_ERROR(threads_.Start([build] { build->Run(); }));
  return std::make_unique<Build::Handle>(std::move(build));
}

absl::StatusOr<std::string> RemoteImages::SaveContainer(const ContainerImageQuery& query) {
  SKIFF_ASSIGN_OR_RETURN(const std::string pod,
                         ObjectPath(api::ResourceOf<corev1::Pod>(), query.name_space, query.pod));
  const std::string parameters =
      EncodeQuery({{"container", query.container}, {"name", query.name}});
  const absl::StatusOr<api::JsonValue> saved = connection_->CallJson(
      {.method = "POST", .path = pod + "/image" + parameters, .timeout = absl::InfiniteDuration()});
  if (!saved.ok()) return NeedsSkiff(saved.status(), "save a container as an image");
  if (saved->TextOf("reference").empty()) {
    return absl::InternalError("the server did not return the image's reference");
  }
  return saved->TextOf("reference");
}

}  // namespace skiff::sdk
