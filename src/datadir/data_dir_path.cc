#include "datadir/data_dir_path.h"

#include <filesystem>
#include <optional>

#include "base/list_directory.h"
#include "network/node_namespace.h"
#include "runtime/linux/records.h"

namespace skiff::datadir {
namespace {

// `node_file` is DATA_DIR/nodes/NODE or a path below it. Returns DATA_DIR if that is `data_dir`.
std::optional<std::string> SpellingIn(const std::string& node_file, const std::string& data_dir) {
  const size_t end = node_file.rfind("/nodes/");
  if (end == std::string::npos) return std::nullopt;
  std::string spelling = node_file.substr(0, end);
  std::error_code error;
  if (!std::filesystem::equivalent(spelling, data_dir, error)) return std::nullopt;
  return spelling;
}

std::optional<std::string> SpellingOfRunningPod(const std::string& data_dir) {
  const std::filesystem::path nodes = data_dir + "/nodes";
  for (const std::string& node : ListDirectory(nodes)) {
    for (const char* runtime_name : {"linux", "process"}) {
      for (const std::string& uid : ListDirectory(nodes / node / runtime_name)) {
        const std::filesystem::path pod = nodes / node / runtime_name / uid;
        if (runtime::LivingHead(pod) == 0) continue;
        const std::string logs = runtime::ParseFields(runtime::ReadRecord(pod / "pod"))["log_dir"];
        if (auto spelling = SpellingIn(logs, data_dir)) return spelling;
      }
    }
  }
  return std::nullopt;
}

}  // namespace

std::string StableDataDirPath(const std::string& path) {
  if (auto spelling = SpellingOfRunningPod(path)) return *std::move(spelling);
  for (const std::string& state_dir : network::StateDirsOfPinnedNamespaces()) {
    if (auto spelling = SpellingIn(state_dir, path)) return *std::move(spelling);
  }
  std::error_code error;
  const std::filesystem::path canonical = std::filesystem::canonical(path, error);
  return error ? path : canonical.string();
}

}  // namespace skiff::datadir
