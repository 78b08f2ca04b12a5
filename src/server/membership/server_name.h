// The name of a server for which the user has chosen none.
//
// Threads: any; blocks on the disk.
#pragma once

#include <string>

namespace skiff::server {

// Returns the name under which `data_dir` was used before, so that a renamed host keeps its member,
// its Nodes and their pods. For a new directory, returns the host's name.
std::string DefaultServerName(const std::string& data_dir);

}  // namespace skiff::server
