// Builds the requests of etcd's v3 API that the store sends, and parses the responses. wire.proto
// defines the messages.
//
// Threads: any. The strings of a Response are valid while it or a copy of it exists.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "store/etcd/wire.pb.h"

namespace skiff::store::etcd {

inline constexpr char kRangeMethod[] = "/etcdserverpb.KV/Range";
inline constexpr char kTxnMethod[] = "/etcdserverpb.KV/Txn";
inline constexpr char kCompactMethod[] = "/etcdserverpb.KV/Compact";
inline constexpr char kWatchMethod[] = "/etcdserverpb.Watch/Watch";

// The default of etcd's --max-txn-ops.
inline constexpr size_t kMaxTxnOps = 128;

// The first key after all that start with `prefix`, which ends in a slash.
std::string PrefixEnd(absl::string_view prefix);

std::string GetRequest(absl::string_view key);
// Keys from `from` up to `end`, at `revision` or, if that is 0, now.
std::string PageRequest(absl::string_view from, absl::string_view end, uint64_t revision);
std::string WatchRequest(absl::string_view prefix, uint64_t start_revision);
std::string CompactRequest(uint64_t revision);

wire::Compare IfAbsent(absl::string_view key);
wire::Compare IfPresent(absl::string_view key);
wire::Compare IfModifiedAt(absl::string_view key, uint64_t revision);
wire::Compare IfPresentWithout(absl::string_view key, absl::string_view value);

wire::RequestOp GetOp(absl::string_view key);
wire::RequestOp PutOp(absl::string_view key, std::string value);
wire::RequestOp DeleteOp(absl::string_view key);
wire::RequestOp DeletePrefixOp(absl::string_view prefix);
// Groups operations in nested transactions until few are left. etcd limits the operations of each
// level, and applies all levels atomically.
std::vector<wire::RequestOp> NestOps(std::vector<wire::RequestOp> ops);

// If every compare holds, etcd applies the Then operations, and otherwise the Else operations.
class TxnRequest {
 public:
  TxnRequest& If(wire::Compare compare);
  TxnRequest& Then(wire::RequestOp op);
  TxnRequest& Else(wire::RequestOp op);
  // Protobuf merges concatenated messages, so two serialized requests together are one request.
  std::string Serialize() const { return message_.SerializeAsString(); }

 private:
  wire::TxnRequest message_;
};

struct KeyValue {
  absl::string_view key;
  absl::string_view value;
  uint64_t mod_revision = 0;
  bool deleted = false;  // Only in a watch.
};

struct Response {
  uint64_t revision = 0;         // Of the header.
  std::vector<KeyValue> values;  // Of the range, the transaction's ranges, or the watch's events.
  bool more = false;             // Range.
  bool succeeded = false;        // Txn.
  bool created = false;          // Watch, as are the rest.
  bool canceled = false;
  bool compacted = false;
  absl::string_view cancel_reason;
  std::shared_ptr<const google::protobuf::MessageLite> storage;  // Owns the strings.
};

// kDataLoss: the message is malformed.
absl::StatusOr<Response> ParseRangeResponse(absl::string_view bytes);
absl::StatusOr<Response> ParseTxnResponse(absl::string_view bytes);
absl::StatusOr<Response> ParseWatchResponse(absl::string_view bytes);

}  // namespace skiff::store::etcd
