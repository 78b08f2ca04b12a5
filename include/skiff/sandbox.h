// A sandbox is a pod for untrusted code that stays up between commands. See docs/sandboxes.md.
//
//   auto box = cluster->CreateSandbox({.image = "python:3.12"});
//   (*box)->WriteFile("/work/main.py", source);
//   auto done = (*box)->Exec({.command = {"python", "/work/main.py"}, .timeout =
//   absl::Minutes(1)});
//   (*box)->Terminate();
//
// Threads: any thread may call, several at once, but not a callback of the cluster. Calls block.
// The handles may outlive their cluster; every call of a Sandbox is kUnavailable then.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "skiff/files.h"
#include "skiff/types.h"

namespace skiff {

struct SandboxOptions {
  std::string image = {};
  std::string name = {};  // Empty: one is generated.
  std::string name_space = "default";
  std::map<std::string, std::string> env = {};
  std::string working_dir = {};  // Created if it is missing. Empty: the image's.
  std::string user = {};         // "UID" or "UID:GID". Empty: the image's.
  // Quantities, each both request and limit. Empty: no limit on CPU, and limits of 1Gi on memory
  // and on disk, of which only 64Mi each are requested.
  std::string cpu = {};
  std::string memory = {};
  std::string disk = {};
  int64_t pids = 512;    // Processes and threads. 0: the node's limit.
  bool network = false;  // False: loopback only, and no DNS.
  bool user_namespace = true;
  bool strict = true;  // It does not start where the host cannot enforce all of this.
  // From the start of the container, rounded up to seconds. The sandbox enforces it by itself.
  absl::Duration lifetime = absl::Hours(1);
  absl::Duration start_timeout = absl::Minutes(5);  // For a node and the image.
  std::map<std::string, std::string> labels = {};
  std::string pod_patch = {};  // A strategic merge patch for the pod, in JSON.
  // By path, the uploads that the sandbox begins with. It may change its own copy.
  std::map<std::string, Upload> files = {};
};

struct TerminalSize {
  uint16_t columns = 80;
  uint16_t rows = 24;
};

struct CommandOptions {
  std::vector<std::string> command = {};
  std::map<std::string, std::string> env = {};  // In addition to the sandbox's.
  std::string working_dir = {};                 // May be relative to the sandbox's.
  std::string user = {};  // "USER" or "USER:GROUP", by name or number. Empty: the sandbox's.
  // After this long the command and all its descendants get SIGKILL.
  absl::Duration timeout = absl::InfiniteDuration();
  std::optional<TerminalSize> terminal = std::nullopt;  // All output is then stdout.
  // The next two are for Start. Without `open_input` or a terminal, stdin is empty.
  bool open_input = false;
  // The command outlives its handle, is listed and can be attached to. It never waits for a reader:
  // the last MiB of its output is kept.
  bool background = false;
  size_t max_output_bytes = size_t{64} << 20;  // For Exec: what is kept of each stream.
};

struct CommandExit {
  int exit_code = 0;  // 128 + `signal` if a signal ended it.
  int signal = 0;
  bool timed_out = false;
  bool oom_killed = false;
};

struct CommandResult : CommandExit {
  std::string out;
  std::string err;
  bool truncated = false;  // Output beyond max_output_bytes was dropped.
};

struct CommandEvent {
  enum class Type { kStdout, kStderr, kLost, kExit };
  Type type = Type::kExit;
  std::string data;
  int64_t lost_bytes = 0;  // Output of a background command that was dropped at this point.
  CommandExit exit;
};

struct BackgroundCommand {
  int64_t id = 0;
  std::vector<std::string> command;  // Its first 4 KiB.
  std::optional<CommandExit> exit;   // None while it runs.
};

// A command that has started. Destroying the handle kills the command and its descendants, unless
// it runs in the background.
class SKIFF_EXPORT SandboxCommand {
 public:
  virtual ~SandboxCommand() = default;

  virtual int64_t id() const = 0;  // 0 unless it runs in the background.
  // Becomes readable when Next should be called again, after Next has returned kDeadlineExceeded.
  virtual int fd() const = 0;

  // Returns the next event; after the last, kExit again. kDeadlineExceeded: none came in time.
  virtual absl::StatusOr<CommandEvent> Next(absl::Duration timeout) = 0;
  // Queues input without waiting for the command. What exceeds 256 KiB is sent during later calls
  // of Next. kFailedPrecondition: the input is closed.
  virtual absl::Status Write(absl::string_view data) = 0;
  // Ends the input after what is queued. A terminal gets Ctrl-D.
  virtual void CloseInput() = 0;
  virtual void Resize(TerminalSize size) = 0;
  // SIGKILL goes to all descendants, and any other signal to the process group. kInvalidArgument.
  virtual absl::Status Signal(int number) = 0;
};

struct FileOptions {
  std::string user = {};                        // As in CommandOptions.
  std::optional<uint32_t> mode = std::nullopt;  // For WriteFile and MakeDirectory.
  // The most that a read or CopyOut accepts; more is kResourceExhausted. A copy counts 4 KiB more
  // for each file in a directory.
  int64_t max_bytes = int64_t{1} << 30;
};

struct FileInfo {
  std::string name;
  uint32_t mode = 0;  // As st_mode: the type and the permissions.
  int64_t size = 0;
  absl::Time modified;
  uint32_t uid = 0;
  uint32_t gid = 0;
  std::string link_target;
};

// A handle to one pod; destroying it leaves the sandbox running. Once that pod has ended, every
// call but Terminate is kAborted and says why. No call is ever retried.
//
// A relative path starts at the sandbox's working directory. The errors of files, and of programs
// that cannot start, are kNotFound (ENOENT), kPermissionDenied (EACCES, EPERM, EROFS),
// kResourceExhausted (ENOSPC, the PID limit) or else kInvalidArgument, such as for a directory.
class SKIFF_EXPORT Sandbox {
 public:
  virtual ~Sandbox() = default;

  virtual const std::string& name() const = 0;

  // Runs a command with that input, and waits for it. A timeout is a result, with the output so
  // far.
  virtual absl::StatusOr<CommandResult> Exec(const CommandOptions& options,
                                             absl::string_view input = "") = 0;
  virtual absl::StatusOr<std::unique_ptr<SandboxCommand>> Start(const CommandOptions& options) = 0;
  // The background commands by ID: those that run, and those of the last 64 that have ended.
  virtual absl::StatusOr<std::vector<BackgroundCommand>> Commands() = 0;
  // The events begin with the output that was kept. kNotFound.
  virtual absl::StatusOr<std::unique_ptr<SandboxCommand>> Attach(int64_t id) = 0;

  virtual absl::StatusOr<std::string> ReadFile(const std::string& path,
                                               const FileOptions& options = {}) = 0;
  // The same in pieces. An error from `take` ends the call.
  virtual absl::Status StreamFile(const std::string& path,
                                  const std::function<absl::Status(absl::string_view)>& take,
                                  const FileOptions& options = {}) = 0;
  // Replaces the content in place. Creates the file and its directories if they are missing.
  virtual absl::Status WriteFile(const std::string& path, absl::string_view data,
                                 const FileOptions& options = {}) = 0;
  // Follows symbolic links.
  virtual absl::StatusOr<FileInfo> Stat(const std::string& path,
                                        const FileOptions& options = {}) = 0;
  // Sorted by name. The entries describe symbolic links themselves.
  virtual absl::StatusOr<std::vector<FileInfo>> ListFiles(const std::string& path,
                                                          const FileOptions& options = {}) = 0;
  // With its parents; it may exist.
  virtual absl::Status MakeDirectory(const std::string& path, const FileOptions& options = {}) = 0;
  // A file, a link, or a directory with all that it holds.
  virtual absl::Status Remove(const std::string& path, const FileOptions& options = {}) = 0;
  // Copy a file or a directory tree to exactly the destination path, with permission bits. They
  // return the source paths that were skipped: devices, FIFOs and sockets, and for CopyOut links
  // that could lead out of the destination.
  virtual absl::StatusOr<std::vector<std::string>> CopyIn(const std::string& local_path,
                                                          const std::string& path,
                                                          const FileOptions& options = {}) = 0;
  virtual absl::StatusOr<std::vector<std::string>> CopyOut(const std::string& path,
                                                           const std::string& local_path,
                                                           const FileOptions& options = {}) = 0;

  // Connects to a TCP port on the sandbox's loopback interface, also without a network. Returns a
  // stream socket, which the caller closes. kUnavailable: nothing listens there.
  virtual absl::StatusOr<int> Connect(uint16_t port) = 0;

  // Saves the files, without volumes, as an image, and returns its reference. Commands keep
  // running. `name` empty: the reference is derived from the content.
  virtual absl::StatusOr<std::string> Snapshot(const std::string& name = "") = 0;

  // Kills every process and deletes the pod with its files; waits for that. OK if it is gone.
  virtual absl::Status Terminate() = 0;

  // As WriteFile, from a stream of any length.
  virtual absl::Status WriteStream(const std::string& /*path*/, const ReadCallback& /*read*/,
                                   const FileOptions& /*options*/ = {}) {
    return absl::UnimplementedError("this sandbox takes no streams");
  }
  // Opens a file of any size for reading; `max_bytes` does not apply.
  virtual absl::StatusOr<std::unique_ptr<FileReader>> OpenFile(
      const std::string& /*path*/, const FileOptions& /*options*/ = {}) {
    return absl::UnimplementedError("this sandbox has no streams");
  }
};

}  // namespace skiff
