// The table of options for its readers: bindings, the docs and `--help`.
//
// Threads: any; pure.
#pragma once

#include <string>

#include "absl/strings/string_view.h"

namespace skiff::options {

// Returns the JSON that skiff_options_describe documents.
std::string DescribeOptions();

// Removes link targets and emphasis from the Markdown of a row.
std::string PlainText(absl::string_view markdown);

}  // namespace skiff::options
