// Lets the host program call exit(3) while a cluster is open. Skiff's threads pause before the
// shared libraries that they use, such as RocksDB and OpenSSL, destroy their global state.
//
// A later exit handler of the host may still need the cluster. The threads therefore resume when
// the exiting thread calls Skiff, or after ten seconds.
//
// Threads: any.
#pragma once

struct uv_async_s;

namespace skiff {

// Marks this thread as working while the object exists: exit waits briefly for the thread to reach
// PauseIfExiting or the destructor. The constructor pauses too.
class ActiveWork {
 public:
  ActiveWork();
  ~ActiveWork();
  ActiveWork(const ActiveWork&) = delete;
  ActiveWork& operator=(const ActiveWork&) = delete;
};

// Blocks a thread that has an ActiveWork while another thread is in exit.
void PauseIfExiting();

// Ends the pause if this thread began it. Call it before waiting for another thread.
void ResumeForExitingThread();

// Exit signals `wake`, whose callback must call PauseIfExiting. Remove it before closing it.
void AddLoopForExit(uv_async_s* wake);
void RemoveLoopForExit(uv_async_s* wake);

// Keeps OpenSSL from cleaning up at exit. If the host has used OpenSSL first, that cannot be
// prevented, and the threads pause before it. Call it when opening a cluster.
void PrepareOpensslForExit();

}  // namespace skiff
