// Lets the host program call fork(2) while a cluster is open (docs/decisions/fork.md).
//
// Before the fork, the event loops pause between two tasks. The child closes the descriptors that
// close_on_fork.h has marked, and never uses or destroys an object of its parent.
//
// Threads: any.
#pragma once

#include <new>

#include "absl/status/status.h"

struct uv_loop_s;

namespace skiff {

class UvExecutor;

// The number of forks between the process that opened the first cluster and this one.
int ForkGeneration();

// The result of a call on a handle that this process has inherited.
absl::Status InheritedHandleError();

// The base of every object that the host owns and that refers to Skiff's threads or descriptors.
// The first one installs the fork handlers.
class ProcessBound {
 public:
  ProcessBound();
  virtual ~ProcessBound() = default;

  // Whether an ancestor of this process created the object.
  bool inherited() const { return generation_ != ForkGeneration(); }

  // Deleting an inherited object does nothing. Its destructors would wait for threads that do not
  // exist, and remove the files and pods of the parent.
  static void operator delete(ProcessBound* object, std::destroying_delete_t);
  // For a constructor that throws. They are not inline, because GCC would take the pair for a
  // mismatch (-Wmismatched-new-delete).
  static void* operator new(std::size_t size);
  static void operator delete(void* memory);

 private:
  const int generation_ = ForkGeneration();
};

// Calls uv_loop_init, and marks the descriptor that the loop does not expose.
int InitLoopForFork(uv_loop_s* loop);
// Marks the descriptors of an initialized loop, and pauses it during forks until it is removed.
void AddLoopForFork(UvExecutor* loop);
void RemoveLoopForFork(UvExecutor* loop);

}  // namespace skiff
