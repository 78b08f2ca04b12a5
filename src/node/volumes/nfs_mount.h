// Mounts NFS exports with mount(2), so that the host needs the kernel's NFS client but no
// mount.nfs.
//
// Threads: any but an event loop; MountNfs blocks.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"

namespace skiff::node {

struct NfsExport {
  std::string server;  // A host name or an IP address.
  std::string path;
  bool read_only = false;
  std::vector<std::string> options;  // A PersistentVolume's mountOptions.
};

// The arguments of mount(2) for the file system type "nfs". See nfs(5).
struct NfsMountCall {
  std::string source;
  unsigned long flags = 0;
  std::string data;
};

// Returns the calls to try in order: one for each protocol version, unless the options name one.
// `address` is the server's IP address.
std::vector<NfsMountCall> NfsMountCalls(const NfsExport& nfs, const std::string& address);

// Mounts the export on the existing directory `target`.
absl::Status MountNfs(const NfsExport& nfs, const std::string& target);

}  // namespace skiff::node
