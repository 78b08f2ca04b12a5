#include "blobs/remote_blob_store.h"

#include <atomic>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/backoff.h"
#include "base/clock.h"
#include "base/status.h"
#include "blobs/blob_endpoint.h"
#include "blobs/blob_readers.h"
#include "client/remote/server_pool.h"
#include "client/remote/wire_format.h"
#include "client/run_data.h"
#include "runtime/image/digest.h"

namespace skiff::blobs {
namespace {

constexpr Backoff kBlobRetryBackoff{absl::Milliseconds(50), absl::Milliseconds(500)};

class RemoteBlobStore final : public BlobStore,
                              public std::enable_shared_from_this<RemoteBlobStore> {
 public:
  RemoteBlobStore(BlobTransport transport, absl::Duration patience)
      : transport_(std::move(transport)), patience_(patience) {}

  absl::StatusOr<bool> AllNodesReadBlobs(const std::string& name_space) override {
    SKIFF_ASSIGN_OR_RETURN(const std::string answer, CallOnce(name_space, "status"));
    return answer == "true";
  }
  absl::StatusOr<std::unique_ptr<BlobWriter>> Create(const std::string& name_space, int64_t size,
                                                     Heartbeat heartbeat) override;
  absl::StatusOr<std::unique_ptr<BlobReader>> Open(const std::string& name_space,
                                                   const std::string& id,
                                                   Heartbeat heartbeat) override {
    const std::optional<int64_t> size = client::BlobSize(id);
    if (!size) return absl::InvalidArgumentError(absl::StrCat("\"", id, "\" is not a blob's ID"));
    return ReadRanges(*size, [self = shared_from_this(), name_space, id,
                              heartbeat = std::move(heartbeat)](int64_t offset, size_t bytes) {
      return self->Call(
          heartbeat, name_space, "read",
          {{"id", id}, {"offset", absl::StrCat(offset)}, {"bytes", absl::StrCat(bytes)}});
    });
  }
  absl::Status Renew(const std::string& name_space, const std::string& lease) override {
    return CallOnce(name_space, "renew", {{"lease", lease}}).status();
  }
  absl::Status Release(const std::string& name_space, const std::string& lease) override {
    return CallOnce(name_space, "release", {{"lease", lease}}).status();
  }
  absl::StatusOr<std::vector<std::string>> StillNamed(
      const std::string& name_space, const std::vector<std::string>& ids) override {
    SKIFF_ASSIGN_OR_RETURN(const std::string answer,
                           CallOnce(name_space, "named", {}, absl::StrJoin(ids, "\n")));
    return std::vector<std::string>(absl::StrSplit(answer, '\n', absl::SkipEmpty()));
  }

  absl::StatusOr<std::string> CallOnce(const std::string& name_space, const std::string& operation,
                                       const http::HeaderList& parameters = {},
                                       absl::string_view body = "") const {
    auto answer = CallBlobEndpoint(transport_, name_space, operation, parameters, body);
    if (!absl::IsCancelled(answer.status())) return answer;
    return absl::UnavailableError(answer.status().message());
  }

  absl::StatusOr<std::string> Call(const Heartbeat& heartbeat, const std::string& name_space,
                                   const std::string& operation, const http::HeaderList& parameters,
                                   absl::string_view body = "") const {
    const absl::Duration deadline = SystemClock().Monotonic() + patience_;
    for (int failures = 0;; ++failures) {
      if (heartbeat) SKIFF_RETURN_IF_ERROR(heartbeat());
      auto answer = CallBlobEndpoint(transport_, name_space, operation, parameters, body);
      if (absl::IsCancelled(answer.status())) {
        return absl::UnavailableError(answer.status().message());
      }
      if (!absl::IsUnavailable(answer.status()) || SystemClock().Monotonic() >= deadline) {
        return answer;
      }
      http::Cancellation().Sleep(kBlobRetryBackoff.Delay(failures));
    }
  }

 private:
  const BlobTransport transport_;
  const absl::Duration patience_;
};

class RemoteBlobWriter final : public BlobWriter {
 public:
  RemoteBlobWriter(std::shared_ptr<RemoteBlobStore> store, std::string name_space,
                   std::string upload, Heartbeat heartbeat)
      : store_(std::move(store)),
        name_space_(std::move(name_space)),
        upload_(std::move(upload)),
        heartbeat_(std::move(heartbeat)) {}
  ~RemoteBlobWriter() override {
    if (reachable_) store_->CallOnce(name_space_, "end", {{"upload", upload_}}).IgnoreError();
  }

  absl::Status Write(absl::string_view data) override {
    hash_.Update(data);
    while (!data.empty()) {
      const size_t count = std::min(data.size(), kUploadChunkBytes - chunk_.size());
      chunk_.append(data.data(), count);
      data.remove_prefix(count);
      if (chunk_.size() == kUploadChunkBytes) SKIFF_RETURN_IF_ERROR(SendChunk());
    }
    return absl::OkStatus();
  }

  absl::StatusOr<LeasedBlob> Finish() override {
    if (!chunk_.empty()) SKIFF_RETURN_IF_ERROR(SendChunk());
    std::string answer;
    while (answer.empty()) {
      SKIFF_ASSIGN_OR_RETURN(answer, Call("finish", ""));
    }
    const std::pair<std::string, std::string> parts = absl::StrSplit(answer, ' ');
    if (parts.first == IdOfDigest(hash_.Finish(), sent_))
      return LeasedBlob{parts.first, parts.second};
    store_->Release(name_space_, parts.second).IgnoreError();
    return absl::DataLossError("the server has received other bytes than were sent");
  }

 private:
  absl::StatusOr<std::string> Call(const std::string& operation, absl::string_view body) {
    auto answer = store_->Call(heartbeat_, name_space_, operation,
                               {{"upload", upload_}, {"offset", absl::StrCat(sent_)}}, body);
    reachable_ = !absl::IsUnavailable(answer.status());
    return answer;
  }

  absl::Status SendChunk() {
    SKIFF_RETURN_IF_ERROR(Call("write", chunk_).status());
    sent_ += std::ssize(chunk_);
    chunk_.clear();
    return absl::OkStatus();
  }

  const std::shared_ptr<RemoteBlobStore> store_;
  const std::string name_space_;
  const std::string upload_;
  const Heartbeat heartbeat_;
  runtime::Sha256 hash_;
  std::string chunk_;
  int64_t sent_ = 0;
  bool reachable_ = true;
};

absl::StatusOr<std::unique_ptr<BlobWriter>> RemoteBlobStore::Create(const std::string& name_space,
                                                                    int64_t size,
                                                                    Heartbeat heartbeat) {
  SKIFF_ASSIGN_OR_RETURN(std::string upload,
                         Call(heartbeat, name_space, "begin", {{"size", absl::StrCat(size)}}));
  return std::make_unique<RemoteBlobWriter>(shared_from_this(), name_space, std::move(upload),
                                            std::move(heartbeat));
}

}  // namespace

std::shared_ptr<BlobStore> ConnectBlobStore(BlobTransport transport, absl::Duration patience) {
  return std::make_shared<RemoteBlobStore>(std::move(transport), patience);
}

absl::StatusOr<std::string> CallBlobEndpoint(const BlobTransport& transport,
                                             const std::string& name_space,
                                             const std::string& operation,
                                             const http::HeaderList& parameters,
                                             absl::string_view body) {
  BlobRequest request{
      name_space, operation == "read" ? "GET" : "POST", "", body,
      absl::Seconds(operation == "copy" || operation == "end" || operation == "named" ? 10 : 70)};
  if (operation == "status" && name_space.empty())
    request.timeout = absl::Seconds(5);  // Of a peer.
  client::AddQuery(kBlobOperationParameter, operation, &request.query);
  for (const auto& [name, value] : parameters) client::AddQuery(name, value, &request.query);
  absl::StatusOr<http::ClientResponse> response = transport(request);
  if (absl::IsDeadlineExceeded(response.status())) {
    return absl::UnavailableError(response.status().message());
  }
  SKIFF_RETURN_IF_ERROR(response.status());
  int code = 0;
  if (absl::SimpleAtoi(response->Header(kBlobCodeHeader), &code)) {
    if (code == 0) return std::move(response->body);
    return absl::Status(static_cast<absl::StatusCode>(code), response->body);
  }
  if (response->status == 401 || response->status == 403) {
    return client::StatusOfResponse(*response);
  }
  if (response->status >= 500 || response->status == 429) {
    return absl::UnavailableError(client::StatusOfResponse(*response).message());
  }
  return absl::UnimplementedError("the server is too old to store blobs; upgrade Skiff there");
}

BlobTransport TransportToServers(std::function<absl::StatusOr<BlobServers>()> servers,
                                 http::Cancellation* closing) {
  struct Connection {
    http::Client http;
    std::atomic<size_t> current = 0;
  };
  return [servers = std::move(servers), closing, connection = std::make_shared<Connection>()](
             const BlobRequest& call) -> absl::StatusOr<http::ClientResponse> {
    if (closing->cancelled()) return absl::CancelledError("the cluster is closed");
    SKIFF_ASSIGN_OR_RETURN(BlobServers known, servers());
    if (known.addresses.empty()) return absl::UnavailableError("no server is known");
    std::string target = kBlobRoute + call.query;
    client::AddQuery("namespace", call.name_space, &target);
    for (size_t left = known.addresses.size();; --left) {
      size_t tried = connection->current;
      http::ClientRequest request = client::RequestToServer(
          known.addresses[tried % known.addresses.size()], target, known.tls);
      request.method = call.method;
      request.borrowed_body = call.body;
      request.timeout = call.timeout;
      http::Cancellation cancellation(closing);
      auto response = connection->http.Do(std::move(request), {}, &cancellation);
      // Uploads under way are known only to this server, so it is kept while its endpoint answers.
      if (response.ok() && !response->Header(kBlobCodeHeader).empty()) return response;
      if (response.ok() && response->status == 403) return response;
      connection->current.compare_exchange_strong(tried, tried + 1);
      const bool is_older = response.ok() && response->status == 404;
      if (!is_older || left == 1) return response;
    }
  };
}

}  // namespace skiff::blobs
