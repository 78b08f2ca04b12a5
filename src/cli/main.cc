// The command line: arguments and output, nothing else.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <csignal>
#include <iostream>

#include "base/host_call.h"
#include "cli/arguments.h"
#include "cli/backup.h"
#include "cli/certificate.h"
#include "cli/commands.h"
#include "cli/compose/compose.h"
#include "cli/container_commands.h"
#include "cli/dashboard.h"
#include "cli/describe.h"
#include "cli/envtest.h"
#include "cli/file_commands.h"
#include "cli/images.h"
#include "cli/node.h"
#include "cli/option_flags.h"
#include "cli/recovery.h"
#include "cli/reference.h"
#include "cli/relocation_tables.h"
#include "cli/run_pod.h"
#include "cli/test_commands.h"

namespace {

using skiff::cli::Common;

constexpr char kVersionLine[] = "skiff " SKIFF_VERSION " (Kubernetes v1.37 API)";

int Report(const absl::Status& status) {
  if (status.ok()) return 0;
  std::cout << std::flush;
  std::cerr << "error: " << std::string(status.message()) << "\n";
  return 1;
}

// Options that outlive the parsing: a command runs from its callback, while main() is parsing.
struct Arguments {
  Common common;
  std::string ttl = "24h";
  skiff::cli::GetOptions get;
  skiff::cli::LogsOptions logs;
  skiff::cli::ExecOptions exec;
  skiff::cli::CopyOptions copy;
  skiff::cli::RunPodOptions run;
  skiff::cli::Selection describe;
  bool show_events = true;
  skiff::cli::Selection apply;
  skiff::cli::DeleteOptions del;
  skiff::cli::WaitOptions wait;
  std::vector<std::string> after_dashes;  // Of `run`, as they were given.
  skiff::cli::ImageOptions image;
  skiff::cli::compose::Options compose;
  std::string data_dir;
  std::string file;
  std::string name;
  std::string address;
  std::string encoding = "yaml";
  std::string version;
  bool offline = false;
  int result = 0;
};

// Adds a command that talks to a running cluster.
CLI::App* AddClient(CLI::App& app, Arguments& args, const char* name, const char* help) {
  CLI::App* command = app.add_subcommand(name, help);
  skiff::client::KubeconfigOptions& config = args.common.kubeconfig;
  const auto add = [command](const char* names, std::string& value, const char* text) {
    command->add_option(names, value, text)->take_last()->group("Connection");
  };
  add("--kubeconfig", config.path,
      "The kubeconfig; default: $KUBECONFIG, the running `skiff dev`, ~/.kube/config");
  add("-n,--namespace", config.name_space, "The namespace; default: the context's");
  add("--context", config.context, "The context; default: the current one");
  add("--cluster", config.cluster, "The kubeconfig's cluster to use instead of the context's");
  add("--user", config.user, "The kubeconfig's user to use instead of the context's");
  add("-s,--server", config.server, "The URL of the API server");
  add("--token", config.token, "A bearer token");
  add("--certificate-authority", config.certificate_authority, "The file of the server's CA");
  add("--client-certificate", config.client_certificate, "The file of a client certificate");
  add("--client-key", config.client_key, "The file of its key");
  add("--tls-server-name", config.tls_server_name, "The name in the server's certificate");
  add("--request-timeout", args.common.request_timeout, "The limit for each request; 0: none");
  add("--as", config.impersonate_user, "The user to impersonate");
  command->add_option("--as-group", config.impersonate_groups, "A group to impersonate")
      ->allow_extra_args(false)
      ->group("Connection");
  command
      ->add_flag_function(
          "--insecure-skip-tls-verify",
          [&config](int64_t count) { config.insecure_skip_tls_verify = count > 0; },
          "Accept any certificate of the server")
      ->group("Connection");
  return command;
}

constexpr char kRegistriesHelp[] = "Registry mirrors, CAs and credentials, as k3s' registries.yaml";

// Adds a command whose flags come from the table of options.
void AddRole(CLI::App& app, Arguments& args, const char* name, const char* help,
             skiff::options::Roles role, absl::Status (*run)(const skiff::options::Settings&)) {
  CLI::App* command = app.add_subcommand(name, help);
  command->callback([&args, role, run, read = skiff::cli::AddOptionFlags(command, role)] {
    const auto settings = read();
    // CLI11 cannot check this, because the configuration file may name the directory.
    if (settings.ok() && role != skiff::options::kDev && settings->options.data_dir.empty()) {
      throw CLI::RequiredError("--data-dir");
    }
    args.result = Report(settings.ok() ? run(*settings) : settings.status());
  });
}

void AddRoles(CLI::App& app, Arguments& args) {
  AddRole(app, args, "dev", "Run a cluster in the foreground", skiff::options::kDev,
          skiff::cli::Dev);
  AddRole(app, args, "server", "Run one member of a control plane of several",
          skiff::options::kServer, skiff::cli::Server);
  AddRole(app, args, "node", "Run a worker that joins a cluster", skiff::options::kWorker,
          skiff::cli::RunNode);
}

void AddTokens(CLI::App& app, Arguments& args) {
  CLI::App* token = app.add_subcommand("token", "Tokens with which workers join");
  token->require_subcommand(1);
  CLI::App* create = token->add_subcommand("create", "Print a new token");
  create->add_option("--data-dir", args.data_dir, "Of a server; default: the running one's");
  create->add_option("--ttl", args.ttl, "How long workers can join with it");
  create->callback(
      [&args] { args.result = Report(skiff::cli::TokenCreate(args.data_dir, args.ttl)); });
  CLI::App* list = token->add_subcommand("list", "List the tokens that have not expired");
  list->add_option("--data-dir", args.data_dir, "Of a server; default: the running one's");
  list->callback([&args] { args.result = Report(skiff::cli::TokenList(args.data_dir)); });
  CLI::App* revoke = token->add_subcommand("revoke", "Let no more workers join with a token");
  revoke->alias("delete");
  revoke->add_option("--data-dir", args.data_dir, "Of a server; default: the running one's");
  revoke->add_option("token", args.name, "The token, its ID, or @FILE")->required();
  revoke->callback(
      [&args] { args.result = Report(skiff::cli::TokenRevoke(args.data_dir, args.name)); });
}

using MemberCommand = absl::Status (*)(const std::string& data_dir, const std::string& name);

void AddMemberCommand(CLI::App* member, Arguments& args, const char* name, const char* help,
                      MemberCommand run) {
  CLI::App* command = member->add_subcommand(name, help);
  command->add_option("--data-dir", args.data_dir, "Of the member that is asked")->required();
  command->add_option("name", args.name, "The member's name")->required();
  command->callback([&args, run] { args.result = Report(run(args.data_dir, args.name)); });
}

void AddMembers(CLI::App& app, Arguments& args) {
  const char* const help = "Of the member that is asked";
  CLI::App* member = app.add_subcommand("member", "Who takes part in a control plane of several");
  member->require_subcommand(1);
  CLI::App* list = member->add_subcommand("list", "Who there is");
  list->add_option("--data-dir", args.data_dir, help)->required();
  list->callback([&args] { args.result = Report(skiff::cli::MemberList(args.data_dir)); });
  CLI::App* add = member->add_subcommand("add", "Take in one, as a learner; prints its token");
  add->add_option("--data-dir", args.data_dir, help)->required();
  add->add_option("name", args.name, "Its name")->required();
  add->add_option("address", args.address, "HOST:PORT where the others will reach it")->required();
  add->callback([&args] {
    args.result = Report(skiff::cli::MemberAdd(args.data_dir, args.name, args.address));
  });
  AddMemberCommand(member, args, "promote", "Make a learner that has caught up a voter",
                   skiff::cli::MemberPromote);
  AddMemberCommand(member, args, "remove", "Let one go", skiff::cli::MemberRemove);
  AddMemberCommand(member, args, "lead", "Hand leadership to one", skiff::cli::MemberLead);
}

void AddSnapshots(CLI::App& app, Arguments& args) {
  CLI::App* snapshot = app.add_subcommand("snapshot", "All objects in one file");
  snapshot->require_subcommand(1);
  CLI::App* save = snapshot->add_subcommand("save", "Save the objects of a cluster");
  save->add_option("--data-dir", args.data_dir,
                   "The cluster's directory; default: the running one's");
  save->add_option("file", args.file, "Where to; replaced if it is there")->required();
  save->add_flag("--offline", args.offline, "No process has the directory open");
  save->callback([&args, read = skiff::cli::AddServerFlags(save, {"encryption_key_file"})] {
    const auto given = read();
    args.result =
        Report(given.ok() ? skiff::cli::SnapshotSave(args.data_dir, args.file, args.offline,
                                                     given->options.encryption_key_file)
                          : given.status());
  });
  CLI::App* restore = snapshot->add_subcommand("restore", "Begin a new cluster with one");
  restore->add_option("--data-dir", args.data_dir, "Of the new cluster: made");
  const skiff::cli::ReadSettings read = skiff::cli::AddServerFlags(
      restore, {"datastore.endpoints", "datastore.ca_file", "datastore.cert_file",
                "datastore.key_file", "datastore.prefix", "encryption_key_file", "member.name",
                "member.listen", "member.advertise"});
  restore->add_option("file", args.file, "What `skiff snapshot save` made")->required();
  restore->add_flag("--replace")
      ->description("Replace the store of a used data directory; keep its volumes, pods and CA");
  restore->callback([&args, restore, read] {
    const auto given = read();
    if (!given.ok()) {
      args.result = Report(given.status());
    } else if (restore->count("--replace") == 0) {
      args.result = Report(skiff::cli::SnapshotRestore(args.file, args.data_dir, given->options));
    } else {
      args.result = Report(skiff::cli::SnapshotReplace(args.file, args.data_dir, given->options,
                                                       restore->count("--peer-listen") > 0));
    }
  });
}

CLI::Option* AddFiles(CLI::App* command, skiff::cli::Selection* selection) {
  command->add_flag("-R,--recursive", selection->recursive, "Read subdirectories of -f too");
  return command->add_option("-f,--filename", selection->files,
                             "YAML or JSON: a file, a directory, a URL, or - for standard input");
}

void AddSelection(CLI::App* command, skiff::cli::Selection* selection) {
  command->add_option("what", selection->what, "KIND [NAME…] or KIND/NAME…");
  AddFiles(command, selection);
  command->add_option("-l,--selector", selection->selector, "Labels: app=web")->take_last();
  command->add_option("--field-selector", selection->field_selector, "Fields: spec.nodeName=a");
  command->add_flag("-A,--all-namespaces", selection->all_namespaces, "Of every namespace");
}

void AddObjects(CLI::App& app, Arguments& args) {
  CLI::App* apply = AddClient(app, args, "apply", "Create or change what a manifest says");
  AddFiles(apply, &args.apply)->required();
  apply->callback([&args] { args.result = Report(skiff::cli::Apply(args.common, args.apply)); });

  CLI::App* get = AddClient(app, args, "get", "Show objects: get pods, get pod/web-1 -o yaml");
  AddSelection(get, &args.get.selection);
  get->add_option("-o,--output", args.get.output, "wide, json, yaml or name")->take_last();
  get->add_flag("--no-headers", args.get.no_headers, "Without the first line");
  get->add_flag("--show-labels", args.get.show_labels, "Add a column of labels");
  get->add_flag("--ignore-not-found", args.get.ignore_not_found, "A missing object is no error");
  get->add_flag("-w,--watch", args.get.watch, "Then go on with every change, in JSON");
  get->callback([&args] { args.result = Report(skiff::cli::Get(args.common, args.get)); });

  CLI::App* describe = AddClient(app, args, "describe", "Show objects with their pods and events");
  AddSelection(describe, &args.describe);
  describe->add_flag("--show-events", args.show_events, "With =false, leave the events out");
  describe->callback([&args] {
    args.result = Report(skiff::cli::Describe(args.common, args.describe, args.show_events));
  });

  CLI::App* del = AddClient(app, args, "delete", "Delete objects");
  AddSelection(del, &args.del.selection);
  del->add_flag("--all", args.del.selection.all, "Every object of the kind in the namespace");
  del->add_flag("--ignore-not-found", args.del.ignore_not_found, "A missing object is no error");
  del->add_option("--cascade", args.del.cascade, "What happens to the object's dependents")
      ->check(CLI::IsMember({"background", "foreground", "orphan"}));
  del->add_option("--grace-period", args.del.grace_period, "Seconds to stop; -1: the pod's own");
  del->add_flag("--now", args.del.now, "The same as --grace-period 1");
  del->add_flag("--force", args.del.force, "Remove a pod without waiting for its node");
  del->add_flag_function(
      "--wait", [&args](int64_t count) { args.del.wait = count > 0; },
      "Return when the objects are gone");
  del->add_option("--timeout", args.del.timeout, "Wait, and for how long at most; 0: no limit");
  del->callback([&args] { args.result = Report(skiff::cli::Delete(args.common, args.del)); });

  CLI::App* wait = AddClient(app, args, "wait", "Wait until an object is as asked");
  AddSelection(wait, &args.wait.selection);
  wait->add_flag("--all", args.wait.selection.all, "Every object of the kind in the namespace");
  wait->add_option("--for", args.wait.condition,
                   "condition=NAME[=STATUS], jsonpath={PATH}[=VALUE], create or delete")
      ->required();
  wait->add_option("--timeout", args.wait.timeout, "How long at most: 90s, 5m, or seconds")
      ->take_last();
  wait->callback([&args] { args.result = Report(skiff::cli::Wait(args.common, args.wait)); });
}

void AddExecAndCopy(CLI::App& app, Arguments& args) {
  const char* const container = "Which one, where there are several";
  CLI::App* exec = AddClient(app, args, "exec", "Run a command in a container: exec POD -- CMD");
  exec->add_option("what", args.exec.what, "POD, or deployment/NAME")->required();
  exec->add_option("-c,--container", args.exec.container, container);
  exec->add_flag("-i,--stdin", args.exec.input, "Pass standard input to the command");
  exec->add_flag("-t,--tty", args.exec.terminal, "Give the command a terminal");
  exec->callback([&args] {
    args.exec.command = args.after_dashes;
    const absl::StatusOr<int> exit_code = skiff::cli::Exec(args.common, args.exec);
    args.result = exit_code.ok() ? *exit_code : Report(exit_code.status());
  });

  CLI::App* copy = AddClient(app, args, "cp", "Copy files and directories to or from a container");
  copy->add_option("source", args.copy.source, "A local path, or [NAMESPACE/]POD:PATH")->required();
  copy->add_option("destination", args.copy.destination, "The other of the two")->required();
  copy->add_option("-c,--container", args.copy.container, container);
  copy->callback([&args] { args.result = Report(skiff::cli::Copy(args.common, args.copy)); });
}

void AddPods(CLI::App& app, Arguments& args) {
  CLI::App* logs = AddClient(app, args, "logs", "Print a container's output");
  logs->add_option("what", args.logs.what, "POD, or job/NAME")->required();
  CLI::Option* container =
      logs->add_option("-c,--container", args.logs.container, "Which one, where there are several");
  logs->add_option("name", args.logs.container, "The container, as with -c")->excludes(container);
  logs->add_option("--since", args.logs.since, "Only lines newer than this: 5m; 0: all");
  logs->add_flag("--timestamps", args.logs.timestamps, "Begin each line with its time");
  logs->add_flag("-f,--follow", args.logs.follow, "Go on as it grows");
  logs->add_flag("-p,--previous", args.logs.previous, "Of the run before");
  logs->add_option("--tail", args.logs.tail, "Only the last so many lines");
  logs->callback([&args] { args.result = Report(skiff::cli::Logs(args.common, args.logs)); });

  CLI::App* run = AddClient(app, args, "run", "Run one pod: run hello --image web:v1 -- CMD");
  run->add_option("name", args.run.name, "Its name (required)");
  run->add_option("--image", args.run.image, "What it runs");
  run->add_option("--restart", args.run.restart,
                  "Always (default), OnFailure or Never (with --rm)");
  run->add_option("--runtime-class", args.run.runtime_class, "linux, process or fake");
  run->add_option("--env", args.run.env, "NAME=VALUE; may be repeated")->allow_extra_args(false);
  run->add_option("-l,--labels", args.run.labels, "KEY=VALUE,...; default: run=NAME");
  run->add_flag("--attach", args.run.attach, "Print its output, and exit with its exit code");
  run->add_flag("-i,--stdin", args.run.input, "Attach, and pass standard input to it");
  run->add_flag("-t,--tty", args.run.terminal, "With -i: give it a terminal");
  run->add_flag("--rm", args.run.remove, "Delete the attached pod at the end");
  run->add_flag("-q,--quiet", args.run.quiet, "Print no messages besides errors");
  run->add_option("--pod-running-timeout", args.run.running_timeout,
                  "How long an attached pod may take to start");
  run->add_option("words", args.run.command, "After --: the command instead of the image's");
  run->add_flag("--command")
      ->description("Accepted as in kubectl; the words after -- are always the command");
  run->callback([&args] {
    for (const std::string& word : args.after_dashes) {
      (args.run.name.empty() ? args.run.name : args.run.command.emplace_back()) = word;
    }
    if (args.run.name.empty()) throw CLI::RequiredError("name");
    const absl::StatusOr<int> exit_code = skiff::cli::RunPod(args.common, args.run);
    args.result = exit_code.ok() ? *exit_code : Report(exit_code.status());
  });
}

void AddBuildOptions(CLI::App* build, skiff::cli::ImageOptions* options) {
  build->add_option("-t,--tag", options->name, "NAME[:TAG]")->required();
  build->add_option("-f,--file", options->file, "Default: the context's Dockerfile");
  build->add_option("--target", options->target, "The stage to build");
  build->add_option("--build-arg", options->arguments, "NAME=VALUE")->allow_extra_args(false);
  build->add_option("--label", options->labels, "NAME=VALUE")->allow_extra_args(false);
  build->add_option("--secret", options->secrets, "id=ID,src=FILE or id=ID,env=NAME")
      ->allow_extra_args(false);
  build->add_option("--network", options->network, "Of RUN: default, none or host");
  build->add_flag("--no-cache", options->no_cache, "Build every step again");
  build->add_flag("--pull", options->pull, "Ask the registries for newer base images");
  build->add_option("--registries", options->registries, kRegistriesHelp);
  build->add_option("context", options->context,
                    "A directory, a tar, or - for standard input. Default: the current directory");
}

void AddImages(CLI::App& app, Arguments& args) {
  const char* const help =
      "Default: $SKIFF_DATA_DIR, that of the running `skiff dev`, /var/lib/skiff";
  CLI::App* image = app.add_subcommand("image", "Images on this machine's nodes");
  image->require_subcommand(1);
  const auto add = [&](const char* name, const char* description, auto* run) {
    CLI::App* command = image->add_subcommand(name, description);
    command->add_option("--data-dir", args.image.data_dir, help);
    command->callback([&args, run] { args.result = Report(run(args.image)); });
    return command;
  };
  CLI::App* load =
      add("load", "Load an OCI layout or a docker save archive", skiff::cli::ImageLoad);
  load->add_option("file", args.image.file, "The archive or directory; - for standard input")
      ->required();
  load->add_option("--name", args.image.name,
                   "NAME[:TAG] for an image that the file does not name");
  CLI::App* import = add("import", "Make an image of a root file system", skiff::cli::ImageImport);
  import->add_option("source", args.image.file, "A directory or a tar; - for standard input")
      ->required();
  import->add_option("name", args.image.name, "NAME[:TAG]")->required();
  import->add_option("words", args.image.command, "After --: the image's default command");
  AddBuildOptions(add("build", "Build a Dockerfile", skiff::cli::ImageBuild), &args.image);
  CLI::App* save =
      add("save", "Write images as an OCI and docker save archive", skiff::cli::ImageSave);
  save->add_option("-o,--output", args.image.file, "Default: standard output");
  save->add_option("image", args.image.images, "Names or ids")->required();
  CLI::App* push = add("push", "Push an image to a registry", skiff::cli::ImagePush);
  push->add_option("--registries", args.image.registries, kRegistriesHelp);
  push->add_option("image", args.image.source, "Its name or id")->required();
  push->add_option("destination", args.image.name, "HOST/NAME[:TAG]; default: the image's name");
  add("list", "What is there", skiff::cli::ImageList)
      ->alias("ls")
      ->add_flag("--all", args.image.all, "Also the cached steps of Dockerfiles");
  CLI::App* pull = add("pull", "Pull images from their registries", skiff::cli::ImagePull);
  pull->add_option("--registries", args.image.registries, kRegistriesHelp);
  pull->add_option("image", args.image.images, "[HOST/]NAME[:TAG][@DIGEST]")->required();
  add("rm", "Remove images", skiff::cli::ImageRemove)
      ->add_option("image", args.image.images, "Names or ids")
      ->required();
  CLI::App* prune =
      add("prune", "Remove the pulled images that no container uses", skiff::cli::ImagePrune);
  prune->add_flag("-a,--all", args.image.all, "Also the unused images that were loaded from files");
  prune->add_flag("--build-cache", args.image.build_cache, "Also the cache of Dockerfile builds");
}

void AddCompose(CLI::App& app, Arguments& args) {
  namespace compose = skiff::cli::compose;
  compose::Options& options = args.compose;
  CLI::App* root = AddClient(app, args, "compose", "Run the services of a Compose file");
  root->require_subcommand(1);
  const auto add_list = [root](const char* names, std::vector<std::string>& to, const char* text) {
    root->add_option(names, to, text)->allow_extra_args(false);
  };
  add_list("-f,--file", options.project.files, "A Compose file; default: compose.yaml");
  add_list("--env-file", options.project.env_files, "Variables to interpolate; default: .env");
  add_list("--profile", options.project.profiles, "A profile to enable");
  root->add_option("-p,--project-name", options.project.name, "Default: the directory's name");
  root->add_option("--project-directory", options.project.directory, "Default: the first file's");
  const auto add = [&args, root](const char* name, const char* description, auto* run) {
    CLI::App* command = root->add_subcommand(name, description)->fallthrough();
    command->callback([&args, run] { args.result = Report(run(args.common, args.compose)); });
    return command;
  };
  CLI::App* up = add("up", "Create or update the services, and follow their logs", compose::Up);
  up->add_flag("-d,--detach", options.detach, "Return when the services have started");
  up->add_flag("--build", options.build, "Build images even if they exist");
  up->add_flag("--remove-orphans", options.remove_orphans, "Remove services that the file lacks");
  up->add_option("--data-dir", options.data_dir,
                 "For built images; default: the running cluster's");
  up->add_option("--timeout", options.timeout, "How long to wait for each service");
  CLI::App* down = add("down", "Remove the services", compose::Down);
  down->add_flag("-v,--volumes", options.volumes, "Also delete the named volumes and their data");
  down->add_flag("--remove-orphans", options.remove_orphans, "Remove services that the file lacks");
  down->add_option("--timeout", options.timeout, "How long to wait for the pods to stop");
  add("ps", "List the pods", compose::Ps);
  CLI::App* logs = add("logs", "Print the output of the services", compose::Logs);
  logs->add_flag("-f,--follow", options.follow, "Keep printing new lines");
  logs->add_option("--tail", options.tail, "Only the last lines of each pod");
  logs->add_option("service", options.services, "Default: all");
  add("convert", "Print the Kubernetes manifests", compose::PrintManifests);
}

void AddConvert(CLI::App& app, Arguments& args) {
  CLI::App* convert = app.add_subcommand("convert", "Print objects in another encoding");
  convert->add_option("-o,--output", args.encoding, "json, yaml or protobuf")
      ->check(CLI::IsMember({"json", "yaml", "protobuf"}));
  convert->add_option("--output-version", args.version, "Of their kind: autoscaling/v1");
  convert->add_option("file", args.file, "In any of the three; - for standard input")->required();
  convert->callback([&args] {
    args.result = Report(skiff::cli::Convert(args.file, args.encoding, args.version));
  });
}

void AddHost(CLI::App& app, Arguments& args) {
  app.add_subcommand("check", "What this host's kernel and rights allow")->callback([&args] {
    args.result = Report(skiff::cli::Check());
  });
  CLI::App* version = app.add_subcommand("version", "Print the version");
  version->add_flag("--client")->description("Accepted as in kubectl; no server is asked");
  version->callback([] { std::cout << kVersionLine << "\n"; });
  app.set_version_flag("--version", kVersionLine, "Print the version");
  // Parse() turns `help COMMAND` into `COMMAND --help`. This entry lists it.
  app.add_subcommand("help", "Print the help of a command: help get");
}

// Shows the default of each option that has one.
void ShowDefaults(CLI::App* command) {
  for (CLI::Option* option : command->get_options()) {
    if (option->get_items_expected_max() == 1) option->capture_default_str();
  }
  for (CLI::App* child : command->get_subcommands({})) ShowDefaults(child);
}

skiff::cli::OptionLookup OptionsOfCommand(const CLI::App* command) {
  return [command](const std::string& name) -> std::optional<skiff::cli::OptionFacts> {
    const CLI::Option* option = command->get_option_no_throw(name);
    if (option == nullptr) return std::nullopt;
    const std::vector<std::string>& names = option->get_lnames();
    return skiff::cli::OptionFacts{names.empty() ? "" : names[0],
                                   option->get_items_expected_max() > 0};
  };
}

int Parse(CLI::App& app, Arguments& args, std::vector<std::string> words) {
  skiff::cli::MoveCommandFirst(OptionsOfCommand(app.get_subcommand("get")), &words);
  if (words.empty()) {
    std::cerr << app.help();
    return static_cast<int>(CLI::ExitCodes::RequiredError);
  }
  if (words[0] == "help") {
    words.erase(words.begin());
    words.emplace_back("--help");
  }
  CLI::App* command = &app;
  std::string path = "skiff";
  for (const std::string& word : words) {
    if (word.starts_with('-') || command->get_subcommands({}).empty()) break;
    const auto named =
        command->get_subcommands([&](CLI::App* one) { return one->check_name(word); });
    if (named.empty()) {
      std::cerr << "error: unknown command \"" << word << "\" for \"" << path << "\"; `" << path
                << " --help` lists the commands\n";
      return static_cast<int>(CLI::ExitCodes::RequiredError);
    }
    command = named[0];
    path += " " + word;
  }
  // CLI11 would split a word in brackets, such as the shell command "[ -f a ]", at its commas.
  if (const auto dashes = std::find(words.begin(), words.end(), "--");
      (path == "skiff run" || path == "skiff exec" || path == "skiff test run" ||
       path == "skiff job run") &&
      dashes != words.end()) {
    args.after_dashes.assign(dashes + 1, words.end());
    words.erase(dashes, words.end());
  }
  words = skiff::cli::NormalizeOptions(OptionsOfCommand(command), words);
  std::reverse(words.begin(), words.end());  // CLI11 takes them from the back.
  try {
    app.parse(words);
  } catch (const CLI::ParseError& error) {
    return app.exit(error);
  }
  return args.result;
}

}  // namespace

int main(int argc, char** argv) {
  skiff::ReserveStandardDescriptors();
  signal(SIGCHLD, SIG_DFL);  // A parent that ignores it would hide the exit codes of helpers.
  skiff::cli::ReleaseRelocationTables();
  if (const auto status = skiff::cli::RunEnvtestStandIn({argv, argv + argc})) return *status;
  CLI::App app{"Skiff: Kubernetes as a library, and this program around it.", "skiff"};
  app.require_subcommand(1);
  Arguments args;
  AddRoles(app, args);
  AddTokens(app, args);
  AddMembers(app, args);
  AddSnapshots(app, args);
  skiff::cli::AddBackupCommands(app, [&args](const auto& status) { args.result = Report(status); });
  skiff::cli::AddRecoveryCommands(app,
                                  [&args](const auto& status) { args.result = Report(status); });
  AddObjects(app, args);
  AddPods(app, args);
  AddExecAndCopy(app, args);
  skiff::cli::DefineDashboard(
      AddClient(app, args, "dashboard", "Serve the web dashboard and print a login link"),
      &args.common, [&args](const absl::Status& status) { args.result = Report(status); });
  skiff::cli::DefineCertificateCommands(
      &app, [&args](const absl::Status& status) { args.result = Report(status); });
  AddImages(app, args);
  AddCompose(app, args);
  AddConvert(app, args);
  AddHost(app, args);
  skiff::cli::AddEnvtest(app, &args.result);
  const auto add_client = [&args](CLI::App& parent, const char* name, const char* help) {
    return AddClient(parent, args, name, help);
  };
  const skiff::cli::TestCommandContext context{add_client, &args.common, &args.after_dashes,
                                               &args.result};
  skiff::cli::AddJobCommands(app, context);
  skiff::cli::AddUploadCommands(app, context);
  skiff::cli::AddTestCommands(app, context);
  skiff::cli::AddReference(app);
  ShowDefaults(&app);
  return Parse(app, args, {argv + 1, argv + argc});
}
