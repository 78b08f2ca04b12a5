// What each sub-command does. All return what went wrong; main() prints it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "client/remote/kubeconfig.h"
#include "options/option.h"

namespace skiff::cli {

// The options of every client command.
struct Common {
  client::KubeconfigOptions kubeconfig;
  std::string request_timeout = "0";
};

// Runs a cluster until SIGTERM or SIGINT.
absl::Status Dev(const options::Settings& settings);
// Runs one member of a control plane until SIGTERM or SIGINT. Pods stay.
absl::Status Server(const options::Settings& settings);

absl::Status MemberList(const std::string& data_dir);
// Prints the token with which it joins.
absl::Status MemberAdd(const std::string& data_dir, const std::string& name,
                       const std::string& address);
absl::Status MemberRemove(const std::string& data_dir, const std::string& name);
absl::Status MemberPromote(const std::string& data_dir, const std::string& name);
absl::Status MemberLead(const std::string& data_dir, const std::string& name);
// `offline`: of a data directory that no process has open.
absl::Status SnapshotSave(const std::string& data_dir, const std::string& file, bool offline,
                          const std::string& key_file);
// `options`: who the first member is, if it has a name.
absl::Status SnapshotRestore(const std::string& file, const std::string& data_dir,
                             const ClusterOptions& options);

// The arguments that choose objects.
struct Selection {
  std::vector<std::string> what;   // KIND [NAME…], or KIND/NAME…
  std::vector<std::string> files;  // Files, directories, URLs, or - for standard input.
  bool recursive = false;
  std::string selector;
  std::string field_selector;
  bool all = false;
  bool all_namespaces = false;
};

struct GetOptions {
  Selection selection;
  std::string output;  // "", wide, json, yaml, name
  bool no_headers = false;
  bool show_labels = false;
  bool ignore_not_found = false;
  bool watch = false;
};
absl::Status Get(const Common& common, const GetOptions& options);
// An object that fails does not keep the others from being applied.
absl::Status Apply(const Common& common, const Selection& selection);

struct DeleteOptions {
  Selection selection;
  std::string cascade = "background";
  int64_t grace_period = -1;
  bool now = false;
  bool force = false;
  bool ignore_not_found = false;
  std::optional<bool> wait;  // Unset: it waits if there is a timeout.
  std::string timeout = "0";
};
absl::Status Delete(const Common& common, const DeleteOptions& options);

// Prints the objects of `file` (- is standard input) in another encoding: json, yaml or protobuf.
// It reads all three. `version`, unless empty: the version of their kind to make them over to,
// "autoscaling/v1".
absl::Status Convert(const std::string& file, const std::string& encoding,
                     const std::string& version);

struct LogsOptions {
  std::string what;  // POD, or job/NAME, deployment/NAME: its first pod.
  std::string container;
  bool follow = false;
  bool previous = false;
  bool timestamps = false;
  int64_t tail = -1;
  std::string since = "0";
};
absl::Status Logs(const Common& common, const LogsOptions& options);

struct WaitOptions {
  Selection selection;
  std::string condition;
  std::string timeout = "30s";
};
absl::Status Wait(const Common& common, const WaitOptions& options);

// Prints what the host allows; an error if something is missing.
absl::Status Check();

}  // namespace skiff::cli
