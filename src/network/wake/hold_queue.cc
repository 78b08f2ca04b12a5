#include "network/wake/hold_queue.h"

#include <sys/resource.h>

#include <algorithm>
#include <utility>

#include "base/fnv1a.h"

namespace skiff::network {
namespace {

constexpr size_t kMostHeldDatagramBytes = 16 << 20;
constexpr absl::Duration kShortestHoldRetry = absl::Milliseconds(2);
constexpr absl::Duration kLongestHoldRetry = absl::Milliseconds(500);

// A relayed connection has two sockets, and the API server and the Ingress proxy need most others.
size_t MostHeldOnNode() {
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  return std::clamp<size_t>(files.rlim_cur / 8, 16, 65536);
}

// Returns 0 if the pod has no port of that name.
int32_t TargetPortAt(const corev1::ServicePort& port, const corev1::Pod& pod) {
  const std::string& name = port.target_port().str_val();
  if (name.empty()) return port.target_port().int_val();
  for (const corev1::Container& container : pod.spec().containers()) {
    for (const corev1::ContainerPort& own : container.ports()) {
      if (own.name() == name && own.protocol() == port.protocol()) return own.container_port();
    }
  }
  return 0;
}

}  // namespace

HoldQueue::~HoldQueue() {
  context_->loop->Cancel(timer_);
  DropWaiting();
  while (!relayed_.empty()) Remove(relayed_.begin());
}

void HoldQueue::DropWaiting() {
  while (!waiting_.empty()) Remove(waiting_.begin());
}

void HoldQueue::Remove(Entries::iterator entry) {
  used_ |= entry->allowed;
  if (entry->connection != nullptr) --context_->connections;
  context_->datagram_bytes -= entry->datagram.size();
  (entry->relayed ? relayed_ : waiting_).erase(entry);
}

bool HoldQueue::TakeActivity() {
  return std::exchange(used_, false) || !relayed_.empty() ||
         std::ranges::any_of(waiting_, &Entry::allowed);
}

const NodeLayout& HoldQueue::LayoutOf(const Entry& entry) const {
  return *context_->node->LayoutOf(entry.flow.source.family());
}

bool HoldQueue::IsInternal(const Entry& entry) const {
  return std::ranges::any_of(service_->spec().cluster_ips(), [&](const std::string& text) {
    return Ip::Parse(text) == entry.flow.destination;
  });
}

PolicyQuery HoldQueue::QueryOf(const Entry& entry) const {
  const NodeLayout& node = LayoutOf(entry);
  const Ip& client = entry.flow.source;
  const bool published = entry.flow.destination == node.router();
  const corev1::ServiceSpec& spec = service_->spec();
  return {.client = client,
          .from_node =
              !published && (client == node.host_address() || client == node.machine_address()),
          .only_local = published ? spec.external_traffic_policy() == "Local"
                                  : IsInternal(entry) && spec.internal_traffic_policy() == "Local",
          .protocol = entry.flow.protocol};
}

PolicyVerdict HoldQueue::MayWake(const Entry& entry) const {
  const api::SleepState state = api::SleepState::Of(service_->object->meta());
  // The controller restores an annotation that a user's update has removed.
  PolicyVerdict verdict = state.pods.empty() ? PolicyVerdict::kUnknown : PolicyVerdict::kDenied;
  PolicyQuery query = QueryOf(entry);
  for (const corev1::Pod& pod : state.pods) {
    query.future_pod = &pod;
    query.port = static_cast<uint16_t>(TargetPortAt(entry.port, pod));
    const PolicyVerdict one = context_->check_policy(query);
    if (one == PolicyVerdict::kAllowed) return one;
    if (one == PolicyVerdict::kUnknown) verdict = one;
  }
  return verdict;
}

bool HoldQueue::HasRoomFor(const Entry& entry) const {
  // Datagrams are counted apart, so that a stream of them leaves room for connections.
  const bool is_datagram = entry.connection == nullptr;
  const auto alike = std::ranges::count_if(
      waiting_, [&](const Entry& other) { return (other.connection == nullptr) == is_datagram; });
  if (alike > service_->settings.max_held) return false;
  if (is_datagram) return context_->datagram_bytes <= kMostHeldDatagramBytes;
  // One Service gets half of the node's connections at most.
  const size_t most = MostHeldOnNode();
  return context_->connections <= most && static_cast<size_t>(alike) + relayed_.size() <= most / 2;
}

void HoldQueue::Add(const corev1::ServicePort& port, const FlowTuple& flow, UniqueFd socket,
                    std::string datagram) {
  if (socket.valid()) ++context_->connections;
  context_->datagram_bytes += datagram.size();
  const auto entry =
      waiting_.insert(waiting_.end(), Entry{port, flow, nullptr, std::move(datagram), Now()});
  if (socket.valid()) {
    entry->connection = std::make_unique<HeldConnection>(
        std::move(socket), context_->loop, &context_->pipes, [this, entry] { OnStage(entry); });
  }
  if (entry->connection != nullptr && !HasRoomFor(*entry)) {
    // A client that has closed has most likely given up, so it gives way to one that still waits.
    const auto gone = std::find_if(waiting_.begin(), entry, [](const Entry& other) {
      return other.connection != nullptr && other.connection->ClientHasClosed();
    });
    if (gone != entry) Remove(gone);
  }
  if (HasRoomFor(*entry)) return Step(entry);
  if (MayWake(*entry) == PolicyVerdict::kAllowed) signal_(Signal::kFull);
  Remove(entry);
}

void HoldQueue::Advance() {
  context_->loop->Cancel(timer_);
  timer_due_ = absl::InfiniteDuration();
  for (auto entry = waiting_.begin(); entry != waiting_.end();) Step(entry++);
}

void HoldQueue::AdvanceAt(absl::Duration time) {
  if (time >= timer_due_) return;
  context_->loop->Cancel(timer_);
  timer_due_ = time;
  timer_ = context_->loop->PostAfter(time - Now(), [this] { Advance(); });
}

void HoldQueue::PlanRetry(Entry* entry) {
  entry->next_attempt =
      Now() + std::clamp((Now() - entry->arrived) / 16, kShortestHoldRetry, kLongestHoldRetry);
  AdvanceAt(entry->next_attempt);
}

void HoldQueue::Step(Entries::iterator entry) {
  const absl::Duration deadline = entry->arrived + service_->settings.wake_timeout;
  if (Now() >= deadline) {
    signal_(Signal::kTimedOut);
    return Remove(entry);
  }
  AdvanceAt(deadline);
  if (entry->connection && entry->connection->stage() != HeldConnection::Stage::kWaiting) return;
  if (Now() < entry->next_attempt) return AdvanceAt(entry->next_attempt);
  const Progress progress = Forward(&*entry);
  if (progress == Progress::kRetries) PlanRetry(&*entry);
  if (progress == Progress::kOver) Remove(entry);
}

HoldQueue::Progress HoldQueue::Forward(Entry* entry) {
  const auto refused = [](PolicyVerdict verdict) {
    return verdict == PolicyVerdict::kDenied ? Progress::kOver : Progress::kRetries;
  };
  if (!entry->allowed) {
    if (const auto verdict = MayWake(*entry); verdict != PolicyVerdict::kAllowed) {
      return refused(verdict);
    }
    entry->allowed = true;
    signal_(Signal::kHeld);
  }
  const NodeLayout& node = LayoutOf(*entry);
  const FlowTuple& flow = entry->flow;
  PolicyQuery query = QueryOf(*entry);
  std::vector<Backend> backends = service_->Backends(entry->port, node, query.only_local);
  // An outside client could not know on which node the pod would start.
  if (backends.empty() && !IsInternal(*entry)) {
    backends = service_->Backends(entry->port, node, /*only_local=*/false);
  }
  if (backends.empty()) return Progress::kWaits;
  const bool sticky = service_->spec().session_affinity() == "ClientIP";
  const uint64_t choice = sticky ? Fnv1a(flow.source.Bytes()) : context_->loop->rng().Next();
  entry->backend = backends[choice % backends.size()];
  query.address = entry->backend.address;
  query.port = entry->backend.port;
  if (const auto verdict = context_->check_policy(query); verdict != PolicyVerdict::kAllowed) {
    return refused(verdict);
  }
  if (sticky) {
    context_->remember(flow.source, {flow.destination, flow.protocol, flow.destination_port},
                       entry->backend);
  }
  const WakeListener& listener = *context_->listeners.at(node.family());
  if (entry->connection == nullptr) {
    return listener.Send(flow, entry->backend, entry->datagram).ok() ? Progress::kOver
                                                                     : Progress::kRetries;
  }
  absl::StatusOr<UniqueFd> server = listener.Connect(flow, entry->backend);
  return server.ok() && entry->connection->Connect(*std::move(server)).ok() ? Progress::kWaits
                                                                            : Progress::kRetries;
}

void HoldQueue::OnStage(Entries::iterator entry) {
  const HeldConnection::Stage stage = entry->connection->stage();
  used_ = true;
  if (stage == HeldConnection::Stage::kWaiting) return PlanRetry(&*entry);
  if (stage == HeldConnection::Stage::kEnded) return Remove(entry);
  if (!std::exchange(entry->relayed, true)) relayed_.splice(relayed_.end(), waiting_, entry);
}

}  // namespace skiff::network
