// Reads the responses of S3, and decides which failures are worth another attempt.
//
// Threads: any; pure.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "http/client.h"

namespace skiff::operations {

// Returns the text of each element of that name. S3's elements have no attributes below the root.
std::vector<std::string> S3Elements(absl::string_view xml, absl::string_view name);
// Returns the text of the first one, or "".
std::string S3Element(absl::string_view xml, absl::string_view name);
// Returns the keys or prefixes of a listing, which are URL-encoded if the listing says so.
std::vector<std::string> S3ListedNames(absl::string_view xml, absl::string_view name);
// Returns whether `xml` has the element `root` up to its end.
bool IsWholeS3Document(absl::string_view xml, absl::string_view root);

// Returns the error of a failed request, whose status may be 200. kUnavailable: repeat the request.
// kNotFound: the key or upload does not exist. kOutOfRange: the range is beyond the object's end.
absl::Status S3Error(const http::ClientResponse& response);

}  // namespace skiff::operations
