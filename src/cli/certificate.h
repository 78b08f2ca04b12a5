// `skiff certificate rotate-client-ca`.
//
// Threads: the main thread.
#pragma once

#include <functional>

#include "absl/status/status.h"

namespace CLI {
class App;
}  // namespace CLI

namespace skiff::cli {

void DefineCertificateCommands(CLI::App* app, std::function<void(const absl::Status&)> done);

}  // namespace skiff::cli
