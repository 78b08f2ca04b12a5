// Describes the processes and the resource counters of a running container, from /proc and its
// cgroups, in the formats of base/container_call.h.
//
// Threads: any; blocks.
#pragma once

#include <string>

#include "base/unique_fd.h"
#include "runtime/linux/cgroup.h"
#include "runtime/runtime.h"

namespace skiff::runtime {

// `first` is the open directory in /proc of the container's first process. The fields are pid,
// ppid, uid, user, state, terminal (a device number), threads, cpu_ms, age_ms, virtual_kib,
// resident_kib, machine_kib, name and args.
std::string ListContainerProcesses(const Cgroups& cgroups, const std::string& group,
                                   const UniqueFd& first);

// The names are cpu.total_ns, memory.usage, memory.limit, memory.peak, pids.current, pids.limit,
// machine.cpu_ns, machine.cpus, machine.memory, "net.INTERFACE.COLUMN" with the columns of
// /proc/net/dev from 0, and "cpu.stat.KEY" and "memory.stat.KEY" from those files. A counter that
// the host lacks is left out. `usage` and `tasks` are the runtime's own measurements.
std::string ReadContainerCounters(const Cgroups& cgroups, const std::string& group,
                                  const UniqueFd& first, const Usage& usage, int64_t tasks);

}  // namespace skiff::runtime
