#include "server/workers/image_server.h"

#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/json_value.h"
#include "apiserver/http/answer.h"
#include "base/image_reference.h"
#include "base/status.h"
#include "base/user_namespace.h"
#include "node/containers/container_export.h"
#include "runtime/image/layer_transfer.h"

namespace skiff::server {
namespace {

constexpr int kImageServerThreads = 2;
constexpr size_t kQueuedLayerBytes = 1 << 20;

// One request. It alternates between the pool, for the disk, and the loop, for the socket.
class ImageResponse : public std::enable_shared_from_this<ImageResponse> {
 public:
  ImageResponse(std::shared_ptr<http::Exchange> exchange, Executor* loop, WorkPool* pool)
      : exchange_(std::move(exchange)), loop_(loop), pool_(pool) {}

  void Begin(const runtime::ImageStore* store) {
    const http::Request& request = exchange_->request();
    if (request.Flag("list")) return OnPool([store] { return node::DescribeLoadedImages(*store); });
    OnPool(
        [this, store, reference = std::string(request.Query("reference")),
         layer = std::string(request.Query("layer"))] { return Open(*store, reference, layer); });
  }

 private:
  // The reference moves to the loop with the result, so that the exchange is released there.
  void OnPool(std::function<absl::StatusOr<std::string>()> work) {
    pool_->Run([self = shared_from_this(), work = std::move(work)]() mutable {
      absl::StatusOr<std::string> bytes = work();
      Executor* const loop = self->loop_;
      loop->Post([self = std::move(self), bytes = std::move(bytes)]() mutable {
        self->Send(std::move(bytes));
      });
    });
  }

  absl::StatusOr<std::string> Open(const runtime::ImageStore& store, const std::string& reference,
                                   const std::string& layer) {
    // A pod may name its image by ID, which a node's parser takes for a tag of Docker Hub.
    const absl::string_view id = absl::StripPrefix(reference, "docker.io/library/");
    const bool by_id = IsSha256Digest(id);
    const auto image = store.Find(by_id ? id : reference);
    // A node pulls a registry's image itself, but no registry finds one by its ID.
    if (!image.ok() || (image->pulled && !(by_id && image->credential_keys.empty()))) {
      return absl::NotFoundError(
          absl::StrCat("image ", reference, " is not loaded on this server"));
    }
    if (Rootless()) {
      return absl::NotFoundError(absl::StrCat(
          "image ", reference, " is not shared, because this server runs without root and does ",
          "not have its file owners; use a registry, or run the server as root"));
    }
    if (layer.empty()) {
      SKIFF_ASSIGN_OR_RETURN(const std::string config, store.ReadConfig(image->id));
      api::JsonValue json = api::JsonValue::Object();
      json.Member("config") = api::JsonValue::String(config);
      json.Member("id") = api::JsonValue::String(image->id);
      json.Member("repositoryDigest") = api::JsonValue::String(image->repository_digest);
      json.Member("layers") =
          api::JsonValue::Number(static_cast<int64_t>(image->layer_dirs.size()));
      return json.ToString();
    }
    size_t index = 0;
    if (!absl::SimpleAtoi(layer, &index) || index >= image->layer_dirs.size()) {
      return absl::NotFoundError(absl::StrCat("image ", reference, " has no layer ", layer));
    }
    packer_ = std::make_unique<runtime::LayerPacker>(image->layer_dirs[index]);
    return packer_->Next();
  }

  void Send(absl::StatusOr<std::string> bytes) {
    if (!started_ && !bytes.ok()) return apiserver::http::SendError(*exchange_, bytes.status());
    if (packer_ == nullptr) return apiserver::http::SendJson(*exchange_, 200, *std::move(bytes));
    if (!std::exchange(started_, true)) {
      http::Response head;
      head.headers.emplace_back("Content-Type", "application/x-tar");
      exchange_->Start(std::move(head));
    }
    // After an error the end mark is missing, which tells the client.
    if (!bytes.ok() || bytes->empty()) return exchange_->Finish();
    if (exchange_->Write({apiserver::http::Shared(*std::move(bytes))})) Continue();
  }

  void Continue() {
    if (exchange_->queued_bytes() <= kQueuedLayerBytes) {
      return OnPool([this] { return packer_->Next(); });
    }
    exchange_->OnTaken([self = shared_from_this()] { self->Continue(); });
  }

  const std::shared_ptr<http::Exchange> exchange_;
  Executor* const loop_;
  WorkPool* const pool_;
  std::unique_ptr<runtime::LayerPacker> packer_;
  bool started_ = false;
};

}  // namespace

void ImageServer::Serve(const std::shared_ptr<http::Exchange>& exchange, Executor* loop) {
  MutexLock lock(&mutex_);
  if (pool_ == nullptr) pool_ = std::make_unique<ThreadPool>(kImageServerThreads);
  std::make_shared<ImageResponse>(exchange, loop, pool_.get())->Begin(store_);
}

}  // namespace skiff::server
