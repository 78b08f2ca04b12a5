#include <algorithm>

#include "api/json_value.h"
#include "base/status.h"
#include "capi/internal.h"
#include "capi/sandbox_options.h"
#include "capi/sources.h"

using skiff::api::JsonValue;
using skiff::capi::Check;
using skiff::capi::CopyOut;
using skiff::capi::Guard;
using skiff::capi::Pointer;

namespace {

JsonValue FileInfoJson(const skiff::FileInfo& info) {
  JsonValue out = JsonValue::Object();
  out.Member("name") = JsonValue::String(info.name);
  out.Member("mode") = JsonValue::Number(info.mode);
  out.Member("size") = JsonValue::Number(info.size);
  out.Member("modified") = JsonValue::Number(absl::ToUnixSeconds(info.modified));
  out.Member("uid") = JsonValue::Number(info.uid);
  out.Member("gid") = JsonValue::Number(info.gid);
  out.Member("linkTarget") = JsonValue::String(info.link_target);
  return out;
}

absl::Status ReportSkipped(const absl::StatusOr<std::vector<std::string>>& paths, char** json) {
  if (!paths.ok() || json == nullptr) return paths.status();
  JsonValue list = JsonValue::Array();
  for (const std::string& path : *paths) list.items().push_back(JsonValue::String(path));
  *json = CopyOut(list.ToString());
  return absl::OkStatus();
}

// Collects a file in memory from malloc, which grows without a copy once it is large.
class GrowingOutput {
 public:
  GrowingOutput() : bytes_(CopyOut(""), &std::free) {}

  absl::Status Append(absl::string_view piece) {
    if (size_ + piece.size() >= capacity_) {
      capacity_ = std::max(2 * capacity_, size_ + piece.size() + 1);
      void* const grown = std::realloc(bytes_.get(), capacity_);
      if (grown == nullptr) return absl::ResourceExhaustedError("out of memory");
      std::ignore = bytes_.release();
      bytes_.reset(static_cast<char*>(grown));
    }
    std::memcpy(bytes_.get() + size_, piece.data(), piece.size());
    size_ += piece.size();
    bytes_.get()[size_] = '\0';
    return absl::OkStatus();
  }

  size_t size() const { return size_; }
  char* Release() { return bytes_.release(); }

 private:
  std::unique_ptr<char, decltype(&std::free)> bytes_;
  size_t size_ = 0;
  size_t capacity_ = 1;
};

template <typename Call>
skiff_code CallWithPath(skiff_sandbox* sandbox, const char* path, const char* options,
                        skiff_error** error, Call call) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("sandbox", sandbox), Pointer("path", path)}));
    SKIFF_ASSIGN_OR_RETURN(const skiff::FileOptions how, skiff::capi::ReadFileOptions(options));
    return call(*sandbox->sandbox, how);
  });
}

}  // namespace

extern "C" {

skiff_code skiff_sandbox_read_file(skiff_sandbox* sandbox, const char* path, const char* options,
                                   char** data, size_t* size, skiff_error** error) {
  return CallWithPath(sandbox, path, options, error, [&](auto& box, auto& how) -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("data", data), Pointer("size", size)}));
    GrowingOutput content;
    SKIFF_RETURN_IF_ERROR(box.StreamFile(
        path, [&content](absl::string_view piece) { return content.Append(piece); }, how));
    *size = content.size();
    *data = content.Release();
    return absl::OkStatus();
  });
}

skiff_code skiff_sandbox_write_file(skiff_sandbox* sandbox, const char* path, const char* data,
                                    size_t size, const char* options, skiff_error** error) {
  return CallWithPath(sandbox, path, options, error, [&](auto& box, auto& how) -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("data", size == 0 ? "" : data)}));
    return box.WriteFile(path, {data, size}, how);
  });
}

skiff_code skiff_sandbox_open_file(skiff_sandbox* sandbox, const char* path, const char* options,
                                   skiff_reader** reader, skiff_error** error) {
  return CallWithPath(sandbox, path, options, error, [&](auto& box, auto& how) -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("reader", reader)}));
    SKIFF_ASSIGN_OR_RETURN(std::unique_ptr<skiff::FileReader> file, box.OpenFile(path, how));
    *reader = new skiff_reader{std::move(file)};
    return absl::OkStatus();
  });
}

skiff_code skiff_sandbox_write_stream(skiff_sandbox* sandbox, const char* path, skiff_read_fn read,
                                      void* context, const char* options, skiff_error** error) {
  return CallWithPath(sandbox, path, options, error, [&](auto& box, auto& how) -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("read", reinterpret_cast<const void*>(read))}));
    return box.WriteStream(path, skiff::capi::ReadCallbackOf(read, context), how);
  });
}

skiff_code skiff_sandbox_stat(skiff_sandbox* sandbox, const char* path, const char* options,
                              char** json, skiff_error** error) {
  return CallWithPath(sandbox, path, options, error, [&](auto& box, auto& how) -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("json", json)}));
    SKIFF_ASSIGN_OR_RETURN(const skiff::FileInfo info, box.Stat(path, how));
    *json = CopyOut(FileInfoJson(info).ToString());
    return absl::OkStatus();
  });
}

skiff_code skiff_sandbox_list_files(skiff_sandbox* sandbox, const char* path, const char* options,
                                    char** json, skiff_error** error) {
  return CallWithPath(sandbox, path, options, error, [&](auto& box, auto& how) -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("json", json)}));
    SKIFF_ASSIGN_OR_RETURN(const std::vector<skiff::FileInfo> entries, box.ListFiles(path, how));
    JsonValue list = JsonValue::Array();
    for (const skiff::FileInfo& entry : entries) list.items().push_back(FileInfoJson(entry));
    *json = CopyOut(list.ToString());
    return absl::OkStatus();
  });
}

skiff_code skiff_sandbox_make_directory(skiff_sandbox* sandbox, const char* path,
                                        const char* options, skiff_error** error) {
  return CallWithPath(sandbox, path, options, error,
                      [&](auto& box, auto& how) { return box.MakeDirectory(path, how); });
}

skiff_code skiff_sandbox_remove(skiff_sandbox* sandbox, const char* path, const char* options,
                                skiff_error** error) {
  return CallWithPath(sandbox, path, options, error,
                      [&](auto& box, auto& how) { return box.Remove(path, how); });
}

skiff_code skiff_sandbox_copy_in(skiff_sandbox* sandbox, const char* local_path, const char* path,
                                 const char* options, char** skipped, skiff_error** error) {
  return CallWithPath(sandbox, path, options, error, [&](auto& box, auto& how) -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("local_path", local_path)}));
    return ReportSkipped(box.CopyIn(local_path, path, how), skipped);
  });
}

skiff_code skiff_sandbox_copy_out(skiff_sandbox* sandbox, const char* path, const char* local_path,
                                  const char* options, char** skipped, skiff_error** error) {
  return CallWithPath(sandbox, path, options, error, [&](auto& box, auto& how) -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("local_path", local_path)}));
    return ReportSkipped(box.CopyOut(path, local_path, how), skipped);
  });
}

}  // extern "C"
