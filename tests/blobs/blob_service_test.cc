// The blob service, its HTTP protocol and a node's cache, over objects that are kept in a map.
#include "blobs/blob_service.h"

#include <sys/stat.h>

#include <atomic>
#include <map>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "api/errors.h"
#include "blobs/blob_endpoint.h"
#include "blobs/node_cache.h"
#include "client/run_data.h"
#include "http/parser.h"
#include "tests/blobs/test_files.h"
#include "tests/temp_dir.h"

namespace skiff::blobs {
namespace {

class ObjectMap final : public ServerAccess {
 public:
  ObjectMap() {
    for (const char* name : {"a", "b"}) {
      auto name_space = std::make_unique<corev1::Namespace>();
      name_space->mutable_metadata()->set_name(name);
      Commit(client::Write::Create(std::move(name_space))).IgnoreError();
    }
  }

  absl::Status AwaitFresh() override { return absl::OkStatus(); }
  api::ObjectPtr Get(const api::ResourceInfo& resource, absl::string_view name_space,
                     absl::string_view name) override {
    const MutexLock lock(&mutex_);
    const auto found = objects_.find({&resource, absl::StrCat(name_space, "/", name)});
    return found == objects_.end() ? nullptr : found->second;
  }
  void Scan(const std::vector<const api::ResourceInfo*>& resources, absl::string_view name_space,
            absl::FunctionRef<void(const api::Object&)> visit) override {
    const MutexLock lock(&mutex_);
    if (name_space.empty()) ++sweeps;
    for (const auto& [key, object] : objects_) {
      if (std::find(resources.begin(), resources.end(), key.first) == resources.end()) continue;
      if (name_space.empty() || object->meta().namespace_() == name_space) visit(*object);
    }
  }
  absl::StatusOr<api::ObjectPtr> Commit(client::Write write) override {
    const MutexLock lock(&mutex_);
    if (write.verb == client::Write::Verb::kDelete) {
      const auto gone = objects_.extract({write.resource, write.name_space + "/" + write.name});
      return gone ? absl::StatusOr<api::ObjectPtr>(gone.mapped())
                  : api::NotFound(*write.resource, write.name);
    }
    metav1::ObjectMeta* meta = api::MutableMetaOf(write.object.get());
    if (meta->name().empty()) meta->set_name(absl::StrCat(meta->generate_name(), ++names_));
    const std::string key = meta->namespace_() + "/" + meta->name();
    return objects_[{write.resource, key}] = api::Object::Make(std::move(write.object));
  }
  absl::Time Now() override { return absl::FromUnixSeconds(seconds); }
  bool Leads() override { return true; }
  absl::StatusOr<std::vector<std::string>> Peers() override { return std::vector<std::string>(); }
  bool WorksWithoutPeers() override { return false; }
  absl::StatusOr<http::ClientTls> PeerTls() override { return http::ClientTls(); }

  std::atomic<int64_t> seconds = 1'800'000'000;
  std::atomic<int> sweeps = 0;

 private:
  Mutex mutex_;
  std::map<std::pair<const api::ResourceInfo*, std::string>, api::ObjectPtr> objects_;
  int names_ = 0;
};

struct OneServer {
  OneServer() { Restart(/*encrypts=*/false); }
  ~OneServer() { service->Stop(); }

  void Restart(bool encrypts, std::unique_ptr<Bucket> bucket = nullptr) {
    if (service != nullptr) service->Stop();
    service = BlobService::Start({.data_dir = dir.path(),
                                  .server = &objects,
                                  .bucket = std::move(bucket),
                                  .encrypts = encrypts,
                                  .sweep_period = absl::Milliseconds(5)})
                  .value();
    endpoint = std::make_unique<BlobEndpoint>(service);
  }

  static absl::StatusOr<LeasedBlob> Put(BlobStore* store, const std::string& content,
                                        bool as_stream = false) {
    SKIFF_ASSIGN_OR_RETURN(
        const auto writer,
        store->Create("a", as_stream ? kUnknownSize : std::ssize(content), nullptr));
    SKIFF_RETURN_IF_ERROR(writer->Write(content));
    return writer->Finish();
  }

  void SetQuota(const std::string& bytes) {
    auto quota = std::make_unique<corev1::ResourceQuota>();
    quota->mutable_metadata()->set_name("files");
    quota->mutable_metadata()->set_namespace_("a");
    (*quota->mutable_spec()->mutable_hard())[client::kBlobQuotaResource].set_string(bytes);
    REQUIRE(objects.Commit(client::Write::Create(std::move(quota))).ok());
  }

  void AwaitSweeps() {
    const int before = objects.sweeps;
    REQUIRE(Eventually([&] { return objects.sweeps > before + 5; }));
  }

  // `after` sees each request that the server has handled, and returns whether to lose its
  // response.
  std::shared_ptr<BlobStore> Connect(const std::function<bool(const BlobRequest&)>& after) {
    const auto send = [this,
                       after](const BlobRequest& call) -> absl::StatusOr<http::ClientResponse> {
      http::Request request;
      request.method = call.method;
      request.body = std::string(call.body);
      REQUIRE(http::ReadTarget("/" + call.query, &request));
      const http::Response answer = endpoint->Handle(BlobCaller::kUser, call.name_space, request);
      if (after(call)) return absl::UnavailableError("the connection was reset");
      http::ClientResponse response;
      response.status = answer.status;
      for (const auto& [name, value] : answer.headers) response.headers.emplace_back(name, value);
      for (const http::Piece& piece : answer.body)
        response.body.append(piece->data(), piece->size());
      return response;
    };
    return ConnectBlobStore(send, absl::Minutes(1));
  }

  int Stored() const { return CountFiles(dir.path() + "/blobs"); }

  const TempDir dir;
  ObjectMap objects;
  std::shared_ptr<BlobService> service;
  std::unique_ptr<BlobEndpoint> endpoint;
};

TEST_CASE_METHOD(OneServer, "ABlobIsStoredOnceAndGoesWithItsLastLease") {
  const LeasedBlob first = Put(service.get(), "content").value();
  const LeasedBlob second = Put(service.get(), "content").value();
  CHECK(first.id == second.id);
  CHECK(Stored() == 1);
  CHECK(absl::IsNotFound(service->Open("b", first.id, nullptr).status()));
  CHECK(absl::IsInvalidArgument(service->Open("b/../a", first.id, nullptr).status()));

  REQUIRE(service->Release("a", first.lease).ok());
  objects.seconds += 100;
  REQUIRE(service->Renew("a", second.lease).ok());
  objects.seconds += 100;
  AwaitSweeps();
  CHECK(ContentOf(service->Open("a", first.id, nullptr).value().get()) == "content");

  std::shared_ptr<void> backup = service->PauseDeletion();
  objects.seconds += 100;
  AwaitSweeps();
  CHECK(absl::IsNotFound(service->Renew("a", second.lease)));
  CHECK(Stored() == 1);
  backup.reset();
  CHECK(Eventually([&] { return Stored() == 0; }));
}

TEST_CASE_METHOD(OneServer, "ASweepNeverDeletesABlobThatIsBeingStoredAgain") {
  for (int round = 0; round < 200; ++round) {
    const LeasedBlob blob = Put(service.get(), "again").value();
    http::Cancellation().Sleep(absl::Microseconds(round * 20));
    REQUIRE(service->Open("a", blob.id, nullptr).status() == absl::OkStatus());
    REQUIRE(service->Release("a", blob.lease).ok());
  }
}

TEST_CASE_METHOD(OneServer, "AQuotaCountsEachBlobOnceAndLeavesNothingOfARefusedOne") {
  SetQuota("1500");
  const bool as_stream = GENERATE(false, true);
  REQUIRE(Put(service.get(), std::string(1000, 'x'), as_stream).ok());
  CHECK(Put(service.get(), std::string(1000, 'x'), as_stream).ok());
  for (const size_t size : {501, 1000, 2000}) {
    CHECK(
        absl::IsResourceExhausted(Put(service.get(), std::string(size, 'y'), as_stream).status()));
  }
  CHECK(Stored() == 1);
  CHECK(Put(service.get(), std::string(500, 'y'), as_stream).ok());
  CHECK(absl::IsResourceExhausted(service->Create("b", INT64_MAX / 2, nullptr).status()));
  CHECK(absl::IsNotFound(service->Create("absent", 1, nullptr).status()));
}

TEST_CASE_METHOD(OneServer, "ARecordThatIsWrittenFirstDoesNotEvadeTheQuota") {
  SetQuota("10");
  const std::string content(100, 'x');
  auto record = std::make_unique<corev1::Secret>();
  record->mutable_metadata()->set_name("forged");
  record->mutable_metadata()->set_namespace_("a");
  record->set_type(client::kUploadType);
  (*record->mutable_data())[client::kBlobKey] = IdOfDigest(runtime::DigestOf(content), 100);
  REQUIRE(objects.Commit(client::Write::Create(std::move(record))).ok());
  CHECK(absl::IsResourceExhausted(Put(service.get(), content).status()));
  CHECK(absl::IsResourceExhausted(Put(service.get(), content, /*as_stream=*/true).status()));
}

TEST_CASE_METHOD(OneServer, "IdsAndPathsFromObjectsDoNotLeadOutOfTheCache") {
  const TempDir node;
  NodeCache cache({.dir = node.path() + "/cache", .store = service});
  const LeasedBlob blob = Put(service.get(), "data").value();
  const CachedInput input = cache.Fetch({"a", blob.id}, nullptr).value();
  const std::string existing = input.entry->substr(2);
  CHECK(
      absl::IsInvalidArgument(cache.Fetch({"a", existing + "/../a." + blob.id}, nullptr).status()));
  for (const std::string& path : {std::string("/../../x/y"), std::string("/..\0/x/y", 8)}) {
    CHECK(absl::IsInvalidArgument(cache.Layer(input, path, std::nullopt).status()));
    metav1::ObjectMeta pod;
    (*pod.mutable_annotations())[client::kRunDataAnnotation] =
        client::EncodeDataInputs({{.path = path, .blob = blob.id}});
    CHECK(absl::IsInvalidArgument(client::DataInputsOf(pod).status()));
  }
}

class BucketInMemory final : public Bucket {
 public:
  struct Contents {
    Mutex mutex;
    std::map<std::string, std::string> objects;

    size_t Count() {
      const MutexLock lock(&mutex);
      return objects.size();
    }
  };

  explicit BucketInMemory(Contents* contents) : contents_(contents) {}

  absl::Status Put(const std::string& key, int fd, int64_t size,
                   http::Cancellation* /*cancellation*/) override {
    std::string content(static_cast<size_t>(size), '\0');
    if (pread(fd, content.data(), content.size(), 0) != size) return absl::DataLossError("short");
    const MutexLock lock(&contents_->mutex);
    contents_->objects[key] = content;
    return absl::OkStatus();
  }
  absl::StatusOr<std::string> Read(const std::string& key, int64_t offset, size_t bytes,
                                   http::Cancellation* /*cancellation*/) override {
    const MutexLock lock(&contents_->mutex);
    if (!contents_->objects.contains(key)) return absl::NotFoundError(key);
    return contents_->objects[key].substr(static_cast<size_t>(offset), bytes);
  }
  absl::StatusOr<std::vector<BucketObject>> List(const std::string& prefix,
                                                 http::Cancellation* /*cancellation*/) override {
    const MutexLock lock(&contents_->mutex);
    std::vector<BucketObject> listed;
    for (const auto& [key, content] : contents_->objects) {
      if (key.starts_with(prefix)) listed.push_back({key, absl::UnixEpoch()});
    }
    return listed;
  }
  absl::Status Remove(const std::string& key, http::Cancellation* /*cancellation*/) override {
    const MutexLock lock(&contents_->mutex);
    contents_->objects.erase(key);
    return absl::OkStatus();
  }
  absl::Status AbortUploadsBefore(const std::string& /*prefix*/, absl::Time /*time*/,
                                  http::Cancellation* /*cancellation*/) override {
    return absl::OkStatus();
  }

 private:
  Contents* const contents_;
};

TEST_CASE_METHOD(OneServer, "ARestoredClusterCopiesItsBlobsAndDeletesNoneOfTheOriginal") {
  BucketInMemory::Contents bucket;
  const absl::Cleanup stop = [this] { service->Stop(); };
  Restart(/*encrypts=*/false, std::make_unique<BucketInMemory>(&bucket));
  const LeasedBlob saved = Put(service.get(), "in the snapshot").value();
  const LeasedBlob later = Put(service.get(), "stored after the snapshot").value();
  auto record = std::make_unique<corev1::Secret>();
  record->mutable_metadata()->set_name("upload");
  record->mutable_metadata()->set_namespace_("a");
  record->set_type(client::kUploadType);
  (*record->mutable_data())[client::kBlobKey] = saved.id;
  const api::ObjectPtr upload = objects.Commit(client::Write::Create(std::move(record))).value();
  service->Stop();
  for (const LeasedBlob& blob : {saved, later})
    REQUIRE(BlobRecords(&objects).DeleteLease("a", blob.lease).ok());

  REQUIRE(MarkRestored(dir.path()).ok());
  Restart(/*encrypts=*/false, std::make_unique<BucketInMemory>(&bucket));
  CHECK(ContentOf(service->Open("a", saved.id, nullptr).value().get()) == "in the snapshot");
  REQUIRE(Eventually([&] { return bucket.Count() == 3; }));
  REQUIRE(objects.Commit(client::Write::Delete(*upload)).ok());
  CHECK(Eventually([&] { return bucket.Count() == 2; }));
  CHECK(service->Open("a", later.id, nullptr).ok());
}

TEST_CASE_METHOD(OneServer, "TurningEncryptionOnRewritesBlobs") {
  const std::string content = RandomContent(GENERATE(1, 256 << 10, 600'000), 2);
  const LeasedBlob blob = Put(service.get(), content).value();
  Restart(/*encrypts=*/true);
  REQUIRE(Eventually([&] {
    const auto stored = service->Export("a", blob.id);
    return stored.ok() && stored->key.ends_with(".enc") && Stored() == 1;
  }));
  Restart(/*encrypts=*/false);
  const auto reader = service->Open("a", blob.id, nullptr).value();
  CHECK(reader->verified_file().empty());
  CHECK(ContentOf(reader.get()) == content);

  const std::string path = dir.path() + kObjectsDir + "/" + service->Export("a", blob.id)->key;
  std::string stored = ContentOf(path);
  CHECK(std::ssize(stored) == EncryptedSize(std::ssize(content)));
  if (content.size() > 1) CHECK(stored.find(content.substr(0, 16)) == std::string::npos);
  stored[0] = static_cast<char>(stored[0] ^ 1);
  PutFile(path, stored);
  CHECK(absl::IsDataLoss(service->Open("a", blob.id, nullptr).value()->ReadAt(0, 1).status()));
}

TEST_CASE_METHOD(OneServer, "ARemoteTransferResumesAfterLostResponses") {
  std::set<std::string> seen;
  const auto remote = Connect([&seen](const BlobRequest& call) {
    return call.query.find("begin") == std::string::npos && seen.insert(call.query).second;
  });
  const std::string content = RandomContent(2 * kUploadChunkBytes + 5, 3);
  const absl::StatusOr<LeasedBlob> blob = Put(remote.get(), content);
  REQUIRE(blob.status() == absl::OkStatus());
  CHECK(ContentOf(remote->Open("a", blob->id, nullptr).value().get()) == content);
  CHECK(absl::IsNotFound(remote->Open("b", blob->id, nullptr).value()->ReadAt(0, 1).status()));
  CHECK(Stored() == 1);
}

TEST_CASE_METHOD(OneServer, "ARestartOfTheServerAbortsAnUploadAndLeavesNothing") {
  const auto remote = Connect([](const BlobRequest& /*call*/) { return false; });
  const auto writer = remote->Create("a", kUnknownSize, nullptr).value();
  REQUIRE(writer->Write(std::string(kUploadChunkBytes, 'x')).ok());
  CHECK(Stored() == 1);
  Restart(/*encrypts=*/false);
  CHECK(absl::IsAborted(writer->Finish().status()));
  CHECK(Stored() == 0);
}

TEST_CASE_METHOD(OneServer, "ANodeFetchesOnceAndKeepsWhatAPodUses") {
  std::atomic<int> reads = 0;
  const auto remote = Connect([&reads](const BlobRequest& call) {
    if (call.method == "GET") ++reads;
    return false;
  });
  const TempDir node;
  const std::string cache_dir = node.path() + kNodeCacheDir;
  const std::string pod_dir = node.path() + "/pod";
  std::filesystem::create_directory(pod_dir);
  const LeasedBlob blob = Put(service.get(), "data").value();
  {
    NodeCache cache({.dir = cache_dir, .store = remote});
    const CachedInput input = cache.Fetch({"a", blob.id}, nullptr).value();
    CHECK(cache.Fetch({"a", blob.id}, nullptr)->path == input.path);
    CHECK(reads == 1);
    CHECK(absl::IsNotFound(cache.Fetch({"b", blob.id}, nullptr).status()));
    CHECK(ContentOf(cache.Layer(input, "/work/in", std::nullopt).value() + "/work/in") == "data");
    REQUIRE(NodeCache::KeepFor(input, pod_dir).ok());
  }
  const NodeCache restarted(
      {.dir = cache_dir, .store = service, .sweep_period = absl::Milliseconds(5)});
  REQUIRE(service->Release("a", blob.lease).ok());
  REQUIRE(Eventually([&] { return Stored() == 0; }));
  CHECK(CountFiles(cache_dir) == 2);
  std::filesystem::remove(pod_dir);
  CHECK(Eventually([&] { return std::filesystem::is_empty(cache_dir); }));
}

TEST_CASE_METHOD(OneServer, "ANodeRefusesADamagedBlobUntilItIsUploadedAgain") {
  const LeasedBlob blob = Put(service.get(), "data").value();
  PutFile(dir.path() + kObjectsDir + "/" + service->Export("a", blob.id)->key, "DATA");
  Restart(/*encrypts=*/false);
  const TempDir node;
  NodeCache cache({.dir = node.path(), .store = service});
  CHECK(absl::IsDataLoss(cache.Fetch({"a", blob.id}, nullptr).status()));
  CHECK(CountFiles(node.path()) == 0);
  REQUIRE(Put(service.get(), "data").ok());
  CHECK(ContentOf(cache.Fetch({"a", blob.id}, nullptr).value().path) == "data");
}

}  // namespace
}  // namespace skiff::blobs
