// Tells a process that is computing, or waiting for a CPU, from one that waits for input or a
// timer.
//
// Threads: any. It reads /proc.
#pragma once

namespace skiff::harness {

// Returns whether a thread of the process or of a descendant is runnable or waits for the disk.
// Returns false if the process cannot be seen.
bool IsProcessTreeRunning(int pid);

// Returns whether the process has exited, even if its parent has not collected it yet.
bool HasProcessEnded(int pid);

}  // namespace skiff::harness
