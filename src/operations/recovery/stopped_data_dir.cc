#include "operations/recovery/stopped_data_dir.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/clock.h"
#include "base/status.h"
#include "base/sync_directory.h"
#include "datadir/data_dir_mount.h"
#include "datadir/data_dir_path.h"
#include "datadir/store_path.h"
#include "datadir/unfinished_restore.h"
#include "node/volumes/storage_volumes.h"
#include "runtime/file_tree.h"
#include "server/membership/datastore.h"
#include "server/membership/member_identity.h"
#include "server/membership/members.h"
#include "server/membership/network_settings.h"
#include "store/snapshot_file.h"
#include "worker/leftovers.h"

namespace skiff::operations {
namespace {

constexpr char kSetAsidePrefix[] = "replaced-";

// What Skiff creates in a data directory. Those that identify one come last, so that an interrupted
// deletion can be repeated.
constexpr std::array kDataDirEntries = {"backup-origin",
                                        "backup-hooks",
                                        "backup-mount",
                                        "blobs",
                                        "nodes",
                                        "images",
                                        "rootless-network",
                                        "pki",
                                        "network.json",
                                        "store.restoring",
                                        "store.reencrypting",
                                        "admin.sock",
                                        "api-address",
                                        "join-tokens",
                                        "temporary",
                                        "datastore",
                                        "worker",
                                        "member",
                                        "datastore.lock",
                                        "store",
                                        "backup.restoring",
                                        "pod-network"};

std::vector<std::string> NamesInDirectory(const std::string& directory) {
  std::vector<std::string> out;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    out.push_back(entry->path().filename());
  }
  absl::c_sort(out);
  return out;
}

bool PathExists(const std::string& path) {
  struct stat info {};
  return lstat(path.c_str(), &info) == 0;
}

std::vector<std::string> SetAsideNames(const std::string& dir) {
  std::vector<std::string> names = NamesInDirectory(dir);
  std::erase_if(names, [&](const std::string& name) {
    const std::string path = absl::StrCat(dir, "/", name);
    return !absl::StartsWith(name, kSetAsidePrefix) ||
           !(PathExists(path + "/store") || PathExists(path + "/member"));
  });
  return names;
}

// The nodes that have one of `entries` with something in it.
std::vector<std::string> NodesWith(const std::string& dir,
                                   const std::vector<std::string>& entries) {
  std::vector<std::string> nodes = NamesInDirectory(dir + "/nodes");
  std::erase_if(nodes, [&](const std::string& node) {
    return absl::c_all_of(entries, [&](const std::string& entry) {
      return NamesInDirectory(absl::StrCat(dir, "/nodes/", node, entry)).empty();
    });
  });
  return nodes;
}

std::vector<std::string> NodesWithVolumes(const std::string& dir) {
  return NodesWith(dir, {node::LocalPathDir("")});
}

bool IsDataDir(const std::string& dir) {
  return datadir::HoldsCluster(dir) || PathExists(dir + "/pod-network") ||
         !SetAsideNames(dir).empty() || datadir::UnfinishedRestore(dir).exists() ||
         absl::c_any_of(NamesInDirectory(dir + "/nodes"), [&](const std::string& node) {
           return absl::StrContains(node, "node-") &&
                  PathExists(dir + "/nodes/" + node + "/volumes");
         });
}

// Volumes and pods belong to a node by its name, which is made from the member's.
absl::Status CheckNodeNamesStay(const std::string& dir, const std::string& member) {
  const std::string prefix = member.empty() ? "node-" : member + "-node-";
  for (const std::string& node : NodesWith(dir, {node::LocalPathDir(""), "/linux", "/process"})) {
    if (absl::StartsWith(node, prefix)) return absl::OkStatus();
  }
  const std::vector<std::string> nodes = NodesWithVolumes(dir);
  if (nodes.empty()) return absl::OkStatus();
  const size_t suffix = nodes[0].rfind("-node-");
  return absl::FailedPreconditionError(
      absl::StrCat("data directory ", dir, " has volumes of node ", nodes[0],
                   ", which the restored cluster would not run: ",
                   suffix == std::string::npos ? "leave out --name"
                                               : "give --name " + nodes[0].substr(0, suffix)));
}

// Former members have another cluster ID, so they cannot take part. Kubeconfigs, workers and the
// tokens of running pods depend on the CA, and stay valid.
absl::StatusOr<server::MemberIdentity> SuccessorOf(const server::MemberIdentity& old,
                                                   const MemberOptions& member) {
  Rng rng = Rng::FromSystem();
  const std::string& address = member.advertise.empty() ? member.listen : member.advertise;
  SKIFF_ASSIGN_OR_RETURN(
      server::MemberIdentity out,
      server::NewMember(old, member.name, address, {}, SystemClock().Now(), &rng));
  out.cluster_id = rng.Next();
  out.fresh = true;
  return out;
}

}  // namespace

absl::StatusOr<StoppedDataDir> StoppedDataDir::Lock(const std::string& data_dir) {
  if (data_dir.empty()) return absl::InvalidArgumentError("the data directory's path is empty");
  std::error_code error;
  auto resolved = std::filesystem::weakly_canonical(std::filesystem::absolute(data_dir), error);
  if (error) return ErrnoStatus(error.value(), data_dir);
  if (!resolved.has_filename()) resolved = resolved.parent_path();
  StoppedDataDir out;
  out.path_ = datadir::StableDataDirPath(resolved);
  bool in_use = worker::RunsNodesOf(out.path_);
  // A temporary directory, a worker and a server on etcd use flock(2); RocksDB uses fcntl(2).
  for (const std::string entry : {"/.", "/worker", "/datastore.lock", "/store/LOCK"}) {
    const bool is_store = entry == "/store/LOCK";
    const std::string path = out.path_ + entry;
    UniqueFd fd(open(path.c_str(), (is_store ? O_RDWR : O_RDONLY) | O_CLOEXEC));
    if (!fd.valid() && errno == ENOENT) continue;
    if (!fd.valid()) return Annotate(ErrnoStatus(errno, path), "data directory");
    struct flock whole {};
    whole.l_type = F_WRLCK;
    in_use |=
        (is_store ? fcntl(fd.get(), F_SETLK, &whole) : flock(fd.get(), LOCK_EX | LOCK_NB)) < 0;
    out.locks_.push_back(std::move(fd));
  }
  if (!in_use) return out;
  return absl::FailedPreconditionError(absl::StrCat(
      "data directory ", data_dir, " is in use by a running cluster or worker: stop it first"));
}

absl::StatusOr<int> StoppedDataDir::RemovePods() const {
  datadir::UnfinishedRestore(path_).Unmount();
  return worker::RemoveLeftovers(path_);
}

absl::StatusOr<std::vector<std::string>> StoppedDataDir::DeleteData() const {
  SKIFF_RETURN_IF_ERROR(datadir::CheckDataDirMounted(path_));
  if (!NamesInDirectory(path_).empty() && !IsDataDir(path_)) {
    return absl::FailedPreconditionError(
        absl::StrCat(path_, " is not the data directory of a cluster, so no file was deleted"));
  }
  SKIFF_RETURN_IF_ERROR(CheckStoreIsInside(path_));
  std::vector<std::string> names = SetAsideNames(path_);
  names.insert(names.end(), kDataDirEntries.begin(), kDataDirEntries.end());
  for (const std::string& name : names) {
    SKIFF_RETURN_IF_ERROR(runtime::RemoveTree(absl::StrCat(path_, "/", name)));
  }
  datadir::ForgetDataDirMount(path_);
  rmdir(path_.c_str());
  return NamesInDirectory(path_);
}

absl::StatusOr<std::string> StoppedDataDir::SetAside(const std::vector<std::string>& names) const {
  const auto exists = [this](const std::string& name) { return PathExists(path_ + "/" + name); };
  if (absl::c_none_of(names, exists)) return "";
  std::string aside = absl::StrCat(
      path_, "/", kSetAsidePrefix,
      absl::FormatTime("%Y%m%d-%H%M%S", SystemClock().Now(), absl::UTCTimeZone()), "-XXXXXX");
  if (mkdtemp(aside.data()) == nullptr) return ErrnoStatus(errno, "create " + aside);
  for (const std::string& name : names) {
    const std::string from = absl::StrCat(path_, "/", name);
    if (exists(name) && rename(from.c_str(), absl::StrCat(aside, "/", name).c_str()) != 0) {
      const absl::Status failed = ErrnoStatus(errno, absl::StrCat("move ", from, " to ", aside));
      rmdir(aside.c_str());
      return failed;
    }
  }
  SKIFF_RETURN_IF_ERROR(SyncDirectory(aside));
  SKIFF_RETURN_IF_ERROR(SyncDirectory(path_));
  return aside;
}

absl::StatusOr<std::string> StoppedDataDir::ClearMember() const {
  SKIFF_RETURN_IF_ERROR(server::CheckNotOfDatastore(path_));
  SKIFF_RETURN_IF_ERROR(CheckStoreIsInside(path_));
  // The store goes first: a member whose identity is left does not start.
  SKIFF_ASSIGN_OR_RETURN(std::string aside, SetAside({"store", "store.restoring", "member"}));
  if (!aside.empty()) return aside;
  const std::vector<std::string> earlier = SetAsideNames(path_);
  if (!earlier.empty()) return absl::StrCat(path_, "/", earlier.back());
  return absl::NotFoundError(absl::StrCat("data directory ", path_, " holds no member"));
}

absl::StatusOr<StoppedDataDir::Replaced> StoppedDataDir::Restore(const std::string& snapshot,
                                                                 MemberOptions member) const {
  SKIFF_RETURN_IF_ERROR(server::CheckNotOfDatastore(path_));
  if (PathExists(path_ + "/worker")) {
    return absl::FailedPreconditionError(
        absl::StrCat("data directory ", path_, " belongs to a worker, which has no store"));
  }
  SKIFF_RETURN_IF_ERROR(datadir::CheckDataDirMounted(path_));
  SKIFF_RETURN_IF_ERROR(CheckStoreIsInside(path_));
  SKIFF_RETURN_IF_ERROR(
      server::NetworkOfSnapshot(snapshot).status());  // It verifies the whole file.
  const absl::StatusOr<server::MemberIdentity> old = server::LoadIdentity(path_ + "/member");
  if (member.name.empty() && old.ok()) member.name = old->name;
  if (member.listen.empty()) member.listen = old.ok() ? old->address : "127.0.0.1:2380";
  SKIFF_RETURN_IF_ERROR(CheckNodeNamesStay(path_, member.name));
  if (!member.name.empty()) {
    SKIFF_RETURN_IF_ERROR(server::CheckMemberName(member.name));
    SKIFF_RETURN_IF_ERROR(server::CheckMemberAddress("--peer-listen", member.listen));
    SKIFF_RETURN_IF_ERROR(server::CheckReachable(
        "the member's address", member.advertise.empty() ? member.listen : member.advertise));
  }
  // No cluster starts from here on, until a restore has completed.
  const std::string marker = store::RestoreInProgress(datadir::StoreOf(path_));
  std::error_code error;
  std::filesystem::create_directories(marker, error);
  if (error) return ErrnoStatus(error.value(), "create " + marker);
  Replaced out;
  std::vector<std::string> replaced = {"store", "network.json"};
  if (!old.ok()) replaced.emplace_back("member");
  SKIFF_ASSIGN_OR_RETURN(out.old_files, SetAside(replaced));
  if (old.ok()) {
    // The identity is replaced in one step, so that a repeated restore still finds the CA.
    if (!out.old_files.empty())
      SKIFF_RETURN_IF_ERROR(server::SaveIdentity(*old, out.old_files + "/member"));
    SKIFF_ASSIGN_OR_RETURN(const server::MemberIdentity successor, SuccessorOf(*old, member));
    SKIFF_RETURN_IF_ERROR(server::SaveIdentity(successor, path_ + "/member"));
  }
  SKIFF_ASSIGN_OR_RETURN(
      out.snapshot,
      Cluster::RestoreSnapshot(snapshot, path_,
                               member.name.empty() ? std::nullopt : std::optional(member)));
  return out;
}

// A mount point cannot be renamed, and renaming a link would leave the store on its disk.
absl::Status CheckStoreIsInside(const std::string& dir) {
  const std::string store = datadir::StoreOf(dir);
  std::error_code error;
  const bool is_link = std::filesystem::is_symlink(store, error);
  if (!is_link && !runtime::IsMountRoot(store)) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      store, is_link ? " is a symbolic link: remove the link" : " is a mount point: unmount it",
      " and repeat the command; the old store stays on its own disk"));
}

absl::Status CheckStoreNotLost(const std::string& dir, const std::optional<MemberOptions>& member) {
  // IdentifyMember decides for a member that has an identity or a token.
  if (datadir::HasStore(dir) ||
      (member && (!member->token.empty() || PathExists(dir + "/member")))) {
    return absl::OkStatus();
  }
  if (NodesWithVolumes(dir).empty() && SetAsideNames(dir).empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "data directory ", dir, " was in use, but ", datadir::StoreOf(dir),
      " is gone, and a new cluster would not know its volumes: mount the store's disk, give "
      "--join, or run `skiff snapshot restore --replace`; `skiff reset --delete-data` erases it"));
}

}  // namespace skiff::operations
