// The JSON form of a Dockerfile's settings, as skiff_image_build documents it.
//
// Threads: any; pure.
#pragma once

#include "absl/status/statusor.h"
#include "api/json_value.h"
#include "skiff/images.h"

namespace skiff::sdk {

// kInvalidArgument names the member.
absl::StatusOr<Dockerfile> ParseDockerfileJson(const api::JsonValue& json);
api::JsonValue EncodeDockerfileJson(const Dockerfile& dockerfile);

// Checks the settings, not the file. kInvalidArgument.
absl::Status CheckDockerfileSettings(const Dockerfile& dockerfile);

}  // namespace skiff::sdk
