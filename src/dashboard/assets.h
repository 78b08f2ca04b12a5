// The files of web/ and the chart and terminal libraries, embedded in the binary.
//
// Threads: any.
#pragma once

#include <optional>

#include "absl/strings/string_view.h"

namespace skiff::dashboard {

// Both views stay valid for the life of the process.
struct Asset {
  absl::string_view content_type;
  absl::string_view bytes;
};

// `path` is that of a URL, such as "/main.js". "/" is the page itself.
std::optional<Asset> FindAsset(absl::string_view path);

}  // namespace skiff::dashboard
