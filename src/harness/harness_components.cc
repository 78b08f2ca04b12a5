#include "harness/harness_components.h"

#include "base/status.h"

namespace skiff::harness {

absl::Status HarnessComponent::Start() {
  const ClusterOptions& options = base_.context.options;
  Harness::Parts parts;
  parts.control_plane = plane_.single();
  parts.members = plane_.group();
  parts.faults = plane_.write_faults();
  parts.nodes = nodes_.local();
  parts.hosted = hosted_.controllers();
  parts.stop_hosted = [this] { hosted_.StopControllers(); };
  parts.host_again = [this] { return hosted_.RestartControllers(); };
  parts.virtual_time = base_.loops.virtual_time();
  parts.front = base_.loops.front();
  parts.seed = base_.loops.seed();
  parts.restorable = options.data_dir.empty() && options.runtime == RuntimeKind::kFake &&
                     options.extensions.runtimes.empty();
  harness_ = std::make_unique<Harness>(std::move(parts));
  return absl::OkStatus();
}

absl::Status HarnessComponent::AdvanceUntilReady(sdk::Objects& objects) const {
  constexpr absl::Duration kLongestWait = absl::Minutes(2);
  SKIFF_RETURN_IF_ERROR(harness_->Settle(kLongestWait));
  for (absl::Duration passed;; passed += absl::Seconds(1)) {
    absl::Status ready;
    for (const std::string& name : nodes_.local()->names()) {
      ready.Update(objects.Wait({"nodes", "", name}, "condition=Ready", absl::ZeroDuration()));
    }
    if (ready.ok() || passed >= kLongestWait) return harness_->Seeded(ready);
    SKIFF_RETURN_IF_ERROR(harness_->Advance(absl::Seconds(1)));
  }
}

absl::Status TestApiComponent::Start() {
  if (!base_.context.options.test_api) return absl::OkStatus();
  TestApiParts parts;
  parts.cluster = cluster_;
  parts.control_plane = plane_.single();
  parts.client = plane_.host_client();
  parts.front = base_.loops.front();
  parts.hosted = hosted_.controllers();
  parts.virtual_clock = base_.loops.virtual_time() != nullptr;
  parts.certificates = certificates_();
  if (const auto& ca = base_.credentials.client_ca()) parts.authority = ca->current()->authority;
  api_ = std::make_unique<TestApi>(std::move(parts));
  hosted_.Intercept([this](const std::string& name) { return api_->InterceptorOf(name); });
  return absl::OkStatus();
}

absl::Status TestApiComponent::Stop(const StopRequest& /*request*/) {
  if (api_ != nullptr) api_->Stop();
  return absl::OkStatus();
}

absl::Status AutoAdvanceComponent::Start() {
  if (!base_.context.options.auto_advance) return absl::OkStatus();
  advance_ = std::make_unique<AutoAdvance>(
      AutoAdvance::Parts{base_.loops.virtual_time(), plane_.single(), nodes_.local(),
                         &harness_.get()->calls(), nodes_.pod_rules()});
  return absl::OkStatus();
}

absl::Status AutoAdvanceComponent::Stop(const StopRequest& /*request*/) {
  advance_.reset();
  return absl::OkStatus();
}

}  // namespace skiff::harness
