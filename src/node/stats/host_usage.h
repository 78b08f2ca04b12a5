// What the whole machine uses and has left, from /proc and statvfs(2).
//
// Threads: any. The function blocks briefly.
#pragma once

#include <string>

#include "client/node_stats.h"

namespace skiff::node {

// Sets `usage` (without its CPU rate) and the supplies that can be read. The disk is the file
// system of `state_dir`.
void ReadHostUsage(const std::string& state_dir, client::NodeStats* stats);

}  // namespace skiff::node
