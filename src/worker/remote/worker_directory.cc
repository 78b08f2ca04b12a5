#include "worker/remote/worker_directory.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "api/json_value.h"
#include "base/public_key.h"
#include "base/read_file.h"
#include "base/secret_file.h"
#include "base/status.h"
#include "datadir/home.h"
#include "datadir/store_path.h"

namespace skiff::worker {
namespace {

constexpr char kWorkerKeyFile[] = "/worker/node.key";
constexpr char kWorkerIdentityFile[] = "/worker/identity.json";

absl::StatusOr<WorkerIdentity> ParseWorkerIdentity(const std::string& text) {
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue json, api::JsonValue::Parse(text));
  const api::JsonValue* enrollment = json.Find("enrollment");
  const api::JsonValue* servers = json.Find("servers");
  if (enrollment == nullptr || servers == nullptr || servers->items().empty()) {
    return absl::InvalidArgumentError("members are missing");
  }
  WorkerIdentity out;
  out.name = json.TextOf("name");
  out.node_ip = json.TextOf("nodeIp");
  out.ca_pem = json.TextOf("ca");
  for (const api::JsonValue& server : servers->items()) out.servers.push_back(server.text());
  SKIFF_ASSIGN_OR_RETURN(out.enrollment, client::ParseEnrollment(enrollment->ToString()));
  return out;
}

absl::Status DamagedWorkerFile(const std::string& path, const absl::Status& why) {
  return absl::DataLossError(absl::StrCat(
      path, " is damaged or missing (", why.message(), "): restore it, or delete the Node, remove ",
      std::filesystem::path(path).parent_path().string(), " and join again"));
}

}  // namespace

absl::StatusOr<std::unique_ptr<WorkerDirectory>> WorkerDirectory::Open(
    const std::string& data_dir) {
  if (datadir::HasStore(data_dir)) {
    return absl::FailedPreconditionError(
        absl::StrCat("data directory ", data_dir,
                     " belongs to a server: give the worker a directory of its own"));
  }
  std::unique_ptr<WorkerDirectory> out(new WorkerDirectory());
  std::error_code error;
  for (auto dir = std::filesystem::absolute(data_dir, error).lexically_normal();
       dir.has_relative_path() && !std::filesystem::exists(dir, error); dir = dir.parent_path()) {
    out->created_dirs_.push_back(dir);
  }
  SKIFF_ASSIGN_OR_RETURN(const std::unique_ptr<datadir::Home> home, datadir::Home::Open(data_dir));
  out->data_dir_ = home->path();
  for (const auto& entry : std::filesystem::directory_iterator(out->data_dir_, error)) {
    out->found_.push_back(entry.path());
  }
  const std::string own = out->data_dir_ + "/worker";
  if (mkdir(own.c_str(), 0700) != 0 && errno != EEXIST) return ErrnoStatus(errno, own);
  out->lock_ = UniqueFd(open(own.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!out->lock_.valid()) return ErrnoStatus(errno, own);
  if (flock(out->lock_.get(), LOCK_EX | LOCK_NB) != 0) {
    return absl::FailedPreconditionError(absl::StrCat(
        "data directory ", data_dir, " is in use by another worker: stop it, or choose another"));
  }
  SKIFF_RETURN_IF_ERROR(out->ReadFiles());
  return out;
}

absl::Status WorkerDirectory::ReadFiles() {
  const auto text = ReadFileContents(data_dir_ + kWorkerIdentityFile);
  if (!absl::IsNotFound(text.status())) {
    SKIFF_RETURN_IF_ERROR(text.status());
    auto identity = ParseWorkerIdentity(*text);
    if (!identity.ok())
      return DamagedWorkerFile(data_dir_ + kWorkerIdentityFile, identity.status());
    identity_ = *std::move(identity);
  }
  const auto key = ReadFileContents(data_dir_ + kWorkerKeyFile);
  if (absl::IsNotFound(key.status()) && !identity_) {
    SKIFF_ASSIGN_OR_RETURN(key_pem_, GeneratePrivateKey());
    return WriteSecretFile(data_dir_ + kWorkerKeyFile, key_pem_);
  }
  const absl::Status usable = key.ok() ? PublicKeyOf(*key).status() : key.status();
  if (!usable.ok()) return DamagedWorkerFile(data_dir_ + kWorkerKeyFile, usable);
  key_pem_ = *key;
  return absl::OkStatus();
}

absl::Status WorkerDirectory::Save(const WorkerIdentity& identity) {
  api::JsonValue json = api::JsonValue::Object();
  json.Member("name") = api::JsonValue::String(identity.name);
  json.Member("nodeIp") = api::JsonValue::String(identity.node_ip);
  json.Member("ca") = api::JsonValue::String(identity.ca_pem);
  SKIFF_ASSIGN_OR_RETURN(json.Member("enrollment"),
                         api::JsonValue::Parse(client::ToJson(identity.enrollment)));
  api::JsonValue& servers = json.Member("servers") = api::JsonValue::Array();
  for (const std::string& server : identity.servers) {
    servers.items().push_back(api::JsonValue::String(server));
  }
  return WriteSecretFile(data_dir_ + kWorkerIdentityFile, json.ToString());
}

void WorkerDirectory::RemoveCreated() {
  std::error_code error;
  // Only what a worker makes: other programs may share the directory.
  for (const char* name : {"worker", "nodes", "images", "pod-network"}) {
    const std::filesystem::path path = std::filesystem::path(data_dir_) / name;
    if (!absl::c_linear_search(found_, path.string())) std::filesystem::remove_all(path, error);
  }
  for (const std::string& dir : created_dirs_) rmdir(dir.c_str());
}

}  // namespace skiff::worker
