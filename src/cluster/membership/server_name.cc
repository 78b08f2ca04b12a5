#include "cluster/membership/server_name.h"

#include <filesystem>
#include <set>

#include "absl/strings/strip.h"
#include "cluster/membership/member_identity.h"
#include "cluster/workers/worker_addresses.h"

namespace skiff::cluster {

std::string DefaultServerName(const std::string& data_dir) {
  if (data_dir.empty()) return ShortHostName();
  if (const auto member = LoadIdentity(data_dir + "/member"); member.ok()) return member->name;
  // A server of a cluster in etcd has no member file. Its nodes are named after it.
  std::set<std::string> names;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(data_dir + "/nodes", error)) {
    const std::string node = entry.path().filename();
    absl::string_view name = node;
    if (absl::ConsumeSuffix(&name, "-node-0")) names.emplace(name);
  }
  return names.size() == 1 ? *names.begin() : ShortHostName();
}

}  // namespace skiff::cluster
