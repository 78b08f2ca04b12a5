// Keeps which Services with an idle time select which Deployments and StatefulSets. It is empty
// while the cluster has no such Service.
//
// Threads: the informers'.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "client/informer.h"

namespace skiff::controllers {

// A Service's key is "NAMESPACE/NAME", and a workload's is "NAMESPACE/NAME KIND".
class SleepGroups {
 public:
  struct Group {
    std::set<std::string> services;
    std::set<std::string> workloads;
  };

  SleepGroups(const client::Informer* services, const client::Informer* deployments,
              const client::Informer* stateful_sets)
      : services_(services), deployments_(deployments), stateful_sets_(stateful_sets) {}

  static std::string KeyOfWorkload(const api::Object& workload);
  static bool IsWorkloadKey(const std::string& key) { return key.find(' ') != std::string::npos; }
  api::ObjectPtr Workload(const std::string& key) const;

  // Call these from the informers' handlers. They return the keys to which the object was or is
  // linked.
  std::set<std::string> OnService(const api::ObjectPtr& before, const api::ObjectPtr& now);
  std::set<std::string> OnWorkload(const api::ObjectPtr& before, const api::ObjectPtr& now);

  // The Services that can sleep, each with its workloads.
  const std::map<std::string, std::set<std::string>>& services() const { return workloads_of_; }
  // Returns all that is linked to the key, directly or not. It has no Service if there is no link.
  Group GroupOf(const std::string& key) const;

 private:
  void Link(const std::string& service, const std::string& workload);

  const client::Informer* const services_;
  const client::Informer* const deployments_;
  const client::Informer* const stateful_sets_;
  std::map<std::string, std::set<std::string>> workloads_of_;
  std::map<std::string, std::set<std::string>> services_of_;  // No set is empty.
};

}  // namespace skiff::controllers
