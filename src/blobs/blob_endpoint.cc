#include "blobs/blob_endpoint.h"

#include <atomic>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "blobs/blob_readers.h"

namespace skiff::blobs {
namespace {

constexpr int64_t kLargestReadBytes = 4 << 20;
constexpr int kMostUploadsPerNamespace = 256;
constexpr absl::Duration kUploadExpiryPeriod = absl::Seconds(5);
constexpr absl::Duration kLongestPoll = absl::Milliseconds(500);

absl::StatusOr<int64_t> NumberParameter(const http::Request& request, const char* name,
                                        int64_t least) {
  int64_t number = 0;
  if (absl::SimpleAtoi(request.Query(name), &number) && number >= least) return number;
  return absl::InvalidArgumentError(absl::StrCat("the parameter ", name, " is not a valid number"));
}

int HttpStatusOfBlobCode(absl::StatusCode code) {
  using Code = absl::StatusCode;
  constexpr std::pair<Code, int> kStatuses[] = {
      {Code::kOk, 200},          {Code::kInvalidArgument, 400},  {Code::kPermissionDenied, 403},
      {Code::kNotFound, 404},    {Code::kAborted, 409},          {Code::kUnimplemented, 501},
      {Code::kUnavailable, 503}, {Code::kResourceExhausted, 507}};
  for (const auto& [each, status] : kStatuses) {
    if (each == code) return status;
  }
  return 500;
}

absl::StatusOr<std::string> EmptyBodyOr(absl::Status status) {
  if (status.ok()) return "";
  return status;
}

}  // namespace

struct BlobEndpoint::Upload {
  absl::Duration longest_idle;
  std::atomic<int64_t> last_request_ms = 0;  // Monotonic.
  std::atomic<bool> ended = false;

  Mutex mutex;
  CondVar finished;
  std::unique_ptr<BlobWriter> writer
      ABSL_GUARDED_BY(mutex);  // Null once it finishes or has failed.
  int64_t received ABSL_GUARDED_BY(mutex) = 0;
  std::optional<absl::StatusOr<std::string>> result ABSL_GUARDED_BY(mutex);

  void Touch() { last_request_ms = absl::ToInt64Milliseconds(SystemClock().Monotonic()); }
};

http::Response BlobEndpoint::ResponseOf(absl::StatusOr<std::string> result) {
  const absl::Status status = result.status();
  http::Response response = http::Response::Text(
      HttpStatusOfBlobCode(status.code()),
      result.ok() ? *std::move(result) : std::string(status.message()), "application/octet-stream");
  response.headers.emplace_back(kBlobCodeHeader, absl::StrCat(static_cast<int>(status.code())));
  return response;
}

http::Response BlobEndpoint::Handle(BlobCaller caller, const std::string& name_space,
                                    const http::Request& request) {
  return ResponseOf(Dispatch(caller, name_space, request));
}

absl::StatusOr<std::string> BlobEndpoint::Dispatch(BlobCaller caller, const std::string& name_space,
                                                   const http::Request& request) {
  const absl::string_view operation = request.Query(kBlobOperationParameter);
  if (request.method != (operation == "read" ? "GET" : "POST")) {
    return absl::InvalidArgumentError(absl::StrCat("blob=", operation, " has another method"));
  }
  if (operation == "read") return Read(caller, name_space, request);
  if (operation == "write" || operation == "finish" || operation == "end") {
    return Continue(name_space, request);
  }
  if (operation == "begin") {
    SKIFF_ASSIGN_OR_RETURN(const int64_t size, NumberParameter(request, "size", kUnknownSize));
    return Begin(name_space, size);
  }
  if (operation == "status") {
    if (caller == BlobCaller::kMember) return "true";
    SKIFF_ASSIGN_OR_RETURN(const bool all, service_->AllNodesReadBlobs(name_space));
    return all ? "true" : "false";
  }
  const std::string lease(request.Query("lease"));
  if (operation == "renew") return EmptyBodyOr(service_->Renew(name_space, lease));
  if (operation == "release") return EmptyBodyOr(service_->Release(name_space, lease));
  if (operation == "named" && caller == BlobCaller::kNode) {
    SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> named,
                           service_->StillNamed(name_space, absl::StrSplit(request.body, '\n')));
    return absl::StrJoin(named, "\n");
  }
  if (operation == "copy" && caller == BlobCaller::kMember) {
    SKIFF_ASSIGN_OR_RETURN(const bool done,
                           service_->CopyHere({name_space, std::string(request.Query("id"))}));
    return done ? "done" : "";
  }
  return absl::InvalidArgumentError(absl::StrCat("blob=", operation, " is not an operation"));
}

absl::StatusOr<std::string> BlobEndpoint::Read(BlobCaller caller, const std::string& name_space,
                                               const http::Request& request) {
  SKIFF_ASSIGN_OR_RETURN(const int64_t offset, NumberParameter(request, "offset", 0));
  SKIFF_ASSIGN_OR_RETURN(int64_t bytes, NumberParameter(request, "bytes", 0));
  bytes = std::min(bytes, kLargestReadBytes);
  const std::string id(request.Query("id"));
  SKIFF_ASSIGN_OR_RETURN(const std::unique_ptr<BlobReader> reader,
                         caller == BlobCaller::kMember ? service_->OpenHere({name_space, id})
                                                       : service_->Open(name_space, id, nullptr));
  std::string range;
  range.reserve(static_cast<size_t>(bytes));
  SKIFF_RETURN_IF_ERROR(AppendRange(reader.get(), offset, bytes, &range));
  return range;
}

absl::StatusOr<std::string> BlobEndpoint::Begin(const std::string& name_space, int64_t size) {
  const auto upload = std::make_shared<Upload>();
  // The client of a stream may wait long for its source, and cannot begin again.
  upload->longest_idle = size == kUnknownSize ? absl::Hours(1) : absl::Minutes(1);
  upload->Touch();
  const auto heartbeat = [ended = &upload->ended] {
    return *ended ? absl::AbortedError("the upload was ended") : absl::OkStatus();
  };
  {
    const MutexLock lock(&upload->mutex);
    SKIFF_ASSIGN_OR_RETURN(upload->writer, service_->Create(name_space, size, heartbeat));
  }
  SKIFF_RETURN_IF_ERROR(expiry_.RunWithin(kUploadExpiryPeriod));
  std::string name = RandomHex(16);
  const MutexLock lock(&mutex_);
  if (std::distance(uploads_.lower_bound({name_space, ""}),
                    uploads_.lower_bound({name_space, "g"})) >= kMostUploadsPerNamespace) {
    return absl::UnavailableError(absl::StrCat("namespace ", name_space, " has ",
                                               kMostUploadsPerNamespace, " uploads under way"));
  }
  uploads_[{name_space, name}] = upload;
  return name;
}

absl::StatusOr<std::string> BlobEndpoint::Continue(const std::string& name_space,
                                                   const http::Request& request) {
  const absl::string_view operation = request.Query(kBlobOperationParameter);
  std::shared_ptr<Upload> upload;
  {
    const MutexLock lock(&mutex_);
    const auto found = uploads_.find({name_space, std::string(request.Query("upload"))});
    if (found == uploads_.end()) {
      return absl::AbortedError("the server no longer has the upload; it may have restarted");
    }
    upload = found->second;
    if (operation == "end") {
      upload->ended = true;
      uploads_.erase(found);
      return "";
    }
  }
  upload->Touch();
  SKIFF_ASSIGN_OR_RETURN(const int64_t offset, NumberParameter(request, "offset", 0));
  {
    const MutexLock lock(&upload->mutex);
    if (upload->result) return *upload->result;
    const int64_t size = std::ssize(request.body);
    if (size > 0 && offset <= upload->received - size) return "";
    if (offset != upload->received || (operation == "write" && upload->writer == nullptr)) {
      return absl::AbortedError(absl::StrCat("the upload is at byte ", upload->received));
    }
    if (operation == "write") {
      upload->received += size;
      const absl::Status written = upload->writer->Write(request.body);
      if (written.ok()) return "";
      upload->writer.reset();
      return *(upload->result = written);
    }
  }
  return Finish(upload);
}

absl::StatusOr<std::string> BlobEndpoint::Finish(const std::shared_ptr<Upload>& upload) {
  std::unique_ptr<BlobWriter> writer;
  {
    const MutexLock lock(&upload->mutex);
    writer = std::move(upload->writer);
  }
  if (writer != nullptr) {
    finishers_.Run([upload, writer = std::move(writer)]() mutable {
      absl::StatusOr<LeasedBlob> blob = writer->Finish();
      writer.reset();
      // The client would repeat its request after kUnavailable, but this upload is over.
      if (absl::IsUnavailable(blob.status())) blob = absl::AbortedError(blob.status().message());
      const MutexLock lock(&upload->mutex);
      upload->result = blob.ok() ? absl::StatusOr<std::string>(blob->id + " " + blob->lease)
                                 : absl::StatusOr<std::string>(blob.status());
      upload->finished.NotifyAll();
    });
  }
  const MutexLock lock(&upload->mutex);
  upload->finished.AwaitFor(&upload->mutex, kLongestPoll, [&]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
    return upload->result.has_value();
  });
  return upload->result.value_or(absl::StatusOr<std::string>(""));
}

absl::Duration BlobEndpoint::Expire() {
  std::vector<std::shared_ptr<Upload>> expired;  // Their files are deleted outside the lock.
  const MutexLock lock(&mutex_);
  std::erase_if(uploads_, [&expired](const auto& entry) {
    Upload& upload = *entry.second;
    const absl::Duration last = absl::Milliseconds(upload.last_request_ms.load());
    if (SystemClock().Monotonic() - last < upload.longest_idle) return false;
    upload.ended = true;
    expired.push_back(entry.second);
    return true;
  });
  return uploads_.empty() ? absl::InfiniteDuration() : kUploadExpiryPeriod;
}

}  // namespace skiff::blobs
