#include "cli/images.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <iomanip>
#include <iostream>
#include <map>

#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "base/clock.h"
#include "base/mutex.h"
#include "base/read_file.h"
#include "base/status.h"
#include "base/uv_executor.h"
#include "cli/docker_login.h"
#include "cli/dockerfile_build.h"
#include "cli/running_cluster.h"
#include "images/dockerfile/step_cache.h"
#include "sdk/images/build_context.h"
#include "sdk/images/image_inputs.h"
#include "worker/nodes/images.h"

namespace skiff::cli {
namespace {

absl::StatusOr<std::unique_ptr<runtime::ImageStore>> OpenImagesOf(const std::string& given) {
  SKIFF_ASSIGN_OR_RETURN(const std::string data_dir, FindDataDir(given));
  return worker::OpenImages(data_dir);
}

// An image whose tag has moved on is known by its digests alone.
const std::vector<std::string>& ShownNames(const runtime::Image& image) {
  return image.references.empty() ? image.digests : image.references;
}

void PrintImage(const char* verb, const std::string& name, const runtime::Image& image) {
  std::cout << verb << " " << name << " (" << image.id.substr(0, 19) << ", "
            << image.layer_dirs.size() << " layers, " << image.size_bytes / 1024 << " KiB)\n";
}

// Writes a line to standard error for each finished layer, and the running total between them: in
// place on a terminal, otherwise as a line every two seconds.
class PullMeter {
 public:
  ~PullMeter() { std::cerr << erase_; }

  void Update(const runtime::LayerProgress& layer) {
    const MutexLock lock(&mutex_);
    layers_[layer.digest] = layer;
    if (layer.complete) {
      std::cerr << absl::StrFormat("%slayer %s: %.1f MiB, complete\n", erase_,
                                   layer.digest.substr(7, 12), Mebibytes(layer.total_bytes));
      return;
    }
    const absl::Duration now = clock_.Monotonic();
    if (now - shown_ < (erase_.empty() ? absl::Seconds(2) : absl::Milliseconds(100))) return;
    shown_ = now;
    int64_t received = 0;
    int64_t total = 0;
    for (const auto& [digest, each] : layers_) {
      received += each.received_bytes;
      total += each.total_bytes;
    }
    std::cerr << absl::StrFormat("%sdownloading: %.1f of %.1f MiB%s", erase_, Mebibytes(received),
                                 Mebibytes(total), erase_.empty() ? "\n" : "");
  }

 private:
  static double Mebibytes(int64_t bytes) { return static_cast<double>(bytes) / (1 << 20); }

  const std::string erase_ = isatty(STDERR_FILENO) != 0 ? "\r\033[K" : "";
  const SystemClock clock_{};
  Mutex mutex_;
  std::map<std::string, runtime::LayerProgress> layers_ ABSL_GUARDED_BY(mutex_);
  absl::Duration shown_ ABSL_GUARDED_BY(mutex_) = clock_.Monotonic();
};

// Turns SIGINT and SIGTERM into a cancellation, so that an interrupted pull removes its files.
class CancelOnSignal {
 public:
  explicit CancelOnSignal(http::Cancellation* cancellation) {
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &signals, nullptr);
    thread_.Run([signals, cancellation] {
      int number = 0;
      sigwait(&signals, &number);
      cancellation->Cancel();
    });
  }
  ~CancelOnSignal() { kill(getpid(), SIGTERM); }  // Ends the wait; the signal stays blocked.

 private:
  ThreadPool thread_{1};
};

absl::Status PrintStoredImage(const char* verb, const runtime::ImageStore& store,
                              const std::string& name) {
  SKIFF_ASSIGN_OR_RETURN(const runtime::Image image, store.Find(name));
  PrintImage(verb, name, image);
  return absl::OkStatus();
}

// A regular file is replaced only by a whole archive. A device or pipe is written directly.
absl::Status WriteOutputFile(const std::string& path,
                             absl::FunctionRef<absl::Status(int fd)> write) {
  struct stat info {};
  const bool direct = lstat(path.c_str(), &info) == 0 && !S_ISREG(info.st_mode);
  std::string written = direct ? path : path + ".XXXXXX";
  const UniqueFd fd(direct ? open(path.c_str(), O_WRONLY | O_TRUNC | O_CLOEXEC)
                           : mkostemp(written.data(), O_CLOEXEC));
  if (!fd.valid()) return ErrnoStatus(errno, path);
  absl::Status status = write(fd.get());
  if (direct) return status;
  if (status.ok() && (fsync(fd.get()) != 0 || rename(written.c_str(), path.c_str()) != 0)) {
    status = ErrnoStatus(errno, path);
  }
  if (!status.ok()) unlink(written.c_str());
  return status;
}

// Reads standard input into `directory`. It is a context as a tar, or else a Dockerfile alone.
absl::Status ReceiveContext(const std::string& directory, Dockerfile* settings) {
  const std::string path = directory + "/Dockerfile";
  SKIFF_RETURN_IF_ERROR(WriteOutputFile(path, [](int fd) {
    return sdk::PackBuildInput(runtime::ReadFrom(STDIN_FILENO), fd).status();
  }));
  settings->context = sdk::IsTarFile(path) ? path : directory;
  if (settings->path == "-") settings->path.clear();
  return absl::OkStatus();
}

}  // namespace

absl::Status ImageLoad(const ImageOptions& options) {
  SKIFF_ASSIGN_OR_RETURN(const auto store, OpenImagesOf(options.data_dir));
  SKIFF_ASSIGN_OR_RETURN(const std::vector<runtime::Image> loaded,
                         options.file == "-" ? store->LoadStandardInput(options.name)
                                             : store->Load(options.file, options.name));
  for (const runtime::Image& image : loaded) {
    for (const std::string& reference : image.references) PrintImage("loaded", reference, image);
  }
  return absl::OkStatus();
}

absl::Status ImageImport(const ImageOptions& options) {
  SKIFF_RETURN_IF_ERROR(sdk::CheckNewImageName(options.name).status());
  SKIFF_ASSIGN_OR_RETURN(const auto store, OpenImagesOf(options.data_dir));
  runtime::ByteSource tar = runtime::ReadFrom(STDIN_FILENO);
  if (options.file != "-") {
    SKIFF_ASSIGN_OR_RETURN(tar, sdk::LocalInputs().Open({options.file, /*is_rootfs=*/true}));
  }
  sdk::ImageConfig config;
  if (!options.command.empty()) config.SetCommand(options.command);
  const auto name = sdk::ImportRootfs(store.get(), tar, std::move(config), {options.name});
  if (!name.ok()) return Annotate(name.status(), "cannot import " + options.file);
  return PrintStoredImage("imported", *store, *name);
}

absl::Status ImageBuild(const ImageOptions& options) {
  Dockerfile settings{.context = options.context,
                      .path = options.file,
                      .target = options.target,
                      .args = BuildArgumentsOf(options.arguments),
                      .no_cache = options.no_cache,
                      .pull = options.pull,
                      .network = options.network};
  SKIFF_ASSIGN_OR_RETURN(settings.tags.emplace_back(), sdk::CheckNewImageName(options.name));
  for (const std::string& label : options.labels) {
    settings.labels.insert(absl::StrSplit(label, absl::MaxSplits('=', 1)));
  }
  for (const std::string& secret : options.secrets) {
    SKIFF_RETURN_IF_ERROR(AddBuildSecret(secret, &settings));
  }
  SKIFF_ASSIGN_OR_RETURN(const auto store, OpenImagesOf(options.data_dir));
  std::unique_ptr<runtime::Staging> scratch;
  if (options.context == "-") {
    SKIFF_ASSIGN_OR_RETURN(scratch, store->NewStaging());
    SKIFF_RETURN_IF_ERROR(ReceiveContext(scratch->path(), &settings));
  } else if (options.file == "-") {
    SKIFF_ASSIGN_OR_RETURN(settings.text, ReadDescriptorContents(STDIN_FILENO, "standard input"));
    if (settings.text.empty()) return absl::InvalidArgumentError("standard input is empty");
    settings.path.clear();
  } else if (std::error_code error; std::filesystem::exists(options.file, error) &&
                                    std::filesystem::is_directory(options.context, error) &&
                                    !std::filesystem::equivalent(options.context, ".", error)) {
    settings.path = std::filesystem::absolute(options.file, error);
  }
  SKIFF_ASSIGN_OR_RETURN(const runtime::Image image,
                         BuildIntoStore(settings, store.get(), options.registries));
  PrintImage("built", settings.tags[0], image);
  return absl::OkStatus();
}

absl::Status ImageSave(const ImageOptions& options) {
  const bool to_output = options.file.empty() || options.file == "-";
  if (to_output && isatty(STDOUT_FILENO) != 0) {
    return absl::InvalidArgumentError("the archive would go to a terminal: use -o FILE or a pipe");
  }
  SKIFF_ASSIGN_OR_RETURN(const auto store, OpenImagesOf(options.data_dir));
  http::Cancellation cancellation;
  const auto save = [&](int fd) {
    return runtime::SaveImages(store.get(), options.images, fd, &cancellation);
  };
  if (to_output) return save(STDOUT_FILENO);
  const CancelOnSignal interruption(&cancellation);
  return WriteOutputFile(options.file, save);
}

absl::Status ImagePush(const ImageOptions& options) {
  SKIFF_ASSIGN_OR_RETURN(const auto store, OpenImagesOf(options.data_dir));
  SKIFF_ASSIGN_OR_RETURN(const auto puller, worker::MakePuller(store.get(), options.registries));
  runtime::PushRequest request;
  request.image = options.source;
  SKIFF_ASSIGN_OR_RETURN(
      const std::string name,
      sdk::CheckNewImageName(options.name.empty() ? request.image : options.name));
  SKIFF_ASSIGN_OR_RETURN(request.destination, ParseReference(name));
  if (request.destination.registry == runtime::kClusterRegistry) {
    return absl::InvalidArgumentError(absl::StrCat(
        runtime::kClusterRegistry, " is no registry: name a destination after the image"));
  }
  request.credentials = DockerLoginsFor(request.destination);
  request.progress = [](const std::string& line) { std::cerr << line << "\n"; };
  http::Cancellation cancellation;
  const CancelOnSignal interruption(&cancellation);
  const auto digest = runtime::PushImage(store.get(), puller->config(), request, &cancellation);
  if (!digest.ok()) return Annotate(digest.status(), "cannot push " + name);
  std::cout << "pushed " << name << "@" << *digest << "\n";
  return absl::OkStatus();
}

absl::Status ImageList(const ImageOptions& options) {
  SKIFF_ASSIGN_OR_RETURN(const auto store, OpenImagesOf(options.data_dir));
  std::cout << std::left << std::setw(50) << "IMAGE" << std::setw(16) << "ID"
            << "SIZE\n";
  for (const runtime::Image& image : store->List()) {
    for (const std::string& reference : ShownNames(image)) {
      if (!options.all && images::IsCachedStep(reference)) continue;
      std::cout << std::left << std::setw(50) << reference + " " << std::setw(16)
                << image.id.substr(7, 12) << image.size_bytes / 1024 << " KiB\n";
    }
  }
  return absl::OkStatus();
}

absl::Status ImagePull(const ImageOptions& options) {
  SKIFF_ASSIGN_OR_RETURN(const auto store, OpenImagesOf(options.data_dir));
  SKIFF_ASSIGN_OR_RETURN(const auto puller, worker::MakePuller(store.get(), options.registries));
  // Credential helpers must not inherit the blocked signals.
  std::map<std::string, std::vector<runtime::RegistryCredential>> logins;
  for (const std::string& name : options.images) {
    SKIFF_ASSIGN_OR_RETURN(const ImageReference reference, ParseReference(name));
    logins[name] = DockerLoginsFor(reference);
  }
  http::Cancellation cancellation;
  const CancelOnSignal interruption(&cancellation);
  for (const std::string& name : options.images) {
    SKIFF_ASSIGN_OR_RETURN(const ImageReference reference, ParseReference(name));
    absl::StatusOr<runtime::Image> image;
    {
      PullMeter meter;
      const auto progress = [&meter](const runtime::LayerProgress& layer) { meter.Update(layer); };
      image = puller->Pull({name, logins[name], progress}, &cancellation);
    }
    if (!image.ok()) return Annotate(image.status(), "cannot pull " + reference.Key());
    PrintImage("pulled", reference.Key(), *image);
  }
  return absl::OkStatus();
}

absl::Status ImageRemove(const ImageOptions& options) {
  SKIFF_ASSIGN_OR_RETURN(const auto store, OpenImagesOf(options.data_dir));
  for (const std::string& name : options.images) {
    SKIFF_RETURN_IF_ERROR(store->Remove(name));
    std::cout << "removed " << name << "\n";
  }
  return absl::OkStatus();
}

absl::Status ImagePrune(const ImageOptions& options) {
  SKIFF_ASSIGN_OR_RETURN(const auto store, OpenImagesOf(options.data_dir));
  if (options.build_cache) {
    SKIFF_ASSIGN_OR_RETURN(const int steps, PruneBuildCache(store.get()));
    std::cout << "removed " << steps << " cached steps\n";
  }
  SKIFF_ASSIGN_OR_RETURN(const std::vector<runtime::Image> removed, store->Prune(options.all));
  for (const runtime::Image& image : removed) {
    for (const std::string& name : ShownNames(image)) PrintImage("removed", name, image);
  }
  return absl::OkStatus();
}

}  // namespace skiff::cli
