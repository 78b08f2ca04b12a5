// Compares passwords with the hashes of htpasswd(1) and nginx.
//
// Threads: any; pure.
#pragma once

#include <string>

#include "absl/strings/string_view.h"

namespace skiff::network::ingress {

// `hash` is a usable one of api/password_file.h. It may take a second of CPU time.
bool PasswordMatches(const std::string& password, const std::string& hash);

// Returns the SHA-256 of the text.
std::string PasswordDigest(absl::string_view text);

}  // namespace skiff::network::ingress
