// Reads text files that people edit on any system: Dockerfiles, ignore files, requirements.
//
// Threads: any; pure.
#pragma once

#include <string>
#include <vector>

#include "absl/strings/string_view.h"

namespace skiff::sdk {

// Converts text that begins with a UTF-16 byte order mark, as Windows PowerShell writes it. The
// mark becomes that of UTF-8. Other text is returned as it is.
std::string Utf16ToUtf8(std::string text);

// Returns the lines without a byte order mark and without their ends, which are LF or CRLF, or CR
// in a file that has no LF.
std::vector<std::string> LinesOfTextFile(absl::string_view text);

bool IsUtf8Text(absl::string_view text);

}  // namespace skiff::sdk
