// `skiff upload`.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>
#include <memory>

#include "absl/strings/str_format.h"
#include "base/status.h"
#include "cli/file_commands.h"
#include "cli/session.h"
#include "cli/transfers.h"
#include "sdk/progress_line.h"

namespace skiff::cli {
namespace {

struct UploadFlags {
  std::string source;
  std::string name;
  std::string ttl = "0";
  bool quiet = false;
  bool no_headers = false;
  std::vector<std::string> names;
};

absl::Status CreateUpload(Cluster& cluster, const UploadFlags& flags) {
  SKIFF_ASSIGN_OR_RETURN(const absl::Duration ttl, ParseDurationFlag("--ttl", flags.ttl));
  std::optional<TransferDisplay> display(std::in_place, flags.quiet);
  const UploadOptions options{flags.name, cluster.default_namespace(),
                              ttl == absl::ZeroDuration() ? absl::InfiniteDuration() : ttl,
                              display->callback()};
  SKIFF_ASSIGN_OR_RETURN(const Upload upload,
                         cluster.UploadFile(InputOfArgument(flags.source), options));
  display.reset();
  std::cout << upload.name << "\n";
  return absl::OkStatus();
}

absl::Status PrintUploads(Cluster& cluster, const UploadFlags& flags) {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<Upload> uploads,
                         cluster.ListUploads(cluster.default_namespace()));
  int width = 4;
  for (const Upload& upload : uploads)
    width = std::max(width, static_cast<int>(upload.name.size()));
  const auto print = [width](const std::string& name, const char* type, const std::string& size,
                             const std::string& digest) {
    std::cout << absl::StrFormat("%-*s   %-9s   %-10s   %s\n", width, name, type, size, digest);
  };
  if (!flags.no_headers) print("NAME", "TYPE", "SIZE", "DIGEST");
  for (const Upload& upload : uploads) {
    print(upload.name, upload.is_directory ? "directory" : "file", sdk::ByteCountText(upload.size),
          upload.digest);
  }
  return absl::OkStatus();
}

// An upload that fails does not keep the others from being deleted.
absl::Status DeleteUploads(Cluster& cluster, const UploadFlags& flags) {
  absl::Status last;
  for (const std::string& name : flags.names) {
    absl::Status status = cluster.DeleteUpload(name, cluster.default_namespace());
    if (status.ok()) {
      std::cout << "upload/" << name << " deleted\n";
      continue;
    }
    if (!last.ok()) std::cerr << "error: " << last.message() << "\n";
    last = std::move(status);
  }
  return last;
}

}  // namespace

void AddUploadCommands(CLI::App& app, const TestCommandContext& context) {
  const auto flags = std::make_shared<UploadFlags>();
  CLI::App* root = app.add_subcommand("upload", "Files and trees that many Jobs share");
  root->require_subcommand(1);
  const auto add = [&](const char* name, const char* help, auto* run) {
    return context.add_client(*root, name, help)->callback([context, flags, run] {
      const auto cluster = ConnectCluster(*context.common);
      const absl::Status status = cluster.ok() ? run(**cluster, *flags) : cluster.status();
      if (!status.ok()) std::cerr << "error: " << status.message() << "\n";
      *context.result = status.ok() ? 0 : 1;
    });
  };
  CLI::App* create = add("create", "Store a file or a tree, and print its name", CreateUpload);
  create->add_option("source", flags->source, "A file, a directory, or - for standard input")
      ->required();
  create->add_option("--name", flags->name, "Default: a generated one");
  create->add_option("--ttl", flags->ttl, "Delete it after this long; 0: never");
  create->add_flag("-q,--quiet", flags->quiet, "Show no progress bar");
  add("list", "List the uploads of the namespace", PrintUploads)
      ->alias("ls")
      ->add_flag("--no-headers", flags->no_headers, "Without the first line");
  add("delete", "Delete uploads; Jobs that have one keep its content", DeleteUploads)
      ->alias("rm")
      ->add_option("name", flags->names, "Their names")
      ->required();
}

}  // namespace skiff::cli
