#include "dashboard/assets.h"

#include <cstdint>
#include <cstring>

#include "absl/strings/match.h"

// Written by CMakeLists.txt. Each entry is a NUL-terminated path, a 32-bit size and the content. An
// empty path ends the table.
extern "C" const char skiff_dashboard_assets[];  // NOLINT(readability-identifier-naming)

namespace skiff::dashboard {
namespace {

absl::string_view AssetContentType(absl::string_view path) {
  if (absl::EndsWith(path, ".html")) return "text/html; charset=utf-8";
  if (absl::EndsWith(path, ".css")) return "text/css; charset=utf-8";
  if (absl::EndsWith(path, ".svg")) return "image/svg+xml";
  return "text/javascript; charset=utf-8";
}

}  // namespace

std::optional<Asset> FindAsset(absl::string_view path) {
  if (path == "/") path = "/index.html";
  for (const char* entry = skiff_dashboard_assets; *entry != '\0';) {
    const absl::string_view name(entry);
    entry += name.size() + 1;
    uint32_t size = 0;
    std::memcpy(&size, entry, sizeof size);
    entry += sizeof size;
    if (name == path) return Asset{AssetContentType(name), {entry, size}};
    entry += size;
  }
  return std::nullopt;
}

}  // namespace skiff::dashboard
