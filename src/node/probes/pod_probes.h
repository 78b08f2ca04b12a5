// Runs the startup, readiness and liveness probes of a node's containers, and records their
// results in the pods' records.
//
// Threads: the node's event loop. The probes run on the pool.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "node/pods/node_context.h"
#include "node/probes/image_health_checks.h"
#include "node/probes/prober.h"

namespace skiff::node {

class PodProbes {
 public:
  PodProbes(const NodeContext& node, WorkPool* pool)
      : node_(node), pool_(pool), image_checks_(node, pool) {}

  // Starts and stops probers, so that they match the pod's running containers.
  void Update(const std::string& uid, PodRecord& pod);
  void Forget(const std::string& uid) {
    probers_.erase(uid);
    image_checks_.Forget(uid);
  }
  void Stop() { probers_.clear(); }

 private:
  void Probe(const std::string& uid, PodRecord& pod, const corev1::Container& container);
  void StartProber(const std::string& uid, PodRecord& pod, const std::string& key, ProbeKind kind,
                   const corev1::Probe& probe, const corev1::Container& container);
  void StartListeningCheck(const std::string& uid, PodRecord& pod, const std::string& key,
                           const std::string& name);
  void OnOpinion(const std::string& uid, const std::string& name, ProbeKind kind,
                 int64_t grace_seconds, bool healthy);

  const NodeContext& node_;
  WorkPool* const pool_;
  ImageHealthChecks image_checks_;
  // By pod uid, and then by "CONTAINER#ATTEMPT#KIND".
  std::map<std::string, std::map<std::string, std::unique_ptr<Prober>>> probers_;
};

}  // namespace skiff::node
