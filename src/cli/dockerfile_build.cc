#include "cli/dockerfile_build.h"

#include <fcntl.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <iostream>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/read_file.h"
#include "base/status.h"
#include "base/uv_executor.h"
#include "cli/build_cluster.h"
#include "cli/docker_login.h"
#include "cli/external_builder.h"
#include "images/base_image.h"
#include "images/dockerfile/dockerfile_build.h"
#include "images/dockerfile/step_cache.h"
#include "sdk/images/dockerfile_json.h"
#include "worker/nodes/images.h"

namespace skiff::cli {
namespace {

std::atomic<bool> build_was_interrupted = false;

// Turns SIGINT and SIGTERM into a cancellation while it exists. It blocks no signal, so child
// processes and what follows the build are not affected.
class BuildInterruption {
 public:
  explicit BuildInterruption(http::Cancellation* cancellation) {
    struct sigaction action {};
    action.sa_handler = [](int) { build_was_interrupted = true; };
    action.sa_flags = SA_RESTART | SA_RESETHAND;  // A second signal ends the process.
    sigaction(SIGINT, &action, &on_interrupt_);
    sigaction(SIGTERM, &action, &on_terminate_);
    thread_.Run([this, cancellation] {
      while (ended_.Sleep(absl::Milliseconds(50))) {
        if (build_was_interrupted) cancellation->Cancel();
      }
    });
  }
  ~BuildInterruption() {
    ended_.Cancel();
    sigaction(SIGINT, &on_interrupt_, nullptr);
    sigaction(SIGTERM, &on_terminate_, nullptr);
  }

 private:
  struct sigaction on_interrupt_ {};
  struct sigaction on_terminate_ {};
  http::Cancellation ended_;
  ThreadPool thread_{1};
};

// Sets `*lacks_means` if the failure is one that another builder may not have.
absl::Status BuildWithSkiff(const Dockerfile& settings, runtime::ImagePuller* puller,
                            bool* lacks_means) {
  http::Cancellation cancellation;
  const BuildInterruption interruption(&cancellation);
  SKIFF_ASSIGN_OR_RETURN(const sdk::BuildContext context,
                         sdk::OpenBuildContext(settings, puller->store()));
  sdk::FileDigests digests;
  images::BuildEnvironment environment{puller->store(), "default", &cancellation, &digests,
                                       /*is_trusted=*/true};
  environment.progress = [](const std::string& text) { std::cout << text << std::flush; };
  environment.proxy_variables =
      BuildArgumentsOf({"HTTP_PROXY", "HTTPS_PROXY", "FTP_PROXY", "NO_PROXY", "http_proxy",
                        "https_proxy", "ftp_proxy", "no_proxy"});
  environment.find_image = [&](const std::string& name) {
    const auto logins = [&]() -> absl::StatusOr<std::vector<runtime::RegistryCredential>> {
      SKIFF_ASSIGN_OR_RETURN(const ImageReference reference, ParseReference(name));
      return DockerLoginsFor(reference);
    };
    auto image = images::FindBaseImage(puller, {name, logins, settings.pull}, &cancellation,
                                       environment.progress);
    *lacks_means = !image.ok();
    return image;
  };
  BuildCluster cluster(environment, settings);
  environment.run_command = [&](const images::CommandStep& step, const runtime::Staging& staging,
                                const runtime::EntryFilter& filter) -> absl::StatusOr<std::string> {
    const absl::Status opened = cluster.Open();
    *lacks_means = !opened.ok();
    if (!opened.ok())
      return absl::UnavailableError(absl::StrCat("cannot run containers: ", opened.message()));
    return cluster.Run(step, staging, filter);
  };
  const absl::Status built = images::BuildDockerfile(environment, settings, context).status();
  if (built.ok() || !build_was_interrupted) return built;
  *lacks_means = false;
  return absl::CancelledError("the build was interrupted");
}

}  // namespace

absl::StatusOr<runtime::Image> BuildIntoStore(Dockerfile settings, runtime::ImageStore* store,
                                              const std::string& registries_file) {
  if (settings.network == "default" || settings.network == "bridge" ||
      settings.network == "private") {
    settings.network.clear();
  }
  SKIFF_ASSIGN_OR_RETURN(const auto puller, worker::MakePuller(store, registries_file));
  absl::Status built = sdk::CheckDockerfileSettings(settings);
  bool lacks_means = !built.ok();  // Another builder has networks of its own.
  if (built.ok()) built = BuildWithSkiff(settings, puller.get(), &lacks_means);
  if (!built.ok()) {
    const std::string builder = FindExternalBuilder();
    if (builder.empty() || !(lacks_means || absl::IsUnimplemented(built))) return built;
    std::cerr << "Warning: " << built.message() << "\nWarning: building with " << builder
              << " instead\n";
    SKIFF_RETURN_IF_ERROR(BuildExternally(builder, settings, store));
  }
  return store->Find(settings.tags.at(0));
}

std::map<std::string, std::string> BuildArgumentsOf(const std::vector<std::string>& pairs) {
  std::map<std::string, std::string> out;
  for (const std::string& pair : pairs) {
    const size_t equals = pair.find('=');
    if (equals != std::string::npos) {
      out[pair.substr(0, equals)] = pair.substr(equals + 1);
    } else if (const char* const value = std::getenv(pair.c_str())) {
      out[pair] = value;
    }
  }
  return out;
}

absl::Status AddBuildSecret(const std::string& option, Dockerfile* settings) {
  std::map<std::string, std::string> fields;
  for (const absl::string_view field : absl::StrSplit(option, ',')) {
    const std::pair<std::string, std::string> pair = absl::StrSplit(field, absl::MaxSplits('=', 1));
    fields[pair.first == "source" ? "src" : pair.first] = pair.second;
  }
  const std::string id = fields["id"];
  const std::string type = fields["type"];
  const std::string source = fields["src"].empty() ? id : fields["src"];
  const std::string variable = fields["env"].empty() ? source : fields["env"];
  if (id.empty() || fields.size() != 4 || (!type.empty() && type != "env" && type != "file")) {
    return absl::InvalidArgumentError("write --secret id=ID,src=FILE or --secret id=ID,env=NAME");
  }
  const char* const value = std::getenv(variable.c_str());
  if (type == "env" || !fields["env"].empty() ||
      (type.empty() && fields["src"].empty() && value != nullptr)) {
    if (value == nullptr) {
      return absl::NotFoundError(absl::StrCat("secret ", id, ": ", variable, " is not set"));
    }
    settings->secrets[id] = value;
    return absl::OkStatus();
  }
  const absl::StatusOr<std::string> content = ReadFileContents(source);
  if (content.ok()) settings->secrets[id] = *content;
  return Annotate(content.status(), "secret " + id);
}

absl::StatusOr<int> PruneBuildCache(runtime::ImageStore* store) {
  const images::BuildEnvironment environment{store};
  const Dockerfile settings;
  SKIFF_RETURN_IF_ERROR(BuildCluster(environment, settings).ChooseDirectory());
  SKIFF_ASSIGN_OR_RETURN(const images::PrunedSteps pruned, images::PruneCachedSteps(store, ""));
  SKIFF_RETURN_IF_ERROR(worker::RemoveContainerFiles(CacheMountsDirectory(*store)));
  return static_cast<int>(pruned.ids.size());
}

}  // namespace skiff::cli
