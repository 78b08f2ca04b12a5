#include "cluster/option_checks.h"

#include <unistd.h>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "controllers/controllers.h"
#include "extensions/extensions.h"
#include "node/config/pressure.h"
#include "runtime/rootless/id_mapping.h"

namespace skiff::cluster {
namespace {

absl::Status CheckMembers(const ClusterOptions& options) {
  if (options.members < 1 || options.members > 7) {
    return absl::InvalidArgumentError(
        absl::StrCat("option members: ", options.members, " is not from 1 to 7"));
  }
  if (options.members == 1) return absl::OkStatus();
  if (!options.data_dir.empty() || options.member) {
    return absl::InvalidArgumentError(
        "option members: several members in one process keep what they store in memory: leave out "
        "the data directory, or run each member as a process of its own (skiff server)");
  }
  if (options.clock == ClockKind::kReal) return absl::OkStatus();
  if (!options.listen.empty()) {
    return absl::InvalidArgumentError(
        "option listen: with several members a virtual clock stands still while an HTTP request "
        "waits for their answer; take a real clock, one member, or the calls of the library");
  }
  if (options.runtime != RuntimeKind::kFake || !options.extensions.runtimes.empty()) {
    return absl::InvalidArgumentError(
        "option members: on a virtual clock several members need the runtime fake, without "
        "runtimes of your own; take a real clock, or one member");
  }
  return absl::OkStatus();
}

absl::Status CheckAudit(const AuditOptions& audit) {
  if (audit.policy_file.empty() != audit.log_path.empty()) {
    return absl::InvalidArgumentError("option audit: it needs both a policy file and a log path");
  }
  if (audit.max_megabytes >= 0 && audit.max_backups >= 1 && audit.max_backups <= 1000) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      "option audit: the size must not be negative, and 1 to 1000 backups must be kept");
}

absl::Status CheckNodeCount(const ClusterOptions& options) {
  const bool light = options.lightweight_nodes;
  if (light && (options.runtime != RuntimeKind::kFake || !options.extensions.runtimes.empty())) {
    return absl::InvalidArgumentError(
        "option lightweight_nodes: such nodes only simulate pods; choose the runtime fake, without "
        "runtimes of your own");
  }
  const int most = light ? 50'000 : 1000;
  if (options.nodes >= 0 && options.nodes <= most) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "option nodes: ", options.nodes, " is not from 0 to ", most,
      light || options.nodes < 0 ? "" : "; lightweight_nodes allows 50000 simulated ones"));
}

absl::Status CheckAutoAdvance(const ClusterOptions& options) {
  if (!options.auto_advance) return absl::OkStatus();
  if (options.runtime != RuntimeKind::kFake || !options.extensions.runtimes.empty()) {
    return absl::InvalidArgumentError(
        "option auto_advance: it needs the runtime fake, without runtimes of your own");
  }
  if (options.clock == ClockKind::kVirtual && options.members == 1) return absl::OkStatus();
  return absl::InvalidArgumentError("option auto_advance: it needs a virtual clock and one member");
}

absl::Status CheckDockerSocket(const ClusterOptions& options) {
  if (options.docker_socket.empty() ||
      (options.runtime == RuntimeKind::kLinux && options.nodes > 0)) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      "option docker_socket: it needs the runtime linux and at least one node in this process");
}

}  // namespace

absl::Status CheckOptions(const ClusterOptions& options) {
  SKIFF_RETURN_IF_ERROR(node::ParseEvictionThresholds(options.eviction_hard).status());
  SKIFF_RETURN_IF_ERROR(CheckAudit(options.audit));
  SKIFF_RETURN_IF_ERROR(CheckAutoAdvance(options));
  SKIFF_RETURN_IF_ERROR(CheckDockerSocket(options));
  if (!options.datastore.endpoints.empty() &&
      (options.data_dir.empty() || options.clock == ClockKind::kVirtual)) {
    return absl::InvalidArgumentError(
        "option datastore: it needs a data directory and a real clock");
  }
  SKIFF_RETURN_IF_ERROR(CheckNodeCount(options));
  const bool real =
      options.runtime == RuntimeKind::kLinux || options.runtime == RuntimeKind::kProcess;
  if (options.nodes > 0 && options.runtime == RuntimeKind::kLinux && geteuid() != 0) {
    if (const auto space = runtime::OpenUserNamespace(); !space.ok()) {
      return absl::PermissionDeniedError(absl::StrCat(
          "running containers needs root or user namespaces (", space.status().message(),
          "): choose the runtime process or fake, or ", runtime::UserNamespaceRemedy()));
    }
  }
  for (const auto& [name, value] : options.process_env) {
    if (!name.empty() && name.find('=') == std::string::npos) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("option process_env: \"", name, "\" is not the name of a variable"));
  }
  if (options.runtime == RuntimeKind::kCustom && options.extensions.runtimes.empty()) {
    return absl::InvalidArgumentError(
        "option runtime: it is to be a custom one, but extensions.runtimes is empty");
  }
  if (options.member && (options.data_dir.empty() || options.clock == ClockKind::kVirtual)) {
    return absl::InvalidArgumentError("option member: it needs a data directory, and a real clock");
  }
  if (options.clock == ClockKind::kVirtual && real) {
    return absl::InvalidArgumentError(
        "option clock: a virtual clock needs simulated pods; take the runtime fake, or one of your "
        "own");
  }
  SKIFF_RETURN_IF_ERROR(CheckMembers(options));
  if (options.clock == ClockKind::kReal && (options.permute_order || options.seed.has_value())) {
    return absl::InvalidArgumentError(absl::StrCat(
        "option ", options.permute_order ? "permute_order" : "seed", ": it needs a virtual clock"));
  }
  for (const std::string& name : options.controllers_off) {
    const std::set<std::string>& known = controllers::ControllerManager::Names();
    if (known.contains(name)) continue;
    return absl::InvalidArgumentError(absl::StrCat(
        "option controllers_off: \"", name, "\" is not one of ", absl::StrJoin(known, ", ")));
  }
  return extensions::CheckRuntimes(options.extensions.runtimes);
}

}  // namespace skiff::cluster
