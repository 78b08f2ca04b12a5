#include "operations/manifests/directory_status.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "api/time.h"
#include "base/status.h"
#include "operations/manifests/file_record.h"
#include "sdk/objects/objects.h"

namespace skiff::operations::manifests {
namespace {

using api::JsonValue;

constexpr char kStatusLabel[] = "skiff.dev/manifest-status";
constexpr absl::Duration kStatusRenewal = absl::Minutes(5);
constexpr int kMostListedProblems = 20;
constexpr size_t kLongestListedProblem = 1024;

JsonValue StatusData(const ManifestDirectoryOptions& options, const ManifestFiles& files,
                     const Problems& problems) {
  size_t objects = 0;
  for (const auto& [path, file] : files.files()) objects += file.documents.size();
  std::string lines;
  int listed = 0;
  for (const auto& [path, problem] : problems) {
    if (++listed > kMostListedProblems) break;
    const std::string line = absl::StrCat(path == "." ? options.directory : path, ": ",
                                          problem.message.substr(0, kLongestListedProblem));
    absl::StrAppend(&lines, absl::StrReplaceAll(line, {{"\n", " "}}), "\n");
  }
  JsonValue data = JsonValue::Object();
  data.Member("server") = JsonValue::String(options.server);
  data.Member("directory") = JsonValue::String(options.directory);
  data.Member("files") = JsonValue::String(absl::StrCat(files.files().size()));
  data.Member("objects") = JsonValue::String(absl::StrCat(objects));
  data.Member("failingFiles") = JsonValue::String(absl::StrCat(problems.size()));
  data.Member("problems") = JsonValue::String(lines);
  return data;
}

bool IsCurrentStatus(JsonValue stored, const JsonValue& data, absl::Time now) {
  absl::Time time;
  if (!absl::ParseTime(absl::RFC3339_full, stored.TextOf("time"), &time, nullptr)) return false;
  stored.Erase("time");
  return stored == data && absl::AbsDuration(now - time) < kStatusRenewal;
}

}  // namespace

absl::Status PublishDirectoryStatus(const ManifestDirectoryOptions& options,
                                    const ManifestFiles& files, const Problems& problems) {
  sdk::Objects* const objects = options.objects;
  const std::string name = RecordName(options.server, "status");  // No manifest has this name.
  const absl::Time now = SystemClock().Now();
  JsonValue data = StatusData(options, files, problems);
  SKIFF_ASSIGN_OR_RETURN(const client::ListResult all,
                         objects->List({"configmaps", kRecordNamespace, kStatusLabel, ""}));
  bool current = false;
  for (const api::ObjectPtr& one : all.items) {
    SKIFF_ASSIGN_OR_RETURN(JsonValue stored, JsonValue::Parse(*one->Json()));
    if (one->meta().name() == name) {
      current = IsCurrentStatus(stored.Member("data"), data, now);
    } else if (options.has_left(stored.Member("data").TextOf("server"))) {
      SKIFF_RETURN_IF_ERROR(
          objects->Delete({"configmaps", kRecordNamespace, one->meta().name()}, std::nullopt));
    }
  }
  if (current) return absl::OkStatus();
  data.Member("time") = JsonValue::String(api::FormatTime(now));
  const std::string json =
      absl::StrCat(R"({"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":")", name,
                   R"(","labels":{")", kStatusLabel, R"(":"true"}},"data":)", data.ToString(), "}");
  const absl::Status status = objects->Update(json, kRecordNamespace, "").status();
  return absl::IsNotFound(status) ? objects->Create(json, kRecordNamespace).status() : status;
}

}  // namespace skiff::operations::manifests
