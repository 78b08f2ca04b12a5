#include "operations/manifests/archive_importer.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/json_value.h"
#include "base/read_file.h"
#include "base/replace_file.h"

namespace skiff::operations::manifests {

// The state is {"directory": PATH, "archives": {PATH: [SIGNATURE, NAME...]}}.
ArchiveImporter::ArchiveImporter(std::string root, runtime::ImageStore* store, Reporter* reporter)
    : root_(std::move(root)),
      store_(store),
      reporter_(reporter),
      state_path_(store->dir() + "/manifest-directory.json"),
      saved_(ReadFileContents(state_path_).value_or("")) {
  const auto state = api::JsonValue::Parse(saved_);
  used_before_ = state.ok() && state->TextOf("directory") == root_;
  const api::JsonValue* archives = used_before_ ? state->Find("archives") : nullptr;
  if (archives == nullptr) return;
  for (const auto& [path, row] : archives->entries()) {
    if (row.items().empty()) continue;
    Archive& archive = archives_[path];
    archive.signature = row.items()[0].text();
    for (size_t i = 1; i < row.items().size(); ++i) archive.names.push_back(row.items()[i].text());
  }
}

Problems ArchiveImporter::Import(const DirectoryScan& scan, const DirectoryScan& previous) {
  if (scan.errors.empty()) ForgetRemoved(scan);
  Problems problems;
  for (const auto& [path, signature] : scan.archives) {
    const auto before = previous.archives.find(path);
    const bool settled = before != previous.archives.end() && before->second == signature;
    Archive& archive = archives_[path];
    // An invalid archive stays invalid, but the blobs of a layout may arrive after its index.
    const bool invalid = absl::IsInvalidArgument(archive.error) &&
                         access(absl::StrCat(root_, "/", path, "/oci-layout").c_str(), F_OK) != 0;
    if (settled && (archive.signature != signature || (!invalid && !IsImported(archive)))) {
      archive = Load(path, signature);
    }
    if (!archive.error.ok())
      problems[path] = {"ImportFailed", std::string(archive.error.message())};
  }
  Save();
  return problems;
}

bool ArchiveImporter::IsImported(const Archive& archive) const {
  return archive.error.ok() &&
         std::all_of(archive.names.begin(), archive.names.end(), [&](const std::string& name) {
           const auto image = store_->Find(name);
           return image.ok() && !image->pulled;  // A pulled image can be collected.
         });
}

ArchiveImporter::Archive ArchiveImporter::Load(const std::string& path,
                                               const std::string& signature) {
  const auto images = store_->Load(absl::StrCat(root_, "/", path));
  Archive archive{signature, {}, images.status()};
  if (!images.ok()) return archive;
  for (const runtime::Image& image : *images) {
    if (image.references.empty()) archive.names.push_back(image.id);
    archive.names.insert(archive.names.end(), image.references.begin(), image.references.end());
  }
  reporter_->Imported(path, absl::StrJoin(archive.names, ", "));
  return archive;
}

// A removed archive may have taken a name from another archive, which is then imported again.
void ArchiveImporter::ForgetRemoved(const DirectoryScan& scan) {
  std::set<std::string> released;
  for (const auto& [path, archive] : archives_) {
    if (!scan.archives.contains(path)) released.insert(archive.names.begin(), archive.names.end());
  }
  std::erase_if(archives_, [&](const auto& one) {
    const std::vector<std::string>& names = one.second.names;
    return !scan.archives.contains(one.first) ||
           std::any_of(names.begin(), names.end(),
                       [&](const std::string& name) { return released.contains(name); });
  });
}

// If the state cannot be written, the next start imports the archives again.
void ArchiveImporter::Save() {
  api::JsonValue state = api::JsonValue::Object();
  state.Member("directory") = api::JsonValue::String(root_);
  api::JsonValue& rows = state.Member("archives") = api::JsonValue::Object();
  for (const auto& [path, archive] : archives_) {
    if (!archive.error.ok()) continue;
    auto& row = (rows.Member(path) = api::JsonValue::Array()).items();
    row.push_back(api::JsonValue::String(archive.signature));
    for (const std::string& name : archive.names) row.push_back(api::JsonValue::String(name));
  }
  std::string text = state.ToString();
  if (text != saved_ && ReplacePrivateFile(state_path_, text).ok()) saved_ = std::move(text);
}

}  // namespace skiff::operations::manifests
