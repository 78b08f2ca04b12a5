// The registration table of controllers. See controller.h.
#include <vector>

#include "controllers/autoscaling/autoscaler_controller.h"
#include "controllers/balancer/load_balancer.h"
#include "controllers/controller.h"
#include "controllers/flow_schema_status.h"
#include "controllers/ingress/ingress_status.h"
#include "controllers/node/feature_eviction.h"
#include "controllers/node/node_ipam.h"
#include "controllers/pipeline/pipeline_controller.h"
#include "controllers/pod_certificates.h"
#include "controllers/queue/queue_controller.h"
#include "controllers/sleep/sleep_controller.h"
#include "controllers/storage/storage_controllers.h"
#include "controllers/storage_migration.h"

namespace skiff::controllers {

absl::Span<const ControllerRow> ControllerTable() {
  // A row is {"greeter-controller", MakeGreeter}. Keep the rows sorted by name.
  static const auto* const kRows = new std::vector<ControllerRow>{
      {"ephemeral-volume-controller", MakeEphemeralVolumeController},
      {"flow-schema-status-controller", MakeFlowSchemaStatusController},
      {"horizontal-pod-autoscaler", MakeHorizontalPodAutoscaler},
      {"ingress-status-controller", MakeIngressStatusController},
      {"job-pipeline-controller", MakeJobPipelineController},
      {"job-queue-controller", MakeJobQueueController},
      {"kube-apiserver-serving-clustertrustbundle-publisher-controller",
       MakeServingBundlePublisher},
      {"local-path-provisioner", MakeLocalPathProvisioner},
      {"local-path-reclaim-controller", MakeLocalPathReclaimer},
      {"node-feature-controller", MakeNodeFeatureController},
      {"node-ipam-controller", MakeNodeIpamController},
      {"persistentvolume-attach-detach-controller", MakeAttachDetachController},
      {"persistentvolume-binder-controller", MakeVolumeBinder},
      {"podcertificaterequest-cleaner-controller", MakePodCertificateRequestCleaner},
      {"persistentvolumeclaim-usage-controller", MakeClaimUsageController},
      {"service-lb-controller", MakeLoadBalancerController},
      {"service-sleep-controller", MakeServiceSleepController},
      {"storage-version-migrator-controller", MakeStorageMigrationController},
  };
  return *kRows;
}

void EnqueueOnChange(client::Informer& informer, Runner* runner) {
  informer.AddHandler([runner](const api::ObjectPtr& before, const api::ObjectPtr& now) {
    const api::ObjectPtr& object = now != nullptr ? now : before;
    if (object != nullptr) runner->Enqueue(client::Informer::KeyOf(*object));
  });
}

}  // namespace skiff::controllers
