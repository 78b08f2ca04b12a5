#include "node/probes/pod_probes.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/containers.h"
#include "node/config/pod_rules.h"
#include "node/probes/handlers.h"
#include "node/probes/listening_ports.h"

namespace skiff::node {
namespace {

const char* NameOf(ProbeKind kind) {
  switch (kind) {
    case ProbeKind::kStartup:
      return "Startup";
    case ProbeKind::kReadiness:
      return "Readiness";
    case ProbeKind::kLiveness:
      return "Liveness";
  }
  return "";
}

}  // namespace

void PodProbes::Update(const std::string& uid, PodRecord& pod) {
  const auto& typed = pod.object->As<corev1::Pod>();
  std::map<std::string, std::string> failures;
  for (const auto& entry : typed.metadata().annotations()) {
    if (!absl::StartsWith(entry.first, runtime::kFailAnnotation)) continue;
    failures.emplace(entry.first, entry.second);
  }
  if (node_.options.pod_rules != nullptr && !pod.runtime->RunsProcesses()) {
    node_.options.pod_rules->AddAnnotations(typed, "fail", &failures);
  }
  pod.runtime->SetHandlerFailures(uid, failures);
  for (const corev1::Container& container : typed.spec().init_containers()) {
    if (IsSidecar(container, true)) Probe(uid, pod, container);
  }
  for (const corev1::Container& container : typed.spec().containers()) {
    Probe(uid, pod, container);
  }
}

void PodProbes::Probe(const std::string& uid, PodRecord& pod, const corev1::Container& container) {
  const std::string& name = container.name();
  const runtime::ContainerState* state = FindContainer(pod.state, name);
  const bool runs = state != nullptr && state->phase == runtime::ContainerPhase::kRunning;
  const bool ends = pod.object->meta().has_deletion_timestamp() || pod.memory.stops.contains(name);
  // Probers of attempts that are over; and, of one that is to end, those that could ask for that.
  const std::string prefix = absl::StrCat(name, "#", runs ? state->attempt : -1, "#");
  if (const auto known = probers_.find(uid); known != probers_.end()) {
    std::erase_if(known->second, [&](const auto& entry) {
      return absl::StartsWith(entry.first, name + "#") &&
             (!absl::StartsWith(entry.first, prefix) || pod.memory.suspends_probes ||
              (ends && entry.first != prefix + "readiness"));
    });
  }
  if (!runs) {
    pod.ready.erase(name);
    pod.memory.started.erase(name);
    return;
  }
  // What an earlier manager said of this attempt holds until its probes say otherwise.
  const auto& typed = pod.object->As<corev1::Pod>();
  const corev1::ContainerStatus* said = api::FindContainerStatus(typed, name);
  const bool known = said != nullptr && said->container_id() == state->id;
  const corev1::Probe* readiness =
      container.has_readiness_probe() ? &container.readiness_probe() : nullptr;
  const auto* image = readiness == nullptr ? image_checks_.Find(uid, pod, *state) : nullptr;
  if (image != nullptr && image->probe) readiness = &*image->probe;
  const bool has_readiness = readiness != nullptr || (image != nullptr && image->pending);
  const bool awaits_ports = !has_readiness && &container == ContainerOfListeningCheck(typed) &&
                            pod.runtime->RunsProcesses();
  if (has_readiness || awaits_ports) {
    pod.ready.emplace(name, known && said->ready());
  } else {
    pod.ready.erase(name);
  }
  if (container.has_startup_probe()) pod.memory.started.emplace(name, known && said->started());
  if (ends || pod.memory.suspends_probes || pod.memory.post_start.contains(name)) return;
  if (container.has_startup_probe() && !pod.memory.started[name]) {
    return StartProber(uid, pod, prefix + "startup", ProbeKind::kStartup, container.startup_probe(),
                       container);
  }
  if (readiness != nullptr) {
    StartProber(uid, pod, prefix + "readiness", ProbeKind::kReadiness, *readiness, container);
  }
  if (awaits_ports) StartListeningCheck(uid, pod, prefix + "ports", name);
  if (container.has_liveness_probe()) {
    StartProber(uid, pod, prefix + "liveness", ProbeKind::kLiveness, container.liveness_probe(),
                container);
  }
}

void PodProbes::StartProber(const std::string& uid, PodRecord& pod, const std::string& key,
                            ProbeKind kind, const corev1::Probe& probe,
                            const corev1::Container& container) {
  auto& slot = probers_[uid][key];
  if (slot != nullptr) return;
  HandlerTarget target = node_.TargetOf(uid, pod, container);
  target.handler = NameOf(kind);
  const std::string name = container.name();
  const runtime::ContainerState* state = FindContainer(pod.state, name);
  const int64_t grace =
      probe.has_termination_grace_period_seconds()
          ? probe.termination_grace_period_seconds()
          : pod.object->As<corev1::Pod>().spec().termination_grace_period_seconds();
  Prober::Listener listener;
  listener.failed = [this, uid, name, kind](const std::string& why) {
    if (const PodRecordPtr now = node_.Find(uid)) {
      node_.RecordEvent(*now, "Warning", "Unhealthy",
                        absl::StrCat(NameOf(kind), " probe failed: ", why), name);
    }
  };
  listener.errored = [this, uid, name, kind](const std::string& why) {
    if (const PodRecordPtr now = node_.Find(uid)) {
      node_.RecordEvent(
          *now, "Warning", "Unhealthy",
          absl::StrCat(NameOf(kind), " probe errored and resulted in unknown state: ", why), name);
    }
  };
  listener.opinion = [this, uid, name, kind, grace](bool healthy, const std::string&) {
    OnOpinion(uid, name, kind, grace, healthy);
  };
  listener.counted = [this, uid, name, kind](const char* result) {
    if (const PodRecordPtr now = node_.Find(uid)) ++now->probe_counts[{name, NameOf(kind), result}];
  };
  const auto warn = [this, uid, name, kind](const std::string& why) {
    if (const PodRecordPtr now = node_.Find(uid)) {
      node_.RecordEvent(*now, "Warning", "ProbeWarning",
                        absl::StrCat(NameOf(kind), " probe warning: ", why), name);
    }
  };
  slot = std::make_unique<Prober>(
      node_.loop, pool_, kind, probe, node_.loop->clock().Now() - state->started_at,
      [probe, target, warn, loop = node_.loop, alive = node_.alive] {
        const absl::StatusOr<std::string> answer = RunProbe(probe, target);
        if (answer.ok() && !answer->empty()) {
          loop->Post([warn, alive, why = *answer] {
            if (*alive) warn(why);
          });
        }
        return answer.status();
      },
      std::move(listener));
  if (WakesOnConnection(pod.object->As<corev1::Pod>())) slot->CheckEagerly();
}

// It runs like a startup probe that never gives up, and decides readiness.
void PodProbes::StartListeningCheck(const std::string& uid, PodRecord& pod, const std::string& key,
                                    const std::string& name) {
  auto& slot = probers_[uid][key];
  if (slot != nullptr) return;
  corev1::Probe probe;
  probe.set_failure_threshold(INT32_MAX);
  Prober::Listener listener;
  listener.opinion = [this, uid, name](bool healthy, const std::string&) {
    OnOpinion(uid, name, ProbeKind::kReadiness, 0, healthy);
  };
  slot = std::make_unique<Prober>(
      node_.loop, pool_, ProbeKind::kStartup, probe, absl::ZeroDuration(),
      MakeListeningCheck(pod.object->As<corev1::Pod>(), pod.state->head_pid,
                         FindContainer(pod.state, name)->started_at, &node_.loop->clock()),
      std::move(listener));
  slot->CheckEagerly();
}

void PodProbes::OnOpinion(const std::string& uid, const std::string& name, ProbeKind kind,
                          int64_t grace_seconds, bool healthy) {
  const PodRecordPtr pod = node_.Find(uid);
  if (pod == nullptr || pod->object == nullptr) return;
  if (kind == ProbeKind::kReadiness) pod->ready[name] = healthy;
  if (kind == ProbeKind::kStartup) pod->memory.started[name] = healthy;
  const runtime::ContainerState* state = FindContainer(pod->state, name);
  if (kind != ProbeKind::kReadiness && !healthy && state != nullptr) {
    pod->memory.unhealthy[name] = {
        state->attempt, grace_seconds,
        absl::StrCat("Container ", name, " failed ",
                     kind == ProbeKind::kStartup ? "startup" : "liveness", " probe")};
  }
  // Not at once: what is next may end the prober that speaks.
  node_.loop->Post([this, alive = node_.alive, uid] {
    if (*alive) node_.workers.Sync(uid);
  });
}

}  // namespace skiff::node
