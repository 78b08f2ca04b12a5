// `skiff job`.
#include "skiff/jobs.h"

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cerrno>
#include <iostream>
#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "cli/file_commands.h"
#include "cli/session.h"
#include "cli/transfers.h"
#include "sdk/objects/kind_name.h"

namespace skiff::cli {
namespace {

struct JobFlags {
  RunOptions run;
  std::vector<std::string> files;     // PATH=LOCAL
  std::vector<std::string> uploads;   // PATH=UPLOAD
  std::vector<std::string> from_job;  // PATH=JOB:OUTPUT
  std::vector<std::string> env;       // NAME=VALUE
  std::string timeout = "0";
  std::string ttl = "0";
  std::string directory;
  std::string path;
  bool input = false;
  bool wait = false;
  bool quiet = false;
};

absl::StatusOr<std::pair<std::string, std::string>> SplitJobFlag(const char* flag,
                                                                 const std::string& text,
                                                                 char separator, const char* form) {
  const size_t at = text.find(separator);
  if (at != 0 && at != std::string::npos) return std::pair(text.substr(0, at), text.substr(at + 1));
  return absl::InvalidArgumentError(absl::StrCat(flag, ": \"", text, "\" is not ", form));
}

absl::Status AddInputsOfFlags(const JobFlags& flags, RunOptions* run) {
  const auto add = [run](const std::string& path, Input input) {
    if (run->inputs.emplace(path, std::move(input)).second) return absl::OkStatus();
    return absl::InvalidArgumentError(absl::StrCat("the input \"", path, "\" is given twice"));
  };
  bool reads_stdin = flags.input;
  if (flags.input) run->stdin_input = InputOfArgument("-");
  for (const std::string& text : flags.files) {
    SKIFF_ASSIGN_OR_RETURN(const auto pair, SplitJobFlag("--file", text, '=', "PATH=LOCAL"));
    if (pair.second == "-" && std::exchange(reads_stdin, true)) {
      return absl::InvalidArgumentError("standard input can be the source of only one input");
    }
    SKIFF_RETURN_IF_ERROR(add(pair.first, InputOfArgument(pair.second)));
  }
  for (const std::string& text : flags.uploads) {
    SKIFF_ASSIGN_OR_RETURN(const auto pair, SplitJobFlag("--upload", text, '=', "PATH=UPLOAD"));
    SKIFF_RETURN_IF_ERROR(add(pair.first, Input::Of({pair.second, run->name_space})));
  }
  for (const std::string& text : flags.from_job) {
    SKIFF_ASSIGN_OR_RETURN(const auto pair,
                           SplitJobFlag("--from-job", text, '=', "PATH=JOB:OUTPUT"));
    SKIFF_ASSIGN_OR_RETURN(const auto source,
                           SplitJobFlag("--from-job", pair.second, ':', "JOB:OUTPUT"));
    SKIFF_RETURN_IF_ERROR(
        add(pair.first, Job(nullptr, source.first, run->name_space).Output(source.second)));
  }
  return absl::OkStatus();
}

absl::StatusOr<Job> SubmitJobOfFlags(Cluster& cluster, const JobFlags& flags) {
  RunOptions run = flags.run;
  run.name_space = cluster.default_namespace();
  SKIFF_ASSIGN_OR_RETURN(const absl::Duration timeout,
                         ParseDurationFlag("--timeout", flags.timeout));
  SKIFF_ASSIGN_OR_RETURN(const absl::Duration ttl, ParseDurationFlag("--ttl", flags.ttl));
  if (timeout != absl::ZeroDuration()) run.timeout = timeout;
  if (ttl != absl::ZeroDuration()) run.ttl = ttl;
  for (const std::string& text : flags.env) {
    SKIFF_ASSIGN_OR_RETURN(const auto pair, SplitJobFlag("--env", text, '=', "NAME=VALUE"));
    run.env[pair.first] = pair.second;
  }
  SKIFF_RETURN_IF_ERROR(AddInputsOfFlags(flags, &run));
  TransferDisplay display(flags.quiet);
  run.progress = display.callback();
  return cluster.Run(run);
}

// Returns 1 if an output is absent or incomplete.
absl::StatusOr<int> SaveOutputsOf(const Job& job, const JobFlags& flags) {
  std::optional<TransferDisplay> display(std::in_place, flags.quiet);
  SKIFF_ASSIGN_OR_RETURN(const SavedOutputs saved,
                         job.SaveOutputs(flags.directory, display->callback()));
  display.reset();
  for (const auto& [path, why] : saved.errors) {
    std::cerr << "error: the output \"" << path << "\": " << why << "\n";
  }
  return saved.errors.empty() ? 0 : 1;
}

absl::StatusOr<int> RunJobOfFlags(Cluster& cluster, const JobFlags& flags) {
  SKIFF_ASSIGN_OR_RETURN(const Job job, SubmitJobOfFlags(cluster, flags));
  if (!flags.wait && flags.directory.empty()) {
    std::cout << job.name() << "\n";
    return 0;
  }
  if (!flags.quiet) std::cerr << "job/" << job.name() << " created\n";
  SKIFF_ASSIGN_OR_RETURN(const JobOutput result, job.Result(absl::InfiniteDuration()));
  std::cout << result.out << std::flush;
  std::cerr << result.err;
  if (!result.log_error.empty()) std::cerr << "Warning: " << result.log_error << "\n";
  int code = 0;
  if (!result.succeeded) {
    std::cerr << "job/" << job.name() << " failed (" << result.cause << "): " << result.message
              << "\n";
    code = result.containers.empty() ? 0 : result.containers.back().exit_code;
    if (code <= 0 || code > 255) code = 1;
  }
  if (flags.directory.empty()) return code;
  SKIFF_ASSIGN_OR_RETURN(const int incomplete, SaveOutputsOf(job, flags));
  return code != 0 ? code : incomplete;
}

absl::StatusOr<int> SaveJobOfFlags(Cluster& cluster, const JobFlags& flags) {
  return SaveOutputsOf(Job(&cluster, flags.run.name, cluster.default_namespace()), flags);
}

absl::StatusOr<int> PrintJobOutput(Cluster& cluster, const JobFlags& flags) {
  const Job job(&cluster, flags.run.name, cluster.default_namespace());
  SKIFF_ASSIGN_OR_RETURN(const std::unique_ptr<FileReader> file, job.Open(flags.path));
  TransferDisplay display(flags.quiet || isatty(STDOUT_FILENO) != 0);
  std::string buffer(1 << 20, '\0');
  for (TransferProgress progress{0, file->size()};;) {
    SKIFF_ASSIGN_OR_RETURN(const size_t count, file->Read(buffer.data(), buffer.size()));
    if (count == 0) return 0;
    if (!std::cout.write(buffer.data(), static_cast<std::streamsize>(count)).flush()) {
      return ErrnoStatus(errno, "write to standard output");
    }
    progress.bytes += static_cast<int64_t>(count);
    SKIFF_RETURN_IF_ERROR(display.Update(progress));
  }
}

void AddJobRunFlags(CLI::App* run, JobFlags* flags) {
  const auto add_list = [run](const char* names, std::vector<std::string>& to, const char* text) {
    run->add_option(names, to, absl::StrCat(text, "; may be repeated"))->allow_extra_args(false);
  };
  run->add_option("name", flags->run.name, "Its name; default: a generated one");
  run->add_option("--image", flags->run.image, "Default: the command is a program of the node");
  add_list("-f,--file", flags->files, "PATH=LOCAL: a file, a directory, or - for standard input");
  add_list("--upload", flags->uploads, "PATH=UPLOAD");
  add_list("--from-job", flags->from_job,
           "PATH=JOB:OUTPUT: wait for that Job, and take its output");
  add_list("-o,--output", flags->run.outputs, "A file or directory to keep");
  add_list("--env", flags->env, "NAME=VALUE");
  run->add_flag("-i,--stdin", flags->input, "Read standard input to its end, for the command");
  run->add_option("--workdir", flags->run.workdir, "Where relative paths start");
  run->add_option("--run-as", flags->run.user, "UID or UID:GID");
  run->add_option("--cpu", flags->run.cpu, "Cores, as request and limit");
  run->add_option("--memory", flags->run.memory, "A quantity, as request and limit");
  run->add_option("--gpus", flags->run.gpus, "A number of devices");
  run->add_option("--queue", flags->run.queue, "The queue in which it waits");
  run->add_option("--retries", flags->run.retries, "Further attempts after a failure");
  run->add_option("--timeout", flags->timeout, "The limit for the whole Job; 0: none");
  run->add_option("--ttl", flags->ttl, "Delete the Job this long after its end; 0: never");
  run->add_flag("--wait", flags->wait, "Wait, print its stdout and stderr, and exit with its code");
  run->add_option("--save", flags->directory, "As --wait, and save the outputs in this directory");
}

// Returns the last `count` lines; all of them if it is negative.
absl::string_view LastLogLines(absl::string_view log, int64_t count) {
  size_t begin = count < 0 ? 0 : log.size();
  for (; count > 0 && begin > 0; --count) begin = log.substr(0, begin - 1).rfind('\n') + 1;
  return log.substr(begin);
}

}  // namespace

void AddJobCommands(CLI::App& app, const TestCommandContext& context) {
  const auto flags = std::make_shared<JobFlags>();
  CLI::App* root = app.add_subcommand("job", "Run a Job with files, and read its outputs");
  root->require_subcommand(1);
  const auto add = [&](const char* name, const char* help, auto* run) {
    CLI::App* command = context.add_client(*root, name, help);
    command->add_flag("-q,--quiet", flags->quiet, "Show no progress bar or notice");
    return command->callback([context, flags, run] {
      flags->run.command = *context.after_dashes;
      const auto cluster = ConnectCluster(*context.common);
      const absl::StatusOr<int> code = cluster.ok() ? run(**cluster, *flags) : cluster.status();
      if (!code.ok()) std::cerr << "error: " << code.status().message() << "\n";
      *context.result = code.value_or(1);
    });
  };
  AddJobRunFlags(add("run", "Create a Job and print its name: job run -f in=data -o out -- CMD",
                     RunJobOfFlags),
                 flags.get());
  CLI::App* save = add("save", "Copy the outputs of a finished Job", SaveJobOfFlags);
  save->add_option("name", flags->run.name, "The Job")->required();
  save->add_option("directory", flags->directory, "Created if it is missing")->required();
  CLI::App* cat = add("cat", "Print one output file of a finished Job", PrintJobOutput);
  cat->add_option("name", flags->run.name, "The Job")->required();
  cat->add_option("path", flags->path, "The file, as the Job's outputs name it")->required();
}

absl::Status PrintStoredLog(const Common& common, const LogsOptions& options, absl::Status no_pod) {
  const std::pair<std::string, std::string> parts =
      absl::StrSplit(options.what, absl::MaxSplits('/', 1));
  const auto kind = sdk::ResolveKind(parts.first);
  if (parts.second.empty() || !kind.ok() || (*kind)->kind != "Job" || options.previous ||
      options.timestamps || options.since != LogsOptions().since) {
    return no_pod;
  }
  SKIFF_ASSIGN_OR_RETURN(const std::unique_ptr<Cluster> cluster, ConnectCluster(common));
  const Job job(cluster.get(), parts.second, cluster->default_namespace());
  const absl::StatusOr<std::string> log = job.Logs(options.container);
  if (absl::IsNotFound(log.status())) return no_pod;
  SKIFF_RETURN_IF_ERROR(log.status());
  if (log->empty()) {  // The command may have written nothing.
    const absl::StatusOr<JobOutput> result = job.Result(absl::ZeroDuration());
    if (!result.ok() || !result->succeeded || !result->log_error.empty()) return no_pod;
  }
  std::cout << LastLogLines(*log, options.tail);
  return absl::OkStatus();
}

}  // namespace skiff::cli
