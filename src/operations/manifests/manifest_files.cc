#include "operations/manifests/manifest_files.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/manifest.h"
#include "base/status.h"
#include "runtime/image/digest.h"

namespace skiff::operations::manifests {
namespace {

absl::StatusOr<std::vector<Document>> ParseManifestText(const std::string& text) {
  SKIFF_ASSIGN_OR_RETURN(std::vector<std::string> objects, api::ManifestObjects(text));
  std::vector<Document> documents;
  for (std::string& json : objects) {
    SKIFF_ASSIGN_OR_RETURN(const api::JsonValue value, api::JsonValue::Parse(json));
    const api::JsonValue* meta = value.Find("metadata");
    if (meta == nullptr || meta->TextOf("name").empty() || value.TextOf("kind").empty() ||
        value.TextOf("apiVersion").empty()) {
      return absl::InvalidArgumentError(absl::StrCat("object ", documents.size() + 1,
                                                     " needs apiVersion, kind and metadata.name"));
    }
    documents.push_back({{GroupOfApiVersion(value.TextOf("apiVersion")), value.TextOf("kind"),
                          meta->TextOf("namespace"), meta->TextOf("name")},
                         std::move(json)});
  }
  return documents;
}

ManifestFile ManifestFileOf(const absl::StatusOr<std::string>& text, const std::string& signature) {
  ManifestFile file;
  file.status = text.status();
  // A file that could not be read has no signature, so that it is tried again.
  if (!text.ok()) return file;
  file.signature = signature;
  file.digest = runtime::DigestOf(*text);
  file.ends_with_newline = absl::EndsWith(*text, "\n");
  const absl::string_view bare = absl::StripAsciiWhitespace(*text);
  file.terminated =
      absl::EndsWith(bare, "\n---") || (absl::StartsWith(bare, "{") && absl::EndsWith(bare, "}"));
  auto documents = ParseManifestText(*text);
  file.status = documents.status();
  if (documents.ok()) file.documents = *std::move(documents);
  return file;
}

}  // namespace

ObjectRef ObjectId::Ref() const {
  return {absl::StrCat(kind, ".", group), name_space.empty() ? "default" : name_space, name};
}

std::string ObjectId::ToString() const {
  return absl::StrCat(kind, " ", name_space, name_space.empty() ? "" : "/", name);
}

int ApplyRank(const ObjectId& id) {
  if (id.Is("", "Namespace") || id.kind == "CustomResourceDefinition") return 0;
  if (id.group == "admissionregistration.k8s.io") return 3;
  const bool workload = id.group == "apps" || id.group == "batch" || id.Is("", "Pod") ||
                        id.Is("", "ReplicationController") || id.Is("", "PersistentVolumeClaim");
  return workload ? 2 : 1;
}

std::string GroupOfApiVersion(const std::string& api_version) {
  const size_t slash = api_version.find('/');
  return slash == std::string::npos ? "" : api_version.substr(0, slash);
}

bool IsPartOf(const api::JsonValue& part, const api::JsonValue& whole, bool within_line) {
  if (part.is_null()) return true;
  if (part.is_object()) {
    return whole.is_object() &&
           std::all_of(part.entries().begin(), part.entries().end(), [&](const auto& entry) {
             const api::JsonValue* other = whole.Find(entry.first);
             return other != nullptr && IsPartOf(entry.second, *other, within_line);
           });
  }
  if (part.is_array()) {
    return whole.is_array() && part.items().size() <= whole.items().size() &&
           std::equal(part.items().begin(), part.items().end(), whole.items().begin(),
                      [&](const auto& a, const auto& b) { return IsPartOf(a, b, within_line); });
  }
  if (part == whole) return true;
  if (part.type() == api::JsonValue::Type::kBool) return false;
  absl::string_view text = part.text();
  // The beginning of a key reads as a string.
  const auto begins_key = [&](const auto& entry) { return absl::StartsWith(entry.first, text); };
  if (within_line && std::any_of(whole.entries().begin(), whole.entries().end(), begins_key)) {
    return true;
  }
  if (within_line) return absl::StartsWith(whole.text(), absl::StripTrailingAsciiWhitespace(text));
  // A block scalar may have lost lines.
  return absl::StrContains(whole.text(), '\n') && absl::StartsWith(whole.text(), text);
}

bool ManifestFiles::Update(const DirectoryScan& scan, const DirectoryScan& previous) {
  bool changed =
      std::erase_if(files_, [&](const auto& one) { return !scan.manifests.contains(one.first); });
  current_ = true;
  for (const auto& [path, signature] : scan.manifests) {
    const auto known = files_.find(path);
    if (known != files_.end() && known->second.signature == signature) continue;
    const auto before = previous.manifests.find(path);
    absl::StatusOr<std::string> text = absl::AbortedError("it is still changing");
    if (before != previous.manifests.end() && before->second == signature) {
      text = ReadFinishedFile(absl::StrCat(root_, "/", path), signature);
    }
    if (absl::IsAborted(text.status())) {
      current_ = false;
      continue;
    }
    ManifestFile file = ManifestFileOf(text, signature);
    changed |= known == files_.end() || known->second.digest != file.digest ||
               known->second.status != file.status;
    files_[path] = std::move(file);
  }
  return changed;
}

}  // namespace skiff::operations::manifests
