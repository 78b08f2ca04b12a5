#include "docker/streams/exec_routes.h"

#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "base/thread.h"

namespace skiff::docker {
namespace {

constexpr absl::Duration kExecRecordLifetime = absl::Minutes(5);
constexpr absl::Duration kLongestWaitForExecStart = absl::Seconds(10);
// As in a shell.
constexpr int kCannotExecuteCode = 126;
constexpr int kCommandNotFoundCode = 127;
constexpr int kLostCommandCode = 255;

absl::StatusOr<ContainerCall> ReadExecCall(Settings& body, const Container& container) {
  ContainerCall call;
  call.process.command = body.Strings("Cmd");
  call.process.stdin = body.Bool("AttachStdin");
  call.process.stdout = body.Bool("AttachStdout");
  call.process.stderr = body.Bool("AttachStderr");
  call.process.tty = body.Bool("Tty");
  call.user = body.String("User");
  call.groups = Settings(container.host_config).Strings("GroupAdd");
  call.path = body.String("WorkingDir");
  call.privileged = body.Bool("Privileged");
  // These repeat the path and the later start request.
  body.Raw("Container");
  body.Raw("Detach");
  // The node sets these two for the terminal and the user, unless the container has its own.
  if (const Json* const env = container.config.Find("Env")) {
    for (const Json& each : env->items()) {
      if (absl::StartsWith(each.text(), "HOME=") || absl::StartsWith(each.text(), "TERM=")) {
        call.env.push_back(each.text());
      }
    }
  }
  // A client sends a bare name if its own environment lacks that variable.
  for (std::string& variable : body.Strings("Env")) {
    if (absl::StrContains(variable, '=')) call.env.push_back(std::move(variable));
  }
  if (call.process.command.empty()) return absl::InvalidArgumentError("No exec command specified");
  if (!call.path.empty() && call.path[0] != '/') {
    body.Invalid("WorkingDir", "it must be an absolute path");
  }
  return call;
}

int ExitCodeOfFailedStart(const absl::Status& why) {
  const bool missing = absl::StrContains(why.message(), "not found in $PATH") ||
                       absl::StrContains(why.message(), "no such file or directory");
  return missing ? kCommandNotFoundCode : kCannotExecuteCode;
}

absl::Status RelayCommand(NodeStream& stream, const ProcessRequest& process, const DetachKeys& keys,
                          bool raw, Exchange& exchange, bool* detached) {
  if (process.tty && !process.stdout) stream.DiscardOutput();
  Executor::Task feed = [&] {
    const auto wanted = process.tty ? std::optional(keys) : std::nullopt;
    *detached = RelayInput(exchange, wanted, stream) == InputEnd::kDetached;
    *detached ? stream.Interrupt() : stream.CloseInput();
  };
  std::unique_ptr<TaskThread> feeder;
  if (process.stdin) {
    SKIFF_ASSIGN_OR_RETURN(feeder, TaskThread::Start(&feed));
  }
  const absl::Status relayed = RelayOutput(stream, raw, exchange);
  stream.DiscardOutput();
  exchange.CloseWrite();
  // The input of a client that has left is still to be delivered.
  if (!exchange.closed()) exchange.CloseRead();
  return relayed;
}

}  // namespace

ExecRoutes::ExecRoutes(const Context& context, Containers* containers)
    : context_(context), containers_(containers) {
  containers->AddHooks(this);
}

void ExecRoutes::AddRoutes(Router* router) {
  router->Add("POST", "/containers/{name}/exec", this, &ExecRoutes::Create);
  router->Add("POST", "/exec/{name}/start", this, &ExecRoutes::Run);
  router->Add("POST", "/exec/{name}/resize", this, &ExecRoutes::Resize);
  router->Add("GET", "/exec/{name}/json", this, &ExecRoutes::Describe);
}

void ExecRoutes::Stop() {
  std::map<std::string, Command> dropped;
  const MutexLock lock(&mutex_);
  dropped.swap(commands_);
}

void ExecRoutes::AfterRemove(const Container& container, bool /*remove_volumes*/) {
  Forget(container.id);
}

void ExecRoutes::Forget(const std::string& container_id) {
  const absl::Time now = Now();
  std::vector<Command> dropped;
  const MutexLock lock(&mutex_);
  if (container_id.empty() && now < next_sweep_) return;
  next_sweep_ = now + absl::Seconds(1);
  for (auto it = commands_.begin(); it != commands_.end();) {
    Command& command = it->second;
    if (command.container->id == container_id || command.ended_at < now - kExecRecordLifetime) {
      dropped.push_back(std::move(commands_.extract(it++).mapped()));
    } else {
      ++it;
    }
  }
}

void ExecRoutes::Inspect(const Container& container, Json* reply) {
  std::vector<std::string> ids;
  const MutexLock lock(&mutex_);
  for (const auto& [id, command] : commands_) {
    if (command.container->id == container.id && !command.exit_code) ids.push_back(id);
  }
  reply->Member("ExecIDs") = ids.empty() ? Json() : ToJson(ids);
}

absl::StatusOr<ExecRoutes::Command> ExecRoutes::Find(const std::string& id) {
  const MutexLock lock(&mutex_);
  const auto found = commands_.find(id);
  if (found == commands_.end()) return absl::NotFoundError("No such exec instance: " + id);
  return found->second;
}

absl::Status ExecRoutes::Create(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const Json json, exchange.ReadJson());
  Command command;
  SKIFF_ASSIGN_OR_RETURN(command.container, containers_->Find(exchange.name()));
  Settings body(json);
  SKIFF_ASSIGN_OR_RETURN(command.call, ReadExecCall(body, *command.container));
  command.size = ReadConsoleSize(body);
  command.detach_keys = body.String("DetachKeys");
  SKIFF_RETURN_IF_ERROR(body.Finish());
  SKIFF_RETURN_IF_ERROR(DetachKeys::Parse(command.detach_keys).status());
  SKIFF_RETURN_IF_ERROR(CheckRunning(*command.container));
  SKIFF_RETURN_IF_ERROR(CheckNotPaused(*command.container));
  command.id = NewId();
  Forget();
  {
    const MutexLock lock(&mutex_);
    commands_[command.id] = command;
  }
  containers_->Emit(*command.container,
                    "exec_create: " + absl::StrJoin(command.call.process.command, " "),
                    {{"execID", command.id}});
  return exchange.SendJson(JsonObject({{"Id", command.id}}), 201);
}

void ExecRoutes::RecordEnd(const std::string& id, int exit_code) {
  ContainerPtr container;
  {
    const MutexLock lock(&mutex_);
    const auto found = commands_.find(id);
    if (found == commands_.end()) return;
    found->second.state = Command::State::kEnded;
    found->second.exit_code = exit_code;
    found->second.ended_at = Now();
    container = found->second.container;
    started_.NotifyAll();
  }
  containers_->Emit(*container, "exec_die",
                    {{"execID", id}, {"exitCode", absl::StrCat(exit_code)}});
}

absl::StatusOr<std::shared_ptr<NodeStream>> ExecRoutes::Launch(const Command& command) {
  containers_->Emit(*command.container,
                    "exec_start: " + absl::StrJoin(command.call.process.command, " "),
                    {{"execID", command.id}});
  auto stream = NodeStream::Call(context_, *command.container, kMainContainer, command.call,
                                 [this, id = command.id](const absl::StatusOr<int>& exit_code) {
                                   RecordEnd(id, exit_code.value_or(kLostCommandCode));
                                 });
  if (!stream.ok()) {
    RecordEnd(command.id, ExitCodeOfFailedStart(stream.status()));
    return absl::IsNotFound(stream.status()) ? NotRunningError(*command.container)
                                             : stream.status();
  }
  const MutexLock lock(&mutex_);
  if (const auto found = commands_.find(command.id); found != commands_.end()) {
    found->second.stream = *stream;
    if (!found->second.exit_code) found->second.state = Command::State::kRunning;
  }
  started_.NotifyAll();
  return *stream;
}

absl::Status ExecRoutes::Run(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const Json json, exchange.ReadJson());
  SKIFF_ASSIGN_OR_RETURN(Command command, Find(exchange.name()));
  // Some clients send the create request again here, so other members are no settings.
  Settings body(json);
  const bool detach = body.Bool("Detach");
  const bool raw = body.Bool("Tty");
  if (const auto size = ReadConsoleSize(body)) command.size = size;
  SKIFF_ASSIGN_OR_RETURN(const DetachKeys keys, DetachKeys::Parse(command.detach_keys));
  SKIFF_ASSIGN_OR_RETURN(command.container, containers_->Find(command.container->id));
  SKIFF_RETURN_IF_ERROR(CheckRunning(*command.container));
  SKIFF_RETURN_IF_ERROR(CheckNotPaused(*command.container));
  {
    const MutexLock lock(&mutex_);
    const auto found = commands_.find(command.id);
    if (found == commands_.end() || found->second.state != Command::State::kCreated) {
      return absl::FailedPreconditionError(
          absl::StrCat("exec command ", command.id, " has already run"));
    }
    found->second.state = Command::State::kStarting;
  }
  if (command.size) {
    command.call.columns = command.size->columns;
    command.call.rows = command.size->rows;
  }
  if (detach) command.call.process.stdin = false;
  const auto stream = Launch(command);
  absl::Status result = detach ? stream.status() : exchange.Hijack(StreamType(exchange, raw));
  bool detached = false;
  if (result.ok() && !stream.ok()) {
    std::string message;
    AppendFrame(raw, Output::kStdout, absl::StrCat(stream.status().message(), "\r\n"), &message);
    return exchange.Write(message);
  }
  if (result.ok() && !detach) {
    result = RelayCommand(**stream, command.call.process, keys, raw, exchange, &detached);
  }
  if (stream.ok()) (*stream)->DiscardOutput();
  if (detached) containers_->Emit(*command.container, "exec_detach", {{"execID", command.id}});
  return result.ok() && detach ? exchange.Send(200) : result;
}

absl::Status ExecRoutes::Resize(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const TerminalSize size, ReadTerminalSize(exchange));
  {
    // Clients resize while their start request is under way.
    const MutexLock lock(&mutex_);
    started_.AwaitFor(&mutex_, kLongestWaitForExecStart, [&]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
      const auto found = commands_.find(exchange.name());
      return found == commands_.end() || found->second.state != Command::State::kStarting;
    });
    const auto found = commands_.find(exchange.name());
    if (found != commands_.end()) found->second.size = size;
  }
  SKIFF_ASSIGN_OR_RETURN(const Command command, Find(exchange.name()));
  if (command.stream != nullptr) command.stream->Resize(size.columns, size.rows);
  return exchange.Send(200);
}

absl::Status ExecRoutes::Describe(Exchange& exchange) {
  SKIFF_ASSIGN_OR_RETURN(const Command command, Find(exchange.name()));
  const ProcessRequest& process = command.call.process;
  const std::string& user =
      command.call.user.empty() ? command.container->config.TextOf("User") : command.call.user;
  const std::vector<std::string> arguments(process.command.begin() + 1, process.command.end());
  return exchange.SendJson(JsonObject({
      {"ID", command.id},
      {"Running", command.state != Command::State::kCreated && !command.exit_code},
      {"ExitCode", command.exit_code ? ToJson(*command.exit_code) : Json()},
      {"ProcessConfig", JsonObject({{"tty", process.tty},
                                    {"entrypoint", process.command[0]},
                                    {"arguments", arguments},
                                    {"privileged", command.call.privileged},
                                    {"user", user}})},
      {"OpenStdin", process.stdin},
      {"OpenStderr", process.stderr},
      {"OpenStdout", process.stdout},
      {"CanRemove", false},
      {"ContainerID", command.container->id},
      {"DetachKeys", command.detach_keys},
      {"Pid", 0},
  }));
}

}  // namespace skiff::docker
