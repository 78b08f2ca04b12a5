#include "sdk/images/text_file.h"

#include <simdjson.h>

#include <cstdint>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace skiff::sdk {
namespace {

void AppendUtf8(uint32_t point, std::string* out) {
  const int more = point < 0x80 ? 0 : point < 0x800 ? 1 : point < 0x10000 ? 2 : 3;
  const uint32_t lead = more == 0 ? 0 : 0xff80 >> more;
  out->push_back(static_cast<char>(lead | point >> 6 * more));
  for (int i = more - 1; i >= 0; --i)
    out->push_back(static_cast<char>(0x80 | (point >> 6 * i & 63)));
}

}  // namespace

std::string Utf16ToUtf8(std::string text) {
  const bool little = absl::StartsWith(text, "\xff\xfe");
  if (!little && !absl::StartsWith(text, "\xfe\xff")) return text;
  const auto unit = [&](size_t at) -> uint32_t {
    return static_cast<uint8_t>(text[at + (little ? 1 : 0)]) << 8 |
           static_cast<uint8_t>(text[at + (little ? 0 : 1)]);
  };
  std::string out;
  for (size_t at = 0; at + 1 < text.size(); at += 2) {
    uint32_t point = unit(at);
    if (point >> 10 == 0xd800 >> 10 && at + 3 < text.size()) {
      at += 2;
      point = 0x10000 + ((point & 0x3ff) << 10) + (unit(at) & 0x3ff);
    }
    AppendUtf8(point, &out);
  }
  return out;
}

std::vector<std::string> LinesOfTextFile(absl::string_view text) {
  const std::string decoded = Utf16ToUtf8(std::string(text));
  const absl::string_view content = absl::StripPrefix(decoded, "\xef\xbb\xbf");
  std::vector<std::string> lines =
      absl::StrSplit(content, absl::StrContains(content, '\n') ? '\n' : '\r');
  for (std::string& line : lines) {
    while (line.ends_with('\r')) line.pop_back();
  }
  return lines;
}

bool IsUtf8Text(absl::string_view text) {
  return simdjson::validate_utf8(text.data(), text.size());
}

}  // namespace skiff::sdk
