// The handle of a sandbox, and the JSON options of its functions and of skiff_serve.
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "capi/skiff.h"
#include "skiff/sandbox.h"
#include "skiff/serve.h"

struct skiff_sandbox {
  std::unique_ptr<skiff::Sandbox> sandbox;
};

namespace skiff::capi {

// `json` may be null. kInvalidArgument names the option that is unknown or has the wrong type.
absl::StatusOr<SandboxOptions> ReadSandboxOptions(const char* image, const char* json,
                                                  bool has_namespace = false);
absl::StatusOr<CommandOptions> ReadCommandOptions(const char* const* command, const char* json);
absl::StatusOr<SessionOptions> ReadSessionOptions(const char* language, const char* json);
absl::StatusOr<CellOptions> ReadCellOptions(const char* json);
absl::StatusOr<FileOptions> ReadFileOptions(const char* json);
absl::StatusOr<ServeOptions> ReadServeOptions(const char* json);

}  // namespace skiff::capi
