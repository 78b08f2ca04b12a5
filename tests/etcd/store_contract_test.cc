// The contract of store::Store, checked on the embedded store and on etcd.
#include <netinet/in.h>
#include <spawn.h>
#include <sys/socket.h>

#include <atomic>
#include <csignal>

#include "base/unique_fd.h"
#include "store/etcd/etcd_store.h"
#include "store/etcd/setup.h"
#include "tests/store/fixture.h"

namespace skiff::store {
namespace {

// A free port below the ephemeral range.
int UnusedPort() {
  static Rng rng = Rng::FromSystem();
  while (true) {
    const auto port = static_cast<uint16_t>(12000 + rng.Below(18000));
    const sockaddr_in address{
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    const UniqueFd probe(socket(AF_INET, SOCK_STREAM, 0));
    if (bind(probe.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0) {
      return port;
    }
  }
}

// One etcd member for all test cases.
class EtcdProcess {
 public:
  EtcdProcess() {
    std::string shell = "sh";
    std::string flag = "-c";
    std::string script = absl::StrCat(
        "exec etcd --data-dir ", dir_.path(), " --listen-client-urls ", url_,
        " --advertise-client-urls ", url_, " --listen-peer-urls http://127.0.0.1:", UnusedPort(),
        " --heartbeat-interval 20 --election-timeout 100 2> /dev/null");
    char* const arguments[] = {shell.data(), flag.data(), script.data(), nullptr};
    REQUIRE(posix_spawnp(&pid_, "sh", nullptr, nullptr, arguments, environ) == 0);
  }
  ~EtcdProcess() {
    kill(pid_, SIGKILL);
    waitpid(pid_, nullptr, 0);
  }
  EtcdProcess(const EtcdProcess&) = delete;
  EtcdProcess& operator=(const EtcdProcess&) = delete;

  static etcd::Location NewCluster() {
    static const EtcdProcess kProcess;
    static int count = 0;
    const auto where =
        etcd::Location::From({.urls = {kProcess.url_}, .prefix = absl::StrCat("/test", ++count)});
    REQUIRE(where.ok());
    absl::Status made = absl::UnavailableError("etcd is starting");
    for (int i = 0; i < 10 && absl::IsUnavailable(made); ++i) {
      made = etcd::PrepareCluster(*where, {}, "{}").status();
    }
    REQUIRE(made == absl::OkStatus());
    return *where;
  }

 private:
  TempDir dir_;
  const std::string url_ = absl::StrCat("http://127.0.0.1:", UnusedPort());
  pid_t pid_ = -1;
};

using Results = std::vector<absl::StatusOr<TxnResult>>;

class OpenStore {
 public:
  // Without a location, the embedded store. History holds 500 events.
  explicit OpenStore(const std::optional<etcd::Location>& where) {
    StoreOptions options;
    options.history_events = 500;
    auto opened = where ? etcd::OpenEtcdStore({.where = *where, .store = std::move(options)},
                                              &loop_, Logger(), &metrics_)
                        : Store::Open(std::move(options), &loop_, &pool_, Logger(), &metrics_);
    REQUIRE(opened.status() == absl::OkStatus());
    store_ = *std::move(opened);
  }
  Store* operator->() { return store_.get(); }

  // Commits all at once.
  Results CommitAll(std::vector<Txn> txns) {
    Results out(txns.size());
    std::atomic<size_t> left = txns.size();
    Notification answered;
    for (size_t i = 0; i < txns.size(); ++i) {
      store_->Commit(std::move(txns[i]), [&, i](absl::StatusOr<TxnResult> result) {
        out[i] = std::move(result);
        if (--left == 0) answered.Notify();
      });
    }
    answered.WaitForNotification();
    return out;
  }
  absl::StatusOr<TxnResult> Try(Txn txn) {
    std::vector<Txn> one;
    one.push_back(std::move(txn));
    return CommitAll(std::move(one))[0];
  }
  TxnResult Commit(Txn txn) {
    absl::StatusOr<TxnResult> result = Try(std::move(txn));
    REQUIRE(result.status() == absl::OkStatus());
    return *std::move(result);
  }
  uint64_t Put(const std::string& name, const std::string& value) {
    return Commit(PutTxn(name, value)).revision;
  }
  // A linearizable read. Watches have had its events when it returns.
  std::shared_ptr<const Snapshot> Read() {
    absl::Status status;
    Notification passed;
    store_->Barrier([&](absl::Status result) {
      status = std::move(result);
      passed.Notify();
    });
    passed.WaitForNotification();
    REQUIRE(status == absl::OkStatus());
    return store_->snapshot();
  }
  std::string Value(const std::string& name) { return ValueOf(Read()->Get(MapKey(name))); }

 private:
  Metrics metrics_;
  ThreadPool pool_{1};
  UvExecutor loop_{"store-test"};
  std::unique_ptr<Store> store_;
};

// On etcd, `reader` is a second server. The embedded store is its own reader.
struct Stores {
  explicit Stores(const std::string& kind)
      : where(kind == "etcd" ? std::optional(EtcdProcess::NewCluster()) : std::nullopt),
        writer(where),
        second(where ? std::make_unique<OpenStore>(where) : nullptr),
        reader(where ? *second : writer) {}
  std::optional<etcd::Location> where;
  OpenStore writer;
  std::unique_ptr<OpenStore> second;
  OpenStore& reader;
};

std::string EachKindOfStore() { return GENERATE(as<std::string>(), "embedded", "etcd"); }

Txn CreateMany(const std::string& stem, int count) {
  Txn txn;
  for (int i = 0; i < count; ++i) {
    const std::string name = absl::StrCat(stem, i);
    txn.preconditions.push_back(Precondition::Absent(MapKey(name)));
    txn.ops.push_back(Op::Put(MapKey(name), Map(name, "1")));
  }
  return txn;
}

}  // namespace

TEST_CASE("ATransactionTakesOneHigherRevisionAndIsSeenByEveryReader") {
  Stores stores(EachKindOfStore());
  const uint64_t before = stores.writer.Put("a", "1");
  const TxnResult result = stores.writer.Commit(CreateMany("n", 2));
  CHECK(result.revision > before);
  const auto state = stores.reader.Read();
  CHECK(state->revision() == result.revision);
  CHECK(state->Count("") == 3);
  for (const api::ObjectPtr& object :
       {result.objects[0], result.objects[1], state->Get(MapKey("n0")), state->Get(MapKey("n1"))}) {
    CHECK(object->meta().resource_version() == absl::StrCat(result.revision));
  }
}

TEST_CASE("ATransactionWithoutEffectTakesNoRevision") {
  Stores stores(EachKindOfStore());
  const uint64_t before = stores.writer.Put("a", "1");
  const TxnResult result = stores.reader.Commit(DeleteTxn("absent"));
  CHECK(result.applied);
  CHECK(result.revision == before);
  CHECK(result.objects == std::vector<api::ObjectPtr>{nullptr});
  CHECK(stores.reader.Commit(Txn()).revision == before);
}

TEST_CASE("EachKindOfPreconditionDecidesTheWholeTransaction") {
  Stores stores(EachKindOfStore());
  const uint64_t revision = stores.writer.Put("a", "1");
  const std::vector<std::pair<Precondition, bool>> cases = {
      {Precondition::Absent(MapKey("a")), false},
      {Precondition::Absent(MapKey("b")), true},
      {Precondition::Exists(MapKey("a")), true},
      {Precondition::Exists(MapKey("b")), false},
      {Precondition::AtRevision(MapKey("a"), revision), true},
      {Precondition::AtRevision(MapKey("a"), 0), false},
      {Precondition::AtRevision(MapKey("b"), 0), false},
      {Precondition::AtRevision(MapKey("b"), revision), false}};
  for (const auto& [precondition, applied] : cases) {
    Txn txn = PutTxn("c", "1");
    txn.preconditions = {Precondition::Exists(MapKey("a")), precondition};
    const TxnResult result = stores.reader.Commit(std::move(txn));
    CHECK(result.applied == applied);
    CHECK(result.failed_precondition == (applied ? 0 : 1));
    CHECK(ValueOf(stores.writer.Commit(DeleteTxn("c")).objects[0]) == (applied ? "1" : "(none)"));
  }
}

TEST_CASE("WritesOfOneKeyApplyInTheOrderOfTheirCalls") {
  Stores stores(EachKindOfStore());
  const uint64_t revision = stores.writer.Put("a", "1");
  std::vector<Txn> txns;
  for (int i = 0; i < 20; ++i) {
    txns.push_back(PutTxn("a", absl::StrCat(i)));
    if (i < 2) txns.back().preconditions = {Precondition::AtRevision(MapKey("a"), revision)};
  }
  const Results results = stores.writer.CommitAll(std::move(txns));
  CHECK(results[0].value().applied);
  CHECK(!results[1].value().applied);
  CHECK(stores.reader.Value("a") == "19");
}

TEST_CASE("ATransactionMayWriteAKeyTwice") {
  Stores stores(EachKindOfStore());
  Txn txn = PutTxn("a", "1");
  txn.ops.push_back(Op::Put(MapKey("a"), Map("a", "2")));
  txn.ops.push_back(Op::Put(MapKey("b"), Map("b", "3")));
  txn.ops.push_back(Op::Delete(MapKey("b")));
  std::string values;
  for (const auto& object : stores.writer.Commit(std::move(txn)).objects) values += ValueOf(object);
  CHECK(values == "1233");
  for (OpenStore* store : {&stores.writer, &stores.reader}) {
    CHECK(store->Value("a") == "2");
    CHECK(store->Value("b") == "(none)");
  }
}

TEST_CASE("ALargeTransactionIsAtomic") {
  Stores stores(EachKindOfStore());
  const int count = GENERATE(127, 128, 2000);
  stores.reader.Put(absl::StrCat("n", count - 1), "taken");
  const TxnResult refused = stores.writer.Commit(CreateMany("n", count));
  CHECK(!refused.applied);
  CHECK(refused.failed_precondition == static_cast<size_t>(count - 1));
  CHECK(stores.reader.Read()->Count("") == 1);
  const TxnResult done = stores.reader.Commit(CreateMany("m", count));
  CHECK(stores.writer.Read()->Count("") == static_cast<size_t>(count + 1));
  CHECK(stores.writer->snapshot()->Get(MapKey("m0"))->revision() == done.revision);
  CHECK(done.objects.back()->revision() == done.revision);
}

TEST_CASE("OfALargeAndASmallWriterOfOneKeyExactlyOneWins") {
  Stores stores(EachKindOfStore());
  for (int round = 0; round < 10; ++round) {
    const std::string stem = absl::StrCat("r", round, "-");
    absl::StatusOr<TxnResult> large;
    Notification answered;
    stores.writer->Commit(CreateMany(stem, 200), [&](absl::StatusOr<TxnResult> result) {
      large = std::move(result);
      answered.Notify();
    });
    for (int i = 0; i < round / 3; ++i) stores.reader.Put("other", absl::StrCat(i));
    const absl::StatusOr<TxnResult> small = stores.reader.Try(CreateMany(stem, 1));
    answered.WaitForNotification();
    CHECK(small.value().applied != large.value().applied);
    CHECK(stores.reader.Read()->Count(MapKey(stem)) == (large->applied ? 200 : 1));
  }
}

TEST_CASE("AWatchResumesWithoutAGapWithinHistoryAndExpiresBeyondIt") {
  Stores stores(EachKindOfStore());
  const uint64_t start = stores.writer.Put("before", "1");
  const uint64_t first = stores.writer.Put("a", "1");
  stores.reader.Read();
  Seen seen;
  const auto watch = stores.reader->StartWatch(MapKey("a"), start, seen.Sink());
  REQUIRE(watch.ok());
  const uint64_t second = stores.reader.Put("a", "2");
  const uint64_t last = stores.writer.Commit(DeleteTxn("a")).revision;
  stores.reader.Read();
  CHECK(seen.events == std::vector{absl::StrCat("+a=1@", first), absl::StrCat("+a=2@", second),
                                   absl::StrCat("-a@", last)});
  CHECK(ValueOf(stores.reader->SnapshotAt(first).value()->Get(MapKey("a"))) == "1");
  CHECK(absl::IsInvalidArgument(stores.reader->StartWatch("", last + 1, seen.Sink()).status()));

  stores.writer.Commit(CreateMany("n", 500));
  stores.reader.Read();
  CHECK(absl::IsOutOfRange(stores.reader->StartWatch("", first, seen.Sink()).status()));
  CHECK(absl::IsOutOfRange(stores.reader->SnapshotAt(first).status()));
  CHECK(seen.ends.empty());
}

TEST_CASE("AnObjectOfAnotherKindThanItsKeyIsRefused") {
  Stores stores(EachKindOfStore());
  Txn txn;
  txn.ops.push_back(Op::Put("/pods/default/a", Map("a", "1")));
  const absl::Status status = stores.writer.Try(std::move(txn)).status();
  CHECK(absl::IsInvalidArgument(status));
}

TEST_CASE("ClosingEndsWatchesAndRefusesWrites") {
  Stores stores(EachKindOfStore());
  Seen seen;
  const auto watch = stores.writer->StartWatch("", stores.writer.Put("a", "1"), seen.Sink());
  stores.writer->Close();
  REQUIRE(seen.ends.size() == 1);
  CHECK(absl::IsUnavailable(seen.ends[0]));
  CHECK(absl::IsUnavailable(stores.writer.Try(PutTxn("a", "2")).status()));
}

TEST_CASE("AServerThatStartsLaterLoadsEveryPageOfObjects") {
  Stores stores("etcd");
  const uint64_t revision = stores.writer.Commit(CreateMany("n", 2500)).revision;
  OpenStore late(stores.where);
  CHECK(late->snapshot()->Count("") == 2500);
  CHECK(late->snapshot()->revision() == revision);
}

}  // namespace skiff::store
