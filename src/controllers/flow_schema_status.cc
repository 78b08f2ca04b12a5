#include "controllers/flow_schema_status.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "k8s.io/api/flowcontrol/v1/generated.pb.h"

namespace skiff::controllers {
namespace {

class FlowSchemaStatusController final : public Reconciler {
 public:
  explicit FlowSchemaStatusController(const ControllerContext& context)
      : executor_(context.executor),
        schemas_(context.informers->Of<flowcontrolv1::FlowSchema>()),
        levels_(context.informers->Of<flowcontrolv1::PriorityLevelConfiguration>()) {
    // There is one key, so that the schemas of a new cluster cost one transaction.
    for (client::Informer* informer : {&schemas_, &levels_}) {
      informer->AddHandler([runner = context.runner](const api::ObjectPtr&, const api::ObjectPtr&) {
        runner->Enqueue("all");
      });
    }
  }

  Plan Reconcile(const std::string&) override {
    Plan plan;
    for (const auto& [key, object] : schemas_.objects()) {
      const auto& schema = object->As<flowcontrolv1::FlowSchema>();
      const std::string& level = schema.spec().priority_level_configuration().name();
      const bool missing = levels_.Get(absl::StrCat("/", level)) == nullptr;
      const char* const status = missing ? "True" : "False";
      const std::string message =
          absl::StrCat("The PriorityLevelConfiguration \"", level, "\" ",
                       missing ? "does not exist, so this FlowSchema is ignored." : "exists.");
      const auto* known = api::FindCondition(schema.status().conditions(), "Dangling");
      if (known != nullptr && known->status() == status && known->message() == message) continue;
      auto changed = object->CopyAs<flowcontrolv1::FlowSchema>();
      api::SetCondition("Dangling", status, missing ? "NotFound" : "Found", message,
                        executor_->clock().Now(), changed->mutable_status()->mutable_conditions());
      plan.writes.push_back(client::Write::Update(std::move(changed), "status"));
      if (plan.writes.size() == size_t{kBurst}) break;
    }
    return plan;
  }

 private:
  Executor* const executor_;
  client::Informer& schemas_;
  client::Informer& levels_;
};

}  // namespace

std::unique_ptr<Reconciler> MakeFlowSchemaStatusController(const ControllerContext& context) {
  return std::make_unique<FlowSchemaStatusController>(context);
}

}  // namespace skiff::controllers
