#include "server/membership/server_name.h"

#include <filesystem>
#include <set>

#include "absl/strings/strip.h"
#include "server/membership/member_identity.h"
#include "worker/nodes/worker_addresses.h"

namespace skiff::server {

std::string DefaultServerName(const std::string& data_dir) {
  if (data_dir.empty()) return worker::ShortHostName();
  if (const auto member = LoadIdentity(data_dir + "/member"); member.ok()) return member->name;
  // A server of a cluster in etcd has no member file. Its nodes are named after it.
  std::set<std::string> names;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(data_dir + "/nodes", error)) {
    const std::string node = entry.path().filename();
    absl::string_view name = node;
    if (absl::ConsumeSuffix(&name, "-node-0")) names.emplace(name);
  }
  return names.size() == 1 ? *names.begin() : worker::ShortHostName();
}

}  // namespace skiff::server
