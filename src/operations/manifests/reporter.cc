#include "operations/manifests/reporter.h"

#include "absl/strings/str_cat.h"
#include "api/time.h"
#include "operations/manifests/file_record.h"
#include "sdk/objects/objects.h"

namespace skiff::operations::manifests {
namespace {

constexpr absl::Duration kRepeatProblemAfter = absl::Minutes(30);
constexpr size_t kLongestManifestEvent = 1024;

}  // namespace

Reporter::Reporter(sdk::Objects* objects, std::string server, Logger log, Metrics* metrics)
    : objects_(objects),
      server_(std::move(server)),
      log_(std::move(log)),
      failing_(metrics->Gauge("skiff_manifest_failing_files",
                              "Paths in the manifest directory that have a problem.")),
      applied_(metrics->Counter("skiff_manifest_applied_objects_total",
                                "Objects created or changed from the manifest directory.")),
      pruned_(metrics->Counter("skiff_manifest_pruned_objects_total",
                               "Objects deleted because they left the manifest directory.")) {}

void Reporter::Applied(const std::string& file, const std::string& object) {
  applied_.Increment();
  log_.Info("%s: applied %s", file, object);
}

void Reporter::Replaced(const std::string& file, const std::string& object) {
  const std::string message = absl::StrCat("replacing ", object, ", whose document has changed");
  log_.Warning("%s: %s", file, message);
  RecordEvent(file, "Normal", "Replaced", message);
}

void Reporter::Pruned(const std::string& file, const std::string& object) {
  pruned_.Increment();
  log_.Warning("%s: pruned %s", file, object);
  RecordEvent(file, "Normal", "Pruned", absl::StrCat("pruned ", object));
}

void Reporter::Kept(const std::string& file, const std::string& object, const std::string& why) {
  const std::string message = absl::StrCat(object, " left the directory but is kept: ", why);
  log_.Warning("%s: %s", file, message);
  RecordEvent(file, "Warning", "NotPruned", message);
}

void Reporter::Imported(const std::string& file, const std::string& images) {
  log_.Info("%s: imported %s", file, images);
}

void Reporter::SetProblems(const Problems& problems) {
  failing_.Set(static_cast<double>(problems.size()));
  std::erase_if(reported_, [&](const auto& one) { return !problems.contains(one.first); });
  const absl::Duration now = SystemClock().Monotonic();
  for (const auto& [file, problem] : problems) {
    Reported& last = reported_[file];
    if (last.message != problem.message || now - last.at >= kRepeatProblemAfter) {
      last = {problem.message, now};
      log_.Warning("%s: %s", file, problem.message);
    }
    if (!last.has_event) {
      last.has_event = RecordEvent(file, "Warning", problem.reason, problem.message);
    }
  }
}

// The event is about the file's record, which need not exist.
bool Reporter::RecordEvent(const std::string& file, const char* type, const std::string& reason,
                           const std::string& message) {
  const std::string name = RecordName(server_, file);
  const auto record = objects_->Get({"configmaps", kRecordNamespace, name});
  const std::string now = api::FormatTime(SystemClock().Now());
  const std::string event = absl::StrFormat(
      R"({"apiVersion":"v1","kind":"Event","metadata":{"generateName":"%s-"},"involvedObject":)"
      R"({"apiVersion":"v1","kind":"ConfigMap","namespace":"%s","name":"%s","uid":"%s"},)"
      R"("type":"%s","reason":"%s","message":%s,"count":1,"firstTimestamp":"%s",)"
      R"("lastTimestamp":"%s","source":{"component":"manifest-directory","host":%s},)"
      R"("reportingComponent":"manifest-directory"})",
      name, kRecordNamespace, name, record.ok() ? (*record)->meta().uid() : "", type, reason,
      api::JsonString(absl::StrCat(file, ": ", message).substr(0, kLongestManifestEvent)), now, now,
      api::JsonString(server_));
  return objects_->Create(event, kRecordNamespace).ok();
}

}  // namespace skiff::operations::manifests
