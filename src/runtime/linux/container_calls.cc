// SandboxRuntime's side of base/container_call.h.
#include <fcntl.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <cerrno>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/container_call.h"
#include "base/socket_pair.h"
#include "base/status.h"
#include "runtime/linux/call_channel.h"
#include "runtime/linux/capabilities.h"
#include "runtime/linux/changed_paths.h"
#include "runtime/linux/container_root.h"
#include "runtime/linux/exec_program.h"
#include "runtime/linux/process_report.h"
#include "runtime/linux/sandbox_runtime.h"
#include "runtime/linux/waiting_attaches.h"

namespace skiff::runtime {
namespace {

constexpr int kWaitingAttachDescriptors = 6;

// Output that is not wanted goes to /dev/null.
absl::Status MakeOutputPipe(bool wanted, UniqueFd* reader, UniqueFd* writer) {
  int ends[2] = {-1, wanted ? -1 : open("/dev/null", O_WRONLY | O_CLOEXEC)};
  if (wanted ? pipe2(ends, O_CLOEXEC) != 0 : ends[1] < 0) return ErrnoStatus(errno, "pipe");
  reader->Reset(ends[0]);
  writer->Reset(ends[1]);
  return absl::OkStatus();
}

absl::Status SendText(const absl::StatusOr<std::string>& text, CallChannel* channel) {
  return text.ok() ? channel->Write(*text) : text.status();
}

absl::Status SendArchive(const absl::StatusOr<ByteSource>& tar, CallChannel* channel) {
  SKIFF_RETURN_IF_ERROR(tar.status());
  while (true) {
    SKIFF_ASSIGN_OR_RETURN(const absl::string_view piece, (*tar)());
    if (piece.empty()) return absl::OkStatus();
    SKIFF_RETURN_IF_ERROR(channel->Write(piece));
  }
}

absl::Status ServeFiles(const UniqueFd& process, const ContainerCall& call, CallChannel* channel) {
  SKIFF_ASSIGN_OR_RETURN(const ContainerRoot root, ContainerRoot::Of(process));
  switch (call.kind) {
    case ContainerCall::Kind::kStatPath:
      return SendText(root.Stat(call.path), channel);
    case ContainerCall::Kind::kReadArchive:
      return SendArchive(root.Pack(call.path), channel);
    case ContainerCall::Kind::kExportRoot:
      return SendArchive(root.PackRootFileSystem(), channel);
    default:
      SKIFF_RETURN_IF_ERROR(channel->Write("\n"));
      return root.Unpack(call, [channel] { return channel->Read(); });
  }
}

}  // namespace

absl::StatusOr<std::string> SandboxRuntime::ProgramForCall(const std::string& program,
                                                           const UniqueFd& process,
                                                           const ContainerCall& call) {
  std::optional<User> user;
  if (!call.user.empty()) {
    SKIFF_ASSIGN_OR_RETURN(const ContainerRoot root, ContainerRoot::Of(process));
    SKIFF_ASSIGN_OR_RETURN(user, root.FindUser(call.user));
    for (const std::string& group : call.groups) {
      SKIFF_ASSIGN_OR_RETURN(const User member, root.FindUser("0:" + group));
      user->groups.push_back(member.gid);
    }
  }
  return AdjustProgram(program, call, user, BoundingSet());
}

absl::StatusOr<StreamEnds> SandboxRuntime::AttachOutput(const std::string& pod_uid,
                                                        const std::string& container,
                                                        const ContainerCall& call) {
  ProcessRequest request = call.process;
  request.stdin = false;
  while (true) {
    StreamEnds ends;
    WaitingAttaches::Ends theirs;
    theirs.terminal_size = absl::StrCat(call.rows, " ", call.columns);
    SKIFF_ASSIGN_OR_RETURN(ends.reserved, ReserveDescriptors(kWaitingAttachDescriptors));
    SKIFF_RETURN_IF_ERROR(MakeOutputPipe(request.stdout, &ends.output, &theirs.out));
    SKIFF_RETURN_IF_ERROR(MakeOutputPipe(request.stderr, &ends.error, &theirs.err));
    SKIFF_RETURN_IF_ERROR(MakeSocketPair(&ends.keeper, &theirs.channel));
    const auto is_running = [&] {
      return LivingShim(pod_uid) != 0 && IsRunning(pod_uid, container);
    };
    if (waiting_attaches_.AddUnlessRunning(Dir(pod_uid), container, std::move(theirs),
                                           is_running)) {
      return ends;
    }
    absl::StatusOr<StreamEnds> attached = Attach(pod_uid, container, request);
    if (!absl::IsNotFound(attached.status()) || is_running()) return attached;
  }
}

absl::Status SandboxRuntime::ServeCall(const std::string& pod_uid, const std::string& container,
                                       const ContainerCall& call, CallChannel* channel) {
  if (call.kind == ContainerCall::Kind::kListChanges) {
    SKIFF_ASSIGN_OR_RETURN(const ContainerChanges files, FilesOf(pod_uid, container));
    SKIFF_ASSIGN_OR_RETURN(const Image image, options_.images->Find(files.image_id));
    return SendText(ListChangedPaths(image.layer_dirs, files.changes_dir), channel);
  }
  const absl::Status ended = absl::AbortedError("the container has ended");
  if (call.kind == ContainerCall::Kind::kResizeTerminal) {
    const auto ends = Attach(pod_uid, container, {.command = {}, .stdout = false, .stderr = false});
    if (!ends.ok()) return absl::IsNotFound(ends.status()) ? ended : ends.status();
    const winsize window{call.rows, call.columns, 0, 0};
    if (ioctl(ends->terminal.get(), TIOCSWINSZ, &window) == 0) return absl::OkStatus();
    return ErrnoStatus(errno, "resize the terminal");
  }
  SKIFF_ASSIGN_OR_RETURN(const PodState pod, State(pod_uid));
  for (const ContainerState& state : pod.containers) {
    if (state.name != container || state.phase != ContainerPhase::kRunning) continue;
    const absl::StatusOr<UniqueFd> process = FindInside(pod_uid, state);
    if (!process.ok()) return ended;
    const std::string group = Group(pod_uid, absl::StrCat(container, ".", state.attempt));
    if (call.kind == ContainerCall::Kind::kListProcesses) {
      return channel->Write(ListContainerProcesses(cgroups_, group, *process));
    }
    if (call.kind != ContainerCall::Kind::kReadCounters) return ServeFiles(*process, call, channel);
    const absl::StatusOr<Usage> usage = ContainerUsage(pod_uid, state);
    if (!usage.ok()) return ended;
    return channel->Write(
        ReadContainerCounters(cgroups_, group, *process, *usage, CountTasks(pod_uid, state)));
  }
  return ended;
}

void SandboxRuntime::OpenContainerCall(const std::string& pod_uid, const std::string& container,
                                       const ContainerCall& call,
                                       const std::atomic<bool>* keep_going, Executor* executor,
                                       ProcessSink sink, ProcessStarted started) {
  if (!UsesImages()) {
    return Runtime::OpenContainerCall(pod_uid, container, call, keep_going, executor,
                                      std::move(sink), std::move(started));
  }
  const bool is_exec = call.kind == ContainerCall::Kind::kExec;
  const bool is_attach = call.kind == ContainerCall::Kind::kAttachOutput;
  CallChannel channel(keep_going);
  absl::StatusOr<StreamEnds> ends = is_exec ? StartProcess(pod_uid, container, call.process, &call)
                                    : is_attach ? AttachOutput(pod_uid, container, call)
                                                : channel.Connect();
  if (!ends.ok()) {
    return executor->Post([started = std::move(started), status = ends.status()]() mutable {
      std::move(started)(std::move(status));
    });
  }
  ends->ends_with_process = is_exec;
  streams_->Open(*std::move(ends), executor, std::move(sink), std::move(started));
  if (!is_exec && !is_attach) channel.Finish(ServeCall(pod_uid, container, call, &channel));
}

}  // namespace skiff::runtime
