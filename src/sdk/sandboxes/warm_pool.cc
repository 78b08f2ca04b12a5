#include "sdk/sandboxes/warm_pool.h"

#include "base/rng.h"
#include "sdk/sandboxes/pool_pod.h"

namespace skiff::sdk {

WarmPool::WarmPool(ClusterAccess* cluster, const SandboxPoolOptions& options, corev1::Pod pod)
    : stock_(std::make_shared<PoolStock>(options.size)),
      filler_(cluster, stock_, options, std::move(pod)) {}

absl::StatusOr<std::unique_ptr<WarmPool>> WarmPool::Start(Cluster* cluster,
                                                          const SandboxPoolOptions& options) {
  SKIFF_ASSIGN_OR_RETURN(ClusterAccess* const access, ClusterAccess::Of(cluster));
  SKIFF_ASSIGN_OR_RETURN(
      corev1::Pod pod, OnLargeStack([&] { return PodOfPool(options, Rng::FromSystem().Uuid()); }));
  SKIFF_ASSIGN_OR_RETURN(const ClusterTraits traits, access->Traits());
  if (traits.foreign || traits.virtual_clock) {
    return absl::UnimplementedError(
        "cannot open a sandbox pool: it needs a current Skiff that runs on the real clock");
  }
  SandboxPoolOptions complete = options;
  if (complete.sandbox.name_space.empty()) complete.sandbox.name_space = "default";
  std::unique_ptr<WarmPool> pool(new WarmPool(access, complete, std::move(pod)));
  Executor::Task fill = [filler = &pool->filler_] { filler->Run(); };
  SKIFF_ASSIGN_OR_RETURN(pool->thread_, TaskThread::Start(&fill));
  return pool;
}

WarmPool::~WarmPool() { Stop(absl::ZeroDuration()).IgnoreError(); }

absl::StatusOr<std::unique_ptr<Sandbox>> WarmPool::Acquire(absl::Duration timeout) {
  std::string uid;
  return AcquireWithUid(timeout, &uid);
}

absl::StatusOr<std::unique_ptr<Sandbox>> WarmPool::AcquireWithUid(absl::Duration timeout,
                                                                  std::string* uid) {
  if (inherited()) return InheritedHandleError();
  using Outcome = PoolStock::Outcome;
  for (const WaitDeadline deadline(timeout);;) {
    SKIFF_ASSIGN_OR_RETURN(std::unique_ptr<PoolMember> member, stock_->Take());
    if (member == nullptr) {
      SKIFF_RETURN_IF_ERROR(Wait(1, deadline.left()));
      continue;
    }
    const absl::StatusOr<std::string> defect = member->FindDefect(stock_->checks_nodes());
    if (!defect.ok()) {
      stock_->EndTake(std::move(member), Outcome::kUndecided);
      return defect.status();
    }
    auto sandbox = defect->empty() ? member->Claim() : absl::UnavailableError(*defect);
    if (sandbox.ok()) *uid = member->uid();
    stock_->EndTake(std::move(member), sandbox.ok() ? Outcome::kAcquired : Outcome::kDefective);
    if (sandbox.ok()) return sandbox;
    // Each sandbox of a node that has gone silent takes seconds to fail.
    if (defect->empty() && deadline.passed()) {
      return absl::DeadlineExceededError(
          absl::StrCat("timed out acquiring a sandbox: ", sandbox.status().message()));
    }
  }
}

absl::Status WarmPool::Wait(size_t count, absl::Duration timeout) {
  SKIFF_ASSIGN_OR_RETURN(const auto wait, OpenWait(count, timeout));
  return AwaitItem(*wait).status();
}

absl::StatusOr<std::unique_ptr<Operation<size_t>>> WarmPool::OpenWait(size_t count,
                                                                      absl::Duration timeout) {
  if (inherited()) return InheritedHandleError();
  return stock_->WaitFor(count, timeout);
}

SandboxPoolStatus WarmPool::Status() const {
  if (inherited()) return {.last_error = std::string(InheritedHandleError().message())};
  return stock_->Status();
}

absl::Status WarmPool::Close() {
  return inherited() ? InheritedHandleError() : Stop(absl::Minutes(1));
}

absl::Status WarmPool::Stop(absl::Duration wait) {
  stock_->End(absl::UnavailableError("the sandbox pool is closed"));
  const MutexLock lock(&stop_mutex_);
  thread_.reset();
  return filler_.DeletePods(wait);
}

}  // namespace skiff::sdk

namespace skiff {

absl::StatusOr<std::unique_ptr<SandboxPool>> SandboxPool::Open(Cluster* cluster,
                                                               const SandboxPoolOptions& options) {
  return sdk::WarmPool::Start(cluster, options);
}

}  // namespace skiff
