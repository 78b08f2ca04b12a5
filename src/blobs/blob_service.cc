#include "blobs/blob_service.h"

#include "absl/strings/str_cat.h"
#include "blobs/blob_readers.h"
#include "client/run_data.h"

namespace skiff::blobs {
namespace {

constexpr absl::Duration kHeartbeatPeriod = absl::Milliseconds(100);

absl::Status BlobServiceClosed() { return absl::UnavailableError("the cluster is closed"); }

// Both parts become names of files.
absl::Status CheckBlobRef(const BlobRef& blob) {
  const bool valid =
      !blob.first.empty() && client::BlobSize(blob.second).has_value() &&
      blob.first.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string::npos;
  if (valid) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("\"", blob.first, "/", blob.second, "\" does not name a blob"));
}

}  // namespace

template <typename Call>
std::invoke_result_t<Call> BlobService::Enter(Call call) {
  const Gate::Pass pass(&gate_);
  if (!pass.entered()) return BlobServiceClosed();
  auto result = call();
  if (!result.ok() && closing_.cancelled()) return BlobServiceClosed();
  return result;
}

class BlobService::Writer final : public BlobWriter {
 public:
  Writer(std::shared_ptr<BlobService> service, std::string name_space,
         std::unique_ptr<StagedBlob> staged, std::optional<BlobQuota> quota, bool replicates,
         Heartbeat heartbeat)
      : service_(std::move(service)),
        name_space_(std::move(name_space)),
        staged_(std::move(staged)),
        quota_(std::move(quota)),
        replicates_(replicates),
        heartbeat_(std::move(heartbeat)) {}

  absl::Status Write(absl::string_view data) override {
    return service_->Enter([&]() -> absl::Status {
      // Up to the size of a blob that the namespace has, this one may still turn out to be that.
      const int64_t size = staged_->size() + std::ssize(data);
      if (quota_ && quota_->sizes.lower_bound(size) == quota_->sizes.end()) {
        SKIFF_RETURN_IF_ERROR(quota_->Admit(name_space_, size));
      }
      return staged_->Write(data);
    });
  }

  absl::StatusOr<LeasedBlob> Finish() override {
    return service_->Enter([&]() -> absl::StatusOr<LeasedBlob> {
      SKIFF_ASSIGN_OR_RETURN(const BlobRef blob, staged_->Seal());
      SKIFF_RETURN_IF_ERROR(service_->sweeper_.Wake());
      SKIFF_ASSIGN_OR_RETURN(const std::string lease, service_->records_.CreateLease(blob));
      absl::Status stored = StoreWhileRenewing(blob, lease);
      stored.Update(service_->sweeper_.Wake());
      if (stored.ok()) return LeasedBlob{blob.second, lease};
      service_->records_.DeleteLease(name_space_, lease).IgnoreError();
      return stored;
    });
  }

 private:
  absl::Status StoreWhileRenewing(const BlobRef& blob, const std::string& lease) {
    http::Cancellation cancellation(&service_->closing_);
    http::Cancellation done;
    absl::Status stored;
    absl::Status waited;
    Executor::Task store = [&] {
      stored = service_->Store(blob, staged_.get(), replicates_, &cancellation);
      done.Cancel();
    };
    SKIFF_ASSIGN_OR_RETURN(std::unique_ptr<TaskThread> thread, TaskThread::Start(&store));
    absl::Duration renewed = SystemClock().Monotonic();
    while (waited.ok() && done.Sleep(kHeartbeatPeriod)) {
      if (heartbeat_) waited = heartbeat_();
      if (SystemClock().Monotonic() - renewed < kLeaseDuration / 8) continue;
      renewed = SystemClock().Monotonic();
      const absl::Status status = service_->records_.RenewLease(name_space_, lease);
      if (absl::IsNotFound(status)) waited = absl::AbortedError("the blob's lease has expired");
    }
    cancellation.Cancel();
    thread.reset();
    return waited.ok() ? stored : waited;
  }

  const std::shared_ptr<BlobService> service_;
  const std::string name_space_;
  const std::unique_ptr<StagedBlob> staged_;
  const std::optional<BlobQuota> quota_;
  const bool replicates_;
  const Heartbeat heartbeat_;
};

// Keeps the service alive, and finds the blob again if its object was replaced.
class BlobService::Reader final : public BlobReader {
 public:
  // Without `blob`, the reader keeps to the object that it has.
  Reader(std::shared_ptr<BlobService> service, std::unique_ptr<BlobReader> inner,
         std::optional<BlobRef> blob)
      : service_(std::move(service)), inner_(std::move(inner)), blob_(std::move(blob)) {}

  int64_t size() const override { return inner_->size(); }
  std::string verified_file() const override { return inner_->verified_file(); }
  absl::StatusOr<absl::string_view> ReadAt(int64_t offset, int64_t wanted) override {
    return service_->Enter([&]() -> absl::StatusOr<absl::string_view> {
      auto piece = inner_->ReadAt(offset, wanted);
      if (!absl::IsNotFound(piece.status()) || !blob_) return piece;
      SKIFF_ASSIGN_OR_RETURN(inner_, service_->OpenAnywhere(*blob_, /*asks_peers=*/false));
      return inner_->ReadAt(offset, wanted);
    });
  }

 private:
  const std::shared_ptr<BlobService> service_;
  std::unique_ptr<BlobReader> inner_;
  const std::optional<BlobRef> blob_;
};

BlobService::BlobService(BlobServiceOptions options)
    : has_peers_(options.has_peers),
      records_(options.server),
      objects_(options.data_dir, std::move(options.bucket), options.encrypts, &records_, &closing_),
      peers_(std::make_unique<BlobPeers>(options.server, &objects_, &closing_)),
      sweeper_({options.server, &records_, &objects_, peers_.get(), &closing_}, options.has_peers,
               options.sweep_period, options.logger) {}

absl::StatusOr<std::shared_ptr<BlobService>> BlobService::Start(BlobServiceOptions options) {
  auto service = std::make_shared<BlobService>(std::move(options));
  SKIFF_RETURN_IF_ERROR(Annotate(service->objects_.Load(), "cannot read the stored blobs"));
  if (service->has_peers_ || service->objects_.has_bucket() || service->objects_.was_used()) {
    SKIFF_RETURN_IF_ERROR(service->sweeper_.Wake());
  }
  return service;
}

void BlobService::Stop() {
  if (!gate_.Shut()) return;
  closing_.Cancel();
  gate_.AwaitEmpty();
  sweeper_.Stop();
  peers_.reset();
}

absl::StatusOr<bool> BlobService::NeedsCopies() {
  if (!has_peers_ || objects_.has_bucket()) return false;
  return peers_->NeedsCopies();
}

absl::StatusOr<bool> BlobService::AllNodesReadBlobs(const std::string& /*name_space*/) {
  return Enter([&]() -> absl::StatusOr<bool> {
    SKIFF_RETURN_IF_ERROR(NeedsCopies().status());
    return records_.AllNodesReadBlobs();
  });
}

absl::StatusOr<std::unique_ptr<BlobWriter>> BlobService::Create(const std::string& name_space,
                                                                int64_t size, Heartbeat heartbeat) {
  return Enter([&]() -> absl::StatusOr<std::unique_ptr<BlobWriter>> {
    SKIFF_RETURN_IF_ERROR(records_.CheckNamespace(name_space));
    std::optional<BlobQuota> quota = records_.QuotaOf(name_space);
    if (quota && size != kUnknownSize && !quota->sizes.contains(size)) {
      SKIFF_RETURN_IF_ERROR(quota->Admit(name_space, size));
    }
    SKIFF_ASSIGN_OR_RETURN(const bool replicates, NeedsCopies());
    SKIFF_ASSIGN_OR_RETURN(std::unique_ptr<StagedBlob> staged, objects_.Stage(name_space, size));
    return std::make_unique<Writer>(shared_from_this(), name_space, std::move(staged),
                                    std::move(quota), replicates, std::move(heartbeat));
  });
}

absl::Status BlobService::Store(const BlobRef& blob, StagedBlob* staged, bool replicates,
                                http::Cancellation* cancellation) {
  bool stored = false;
  if (objects_.has_bucket()) {
    // Another server's sweep may be about to delete an object that only leases name.
    if (records_.Named(blob.first).complete.contains(blob)) {
      const StoredObject found = objects_.Find(blob).value_or(StoredObject());
      stored = found.in_bucket && found.earlier_folder.empty();
    }
  } else if (objects_.KeepLocal(blob)) {
    // Uploading a blob again repairs one that was damaged while no process had it open.
    stored = objects_.Find(blob).value_or(StoredObject()).verified;
  }
  if (!stored) SKIFF_RETURN_IF_ERROR(objects_.Commit(staged, cancellation));
  return replicates ? peers_->Replicate(blob, cancellation) : absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<BlobReader>> BlobService::OpenAnywhere(const BlobRef& blob,
                                                                      bool asks_peers) {
  absl::Status missing;
  // An object may be replaced between finding and opening it.
  for (int attempt = 0; attempt < 2; ++attempt) {
    const absl::StatusOr<StoredObject> object = objects_.Find(blob, /*remembered=*/true);
    auto reader = object.ok() ? objects_.Open(*object) : object.status();
    if (!absl::IsNotFound(reader.status()) && !absl::IsDataLoss(reader.status())) return reader;
    missing = reader.status();
    if (!object.ok()) break;
  }
  if (!asks_peers || !has_peers_) return missing;
  auto reader = peers_->Open(blob);
  return absl::IsNotFound(reader.status()) ? missing : std::move(reader);
}

absl::StatusOr<std::unique_ptr<BlobReader>> BlobService::OpenGuarded(const BlobRef& blob,
                                                                     bool asks_peers) {
  return Enter([&]() -> absl::StatusOr<std::unique_ptr<BlobReader>> {
    SKIFF_RETURN_IF_ERROR(CheckBlobRef(blob));
    SKIFF_ASSIGN_OR_RETURN(std::unique_ptr<BlobReader> reader, OpenAnywhere(blob, asks_peers));
    return std::make_unique<Reader>(shared_from_this(), std::move(reader), blob);
  });
}

absl::StatusOr<std::unique_ptr<BlobReader>> BlobService::Open(const std::string& name_space,
                                                              const std::string& id,
                                                              Heartbeat /*heartbeat*/) {
  return OpenGuarded({name_space, id}, /*asks_peers=*/true);
}

absl::StatusOr<std::unique_ptr<BlobReader>> BlobService::OpenHere(const BlobRef& blob) {
  return OpenGuarded(blob, /*asks_peers=*/false);
}

absl::StatusOr<bool> BlobService::CopyHere(const BlobRef& blob) {
  return Enter([&]() -> absl::StatusOr<bool> {
    SKIFF_RETURN_IF_ERROR(CheckBlobRef(blob));
    absl::StatusOr<bool> here = peers_->CopyHere(blob);
    SKIFF_RETURN_IF_ERROR(sweeper_.Wake());
    return here;
  });
}

absl::Status BlobService::Renew(const std::string& name_space, const std::string& lease) {
  return Enter([&] { return records_.RenewLease(name_space, lease); });
}

absl::Status BlobService::Release(const std::string& name_space, const std::string& lease) {
  return Enter([&] { return records_.DeleteLease(name_space, lease); });
}

absl::StatusOr<std::vector<std::string>> BlobService::StillNamed(
    const std::string& name_space, const std::vector<std::string>& ids) {
  return Enter([&]() -> absl::StatusOr<std::vector<std::string>> {
    if (name_space.empty()) return absl::InvalidArgumentError("the namespace is missing");
    const std::set<BlobRef> named = records_.Named(name_space).all;
    std::vector<std::string> kept = ids;
    std::erase_if(kept, [&](const std::string& id) { return !named.contains({name_space, id}); });
    return kept;
  });
}

absl::StatusOr<ExportedBlob> BlobService::Export(const std::string& name_space,
                                                 const std::string& id) {
  return Enter([&]() -> absl::StatusOr<ExportedBlob> {
    const BlobRef blob(name_space, id);
    SKIFF_RETURN_IF_ERROR(CheckBlobRef(blob));
    absl::StatusOr<StoredObject> object = objects_.Find(blob);
    if (absl::IsNotFound(object.status()) && has_peers_) {
      for (bool here = false; !here;) {
        SKIFF_ASSIGN_OR_RETURN(here, peers_->CopyHere(blob));
      }
      object = objects_.Find(blob);
    }
    SKIFF_RETURN_IF_ERROR(object.status());
    SKIFF_ASSIGN_OR_RETURN(std::unique_ptr<BlobReader> stored, objects_.OpenStored(*object));
    return ExportedBlob{object->Key(), std::make_unique<Reader>(shared_from_this(),
                                                                std::move(stored), std::nullopt)};
  });
}

}  // namespace skiff::blobs
