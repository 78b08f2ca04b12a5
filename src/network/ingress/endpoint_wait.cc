#include "network/ingress/endpoint_wait.h"

#include <utility>
#include <vector>

#include "network/wake/service_gate.h"

namespace skiff::network::ingress {
namespace {

// The route table may be behind the gate, or ahead of it.
EndpointWait::Group GroupWith(const EndpointWait::Group& group,
                              const std::vector<Backend>& backends) {
  std::vector<Endpoint> endpoints;
  for (const auto& [address, port] : backends) {
    endpoints.push_back({address.is_v6() ? address.value() : MappedIpv4(address.v4()), port});
  }
  if (endpoints == group->endpoints) return group;
  const auto current = std::make_shared<EndpointGroup>();
  current->endpoints = std::move(endpoints);
  current->protocol = group->protocol;
  current->salt = group->salt;
  current->next = group->next.fetch_add(1, std::memory_order_relaxed);
  return current;
}

}  // namespace

EndpointWait::EndpointWait(Group group, Executor* loop) : group_(std::move(group)), loop_(loop) {
  group_->gate->Enter();
}

EndpointWait::~EndpointWait() {
  if (timer_ != 0) loop_->Cancel(timer_);
  group_->gate->Leave(this, timed_out_);
}

void EndpointWait::Start(Callback done) {
  done_ = std::move(done);
  Try();
}

void EndpointWait::Try() {
  if (!done_) return;
  const auto changed = [loop = loop_, weak = weak_from_this()] {
    loop->Post([weak] {
      if (const auto self = weak.lock()) self->Try();
    });
  };
  const ServiceGate::Passage passage = group_->gate->Pass(this, group_->port_name, changed);
  switch (passage.outcome) {
    case ServiceGate::Outcome::kPlainService:
      return Finish(group_);
    case ServiceGate::Outcome::kOpen:
      return Finish(GroupWith(group_, passage.backends));
    case ServiceGate::Outcome::kFull:
      return Finish(absl::UnavailableError("too many requests are waiting for the Service"));
    case ServiceGate::Outcome::kHeld:
      break;
  }
  if (timer_ != 0) return;
  timer_ = loop_->PostAfter(passage.timeout, [this] {
    timed_out_ = true;
    Finish(absl::UnavailableError("the Service did not wake in time"));
  });
}

void EndpointWait::Finish(const absl::StatusOr<Group>& result) {
  const auto self = shared_from_this();
  if (timer_ != 0) loop_->Cancel(std::exchange(timer_, 0));
  std::exchange(done_, nullptr)(result);
}

}  // namespace skiff::network::ingress
