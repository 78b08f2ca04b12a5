// Node taking pods, or not: the reasons are pod_refusal.h's.
#include "node/node.h"
#include "node/pods/pod_refusal.h"

namespace skiff::node {

// Once: who was taken stays, whatever is said of the node later.
void Node::Admit(const std::string& uid, Pod& pod) {
  const auto& typed = pod.object->As<corev1::Pod>();
  if (const auto refusal = RefusalOf(typed)) {
    return Say(pod, "Warning", refusal->reason, refusal->message);
  }
  const api::ObjectPtr known = node_informer_.Get("/" + options_.name);
  if (pod.state || typed.status().has_start_time() || known == nullptr) return;
  if (evictor_.RejectsForPressure(pod)) return;
  if (!RefusalBy(known->As<corev1::Node>(), typed, OthersThan(uid))) return;
  // What is known of the node may be older than what the scheduler knew.
  pod.busy = true;
  client_->Get(api::ResourceOf<corev1::Node>(), "", options_.name, loop_,
               [this, alive = alive_, uid, known](const absl::StatusOr<api::ObjectPtr>& newest) {
                 if (!*alive) return;
                 JudgeAgain(uid, newest.ok() ? *newest : known);
               });
}

void Node::JudgeAgain(const std::string& uid, const api::ObjectPtr& node) {
  const PodPtr pod = Find(uid);
  if (pod == nullptr) return;
  pod->busy = false;
  if (pod->object != nullptr) {
    const auto now = node->CopyAs<corev1::Node>();
    node_status_.Describe(now.get());
    // A pod waits for the devices of a plugin, which may not have started yet.
    for (const std::string& resource : PluginResourcesOf(*now)) {
      now->mutable_status()->mutable_allocatable()->erase(resource);
    }
    const auto refusal = RefusalBy(*now, pod->object->As<corev1::Pod>(), OthersThan(uid));
    if (refusal) pod->memory.refusal = refusal;
    if (refusal) Say(*pod, "Warning", refusal->reason, refusal->message);
  }
  Look(uid);
}

std::vector<const corev1::Pod*> Node::OthersThan(const std::string& uid) {
  std::vector<const corev1::Pod*> out;
  for (const std::string& other : unfinished_) {
    const PodPtr pod = Find(other);
    if (other == uid || pod == nullptr || pod->object == nullptr || pod->gone) continue;
    const auto& typed = pod->object->As<corev1::Pod>();
    if (!IsTerminal(typed) && !pod->memory.refusal) out.push_back(&typed);
  }
  return out;
}

}  // namespace skiff::node
