#include "sdk/sessions/interpreter.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/close_on_fork.h"
#include "base/status.h"
#include "session_drivers.h"

namespace skiff::sdk {
namespace {

constexpr size_t kLongestSessionName = 40;
constexpr int kMostInterpreterRaces = 8;

// The driver is in a variable, where `ps` does not show it and `pkill -f` does not match it.
constexpr char kPythonBootstrap[] =
    "import os, sys; sys.path[:] = filter(None, sys.path); "
    "exec(os.environ.pop('SKIFF_SESSION_DRIVER'))";
constexpr char kShellBootstrap[] = R"(eval "$SKIFF_SESSION_DRIVER")";

bool IsSessionName(const std::string& name) {
  return !name.empty() && name.size() <= kLongestSessionName && absl::c_all_of(name, [](char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.';
  });
}

}  // namespace

absl::StatusOr<std::shared_ptr<Interpreter>> Interpreter::Of(ShimAccess shim,
                                                             const SessionOptions& options) {
  if (!IsSessionName(options.name)) {
    return absl::InvalidArgumentError(
        absl::StrCat("a session's name must be 1 to ", kLongestSessionName,
                     R"( letters, digits, "-", "_" and ".", not ")", options.name, "\""));
  }
  const bool is_python = options.language == SessionOptions::Language::kPython;
  std::string name = absl::StrCat(is_python ? "python:" : "shell:", options.name);
  SessionRequest start("exec");
  start.Add("name", name).Add("stdin", 1).Add("cwd", options.working_dir).Add("user", options.user);
  SKIFF_RETURN_IF_ERROR(start.AddEnvironment(options.env));
  start.Add("env", absl::StrCat("SKIFF_SESSION_DRIVER=", is_python ? kPythonDriver : kShellDriver));
  start.Add("arg", !options.program.empty() ? options.program : is_python ? "python3" : "sh");
  if (is_python) start.Add("arg", "-u");
  start.Add("arg", "-c").Add("arg", is_python ? kPythonBootstrap : kShellBootstrap);
  SKIFF_RETURN_IF_ERROR(start.Check());
  return std::make_shared<Interpreter>(std::move(shim), options.language, std::move(name),
                                       std::move(start));
}

Interpreter::Interpreter(ShimAccess shim, SessionOptions::Language language, std::string name,
                         SessionRequest start)
    : shim_(std::move(shim)),
      language_(language),
      name_(std::move(name)),
      start_(std::move(start)) {}

absl::StatusOr<std::optional<InterpreterConnection>> Interpreter::Request(
    const SessionRequest& request, absl::string_view expected, std::string* id) {
  SKIFF_ASSIGN_OR_RETURN(SessionStream stream, shim_.open());
  const absl::Status sent = stream.Send(request);
  const absl::StatusOr<std::string> greeting = sent.ok() ? stream.ReceiveOk() : sent;
  if (ReasonOfSandboxError(greeting.status()) == expected) return std::nullopt;
  if (!greeting.ok()) return Explain(BlameOldShim(greeting.status(), "open a session"));
  *id = *greeting;
  MarkForFork(stream.fd(), OnFork::kReplace);
  return InterpreterConnection{std::move(stream)};
}

absl::StatusOr<std::optional<InterpreterConnection>> Interpreter::ConnectIfRunning() {
  std::string id;
  return Request(SessionRequest("attach").Add("name", name_), "ESRCH", &id);
}

absl::StatusOr<InterpreterConnection> Interpreter::Connect() {
  for (int i = 0; i < kMostInterpreterRaces; ++i) {
    std::string known;
    {
      const MutexLock lock(&mutex_);
      known = id_;
    }
    std::string id;
    SKIFF_ASSIGN_OR_RETURN(std::optional<InterpreterConnection> connection,
                           Request(SessionRequest("attach").Add("name", name_), "ESRCH", &id));
    if (!known.empty() && id != known) {
      return Lost("its interpreter has ended or was closed, or the sandbox was stopped");
    }
    if (!connection) {
      SKIFF_ASSIGN_OR_RETURN(connection, Request(start_, "EADDRINUSE", &id));
      if (!connection) continue;  // Another client was faster.
      connection->started_it = true;
    }
    const MutexLock lock(&mutex_);
    id_ = id;
    return *std::move(connection);
  }
  return Explain(absl::UnavailableError(absl::StrCat("the session ", name_, " does not respond")));
}

void Interpreter::Keep(InterpreterConnection connection) {
  const MutexLock lock(&mutex_);
  kept_ = std::move(connection);
}

std::optional<InterpreterConnection> Interpreter::TakeKept() {
  const MutexLock lock(&mutex_);
  return std::exchange(kept_, std::nullopt);
}

void Interpreter::Forget() {
  const MutexLock lock(&mutex_);
  id_.clear();
  kept_.reset();
}

absl::Status Interpreter::Lost(absl::string_view why) {
  Forget();
  return Explain(AbortedBecause(
      "SessionLost",
      absl::StrCat("the state of session ", name_, " is lost: ", why,
                   ". The code has not run; the next call starts a new interpreter")));
}

}  // namespace skiff::sdk
