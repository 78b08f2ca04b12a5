#include "store/txn_codec.h"

#include <google/protobuf/io/coded_stream.h>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/custom_kind.h"
#include "api/json_value.h"
#include "api/shared_parts.h"
#include "base/status.h"
#include "base/varint.h"
#include "raft/crc32c.h"

namespace skiff::store {
namespace {

constexpr char kPlainEntry = 2;
constexpr char kSealedEntry = 3;
// A level of JSON is up to two messages of protobuf: `items` of a schema.
constexpr int kMaxMessageDepth = 3 * api::kMaxNesting;

// Before the message of a custom resource: what its key does not tell of its kind. No message
// begins with a zero byte.
std::string KindNote(const google::protobuf::Message& message) {
  if (!api::IsCustom(message)) return "";
  const api::ResourceInfo& resource = api::ResourceOfDescriptor(message.GetDescriptor());
  std::string out(1, '\0');
  PutString(resource.version, &out);
  PutString(resource.kind, &out);
  return out;
}

// Its size was asked for before.
void PutMessage(const google::protobuf::Message& message, std::string* out) {
  const std::string note = KindNote(message);
  const auto size = static_cast<size_t>(message.GetCachedSize());
  PutVarint(note.size() + size, out);
  out->append(note);
  const size_t at = out->size();
  out->resize(at + size);
  message.SerializeWithCachedSizesToArray(reinterpret_cast<uint8_t*>(out->data() + at));
}

absl::Status Damaged(absl::string_view what) {
  return absl::DataLossError(absl::StrCat("a stored ", what, " is damaged"));
}

// The custom kind that a note names, which is taken off `bytes`; null if there is none.
const api::ResourceInfo* TakeKindNote(absl::string_view key, absl::string_view* bytes) {
  const std::vector<absl::string_view> parts = absl::StrSplit(key, '/');
  if (parts.size() != 4 || bytes->empty() || bytes->front() != '\0') return nullptr;
  ByteReader reader(bytes->substr(1));
  absl::string_view version;
  absl::string_view kind;
  if (!reader.String(&version) || !reader.String(&kind)) return nullptr;
  *bytes = reader.rest();
  return &api::CustomKind({parts[0], version, parts[1], kind, !parts[2].empty()});
}

absl::StatusOr<api::MessagePtr> ParseMessage(absl::string_view key, absl::string_view bytes) {
  const api::ResourceInfo* resource = ResourceOfKey(key);
  if (resource == nullptr) resource = TakeKindNote(key, &bytes);
  if (resource == nullptr) {
    return absl::DataLossError(
        absl::StrCat("the stored object ", key, " is of a kind that this version does not know"));
  }
  api::MessagePtr message(resource->prototype->New());
  const auto size = static_cast<int>(bytes.size());
  if (message->ParsePartialFromArray(bytes.data(), size)) return message;
  // Schemas may nest deeper than protobuf reads unless it is asked to.
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(bytes.data()),
                                               size);
  input.SetRecursionLimit(kMaxMessageDepth);
  if (!message->ParsePartialFromCodedStream(&input) || !input.ConsumedEntireMessage()) {
    return Damaged(absl::StrCat("object ", key));
  }
  return message;
}

}  // namespace

const api::ResourceInfo* ResourceOfKey(absl::string_view key) {
  // By "group/resource": each is stored in one version.
  using Stored = absl::flat_hash_map<std::string, const api::ResourceInfo*>;
  static const Stored* const kStored = [] {
    auto* out = new Stored();
    for (const api::ResourceInfo& resource : api::Resources()) {
      if (resource.stored_as != nullptr) continue;
      out->emplace(absl::StrCat(resource.group, "/", resource.resource), &resource);
    }
    return out;
  }();
  const size_t first = key.find('/');
  if (first == absl::string_view::npos) return nullptr;
  const size_t second = key.find('/', first + 1);
  if (second == absl::string_view::npos) return nullptr;
  const auto found = kStored->find(key.substr(0, second));
  return found == kStored->end() ? nullptr : found->second;
}

bool IsKeyOf(absl::string_view key, const google::protobuf::Message* object) {
  const api::ResourceInfo* resource = ResourceOfKey(key);
  if (resource != nullptr) {
    return object == nullptr || object->GetDescriptor() == resource->prototype->GetDescriptor();
  }
  // Only groups that are domains have custom resources.
  if (object == nullptr) return key.substr(0, key.find('/')).find('.') != absl::string_view::npos;
  return api::IsCustom(*object) &&
         absl::StartsWith(key, Prefix(api::ResourceOfDescriptor(object->GetDescriptor()), ""));
}

absl::Status CheckKeyOf(const Op& op) {
  if (IsKeyOf(op.key, op.object.get())) return absl::OkStatus();
  const api::ResourceInfo* resource = ResourceOfKey(op.key);
  if (resource == nullptr) {
    return absl::InvalidArgumentError(
        absl::StrCat("the key ", op.key, " names no resource that is served"));
  }
  return absl::InvalidArgumentError(absl::StrCat("the key ", op.key, " is of a ", resource->kind,
                                                 ", not of a ",
                                                 op.object->GetDescriptor()->name()));
}

std::string EncodeOrigin(const EntryOrigin& origin, uint32_t version, uint32_t txn_crc) {
  std::string out(1, version == 1 ? kPlainEntry : kSealedEntry);
  PutVarint(origin.member, &out);
  PutVarint(origin.life, &out);
  PutVarint(origin.number, &out);
  if (version > 1) out += raft::Crc32cBytes(out, txn_crc);
  return out;
}

absl::Status DecodeOrigin(absl::string_view entry, EntryOrigin* origin, absl::string_view* txn) {
  if (entry.empty()) return Damaged("log entry");
  if (entry[0] > kSealedEntry) {
    return absl::FailedPreconditionError(absl::StrCat(
        "a log entry is of form ", static_cast<int>(entry[0]), ", this program reads forms up to ",
        static_cast<int>(kSealedEntry), ": start the newer program that wrote it"));
  }
  ByteReader reader(entry.substr(1));
  if (entry[0] < kPlainEntry || !reader.Varint(&origin->member) || !reader.Varint(&origin->life) ||
      !reader.Varint(&origin->number)) {
    return Damaged("log entry");
  }
  *txn = reader.rest();
  if (entry[0] == kPlainEntry) return absl::OkStatus();
  if (txn->size() < raft::kCrcBytes) return Damaged("log entry");
  const absl::string_view crc = txn->substr(0, raft::kCrcBytes);
  txn->remove_prefix(raft::kCrcBytes);
  const absl::string_view before = entry.substr(0, entry.size() - raft::kCrcBytes - txn->size());
  const std::string right = raft::Crc32cBytes(before, raft::Crc32c(*txn));
  return crc == right ? absl::OkStatus() : Damaged("log entry");
}

bool HasChecksum(absl::string_view entry) { return !entry.empty() && entry[0] == kSealedEntry; }

std::string EncodeValue(absl::string_view key, const google::protobuf::Message& message,
                        const SecretKeys& keys) {
  std::string out = KindNote(message);
  SKIFF_CHECK(message.AppendPartialToString(&out));
  if (!absl::StartsWith(key, kSecretPrefix)) return out;
  return keys.Encrypt(key, std::move(out));
}

absl::StatusOr<api::MessagePtr> DecodeValue(absl::string_view key, absl::string_view value,
                                            const SecretKeys& keys) {
  if (!SecretKeys::IsEncrypted(value) || !absl::StartsWith(key, kSecretPrefix)) {
    return ParseMessage(key, value);
  }
  SKIFF_ASSIGN_OR_RETURN(const std::string plain, keys.Decrypt(key, value));
  return ParseMessage(key, plain);
}

absl::string_view ValueOfRow(absl::string_view row) {
  ByteReader reader(row);
  uint64_t revision = 0;
  return reader.Varint(&revision) ? reader.rest() : "";
}

std::string EncodeTxn(const Txn& txn, const SecretKeys& keys) {
  constexpr size_t kEach = 16;
  size_t size = 4 * kEach;  // With room for the origin.
  for (const Precondition& precondition : txn.preconditions) {
    size += kEach + precondition.key.size();
  }
  for (const Op& op : txn.ops) {
    size += kEach + op.key.size() + (op.object == nullptr ? 0 : op.object->ByteSizeLong());
  }
  std::string out;
  out.reserve(size);
  PutVarint(txn.preconditions.size(), &out);
  for (const Precondition& precondition : txn.preconditions) {
    out.push_back(static_cast<char>(precondition.kind));
    PutString(precondition.key, &out);
    PutVarint(precondition.revision, &out);
  }
  PutVarint(txn.ops.size(), &out);
  for (const Op& op : txn.ops) {
    PutString(op.key, &out);
    out.push_back(op.object != nullptr ? 1 : 0);
    if (op.object == nullptr) continue;
    if (absl::StartsWith(op.key, kSecretPrefix)) {
      PutString(EncodeValue(op.key, *op.object, keys), &out);
    } else {
      PutMessage(*op.object, &out);
    }
  }
  return out;
}

absl::StatusOr<Txn> DecodeTxn(absl::string_view bytes, const SecretKeys& keys) {
  ByteReader reader(bytes);
  Txn out;
  uint64_t count = 0;
  uint64_t kind = 0;
  absl::string_view text;
  if (!reader.Varint(&count)) return Damaged("transaction");
  for (uint64_t i = 0; i < count; ++i) {
    Precondition precondition;
    if (!reader.Varint(&kind) || kind > 2 || !reader.String(&text) ||
        !reader.Varint(&precondition.revision)) {
      return Damaged("transaction");
    }
    precondition.kind = static_cast<Precondition::Kind>(kind);
    precondition.key = std::string(text);
    out.preconditions.push_back(std::move(precondition));
  }
  if (!reader.Varint(&count)) return Damaged("transaction");
  for (uint64_t i = 0; i < count; ++i) {
    if (!reader.String(&text) || !reader.Varint(&kind) || kind > 1) return Damaged("transaction");
    Op op{std::string(text), nullptr};
    if (kind == 1) {
      if (!reader.String(&text)) return Damaged("transaction");
      SKIFF_ASSIGN_OR_RETURN(op.object, DecodeValue(op.key, text, keys));
    }
    out.ops.push_back(std::move(op));
  }
  if (!reader.rest().empty()) return Damaged("transaction");
  return out;
}

std::string EncodeRow(const api::Object& object) {
  std::string out;
  PutVarint(object.revision(), &out);
  if (api::IsCustom(object.resource())) out += KindNote(object.message());
  object.AppendBytes(&out);
  return out;
}

std::string EncodeRow(absl::string_view key, const api::Object& object, const SecretKeys& keys) {
  if (!absl::StartsWith(key, kSecretPrefix)) return EncodeRow(object);
  std::string out;
  PutVarint(object.revision(), &out);
  std::string value;
  object.AppendBytes(&value);
  return out + keys.Encrypt(key, std::move(value));
}

absl::StatusOr<api::ObjectPtr> DecodeRow(absl::string_view key, absl::string_view row,
                                         const SecretKeys& keys) {
  ByteReader reader(row);
  uint64_t revision = 0;
  if (!reader.Varint(&revision)) return Damaged(absl::StrCat("object ", key));
  SKIFF_ASSIGN_OR_RETURN(api::MessagePtr message, DecodeValue(key, reader.rest(), keys));
  api::MutableMetaOf(message.get())->set_resource_version(absl::StrCat(revision));
  return api::Object::Packed(api::MakeWithSharedParts(std::move(message)));
}

}  // namespace skiff::store
