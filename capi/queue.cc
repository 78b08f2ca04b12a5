#include "skiff/queue.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "capi/internal.h"

namespace {

absl::StatusOr<skiff::Queue> QueueOfArguments(skiff_cluster* cluster, const char* name_space,
                                              const char* name) {
  namespace capi = skiff::capi;
  SKIFF_RETURN_IF_ERROR(
      capi::Check({capi::Whole(cluster), capi::OptionalText("name_space", name_space),
                   capi::Text("name", name)}));
  return skiff::Queue(cluster->cluster.get(), name, capi::NamespaceOf(cluster, name_space));
}

}  // namespace

extern "C" {

skiff_code skiff_queue_define(skiff_cluster* cluster, const char* name_space, const char* name,
                              int64_t max_running, const char* resources, skiff_error** error) {
  return skiff::capi::Guard(error, [&]() -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(const skiff::Queue queue, QueueOfArguments(cluster, name_space, name));
    const std::shared_ptr<skiff::Cluster> held = cluster->cluster;
    SKIFF_RETURN_IF_ERROR(skiff::capi::Check({skiff::capi::OptionalText("resources", resources)}));
    skiff::QueueLimits limits;
    if (max_running >= 0) limits.max_running = max_running;
    const std::string text = skiff::capi::OrEmpty(resources);
    for (const absl::string_view part : absl::StrSplit(text, ',', absl::SkipWhitespace())) {
      const std::pair<std::string, std::string> limit =
          absl::StrSplit(part, absl::MaxSplits('=', 1));
      if (!limits.resources.insert(limit).second) {
        return absl::InvalidArgumentError(
            absl::StrCat("`resources` names ", limit.first, " twice"));
      }
    }
    return queue.Define(limits);
  });
}

skiff_code skiff_queue_status(skiff_cluster* cluster, const char* name_space, const char* name,
                              char** status, skiff_error** error) {
  return skiff::capi::Guard(error, [&]() -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(const skiff::Queue queue, QueueOfArguments(cluster, name_space, name));
    SKIFF_RETURN_IF_ERROR(skiff::capi::Check({skiff::capi::Pointer("status", status)}));
    SKIFF_ASSIGN_OR_RETURN(const std::string json, queue.StatusJson());
    *status = skiff::capi::CopyOut(json);
    return absl::OkStatus();
  });
}

skiff_code skiff_queue_position(skiff_cluster* cluster, const char* name_space, const char* name,
                                const char* job, int64_t* position, skiff_error** error) {
  return skiff::capi::Guard(error, [&]() -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(const skiff::Queue queue, QueueOfArguments(cluster, name_space, name));
    SKIFF_RETURN_IF_ERROR(skiff::capi::Check(
        {skiff::capi::Text("job", job), skiff::capi::Pointer("position", position)}));
    SKIFF_ASSIGN_OR_RETURN(*position, queue.Position(job));
    return absl::OkStatus();
  });
}

skiff_code skiff_queue_job_status(skiff_cluster* cluster, const char* name_space, const char* name,
                                  const char* job, char** status, skiff_error** error) {
  return skiff::capi::Guard(error, [&]() -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(const skiff::Queue queue, QueueOfArguments(cluster, name_space, name));
    SKIFF_RETURN_IF_ERROR(skiff::capi::Check(
        {skiff::capi::Text("job", job), skiff::capi::Pointer("status", status)}));
    SKIFF_ASSIGN_OR_RETURN(const std::string json, queue.StatusJson(job));
    *status = skiff::capi::CopyOut(json);
    return absl::OkStatus();
  });
}

skiff_code skiff_queue_delete(skiff_cluster* cluster, const char* name_space, const char* name,
                              skiff_error** error) {
  return skiff::capi::Guard(error, [&]() -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(const skiff::Queue queue, QueueOfArguments(cluster, name_space, name));
    return queue.Delete();
  });
}

}  // extern "C"
