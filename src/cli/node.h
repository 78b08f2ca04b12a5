// `skiff node` and `skiff token`.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "options/option.h"

namespace skiff::cli {

// Runs a worker until SIGTERM or SIGINT.
absl::Status RunNode(const options::Settings& settings);

// Prints a join token. `ttl` is a duration such as "24h".
absl::Status TokenCreate(const std::string& data_dir, const std::string& ttl);
absl::Status TokenList(const std::string& data_dir);
// `token` is a token, its ID, or @FILE.
absl::Status TokenRevoke(const std::string& data_dir, const std::string& token);

}  // namespace skiff::cli
