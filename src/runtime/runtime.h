// Running pods on this machine, whatever runs them: `linux/` (namespaces, cgroups, an image),
// `process/` (a program of this machine, no image) and `fake/` (simulated). The node agent knows
// this interface only; Kubernetes objects stop above it.
//
// A pod is a sandbox (its namespaces and cgroup, held by its head process) and containers that
// start and end inside it. A runtime's state is the kernel's and the disk's, never this object's: a
// new Runtime over the same directory finds the same pods (architecture, decision 8).
//
// Threads: calls may block (kernel, disk) and may come from any pool thread; calls about one pod
// are never made concurrently, but for Exec, OpenProcess and OpenPort, which may come at any time.
// Events arrive on an arbitrary thread.
#pragma once

#include <atomic>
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
#include "base/executor.h"
#include "base/process_stream.h"

namespace skiff {
struct ContainerCall;
}

namespace skiff::runtime {

// Limits of a pod or a container. Zero means none (or the kernel's default for shares).
struct Resources {
  int64_t cpu_shares = 0;        // Relative weight, 1024 per CPU requested (cgroup v1 cpu.shares).
  int64_t cpu_quota_millis = 0;  // Thousandths of a CPU that may be used.
  int64_t memory_bytes = 0;      // Above it, the OOM killer acts inside the cgroup.
  int64_t pids = 0;
  int oom_score_adj = 0;
};

struct Mount {
  std::string source;  // An absolute path on the host; a tmpfs if empty.
  std::string target;  // An absolute path in the container; made if missing.
  bool read_only = false;
  int64_t size_bytes = 0;            // For a tmpfs: its limit, 0 for the kernel's.
  bool propagate_from_host = false;  // mountPropagation: HostToContainer
  bool optional = false;             // Left out where a runtime has no place for it.
  // If set, a private file with this content is mounted instead of `source`.
  std::optional<std::string> content = std::nullopt;
  std::string volume = "";  // The name of the pod's volume, if it is one; for messages.
  // If set, the files of this stored image are mounted read-only instead of `source`: all of them,
  // or those at `image_path`. Only `linux/` supports it.
  std::string image = "";
  std::string image_path = "";
  // mountPropagation: Bidirectional. `source` must be on a shared mount. Only `linux/` supports it.
  bool propagate_to_host = false;
  // For a tmpfs: further data for mount(2), each option with a leading comma; and MS_NOEXEC.
  std::string tmpfs_data = "";
  bool no_exec = false;
};

// A device node that a container gets and may open.
struct Device {
  std::string path;   // In the container.
  uint32_t mode = 0;  // As st_mode: the type and the permissions.
  uint64_t number = 0;
  uint32_t uid = 0;
  uint32_t gid = 0;
  std::string host_path = "";  // Mounted instead when Skiff runs without root; empty: `path`.
  bool readable = true;
  bool writable = true;
};

// A program that prepares a container, as the OCI runtime specification defines it.
struct OciHook {
  // False: a program of the host, which runs before the container's root changes. True: a program
  // of the container, which runs with the container's privileges just before its command.
  bool in_container = false;
  std::string path;
  std::vector<std::string> args;  // With argv[0].
  std::vector<std::string> env;   // "NAME=VALUE"
  int64_t timeout_seconds = 0;    // 0: the runtime's limit.
};

struct PodSpec {
  std::string uid;   // Names the pod everywhere below; [a-z0-9-]+.
  std::string name;  // For people: logs, `ps`.
  std::string name_space;
  std::string hostname;
  bool host_network = false;
  bool no_network = false;      // A network namespace with only loopback, in every runtime.
  bool user_namespace = false;  // hostUsers: false
  bool host_pid = false;
  bool host_ipc = false;
  bool share_process_namespace = false;
  std::map<std::string, std::string> sysctls;
  std::map<std::string, std::string> annotations;  // `fake/` reads its script from here.
  Resources resources;                             // The pod's own cgroup, around its containers'.
  std::string log_dir;  // Container logs go to <log_dir>/<container>/<attempt>.log (CRI format).
};

// An input that the node holds for many containers.
struct LargeInput {
  using Owner = std::optional<std::pair<uint32_t, uint32_t>>;  // None: the node's own user.

  std::string path;
  std::string staged;    // Its name in ContainerFiles::dir. Nothing may write to that file.
  bool is_tree = false;  // The file is an archive (blobs/archive.h).
  int64_t size = 0;
  // Returns a directory that has only this input, at that absolute path. Empty: it is copied.
  std::function<absl::StatusOr<std::string>(const std::string& path, const Owner&)> make_layer = {};
};

// The files that a container of `run` gets and leaves. Paths are the container's, and relative ones
// start at its working directory.
struct ContainerFiles {
  // On the host; empty if there are none. Holds input N as the file "N", and the file "stdin".
  std::string dir;
  std::vector<std::string> inputs;
  bool has_stdin = false;
  std::vector<std::string> outputs;  // Directories are created up to the last slash of each.
  std::vector<LargeInput> large;     // Placed in this order, and before `inputs`.
};

// The limits that a pod's shim enforces, so that they hold while no kubelet runs.
struct ShimLimits {
  absl::Duration run_time = absl::InfiniteDuration();  // From the container's start.
  absl::Time pod_deadline = absl::InfiniteFuture();    // As for SetPodDeadline.
  int64_t disk_bytes = 0;   // Of the container's own files; 0 for no limit.
  std::string stop_signal;  // Empty: the image's, or SIGTERM.
  absl::Duration grace;     // Between that signal and SIGKILL.
};

// Why a container did not end by itself, as far as its shim knows. Exit records store the numbers.
enum class StopCause {
  kNone = 0,
  kRequested = 1,
  kTimeLimit = 2,
  kDiskLimit = 3,
  kHostShutdown = 4,
  kUnrecorded = 5,  // There is no exit record, as after a power cut.
};

// The arguments of setrlimit(2).
struct ProcessLimit {
  int resource = 0;
  uint64_t soft = 0;
  uint64_t hard = 0;
};

struct ContainerSpec {
  std::string name;
  int attempt = 0;                   // 0, 1, 2 … with each restart.
  std::string image;                 // Reference as in the pod; empty for `process/`.
  std::vector<std::string> command;  // Overrides the image's entrypoint if not empty.
  std::vector<std::string> args;  // Overrides the image's cmd (see Kubernetes' command and args).
  std::vector<std::pair<std::string, std::string>> env;  // On top of the image's.
  std::string working_dir;                               // Empty: the image's, or /.
  std::vector<Mount> mounts;                             // In any order: parents are mounted first.
  Resources resources;
  bool read_only_root = false;
  bool owns_working_dir = false;  // If that has to be created, it belongs to the container's user.
  bool keeps_image_volumes = false;  // Writes below a VOLUME are always among its ContainerChanges.
  // An existing directory for everything that the container writes outside its mounts, which the
  // caller removes; empty: the runtime's own. Only `linux/` uses it.
  std::string scratch_dir;
  bool unmasked_proc = false;  // procMount: Unmasked; only with a user namespace.
  bool privileged = false;
  bool allow_privilege_escalation = true;  // false sets no_new_privs; always set when uid is not 0.
  bool seccomp_unconfined = false;
  std::string seccomp_profile;  // Of type Localhost: its localhostProfile. None is supported.
  std::vector<std::string> add_capabilities;  // "NET_ADMIN", or "ALL".
  std::vector<std::string> drop_capabilities;
  std::optional<int64_t> uid;  // Empty: the image's user.
  std::optional<int64_t> gid;
  std::vector<int64_t> supplemental_groups;
  bool strict_groups = false;    // Not in those that the image puts its user into.
  bool run_as_non_root = false;  // Refuse to start as uid 0.
  bool tty = false;              // Its streams are a terminal.
  bool stdin = false;            // Stays open for those who attach; else it is empty.
  bool stdin_once = false;  // The first who attaches ends it when he goes. Not with a terminal.
  // A running container whose processes it sees as its own, the first of them as process 1, and
  // with whose first process it ends; empty: none's but what the pod shares.
  std::string target;
  std::string termination_message_path = "/dev/termination-log";
  bool message_from_log = false;  // Where it fails and leaves no message, what it said last is one.
  std::vector<Device> devices;    // Only `linux/` uses them.
  ContainerFiles files;           // Only runtimes with shims use them.
  std::vector<OciHook> hooks;     // Only `linux/` runs them.
  ShimLimits limits;
  // Runtimes with shims call it just before they create the container's process, and return its
  // error. It may be empty.
  std::function<absl::Status()> before_start;
  std::vector<ProcessLimit> process_limits;  // Only `linux/` uses them.
  // These lower the runtime's own limits on the log, if they are above 0.
  int64_t log_max_bytes = 0;
  int64_t log_max_files = 0;
  bool discards_output = false;  // It has no log; attaching still works.
};

enum class ContainerPhase { kCreated, kRunning, kExited };

// Whom a container's first process is started as.
struct ContainerUser {
  int64_t uid = 0;
  int64_t gid = 0;
  std::vector<int64_t> groups;
};

struct ContainerState {
  std::string name;
  int attempt = 0;
  ContainerPhase phase = ContainerPhase::kCreated;
  int64_t pid = 0;    // On the host, while running.
  int exit_code = 0;  // 128 + signal when a signal ended it.
  int signal = 0;
  bool oom_killed = false;
  std::string reason;   // "Completed", "Error", "OOMKilled", "StartError".
  std::string message;  // The termination message, or why it could not start.
  absl::Time started_at = absl::InfinitePast();
  absl::Time finished_at = absl::InfinitePast();
  std::string image;     // What its ContainerSpec named; empty if that was not written down.
  std::string image_id;  // "REPOSITORY@DIGEST" of what it runs, or else the image's ID.
  std::string id;        // "<runtime>://<64 hex digits>", stable for this attempt.
  std::optional<ContainerUser> user;  // Nothing if that was not written down.
  // The rest is known after the exit, from shims of version 7 or later.
  StopCause stop_cause = StopCause::kNone;
  int64_t unlogged_bytes = 0;  // Output that could not be written to the log.
  int64_t log_file_bytes = 0;  // The size of the newest log file at the exit.
};

struct PodState {
  std::string uid;
  int64_t head_pid = 0;  // Its /proc/<pid>/ns/net is the pod's network; 0 when gone.
  bool alive = false;    // False: the sandbox died, containers with it.
  absl::Time started_at = absl::InfinitePast();
  std::vector<ContainerState> containers;  // The latest attempt of each, by name.
};

// What a container has changed in its image.
struct ContainerChanges {
  std::string image_id;
  // The upper directory of its overlay. Its owners are the container's IDs, also in a user
  // namespace.
  std::string changes_dir;
};

// "true" on a pod: StopPod leaves its containers' files, and RemovePod deletes them.
inline constexpr char kKeepFilesPodAnnotation[] = "skiff.dev/keep-files";

struct Usage {
  int64_t cpu_nanoseconds = 0;
  int64_t memory_bytes = 0;
};

// StartContainer's answer where the container's target does not run.
inline absl::Status NoTarget(const std::string& target) {
  return absl::InvalidArgumentError("unable to find target container \"" + target + "\"");
}

// Lists the probes and hooks of a simulated pod that fail: see fake/fake_runtime.h.
inline constexpr char kFailAnnotation[] = "fake.skiff.dev/fail";

// What FreezeContainer does. The last two spare a sandbox's first process, which keeps its
// lifetime.
enum class Freeze { kThaw, kAll, kSandbox, kIdleSandbox };

// Something about this pod changed: read its State.
using PodChanged = std::function<void(const std::string& pod_uid)>;

class Runtime {
 public:
  virtual ~Runtime() = default;

  // "linux", "process" or "fake": the RuntimeClass that asks for it.
  virtual absl::string_view name() const = 0;

  // False if pods are simulated: they need no volumes, tokens, variables or probes.
  virtual bool RunsProcesses() const { return true; }
  // Whether each pod is a shim and its children, whose resources the host's kernel provides.
  virtual bool HasShims() const { return false; }
  // Whether containers run in the file system of an image, or in the host's. A runtime that is
  // neither gets no /etc/hosts and no /etc/resolv.conf.
  virtual bool UsesImages() const { return false; }
  virtual bool UsesHostFileSystem() const { return false; }

  // Who is told of changes. Called once, before any other call.
  virtual void SetListener(PodChanged listener) = 0;

  // The pods that exist, found from kernel and disk.
  virtual absl::StatusOr<std::vector<PodState>> List() = 0;

  // Makes the sandbox. OK and the same sandbox if it is there already and alive.
  virtual absl::StatusOr<PodState> StartPod(const PodSpec& pod) = 0;

  // Starts one container. If that attempt was started before (running or ended), returns its state
  // and starts nothing. kNotFound: no such pod, or no such image; kInvalidArgument: the spec cannot
  // be carried out (run_as_non_root with a root image, a target that does not run), and may be
  // tried again when something has changed; kFailedPrecondition: it was tried and did not start,
  // and why (no such program, no right to execute it). That counts as an end, and State tells of it
  // from now on: kExited, exit code 128, reason StartError, the same message. Any other error is
  // the runtime's own, and the same attempt may come again.
  virtual absl::StatusOr<ContainerState> StartContainer(const std::string& pod_uid,
                                                        const ContainerSpec& container) = 0;

  // Sends a signal to the container's first process. kNotFound if it is not running.
  virtual absl::Status SignalContainer(const std::string& pod_uid, const std::string& container,
                                       int signal) = 0;

  // Makes the shim send the container's stop signal, unless it has done so, and SIGKILL after
  // `grace`. kNotFound: it is not running; kUnimplemented: there is no shim, or an older one.
  virtual absl::Status StopThroughShim(const std::string& /*pod_uid*/,
                                       const std::string& /*container*/, StopCause /*cause*/,
                                       absl::Duration /*grace*/) {
    return absl::UnimplementedError("pods of this runtime have no shim");
  }
  // Replaces the time at which the shim stops all containers. kUnimplemented: as above.
  virtual absl::Status SetPodDeadline(const std::string& /*pod_uid*/, absl::Time /*deadline*/) {
    return absl::UnimplementedError("pods of this runtime have no shim");
  }

  // Returns the StopSignal of the image that the container runs, or nothing if it names none.
  virtual std::optional<int> ImageStopSignal(const std::string& /*pod_uid*/,
                                             const std::string& /*container*/) {
    return std::nullopt;
  }

  // Returns the result of a simulated container's probe or hook ("startup", "readiness",
  // "liveness", "postStart" or "preStop", in any case), or nothing if the container is real. May
  // come at any time.
  virtual std::optional<absl::Status> SimulateHandler(const std::string& /*pod_uid*/,
                                                      const std::string& /*container*/,
                                                      absl::string_view /*handler*/) {
    return std::nullopt;
  }
  // Passes on the pod's current annotations that begin with kFailAnnotation, which decide those
  // results. Does not block; may come at any time.
  virtual void SetHandlerFailures(const std::string& /*pod_uid*/,
                                  const std::map<std::string, std::string>& /*annotations*/) {}

  // SIGKILL to all processes of the container, through its cgroup.
  virtual absl::Status KillContainer(const std::string& pod_uid, const std::string& container) = 0;

  // Freezes or thaws a running container, and waits for that. A failure leaves it thawed. kAborted:
  // it was to be frozen for being idle, and has a session. kUnimplemented: there is no freezer.
  virtual absl::Status FreezeContainer(const std::string& /*pod_uid*/,
                                       const ContainerState& /*container*/, Freeze /*how*/) {
    return absl::UnimplementedError("this runtime does not freeze containers");
  }
  virtual bool IsFrozen(const std::string& /*pod_uid*/, const ContainerState& /*container*/) {
    return false;
  }
  // Whether a sandbox session of the container has served a client since the last call.
  virtual bool HadSessions(const std::string& /*pod_uid*/, const ContainerState& /*container*/) {
    return false;
  }

  // Whether running containers can be given other resources.
  virtual bool CanResize() const { return false; }
  // The container may take that from now on. Its process keeps its oom_score_adj. kNotFound: it is
  // not running; kFailedPrecondition: it takes more memory now than it may then, and nothing has
  // changed.
  virtual absl::Status ResizeContainer(const std::string& /*pod_uid*/,
                                       const std::string& /*container*/,
                                       const Resources& /*resources*/) {
    return absl::UnimplementedError("this runtime does not resize containers");
  }

  // The container's log was renamed: what it writes from now on goes to a new file of the old name
  // (<log_dir>/<container>/<attempt>.log). No line is lost or torn. kNotFound if it is not running;
  // kUnimplemented if this runtime has no logs.
  virtual absl::Status ReopenLog(const std::string& /*pod_uid*/, const std::string& /*container*/) {
    return absl::UnimplementedError("pods of this runtime have no logs to rotate");
  }

  virtual absl::StatusOr<PodState> State(const std::string& pod_uid) = 0;

  virtual absl::StatusOr<Usage> PodUsage(const std::string& pod_uid) = 0;

  // Whether the next two calls measure anything. They may come at any time.
  virtual bool MeasuresUsage() const { return false; }
  // Returns a running container's CPU time and working set. kNotFound: it has ended.
  virtual absl::StatusOr<Usage> ContainerUsage(const std::string& /*pod_uid*/,
                                               const ContainerState& /*container*/) {
    return absl::UnimplementedError("this runtime measures no usage");
  }
  // Returns the number of threads in a running container.
  virtual int64_t CountTasks(const std::string& /*pod_uid*/, const ContainerState& /*container*/) {
    return 0;
  }

  // Bytes of disk that the container's latest attempt has taken, beside its volumes and its log. 0
  // where nothing is known of that. Takes the longer the more files there are.
  virtual int64_t WrittenBytes(const std::string& /*pod_uid*/, const std::string& /*container*/) {
    return 0;
  }

  // Returns the files of the container's latest attempt. May come at any time. kFailedPrecondition:
  // it has not started, or its files are gone.
  virtual absl::StatusOr<ContainerChanges> FilesOf(const std::string& /*pod_uid*/,
                                                   const std::string& /*container*/) {
    return absl::UnimplementedError("containers of this runtime have no image");
  }

  // Runs a program in a running container's namespaces and cgroup and waits for it, at most
  // `timeout`: for exec probes and lifecycle hooks. Returns exit code and the first 10 KiB of
  // output.
  struct ExecResult {
    int exit_code = 0;
    std::string output;
  };
  virtual absl::StatusOr<ExecResult> Exec(const std::string& pod_uid, const std::string& container,
                                          const std::vector<std::string>& argv,
                                          absl::Duration timeout) = 0;

  // Runs a program in a running container like Exec, with its standard streams on `executor`; or
  // attaches to the container's own, if the request names no command. Blocks until it has started.
  // kNotFound: it is not running; kFailedPrecondition: the program did not start, and why;
  // kInvalidArgument: the container has no such streams to attach to; kUnimplemented: this runtime
  // cannot; kResourceExhausted: the process has no files to spare for more streams. Streams that
  // are open when the runtime goes end with kUnavailable.
  virtual void OpenProcess(const std::string& /*pod_uid*/, const std::string& /*container*/,
                           const ProcessRequest& /*request*/, Executor* executor,
                           ProcessSink /*sink*/, ProcessStarted started) {
    executor->Post([started = std::move(started), name = std::string(name())]() mutable {
      std::move(started)(absl::UnimplementedError("runtime " + name + " executes no commands"));
    });
  }

  // Connects to a TCP port of the pod, at one of its own addresses; "" is localhost. kNotFound: no
  // such pod, or it is dead; kUnavailable: nobody listens there, or the address is not the pod's;
  // kUnimplemented: this runtime cannot; kResourceExhausted: as for OpenProcess.
  virtual void OpenPort(const std::string& /*pod_uid*/, const std::string& /*address*/,
                        uint16_t /*port*/, Executor* executor, ProcessSink /*sink*/,
                        ProcessStarted started) {
    executor->Post([started = std::move(started), name = std::string(name())]() mutable {
      std::move(started)(absl::UnimplementedError("runtime " + name + " forwards no ports"));
    });
  }

  // Serves a call of base/container_call.h, with the errors of OpenProcess. May come at any time. A
  // call that moves files blocks until it is over, or until `*keep_going` is false.
  virtual void OpenContainerCall(const std::string& /*pod_uid*/, const std::string& /*container*/,
                                 const ContainerCall& /*call*/,
                                 const std::atomic<bool>* /*keep_going*/, Executor* executor,
                                 ProcessSink /*sink*/, ProcessStarted started) {
    executor->Post([started = std::move(started), name = std::string(name())]() mutable {
      std::move(started)(absl::UnimplementedError("runtime " + name + " has no containers"));
    });
  }

  // Kills what still runs and gives up what the pod holds of the machine: processes, namespaces,
  // cgroups, the containers' written files. Its records and logs stay: State goes on to answer,
  // with `alive` false. OK if there is no such pod.
  virtual absl::Status StopPod(const std::string& pod_uid) = 0;

  // Kills what still runs and removes every trace: processes, cgroups, mounts, namespaces, files
  // (logs too). OK if there is no such pod.
  virtual absl::Status RemovePod(const std::string& pod_uid) = 0;
};

}  // namespace skiff::runtime
