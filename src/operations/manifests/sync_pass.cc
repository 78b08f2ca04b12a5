#include "operations/manifests/sync_pass.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/errors.h"
#include "base/status.h"
#include "operations/manifests/prune_guard.h"
#include "runtime/image/digest.h"
#include "sdk/objects/objects.h"
#include "sdk/objects/three_way.h"

namespace skiff::operations::manifests {
namespace {

using api::JsonValue;

// In place of the digest of a document that an earlier declaration overrides.
constexpr char kOverriddenDigest[] = "overridden";
// In place of the digest of a Job from just before its deletion until it is created again.
constexpr char kReplacingDigest[] = "replacing";

// A Secret's uid salts its digest, so that a reader of the record cannot test guessed passwords.
std::string DocumentDigest(const Document& document, const api::ObjectPtr& live) {
  const std::string salt =
      live != nullptr && document.id.Is("", "Secret") ? live->meta().uid() : "";
  const std::string digest = runtime::DigestOf(salt + document.json);
  return digest.substr(digest.size() - 32);
}

bool IsMarkedPrunable(const api::Object& live) {
  const auto policy = live.meta().annotations().find(kPruneAnnotation);
  return policy != live.meta().annotations().end() &&
         (policy->second == "true" || policy->second == "with-data");
}

bool JobHasFinished(const api::Object& job) {
  const auto& conditions = job.As<batchv1::Job>().status().conditions();
  return std::any_of(conditions.begin(), conditions.end(), [](const auto& one) {
    return (one.type() == "Complete" || one.type() == "Failed") && one.status() == "True";
  });
}

}  // namespace

absl::Status SyncPass::Apply() {
  SKIFF_RETURN_IF_ERROR(ReadRecords());
  SKIFF_RETURN_IF_ERROR(ResolveScopes());
  for (const auto& [path, error] : in_.scan.errors) Fail(path, "ReadFailed", error);
  all_read_ = in_.scan.errors.empty();
  for (const auto& [path, file] : in_.files) {
    for (const Document& document : file.documents) declared_.insert(Key(document.id));
  }
  for (const auto& [name, record] : records_) {
    for (const auto& [id, digest] : record.entries) {
      if (!digest.empty() && digest != kOverriddenDigest) applied_here_.emplace(Key(id), digest);
    }
  }
  for (const auto& [path, file] : in_.files) {
    Plan(file, &records_.at(RecordName(in_.server, path)));
  }
  DropMovedEntries();
  std::stable_sort(steps_.begin(), steps_.end(), [](const Step& a, const Step& b) {
    return ApplyRank(a.document->id) < ApplyRank(b.document->id);
  });
  for (const Step& step : steps_) {
    if (in_.stopping()) break;
    const absl::Status status = ApplyDocument(step);
    if (status.ok()) continue;
    Fail(step.record->file, "ApplyFailed",
         absl::StrCat("cannot apply ", step.document->id.ToString(), ": ", status.message()));
  }
  if (in_.scan.errors.empty()) CheckDirectoryComplete();
  leftovers_ = Leftovers();  // First, because a full disk refuses records but allows deletions.
  SaveRecords();
  return absl::OkStatus();
}

// Suspends pruning while files may be missing only because they have not arrived yet.
void SyncPass::CheckDirectoryComplete() {
  if (!in_.scan.git_lock.empty() && !Leftovers().empty()) {
    all_read_ = false;
    Fail(
        ".", "ReadFailed",
        absl::StrCat("nothing is pruned while git is writing files. If git is not running, delete ",
                     in_.scan.git_lock));
  }
  std::set<std::string> manifests;  // Without those that are known to be empty.
  for (const auto& [path, signature] : in_.scan.manifests) {
    const auto file = in_.files.find(path);
    if (file == in_.files.end() || !file->second.status.ok() || !file->second.documents.empty()) {
      manifests.insert(path);
    }
  }
  for (const auto& [name, record] : records_) {
    if (record.entries.empty() || in_.scan.manifests.contains(record.file)) continue;
    const std::string folder = in_.scan.EmptiedFolder(record.file, record.folders, manifests);
    if (folder.empty()) continue;
    all_read_ = false;
    Fail(record.file, "ReadFailed",
         absl::StrCat("it is missing, and no manifest is left in ",
                      folder == "." ? "the manifest directory" : folder,
                      ". Nothing is pruned, because an empty directory may be unmounted or still "
                      "being filled. To prune, create the file ",
                      kAllowEmptyFile, " in it"));
  }
}

// A file takes over the record of the same path from a server that has left the cluster, as after a
// restore under another name.
absl::Status SyncPass::ReadRecords() {
  SKIFF_ASSIGN_OR_RETURN(std::vector<FileRecord> all, ListRecords(in_.objects));
  std::vector<FileRecord> former;
  for (FileRecord& record : all) {
    if (record.server != in_.server) {
      (in_.has_left(record.server) ? former : others_).push_back(std::move(record));
    } else {
      records_[record.name] = record;
    }
  }
  for (const auto& [path, file] : in_.files) {
    const std::string name = RecordName(in_.server, path);
    FileRecord& record = records_[name];
    record.name = name;
    record.server = in_.server;
    record.file = path;
  }
  for (FileRecord& old : former) {
    for (const auto& entry : old.entries) applied_elsewhere_.insert(entry.digest);
    if (!in_.files.contains(old.file)) continue;
    FileRecord& heir = records_.at(RecordName(in_.server, old.file));
    heir.entries.insert(heir.entries.end(), old.entries.begin(), old.entries.end());
    old.entries.clear();
    SKIFF_RETURN_IF_ERROR(SaveRecord(in_.objects, &heir));
    SKIFF_RETURN_IF_ERROR(SaveRecord(in_.objects, &old));
  }
  for (const FileRecord& record : others_) {
    for (const auto& entry : record.entries) applied_elsewhere_.insert(entry.digest);
  }
  return absl::OkStatus();
}

// A kind that is not served yet counts as namespaced.
absl::Status SyncPass::ResolveScopes() {
  std::set<std::pair<std::string, std::string>> kinds;
  const auto add = [&](const auto& items) {
    for (const auto& item : items) kinds.emplace(item.id.group, item.id.kind);
  };
  for (const auto& [path, file] : in_.files) add(file.documents);
  for (const auto& [name, record] : records_) add(record.entries);
  for (const FileRecord& record : others_) add(record.entries);
  for (const auto& [group, kind] : kinds) {
    const auto resource = in_.objects->Resolve(absl::StrCat(kind, ".", group));
    if (absl::IsNotFound(resource.status())) continue;
    SKIFF_RETURN_IF_ERROR(resource.status());
    if (!(*resource)->namespaced) cluster_wide_.emplace(group, kind);
  }
  return absl::OkStatus();
}

ObjectId SyncPass::Key(const ObjectId& id) const {
  const bool cluster_wide = cluster_wide_.contains({id.group, id.kind});
  return {id.group, id.kind, cluster_wide ? "" : id.Ref().name_space, id.name};
}

// A file counts as cut off if its last document has only lost content, and objects that came after
// that document are missing from the directory.
absl::Status SyncPass::CheckComplete(const ManifestFile& file, const FileRecord& record) const {
  if (!file.status.ok() || file.documents.empty() || file.terminated) return file.status;
  const Document& last = file.documents.back();
  bool loses_objects = false;
  for (auto entry = record.entries.rbegin(); entry != record.entries.rend(); ++entry) {
    loses_objects |= !declared_.contains(Key(entry->id));
    if (!loses_objects || !entry->id.Is(last.id.group, last.id.kind)) continue;
    if (!entry->id.name.starts_with(last.id.name)) continue;
    const auto live = in_.objects->Get(entry->id.Ref());
    if (absl::IsNotFound(live.status())) continue;
    SKIFF_RETURN_IF_ERROR(live.status());
    if (entry->digest == DocumentDigest(last, *live)) break;
    SKIFF_ASSIGN_OR_RETURN(JsonValue part, JsonValue::Parse(last.json));
    SKIFF_ASSIGN_OR_RETURN(const JsonValue current, JsonValue::Parse(*(*live)->Json()));
    // Server-side apply keeps no copy of the document, so the object itself is compared.
    const JsonValue whole =
        DeclaredFields(IsAppliedServerSide(**live) ? current : sdk::LastAppliedOf(current));
    if (whole.Find("metadata") == nullptr) continue;
    const std::string name_space = Key(entry->id).name_space;
    const bool same_object = Key(entry->id) == Key(last.id);
    const bool namespace_fits =
        last.id.name_space.empty() || name_space == Key(last.id).name_space ||
        (!file.ends_with_newline && name_space.starts_with(last.id.name_space));
    part = DeclaredFields(std::move(part));
    if (!namespace_fits || !IsPartOf(part, whole, !file.ends_with_newline)) continue;
    if (same_object && part == whole) break;
    return absl::FailedPreconditionError(
        absl::StrCat("it seems to be cut off within ", entry->id.ToString(),
                     ". If it is complete, end it with the line \"---\""));
  }
  return absl::OkStatus();
}

// Records the file's objects, and adds its documents to the steps.
void SyncPass::Plan(const ManifestFile& file, FileRecord* record) {
  const absl::Status complete = CheckComplete(file, *record);
  if (!complete.ok()) {
    for (const auto& entry : record->entries) {
      first_.emplace(Key(entry.id), Step{record, 0, nullptr});
    }
    all_read_ = false;
    return Fail(
        record->file, "ReadFailed",
        absl::StrCat("the file is not applied, and nothing is pruned: ", complete.message()));
  }
  if (file.documents.empty()) {
    if (record->entries.empty()) return;
    return Fail(record->file, "ReadFailed",
                "the file is empty. To prune its objects, delete the file");
  }
  std::map<ObjectId, std::string> earlier;
  for (const auto& [id, digest] : record->entries) earlier.emplace(Key(id), digest);
  std::vector<FileRecord::Entry> entries;
  std::vector<Step> steps;
  std::set<ObjectId> listed;
  for (const Document& document : file.documents) {
    const ObjectId key = Key(document.id);
    const Step step{record, entries.size(), &document};
    const auto [first, is_first] = first_.emplace(key, step);
    const auto& digests = earlier.contains(key) ? earlier : applied_here_;
    const auto known = digests.find(key);
    entries.push_back({document.id, known == digests.end() ? "" : known->second});
    listed.insert(key);
    if (is_first) {
      steps.push_back(step);
    } else if (const Document* other = first->second.document; other != nullptr) {
      if (other->json == document.json) {
        steps.push_back(step);
        continue;
      }
      entries.back().digest = kOverriddenDigest;
      Fail(record->file, "ApplyFailed",
           absl::StrCat(document.id.ToString(), " is ignored, because an earlier document in ",
                        first->second.record->file, " declares it differently"));
    }
  }
  for (const auto& entry : record->entries) {
    if (listed.insert(Key(entry.id)).second) entries.push_back(entry);
  }
  record->entries = std::move(entries);
  record->folders = in_.scan.FoldersAbove(record->file);
  // Only new objects must be recorded before they are applied.
  if (listed.size() > earlier.size()) {
    const absl::Status saved = SaveRecord(in_.objects, record);
    if (!saved.ok()) return Fail(record->file, "ApplyFailed", saved.message());
  }
  steps_.insert(steps_.end(), steps.begin(), steps.end());
}

// An object that has moved leaves its old record once the record of its new file is stored.
void SyncPass::DropMovedEntries() {
  std::set<ObjectId> recorded;
  for (const Step& step : steps_) recorded.insert(Key(step.document->id));
  for (auto& [name, record] : records_) {
    const auto file = in_.files.find(record.file);
    const size_t declared = file == in_.files.end() ? 0 : file->second.documents.size();
    if (problems_.contains(record.file) || record.entries.size() <= declared) continue;
    if (file == in_.files.end() && !in_.scan.errors.empty()) continue;
    record.entries.erase(
        std::remove_if(record.entries.begin() + static_cast<ptrdiff_t>(declared),
                       record.entries.end(),
                       [&](const auto& entry) { return recorded.contains(Key(entry.id)); }),
        record.entries.end());
  }
}

absl::Status SyncPass::ApplyDocument(const Step& step) {
  const Document& document = *step.document;
  std::string& recorded = step.record->entries[step.index].digest;
  const ObjectRef ref = document.id.Ref();
  absl::StatusOr<api::ObjectPtr> live = in_.objects->Get(ref);
  if (!live.ok() && !absl::IsNotFound(live.status())) return live.status();
  const bool is_job = document.id.Is("batch", "Job");
  // A Job that was deleted, by its time to live for instance, must not run again.
  if (live.ok() || is_job) {
    const std::string digest = DocumentDigest(document, live.value_or(nullptr));
    if (recorded.empty() && applied_elsewhere_.contains(digest)) recorded = digest;
    if (recorded == digest) return absl::OkStatus();
  }
  SKIFF_ASSIGN_OR_RETURN(const JsonValue wanted, JsonValue::Parse(document.json));
  SKIFF_RETURN_IF_ERROR(is_job && live.ok() ? ApplyToJob(step, wanted, *live)
                                            : in_.applier->Apply(wanted, live.value_or(nullptr)));
  if (!live.ok()) live = in_.objects->Get(ref);
  recorded = DocumentDigest(document, live.value_or(nullptr));
  in_.reporter->Applied(step.record->file, document.id.ToString());
  if (!document.id.Is("apiextensions.k8s.io", "CustomResourceDefinition")) return absl::OkStatus();
  // If this takes longer, the objects of the new kind fail and are retried.
  in_.objects->Wait(ref, "condition=Established", absl::Seconds(5)).IgnoreError();
  return absl::OkStatus();
}

// A Job is replaced if it has finished, or if the change is one that the API does not allow.
absl::Status SyncPass::ApplyToJob(const Step& step, const JsonValue& wanted,
                                  const api::ObjectPtr& live) {
  if (!live->meta().has_deletion_timestamp()) {
    SKIFF_ASSIGN_OR_RETURN(const JsonValue current, JsonValue::Parse(*live->Json()));
    const JsonValue last = DeclaredFields(sdk::LastAppliedOf(current));
    // The digest also differs if keys were reordered, or another server has applied the change.
    if (last == DeclaredFields(wanted)) return absl::OkStatus();
    // A Job that this server has never applied may be a user's, or come from a newer file of
    // another server.
    const bool managed = !step.record->entries[step.index].digest.empty() ||
                         (others_.empty() && IsMarkedPrunable(*live));
    if (!managed || !JobHasFinished(*live) || last.entries().empty()) {
      absl::Status patched = in_.applier->Apply(wanted, live);
      if (patched.ok() || !managed || api::ToMetaStatus(patched).reason() != "Invalid")
        return patched;
    }
    SKIFF_RETURN_IF_ERROR(DeleteReplacedJob(step, wanted, *live));
  }
  const absl::Status gone = in_.objects->Wait(step.document->id.Ref(), "delete", absl::Seconds(2));
  if (absl::IsDeadlineExceeded(gone)) {
    return absl::UnavailableError("it is created once the previous Job and its pods are gone");
  }
  SKIFF_RETURN_IF_ERROR(gone);
  return in_.applier->Apply(wanted, nullptr);
}

absl::Status SyncPass::DeleteReplacedJob(const Step& step, const JsonValue& wanted,
                                         const api::Object& live) {
  const ObjectId& id = step.document->id;
  SKIFF_RETURN_IF_ERROR(in_.applier->CheckNewJob(wanted));
  SKIFF_ASSIGN_OR_RETURN(const std::string reason, ReasonToKeepData(in_.objects, id, live));
  if (!reason.empty()) return absl::FailedPreconditionError("it must be replaced, but " + reason);
  // On a full disk this write fails, so the Job stays until its successor can be stored.
  std::string& recorded = step.record->entries[step.index].digest;
  const std::string former = std::exchange(recorded, kReplacingDigest);
  if (absl::Status saved = SaveRecord(in_.objects, step.record); !saved.ok()) {
    recorded = former;
    return saved;
  }
  // Foreground deletion keeps the pods of the two Jobs from running at the same time.
  SKIFF_RETURN_IF_ERROR(
      in_.applier->Delete(live, JobHasFinished(live) ? "Background" : "Foreground"));
  in_.reporter->Replaced(step.record->file, id.ToString());
  return absl::OkStatus();
}

// A file that has a problem keeps its old objects, which the failed ones may be meant to replace.
std::vector<SyncPass::Leftover> SyncPass::Leftovers() const {
  std::vector<Leftover> out;
  for (const auto& [name, record] : records_) {
    if (problems_.contains(record.file)) continue;
    for (const auto& entry : record.entries) {
      const ObjectId key = Key(entry.id);
      if (!declared_.contains(key) && !first_.contains(key)) out.push_back({name, entry.id});
    }
  }
  std::stable_sort(out.begin(), out.end(), [](const Leftover& a, const Leftover& b) {
    return ApplyRank(a.id) > ApplyRank(b.id);
  });
  return out;
}

void SyncPass::Prune() {
  std::set<ObjectId> declared = declared_;
  for (const auto& [key, step] : first_) declared.insert(key);
  for (const FileRecord& record : others_) {
    for (const auto& entry : record.entries) declared.insert(Key(entry.id));
  }
  for (const Leftover& leftover : leftovers_) {
    if (in_.stopping()) break;
    FileRecord& record = records_.at(leftover.record);
    const absl::Status status = PruneObject(record.file, leftover.id, declared);
    if (status.ok()) {
      std::erase_if(record.entries, [&](const auto& entry) { return entry.id == leftover.id; });
    } else {
      Fail(record.file, "PruneFailed",
           absl::StrCat("cannot prune ", leftover.id.ToString(), ": ", status.message()));
    }
  }
  SaveRecords();
}

absl::Status SyncPass::PruneObject(const std::string& file, const ObjectId& id,
                                   const std::set<ObjectId>& declared) {
  const auto live = in_.objects->Get(id.Ref());
  if (absl::IsNotFound(live.status())) return absl::OkStatus();
  SKIFF_RETURN_IF_ERROR(live.status());
  if (declared.contains(Key(id))) return absl::OkStatus();  // Another server's file holds it.
  SKIFF_ASSIGN_OR_RETURN(const std::string reason, ReasonToKeep(in_.objects, id, **live, declared));
  if (!reason.empty()) {
    in_.reporter->Kept(file, id.ToString(), reason);
    return absl::OkStatus();
  }
  SKIFF_RETURN_IF_ERROR(in_.objects->Delete(id.Ref(), std::nullopt));
  in_.reporter->Pruned(file, id.ToString());
  return absl::OkStatus();
}

void SyncPass::SaveRecords() {
  for (auto& [name, record] : records_) {
    const absl::Status saved = SaveRecord(in_.objects, &record);
    if (!saved.ok()) Fail(record.file, "ApplyFailed", saved.message());
  }
}

// Only the first problem of a file is reported.
void SyncPass::Fail(const std::string& file, const char* reason, absl::string_view message) {
  problems_.emplace(file, Problem{reason, std::string(message)});
}

}  // namespace skiff::operations::manifests
