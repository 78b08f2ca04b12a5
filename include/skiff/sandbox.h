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
#include "skiff/egress.h"
#include "skiff/files.h"
#include "skiff/types.h"

namespace skiff {

enum class IdleAction { kPause, kStop };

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
  // These five are as in RunOptions, except that a path of the node must exist.
  std::map<std::string, std::string> volumes = {};
  std::vector<std::string> secrets = {};
  std::vector<std::string> pull_secrets = {};
  int gpus = 0;
  std::string gpu_resource = "nvidia.com/gpu";
  std::optional<Egress> egress = std::nullopt;  // If set, it replaces `network`.
  // After this long without a call, rounded up to seconds, the sandbox is paused or stopped. The
  // next call resumes it.
  absl::Duration idle_timeout = absl::InfiniteDuration();
  IdleAction idle_action = IdleAction::kPause;
};

// One entry of Cluster::ListSandboxes.
struct SandboxInfo {
  enum class State { kStarting, kRunning, kStopped, kEnded, kPaused };
  std::string name;
  std::string name_space;
  State state = State::kStarting;
  std::string detail;  // What a starting sandbox waits for, or why one has ended.
  std::string image;
  std::map<std::string, std::string> labels;
  absl::Time created;
};

// The first two are absent where the host gives the sandbox no cgroup that counts them.
struct SandboxUsage {
  std::optional<absl::Duration> cpu;    // Since the sandbox started or was resumed.
  std::optional<int64_t> memory_bytes;  // The working set.
  int64_t disk_bytes = 0;               // What counts against SandboxOptions::disk.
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

struct SessionOptions {
  enum class Language { kPython, kShell };
  Language language = Language::kPython;
  // Identifies the session among those of its language: up to 40 of a-z, A-Z, 0-9, "-", "_", ".".
  std::string name = "default";
  // The rest applies when an interpreter is started. The last three are as in CommandOptions.
  std::string program = {};  // Empty: "python3" or "sh".
  std::map<std::string, std::string> env = {};
  std::string working_dir = {};
  std::string user = {};
};

struct CellOptions {
  // After this long the code gets SIGINT, once a second. If it has not ended after five of those,
  // the interpreter is killed. The time includes the wait for the cells of other callers.
  absl::Duration timeout = absl::InfiniteDuration();
  // What the result keeps of each stream, and of the value, the error and the figures together.
  size_t max_output_bytes = size_t{64} << 20;
};

struct CellError {
  std::string name;  // Of the exception's class, or "SessionLost".
  std::string message;
  std::string traceback;
};

struct CellResult {
  std::string out;
  std::string err;
  bool truncated = false;            // Something beyond max_output_bytes was dropped.
  std::optional<std::string> value;  // The repr of the last expression, unless that is None.
  std::optional<CellError> error;
  std::vector<std::string> figures;  // From matplotlib, as PNG files.
  int exit_code = 0;                 // Of a shell's last command. For Python, 1 after an error.
  bool timed_out = false;
  // The interpreter has ended, and `error` says why. The next cell starts a new one.
  bool state_lost = false;
};

struct CellEvent {
  enum class Type { kStdout, kStderr, kEnd };
  Type type = Type::kEnd;
  std::string data;
};

// One piece of code that a session runs. One thread at a time may use it. Destroying it before the
// end interrupts the code.
class SKIFF_EXPORT SandboxCell {
 public:
  virtual ~SandboxCell() = default;

  // Returns the next event; after the last, kEnd again. kDeadlineExceeded: none came in time. Any
  // other error is final; see SandboxSession::Run.
  virtual absl::StatusOr<CellEvent> Next(absl::Duration timeout) = 0;
  // After kDeadlineExceeded, call Next again when fd() is readable or due_in() has passed. Each
  // call of Next may change both.
  virtual int fd() const = 0;
  virtual absl::Duration due_in() const = 0;
  virtual const CellResult& result() const = 0;  // Complete after kEnd.
};

// An interpreter in a sandbox that keeps its state between cells. It outlives its handles and this
// process. The cells of all handles run one at a time.
class SKIFF_EXPORT SandboxSession {
 public:
  virtual ~SandboxSession() = default;

  // Whether opening this handle started the interpreter.
  virtual bool is_new() const = 0;

  // Runs code and waits for it. A failure of the code and a timeout are results. `on_output` gets
  // both streams as they are written. kAborted with the reason "SessionLost": the interpreter ended
  // after the last cell; the code has not run, and the next call starts a new interpreter.
  // kResourceExhausted: the cell of another caller ran for the whole timeout.
  virtual absl::StatusOr<CellResult> Run(
      absl::string_view code, const CellOptions& options = {},
      const std::function<void(const CellEvent&)>& on_output = nullptr) = 0;
  // The same without waiting for the code, which is sent during the calls of SandboxCell::Next.
  virtual absl::StatusOr<std::unique_ptr<SandboxCell>> Start(absl::string_view code,
                                                             const CellOptions& options = {}) = 0;
  // Sends SIGINT to the cell that is running, whichever handle started it.
  virtual absl::Status Interrupt() = 0;
  // Kills the interpreter and its descendants, and waits. A later cell starts a new one.
  virtual absl::Status Close() = 0;
};

// Listens on 127.0.0.1 and relays each connection to a port of a sandbox, until it is destroyed.
// Every process of this machine can connect. It has a thread for each connection, up to 256.
class SKIFF_EXPORT PortForward {
 public:
  virtual ~PortForward() = default;

  virtual uint16_t port() const = 0;  // The local one.
  std::string url() const { return "http://127.0.0.1:" + std::to_string(port()); }
  // Why the latest connection was reset instead of relayed; OK if it was relayed.
  virtual absl::Status last_error() const = 0;
};

// A handle to one sandbox; destroying it leaves the sandbox running. Once the sandbox has ended,
// every call but Terminate is kAborted and says why. So it is while the sandbox is stopped, except
// for Stop and Resume. No call is ever retried.
//
// A relative path starts at the sandbox's working directory, and "~" is the user's home. The errors
// of files, and of programs that cannot start, are kNotFound (ENOENT), kPermissionDenied (EACCES,
// EPERM, EROFS), kResourceExhausted (ENOSPC, the PID limit) or else kInvalidArgument, such as for a
// directory.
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
  // Copy a file or a directory tree to exactly the destination path, with permission bits and the
  // times of files. CopyIn puts a file into a destination that is a directory or ends with "/".
  // They return the source paths that were skipped: devices, FIFOs and sockets, and for CopyOut
  // links that could lead out of the destination.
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

  // Opens the session of that language and name, and starts its interpreter unless that runs.
  virtual absl::StatusOr<std::unique_ptr<SandboxSession>> OpenSession(
      const SessionOptions& /*options*/ = {}) {
    return absl::UnimplementedError("this sandbox has no sessions");
  }

  // The sandbox ends this long from now; an infinite time removes the limit. kFailedPrecondition:
  // the pod's activeDeadlineSeconds would end it earlier.
  virtual absl::Status SetLifetime(absl::Duration /*lifetime*/) {
    return absl::UnimplementedError("this sandbox has a fixed lifetime");
  }
  // Kills every process, stores the files in the cluster and gives up the node. The sandbox keeps
  // its name and labels until Terminate. OK if it is stopped already. If the files cannot be
  // stored, it goes on running with them.
  virtual absl::Status Stop() { return absl::UnimplementedError("this sandbox cannot be stopped"); }
  // Thaws a paused sandbox, or starts a stopped one with its files and a new lifetime, and waits
  // until it runs. OK if it runs already. kDeadlineExceeded: it is still starting. If it cannot
  // start, it stays stopped.
  virtual absl::Status Resume(absl::Duration /*timeout*/ = absl::Minutes(5)) {
    return absl::UnimplementedError("this sandbox cannot be stopped");
  }
  virtual absl::StatusOr<SandboxUsage> Usage() {
    return absl::UnimplementedError("this sandbox does not measure its usage");
  }

  // Waits until Connect succeeds, and closes that connection. kDeadlineExceeded.
  virtual absl::Status WaitForPort(uint16_t /*port*/, absl::Duration /*timeout*/) {
    return absl::UnimplementedError("this sandbox cannot wait for a port");
  }
  // `local_port` 0: any free one. Nothing needs to listen in the sandbox yet.
  virtual absl::StatusOr<std::unique_ptr<PortForward>> Forward(uint16_t /*port*/,
                                                               uint16_t /*local_port*/ = 0) {
    return absl::UnimplementedError("this sandbox forwards no ports");
  }

  // Replaces the network rules (skiff/egress.h), and waits until the node enforces them.
  // Connections that they do not allow end. kFailedPrecondition: the sandbox was created without
  // rules.
  virtual absl::Status SetNetwork(const Egress& /*egress*/) {
    return absl::UnimplementedError("this sandbox has no network rules");
  }
  // Returns what the rules have refused.
  virtual absl::StatusOr<Refusals> ListRefusals() {
    return absl::UnimplementedError("this sandbox has no network rules");
  }

  // Freezes every process, and waits for that. The memory is kept, and the lifetime goes on. Until
  // Resume, the calls for commands, files and ports are kAborted with the reason "SandboxPaused".
  // kUnimplemented: the node has no cgroup for the sandbox.
  virtual absl::Status Pause() { return absl::UnimplementedError("this sandbox cannot be paused"); }
};

}  // namespace skiff
