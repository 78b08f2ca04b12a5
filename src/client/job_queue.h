// Job queues (docs/queue.md): the format of their objects, and the order of admission. The queue
// controller keeps a JobQueue up to date; whoever reports a status builds one from a list.
//
// Threads: one at a time.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "api/errors.h"
#include "api/object.h"
#include "api/pod_resources.h"

namespace skiff::client {

// Of a Job.
inline constexpr char kQueueLabel[] = "skiff.dev/queue";
inline constexpr char kQueuePriorityAnnotation[] = "skiff.dev/queue-priority";
inline constexpr char kQueueUserAnnotation[] = "skiff.dev/queue-user";
// The API server sets it to the store's revision, because creation times have whole seconds.
inline constexpr char kQueueArrivalAnnotation[] = "skiff.dev/queue-arrival";
// What one pod requests, where that differs from the template: "cpu=1,memory=1Gi", "none", or
// "unknown: CAUSE". The queue controller sets it.
inline constexpr char kQueueRequestsAnnotation[] = "skiff.dev/queue-pod-requests";

// Of the ConfigMap that defines a queue.
inline constexpr char kQueueNamePrefix[] = "skiff-queue-";
inline constexpr char kQueueMaxRunningField[] = "max-running";
inline constexpr char kQueueResourcesField[] = "resources";
inline constexpr char kQueueTurnsAnnotation[] = "skiff.dev/queue-turns";

// By user: when a Job of that user was last admitted, on the scale of arrivals.
using QueueTurns = std::map<std::string, int64_t>;

struct QueueDefinition {
  std::optional<int64_t> max_running;
  api::ResourceAmounts resources;
  QueueTurns turns;
};

// Returns the queue that a Job has joined or that a ConfigMap defines, or "".
std::string QueueOfJob(const metav1::ObjectMeta& job);
std::string QueueOfConfigMap(const metav1::ObjectMeta& config_map);

// Adds what is wrong to `errors`.
QueueDefinition ParseQueueDefinition(const corev1::ConfigMap& map,
                                     std::vector<api::FieldError>* errors);
std::string EncodeQueueTurns(const QueueTurns& turns);
// Checks a queue's ConfigMap and a queued Job. Other objects have no errors.
std::vector<api::FieldError> CheckQueueFields(const google::protobuf::Message& object);

// Returns the value of kQueueRequestsAnnotation for a Job whose pods each request `requests`, or ""
// if it needs none.
std::string EncodePodRequests(const batchv1::Job& job,
                              const absl::StatusOr<api::ResourceAmounts>& requests);

class JobQueue {
 public:
  struct Admission {
    std::vector<api::ObjectPtr> jobs;
    QueueTurns turns;  // To be stored with them.
  };

  // Returns whether the limits on resources have changed.
  bool Define(QueueDefinition definition);
  const QueueDefinition& definition() const { return definition_; }
  // Adds or replaces a Job. One that has ended is removed.
  void Put(const api::ObjectPtr& job);
  void Erase(const std::string& name);

  // Returns the Jobs that may start now, at most `most`. Its cost does not grow with the number of
  // waiting Jobs, only with that of their users.
  Admission Admit(size_t most) const;
  // 1: the Job is next, if no running Job ends first. 0: it is not waiting.
  int64_t Position(const std::string& name) const;

  // Returns a waiting Job, or null.
  api::ObjectPtr FindWaiting(const std::string& name) const;
  std::vector<std::string> WaitingNames() const;
  // Returns why a Job exceeds the limits even when it runs alone, or "".
  std::string WhyOversized(const std::string& name) const;
  // Returns why the requests of a Job's pods are unknown, if the limits depend on them, or "".
  std::string WhyUnmeasured(const std::string& name) const;
  // Returns why a Job has not been admitted, or "" if it is not waiting.
  std::string WhyWaiting(const std::string& name) const;

  bool empty() const { return entries_.empty(); }
  bool contains(const std::string& name) const { return entries_.contains(name); }
  int64_t running() const { return running_; }
  int64_t waiting() const { return std::ssize(entries_) - running_; }
  int64_t oversized() const;
  const api::ResourceAmounts& used() const { return used_; }

 private:
  struct Entry {
    api::ObjectPtr job;
    bool waiting = false;
    std::string user;
    int64_t priority = 0;
    int64_t arrival = 0;
    api::ResourceAmounts demand;
    std::string unmeasured;  // Why `demand` is only that of the template.
  };
  struct ByArrival {
    bool operator()(const Entry* a, const Entry* b) const;
  };
  using Line = std::set<const Entry*, ByArrival>;
  enum class Verdict { kAdmit, kPass, kStop };

  void Index(const Entry& entry);
  void Unindex(const Entry& entry);
  // Returns the first limited resource of which `demand` exceeds what `used` leaves, or "".
  std::string ScarceResource(const api::ResourceAmounts& used,
                             const api::ResourceAmounts& demand) const;
  // Visits the waiting Jobs in the order of admission, and returns the turns after that.
  QueueTurns Walk(absl::FunctionRef<Verdict(const Entry&)> visit) const;

  QueueDefinition definition_;
  std::map<std::string, Entry> entries_;                                  // By name.
  std::map<int64_t, std::map<std::string, Line>, std::greater<>> lines_;  // By priority and user.
  Line oversized_;                                  // With the unmeasured ones.
  std::map<std::string, int64_t> waiting_by_user_;  // Of those in `lines_`.
  std::map<std::string, int64_t> running_by_user_;
  int64_t running_ = 0;
  api::ResourceAmounts used_;
  int64_t last_arrival_ = 0;
};

}  // namespace skiff::client
