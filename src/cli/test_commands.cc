#include "cli/test_commands.h"

#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/status.h"
#include "cli/session.h"
#include "cli/test_cluster.h"
#include "cli/test_explore.h"
#include "harness/test_routes.h"

namespace skiff::cli {
namespace {

using api::JsonValue;

// The options of the commands that call a running cluster.
struct ControlArguments {
  Common common;
  std::string name;
  std::string saved = "default";
  std::string duration;
  std::string timeout = "60s";
  std::string fault;
  std::vector<std::string> fields;
  std::string user;
  int pid = 0;
  bool cached_reads = false;
  bool points = false;
};

int ReportTestError(const absl::Status& status, int failure = 1) {
  if (!status.ok()) std::cerr << "error: " << status.message() << "\n";
  return status.ok() ? 0 : failure;
}

absl::StatusOr<JsonValue> CallTestApi(const ControlArguments& args, const std::string& method,
                                      const std::string& path, const std::string& body = "") {
  SKIFF_ASSIGN_OR_RETURN(Session session, Session::Open(args.common));
  const auto reply =
      session.client().Call(method, absl::StrCat(harness::kTestApiPrefix, path), body);
  // Only a cluster without the API answers in plain text.
  if (absl::StartsWith(reply.status().message(), "the server answered 40")) {
    return absl::FailedPreconditionError(
        "the cluster has no test control API; start it with `skiff test start`, `skiff test run` "
        "or `skiff dev --test-api`");
  }
  SKIFF_RETURN_IF_ERROR(reply.status());
  return JsonValue::Parse(*reply);
}

absl::StatusOr<JsonValue> PostDuration(const ControlArguments& args, const std::string& path,
                                       absl::string_view field, const std::string& text) {
  SKIFF_ASSIGN_OR_RETURN(const absl::Duration time, ParseDurationFlag("the time", text));
  const std::string seconds = absl::StrFormat("%.9f", absl::ToDoubleSeconds(time));
  return CallTestApi(args, "POST", path, absl::StrCat("{\"", field, "\":", seconds, "}"));
}

absl::Status PostSavedName(const ControlArguments& args, const std::string& path) {
  return CallTestApi(args, "POST", path, "{\"name\":" + api::JsonString(args.saved) + "}").status();
}

absl::Status PrintTestDocument(const ControlArguments& args, const std::string& path) {
  SKIFF_ASSIGN_OR_RETURN(const JsonValue document, CallTestApi(args, "GET", path));
  std::cout << document.ToString() << "\n";
  return absl::OkStatus();
}

std::string TestClientPath(const ControlArguments& args) { return "/clients/" + Escape(args.name); }

absl::Status InjectTestFault(const ControlArguments& args) {
  JsonValue body = JsonValue::Object();
  const bool aimed = !args.name.empty();
  body.Member(aimed ? "point" : "kind") =
      JsonValue::String(aimed && args.fault == "none" ? "" : args.fault);
  for (const std::string& field : args.fields) {
    const size_t equals = field.find('=');
    if (equals == std::string::npos) {
      return absl::InvalidArgumentError(absl::StrCat("\"", field, "\" is not FIELD=VALUE"));
    }
    const std::string name = field.substr(0, equals);
    const JsonValue text = JsonValue::String(field.substr(equals + 1));
    const bool typed = absl::StrContains(" on exitCode count delayMs member loss duplicate ",
                                         absl::StrCat(" ", name, " "));
    body.Member(name) = typed ? JsonValue::Parse(text.text()).value_or(text) : text;
  }
  const std::string path = aimed ? TestClientPath(args) + "/fault" : "/faults";
  return CallTestApi(args, "POST", path, body.ToString()).status();
}

absl::Status RegisterTestClient(const ControlArguments& args) {
  JsonValue body = JsonValue::Object();
  if (!args.user.empty()) body.Member("user") = JsonValue::String(args.user);
  if (args.pid != 0) body.Member("pid") = JsonValue::Number(args.pid);
  if (args.cached_reads) body.Member("cachedReads") = JsonValue::Bool(true);
  SKIFF_ASSIGN_OR_RETURN(const JsonValue client,
                         CallTestApi(args, "PUT", TestClientPath(args), body.ToString()));
  if (args.pid == 0) std::cout << client.TextOf("kubeconfig");
  return absl::OkStatus();
}

absl::Status PrintTestRecord(const ControlArguments& args) {
  SKIFF_ASSIGN_OR_RETURN(const JsonValue record,
                         CallTestApi(args, "GET", TestClientPath(args) + "/record"));
  for (const JsonValue& item : MemberOf(record, args.points ? "points" : "entries").items()) {
    std::cout << (args.points ? item.text() : item.TextOf("text")) << "\n";
  }
  if (MemberOf(record, "truncated").boolean()) {
    std::cerr << "Warning: the record is full, and later entries were dropped\n";
  }
  return absl::OkStatus();
}

absl::Status AwaitTestCrash(const ControlArguments& args) {
  SKIFF_ASSIGN_OR_RETURN(
      const JsonValue client,
      PostDuration(args, TestClientPath(args) + "/await-crash", "timeoutSeconds", args.timeout));
  if (MemberOf(client, "crashed").boolean()) return absl::OkStatus();
  return absl::DeadlineExceededError(
      absl::StrCat("the client \"", args.name, "\" has not crashed within ", args.timeout));
}

void AddControlCommands(CLI::App& test, const TestCommandContext& context) {
  using Args = const ControlArguments&;
  const auto args = std::make_shared<ControlArguments>();
  const auto add = [&](const char* name, const char* help, absl::Status (*action)(Args)) {
    return context.add_client(test, name, help)->callback([args, context, action] {
      args->common = *context.common;
      *context.result = ReportTestError(action(*args));
    });
  };
  const auto of_client = [&](CLI::App* command) {
    command->add_option("name", args->name, "The client's name")->required();
    return command;
  };
  add("advance", "Advance the virtual clock",
      [](Args a) { return PostDuration(a, "/advance", "seconds", a.duration).status(); })
      ->add_option("duration", args->duration, "As in 90s or 1h30m")
      ->required();
  add("settle", "Wait until the cluster and its clients under test are idle", [](Args a) {
    return PostDuration(a, "/settle", "timeoutSeconds", a.timeout).status();
  })->add_option("--timeout", args->timeout, "The longest wait");
  add("assert-idle", "Fail if anything is written or reconciled for some time",
      [](Args a) { return PostDuration(a, "/assert-idle", "seconds", a.duration).status(); })
      ->add_option("duration", args->duration, "As in 90s or 1h30m")
      ->required();
  add("save", "Save the state of the cluster", [](Args a) {
    return PostSavedName(a, "/save");
  })->add_option("name", args->saved, "The name of the state");
  add("restore", "Return to a saved state", [](Args a) {
    return PostSavedName(a, "/restore");
  })->add_option("name", args->saved, "The name of the state");
  add("inspect", "Print queues and pending pods as JSON",
      [](Args a) { return PrintTestDocument(a, "/inspect"); });
  add("openapi", "Print the OpenAPI document of the test control API",
      [](Args a) { return PrintTestDocument(a, "/openapi"); });
  CLI::App* fault = add("fault", "Inject a fault: fault killNode node=node-0", InjectTestFault);
  fault->add_option("--client", args->name, "Aim it at this client under test");
  fault->add_option("fault", args->fault, "Its kind; with --client, a point or none")->required();
  fault->add_option("fields", args->fields, "FIELD=VALUE");
  CLI::App* client = of_client(
      add("client", "Register a client under test and print its kubeconfig", RegisterTestClient));
  client->add_option("--for-user", args->user, "Use this existing user; nothing is printed");
  client->add_option("--pid", args->pid, "The client's process, for settle; nothing is printed");
  client->add_flag("--cached-reads", args->cached_reads, "Every get and list may be stale");
  of_client(add("record", "Print the requests and events of a client", PrintTestRecord))
      ->add_flag("--points", args->points, "Print the points of its faults instead");
  of_client(add("await-crash", "Wait until a client has crashed", AwaitTestCrash))
      ->add_option("--timeout", args->timeout, "The longest wait");
  of_client(add("restart", "Announce a start of a client's program", [](Args a) {
    return CallTestApi(a, "POST", TestClientPath(a) + "/restart").status();
  }));
}

void AddTestClusterOptions(CLI::App* command, TestClusterOptions* options) {
  CLI::Option* const all[] = {
      command->add_option("--nodes", options->nodes, "Simulated nodes"),
      command->add_option("--members", options->members, "Members of the control plane"),
      command->add_option("--clock", options->clock, "real (the default) or virtual")
          ->check(CLI::IsMember({"real", "virtual"})),
      command->add_option_function<uint64_t>(
          "--seed", [options](uint64_t seed) { options->seed = seed; }, "Of a virtual clock"),
      command->add_option("--controllers-off", options->controllers_off, "NAME,...")
          ->delimiter(',')
          ->allow_extra_args(false),
      command->add_flag("--no-workload-controllers", options->no_workload_controllers,
                        "Leave the pods and status of Deployments, Jobs and the like to the test"),
      command->add_option("-f,--filename", options->files, "A manifest or directory to apply first")
          ->allow_extra_args(false),
      command->add_flag("--auto-complete", options->auto_complete,
                        "Simulated init containers, Jobs and hooks end by themselves"),
      command->add_option("--pod-rules", options->pod_rules,
                          "A YAML file of rules for simulated pods, by image, label or owner"),
      command->add_flag("--auto-advance", options->auto_advance,
                        "Use a virtual clock that skips what clients wait for")};
  for (CLI::Option* option : all) option->group("Cluster");
}

void AddStartAndRun(CLI::App& test, const TestCommandContext& context) {
  struct Arguments {
    TestClusterOptions cluster;
    int parent = 0;
    bool watch_stdin = false;
  };
  const auto args = std::make_shared<Arguments>();
  CLI::App* start = test.add_subcommand(
      "start", "Run a simulated cluster until the parent process ends; print its configuration");
  AddTestClusterOptions(start, &args->cluster);
  start->add_option("--parent", args->parent, "End with this process instead of the parent")
      ->check(CLI::NonNegativeNumber);
  start->add_flag("--watch-stdin", args->watch_stdin, "Also end when standard input is closed");
  start->callback([args, context] {
    *context.result =
        ReportTestError(StartTestCluster(args->cluster, args->parent, args->watch_stdin));
  });
  CLI::App* run = test.add_subcommand(
      "run", "Run the command after -- with KUBECONFIG set to a new simulated cluster");
  AddTestClusterOptions(run, &args->cluster);
  run->callback([args, context] {
    const absl::StatusOr<int> status = RunWithTestCluster(args->cluster, *context.after_dashes);
    *context.result = status.ok() ? *status : ReportTestError(status.status());
  });
}

void AddExplore(CLI::App& test, int* result) {
  const auto args = std::make_shared<ExploreOptions>();
  CLI::App* command = test.add_subcommand(
      "explore", "Find bugs in a controller: run a scenario once for each point of each fault");
  const auto add = [command](const char* name, auto& value, const char* help) {
    return command->add_option(name, value, help)->allow_extra_args(false);
  };
  add("--program", args->program, "The shell command that runs the controller")->required();
  add("--scenario", args->scenario, "The shell command that acts as its user")->required();
  add("--setup", args->setup, "A shell command that runs once, before all runs");
  add("--faults", args->faults, "Of crash,lost-reply,missed-event,stale-read,expired-watch")
      ->delimiter(',');
  add("--budget", args->budget, "Begin no run after this time; 0: no limit");
  add("--replay", args->replay, "Explore only this point, such as crash:2");
  add("--ignore", args->ignore, "RESOURCE or RESOURCE:FIELD.PATH to leave out of the comparison");
  add("--quiet-period", args->quiet_period, "The silence after which the program is idle");
  add("--retry-period", args->retry_period, "How long it may take to react to an injected error");
  add("--hold-period", args->hold_period, "How long events are held while nothing settles");
  add("--start-timeout", args->start_timeout, "How long it may take to open its watches");
  add("--patience", args->patience, "How long a difference must last");
  add("--timeout", args->timeout, "The limit for the scenario, and for settling after it");
  command->add_flag("--cached-reads", args->cached_reads, "Every get and list may be stale");
  command->add_flag("--json", args->json, "Print the report as JSON");
  command->add_flag("-v,--verbose", args->verbose, "Show the output of the commands");
  AddTestClusterOptions(command, &args->cluster);
  command->callback([args, result] {
    const absl::StatusOr<bool> passed = Explore(*args);
    *result = passed.ok() ? (*passed ? 0 : 1) : ReportTestError(passed.status(), 2);
  });
}

}  // namespace

void AddTestCommands(CLI::App& app, const TestCommandContext& context) {
  CLI::App* test =
      app.add_subcommand("test", "Simulated clusters for tests: start, control, explore faults");
  test->require_subcommand(1);
  AddStartAndRun(*test, context);
  AddExplore(*test, context.result);
  AddControlCommands(*test, context);
}

}  // namespace skiff::cli
