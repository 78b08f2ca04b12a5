// Chooses one spelling for a data directory. The names of cgroups, network namespaces, links and
// nftables tables are hashes of its path, so a restart adopts them only under the same spelling.
//
// Threads: any; blocks on the disk.
#pragma once

#include <string>

namespace skiff::datadir {

// `path` is an existing directory. If its pods or its network were created under a spelling that
// still leads to it, as through a bind mount, returns that spelling. Otherwise returns the
// canonical path.
std::string StableDataDirPath(const std::string& path);

}  // namespace skiff::datadir
