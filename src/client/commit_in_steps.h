// Commits writes that are too large for one transaction, as they can be on etcd, in several.
//
// Threads: the executor that is given.
#pragma once

#include <functional>
#include <vector>

#include "client/client.h"

namespace skiff::client {

// Whether the store has refused a transaction for its size (413).
bool IsTooLarge(const absl::Status& status);

Write CopyOfWrite(const Write& write);

struct StepsOptions {
  int last_write = -1;  // The index of a write that goes after all others; -1: none.
  // Asked before each step. If it returns false, no more is written and `done` is not called.
  std::function<bool()> wanted;
};

// `written` has an object for each write, which is null if the write was not done.
using StepsDone = absl::AnyInvocable<void(absl::Status status, WriteResult written) &&>;

// Commits `writes` in order, and stops at the first error. All writes of one object stay in one
// transaction, at the place of the last. A step that is too large is halved.
void CommitInSteps(Client* client, Executor* executor, std::vector<Write> writes,
                   StepsOptions options, StepsDone done);

}  // namespace skiff::client
