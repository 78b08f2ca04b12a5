#include "extensions/extensions.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "api/custom_kind.h"
#include "api/json_value.h"
#include "base/run_on_loop.h"
#include "base/status.h"
#include "k8s.io/apiextensions_apiserver/pkg/apis/apiextensions/v1/generated.pb.h"

namespace skiff::extensions {
namespace {

// RFC 1123 section 2.1, as Kubernetes has names of objects that are parts of others.
bool IsDnsLabel(const std::string& name) {
  const auto is_alphanumeric = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
  };
  return !name.empty() && name.size() <= 63 && is_alphanumeric(name.front()) &&
         is_alphanumeric(name.back()) && std::all_of(name.begin(), name.end(), [&](char c) {
           return is_alphanumeric(c) || c == '-';
         });
}

}  // namespace

absl::Status CheckRuntimes(const std::vector<CustomRuntime>& runtimes) {
  std::set<std::string> names = {"linux", "process", "fake"};
  for (const CustomRuntime& runtime : runtimes) {
    const std::string what = absl::StrCat("runtime \"", runtime.name, "\"");
    if (!IsDnsLabel(runtime.name)) {
      return absl::InvalidArgumentError(
          absl::StrCat(what, ": its name must be a DNS label, as \"my-vm\""));
    }
    if (!names.insert(runtime.name).second) {
      return absl::InvalidArgumentError(absl::StrCat(what, ": there is one of that name"));
    }
    if (!runtime.start || !runtime.stop) {
      return absl::InvalidArgumentError(
          absl::StrCat(what, ": it needs callbacks for both start and stop"));
    }
  }
  return absl::OkStatus();
}

absl::Status MakeRuntimeClasses(const std::vector<CustomRuntime>& runtimes, sdk::Objects* objects) {
  for (const CustomRuntime& runtime : runtimes) {
    const std::string name = api::JsonString(runtime.name);
    absl::Status made =
        objects
            ->Create(absl::StrCat("{\"apiVersion\":\"node.k8s.io/v1\",\"kind\":\"RuntimeClass\","
                                  "\"metadata\":{\"name\":",
                                  name, "},\"handler\":", name, "}"),
                     "")
            .status();
    if (!made.ok() && !absl::IsAlreadyExists(made)) return made;
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<HostedControllers>> HostedControllers::Make(
    const std::vector<Controller>& controllers, client::Client* client, sdk::Objects* objects,
    std::shared_ptr<LogSink> sink, Metrics* metrics, ControllerPlace place) {
  std::unique_ptr<HostedControllers> out(new HostedControllers());
  std::set<std::string> names;
  bool complete = true;
  for (const Controller& controller : controllers) {
    SKIFF_ASSIGN_OR_RETURN(CustomController::Definition definition,
                           CustomController::Check(controller, {}));
    if (!names.insert(controller.name).second) {
      return absl::InvalidArgumentError(
          absl::StrCat("controller \"", controller.name, "\": there are two of that name"));
    }
    complete = complete && definition.complete();
    out->hosted_.push_back({std::move(definition), place.worker, nullptr});
  }
  if (controllers.empty()) return out;
  out->client_ = client;
  out->objects_ = objects;
  out->sink_ = std::move(sink);
  out->metrics_ = metrics;
  out->loop_ = place.loop;
  if (out->loop_ == nullptr) {
    out->own_loop_ = std::make_unique<UvExecutor>("skiff-custom");
    out->loop_ = out->own_loop_.get();
  }
  for (Hosted& hosted : out->hosted_) {
    if (hosted.worker != nullptr) continue;
    out->own_workers_.push_back(std::make_unique<ThreadPool>(1));
    hosted.worker = out->own_workers_.back().get();
  }
  if (!complete) {
    out->definitions_ = std::make_unique<client::Informer>(
        client, out->loop_, api::ResourceOf<apiextensionsv1::CustomResourceDefinition>());
    out->definitions_->AddHandler(
        [hosted = out.get()](const auto&, const auto&) { hosted->Adjust(); });
  }
  return out;
}

std::unique_ptr<CustomController> HostedControllers::Run(const Hosted& hosted) {
  ControllerInterceptor* const interceptor = hosted.interceptor;
  auto out = std::make_unique<CustomController>(
      hosted.definition, interceptor != nullptr ? interceptor->client() : client_, loop_,
      hosted.worker, objects_, &closing_, &calls_, Logger(sink_, hosted.definition.controller.name),
      metrics_);
  if (interceptor != nullptr) out->Intercept(interceptor->objects(), [this] { RestartCrashed(); });
  out->Start();
  return out;
}

void HostedControllers::Intercept(
    absl::FunctionRef<ControllerInterceptor*(const std::string& name)> find) {
  for (Hosted& hosted : hosted_) hosted.interceptor = find(hosted.definition.controller.name);
}

void HostedControllers::RestartCrashed() {
  for (Hosted& hosted : hosted_) {
    if (closing_ || hosted.controller == nullptr || hosted.interceptor == nullptr) continue;
    if (!hosted.controller->Inspect().in_flight.empty() || !hosted.interceptor->TakeCrash()) {
      continue;
    }
    hosted.controller->Stop();
    ended_.push_back(std::move(hosted.controller));
    hosted.controller = Run(hosted);
  }
}

void HostedControllers::Adjust() {
  std::vector<api::ObjectPtr> definitions;
  if (definitions_ != nullptr) {
    for (const auto& [key, definition] : definitions_->objects()) definitions.push_back(definition);
  }
  for (Hosted& hosted : hosted_) {
    auto now = CustomController::Check(hosted.definition.controller, definitions);
    if (!now.ok()) continue;  // It was checked before.
    const bool same =
        now->resource == hosted.definition.resource && now->owned == hosted.definition.owned;
    if (hosted.controller != nullptr && same) continue;
    if (hosted.controller != nullptr) {
      hosted.controller->Stop();
      ended_.push_back(std::move(hosted.controller));
    }
    hosted.definition = *std::move(now);
    if (hosted.definition.complete()) hosted.controller = Run(hosted);
  }
}

std::vector<const CustomController*> HostedControllers::all() const {
  std::vector<const CustomController*> out;
  for (const Hosted& hosted : hosted_) {
    if (hosted.controller != nullptr) out.push_back(hosted.controller.get());
  }
  return out;
}

HostedControllers::~HostedControllers() { Stop(); }

void HostedControllers::OnLoop(absl::FunctionRef<void()> task) {
  if (loop_ == nullptr) return;  // There are none.
  RunOnLoop(loop_, task);
}

void HostedControllers::Start() {
  OnLoop([this] {
    Adjust();
    if (definitions_ != nullptr) definitions_->Start();
  });
}

void HostedControllers::Stop() {
  if (closing_.exchange(true)) return;
  OnLoop([this] {
    if (definitions_ != nullptr) definitions_->Stop();
    for (const Hosted& hosted : hosted_) {
      if (hosted.controller != nullptr) hosted.controller->Stop();
    }
  });
  calls_.Shut();
  calls_.AwaitEmpty();
  own_workers_.clear();
  if (own_loop_ != nullptr) own_loop_->Stop();
}

bool HostedControllers::Settled(absl::Duration within) const {
  const auto running = all();
  return std::all_of(running.begin(), running.end(),
                     [&](const auto* each) { return each->Settled(within); });
}

absl::Time HostedControllers::NextWake() const {
  absl::Time next = absl::InfiniteFuture();
  for (const CustomController* controller : all()) next = std::min(next, controller->NextWake());
  return next;
}

}  // namespace skiff::extensions
