#include "blobs/blob_peers.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/clock.h"
#include "blobs/blob_readers.h"
#include "client/run_data.h"

namespace skiff::blobs {
namespace {

constexpr absl::Duration kCopyPoll = absl::Milliseconds(500);
// How long an upload waits while no other member answers.
constexpr absl::Duration kLongestPeerOutage = absl::Seconds(15);

}  // namespace

BlobTransport BlobPeers::TransportTo(const std::string& address) {
  const MutexLock lock(&mutex_);
  BlobTransport& transport = transports_[address];
  if (transport != nullptr) return transport;
  const auto servers = [server = server_, address]() -> absl::StatusOr<BlobServers> {
    SKIFF_ASSIGN_OR_RETURN(http::ClientTls tls, server->PeerTls());
    return BlobServers{{address}, std::move(tls)};
  };
  return transport = TransportToServers(servers, closing_);
}

absl::StatusOr<std::vector<std::string>> BlobPeers::Addresses() {
  SKIFF_ASSIGN_OR_RETURN(std::vector<std::string> addresses, server_->Peers());
  const MutexLock lock(&mutex_);
  const auto found = absl::c_find(addresses, preferred_);
  if (found != addresses.end()) std::iter_swap(found, addresses.begin());
  return addresses;
}

void BlobPeers::Prefer(const std::string& address) {
  const MutexLock lock(&mutex_);
  preferred_ = address;
}

absl::StatusOr<bool> BlobPeers::NeedsCopies() {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> addresses, Addresses());
  if (addresses.empty()) return false;
  std::string why = "no other server can take a second copy of a blob";
  bool may_return = false;
  for (const std::string& address : addresses) {
    const absl::Status status = CallBlobEndpoint(TransportTo(address), "", "status").status();
    if (status.ok()) {
      Prefer(address);
      return true;
    }
    absl::StrAppend(&why, "; ", address, ": ", status.message());
    may_return = may_return || absl::IsUnavailable(status);
  }
  return may_return && !server_->WorksWithoutPeers() ? absl::UnavailableError(why)
                                                     : absl::UnimplementedError(why);
}

absl::Status BlobPeers::Replicate(const BlobRef& blob, http::Cancellation* cancellation) {
  const auto ask = [this, blob](const std::string& address) {
    return CallBlobEndpoint(TransportTo(address), blob.first, "copy", {{"id", blob.second}});
  };
  absl::Duration last_answer = SystemClock().Monotonic();
  while (true) {
    SKIFF_ASSIGN_OR_RETURN(std::vector<std::string> addresses, Addresses());
    if (addresses.empty()) return absl::OkStatus();
    absl::Status failure;
    bool worth_waiting = false;
    for (const std::string& address : addresses) {
      const absl::StatusOr<std::string> answer = ask(address);
      worth_waiting = worth_waiting || answer.ok() || absl::IsUnavailable(answer.status());
      if (answer.ok()) {
        Prefer(address);
        if (!answer->empty()) return absl::OkStatus();
        last_answer = SystemClock().Monotonic();
        break;
      }
      failure.Update(Annotate(answer.status(), "cannot store a second copy on " + address));
    }
    if (!worth_waiting || SystemClock().Monotonic() - last_answer > kLongestPeerOutage) {
      return failure;
    }
    if (!cancellation->Sleep(absl::Milliseconds(failure.ok() ? 0 : 200))) {
      return absl::CancelledError("the upload was cancelled");
    }
  }
}

absl::StatusOr<std::unique_ptr<BlobReader>> BlobPeers::Open(const BlobRef& blob) {
  const auto fetch = [this, blob](int64_t offset, size_t bytes) -> absl::StatusOr<std::string> {
    absl::Status failure = absl::NotFoundError(
        absl::StrCat("namespace ", blob.first, " has no blob ", DigestOfId(blob.second)));
    for (const std::string& address : Addresses().value_or(std::vector<std::string>())) {
      auto range = CallBlobEndpoint(
          TransportTo(address), blob.first, "read",
          {{"id", blob.second}, {"offset", absl::StrCat(offset)}, {"bytes", absl::StrCat(bytes)}});
      if (range.ok()) {
        Prefer(address);
        return range;
      }
      if (absl::IsNotFound(range.status()) || absl::IsUnimplemented(range.status())) continue;
      failure = absl::UnavailableError(absl::StrCat("cannot read the blob from the server at ",
                                                    address, ": ", range.status().message()));
    }
    return failure;
  };
  SKIFF_RETURN_IF_ERROR(fetch(0, 0).status());
  return ReadRanges(client::BlobSize(blob.second).value_or(0), fetch);
}

absl::StatusOr<bool> BlobPeers::CopyHere(const BlobRef& blob) {
  if (objects_->KeepLocal(blob)) return true;
  std::shared_ptr<Copy> copy;
  bool begins = false;
  {
    const MutexLock lock(&mutex_);
    std::shared_ptr<Copy>& known = copies_[blob];
    begins = known == nullptr;
    if (begins) known = std::make_shared<Copy>();
    copy = known;
  }
  if (begins) {
    pool_.Run([this, blob, copy] {
      http::Cancellation cancellation(closing_);
      const auto source = Open(blob);
      absl::Status result =
          source.ok() ? objects_->CopyFrom(blob, source->get(), &cancellation) : source.status();
      const MutexLock lock(&mutex_);
      // A failure stays until a caller has seen it.
      if (result.ok()) copies_.erase(blob);
      copy->result = std::move(result);
      copied_.NotifyAll();
    });
  }
  const MutexLock lock(&mutex_);
  if (!copied_.AwaitFor(&mutex_, kCopyPoll, [&] { return copy->result.has_value(); })) return false;
  if (const auto found = copies_.find(blob); found != copies_.end() && found->second == copy) {
    copies_.erase(found);
  }
  SKIFF_RETURN_IF_ERROR(copy->result.value_or(absl::OkStatus()));
  return true;
}

}  // namespace skiff::blobs
