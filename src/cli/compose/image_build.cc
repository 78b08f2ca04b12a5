#include "cli/compose/image_build.h"

#include <iostream>

#include "base/read_file.h"
#include "base/status.h"
#include "cli/dockerfile_build.h"
#include "cli/external_builder.h"
#include "cli/running_cluster.h"
#include "worker/nodes/images.h"

namespace skiff::cli::compose {

absl::StatusOr<std::string> EnsureImage(const Build& build, const std::string& data_dir,
                                        bool rebuild) {
  SKIFF_ASSIGN_OR_RETURN(const std::string directory, FindDataDir(data_dir));
  SKIFF_ASSIGN_OR_RETURN(const auto store, worker::OpenImages(directory));
  if (const auto image = store->Find(build.image); image.ok() && !rebuild) return image->id;
  Dockerfile settings{.context = build.context,
                      .path = build.dockerfile,
                      .text = build.dockerfile_text,
                      .target = build.target,
                      .args = BuildArgumentsOf(build.arguments),
                      .labels = build.labels,
                      .tags = {build.image},
                      .no_cache = build.no_cache,
                      .pull = build.pull,
                      .network = build.network};
  for (const BuildSecret& secret : build.secrets) {
    const absl::StatusOr<std::string> content =
        secret.file.empty() ? secret.content : ReadFileContents(secret.file);
    if (content.ok()) settings.secrets[secret.id] = *content;
    // Only a RUN that requires the secret fails.
    if (!content.ok())
      std::cerr << "Warning: secret " << secret.id << ": " << content.status().message() << "\n";
  }
  const absl::StatusOr<runtime::Image> built = BuildIntoStore(settings, store.get(), "");
  if (built.ok()) return built->id;
  // A project that is deployed without its sources names published images. A malformed file or a
  // command that fails must not deploy those.
  const absl::Status& error = built.status();
  const bool lacks_input = absl::IsNotFound(error) || absl::IsUnimplemented(error) ||
                           absl::IsUnavailable(error) || absl::IsPermissionDenied(error);
  if (!build.may_pull || rebuild || !lacks_input || !FindExternalBuilder().empty()) {
    return built.status();
  }
  std::cerr << "Warning: cannot build " << build.image << ": " << built.status().message()
            << "; it is pulled instead\n";
  return "";
}

}  // namespace skiff::cli::compose
