// Runs code inside a user namespace (user_namespaces(7)) for a process that has threads.
//
// Such a process cannot enter a user namespace itself. The work therefore runs in a child process
// that shares the caller's memory and descriptors, while the calling thread is suspended as in
// vfork(2). It may allocate, lock and open descriptors as the caller would.
//
// Threads: any; calls block until the work is done.
#pragma once

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"

namespace skiff {

// Whether Skiff runs as an ordinary user. Also true inside RunInNamespace.
bool Rootless();

// Whether the caller is work that RunInNamespace runs.
bool InUserNamespace();

// Runs `work` with all capabilities in the user namespace `user`, which this user has created.
// `network` and `mount` are further namespaces to enter, or -1. Calls cannot be nested.
absl::Status RunInNamespace(int user, int network, int mount,
                            absl::FunctionRef<absl::Status()> work);

// Runs `work` in a network namespace, and in the user namespace that owns it. If the caller is in
// that network namespace already, it just calls `work`.
absl::Status RunInOwnedNetwork(int network, absl::FunctionRef<absl::Status()> work);

}  // namespace skiff
