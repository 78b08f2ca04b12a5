#include "capi/sources.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "capi/internal.h"

namespace skiff::capi {
namespace {

absl::Status StatusOfFileCallback(skiff_error* returned) {
  const std::unique_ptr<skiff_error> error(returned);
  return error == nullptr ? absl::OkStatus() : StatusOf(error->code, error->message);
}

}  // namespace

ReadCallback ReadCallbackOf(skiff_read_fn read, void* context) {
  return [read, context](char* buffer, size_t size) -> absl::StatusOr<size_t> {
    size_t count = 0;
    SKIFF_RETURN_IF_ERROR(StatusOfFileCallback(read(context, buffer, size, &count)));
    if (count <= size) return count;
    return absl::InvalidArgumentError(
        absl::StrCat("the read callback reported ", count, " bytes for a buffer of ", size));
  };
}

ProgressCallback ProgressCallbackOf(skiff_progress_fn progress, void* context) {
  if (progress == nullptr) return {};
  return [progress, context](const TransferProgress& now) {
    return StatusOfFileCallback(progress(context, now.bytes, now.total_bytes));
  };
}

absl::StatusOr<Input> InputOfSource(const skiff_source& source, const std::string& name_space) {
  switch (source.kind) {
    case SKIFF_SOURCE_BYTES:
      if (source.size == 0) return Input::Bytes("");
      SKIFF_RETURN_IF_ERROR(Check({Pointer("source.data", source.data)}));
      return Input::Bytes({static_cast<const char*>(source.data), source.size});
    case SKIFF_SOURCE_PATH:
      SKIFF_RETURN_IF_ERROR(Check({Pointer("source.from", source.from)}));
      return Input::Path(source.from);
    case SKIFF_SOURCE_STREAM:
      SKIFF_RETURN_IF_ERROR(
          Check({Pointer("source.read", reinterpret_cast<const void*>(source.read))}));
      return Input::Stream(ReadCallbackOf(source.read, source.context));
    case SKIFF_SOURCE_UPLOAD:
    case SKIFF_SOURCE_JOB_OUTPUT: {
      const bool is_upload = source.kind == SKIFF_SOURCE_UPLOAD;
      const char* const from = is_upload ? "" : source.from;
      SKIFF_RETURN_IF_ERROR(Check({Text("source.name", source.name), Text("source.from", from),
                                   OptionalText("source.name_space", source.name_space)}));
      const std::string given = OrEmpty(source.name_space);
      return Input{is_upload ? Input::Kind::kUpload : Input::Kind::kJobOutput, from, nullptr,
                   source.name, given.empty() ? name_space : given};
    }
  }
  return absl::InvalidArgumentError("the argument `source.kind` is not a skiff_source_kind");
}

absl::Status AddSources(const skiff_source* sources, size_t count, RunOptions* run) {
  if (count > 0) SKIFF_RETURN_IF_ERROR(Check({Pointer("sources", sources)}));
  for (size_t i = 0; i < count; ++i) {
    const char* const path = sources[i].path;
    SKIFF_RETURN_IF_ERROR(Check({OptionalText("source.path", path)}));
    if (path == nullptr ? run->stdin_data || run->stdin_input
                        : run->files.contains(path) || run->inputs.contains(path)) {
      return absl::InvalidArgumentError(
          absl::StrCat("the argument `sources` has ", path == nullptr ? "stdin" : path, " twice"));
    }
    SKIFF_ASSIGN_OR_RETURN(Input input, InputOfSource(sources[i], run->name_space));
    if (input.kind == Input::Kind::kBytes) {
      (path == nullptr ? run->stdin_data.emplace() : run->files[path]) = std::move(input.text);
    } else if (path == nullptr) {
      run->stdin_input = std::move(input);
    } else {
      run->inputs[path] = std::move(input);
    }
  }
  return absl::OkStatus();
}

}  // namespace skiff::capi
