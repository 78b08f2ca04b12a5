// Saves and opens the outputs of Jobs.
#include <utility>

#include "api/json_value.h"
#include "base/status.h"
#include "capi/internal.h"
#include "capi/sources.h"
#include "skiff/jobs.h"

using skiff::api::JsonValue;
using skiff::capi::Check;
using skiff::capi::CopyOut;
using skiff::capi::Guard;
using skiff::capi::NamespaceOf;
using skiff::capi::OptionalText;
using skiff::capi::Pointer;
using skiff::capi::Text;
using skiff::capi::Whole;

extern "C" {

skiff_code skiff_job_save_outputs(skiff_cluster* cluster, const char* name_space, const char* name,
                                  const char* directory, skiff_progress_fn progress, void* context,
                                  char** saved, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster), OptionalText("name_space", name_space),
                                 Text("name", name), Pointer("directory", directory)}));
    const std::shared_ptr<skiff::Cluster> held = cluster->cluster;
    const skiff::Job job(held.get(), name, NamespaceOf(cluster, name_space));
    SKIFF_ASSIGN_OR_RETURN(
        const skiff::SavedOutputs copy,
        job.SaveOutputs(directory, skiff::capi::ProgressCallbackOf(progress, context)));
    JsonValue out = JsonValue::Object();
    out.Member("files") = JsonValue::Number(copy.files);
    out.Member("bytes") = JsonValue::Number(copy.bytes);
    JsonValue& errors = out.Member("errors") = JsonValue::Object();
    for (const auto& [path, why] : copy.errors) errors.Member(path) = JsonValue::String(why);
    if (saved != nullptr) *saved = CopyOut(out.ToString());
    return absl::OkStatus();
  });
}

skiff_code skiff_job_open_output(skiff_cluster* cluster, const char* name_space, const char* name,
                                 const char* path, skiff_reader** reader, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(
        Check({Whole(cluster), OptionalText("name_space", name_space), Text("name", name),
               Text("path", path), Pointer("reader", reader)}));
    const std::shared_ptr<skiff::Cluster> held = cluster->cluster;
    const skiff::Job job(held.get(), name, NamespaceOf(cluster, name_space));
    SKIFF_ASSIGN_OR_RETURN(std::unique_ptr<skiff::FileReader> file, job.Open(path));
    *reader = new skiff_reader{std::move(file)};
    return absl::OkStatus();
  });
}

}  // extern "C"
