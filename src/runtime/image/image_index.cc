#include "runtime/image/image_index.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/image_reference.h"

namespace skiff::runtime {
namespace {

constexpr size_t kMaxCredentialKeys = 100;
constexpr absl::string_view kDigestWord = "digest=";

}  // namespace

ImageIndex ImageIndex::Parse(absl::string_view text) {
  ImageIndex out;
  for (const absl::string_view line : absl::StrSplit(text, '\n', absl::SkipEmpty())) {
    const std::vector<std::string> words = absl::StrSplit(line, ' ');
    if (words.size() < 2) continue;
    ImageName& entry = out.names_[words[0]];
    entry.id = words[1];
    for (size_t i = 2; i < words.size(); ++i) {
      if (words[i] == "alias") {
        entry.alias = true;
      } else if (words[i] == "pulled") {
        entry.pulled = true;
      } else if (absl::StartsWith(words[i], kDigestWord)) {
        entry.digest = words[i].substr(kDigestWord.size());
      } else {
        entry.credential_keys.push_back(words[i]);
      }
    }
  }
  return out;
}

std::string ImageIndex::Format() const {
  std::string text;
  for (const auto& [name, entry] : names_) {
    absl::StrAppend(&text, name, " ", entry.id, entry.alias ? " alias" : "",
                    entry.pulled ? " pulled" : "");
    if (!entry.digest.empty()) absl::StrAppend(&text, " ", kDigestWord, entry.digest);
    for (const std::string& key : entry.credential_keys) absl::StrAppend(&text, " ", key);
    text += '\n';
  }
  return text;
}

std::vector<std::string> ImageIndex::NamesByIdPrefix(absl::string_view reference) const {
  const absl::string_view hex = absl::StripPrefix(reference, "sha256:");
  if (hex.size() < 12) return {};
  std::vector<std::string> out;
  for (const auto& [name, entry] : names_) {
    if (!absl::StartsWith(absl::StripPrefix(entry.id, "sha256:"), hex)) continue;
    if (!out.empty() && names_.at(out[0]).id != entry.id) return {};
    out.push_back(name);
  }
  return out;
}

absl::StatusOr<std::vector<std::string>> ImageIndex::Resolve(absl::string_view reference) const {
  using List = std::vector<std::string>;
  const absl::StatusOr<ImageReference> parsed = ParseReference(reference);
  if (parsed.ok() && names_.contains(parsed->Key())) return List{parsed->Key()};
  if (List names = NamesByIdPrefix(reference); !names.empty()) return names;
  // Earlier versions stored names that the grammar rejects,
  for (const char* prefix : {"", "docker.io/", "docker.io/library/"}) {
    for (const char* suffix : {"", ":latest"}) {
      const std::string name = absl::StrCat(prefix, reference, suffix);
      if (!parsed.ok() && names_.contains(name)) return List{name};
    }
  }
  const absl::Status absent =
      absl::NotFoundError(absl::StrCat("image \"", reference, "\" is not present on this node"));
  if (IsSha256Digest(absl::StrCat("sha256:", reference))) return absent;
  if (!parsed.ok()) return parsed.status();
  for (const auto& [name, entry] : names_) {
    // and other spellings of a name.
    const auto stored = ParseReference(name);
    if (stored.ok() && stored->Key() == parsed->Key()) return List{name};
    // A file need not say which repository its image is from; the digest is proof enough.
    if (!entry.pulled && !parsed->digest.empty() && absl::EndsWith(name, "@" + parsed->digest)) {
      return List{name};
    }
  }
  return absent;
}

void ImageIndex::Put(const std::string& name, ImageName entry) {
  ImageName& stored = names_[name];
  if (stored.id != entry.id) {
    stored = std::move(entry);
    return;
  }
  stored.alias = stored.alias && entry.alias;
  stored.pulled = stored.pulled && entry.pulled;
  if (!entry.digest.empty()) stored.digest = entry.digest;
  std::vector<std::string>& keys = stored.credential_keys;
  if (entry.credential_keys.empty()) keys.clear();
  if (keys.empty()) return;
  for (std::string& key : entry.credential_keys) {
    if (std::find(keys.begin(), keys.end(), key) == keys.end()) keys.push_back(std::move(key));
  }
  if (keys.size() > kMaxCredentialKeys) keys.erase(keys.begin(), keys.end() - kMaxCredentialKeys);
}

absl::Status ImageIndex::Tag(const std::string& id, const std::string& name) {
  std::vector<ImageName> sources;
  for (const auto& [known, entry] : names_) {
    if (entry.id == id) sources.push_back({.id = id, .credential_keys = entry.credential_keys});
  }
  if (sources.empty()) return absl::NotFoundError(absl::StrCat("image ", id, " is not stored"));
  Release(name, id);
  for (ImageName& source : sources) Put(name, std::move(source));
  if (name != id) names_.erase(id);
  return absl::OkStatus();
}

void ImageIndex::Release(const std::string& name, const std::string& next_id) {
  const auto old = names_.find(name);
  if (old != names_.end() && old->second.id != next_id) Untag(std::string(old->second.id), name);
}

void ImageIndex::Untag(const std::string& id, const std::string& name) {
  const auto found = names_.find(name);
  if (found == names_.end() || found->second.id != id) return;
  ImageName entry = std::move(names_.extract(found).mapped());
  entry.alias = false;
  const auto is_named = [&](const auto& each) {
    return each.second.id == id && !each.second.alias;
  };
  if (std::none_of(names_.begin(), names_.end(), is_named)) Put(id, std::move(entry));
}

std::set<std::string> ImageIndex::Ids() const {
  std::set<std::string> ids;
  for (const auto& [name, entry] : names_) ids.insert(entry.id);
  return ids;
}

}  // namespace skiff::runtime
