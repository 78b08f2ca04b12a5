#include "docker/daemon/daemon.h"

#include <sys/stat.h>

#include <cerrno>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "docker/daemon/parts.h"
#include "docker/http/server.h"

namespace skiff::docker {
namespace {

constexpr char kDaemonNamespace[] = "docker";

absl::Status CreateNamespace(const Context& context) {
  const Json manifest = JsonObject({{"apiVersion", "v1"},
                                    {"kind", "Namespace"},
                                    {"metadata", JsonObject({{"name", context.name_space}})}});
  const absl::Status created = context.objects->Create(manifest.ToString(), "").status();
  return absl::IsAlreadyExists(created) ? absl::OkStatus() : created;
}

}  // namespace

struct Daemon::Running {
  explicit Running(Context given) : context(std::move(given)) {
    context.name_space = kDaemonNamespace;
    context.events = &events;
    context.hooks = &hooks;
    context.stopping = &stopping;
  }

  absl::Status Start() {
    SKIFF_RETURN_IF_ERROR(server.Listen(context.socket_path));
    if (mkdir(context.directory.c_str(), 0700) != 0 && errno != EEXIST) {
      return ErrnoStatus(errno, context.directory);
    }
    SKIFF_RETURN_IF_ERROR(CreateNamespace(context));
    AddParts(context, &parts);
    for (const std::unique_ptr<Part>& part : parts.all()) {
      ++started;
      part->AddRoutes(&router);
      SKIFF_RETURN_IF_ERROR(part->Start());
    }
    return server.Start();
  }

  Context context;
  EventBus events;
  Hooks hooks;
  http::Cancellation stopping;
  PartList parts;
  size_t started = 0;
  Router router;
  Server server{&router, context.log};
};

Daemon::Daemon(std::function<void(Context*)> describe) : describe_(std::move(describe)) {}

Daemon::~Daemon() = default;

absl::Status Daemon::Start() {
  Context context;
  describe_(&context);
  if (context.socket_path.empty()) return absl::OkStatus();
  running_ = std::make_unique<Running>(std::move(context));
  return Annotate(running_->Start(), "option docker_socket");
}

void Daemon::Interrupt(const absl::Status& /*why*/) {
  if (running_ == nullptr) return;
  running_->stopping.Cancel();
  running_->server.Interrupt();
  for (size_t i = running_->started; i-- > 0;) running_->parts.all()[i]->Interrupt();
}

absl::Status Daemon::Stop(const StopRequest& /*request*/) {
  if (running_ == nullptr) return absl::OkStatus();
  running_->server.Stop();
  for (size_t i = running_->started; i-- > 0;) running_->parts.all()[i]->Stop();
  return absl::OkStatus();
}

void Daemon::Release() { running_.reset(); }

}  // namespace skiff::docker
