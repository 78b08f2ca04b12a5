// `skiff convert`: objects in another encoding, by the codec with which the server reads and
// writes.
#include <iostream>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "api/codec.h"
#include "api/defaulting.h"
#include "api/manifest.h"
#include "api/versions.h"
#include "base/read_file.h"
#include "base/status.h"
#include "cli/commands.h"

namespace skiff::cli {
namespace {

struct Typed {
  api::TypeMeta type;
  api::MessagePtr message;
};

absl::StatusOr<std::string> ReadAll(const std::string& file) {
  if (file == "-") return ReadDescriptorContents(STDIN_FILENO, "cannot be read");
  const UniqueFd fd(open(file.c_str(), O_RDONLY | O_CLOEXEC));
  if (!fd.valid()) return ErrnoStatus(errno, "cannot be read");
  return ReadDescriptorContents(fd.get(), "cannot be read");
}

// Of a kind that is served, or of its list: Pod, PodList. Null if there is none.
const google::protobuf::Message* PrototypeOf(const api::TypeMeta& type) {
  const api::ResourceInfo* kind = api::FindKind(type.api_version, type.kind);
  if (kind != nullptr) return kind->prototype;
  kind = api::FindKind(type.api_version, absl::StripSuffix(type.kind, "List"));
  if (kind == nullptr) return nullptr;
  const auto* item = kind->prototype->GetDescriptor();
  const auto* list = item->file()->FindMessageTypeByName(item->name() + "List");
  if (list == nullptr) return nullptr;
  return google::protobuf::MessageFactory::generated_factory()->GetPrototype(list);
}

absl::StatusOr<Typed> NewOf(api::TypeMeta type) {
  if (type.kind.empty() || type.api_version.empty()) {
    return absl::InvalidArgumentError("an object needs both kind and apiVersion");
  }
  const google::protobuf::Message* prototype = PrototypeOf(type);
  if (prototype == nullptr) {
    return absl::NotFoundError(absl::StrCat("no matches for kind \"", type.kind, "\" in version \"",
                                            type.api_version, "\""));
  }
  return Typed{std::move(type), api::MessagePtr(prototype->New())};
}

absl::StatusOr<Typed> FromProtobuf(absl::string_view bytes) {
  SKIFF_ASSIGN_OR_RETURN(const api::Envelope envelope, api::OpenEnvelope(bytes));
  SKIFF_ASSIGN_OR_RETURN(Typed out, NewOf({envelope.api_version, envelope.kind}));
  SKIFF_RETURN_IF_ERROR(api::DecodeProtobuf(envelope.raw, out.message.get()));
  return out;
}

// Appends the object, or the items of a List of any kinds. What has no place in the schema would be
// lost, so it is an error.
absl::Status AppendJson(const std::string& json, std::vector<Typed>* out) {
  SKIFF_ASSIGN_OR_RETURN(api::TypeMeta type, api::ReadTypeMeta(json));
  if (type.kind == "List" && type.api_version == "v1") {
    SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> items, api::ManifestObjects(json));
    for (const std::string& item : items) SKIFF_RETURN_IF_ERROR(AppendJson(item, out));
    return absl::OkStatus();
  }
  SKIFF_ASSIGN_OR_RETURN(Typed object, NewOf(std::move(type)));
  api::DecodeNotes notes;
  SKIFF_RETURN_IF_ERROR(api::DecodeJson(json, object.message.get(), &notes));
  if (!notes.unknown_or_duplicate.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat(object.type.kind, ": ", absl::StrJoin(notes.unknown_or_duplicate, ", ")));
  }
  out->push_back(std::move(object));
  return absl::OkStatus();
}

absl::StatusOr<std::vector<Typed>> Decode(const std::string& bytes) {
  std::vector<Typed> out;
  if (absl::StartsWith(bytes, absl::string_view("k8s\0", 4))) {
    SKIFF_ASSIGN_OR_RETURN(Typed object, FromProtobuf(bytes));
    out.push_back(std::move(object));
    return out;
  }
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> documents, api::ManifestDocuments(bytes));
  for (const std::string& document : documents) {
    SKIFF_RETURN_IF_ERROR(AppendJson(document, &out));
  }
  if (out.empty()) return absl::InvalidArgumentError("holds no object");
  return out;
}

absl::StatusOr<std::string> Encode(const Typed& object, const std::string& encoding) {
  const auto& [type, message] = object;
  if (encoding == "protobuf") return api::EncodeProtobuf(*message, type.api_version, type.kind);
  const int indent = encoding == "json" ? 2 : 0;
  std::string json;
  api::EncodeJson(*message, {type.kind, type.api_version, indent}, &json);
  if (encoding == "json") return absl::StrCat(json, "\n");
  return api::JsonToYaml(json);
}

// The object as that version of its kind has it.
absl::Status UseVersion(const std::string& version, Typed* object) {
  if (object->type.api_version == version) return absl::OkStatus();
  const api::ResourceInfo* from = api::FindKind(object->type.api_version, object->type.kind);
  const api::ResourceInfo* to = api::FindKind(version, object->type.kind);
  if (from == nullptr || to == nullptr || !api::IsSameKind(*from, *to)) {
    return absl::InvalidArgumentError(absl::StrCat(
        object->type.kind, " of ", object->type.api_version, " has no version \"", version, "\""));
  }
  api::SetDefaults(object->message.get());
  object->message = api::ConvertTo(*to, *object->message);
  object->type.api_version = version;
  return absl::OkStatus();
}

absl::StatusOr<std::string> Converted(const std::string& file, const std::string& encoding,
                                      const std::string& version) {
  SKIFF_ASSIGN_OR_RETURN(const std::string bytes, ReadAll(file));
  SKIFF_ASSIGN_OR_RETURN(std::vector<Typed> objects, Decode(bytes));
  for (Typed& object : objects) {
    if (!version.empty()) SKIFF_RETURN_IF_ERROR(UseVersion(version, &object));
  }
  if (encoding == "protobuf" && objects.size() != 1) {
    return absl::InvalidArgumentError(
        absl::StrCat("holds ", objects.size(), " objects; protobuf has room for exactly one"));
  }
  std::string out;
  for (const Typed& object : objects) {
    SKIFF_ASSIGN_OR_RETURN(const std::string text, Encode(object, encoding));
    absl::StrAppend(&out, encoding == "yaml" && !out.empty() ? "---\n" : "", text);
  }
  return out;
}

}  // namespace

absl::Status Convert(const std::string& file, const std::string& encoding,
                     const std::string& version) {
  const absl::StatusOr<std::string> out = Converted(file, encoding, version);
  if (!out.ok()) return Annotate(out.status(), file == "-" ? "standard input" : file);
  std::cout << *out << std::flush;
  return std::cout ? absl::OkStatus() : absl::UnavailableError("standard output is closed");
}

}  // namespace skiff::cli
