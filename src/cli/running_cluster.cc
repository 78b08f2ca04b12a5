#include "cli/running_cluster.h"

#include <fcntl.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <optional>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/json_value.h"
#include "base/read_file.h"
#include "base/status.h"
#include "base/write_fully.h"

namespace skiff::cli {
namespace {

constexpr char kSystemDataDir[] = "/var/lib/skiff";
constexpr char kRecordSuffix[] = ".json";

std::string Variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

std::string HomeDirectory() {
  if (std::string home = Variable("HOME"); !home.empty()) return home;
  const passwd* user = geteuid() == 0 ? nullptr : getpwuid(geteuid());
  return user == nullptr ? "/root" : user->pw_dir;
}

std::string InKubeDirectory(absl::string_view name) {
  return absl::StrCat(HomeDirectory(), "/.kube/", name);
}

// An ordinary user's follows the XDG Base Directory Specification.
std::string UsualDataDir() {
  if (geteuid() == 0) return kSystemDataDir;
  const std::string base = Variable("XDG_DATA_HOME");
  return absl::StrCat(base.empty() ? HomeDirectory() + "/.local/share" : base, "/skiff");
}

struct flock WholeFileLock() {
  struct flock lock {};
  lock.l_type = F_WRLCK;
  lock.l_whence = SEEK_SET;
  return lock;
}

// Must not be called while this process has a record: closing the file would drop its lock.
std::vector<RunningCluster> ReadRecords(bool remove_stale) {
  std::vector<RunningCluster> out;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(InKubeDirectory("skiff.d"), error)) {
    if (!absl::EndsWith(entry.path().native(), kRecordSuffix)) continue;
    const UniqueFd fd(open(entry.path().c_str(), O_RDONLY | O_CLOEXEC));
    struct flock lock = WholeFileLock();
    if (!fd.valid() || fcntl(fd.get(), F_GETLK, &lock) != 0) continue;
    if (lock.l_type == F_UNLCK) {
      if (remove_stale) unlink(entry.path().c_str());
      continue;
    }
    const auto record = api::JsonValue::Parse(ReadDescriptorContents(fd.get(), "").value_or(""));
    if (!record.ok()) continue;
    out.push_back({record->TextOf("url"), record->TextOf("dataDir"),
                   record->TextOf("kubeconfigPath"), record->TextOf("kubeconfig")});
  }
  return out;
}

// The server of the current context of `path`, or of $KUBECONFIG if `path` is empty.
std::string CurrentServer(const std::string& path) {
  client::KubeconfigOptions options;
  options.path = path;
  const absl::StatusOr<client::RestConfig> config = client::LoadKubeconfig(options);
  return config.ok() ? config->server : "";
}

// `flag` is the option with which the user can choose.
absl::StatusOr<std::optional<RunningCluster>> SelectRunningCluster(absl::string_view flag) {
  const std::vector<RunningCluster> running = ReadRecords(/*remove_stale=*/false);
  if (running.empty()) return std::optional<RunningCluster>();
  if (running.size() == 1) return std::optional(running.front());
  std::vector<std::string> paths = {DefaultKubeconfigPath(), InKubeDirectory("config")};
  if (!Variable("KUBECONFIG").empty()) paths = {""};
  for (const std::string& path : paths) {
    const std::string server = CurrentServer(path);
    for (const RunningCluster& cluster : running) {
      if (cluster.url == server) return std::optional(cluster);
    }
  }
  std::string message = absl::StrCat("several clusters are running; choose one with ", flag, ":");
  for (const RunningCluster& cluster : running) {
    absl::StrAppend(&message, "\n  ", cluster.url, ": kubeconfig ", cluster.kubeconfig_path,
                    ", data directory ", cluster.data_dir);
  }
  return absl::FailedPreconditionError(message);
}

}  // namespace

std::string DefaultKubeconfigPath() { return InKubeDirectory("skiff"); }

RunningClusterRecord::~RunningClusterRecord() {
  if (!path_.empty()) unlink(path_.c_str());
}

absl::Status RunningClusterRecord::Publish(const RunningCluster& cluster) {
  const std::string directory = InKubeDirectory("skiff.d");
  std::error_code error;
  std::filesystem::create_directories(directory, error);
  ReadRecords(/*remove_stale=*/true);
  api::JsonValue record = api::JsonValue::Object();
  record.Member("url") = api::JsonValue::String(cluster.url);
  record.Member("dataDir") = api::JsonValue::String(cluster.data_dir);
  record.Member("kubeconfigPath") =
      api::JsonValue::String(std::filesystem::absolute(cluster.kubeconfig_path, error).string());
  record.Member("kubeconfig") = api::JsonValue::String(cluster.kubeconfig);
  const std::string text = record.ToString();
  // The record gets its suffix only when it is locked and complete. Its mode is 0600.
  std::string temporary = directory + "/XXXXXX";
  lock_.Reset(mkostemp(temporary.data(), O_CLOEXEC));
  if (!lock_.valid()) return ErrnoStatus(errno, directory);
  path_ = temporary;
  struct flock lock = WholeFileLock();
  const std::string published = temporary + kRecordSuffix;
  if (fcntl(lock_.get(), F_SETLK, &lock) != 0 || !WriteFully(lock_.get(), text) ||
      rename(temporary.c_str(), published.c_str()) != 0) {
    return ErrnoStatus(errno, temporary);
  }
  path_ = published;
  return absl::OkStatus();
}

std::optional<RunningCluster> RunningClusterIn(const std::string& data_dir) {
  for (const RunningCluster& cluster : ReadRecords(/*remove_stale=*/false)) {
    std::error_code error;
    if (std::filesystem::equivalent(cluster.data_dir, data_dir, error)) return cluster;
  }
  return std::nullopt;
}

absl::StatusOr<client::RestConfig> FindCluster(client::KubeconfigOptions options) {
  options.show_plugin_stderr = true;  // A plugin may print where to sign in.
  // With --server, the credentials of the running cluster would go to another server.
  if (!options.path.empty() || !Variable("KUBECONFIG").empty() || !options.server.empty()) {
    return client::LoadKubeconfig(options);
  }
  const bool selects_other =
      (!options.context.empty() && options.context != "skiff") || !options.cluster.empty();
  std::optional<RunningCluster> running;
  if (!selects_other) {
    SKIFF_ASSIGN_OR_RETURN(running, SelectRunningCluster("--kubeconfig"));
  }
  if (running) {
    // The file comes first, since the user may have given the context a namespace.
    options.path = running->kubeconfig_path;
    options.context = "skiff";
    if (std::error_code error; std::filesystem::is_regular_file(options.path, error)) {
      absl::StatusOr<client::RestConfig> config = client::LoadKubeconfig(options);
      if (config.ok() && config->server == running->url) return config;
    }
    return client::ParseKubeconfig(running->kubeconfig, options);
  }
  options.default_paths = {InKubeDirectory("config"), DefaultKubeconfigPath()};
  absl::StatusOr<client::RestConfig> config = client::LoadKubeconfig(options);
  if (config.ok() && options.context.empty() && !selects_other && config->context != "skiff" &&
      access(DefaultKubeconfigPath().c_str(), F_OK) == 0) {
    std::cerr << "Warning: no `skiff dev` is running; using the context \"" << config->context
              << "\" of " << options.default_paths.front() << "\n";
  }
  return config;
}

absl::StatusOr<std::string> FindRunningDataDir(const std::string& given) {
  if (!given.empty()) return given;
  SKIFF_ASSIGN_OR_RETURN(const std::optional<RunningCluster> running,
                         SelectRunningCluster("--data-dir"));
  if (running) return running->data_dir;
  return absl::FailedPreconditionError(
      "no cluster of this user is running: start one, or name its directory with --data-dir");
}

absl::StatusOr<std::string> FindDataDir(const std::string& given) {
  if (!given.empty()) return given;
  if (std::string named = Variable("SKIFF_DATA_DIR"); !named.empty()) return named;
  SKIFF_ASSIGN_OR_RETURN(const std::optional<RunningCluster> running,
                         SelectRunningCluster("--data-dir"));
  if (running) return running->data_dir;
  std::cerr << "Warning: no `skiff dev` is running; using the images of `skiff dev --data-dir "
            << UsualDataDir() << "`\n";
  return UsualDataDir();
}

}  // namespace skiff::cli
