#include "api/json_value.h"
#include "base/status.h"
#include "capi/internal.h"
#include "capi/sandbox_options.h"

struct skiff_command {
  std::unique_ptr<skiff::SandboxCommand> command;
};

using skiff::api::JsonValue;
using skiff::capi::Check;
using skiff::capi::CopyOut;
using skiff::capi::Guard;
using skiff::capi::Limit;
using skiff::capi::Pointer;

namespace {

skiff_command_exit ExitForC(const skiff::CommandExit& exit) {
  return {exit.exit_code, exit.signal, exit.timed_out, exit.oom_killed};
}

JsonValue BackgroundCommandJson(const skiff::BackgroundCommand& command) {
  JsonValue out = JsonValue::Object();
  out.Member("id") = JsonValue::Number(command.id);
  JsonValue& words = out.Member("command") = JsonValue::Array();
  for (const std::string& word : command.command) words.items().push_back(JsonValue::String(word));
  JsonValue& exit = out.Member("exit");
  if (!command.exit) return out;
  exit = JsonValue::Object();
  exit.Member("exitCode") = JsonValue::Number(command.exit->exit_code);
  exit.Member("signal") = JsonValue::Number(command.exit->signal);
  exit.Member("timedOut") = JsonValue::Bool(command.exit->timed_out);
  exit.Member("oomKilled") = JsonValue::Bool(command.exit->oom_killed);
  return out;
}

absl::Status HandOverCommand(absl::StatusOr<std::unique_ptr<skiff::SandboxCommand>> opened,
                             skiff_command** out) {
  if (!opened.ok()) return opened.status();
  *out = new skiff_command{*std::move(opened)};
  return absl::OkStatus();
}

template <typename Call>
skiff_code CallCommand(skiff_command* command, skiff_error** error, Call call) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("command", command)}));
    return call(*command->command);
  });
}

}  // namespace

extern "C" {

skiff_code skiff_sandbox_exec(skiff_sandbox* sandbox, const char* const* command,
                              const char* options, const char* input, size_t input_size,
                              skiff_command_result* result, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("sandbox", sandbox), Pointer("result", result),
                                 Pointer("input", input_size == 0 ? "" : input)}));
    SKIFF_ASSIGN_OR_RETURN(const skiff::CommandOptions wanted,
                           skiff::capi::ReadCommandOptions(command, options));
    SKIFF_ASSIGN_OR_RETURN(const skiff::CommandResult done,
                           sandbox->sandbox->Exec(wanted, {input, input_size}));
    std::unique_ptr<char, decltype(&std::free)> out(CopyOut(done.out), &std::free);
    char* const err = CopyOut(done.err);
    *result = {ExitForC(done), done.truncated, out.release(), done.out.size(), err,
               done.err.size()};
    return absl::OkStatus();
  });
}

skiff_code skiff_sandbox_start(skiff_sandbox* sandbox, const char* const* command,
                               const char* options, skiff_command** started, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("sandbox", sandbox), Pointer("started", started)}));
    SKIFF_ASSIGN_OR_RETURN(const skiff::CommandOptions wanted,
                           skiff::capi::ReadCommandOptions(command, options));
    return HandOverCommand(sandbox->sandbox->Start(wanted), started);
  });
}

skiff_code skiff_sandbox_commands(skiff_sandbox* sandbox, char** json, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("sandbox", sandbox), Pointer("json", json)}));
    SKIFF_ASSIGN_OR_RETURN(const auto commands, sandbox->sandbox->Commands());
    JsonValue list = JsonValue::Array();
    for (const auto& command : commands) list.items().push_back(BackgroundCommandJson(command));
    *json = CopyOut(list.ToString());
    return absl::OkStatus();
  });
}

skiff_code skiff_sandbox_attach(skiff_sandbox* sandbox, int64_t id, skiff_command** attached,
                                skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("sandbox", sandbox), Pointer("attached", attached)}));
    return HandOverCommand(sandbox->sandbox->Attach(id), attached);
  });
}

int64_t skiff_command_id(const skiff_command* command) {
  return command == nullptr ? 0 : command->command->id();
}

int skiff_command_fd(const skiff_command* command) {
  return command == nullptr ? -1 : command->command->fd();
}

skiff_code skiff_command_next(skiff_command* command, int64_t timeout_ms,
                              skiff_command_event* event, skiff_error** error) {
  return CallCommand(command, error, [&](skiff::SandboxCommand& running) -> absl::Status {
    using Type = skiff::CommandEvent::Type;
    SKIFF_RETURN_IF_ERROR(Check({Pointer("event", event)}));
    SKIFF_ASSIGN_OR_RETURN(const skiff::CommandEvent next, running.Next(Limit(timeout_ms)));
    if (next.type == Type::kExit) {
      *event = {SKIFF_COMMAND_EXIT, nullptr, 0, ExitForC(next.exit)};
    } else if (next.type == Type::kLost) {
      *event = {SKIFF_COMMAND_LOST, nullptr, static_cast<size_t>(next.lost_bytes), {}};
    } else {
      const auto type = next.type == Type::kStdout ? SKIFF_COMMAND_STDOUT : SKIFF_COMMAND_STDERR;
      *event = {type, CopyOut(next.data), next.data.size(), {}};
    }
    return absl::OkStatus();
  });
}

skiff_code skiff_command_write(skiff_command* command, const char* data, size_t size,
                               skiff_error** error) {
  return CallCommand(command, error, [&](skiff::SandboxCommand& running) -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("data", size == 0 ? "" : data)}));
    return running.Write({data, size});
  });
}

skiff_code skiff_command_close_input(skiff_command* command, skiff_error** error) {
  return CallCommand(command, error, [](skiff::SandboxCommand& running) {
    running.CloseInput();
    return absl::OkStatus();
  });
}

skiff_code skiff_command_resize(skiff_command* command, uint16_t columns, uint16_t rows,
                                skiff_error** error) {
  return CallCommand(command, error, [&](skiff::SandboxCommand& running) {
    running.Resize({columns, rows});
    return absl::OkStatus();
  });
}

skiff_code skiff_command_signal(skiff_command* command, int number, skiff_error** error) {
  return CallCommand(command, error,
                     [&](skiff::SandboxCommand& running) { return running.Signal(number); });
}

void skiff_command_free(skiff_command** command) {
  if (command != nullptr) delete std::exchange(*command, nullptr);
}

}  // extern "C"
