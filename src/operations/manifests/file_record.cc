#include "operations/manifests/file_record.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "runtime/image/digest.h"
#include "sdk/objects/objects.h"

namespace skiff::operations::manifests {
namespace {

constexpr char kRecordLabel[] = "skiff.dev/manifest-record";

// Each entry is one line, a JSON array of group, kind, namespace, name and digest.
std::string EncodeRecord(const FileRecord& record) {
  using api::JsonString;
  std::string lines;
  for (const auto& [id, digest] : record.entries) {
    absl::StrAppend(&lines, "[", JsonString(id.group), ",", JsonString(id.kind), ",",
                    JsonString(id.name_space), ",", JsonString(id.name), ",", JsonString(digest),
                    "]\n");
  }
  return absl::StrCat(R"({"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":")", record.name,
                      R"(","labels":{")", kRecordLabel, R"(":"true"}},"data":{"server":)",
                      JsonString(record.server), R"(,"file":)", JsonString(record.file),
                      R"(,"folders":)", JsonString(record.folders), R"(,"objects":)",
                      JsonString(lines), "}}");
}

// A line that cannot be read is dropped, so its object is applied again and is not pruned.
FileRecord DecodeRecord(const api::Object& object) {
  const auto& data = object.As<corev1::ConfigMap>().data();
  const auto field = [&](const std::string& key) {
    const auto found = data.find(key);
    return found == data.end() ? std::string() : found->second;
  };
  FileRecord record{object.meta().name(), field("server"), field("file"), field("folders"), {}, ""};
  const std::string lines = field("objects");
  for (const absl::string_view line : absl::StrSplit(lines, '\n', absl::SkipEmpty())) {
    const auto row = api::JsonValue::Parse(line);
    if (!row.ok() || row->items().size() < 5) continue;
    const auto& items = row->items();
    record.entries.push_back(
        {{items[0].text(), items[1].text(), items[2].text(), items[3].text()}, items[4].text()});
  }
  record.stored = EncodeRecord(record);
  return record;
}

}  // namespace

std::string RecordName(const std::string& server, const std::string& file) {
  std::string name = "manifest-";
  for (const char c : file.substr(0, 40)) {
    name += absl::ascii_isalnum(c) ? absl::ascii_tolower(c) : '-';
  }
  const std::string digest = runtime::DigestOf(absl::StrCat(server, "/", file));
  return absl::StrCat(name, "-", digest.substr(digest.size() - 12));
}

absl::StatusOr<std::vector<FileRecord>> ListRecords(sdk::Objects* objects) {
  SKIFF_ASSIGN_OR_RETURN(const client::ListResult found,
                         objects->List({"configmaps", kRecordNamespace, kRecordLabel, ""}));
  std::vector<FileRecord> records;
  for (const api::ObjectPtr& object : found.items) records.push_back(DecodeRecord(*object));
  return records;
}

absl::Status SaveRecord(sdk::Objects* objects, FileRecord* record) {
  std::string json = record->entries.empty() ? "" : EncodeRecord(*record);
  if (json == record->stored) return absl::OkStatus();
  absl::Status status;
  if (json.empty()) {
    status = objects->Delete({"configmaps", kRecordNamespace, record->name}, std::nullopt);
  } else {
    status = objects->Update(json, kRecordNamespace, "").status();
    if (absl::IsNotFound(status)) status = objects->Create(json, kRecordNamespace).status();
  }
  if (!status.ok()) return Annotate(status, "cannot write the record of the file");
  record->stored = std::move(json);
  return absl::OkStatus();
}

}  // namespace skiff::operations::manifests
