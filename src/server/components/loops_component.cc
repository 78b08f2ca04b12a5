#include "server/components/loops_component.h"

#include "base/status.h"

namespace skiff::server {

absl::Status LoopsComponent::Start() {
  constexpr int kPoolThreads = 4;
  const bool is_virtual = options_.clock == ClockKind::kVirtual;
  SKIFF_RETURN_IF_ERROR(CheckDescriptors(is_virtual && !options_.auto_advance));
  if (is_virtual) {
    seed_ = options_.seed.has_value() ? *options_.seed : Rng::FromSystem().Next();
    auto time = std::make_unique<VirtualTime>(seed_, options_.permute_order, /*paced=*/false,
                                              /*starts_now=*/options_.auto_advance);
    virtual_time_ = time.get();
    loops_ = std::move(time);
  } else {
    loops_ = std::make_unique<ThreadLoops>(kPoolThreads);
  }
  front_ = loops_->New("skiff-front");
  return absl::OkStatus();
}

void LoopsComponent::Release() {
  std::unique_ptr<Loop> front;
  {
    const MutexLock lock(&release_mutex_);
    front = std::move(front_);
  }
  front.reset();
  loops_.reset();
}

bool LoopsComponent::InFrontLoop() const {
  const MutexLock lock(&release_mutex_);
  return front_ != nullptr && front_->InLoop();
}

}  // namespace skiff::server
