#include "store/etcd/messages.h"

#include <algorithm>

#include "absl/functional/function_ref.h"
#include "base/varint.h"

namespace skiff::store::etcd {
namespace {

constexpr uint64_t kPageKeys = 1000;
// Four levels of this many operations stay within kMaxTxnOps.
constexpr size_t kNestedOps = 30;

enum CompareResult : uint8_t { kEqual = 0, kGreater = 1, kNotEqual = 3 };
enum CompareTarget : uint8_t { kVersion = 0, kModRevision = 2, kValue = 3 };

std::string NumberField(uint64_t field, uint64_t number) {
  std::string out;
  PutVarint(field << 3, &out);
  PutVarint(number, &out);
  return out;
}

void AppendField(uint64_t field, absl::string_view bytes, std::string* out) {
  PutVarint(field << 3 | 2, out);
  PutString(bytes, out);
}

std::string BytesField(uint64_t field, absl::string_view bytes) {
  std::string out;
  AppendField(field, bytes, &out);
  return out;
}

std::string KeyRange(absl::string_view from, absl::string_view end) {
  return BytesField(1, from) + BytesField(2, end);
}

std::string CompareOf(CompareResult result, CompareTarget target, absl::string_view key) {
  return NumberField(1, result) + NumberField(2, target) + BytesField(3, key);
}

struct WireField {
  uint64_t id = 0;
  uint64_t number = 0;
  absl::string_view bytes;
};

// Returns false if the message is malformed or `visit` does. etcd uses no fixed-width fields.
bool ForEachField(absl::string_view message, absl::FunctionRef<bool(const WireField&)> visit) {
  ByteReader reader(message);
  while (!reader.rest().empty()) {
    uint64_t tag = 0;
    if (!reader.Varint(&tag)) return false;
    WireField field{.id = tag >> 3};
    const bool read = (tag & 7) == 0 ? reader.Varint(&field.number)
                                     : (tag & 7) == 2 && reader.String(&field.bytes);
    if (!read || !visit(field)) return false;
  }
  return true;
}

bool ParseKeyValue(absl::string_view bytes, KeyValue* out) {
  return ForEachField(bytes, [out](const WireField& field) {
    if (field.id == 1) out->key = field.bytes;
    if (field.id == 3) out->mod_revision = field.number;
    if (field.id == 5) out->value = field.bytes;
    return true;
  });
}

bool ParseRangeField(const WireField& field, Response* out) {
  if (field.id == 3) out->more = field.number != 0;
  return field.id != 2 || ParseKeyValue(field.bytes, &out->values.emplace_back());
}

bool ParseWatchEvent(absl::string_view bytes, KeyValue* out) {
  return ForEachField(bytes, [out](const WireField& field) {
    if (field.id == 1) out->deleted = field.number == 1;
    return field.id != 2 || ParseKeyValue(field.bytes, out);
  });
}

// Parses the header, and leaves the other fields to `parse`.
absl::StatusOr<Response> ParseResponse(absl::string_view bytes,
                                       absl::FunctionRef<bool(const WireField&, Response*)> parse) {
  Response out;
  const auto header = [&out](const WireField& field) {
    if (field.id == 3) out.revision = field.number;
    return true;
  };
  const bool parsed = ForEachField(bytes, [&](const WireField& field) {
    return field.id == 1 ? ForEachField(field.bytes, header) : parse(field, &out);
  });
  if (!parsed) return absl::DataLossError("a response of etcd is malformed");
  return out;
}

}  // namespace

std::string PrefixEnd(absl::string_view prefix) {
  std::string out(prefix);
  ++out.back();
  return out;
}

std::string GetRequest(absl::string_view key) { return BytesField(1, key); }

std::string PageRequest(absl::string_view from, absl::string_view end, uint64_t revision) {
  return KeyRange(from, end) + NumberField(3, kPageKeys) + NumberField(4, revision);
}

std::string WatchRequest(absl::string_view prefix, uint64_t start_revision) {
  return BytesField(1, KeyRange(prefix, PrefixEnd(prefix)) + NumberField(3, start_revision));
}

std::string CompactRequest(uint64_t revision) { return NumberField(1, revision); }

std::string IfAbsent(absl::string_view key) {
  return CompareOf(kEqual, kVersion, key) + NumberField(4, 0);
}

std::string IfPresent(absl::string_view key) {
  return CompareOf(kGreater, kVersion, key) + NumberField(4, 0);
}

std::string IfModifiedAt(absl::string_view key, uint64_t revision) {
  return CompareOf(kEqual, kModRevision, key) + NumberField(6, revision);
}

// etcd fails every comparison with the value of an absent key.
std::string IfPresentWithout(absl::string_view key, absl::string_view value) {
  return CompareOf(kNotEqual, kValue, key) + BytesField(7, value);
}

std::string GetOp(absl::string_view key) { return BytesField(1, GetRequest(key)); }

std::string PutOp(absl::string_view key, absl::string_view value) {
  std::string put = BytesField(1, key);
  AppendField(2, value, &put);
  return BytesField(2, put);
}

std::string DeleteOp(absl::string_view key) { return BytesField(3, BytesField(1, key)); }

std::string DeletePrefixOp(absl::string_view prefix) {
  return BytesField(3, KeyRange(prefix, PrefixEnd(prefix)));
}

std::vector<std::string> NestOps(std::vector<std::string> ops) {
  while (ops.size() > kNestedOps) {
    std::vector<std::string> groups;
    for (size_t first = 0; first < ops.size(); first += kNestedOps) {
      TxnRequest group;
      for (size_t i = first; i < std::min(ops.size(), first + kNestedOps); ++i) group.Then(ops[i]);
      groups.push_back(BytesField(4, group.bytes));
    }
    ops = std::move(groups);
  }
  return ops;
}

TxnRequest& TxnRequest::If(absl::string_view compare) {
  AppendField(1, compare, &bytes);
  return *this;
}

TxnRequest& TxnRequest::Then(absl::string_view op) {
  AppendField(2, op, &bytes);
  return *this;
}

TxnRequest& TxnRequest::Else(absl::string_view op) {
  AppendField(3, op, &bytes);
  return *this;
}

absl::StatusOr<Response> ParseRangeResponse(absl::string_view bytes) {
  return ParseResponse(bytes, ParseRangeField);
}

absl::StatusOr<Response> ParseTxnResponse(absl::string_view bytes) {
  return ParseResponse(bytes, [](const WireField& field, Response* out) {
    if (field.id == 2) out->succeeded = field.number != 0;
    const auto range = [out](const WireField& part) { return ParseRangeField(part, out); };
    return field.id != 3 || ForEachField(field.bytes, [&range](const WireField& result) {
             return result.id != 1 || ForEachField(result.bytes, range);
           });
  });
}

absl::StatusOr<Response> ParseWatchResponse(absl::string_view bytes) {
  return ParseResponse(bytes, [](const WireField& field, Response* out) {
    if (field.id == 3) out->created = field.number != 0;
    if (field.id == 4) out->canceled = field.number != 0;
    if (field.id == 5) out->compacted = field.number != 0;
    if (field.id == 6) out->cancel_reason = field.bytes;
    return field.id != 11 || ParseWatchEvent(field.bytes, &out->values.emplace_back());
  });
}

}  // namespace skiff::store::etcd
