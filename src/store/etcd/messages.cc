#include "store/etcd/messages.h"

#include <algorithm>
#include <utility>

#include "base/status.h"

namespace skiff::store::etcd {
namespace {

constexpr uint64_t kPageKeys = 1000;
// Four levels of this many operations stay within kMaxTxnOps.
constexpr size_t kNestedOps = 30;

wire::Compare NewCompare(absl::string_view key, wire::Compare::Target target,
                         wire::Compare::Result result) {
  wire::Compare compare;
  compare.set_key(std::string(key));
  compare.set_target(target);
  compare.set_result(result);
  return compare;
}

// Parses a message that `out` then owns, and copies the revision of its header.
template <typename Message>
absl::StatusOr<const Message*> ParseInto(absl::string_view bytes, Response* out) {
  auto message = std::make_shared<Message>();
  if (!message->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return absl::DataLossError("a response of etcd is malformed");
  }
  out->revision = message->header().revision();
  out->storage = message;
  return message.get();
}

void AppendRange(const wire::RangeResponse& range, Response* out) {
  for (const wire::KeyValue& kv : range.kvs()) {
    out->values.push_back({kv.key(), kv.value(), kv.mod_revision()});
  }
}

}  // namespace

std::string PrefixEnd(absl::string_view prefix) {
  std::string out(prefix);
  ++out.back();
  return out;
}

std::string GetRequest(absl::string_view key) {
  return GetOp(key).request_range().SerializeAsString();
}

std::string PageRequest(absl::string_view from, absl::string_view end, uint64_t revision) {
  wire::RangeRequest request;
  request.set_key(std::string(from));
  request.set_range_end(std::string(end));
  request.set_limit(kPageKeys);
  request.set_revision(revision);
  return request.SerializeAsString();
}

std::string WatchRequest(absl::string_view prefix, uint64_t start_revision) {
  wire::WatchRequest request;
  wire::WatchCreateRequest* const create = request.mutable_create_request();
  create->set_key(std::string(prefix));
  create->set_range_end(PrefixEnd(prefix));
  create->set_start_revision(start_revision);
  return request.SerializeAsString();
}

std::string CompactRequest(uint64_t revision) {
  wire::CompactionRequest request;
  request.set_revision(revision);
  return request.SerializeAsString();
}

wire::Compare IfAbsent(absl::string_view key) {
  wire::Compare compare = NewCompare(key, wire::Compare::TARGET_VERSION, wire::Compare::EQUAL);
  compare.set_version(0);
  return compare;
}

wire::Compare IfPresent(absl::string_view key) {
  wire::Compare compare = NewCompare(key, wire::Compare::TARGET_VERSION, wire::Compare::GREATER);
  compare.set_version(0);
  return compare;
}

wire::Compare IfModifiedAt(absl::string_view key, uint64_t revision) {
  wire::Compare compare = NewCompare(key, wire::Compare::TARGET_MOD, wire::Compare::EQUAL);
  compare.set_mod_revision(revision);
  return compare;
}

// etcd fails every comparison with the value of an absent key.
wire::Compare IfPresentWithout(absl::string_view key, absl::string_view value) {
  wire::Compare compare = NewCompare(key, wire::Compare::TARGET_VALUE, wire::Compare::NOT_EQUAL);
  compare.set_value(std::string(value));
  return compare;
}

wire::RequestOp GetOp(absl::string_view key) {
  wire::RequestOp op;
  op.mutable_request_range()->set_key(std::string(key));
  return op;
}

wire::RequestOp PutOp(absl::string_view key, std::string value) {
  wire::RequestOp op;
  op.mutable_request_put()->set_key(std::string(key));
  op.mutable_request_put()->set_value(std::move(value));
  return op;
}

wire::RequestOp DeleteOp(absl::string_view key) {
  wire::RequestOp op;
  op.mutable_request_delete_range()->set_key(std::string(key));
  return op;
}

wire::RequestOp DeletePrefixOp(absl::string_view prefix) {
  wire::RequestOp op = DeleteOp(prefix);
  op.mutable_request_delete_range()->set_range_end(PrefixEnd(prefix));
  return op;
}

std::vector<wire::RequestOp> NestOps(std::vector<wire::RequestOp> ops) {
  while (ops.size() > kNestedOps) {
    std::vector<wire::RequestOp> groups;
    for (size_t first = 0; first < ops.size(); first += kNestedOps) {
      wire::TxnRequest* const group = groups.emplace_back().mutable_request_txn();
      for (size_t i = first; i < std::min(ops.size(), first + kNestedOps); ++i) {
        *group->add_success() = std::move(ops[i]);
      }
    }
    ops = std::move(groups);
  }
  return ops;
}

TxnRequest& TxnRequest::If(wire::Compare compare) {
  *message_.add_compare() = std::move(compare);
  return *this;
}

TxnRequest& TxnRequest::Then(wire::RequestOp op) {
  *message_.add_success() = std::move(op);
  return *this;
}

TxnRequest& TxnRequest::Else(wire::RequestOp op) {
  *message_.add_failure() = std::move(op);
  return *this;
}

absl::StatusOr<Response> ParseRangeResponse(absl::string_view bytes) {
  Response out;
  SKIFF_ASSIGN_OR_RETURN(const auto* range, ParseInto<wire::RangeResponse>(bytes, &out));
  out.more = range->more();
  AppendRange(*range, &out);
  return out;
}

absl::StatusOr<Response> ParseTxnResponse(absl::string_view bytes) {
  Response out;
  SKIFF_ASSIGN_OR_RETURN(const auto* txn, ParseInto<wire::TxnResponse>(bytes, &out));
  out.succeeded = txn->succeeded();
  for (const wire::ResponseOp& op : txn->responses()) AppendRange(op.response_range(), &out);
  return out;
}

absl::StatusOr<Response> ParseWatchResponse(absl::string_view bytes) {
  Response out;
  SKIFF_ASSIGN_OR_RETURN(const auto* watch, ParseInto<wire::WatchResponse>(bytes, &out));
  out.created = watch->created();
  out.canceled = watch->canceled();
  out.compacted = watch->compact_revision() != 0;
  out.cancel_reason = watch->cancel_reason();
  for (const wire::Event& event : watch->events()) {
    const wire::KeyValue& kv = event.kv();
    out.values.push_back(
        {kv.key(), kv.value(), kv.mod_revision(), event.type() == wire::Event::DELETE});
  }
  return out;
}

}  // namespace skiff::store::etcd
