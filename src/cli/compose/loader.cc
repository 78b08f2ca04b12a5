#include "cli/compose/loader.h"

#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "cli/compose/long_forms.h"
#include "cli/compose/member_index.h"
#include "cli/compose/merge.h"

namespace skiff::cli::compose {
namespace {

using api::JsonValue;
namespace fs = std::filesystem;

constexpr absl::string_view kSections[] = {"services", "volumes", "networks", "secrets", "configs"};
constexpr int kMaxChain = 100;  // Of `extends`, and of `include`.
// Opening and parsing a file counts as this many values, which limits a project to 10,000 files.
constexpr size_t kFileCost = 50;

// On an error, `path` gets the keys that lead to the value, the innermost first.
absl::Status InterpolateAll(const Variables& variables, Inputs* inputs, JsonValue* value,
                            std::vector<std::string>* path) {
  if (absl::StrContains(value->text(), '$')) {
    SKIFF_ASSIGN_OR_RETURN(const std::string text,
                           Interpolate(value->text(), {&variables}, inputs));
    *value = JsonValue::String(text);
  }
  for (JsonValue& item : value->items()) {
    SKIFF_RETURN_IF_ERROR(InterpolateAll(variables, inputs, &item, path));
  }
  for (auto& [key, member] : value->entries()) {
    absl::Status status = InterpolateAll(variables, inputs, &member, path);
    if (status.ok()) continue;
    path->push_back(key);
    return status;
  }
  return absl::OkStatus();
}

// A single text counts as a list of one.
std::vector<std::string> TextsOf(const JsonValue* value) {
  std::vector<std::string> out;
  if (value == nullptr) return out;
  if (value->is_string()) out.push_back(value->text());
  for (const JsonValue& item : value->items()) out.push_back(item.text());
  return out;
}

absl::Status CheckKeys(const JsonValue& mapping, const std::set<std::string>& known) {
  for (const auto& entry : mapping.entries()) {
    if (known.contains(entry.first)) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("the key ", entry.first, " is not one of ", absl::StrJoin(known, ", ")));
  }
  return absl::OkStatus();
}

// The including file's own definitions are merged over those that it includes.
absl::Status ImportSection(const std::string& section, JsonValue imported, Inputs* inputs,
                           Document* document) {
  JsonValue* own = document->value.Find(section);
  if (const JsonValue* resets = document->resets.Find(section)) {
    SKIFF_RETURN_IF_ERROR(ApplyResets(*resets, inputs, &imported));
  }
  if (own != nullptr) {
    SKIFF_RETURN_IF_ERROR(MergeOver(std::move(*own), {section}, inputs, &imported));
  }
  document->value.Member(section) = std::move(imported);
  return absl::OkStatus();
}

}  // namespace

// The definitions that the entries of one `include` have brought so far.
class Loader::Imports {
 public:
  // An earlier definition is merged over a later one. A file that is included twice counts once.
  absl::Status Add(const std::string& section, JsonValue definitions, Inputs* inputs) {
    if (!definitions.is_object() && !definitions.is_null()) {
      return absl::InvalidArgumentError(absl::StrCat(section, ": expected a mapping"));
    }
    JsonValue& all = sections_.try_emplace(section, JsonValue::Object()).first->second;
    MemberIndex& index = indexes_.try_emplace(section, &all).first->second;
    for (auto& [name, definition] : definitions.entries()) {
      JsonValue& earlier = index[name];
      if (!earlier.is_null()) {
        const std::string text = earlier.ToString();
        SKIFF_RETURN_IF_ERROR(inputs->Count(0, kComparedByteCost * text.size()));
        if (text == definition.ToString()) continue;
      }
      SKIFF_RETURN_IF_ERROR(MergeOver(std::move(earlier), {section, name}, inputs, &definition));
      earlier = std::move(definition);
    }
    return absl::OkStatus();
  }

  absl::Status MoveInto(Document* document, Inputs* inputs) && {
    for (auto& [section, definitions] : sections_) {
      SKIFF_RETURN_IF_ERROR(ImportSection(section, std::move(definitions), inputs, document));
    }
    return absl::OkStatus();
  }

 private:
  static constexpr size_t kComparedByteCost = 4;
  std::map<std::string, JsonValue> sections_;
  std::map<std::string, MemberIndex> indexes_;
};

// The services of one document, among which `extends` looks for a base.
class Loader::ServiceSet {
 public:
  ServiceSet(std::string file, Document source)
      : path(std::move(file)),
        document(std::move(source)),
        services(SectionOf(&document.value)),
        resets(SectionOf(&document.resets)) {}

  const std::string path;
  Document document;
  const MemberIndex services;
  const MemberIndex resets;
  std::set<std::string> extending;  // The services whose bases are being resolved.

 private:
  static JsonValue* SectionOf(JsonValue* root) {
    static JsonValue none;  // An index that is const does not change it.
    JsonValue* found = root->Find("services");
    return found == nullptr ? &none : found;
  }
};

absl::StatusOr<ComposeFile> ReadComposeFile(const std::string& path, Inputs* inputs) {
  SKIFF_RETURN_IF_ERROR(inputs->Count(kFileCost, 0));
  SKIFF_ASSIGN_OR_RETURN(const std::string text, inputs->Read(path == "-" ? "/dev/stdin" : path));
  absl::StatusOr<std::vector<Document>> documents = ParseDocuments(text, inputs);
  SKIFF_RETURN_IF_ERROR(Annotate(documents.status(), path));
  return ComposeFile{path, *std::move(documents)};
}

absl::StatusOr<JsonValue> Loader::Load(std::vector<ComposeFile> files) {
  JsonValue model = JsonValue::Object();
  for (ComposeFile& file : files) {
    including_.push_back(file.path);
    for (Document& document : file.documents) {
      SKIFF_RETURN_IF_ERROR(
          Annotate(AddDocument(file.path, std::move(document), &model), file.path));
    }
    including_.pop_back();
  }
  RemoveOverriddenItems(&model);
  SKIFF_RETURN_IF_ERROR(ApplyProjectDefaults(directory_, variables_, inputs_, &model));
  return model;
}

absl::Status Loader::Prepare(const fs::path& directory, Document* document) {
  std::vector<std::string> path;
  const absl::Status interpolated = InterpolateAll(variables_, inputs_, &document->value, &path);
  if (!interpolated.ok()) {
    return Annotate(interpolated, absl::StrJoin(path.rbegin(), path.rend(), "."));
  }
  // Extensions only hold anchors.
  std::erase_if(document->value.entries(),
                [](const auto& entry) { return absl::StartsWith(entry.first, "x-"); });
  return ExpandShortForms(directory, variables_, inputs_, &document->value);
}

absl::Status Loader::AddDocument(const std::string& path, Document document, JsonValue* model) {
  SKIFF_RETURN_IF_ERROR(Prepare(directory_, &document));
  if (JsonValue* found = document.value.Find("include")) {
    const JsonValue entries = std::move(*found);
    document.value.Erase("include");
    if (!entries.is_array() && !entries.is_null()) {
      return absl::InvalidArgumentError("include: expected a list");
    }
    Imports imports;
    for (const JsonValue& entry : entries.items()) {
      SKIFF_RETURN_IF_ERROR(Annotate(Include(entry, &imports), "include"));
    }
    SKIFF_RETURN_IF_ERROR(Annotate(std::move(imports).MoveInto(&document, inputs_), "include"));
  }
  ServiceSet own(path, std::move(document));
  if (const JsonValue* services = own.document.value.Find("services")) {
    for (const auto& entry : services->entries())
      SKIFF_RETURN_IF_ERROR(Extend(own, entry.first, 0));
  }
  SKIFF_RETURN_IF_ERROR(ApplyResets(own.document.resets, inputs_, model));
  return MergeOver(std::move(own.document.value), {}, inputs_, model);
}

// The variables of the including project take precedence.
absl::StatusOr<Variables> Loader::IncludedVariables(const JsonValue& entry,
                                                    const fs::path& directory) {
  Variables from_files;
  const std::vector<std::string> named = TextsOf(entry.Find("env_file"));
  for (const std::string& file : named) {
    SKIFF_RETURN_IF_ERROR(
        ReadEnvFile(HostPath(directory_, variables_, file), {&variables_}, inputs_, &from_files));
  }
  if (named.empty()) {
    SKIFF_RETURN_IF_ERROR(ReadDefaultEnvFile(directory, variables_, inputs_, &from_files));
  }
  for (const auto& [name, value] : variables_) {
    SKIFF_RETURN_IF_ERROR(inputs_->Count(0, name.size() + value.size() + sizeof(JsonValue)));
    from_files[name] = value;
  }
  return from_files;
}

absl::Status Loader::Include(const JsonValue& entry, Imports* imports) {
  SKIFF_RETURN_IF_ERROR(CheckKeys(entry, {"path", "project_directory", "env_file"}));
  std::vector<ComposeFile> files;
  for (const std::string& written : TextsOf(entry.is_object() ? entry.Find("path") : &entry)) {
    if (absl::StrContains(written, "://") || absl::StartsWith(written, "git@")) {
      return absl::InvalidArgumentError(
          absl::StrCat(written, " is a remote file: download it, and give its path"));
    }
    const std::string path = HostPath(directory_, variables_, written);
    if (absl::c_linear_search(including_, path)) {
      return absl::InvalidArgumentError(absl::StrCat(path, " includes itself"));
    }
    SKIFF_ASSIGN_OR_RETURN(files.emplace_back(), ReadComposeFile(path, inputs_));
  }
  if (files.empty()) return absl::InvalidArgumentError("expected a path");
  if (std::ssize(including_) > kMaxChain) {
    return absl::InvalidArgumentError(absl::StrCat("the chain exceeds the limit of ", kMaxChain));
  }
  const std::string& given = entry.TextOf("project_directory");
  const fs::path directory = given.empty() ? fs::path(files[0].path).parent_path()
                                           : fs::path(HostPath(directory_, variables_, given));
  SKIFF_ASSIGN_OR_RETURN(const Variables variables, IncludedVariables(entry, directory));
  Loader loader(directory, variables, inputs_);
  loader.including_ = including_;
  SKIFF_ASSIGN_OR_RETURN(JsonValue model, loader.Load(std::move(files)));
  for (auto& [section, definitions] : model.entries()) {
    if (!absl::c_linear_search(kSections, section)) {
      if (section == "name" || section == "version") continue;
      inputs_->Warn(absl::StrCat(section, ": this key is not supported, and is ignored"));
      continue;
    }
    // Every level of a chain visits these again.
    SKIFF_ASSIGN_OR_RETURN(JsonValue counted, inputs_->Copy(definitions));
    SKIFF_RETURN_IF_ERROR(imports->Add(section, std::move(counted), inputs_));
  }
  return absl::OkStatus();
}

absl::StatusOr<Loader::ServiceSet*> Loader::ExtendedFile(const std::string& path) {
  std::shared_ptr<ServiceSet>& known = extended_files_[path];
  if (known != nullptr) return known.get();
  SKIFF_ASSIGN_OR_RETURN(ComposeFile file, ReadComposeFile(path, inputs_));
  Document merged{JsonValue::Object()};
  for (Document& document : file.documents) {
    SKIFF_RETURN_IF_ERROR(Annotate(Prepare(fs::path(path).parent_path(), &document), path));
    SKIFF_RETURN_IF_ERROR(ApplyResets(document.resets, inputs_, &merged.value));
    SKIFF_RETURN_IF_ERROR(MergeOver(std::move(document.value), {}, inputs_, &merged.value));
    merged.resets = std::move(document.resets);
  }
  known = std::make_shared<ServiceSet>(path, std::move(merged));
  return known.get();
}

absl::Status Loader::Extend(ServiceSet& services, const std::string& name, int depth) {
  JsonValue* service = services.services.Find(name);
  const JsonValue* extends = service->Find("extends");
  if (extends == nullptr || extends->is_null()) {
    service->Erase("extends");
    return absl::OkStatus();
  }
  const std::string subject = absl::StrCat("services.", name, ".extends");
  const auto fail = [&subject](const auto&... problem) {
    return absl::InvalidArgumentError(absl::StrCat(subject, ": ", problem...));
  };
  SKIFF_RETURN_IF_ERROR(Annotate(CheckKeys(*extends, {"service", "file"}), subject));
  if (!services.extending.insert(name).second) return fail("it leads to a cycle");
  if (depth > kMaxChain) return fail("the chain exceeds the limit of ", kMaxChain);
  const std::string base_name = extends->TextOf("service");
  absl::StatusOr<ServiceSet*> source = &services;
  if (!extends->TextOf("file").empty()) source = ExtendedFile(extends->TextOf("file"));
  SKIFF_RETURN_IF_ERROR(Annotate(source.status(), subject));
  const JsonValue* base = (*source)->services.Find(base_name);
  if (base == nullptr) return fail((*source)->path, " has no service \"", base_name, "\"");
  SKIFF_RETURN_IF_ERROR(Extend(**source, base_name, depth + 1));
  SKIFF_ASSIGN_OR_RETURN(JsonValue merged, inputs_->Copy(*base));
  if (const JsonValue* resets = services.resets.Find(name)) {
    SKIFF_RETURN_IF_ERROR(ApplyResets(*resets, inputs_, &merged));
  }
  service->Erase("extends");
  SKIFF_RETURN_IF_ERROR(MergeOver(std::move(*service), {"services", name}, inputs_, &merged));
  *service = std::move(merged);
  services.extending.erase(name);
  return absl::OkStatus();
}

}  // namespace skiff::cli::compose
