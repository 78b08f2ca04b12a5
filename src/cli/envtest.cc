#include "cli/envtest.h"

#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <iostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/status.h"
#include "base/uv_executor.h"
#include "cli/envtest_flags.h"
#include "http/http_server.h"

namespace skiff::cli {
namespace {

namespace fs = std::filesystem;

constexpr const char* kStandIns[] = {"etcd", "kube-apiserver"};

int ExitStatus(const absl::Status& status) {
  if (!status.ok()) std::cerr << "error: " << status.message() << "\n";
  return status.ok() ? 0 : 1;
}

// Whether `link` can be replaced without losing a program that somebody else put there.
bool IsReplaceable(const fs::path& link, const fs::path& program) {
  std::error_code error;
  if (!fs::exists(link, error)) return true;  // Absent, or a dangling link.
  const fs::path target = fs::read_symlink(link, error);
  return target == program || target.filename() == "skiff";
}

absl::Status Link(const fs::path& link, const fs::path& target) {
  std::error_code error;
  if (fs::read_symlink(link, error) == target) return absl::OkStatus();
  // Test suites that run in parallel may fill the same directory.
  const std::string temporary = absl::StrCat(link.string(), ".", getpid());
  fs::create_symlink(target, temporary, error);
  if (!error) fs::rename(temporary, link, error);
  return error ? ErrnoStatus(error.value(), "cannot create " + link.string()) : absl::OkStatus();
}

std::optional<fs::path> FindKubectl() {
  const char* path = std::getenv("PATH");
  for (const absl::string_view folder : absl::StrSplit(path == nullptr ? "" : path, ':')) {
    std::error_code error;
    fs::path file = fs::absolute(fs::path(std::string(folder)) / "kubectl", error);
    if (fs::is_regular_file(file, error) && access(file.c_str(), X_OK) == 0) return file;
  }
  return std::nullopt;
}

absl::Status FillAssets(const std::string& given) {
  std::error_code error;
  const fs::path program = fs::read_symlink("/proc/self/exe", error);
  if (error) return ErrnoStatus(error.value(), "cannot find this program through /proc/self/exe");
  fs::create_directories(given, error);
  const fs::path directory = error ? fs::path() : fs::canonical(given, error);
  if (error) return ErrnoStatus(error.value(), "cannot create the directory \"" + given + "\"");
  for (const char* name : kStandIns) {
    if (IsReplaceable(directory / name, program)) continue;
    return absl::AlreadyExistsError(
        absl::StrCat("cannot create ", (directory / name).string(),
                     ": it exists and is not a link to skiff; choose another directory"));
  }
  for (const char* name : kStandIns) SKIFF_RETURN_IF_ERROR(Link(directory / name, program));
  if (!fs::exists(directory / "kubectl", error)) {
    if (const std::optional<fs::path> kubectl = FindKubectl()) {
      SKIFF_RETURN_IF_ERROR(Link(directory / "kubectl", *kubectl));
    } else {
      std::cerr << "Warning: kubectl is not on PATH; only suites that run it need it\n";
    }
  }
  std::cout << directory.string() << "\n";
  return absl::OkStatus();
}

// Blocks SIGTERM and SIGINT, also in the threads that start later, until Wait() takes one.
class StopSignals {
 public:
  StopSignals() {
    sigemptyset(&signals_);
    for (const int number : {SIGTERM, SIGINT}) sigaddset(&signals_, number);
    pthread_sigmask(SIG_BLOCK, &signals_, nullptr);
  }
  void Wait() const {
    int received = 0;
    sigwait(&signals_, &received);
  }

 private:
  sigset_t signals_{};
};

// Answers only the health check, because the API server has a store of its own.
absl::Status RunEtcd(StandInFlags flags) {
  const std::string url = flags.Take("listen-client-urls");
  absl::string_view address = url;
  if (!absl::ConsumePrefix(&address, "http://")) {
    return absl::InvalidArgumentError(
        absl::StrCat("--listen-client-urls: \"", url, "\" is not http://HOST:PORT"));
  }
  const StopSignals signals;
  UvExecutor loop("skiff-etcd");
  http::HttpServer server(&loop, {}, [](const std::shared_ptr<http::Exchange>& exchange) {
    exchange->Send(exchange->request().path == "/health"
                       ? http::Response::Text(200, R"({"health":"true"})", "application/json")
                       : http::Response::Text(501, "Skiff's etcd stand-in serves only /health\n"));
  });
  absl::Status status = server.Listen(std::string(address)).status();
  if (status.ok()) signals.Wait();
  server.Close();
  loop.Stop();
  return status;
}

absl::Status RunApiServer(StandInFlags flags) {
  SKIFF_ASSIGN_OR_RETURN(ApiServerSettings settings, ApiServerSettingsOf(std::move(flags)));
  for (const std::string& warning : settings.warnings) std::cerr << "Warning: " << warning << "\n";
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  setrlimit(RLIMIT_NOFILE, &files);
  const StopSignals signals;
  SKIFF_ASSIGN_OR_RETURN(
      const std::unique_ptr<Cluster> opened,
      server::OpenWithOverrides(std::move(settings.options), std::move(settings.overrides)));
  signals.Wait();
  return opened->Close(/*stop_pods=*/true);
}

}  // namespace

void AddEnvtest(CLI::App& app, int* result) {
  CLI::App* command = app.add_subcommand(
      "envtest", "Fill a KUBEBUILDER_ASSETS directory, so that envtest suites run on Skiff");
  const auto directory = std::make_shared<std::string>();
  command->add_option("directory", *directory, "Created if missing; its path is printed")
      ->required();
  command->callback([directory, result] { *result = ExitStatus(FillAssets(*directory)); });
}

std::optional<int> RunEnvtestStandIn(const std::vector<std::string>& argv) {
  const std::string name = argv.empty() ? "" : fs::path(argv[0]).filename().string();
  if (std::ranges::find(kStandIns, name) == std::end(kStandIns)) return std::nullopt;
  absl::StatusOr<StandInFlags> flags = StandInFlags::Parse({argv.begin() + 1, argv.end()});
  if (!flags.ok()) return ExitStatus(flags.status());
  // envtest reads the help to learn which optional flags exist, so it must list none of them.
  if (!flags->Take("help").empty()) {
    std::cout << "This is Skiff's stand-in for " << name << "; see `skiff help envtest`.\n";
    return 0;
  }
  return ExitStatus(name == "etcd" ? RunEtcd(*std::move(flags)) : RunApiServer(*std::move(flags)));
}

}  // namespace skiff::cli
