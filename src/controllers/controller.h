// The interface of a controller that keeps its own state. A controller is a class that derives from
// Reconciler, and one row in controller_table.cc.
//
//   class Greeter final : public Reconciler {
//    public:
//     explicit Greeter(const ControllerContext& context)
//         : pods_(context.informers->Of<corev1::Pod>()) {
//       EnqueueOnChange(pods_, context.runner);
//     }
//     Plan Reconcile(const std::string& key) override { return PlanGreeting(pods_.Get(key)); }
//
//    private:
//     client::Informer& pods_;
//   };
//
// Threads: the control loop, except for construction and destruction, when that loop is not
// running. A controller is made anew whenever its member becomes the leader, so it must be able to
// rebuild its state from the informers.
#pragma once

#include <memory>
#include <string>

#include "absl/types/span.h"
#include "api/cluster_network.h"
#include "client/metrics_query.h"
#include "controllers/runner.h"

namespace skiff::controllers {

// Cluster options that controllers need and cannot read from API objects.
struct ControllerSettings {
  api::ClusterNetwork network;
  client::QueryMetrics query_metrics = nullptr;  // Null: there are no metrics.
  std::string authority_pem = "";  // The API server's CA certificate; empty if it does not listen.
  // Returns a new object as defaults and mutating admission would leave it, and stores nothing.
  // Null: there is no admission.
  std::function<void(api::MessagePtr object, Executor* reply_on, client::Callback<api::ObjectPtr>)>
      preview_create = nullptr;
};

// What a controller's constructor receives. Everything pointed to outlives the controller.
struct ControllerContext {
  InformerSet* informers;  // Not started yet: add handlers in the constructor.
  Runner* runner;          // The controller's work queue. It calls Reconcile.
  client::Client* client;
  Executor* executor;
  Logger logger;
  const ControllerSettings* settings;
};

class Reconciler {
 public:
  virtual ~Reconciler() = default;

  // Returns the writes and events for a key that was enqueued. The informers are current and show
  // the writes of the key's previous plan.
  virtual Plan Reconcile(const std::string& key) = 0;
};

struct ControllerRow {
  const char* name;  // For events, metrics, logs and the option `controllers_off`.
  std::unique_ptr<Reconciler> (*make)(const ControllerContext& context);
};

// Returns the rows of controller_table.cc.
absl::Span<const ControllerRow> ControllerTable();

// Enqueues an object's key ("namespace/name") whenever the object is added, changed or deleted.
void EnqueueOnChange(client::Informer& informer, Runner* runner);

}  // namespace skiff::controllers
