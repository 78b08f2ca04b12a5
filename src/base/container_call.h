// A call about one container that Kubernetes' kubelet API does not have: a command with its own
// user and environment, archives of the container's files, its processes and its counters. The
// Docker Engine API makes these calls. No route of the API server leads to them, because they act
// with the node's rights and not with those of the pod.
//
// Every call is a ProcessStream. For the kinds from kStatPath on, the result is the stream's stdout
// and the exit code is an absl::StatusCode, whose message is the stream's stderr. kAborted
// means that nothing was done, because the node does not know the pod yet or the container has
// ended.
//
// Threads: a plain value.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/process_stream.h"

namespace skiff {

struct ContainerCall {
  // The numbers are sent between machines.
  enum class Kind {
    // Runs `process`, with `env`, `user`, `privileged` and the working directory `path`.
    // The stream ends with the process, even if its children still hold its output.
    kExec = 0,
    // Attaches to the output of the running container, or else to that of its next start, from the
    // first byte. It has no stdin.
    kAttachOutput = 1,
    // Returns "ST_MODE SIZE MTIME_NANOSECONDS " for `path`, and the resolved target of a link.
    kStatPath = 2,
    // Returns a tar of `path`, whose entries start with the last element of `path`.
    kReadArchive = 3,
    // Unpacks the tar on stdin, which may be compressed, in the directory `path`. If `user` is set,
    // the files belong to that user. Sends a newline when it is ready for the tar.
    kWriteArchive = 4,
    // Returns a tar of the root file system, without what is mounted on it.
    kExportRoot = 5,
    // Returns the differences from the image, each as 'C', 'A' or 'D', a path and a NUL.
    kListChanges = 6,
    // Returns a line for each process, with NAME=VALUE fields that tabs separate.
    kListProcesses = 7,
    // Returns lines of "NAME VALUE".
    kReadCounters = 8,
    // Gives the container's terminal the size `columns` and `rows`.
    kResizeTerminal = 9,
  };
  static constexpr Kind kLastKind = Kind::kResizeTerminal;

  Kind kind = Kind::kExec;
  ProcessRequest process = {};
  std::vector<std::string> env = {};  // "NAME=VALUE"
  std::string user = "";              // USER[:GROUP], by name or number.
  std::string path = "";
  bool privileged = false;
  bool keeps_file_types = false;  // Of kWriteArchive: no directory replaces a file, or the reverse.
  uint16_t columns = 0;  // Also the first size of the terminal of a command, or of the next start.
  uint16_t rows = 0;
  std::vector<std::string> groups = {};  // Of kExec: further groups of `user`, by name or number.
};

}  // namespace skiff
