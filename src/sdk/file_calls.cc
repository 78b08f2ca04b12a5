// The calls of WorkloadCalls for uploads.
#include "base/host_call.h"
#include "base/status.h"
#include "sdk/files/uploads.h"
#include "sdk/workload_calls.h"

namespace skiff::sdk {

absl::StatusOr<Upload> WorkloadCalls::UploadFile(const Input& source,
                                                 const UploadOptions& options) {
  return AsSleeper(
      [&] { return GuardHostCall([&] { return CreateUpload(this, source, options); }); });
}

absl::StatusOr<Upload> WorkloadCalls::FindUpload(const std::string& name,
                                                 const std::string& name_space) {
  return UseObjects([&](Objects& objects) { return GetUpload(objects, name_space, name); });
}

absl::StatusOr<std::vector<Upload>> WorkloadCalls::ListUploads(const std::string& name_space) {
  return UseObjects([&](Objects& objects) { return GetUploads(objects, name_space); });
}

absl::Status WorkloadCalls::DeleteUpload(const std::string& name, const std::string& name_space) {
  return UseObjects([&](Objects& objects) -> absl::Status {
    SKIFF_ASSIGN_OR_RETURN(const Upload upload, GetUpload(objects, name_space, name));
    return objects.Delete({"secrets", upload.name_space, name}, std::nullopt);
  });
}

}  // namespace skiff::sdk
