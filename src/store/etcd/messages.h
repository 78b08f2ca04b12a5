// The messages of etcd's v3 API (rpc.proto, kv.proto) that the store uses. They are encoded here
// rather than generated, so that a host program can link etcd's own definitions.
//
// Threads: any. Parsed messages refer to the bytes that they were parsed from.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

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

// Compare messages.
std::string IfAbsent(absl::string_view key);
std::string IfPresent(absl::string_view key);
std::string IfModifiedAt(absl::string_view key, uint64_t revision);
std::string IfPresentWithout(absl::string_view key, absl::string_view value);

// RequestOp messages.
std::string GetOp(absl::string_view key);
std::string PutOp(absl::string_view key, absl::string_view value);
std::string DeleteOp(absl::string_view key);
std::string DeletePrefixOp(absl::string_view prefix);
// Groups operations in nested transactions until few are left. etcd limits the operations of each
// level, and applies all levels atomically.
std::vector<std::string> NestOps(std::vector<std::string> ops);

// If every compare holds, etcd applies the Then operations, and otherwise the Else operations.
struct TxnRequest {
  TxnRequest& If(absl::string_view compare);
  TxnRequest& Then(absl::string_view op);
  TxnRequest& Else(absl::string_view op);
  std::string bytes;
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
};

// kDataLoss: the message is malformed.
absl::StatusOr<Response> ParseRangeResponse(absl::string_view bytes);
absl::StatusOr<Response> ParseTxnResponse(absl::string_view bytes);
absl::StatusOr<Response> ParseWatchResponse(absl::string_view bytes);

}  // namespace skiff::store::etcd
