// `skiff envtest DIR`, and the stand-ins for etcd and kube-apiserver that it links into DIR.
//
// Threads: the main thread, before any other has started. The stand-ins block until SIGTERM.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace CLI {  // NOLINT(readability-identifier-naming)
class App;
}  // namespace CLI

namespace skiff::cli {

// Registers the command. It stores its exit status in `result`.
void AddEnvtest(CLI::App& app, int* result);

// If the program was started under the name etcd or kube-apiserver, acts as that program and
// returns its exit status. `argv` includes the program's name.
std::optional<int> RunEnvtestStandIn(const std::vector<std::string>& argv);

}  // namespace skiff::cli
