// Converts the sources and callbacks of the C API to those of skiff/files.h.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "capi/skiff.h"
#include "skiff/cluster.h"

struct skiff_reader {
  std::unique_ptr<skiff::FileReader> file;
};

namespace skiff::capi {

ReadCallback ReadCallbackOf(skiff_read_fn read, void* context);
// Returns an empty callback for null.
ProgressCallback ProgressCallbackOf(skiff_progress_fn progress, void* context);

// `name_space` is for a source that names none. kInvalidArgument names the field that is wrong.
absl::StatusOr<Input> InputOfSource(const skiff_source& source, const std::string& name_space);
// Adds the sources to the inputs of `run`, which has its namespace.
absl::Status AddSources(const skiff_source* sources, size_t count, RunOptions* run);

}  // namespace skiff::capi
