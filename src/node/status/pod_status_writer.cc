#include "node/status/pod_status_writer.h"

#include <google/protobuf/util/message_differencer.h>

#include "absl/algorithm/container.h"
#include "api/containers.h"
#include "api/same.h"
#include "client/run_protocol.h"
#include "node/containers/run_outputs.h"
#include "node/devices/device_allocator.h"
#include "node/pods/pod_status.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kLongestStatusDelay = absl::Milliseconds(500);
constexpr absl::Duration kLongestReplacementDelay = absl::Seconds(2);
// How long a Job's container runs, with its set-up, before its start gets a status of its own.
constexpr absl::Duration kShortRun = absl::Milliseconds(15);

// Returns how much longer the first report of a running container of `run` is to wait. The write of
// an exit would have to wait for that report, and the Job's status would be written twice more.
absl::Duration ShortRunDelay(const PodRecord& pod, absl::Time now) {
  const auto& typed = pod.object->As<corev1::Pod>();
  if (!pod.runtime->HasShims() || !pod.state || pod.state->containers.size() != 1 ||
      typed.status().phase() != "Pending" || !client::IsRunPod(typed.metadata())) {
    return absl::ZeroDuration();
  }
  const runtime::ContainerState& container = pod.state->containers.front();
  if (container.phase != runtime::ContainerPhase::kRunning || now < container.started_at) {
    return absl::ZeroDuration();
  }
  return container.started_at + kShortRun - now;
}

// Returns whether the container was stopped for a new image and is about to start with it, while
// the API still shows it running.
bool AwaitsReplacement(const PodRecord& pod, const corev1::Container& container) {
  const std::string& name = container.name();
  const runtime::ContainerState* state = FindContainer(pod.state, name);
  if (state == nullptr || state->phase != runtime::ContainerPhase::kExited ||
      state->image.empty() || state->image == container.image()) {
    return false;
  }
  const auto stopped = pod.memory.resize.ended.find(name);
  const auto* reported = api::FindContainerStatus(pod.object->As<corev1::Pod>(), name);
  return stopped != pod.memory.resize.ended.end() && stopped->second == state->attempt &&
         !pod.memory.failures.contains(name) && reported != nullptr &&
         reported->state().has_running();
}

// Returns whether `status` is to be withheld because containers await their replacement, and notes
// their exits. `write` is called when the delay is over. The kubelet of Kubernetes stops and starts
// such a container within one sync, so its clients do not see the pod become unready in between.
bool DelaysForReplacement(const NodeContext& node, PodRecord& pod, const corev1::PodStatus& status,
                          std::function<void()> write) {
  if (!node.running || pod.object->meta().has_deletion_timestamp()) return false;
  const bool is_first = pod.reporting.replaced.empty();
  const auto& containers = pod.object->As<corev1::Pod>().spec().containers();
  bool any = false;
  for (int i = 0; i < containers.size(); ++i) {
    if (!AwaitsReplacement(pod, containers[i])) continue;
    pod.reporting.replaced[containers[i].name()] = status.container_statuses(i);
    any = true;
  }
  if (!any) return false;
  // Another container's failure is reported at once.
  for (const corev1::ContainerStatus& now : status.container_statuses()) {
    const auto* reported = api::FindContainerStatus(pod.object->As<corev1::Pod>(), now.name());
    const bool failed = reported != nullptr && reported->ready() && !now.ready();
    if (failed && !pod.reporting.replaced.contains(now.name())) return false;
  }
  const absl::Duration now = node.loop->clock().Monotonic();
  if (!is_first) return now < pod.reporting.replaced_until;
  pod.reporting.replaced_until = now + kLongestReplacementDelay;
  node.loop->PostAfter(
      kLongestReplacementDelay,
      [&node, alive = node.alive, uid = pod.object->meta().uid(), write = std::move(write)] {
        const PodRecordPtr slow = *alive && node.running ? node.Find(uid) : nullptr;
        if (slow == nullptr || slow->removed || slow->reporting.replaced.empty()) return;
        slow->reporting.replaced_until = absl::ZeroDuration();
        write();
      });
  return true;
}

// The runtime forgets an exit when the next attempt starts, so `lastState` comes from the previous
// status. This supplies the exits that were never written there.
corev1::PodStatus MakeStatusAfterReplacements(PodRecord& pod, const StatusInputs& inputs) {
  const auto& typed = pod.object->As<corev1::Pod>();
  std::erase_if(pod.reporting.replaced, [&](const auto& entry) {
    const auto* reported = api::FindContainerStatus(typed, entry.first);
    return reported == nullptr || !reported->state().has_running() ||
           reported->container_id() != entry.second.container_id();
  });
  if (pod.reporting.replaced.empty()) return MakeStatus(typed, inputs);
  corev1::Pod with_exits = typed;
  for (corev1::ContainerStatus& status :
       *with_exits.mutable_status()->mutable_container_statuses()) {
    const auto exit = pod.reporting.replaced.find(status.name());
    if (exit != pod.reporting.replaced.end()) status = exit->second;
  }
  return MakeStatus(with_exits, inputs);
}

runtime::PodState BeforeMainExit(const corev1::Pod& pod, runtime::PodState state) {
  for (runtime::ContainerState& each : state.containers) {
    if (each.name == pod.spec().containers(0).name())
      each.phase = runtime::ContainerPhase::kRunning;
  }
  return state;
}

}  // namespace

void PodStatusWriter::DeleteObject(const std::string& uid) {
  const PodRecordPtr pod = node_.Find(uid);
  if (pod == nullptr || pod->object == nullptr) return;
  if (pod->reporting.writing) return;  // Said again when the write is done.
  if (pod->gone) {
    pod->object = nullptr;
    return node_.workers.Sync(uid);
  }
  client::Write write = client::Write::Delete(*pod->object);
  write.grace_period_seconds = 0;
  std::vector<client::Write> writes;
  writes.push_back(std::move(write));
  pod->reporting.writing = true;
  node_.client->Commit(
      client::By("kubelet", std::move(writes)), node_.loop,
      [this, alive = node_.alive, uid](absl::StatusOr<client::WriteResult> result) {
        if (!*alive) return;
        if (const PodRecordPtr done = node_.Find(uid)) done->reporting.writing = false;
        if (!node_.running) return NotifyIfFlushed();
        if (result.ok() || absl::IsNotFound(result.status())) return;
        node_.logger.Warning("cannot delete pod %s: %s", uid, result.status().message());
        node_.loop->PostAfter(absl::Seconds(1), [this, alive, uid] {
          if (*alive && node_.running) DeleteObject(uid);
        });
      });
}

void PodStatusWriter::Write(const std::string& uid) {
  const PodRecordPtr pod = node_.Find(uid);
  if (pod->object == nullptr || pod->gone) return;
  const bool withholds_exit = AwaitsRunOutputs(*pod);
  if (withholds_exit && !MustReportRunStart(*pod)) return;
  const auto& typed = pod->object->As<corev1::Pod>();
  // The next container does not wait for a write in flight, so an exit must be noted now.
  const auto is_replaced = [&pod](const auto& container) {
    return AwaitsReplacement(*pod, container);
  };
  if (pod->reporting.writing && absl::c_none_of(typed.spec().containers(), is_replaced)) return;
  StatusInputs inputs;
  inputs.state = withholds_exit ? BeforeMainExit(typed, *pod->state) : pod->state;
  inputs.memory = &pod->memory;
  inputs.ready = pod->ready;
  inputs.pod_ip = pod->ip;
  inputs.host_ip = node_.options.host_ip;
  inputs.secondary_pod_ip = pod->secondary_ip;
  inputs.secondary_host_ip = node_.options.secondary_host_ip;
  inputs.now = node_.loop->clock().Now();
  inputs.start_time = pod->reporting.start_time;
  corev1::PodStatus status = MakeStatusAfterReplacements(*pod, inputs);
  if (DelaysForReplacement(node_, *pod, status, [this, uid] { Write(uid); })) return;
  if (pod->reporting.writing) return;
  devices_.DescribeHealth(uid, &status);
  if (status.phase() != "Pending") RecordPodStart(*pod);
  // Fields that are set to nothing are no news: the API does not keep them.
  if (api::LooksSame(status, typed.status()) ||
      google::protobuf::util::MessageDifferencer::Equivalent(status, typed.status())) {
    return;
  }
  const uint64_t base = pod->object->revision();
  auto changed = std::make_unique<corev1::Pod>();
  *changed->mutable_metadata() = typed.metadata();
  *changed->mutable_spec() = typed.spec();
  *changed->mutable_status() = std::move(status);
  std::vector<client::Write> writes;
  writes.push_back(client::Write::Update(std::move(changed), "status"));
  pod->reporting.writing = true;
  node_.client->Commit(
      client::By("kubelet", std::move(writes)), node_.loop,
      [this, alive = node_.alive, uid, base](absl::StatusOr<client::WriteResult> result) {
        if (!*alive) return;
        const PodRecordPtr done = node_.Find(uid);
        if (done == nullptr) return;
        done->reporting.writing = false;
        if (!node_.running) return NotifyIfFlushed();
        if (result.ok()) {
          // Until the watch brings it, this is the newest that is known.
          if (done->object != nullptr && !done->gone &&
              done->object->revision() < result->objects[0]->revision()) {
            done->object = result->objects[0];
          }
          node_.workers.Sync(uid);
        } else if (done->removed) {
          DeleteObject(uid);
        } else if (absl::IsAborted(result.status()) && done->object != nullptr &&
                   done->object->revision() > base) {
          node_.workers.Sync(uid);  // The newer object came while the write was under way.
        } else if (!absl::IsAborted(result.status()) && !absl::IsNotFound(result.status())) {
          node_.logger.Warning("cannot report pod %s: %s", uid, result.status().message());
          node_.loop->PostAfter(absl::Seconds(1), [this, alive, uid] {
            if (*alive) node_.workers.Sync(uid);
          });
        }
      });
}

bool PodStatusWriter::Delays(const std::string& uid, PodRecord& pod, const PodPlan& plan) {
  // Network policies on other nodes must know a pod's address by the time that its container runs.
  const bool is_early =
      plan.action == PodPlan::Action::kStartSandbox ||
      (plan.action == PodPlan::Action::kStartContainer && plan.attempt == 0 &&
       pod.memory.failures.empty() && (node_.options.lightweight || !node_.HasOwnAddress(pod)));
  if (is_early && pod.reporting.timer != 0) return true;
  CancelDelay(pod);
  const absl::Duration short_run = ShortRunDelay(pod, node_.loop->clock().Now());
  if (plan.action == PodPlan::Action::kNone && short_run > absl::ZeroDuration()) {
    WriteAfter(short_run, uid, pod);
    return true;
  }
  if (!is_early || pod.reporting.start_time ||
      pod.object->As<corev1::Pod>().status().has_start_time()) {
    return false;
  }
  pod.reporting.start_time = node_.loop->clock().Now();
  WriteAfter(kLongestStatusDelay, uid, pod);
  return true;
}

void PodStatusWriter::WriteAfter(absl::Duration delay, const std::string& uid, PodRecord& pod) {
  pod.reporting.timer = node_.loop->PostAfter(delay, [this, alive = node_.alive, uid] {
    const PodRecordPtr slow = *alive ? node_.Find(uid) : nullptr;
    if (slow == nullptr) return;
    slow->reporting.timer = 0;
    if (node_.running && !slow->removed) Write(uid);
  });
}

void PodStatusWriter::RecordPodStart(PodRecord& pod) {
  const std::optional<absl::Duration> first_seen =
      std::exchange(pod.reporting.first_seen, std::nullopt);
  if (!first_seen || !pod.state || metrics_ == nullptr) return;
  if (pod_start_durations_ == nullptr) {
    pod_start_durations_ =
        &metrics_->Histogram("kubelet_pod_start_duration_seconds",
                             "Time from a kubelet first seeing a pod until it runs.");
  }
  pod_start_durations_->Observe(
      absl::ToDoubleSeconds(node_.loop->clock().Monotonic() - *first_seen));
}

void PodStatusWriter::NotifyIfFlushed() {
  for (const auto& [uid, pod] : node_.pods) {
    if (pod->reporting.writing) return;
  }
  if (flushed_) std::exchange(flushed_, nullptr)();
}

void PodStatusWriter::OnFlushed(std::function<void()> done) {
  flushed_ = std::move(done);
  NotifyIfFlushed();
}

void PodStatusWriter::CancelDelay(PodRecord& pod) {
  if (pod.reporting.timer != 0) node_.loop->Cancel(std::exchange(pod.reporting.timer, 0));
}

}  // namespace skiff::node
