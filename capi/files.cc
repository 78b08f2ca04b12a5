// Uploads, Jobs with inputs from any source, and readers.
#include <utility>

#include "api/json_value.h"
#include "base/status.h"
#include "capi/internal.h"
#include "capi/run_options.h"
#include "capi/sources.h"
#include "sdk/progress_line.h"
#include "skiff/jobs.h"

using skiff::api::JsonValue;
using skiff::capi::Check;
using skiff::capi::CopyOut;
using skiff::capi::Guard;
using skiff::capi::NamespaceOf;
using skiff::capi::OptionalText;
using skiff::capi::Pointer;
using skiff::capi::ProgressCallbackOf;
using skiff::capi::Text;
using skiff::capi::Whole;

namespace {

JsonValue UploadJson(const skiff::Upload& upload) {
  JsonValue out = JsonValue::Object();
  out.Member("name") = JsonValue::String(upload.name);
  out.Member("namespace") = JsonValue::String(upload.name_space);
  out.Member("digest") = JsonValue::String(upload.digest);
  out.Member("size") = JsonValue::Number(upload.size);
  out.Member("isDirectory") = JsonValue::Bool(upload.is_directory);
  return out;
}

// `call` gets the cluster, which stays alive meanwhile, and the namespace.
template <typename Call>
skiff_code CallInNamespace(skiff_cluster* cluster, const char* name_space, skiff_error** error,
                           Call call) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster), OptionalText("name_space", name_space)}));
    const std::shared_ptr<skiff::Cluster> held = cluster->cluster;
    return call(*held, NamespaceOf(cluster, name_space));
  });
}

}  // namespace

extern "C" {

skiff_code skiff_job_run_from(skiff_cluster* cluster, const char* name_space, const char* image,
                              const char* const* command, const char* options,
                              const skiff_source* sources, size_t source_count,
                              skiff_progress_fn progress, void* context, char** name,
                              skiff_error** error) {
  const auto call = [&](skiff::Cluster& held, const std::string& chosen) -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("name", name)}));
    SKIFF_ASSIGN_OR_RETURN(skiff::RunOptions run,
                           skiff::capi::ReadRunArguments(image, command, options, nullptr, 0));
    run.name_space = chosen;
    run.progress = ProgressCallbackOf(progress, context);
    SKIFF_RETURN_IF_ERROR(skiff::capi::AddSources(sources, source_count, &run));
    SKIFF_ASSIGN_OR_RETURN(const skiff::Job job, held.Run(run));
    *name = CopyOut(job.name());
    return absl::OkStatus();
  };
  return CallInNamespace(cluster, name_space, error, call);
}

skiff_code skiff_job_delete(skiff_cluster* cluster, const char* name_space, const char* name,
                            skiff_error** error) {
  const auto call = [&](skiff::Cluster& held, const std::string& chosen) -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Text("name", name)}));
    return skiff::Job(&held, name, chosen).Delete();
  };
  return CallInNamespace(cluster, name_space, error, call);
}

skiff_code skiff_upload_create(skiff_cluster* cluster, const char* name_space, const char* name,
                               const skiff_source* source, int64_t ttl_ms,
                               skiff_progress_fn progress, void* context, char** upload,
                               skiff_error** error) {
  const auto call = [&](skiff::Cluster& held, const std::string& chosen) -> absl::Status {
    SKIFF_RETURN_IF_ERROR(
        Check({OptionalText("name", name), Pointer("source", source), Pointer("upload", upload)}));
    SKIFF_ASSIGN_OR_RETURN(const skiff::Input input, skiff::capi::InputOfSource(*source, chosen));
    const skiff::UploadOptions options{skiff::capi::OrEmpty(name), chosen,
                                       skiff::capi::Limit(ttl_ms),
                                       ProgressCallbackOf(progress, context)};
    SKIFF_ASSIGN_OR_RETURN(const skiff::Upload stored, held.UploadFile(input, options));
    *upload = CopyOut(UploadJson(stored).ToString());
    return absl::OkStatus();
  };
  return CallInNamespace(cluster, name_space, error, call);
}

skiff_code skiff_upload_find(skiff_cluster* cluster, const char* name_space, const char* name,
                             char** upload, skiff_error** error) {
  const auto call = [&](skiff::Cluster& held, const std::string& chosen) -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Text("name", name), Pointer("upload", upload)}));
    SKIFF_ASSIGN_OR_RETURN(const skiff::Upload found, held.FindUpload(name, chosen));
    *upload = CopyOut(UploadJson(found).ToString());
    return absl::OkStatus();
  };
  return CallInNamespace(cluster, name_space, error, call);
}

skiff_code skiff_upload_list(skiff_cluster* cluster, const char* name_space, char** uploads,
                             skiff_error** error) {
  const auto call = [&](skiff::Cluster& held, const std::string& chosen) -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("uploads", uploads)}));
    SKIFF_ASSIGN_OR_RETURN(const std::vector<skiff::Upload> found, held.ListUploads(chosen));
    JsonValue list = JsonValue::Array();
    for (const skiff::Upload& upload : found) list.items().push_back(UploadJson(upload));
    *uploads = CopyOut(list.ToString());
    return absl::OkStatus();
  };
  return CallInNamespace(cluster, name_space, error, call);
}

skiff_code skiff_upload_delete(skiff_cluster* cluster, const char* name_space, const char* name,
                               skiff_error** error) {
  const auto call = [&](skiff::Cluster& held, const std::string& chosen) -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Text("name", name)}));
    return held.DeleteUpload(name, chosen);
  };
  return CallInNamespace(cluster, name_space, error, call);
}

int64_t skiff_reader_size(const skiff_reader* reader) {
  return reader == nullptr ? -1 : reader->file->size();
}

skiff_code skiff_reader_read(skiff_reader* reader, char* buffer, size_t size, size_t* count,
                             skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(
        Check({Pointer("reader", reader), Pointer("buffer", buffer), Pointer("count", count)}));
    if (size == 0) return absl::InvalidArgumentError("the argument `size` must not be 0");
    SKIFF_ASSIGN_OR_RETURN(*count, reader->file->Read(buffer, size));
    return absl::OkStatus();
  });
}

void skiff_reader_free(skiff_reader** reader) {
  if (reader != nullptr) delete std::exchange(*reader, nullptr);
}

skiff_code skiff_progress_line(int64_t bytes, int64_t total_bytes, int64_t elapsed_ms, int columns,
                               char** line, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("line", line)}));
    *line = CopyOut(
        skiff::sdk::ProgressLine({bytes, total_bytes}, absl::Milliseconds(elapsed_ms), columns));
    return absl::OkStatus();
  });
}

}  // extern "C"
