// Reads the arguments of skiff_job_run and its variants.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "capi/skiff.h"
#include "skiff/cluster.h"

namespace skiff::capi {

// `command` ends with null, and may be null itself. kInvalidArgument: a word is not UTF-8.
absl::StatusOr<std::vector<std::string>> CommandWords(const char* const* command);

// kInvalidArgument names the argument or option that is wrong.
absl::StatusOr<RunOptions> ReadRunArguments(const char* image, const char* const* command,
                                            const char* options, const skiff_input* inputs,
                                            size_t input_count);

}  // namespace skiff::capi
