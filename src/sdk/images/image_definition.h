// Reads and checks image definitions, and says what their steps mean.
//
// Threads: any; pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "api/json_value.h"
#include "skiff/images.h"

namespace skiff::sdk {

// Reads the JSON form that skiff_image_build documents. kInvalidArgument names the member.
absl::StatusOr<ImageDefinition> ParseImageDefinition(const api::JsonValue& json);
absl::StatusOr<ImageDefinition> ParseImageDefinitionText(const std::string& json);

// Returns the JSON form of a definition that CheckImageDefinition accepts.
api::JsonValue EncodeImageDefinition(const ImageDefinition& definition);

// kInvalidArgument names the step.
absl::Status CheckImageDefinition(const ImageDefinition& definition);

// Returns the names that the build would give, which its caller must be allowed to use.
std::vector<std::string> TagsOfDefinition(const ImageDefinition& definition);

// Returns a step as progress, errors and the image's history show it, such as "pip_install numpy".
// The index URL is left out, because it may hold a password.
std::string DescribeImageStep(const ImageStep& step);

// Returns all that decides a step's result, except the content of copied files.
std::string ImageStepIdentity(const ImageStep& step);

struct StepCommand {
  std::vector<std::string> words;  // Empty: the step needs no pod.
  std::map<std::string, std::string> env = {};
};
StepCommand CommandOfImageStep(const ImageStep& step);

}  // namespace skiff::sdk
