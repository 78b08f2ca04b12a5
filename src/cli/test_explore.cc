#include "cli/test_explore.h"

#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <iostream>

#include "absl/functional/function_ref.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/clock.h"
#include "base/read_file.h"
#include "base/status.h"
#include "base/thread.h"
#include "cli/session.h"
#include "cli/test_process.h"
#include "harness/test_routes.h"

namespace skiff::cli {
namespace {

using api::JsonValue;

constexpr char kExploredClient[] = "/clients/program";
constexpr int kSupervisePeriodMs = 5;
// A program may answer a fault by exiting, since Kubernetes would start it again.
constexpr int kMaxExitsInRun = 3;
constexpr size_t kOutputTailBytes = 1500;

std::string QuotedForShell(absl::string_view word) {
  const bool plain = !word.empty() && std::ranges::all_of(word, [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
           absl::string_view("-_./=:,@+").find(c) != absl::string_view::npos;
  });
  return plain ? std::string(word)
               : absl::StrCat("'", absl::StrReplaceAll(word, {{"'", "'\\''"}}), "'");
}

// The command line of this process, with {} as the point to replay.
absl::StatusOr<std::string> ReplayTemplate(const ExploreOptions& options, uint64_t seed) {
  SKIFF_ASSIGN_OR_RETURN(std::string line, ReadFileContents("/proc/self/cmdline"));
  line.pop_back();  // The last word's terminator.
  const std::vector<std::string> words = absl::StrSplit(line, '\0');
  std::string out;
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string name = words[i].substr(0, words[i].find('='));
    if (name != "--replay" && name != "--budget") {
      absl::StrAppend(&out, QuotedForShell(words[i]), " ");
    } else if (name == words[i]) {
      ++i;
    }
  }
  if (seed != 0 && !options.cluster.seed) absl::StrAppend(&out, "--seed ", seed, " ");
  return out + "--replay {}";
}

absl::Status SetSecondsFromFlag(JsonValue* body, const char* field, const char* flag,
                                const std::string& text) {
  SKIFF_ASSIGN_OR_RETURN(const absl::Duration time, ParseDurationFlag(flag, text));
  if (time < absl::ZeroDuration() || time > absl::Hours(24 * 365)) {
    return absl::InvalidArgumentError(absl::StrCat(flag, ": ", text, " is not from 0 to a year"));
  }
  SKIFF_ASSIGN_OR_RETURN(body->Member(field),
                         JsonValue::Parse(absl::StrCat(absl::ToDoubleSeconds(time))));
  return absl::OkStatus();
}

// A shell command and its captured output.
struct CapturedCommand {
  // "WHAT exited with status 1", and the end of the output.
  std::string Failure(absl::string_view what) const {
    const std::optional<int> status = process->ExitStatus();
    std::string text = ReadFileContents(output.path).value_or("");
    text.erase(0, text.size() - std::min(text.size(), kOutputTailBytes));
    absl::StripTrailingAsciiWhitespace(&text);
    return absl::StrCat(
        what, status ? absl::StrCat(" exited with status ", *status) : " did not end in time",
        text.empty() ? "" : "; its output ends with:\n", text);
  }

  MemoryFile output;
  std::unique_ptr<TestProcess> process;
};

class ExploreCommand {
 public:
  ExploreCommand(const ExploreOptions& options, TestCluster test)
      : options_(options), test_(std::move(test)) {}

  absl::StatusOr<bool> Run() {
    SKIFF_RETURN_IF_ERROR(Begin());
    while (true) {
      SKIFF_ASSIGN_OR_RETURN(const JsonValue next, Call("POST", "/exploration/next"));
      if (MemberOf(next, "done").boolean()) break;
      SKIFF_RETURN_IF_ERROR(RunOnce(/*disturbed=*/!next.TextOf("point").empty()));
    }
    SKIFF_ASSIGN_OR_RETURN(const JsonValue report, Call("GET", "/exploration"));
    std::cout << (options_.json ? report.ToString() + "\n" : report.TextOf("report")) << std::flush;
    return MemberOf(report, "passed").boolean();
  }

 private:
  absl::StatusOr<JsonValue> Call(const std::string& method, const std::string& path,
                                 const JsonValue& body = JsonValue::Object()) const {
    SKIFF_ASSIGN_OR_RETURN(const std::string text,
                           test_.cluster->TestRequest(method, path, body.ToString()));
    return JsonValue::Parse(text);
  }

  absl::Status Begin() {
    JsonValue settings = JsonValue::Object();
    settings.Member("cachedReads") = JsonValue::Bool(options_.cached_reads);
    JsonValue plan = JsonValue::Object();
    absl::Status flags;
    flags.Update(
        SetSecondsFromFlag(&settings, "quietSeconds", "--quiet-period", options_.quiet_period));
    flags.Update(
        SetSecondsFromFlag(&settings, "retrySeconds", "--retry-period", options_.retry_period));
    flags.Update(
        SetSecondsFromFlag(&settings, "holdSeconds", "--hold-period", options_.hold_period));
    flags.Update(
        SetSecondsFromFlag(&settings, "startSeconds", "--start-timeout", options_.start_timeout));
    flags.Update(SetSecondsFromFlag(&plan, "budgetSeconds", "--budget", options_.budget));
    flags.Update(SetSecondsFromFlag(&plan, "patienceSeconds", "--patience", options_.patience));
    flags.Update(SetSecondsFromFlag(&plan, "timeoutSeconds", "--timeout", options_.timeout));
    SKIFF_RETURN_IF_ERROR(flags);
    SKIFF_ASSIGN_OR_RETURN(timeout_, ParseDurationFlag("--timeout", options_.timeout));
    settle_.Member("timeoutSeconds") = MemberOf(plan, "timeoutSeconds");
    if (!options_.setup.empty()) {
      SKIFF_ASSIGN_OR_RETURN(const std::string failure, RunToEnd(options_.setup, "--setup"));
      if (!failure.empty()) return absl::FailedPreconditionError(failure);
    }
    SKIFF_ASSIGN_OR_RETURN(const JsonValue client, Call("PUT", kExploredClient, settings));
    SKIFF_ASSIGN_OR_RETURN(kubeconfig_, MemoryFile::Create(client.TextOf("kubeconfig")));
    SKIFF_ASSIGN_OR_RETURN(const std::string replay,
                           ReplayTemplate(options_, test_.cluster->seed()));
    plan.Member("client") = MemberOf(client, "name");
    plan.Member("faults") = harness::JsonStringArray(options_.faults);
    plan.Member("ignore") = harness::JsonStringArray(options_.ignore);
    plan.Member("replay") = JsonValue::String(options_.replay);
    plan.Member("replayCommand") = JsonValue::String(replay);
    return Call("POST", "/exploration", plan).status();
  }

  absl::Status RunOnce(bool disturbed) {
    exits_left_ = disturbed ? kMaxExitsInRun : 0;
    program_failure_.clear();
    SKIFF_RETURN_IF_ERROR(StartProgram());
    const absl::Status started = CallSupervised("/settle", settle_).status();
    if (!absl::IsDeadlineExceeded(started)) SKIFF_RETURN_IF_ERROR(started);
    std::string failure(started.message());
    if (failure.empty() && program_failure_.empty()) {
      SKIFF_ASSIGN_OR_RETURN(failure, RunToEnd(options_.scenario, "the scenario"));
    }
    JsonValue body = JsonValue::Object();
    body.Member("error") = JsonValue::String(program_failure_.empty() ? failure : program_failure_);
    const absl::StatusOr<JsonValue> result = CallSupervised("/exploration/finish", body);
    program_ = {};
    if (!disturbed && !program_failure_.empty()) {
      return absl::FailedPreconditionError("without any fault, " + program_failure_);
    }
    SKIFF_RETURN_IF_ERROR(result.status());
    std::cerr << result->TextOf("progress") << "\n";
    return absl::OkStatus();
  }

  absl::StatusOr<CapturedCommand> Spawn(const std::string& command,
                                        const std::string& kubeconfig) const {
    CapturedCommand out;
    SKIFF_ASSIGN_OR_RETURN(out.output, MemoryFile::Create(""));
    const int output = options_.verbose ? STDERR_FILENO : out.output.fd.get();
    SKIFF_ASSIGN_OR_RETURN(out.process, TestProcess::StartGroup(command, kubeconfig, output));
    return out;
  }

  absl::Status StartProgram() {
    program_ = {};
    SKIFF_RETURN_IF_ERROR(Call("POST", absl::StrCat(kExploredClient, "/restart")).status());
    SKIFF_ASSIGN_OR_RETURN(program_, Spawn(options_.program, kubeconfig_.path));
    JsonValue settings = JsonValue::Object();
    settings.Member("pid") = JsonValue::Number(program_.process->pid());
    return Call("PUT", kExploredClient, settings).status();
  }

  // Restarts the program if it has crashed or exited.
  absl::Status CheckProgram() {
    if (program_.process == nullptr) return absl::OkStatus();
    SKIFF_ASSIGN_OR_RETURN(const JsonValue client, Call("GET", kExploredClient));
    if (MemberOf(client, "crashed").boolean()) return StartProgram();
    if (!program_.process->ExitStatus()) return absl::OkStatus();
    if (exits_left_-- > 0) return StartProgram();
    program_failure_ = program_.Failure("the program");
    program_ = {};
    return absl::OkStatus();
  }

  absl::Status SuperviseUntil(absl::FunctionRef<bool()> done) {
    while (!done()) {
      const int number = test_.NextSignal(kSupervisePeriodMs);
      if (number != 0 && number != SIGCHLD) return absl::CancelledError("interrupted");
      SKIFF_RETURN_IF_ERROR(CheckProgram());
    }
    return absl::OkStatus();
  }

  // Makes a call that waits for the program, which may have to be restarted meanwhile.
  absl::StatusOr<JsonValue> CallSupervised(const std::string& path, const JsonValue& body) {
    absl::StatusOr<JsonValue> result;
    std::atomic<bool> done = false;
    Executor::Task task = [&] {
      result = Call("POST", path, body);
      done = true;
    };
    SKIFF_ASSIGN_OR_RETURN(auto thread, TaskThread::Start(&task));
    const absl::Status supervised = SuperviseUntil([&] { return done.load(); });
    if (!supervised.ok()) test_.cluster->Close(/*stop_pods=*/false).IgnoreError();
    thread.reset();
    SKIFF_RETURN_IF_ERROR(supervised);
    return result;
  }

  // Returns why the command failed, or nothing.
  absl::StatusOr<std::string> RunToEnd(const std::string& shell_command, absl::string_view what) {
    SKIFF_ASSIGN_OR_RETURN(const CapturedCommand command,
                           Spawn(shell_command, test_.kubeconfig.path));
    const absl::Duration deadline = SystemClock().Monotonic() + timeout_;
    SKIFF_RETURN_IF_ERROR(SuperviseUntil([&] {
      return command.process->ExitStatus() || !program_failure_.empty() ||
             SystemClock().Monotonic() >= deadline;
    }));
    return command.process->ExitStatus() == 0 ? "" : command.Failure(what);
  }

  const ExploreOptions& options_;
  const TestCluster test_;
  absl::Duration timeout_;
  JsonValue settle_ = JsonValue::Object();  // The body of POST /settle.
  MemoryFile kubeconfig_;                   // The program's.
  CapturedCommand program_;
  int exits_left_ = 0;
  std::string program_failure_;
};

}  // namespace

absl::StatusOr<bool> Explore(const ExploreOptions& options) {
  SKIFF_ASSIGN_OR_RETURN(TestCluster test, TestCluster::Open(options.cluster));
  return ExploreCommand(options, std::move(test)).Run();
}

}  // namespace skiff::cli
