#include "images/base_image.h"

#include "absl/strings/str_cat.h"
#include "base/status.h"

namespace skiff::images {
namespace {

constexpr absl::Duration kBuildPullProgressInterval = absl::Seconds(1);

}  // namespace

absl::StatusOr<runtime::Image> FindBaseImage(
    runtime::ImagePuller* puller, const BaseImageRequest& request, http::Cancellation* cancellation,
    const std::function<void(const std::string&)>& progress) {
  auto stored = puller->store()->Find(request.reference);
  if (stored.ok() && !stored->pulled) return stored;
  const bool is_current = stored.ok() && !request.pull;
  runtime::PullRequest pull{request.reference};
  if (!is_current || !stored->credential_keys.empty()) {
    SKIFF_ASSIGN_OR_RETURN(pull.credentials, request.credentials());
  }
  if (is_current && runtime::MayUseImage(*stored, pull.credentials)) {
    puller->store()->MarkUsed(stored->id);
    return stored;
  }
  progress(absl::StrCat("pulling ", request.reference, "\n"));
  pull.progress = runtime::SummarizedProgress(
      kBuildPullProgressInterval, [&](const std::string& text) { progress(text + "\n"); });
  return puller->Pull(pull, cancellation);
}

}  // namespace skiff::images
