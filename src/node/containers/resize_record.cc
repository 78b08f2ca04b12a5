// The record of resize.h on disk: lines "given/CONTAINER BASE64" and "ended/CONTAINER ATTEMPT".
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <map>
#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/list_directory.h"
#include "base/status.h"
#include "node/pods/resize.h"
#include "node/volumes/volumes.h"
#include "runtime/linux/records.h"

namespace skiff::node {
namespace {

// No volume's name begins with a dot.
constexpr const char* kResizeFile = "/..resize-record";
// Version 0.1 wrote a directory with a file for each line, and without base64.
constexpr const char* kResizeDirectory = "/..resize/";

std::map<std::string, std::string> ReadResizeDirectory(const std::string& dir) {
  std::map<std::string, std::string> fields;
  for (const std::string part : {"given/", "ended/"}) {
    for (const std::string& name : ListDirectory(dir + part)) {
      const std::string content = runtime::ReadRecord(absl::StrCat(dir, part, name));
      fields[part + name] = part == "given/" ? absl::Base64Escape(content) : content;
    }
  }
  return fields;
}

}  // namespace

absl::Status KeepResizeRecord(const std::string& volumes_dir, const ResizeMemory& resize) {
  if (volumes_dir.empty()) return absl::OkStatus();
  std::map<std::string, std::string> fields;
  for (const auto& [name, given] : resize.given) {
    fields["given/" + name] = absl::Base64Escape(given.SerializeAsString());
  }
  for (const auto& [name, attempt] : resize.ended) fields["ended/" + name] = absl::StrCat(attempt);
  // A new pod has no earlier record to replace.
  if (fields.empty() && access(volumes_dir.c_str(), F_OK) != 0) return absl::OkStatus();
  SKIFF_RETURN_IF_ERROR(MakeVolumesDir(volumes_dir));
  return runtime::WriteRecord(volumes_dir + kResizeFile, runtime::FormatFields(fields));
}

ResizeMemory ReadResizeRecord(const std::string& volumes_dir) {
  ResizeMemory out;
  if (volumes_dir.empty()) return out;
  const std::string file = volumes_dir + kResizeFile;
  std::error_code none;
  const std::map<std::string, std::string> fields =
      std::filesystem::exists(file, none) ? runtime::ParseFields(runtime::ReadRecord(file))
                                          : ReadResizeDirectory(volumes_dir + kResizeDirectory);
  for (const auto& [key, value] : fields) {
    absl::string_view name = key;
    if (absl::ConsumePrefix(&name, "given/")) {
      std::string bytes;
      corev1::ResourceRequirements given;
      if (absl::Base64Unescape(value, &bytes) && given.ParseFromString(bytes)) {
        out.given[std::string(name)] = given;
      }
    } else if (int attempt = 0;
               absl::ConsumePrefix(&name, "ended/") && absl::SimpleAtoi(value, &attempt)) {
      out.ended[std::string(name)] = attempt;
    }
  }
  return out;
}

}  // namespace skiff::node
