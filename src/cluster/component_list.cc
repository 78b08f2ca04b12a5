#include "cluster/component_list.h"

namespace skiff::cluster {
namespace {

class StepComponent final : public Component {
 public:
  explicit StepComponent(Step step) : step_(std::move(step)) {}

  absl::Status Start() override { return step_.start ? step_.start() : absl::OkStatus(); }
  void Interrupt(const absl::Status& /*why*/) override {
    if (step_.interrupt) step_.interrupt();
  }
  absl::Status Stop(const StopRequest& /*request*/) override {
    if (step_.stop) step_.stop();
    return absl::OkStatus();
  }

 private:
  const Step step_;
};

}  // namespace

ComponentList::~ComponentList() {
  while (!components_.empty()) components_.pop_back();
}

Component& ComponentList::Add(Step step) { return Add<StepComponent>(std::move(step)); }

absl::Status ComponentList::Start(bool stop_pods, absl::Duration stop_timeout) {
  while (started_ < components_.size()) {
    // The component counts first, so that Stop also reaches one that throws.
    absl::Status status = components_[started_++]->Start();
    if (status.ok()) continue;
    Stop(stop_pods, stop_timeout).IgnoreError();
    return status;
  }
  return absl::OkStatus();
}

absl::Status ComponentList::Stop(bool stop_pods, absl::Duration timeout) {
  const StopRequest request{stop_pods, SystemClock().Monotonic() + timeout};
  const size_t count = std::exchange(started_, 0);
  absl::Status result;
  for (size_t i = count; i-- > 0;) components_[i]->Interrupt(ClosedError());
  for (size_t i = count; i-- > 0;) result.Update(components_[i]->Stop(request));
  for (size_t i = count; i-- > 0;) components_[i]->Release();
  return result;
}

}  // namespace skiff::cluster
