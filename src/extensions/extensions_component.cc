#include "extensions/extensions_component.h"

#include "base/status.h"
#include "extensions/custom_admission.h"

namespace skiff::extensions {

absl::StatusOr<apiserver::AdmissionPlugins> ExtensionsComponent::MakeAdmission() const {
  return HostedAdmission(extensions_.admission, armed_);
}

absl::Status ExtensionsComponent::Install(ControllerSurroundings surroundings) {
  surroundings_ = std::move(surroundings);
  SKIFF_RETURN_IF_ERROR(MakeRuntimeClasses(extensions_.runtimes, surroundings_.objects));
  *armed_ = true;
  return MakeControllers();
}

absl::Status ExtensionsComponent::MakeControllers() {
  controllers_.reset();
  ControllerPlace place;
  if (VirtualTime* const time = surroundings_.virtual_time) {
    virtual_loop_ = time->New("skiff-custom");
    place = {virtual_loop_.get(), time->pool()};
  }
  SKIFF_ASSIGN_OR_RETURN(
      controllers_,
      HostedControllers::Make(extensions_.controllers, surroundings_.client, surroundings_.objects,
                              surroundings_.sink, surroundings_.metrics, place));
  if (find_interceptor_) controllers_->Intercept(find_interceptor_);
  return absl::OkStatus();
}

void ExtensionsComponent::Intercept(FindInterceptor find) {
  find_interceptor_ = std::move(find);
  controllers_->Intercept(find_interceptor_);
}

void ExtensionsComponent::StartControllers() {
  OnControllerThread([this] { controllers_->Start(); });
}

void ExtensionsComponent::StopControllers() {
  if (controllers_ != nullptr) OnControllerThread([this] { controllers_->Stop(); });
}

absl::Status ExtensionsComponent::RestartControllers() {
  SKIFF_RETURN_IF_ERROR(MakeControllers());
  StartControllers();
  return absl::OkStatus();
}

absl::Status ExtensionsComponent::Stop(const StopRequest& /*request*/) {
  StopControllers();
  if (virtual_loop_ != nullptr) virtual_loop_->Stop();
  return absl::OkStatus();
}

void ExtensionsComponent::Release() {
  controllers_.reset();
  virtual_loop_.reset();
}

// In virtual time the controllers have no thread of their own, and run on the driver.
void ExtensionsComponent::OnControllerThread(absl::FunctionRef<void()> task) const {
  if (surroundings_.virtual_time == nullptr) return task();
  surroundings_.virtual_time->Run(task);
}

}  // namespace skiff::extensions
