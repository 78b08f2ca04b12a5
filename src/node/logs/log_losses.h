// The lines that tell a reader of stderr what a container's log lacks.
//
// Threads: any; may block on the disk.
#pragma once

#include <cstdint>
#include <string>

#include "runtime/runtime.h"

namespace skiff::node {

// Empty if nothing was dropped.
std::string DescribeRotationLoss(int64_t dropped_bytes);

// Returns a line for each loss in the log of an exited container, other than by rotation.
std::string DescribeLogLosses(const runtime::ContainerState& state, const std::string& path);

}  // namespace skiff::node
