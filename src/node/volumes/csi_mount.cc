#include "node/volumes/csi_mount.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/csi.h"
#include "api/json_value.h"
#include "api/local_path.h"
#include "base/list_directory.h"
#include "base/read_file.h"
#include "base/replace_file.h"
#include "node/volumes/mounts.h"

namespace skiff::node {
namespace {

constexpr char kCsiPluginDir[] = "/plugins/kubernetes.io/csi/";
constexpr std::pair<const char*, std::string CsiMount::*> kCsiRecordFields[] = {
    {"podUID", &CsiMount::pod_uid},
    {"name", &CsiMount::name},
    {"driver", &CsiMount::driver},
    {"volumeHandle", &CsiMount::handle},
    {"stagingName", &CsiMount::staging_name},
    {"claim", &CsiMount::claim}};

std::string CsiRecordsDir(const std::string& state_dir) { return state_dir + "/csi"; }

// A volume's name may be as long as a file name.
std::string CsiRecordPath(const std::string& state_dir, const CsiMount& mount) {
  return absl::StrCat(CsiRecordsDir(state_dir), "/", mount.pod_uid, "-", api::CsiDigest(mount.name),
                      ".json");
}

absl::StatusOr<CsiMount> ReadCsiRecord(const std::string& path) {
  SKIFF_ASSIGN_OR_RETURN(const std::string text, ReadFileContents(path));
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue json, api::JsonValue::Parse(text));
  CsiMount mount;
  for (const auto& [key, field] : kCsiRecordFields) mount.*field = json.TextOf(key);
  mount.block = json.TextOf("volumeMode") == "Block";
  if (mount.pod_uid.empty() || mount.name.empty() || mount.handle.empty()) {
    return absl::DataLossError("it names no pod or no volume");
  }
  return mount;
}

}  // namespace

bool CsiMount::is_built_in() const { return !is_inline() && driver == api::kLocalPathDriver; }

std::string CsiMount::TargetPath() const {
  return block ? absl::StrCat(kCsiPluginDir, "volumeDevices/publish/", name, "/", pod_uid)
               : absl::StrCat("/pods/", pod_uid, "/volumes/kubernetes.io~csi/", name, "/mount");
}

std::string CsiMount::StagingPath() const {
  if (!block) {
    return absl::StrCat(kCsiPluginDir, driver, "/", api::CsiDigest(handle), "/globalmount");
  }
  return absl::StrCat(
      kCsiPluginDir, "volumeDevices/staging/",
      staging_name.empty() ? api::CsiDigest(absl::StrCat(driver, "/", handle)) : staging_name);
}

std::string CsiMount::DeviceLinkPath() const {
  return absl::StrCat("/pods/", pod_uid, "/volumeDevices/kubernetes.io~csi/", name);
}

absl::Status WriteCsiRecord(const std::string& state_dir, const CsiMount& mount) {
  const std::string dir = CsiRecordsDir(state_dir);
  if (mkdir(dir.c_str(), 0700) == 0) SKIFF_RETURN_IF_ERROR(SyncDirectory(state_dir));
  api::JsonValue json = api::JsonValue::Object();
  for (const auto& [key, field] : kCsiRecordFields) {
    json.Member(key) = api::JsonValue::String(mount.*field);
  }
  json.Member("volumeMode") = api::JsonValue::String(mount.block ? "Block" : "Filesystem");
  return ReplacePrivateFile(CsiRecordPath(state_dir, mount), json.ToString());
}

absl::Status RemoveCsiRecord(const std::string& state_dir, const CsiMount& mount) {
  const std::string path = CsiRecordPath(state_dir, mount);
  return unlink(path.c_str()) == 0 || errno == ENOENT ? absl::OkStatus() : ErrnoStatus(errno, path);
}

std::vector<CsiMount> ReadCsiRecords(const std::string& state_dir, const Logger& logger) {
  std::vector<CsiMount> mounts;
  absl::Status error;
  for (const std::string& name : ListDirectory(CsiRecordsDir(state_dir), &error)) {
    const std::string path = absl::StrCat(CsiRecordsDir(state_dir), "/", name);
    if (absl::EndsWith(name, ".new")) {
      unlink(path.c_str());  // The write was interrupted.
    } else if (absl::StatusOr<CsiMount> mount = ReadCsiRecord(path); mount.ok()) {
      mounts.push_back(*std::move(mount));
    } else {
      logger.Error("cannot read the CSI record %s, so its volume may stay mounted: %s", path,
                   mount.status().message());
    }
  }
  if (!error.ok()) logger.Error("cannot list the records of CSI volumes: %s", error.message());
  return mounts;
}

absl::Status DetachCsiMounts(const std::string& kubelet_dir) {
  absl::Status result;
  for (const char* parent : {"/pods/", "/plugins/"}) {
    for (const std::string& name : ListDirectory(kubelet_dir + parent)) {
      const std::string path = absl::StrCat(kubelet_dir, parent, name);
      struct stat info {};  // A link may lead to the administrator's mounts.
      if (lstat(path.c_str(), &info) == 0 && S_ISDIR(info.st_mode)) {
        result.Update(UnmountBelow(path));
      }
    }
  }
  return result;
}

}  // namespace skiff::node
