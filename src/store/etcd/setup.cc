#include "store/etcd/setup.h"

#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/notification.h"
#include "base/run_on_loop.h"
#include "base/status.h"
#include "base/varint.h"
#include "store/etcd/messages.h"
#include "store/txn_codec.h"

namespace skiff::store::etcd {
namespace {

constexpr uint64_t kRecordFormat = 1;
constexpr char kRecordName[] = "the cluster's record in etcd";
constexpr absl::Duration kSetupTimeout = absl::Seconds(5);
constexpr absl::Duration kSetupRetryDelay = absl::Milliseconds(100);
constexpr size_t kRestoreBatchBytes = 512 << 10;

// Repeats a call on the next endpoint if it fails, so each call must be idempotent.
class BlockingClient {
 public:
  explicit BlockingClient(const Location& where) : where_(where) {}
  ~BlockingClient() {
    RunOnLoop(&loop_, [this] { connection_.reset(); });
  }
  BlockingClient(const BlockingClient&) = delete;
  BlockingClient& operator=(const BlockingClient&) = delete;

  absl::StatusOr<Response> Txn(const TxnRequest& request) {
    SKIFF_RETURN_IF_ERROR(Call(kTxnMethod, request.Serialize()));
    return ParseTxnResponse(*reply_);
  }
  absl::StatusOr<Response> Range(const std::string& request) {
    SKIFF_RETURN_IF_ERROR(Call(kRangeMethod, request));
    return ParseRangeResponse(*reply_);
  }

 private:
  absl::Status Call(absl::string_view method, const std::string& request) {
    const absl::Duration deadline = loop_.clock().Monotonic() + kSetupTimeout;
    std::map<size_t, std::string> errors;
    while (errors.size() < where_.endpoints.size() || loop_.clock().Monotonic() < deadline) {
      Notification done;
      loop_.Post([&, delay = errors.empty() ? absl::ZeroDuration() : kSetupRetryDelay] {
        done_ = &done;
        loop_.PostAfter(delay, [&] { Send(method, request); });
      });
      done.WaitForNotification();
      if (reply_.ok()) return absl::OkStatus();
      SKIFF_RETURN_IF_ERROR(RefusalOf(reply_.status()));
      errors[endpoint_] = std::string(reply_.status().message());
      endpoint_ = (endpoint_ + 1) % where_.endpoints.size();
    }
    const auto second = [](std::string* out, const auto& error) { out->append(error.second); };
    return absl::UnavailableError(
        absl::StrCat("cannot reach etcd: ", absl::StrJoin(errors, "; ", second)));
  }

  void Send(absl::string_view method, const std::string& request) {
    // An idle connection that breaks is noticed by the next call.
    if (connection_ == nullptr) {
      connection_ = std::make_unique<grpc::Connection>(&loop_, where_.endpoints[endpoint_],
                                                       [this](absl::Status why) {
                                                         connection_.reset();
                                                         if (sent_) Finish(std::move(why));
                                                       });
    }
    sent_ = true;
    connection_->Call(method, request, [this](absl::StatusOr<std::string> reply) {
      if (reply.ok()) return Finish(std::move(reply));
      connection_.reset();
      Finish(Annotate(reply.status(), where_.endpoints[endpoint_].url));
    });
  }

  void Finish(absl::StatusOr<std::string> reply) {
    sent_ = false;
    reply_ = std::move(reply);
    done_->Notify();
  }

  const Location& where_;
  UvExecutor loop_{"skiff-etcd"};
  std::unique_ptr<grpc::Connection> connection_;
  size_t endpoint_ = 0;
  bool sent_ = false;
  Notification* done_ = nullptr;
  absl::StatusOr<std::string> reply_;
};

std::string EncodeRecord(const ClusterRecord& record, const SecretKeys& keys) {
  std::string out;
  PutVarint(kRecordFormat, &out);
  PutVarint(record.revision_offset, &out);
  return out + keys.Encrypt(kRecordName, record.settings);
}

// Sets `current` to whether the record is encrypted with the first key.
absl::StatusOr<ClusterRecord> DecodeRecord(absl::string_view bytes, const SecretKeys& keys,
                                           bool* current) {
  ByteReader reader(bytes);
  ClusterRecord out;
  uint64_t format = 0;
  if (!reader.Varint(&format) || format != kRecordFormat || !reader.Varint(&out.revision_offset)) {
    return absl::FailedPreconditionError(
        absl::StrCat(kRecordName,
                     " has an unknown format: start the newer program that wrote it, or choose "
                     "another --datastore-prefix"));
  }
  SKIFF_ASSIGN_OR_RETURN(out.settings, keys.Decrypt(kRecordName, reader.rest()));
  *current = keys.IsCurrent(reader.rest());
  return out;
}

// A Secret that another server changes meanwhile is left as that server wrote it.
absl::StatusOr<std::vector<TxnRequest>> PlanReencryption(BlockingClient* client,
                                                         const Location& where,
                                                         const SecretKeys& keys) {
  std::vector<TxnRequest> out;
  const std::string prefix = where.ObjectPrefix() + kSecretPrefix;
  std::string from = prefix;
  for (bool more = true; more;) {
    SKIFF_ASSIGN_OR_RETURN(const Response page,
                           client->Range(PageRequest(from, PrefixEnd(prefix), 0)));
    for (const KeyValue& secret : page.values) {
      from = std::string(secret.key) + '\0';
      if (keys.IsCurrent(secret.value)) continue;
      const absl::string_view key = secret.key.substr(where.ObjectPrefix().size());
      SKIFF_ASSIGN_OR_RETURN(std::string plain, keys.Decrypt(key, secret.value));
      out.emplace_back()
          .If(IfModifiedAt(secret.key, secret.mod_revision))
          .Then(PutOp(secret.key, keys.Encrypt(key, std::move(plain))))
          .Then(PutOp(where.HeadKey(), ""));
    }
    more = page.more;
  }
  return out;
}

absl::Status ClusterExists(const Location& where) {
  return absl::FailedPreconditionError(
      absl::StrCat("etcd already holds a cluster under ", where.prefix,
                   ": choose another --datastore-prefix, or delete the keys under this one"));
}

}  // namespace

absl::StatusOr<ClusterRecord> PrepareCluster(
    const Location& where, const SecretKeys& keys, const std::optional<std::string>& new_settings,
    const std::function<absl::Status(const ClusterRecord&)>& accept) {
  BlockingClient client(where);
  TxnRequest read;
  read.Then(GetOp(where.RecordKey())).Then(GetOp(where.HeadKey()));
  SKIFF_ASSIGN_OR_RETURN(Response found, client.Txn(read));
  if (found.values.empty()) {
    if (!new_settings) return absl::NotFoundError("etcd holds no cluster under " + where.prefix);
    TxnRequest create;
    create.If(IfAbsent(where.RecordKey()))
        .Then(PutOp(where.RecordKey(), EncodeRecord({0, *new_settings}, keys)))
        .Then(PutOp(where.HeadKey(), ""));
    SKIFF_RETURN_IF_ERROR(client.Txn(create).status());
    SKIFF_ASSIGN_OR_RETURN(found, client.Txn(read));
  }
  if (found.values.size() != 2) {
    return absl::FailedPreconditionError(
        absl::StrCat("the cluster under ", where.prefix,
                     " in etcd is incomplete: repeat the `skiff snapshot restore` that made it"));
  }
  bool current = false;
  SKIFF_ASSIGN_OR_RETURN(ClusterRecord record, DecodeRecord(found.values[0].value, keys, &current));
  if (accept) SKIFF_RETURN_IF_ERROR(accept(record));
  SKIFF_ASSIGN_OR_RETURN(std::vector<TxnRequest> writes, PlanReencryption(&client, where, keys));
  if (!current) {
    writes.emplace_back()
        .If(IfPresent(where.RecordKey()))
        .Then(PutOp(where.RecordKey(), EncodeRecord(record, keys)));
  }
  for (const TxnRequest& write : writes) SKIFF_RETURN_IF_ERROR(client.Txn(write).status());
  return record;
}

absl::StatusOr<SnapshotSummary> RestoreCluster(const std::string& snapshot_path,
                                               const Location& where, const SecretKeys& keys,
                                               const std::string& settings) {
  const auto convert = [&keys](absl::string_view key,
                               absl::string_view row) -> absl::StatusOr<std::string> {
    const absl::string_view value = ValueOfRow(row);
    if (!absl::StartsWith(key, kSecretPrefix)) return std::string(value);
    SKIFF_ASSIGN_OR_RETURN(std::string plain, keys.Decrypt(key, value));
    return keys.Encrypt(key, std::move(plain));
  };
  SKIFF_ASSIGN_OR_RETURN(
      const SnapshotSummary summary,
      ReadSnapshot(snapshot_path, [&](absl::string_view key, absl::string_view row) {
        return convert(key, row).status();
      }));
  BlockingClient client(where);
  std::vector<wire::RequestOp> ops = {
      DeletePrefixOp(where.ObjectPrefix()),
      PutOp(where.RecordKey(), EncodeRecord({summary.revision + kRestoreStep, settings}, keys))};
  size_t bytes = 0;
  const auto flush = [&]() -> absl::Status {
    TxnRequest request;
    request.If(IfAbsent(where.HeadKey()));
    for (wire::RequestOp& op : std::exchange(ops, {})) request.Then(std::move(op));
    bytes = 0;
    SKIFF_ASSIGN_OR_RETURN(const Response response, client.Txn(request));
    return response.succeeded ? absl::OkStatus() : ClusterExists(where);
  };
  SKIFF_RETURN_IF_ERROR(flush());
  const auto add = [&](absl::string_view key, absl::string_view row) -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(const std::string value, convert(key, row));
    if (ops.size() == kMaxTxnOps || bytes + value.size() > kRestoreBatchBytes) {
      SKIFF_RETURN_IF_ERROR(flush());
    }
    ops.push_back(PutOp(absl::StrCat(where.ObjectPrefix(), key), value));
    bytes += value.size();
    return absl::OkStatus();
  };
  SKIFF_RETURN_IF_ERROR(ReadSnapshot(snapshot_path, add).status());
  SKIFF_RETURN_IF_ERROR(flush());
  SKIFF_RETURN_IF_ERROR(client.Txn(TxnRequest().Then(PutOp(where.HeadKey(), ""))).status());
  return summary;
}

}  // namespace skiff::store::etcd
