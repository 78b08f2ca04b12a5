#include "node/volumes/nfs_mount.h"

#include <netdb.h>
#include <sys/mount.h>

#include <cerrno>
#include <map>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/status.h"
#include "base/user_namespace.h"
#include "node/volumes/timed_syscall.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kNfsMountTimeout = absl::Seconds(20);

absl::StatusOr<std::string> ResolveNfsServer(const std::string& server) {
  const std::string name(absl::StripSuffix(absl::StripPrefix(server, "["), "]"));
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  int error = getaddrinfo(name.c_str(), nullptr, &hints, &found);
  char text[NI_MAXHOST] = "";
  if (error == 0) {
    error = getnameinfo(found->ai_addr, found->ai_addrlen, text, sizeof text, nullptr, 0,
                        NI_NUMERICHOST);
    freeaddrinfo(found);
  }
  if (error == 0) return std::string(text);
  return absl::NotFoundError(absl::StrCat("NFS server \"", server,
                                          "\" is neither a Service nor a name that the node "
                                          "resolves: ",
                                          gai_strerror(error)));
}

}  // namespace

std::vector<NfsMountCall> NfsMountCalls(const NfsExport& nfs, const std::string& address) {
  // mount(8) turns these options into flags; the kernel's NFS client does not accept them all.
  static const auto* const kFlags = new std::map<std::string, unsigned long>{
      {"ro", MS_RDONLY},         {"rw", 0},
      {"nosuid", MS_NOSUID},     {"nodev", MS_NODEV},
      {"noexec", MS_NOEXEC},     {"noatime", MS_NOATIME},
      {"relatime", MS_RELATIME}, {"nodiratime", MS_NODIRATIME},
      {"sync", MS_SYNCHRONOUS},  {"async", 0},
      {"defaults", 0},           {"_netdev", 0}};
  NfsMountCall call;
  call.source = absl::StrContains(address, ":") ? absl::StrCat("[", address, "]:", nfs.path)
                                                : absl::StrCat(address, ":", nfs.path);
  call.flags = nfs.read_only ? MS_RDONLY : 0;
  call.data = "addr=" + address;
  bool has_version = false;
  for (const std::string& list : nfs.options) {
    for (const absl::string_view option : absl::StrSplit(list, ',', absl::SkipEmpty())) {
      if (const auto flag = kFlags->find(std::string(option)); flag != kFlags->end()) {
        call.flags |= flag->second;
        continue;
      }
      has_version |= absl::StartsWith(option, "vers=") || absl::StartsWith(option, "nfsvers=");
      absl::StrAppend(&call.data, ",", option);
    }
  }
  if (has_version) return {call};
  std::vector<NfsMountCall> out;
  for (const char* version : {"4.2", "4.1", "4.0", "3"}) {
    out.push_back({call.source, call.flags, absl::StrCat(call.data, ",vers=", version)});
  }
  return out;
}

absl::Status MountNfs(const NfsExport& nfs, const std::string& target) {
  if (Rootless()) {
    return absl::PermissionDeniedError(
        "mounting NFS needs root: mount the export on the host and use a hostPath volume");
  }
  SKIFF_ASSIGN_OR_RETURN(const std::string address, ResolveNfsServer(nfs.server));
  absl::Status result;
  for (const NfsMountCall& call : NfsMountCalls(nfs, address)) {
    const absl::StatusOr<int> error = RunInHelperProcess(
        [&] {
          const int mounted =
              mount(call.source.c_str(), target.c_str(), "nfs", call.flags, call.data.c_str());
          return mounted == 0 ? 0 : errno;
        },
        kNfsMountTimeout);
    const std::string what = absl::StrCat("mount NFS export ", call.source, " (", call.data, ")");
    if (!error.ok()) return Annotate(error.status(), what);
    if (*error == 0) return absl::OkStatus();
    if (*error == ENODEV) {
      return absl::FailedPreconditionError(absl::StrCat(
          what,
          ": this node's kernel has no NFS client; load it with `modprobe nfs`, or use a "
          "kernel built with CONFIG_NFS_FS"));
    }
    result = ErrnoStatus(*error, what);
    // A server that lacks a version, or exports the path only with version 3, gives one of these.
    if (*error != EPROTONOSUPPORT && *error != EINVAL && *error != ENOENT && *error != EPERM) break;
  }
  return result;
}

}  // namespace skiff::node
