#include "images/image_service.h"

#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "apiserver/http/pod_host.h"
#include "base/callback.h"
#include "base/status.h"
#include "images/command_pod.h"
#include "images/dockerfile/dockerfile_build.h"
#include "runtime/image/digest.h"
#include "sdk/images/image_definition.h"
#include "sdk/pods/workload_pods.h"

namespace skiff::images {
namespace {

constexpr int kMostImageThreads = 256;  // Further tasks wait for a thread.

absl::Status ImageServiceStopped() { return absl::UnavailableError("the cluster is closed"); }

// Calls the host until its subscription is destroyed.
class HostCallbacks {
 public:
  void Call(absl::FunctionRef<void()> call) {
    const MutexLock lock(&mutex_);
    if (detached_) return;
    const CallbackScope scope;
    CallHost([&] {
      call();
      return absl::OkStatus();
    }).IgnoreError();
  }
  void Detach() {
    const MutexLock lock(&mutex_);
    detached_ = true;
  }

 private:
  Mutex mutex_;
  bool detached_ ABSL_GUARDED_BY(mutex_) = false;
};

class BuildSubscription final : public Subscription {
 public:
  BuildSubscription(std::shared_ptr<HostCallbacks> callbacks,
                    std::shared_ptr<http::Cancellation> cancellation)
      : callbacks_(std::move(callbacks)), cancellation_(std::move(cancellation)) {}
  ~BuildSubscription() override {
    callbacks_->Detach();
    cancellation_->Cancel();
  }

 private:
  const std::shared_ptr<HostCallbacks> callbacks_;
  const std::shared_ptr<http::Cancellation> cancellation_;
};

std::function<void(const std::string&)> GuardedProgress(std::shared_ptr<HostCallbacks> callbacks,
                                                        const ImageBuildOptions& options) {
  return [callbacks = std::move(callbacks), report = options.on_progress](const std::string& text) {
    if (report) callbacks->Call([&] { report(text); });
  };
}

}  // namespace

ImageService::ImageService(ImageServiceOptions options)
    : options_(options), pool_(std::make_unique<ElasticPool>(kMostImageThreads)) {
  if (options_.simulates_pods || options_.puller == nullptr) return;
  const std::vector<std::string> abandoned = AbandonedCommandPods(*options_.puller->store());
  if (abandoned.empty()) return;
  const auto clean_up = [abandoned](const ImageTask& task) {
    DeleteAbandonedCommandPods(task, abandoned);
    return std::string();
  };
  Start(
      clean_up, [](const std::string&) {}, [](const absl::StatusOr<std::string>&) {})
      .IgnoreError();
}

void ImageService::Cancel() {
  const MutexLock lock(&mutex_);
  cancelled_ = true;
  for (const auto& cancellation : running_) cancellation->Cancel();
}

void ImageService::Stop() {
  Cancel();
  std::unique_ptr<ElasticPool> pool;  // Joins its threads after the lock is released.
  const MutexLock lock(&mutex_);
  pool = std::move(pool_);
}

absl::StatusOr<std::shared_ptr<http::Cancellation>> ImageService::Start(
    Work work, std::function<void(const std::string&)> on_progress, OnEnd on_end) {
  const auto cancellation = std::make_shared<http::Cancellation>();
  const MutexLock lock(&mutex_);
  if (cancelled_) return ImageServiceStopped();
  running_.insert(cancellation);
  pool_->Run([this, cancellation, work = std::move(work), on_progress = std::move(on_progress),
              on_end = std::move(on_end)] {
    absl::StatusOr<std::string> result = work({options_.puller, options_.nodes, options_.loop,
                                               options_.objects, cancellation.get(), on_progress});
    {
      const MutexLock done(&mutex_);
      running_.erase(cancellation);
      if (cancelled_ && !result.ok()) result = ImageServiceStopped();
    }
    on_end(std::move(result));
  });
  return cancellation;
}

absl::StatusOr<std::string> ImageService::RunAndWait(
    Work work, std::function<void(const std::string&)> on_progress, absl::Duration timeout) {
  Mutex mutex;
  CondVar ended;
  std::optional<absl::StatusOr<std::string>> result;
  const auto on_end = [&](absl::StatusOr<std::string> reference) {
    const MutexLock lock(&mutex);
    result = std::move(reference);
    ended.NotifyAll();
  };
  SKIFF_ASSIGN_OR_RETURN(const auto cancellation,
                         Start(std::move(work), std::move(on_progress), on_end));
  const MutexLock lock(&mutex);
  const auto has_ended = [&] { return result.has_value(); };
  if (!ended.AwaitFor(&mutex, timeout, has_ended)) cancellation->Cancel();
  ended.Await(&mutex, has_ended);
  const absl::StatusOr<std::string> reference = result.value_or(ImageServiceStopped());
  if (!absl::IsCancelled(reference.status())) return reference;
  return absl::DeadlineExceededError(absl::StrCat("timed out: ", reference.status().message()));
}

absl::StatusOr<std::string> ImageService::Snapshot(const ImageTask& task,
                                                   const ContainerImageQuery& query) {
  if (!query.name.empty()) SKIFF_RETURN_IF_ERROR(sdk::CheckNewImageName(query.name).status());
  SKIFF_ASSIGN_OR_RETURN(
      const api::ObjectPtr found,
      sdk::FindTargetPod(*task.objects, query.name_space, query.pod, query.container));
  const auto& pod = found->As<corev1::Pod>();
  const std::string container =
      query.container.empty() ? sdk::DefaultContainerOf(pod) : query.container;
  const std::string& name = pod.metadata().name();
  if (!apiserver::http::ContainerOf(pod, container).ok()) {
    return absl::NotFoundError(absl::StrCat("pod ", name, " has no container ", container));
  }
  const std::string subject = absl::StrCat("container ", container, " of pod ", name);
  auto reference = SnapshotContainer(
      task, pod, container, "snapshot of " + subject,
      {query.name, sdk::ClusterRepository(pod.metadata().namespace_(), "snapshot")});
  if (!reference.ok()) return Annotate(reference.status(), "cannot save " + subject);
  return reference;
}

absl::StatusOr<std::string> ImageService::Build(const ImageTask& task,
                                                const ImageDefinition& definition,
                                                const std::string& name_space,
                                                sdk::BuildInputs* inputs) {
  SKIFF_RETURN_IF_ERROR(sdk::CheckImageDefinition(definition));
  SKIFF_RETURN_IF_ERROR(options_.objects->Get({"namespaces", "", name_space}).status());
  if (!options_.simulates_pods) {
    auto reference = builder_.Build(task, definition, name_space, inputs);
    if (!reference.ok()) return Annotate(reference.status(), "cannot build the image");
    return reference;
  }
  std::string identity = definition.reference + definition.rootfs;
  if (definition.dockerfile) {
    const Dockerfile& settings = *definition.dockerfile;
    if (!inputs->HasContent()) return "";
    SKIFF_ASSIGN_OR_RETURN(const sdk::BuildContext context, OpenContextOf(task, settings, inputs));
    SKIFF_RETURN_IF_ERROR(CheckDockerfile(settings, context));
    if (!settings.tags.empty() && definition.steps.empty())
      return sdk::CheckNewImageName(settings.tags[0]);
    identity = context.text + settings.target;
  }
  for (const ImageStep& step : definition.steps) identity += sdk::ImageStepIdentity(step);
  return absl::StrCat(sdk::ClusterRepository(name_space, "simulated"), ":",
                      runtime::DigestHex(runtime::DigestOf(identity)).substr(0, 12));
}

absl::StatusOr<std::string> ImageService::SaveContainerImage(const ContainerImageQuery& query) {
  return RunAndWait([&](const ImageTask& task) { return Snapshot(task, query); },
                    [](const std::string&) {}, absl::InfiniteDuration());
}

ImageService::Work ImageService::LocalBuild(const ImageDefinition& definition,
                                            const std::string& name_space,
                                            const std::shared_ptr<sdk::Objects>& caller) {
  return [this, definition, name_space, caller](ImageTask task) {
    if (caller != nullptr) task.objects = caller.get();
    task.is_trusted = caller == nullptr;
    return Build(task, definition, name_space, &local_inputs_);
  };
}

absl::StatusOr<std::string> ImageService::BuildImage(const ImageDefinition& definition,
                                                     const ImageBuildOptions& options,
                                                     absl::Duration timeout,
                                                     const std::shared_ptr<sdk::Objects>& caller) {
  return RunAndWait(LocalBuild(definition, options.name_space, caller),
                    GuardedProgress(std::make_shared<HostCallbacks>(), options), timeout);
}

absl::StatusOr<std::unique_ptr<Subscription>> ImageService::StartImageBuild(
    const ImageDefinition& definition, const ImageBuildOptions& options,
    std::function<void(absl::StatusOr<std::string>)> on_end,
    const std::shared_ptr<sdk::Objects>& caller) {
  if (on_end == nullptr) return absl::InvalidArgumentError("on_end: want a function");
  const auto callbacks = std::make_shared<HostCallbacks>();
  SKIFF_ASSIGN_OR_RETURN(
      auto cancellation,
      Start(LocalBuild(definition, options.name_space, caller), GuardedProgress(callbacks, options),
            [callbacks, on_end = std::move(on_end)](const absl::StatusOr<std::string>& reference) {
              callbacks->Call([&] { on_end(reference); });
            }));
  return std::make_unique<BuildSubscription>(callbacks, std::move(cancellation));
}

}  // namespace skiff::images
