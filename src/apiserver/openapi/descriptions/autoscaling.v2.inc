R"~(
ContainerResourceMetricSource  Scales by what one container of each pod uses, whatever its sidecars do.
  name  The resource to measure, in practice cpu or memory.
  target  Use to aim for, as averageUtilization or averageValue.
  container  Name of the container to measure.
ContainerResourceMetricStatus  What one container of each pod uses now.
  name  The resource measured.
  current  Use now, on average over the pods.
  container  Name of the container measured.
CrossVersionObjectReference  Points to an object in the same namespace.
  kind  Kind of the object, such as Deployment.
  name  Name of the object.
  apiVersion  API group and version of the object, such as apps/v1.
ExternalMetricSource  Scales by a figure from outside the cluster, such as the length of a cloud queue.
  metric  Which metric to read.
  target  What to aim for: value for the total, or averageValue for each pod's share.
ExternalMetricStatus  Last value of a metric from outside the cluster.
  metric  Which metric was read.
  current  The reading.
HPAScalingPolicy  Limits how many pods may come or go within a stretch of time.
  type  Whether value is a number of pods or a percentage of them.
  value  How many pods, or how many percent of them, may come or go within periodSeconds. At least 1.
  periodSeconds  Length of the stretch of time in seconds, from 1 to 1800.
HPAScalingRules  How fast the number of pods may change in one direction.
  stabilizationWindowSeconds  How many past seconds to look back on, so that a short peak or dip changes nothing. From 0 to 3600; if left out, 0 for scaling up and 300 for scaling down.
  selectPolicy  Which of the policies counts: Max the one that allows the biggest change, Min the smallest. Disabled stops scaling this way. Max if left out.
  policies  Limits on the speed. If left out, pods may double or grow by 4 every 15 seconds, whichever is more, and shrink without limit.
  tolerance  How far a metric may be off its target before anything happens, as a fraction: 0.05 is 5%. If left out, the cluster's setting counts, mostly 0.1.
HorizontalPodAutoscaler  Adds and removes pods of a workload to keep its load near a target.
  spec  What to scale, by which metrics, and within which limits.
  status  How many pods there are and should be, and why. Written by the controller.
HorizontalPodAutoscalerBehavior  How fast the number of pods may rise and fall.
  scaleUp  Limits on adding pods. If left out, they may double or grow by 4 every 15 seconds, whichever is more.
  scaleDown  Limits on removing pods. If left out, they go as soon as the load has been low for 300 seconds.
HorizontalPodAutoscalerCondition  One aspect of an autoscaler's state.
  type  ScalingActive: metrics can be read. AbleToScale: nothing stands in the way just now. ScalingLimited: minReplicas, maxReplicas or a rate limit holds it back.
  status  Whether the condition holds.
  lastTransitionTime  When status last changed.
  reason  Why status is what it is, as one word that programs can test.
  message  Explanation for people.
  observedGeneration  The metadata.generation for which the condition was set.
HorizontalPodAutoscalerList  A list of HorizontalPodAutoscalers.
  items  The HorizontalPodAutoscalers in the list.
HorizontalPodAutoscalerSpec  What to scale, by which metrics, and within which limits.
  scaleTargetRef  The workload to scale, such as a Deployment. If it is set to 0 pods, the autoscaler leaves it alone.
  minReplicas  Fewest pods to keep. 1 if left out.
  maxReplicas  Most pods to run. Not below minReplicas.
  metrics  What to scale by; the metric that asks for the most pods wins. If left out, a CPU load of 80% of what the pods request.
  behavior  How fast the number of pods may rise and fall. If left out, up at once and down after 5 minutes of lower load.
HorizontalPodAutoscalerStatus  How many pods there are and should be, and why. Written by the controller.
  observedGeneration  The metadata.generation that the controller last acted on.
  lastScaleTime  When the autoscaler last changed the number of pods.
  currentReplicas  Pods that the workload has now.
  desiredReplicas  Pods that the autoscaler wants.
  currentMetrics  Last reading of each metric.
  conditions  Whether the autoscaler works, and what holds it back.
MetricIdentifier  Names a metric.
  name  Name of the metric, as the metrics adapter knows it.
  selector  Narrows the metric down by its labels. All its series if left out.
MetricSpec  One metric to scale by.
  type  Where the metric comes from. Fill in the field of the same name, and no other.
  object  Scales by a metric of one Kubernetes object, such as an Ingress.
  pods  Scales by a metric that the pods themselves report.
  resource  Scales by the CPU or memory that the pods use.
  containerResource  Scales by the CPU or memory that one container of each pod uses.
  external  Scales by a metric from outside the cluster.
MetricStatus  Last reading of one metric.
  type  Where the metric comes from. The field of the same name holds the reading.
  object  Reading for one Kubernetes object.
  pods  Reading reported by the pods themselves.
  resource  CPU or memory that the pods use.
  containerResource  CPU or memory that one container of each pod uses.
  external  Reading from outside the cluster.
MetricTarget  The value that the autoscaler aims for.
  type  Which of the other fields to fill in: averageUtilization, value or averageValue.
  value  Total to aim for, over all pods. Only for object and external metrics.
  averageValue  Amount to aim for per pod, such as 500m or 200Mi.
  averageUtilization  Use to aim for, in percent of what the pods request, on average. Only for CPU and memory; the pods must request them.
MetricValueStatus  A reading, in one or more forms.
  value  Total now.
  averageValue  Amount per pod now.
  averageUtilization  Use now, in percent of what the pods request, on average.
ObjectMetricSource  Scales by a metric of one Kubernetes object, such as requests per second of an Ingress.
  describedObject  The object to which the metric belongs.
  target  What to aim for: value for the total, or averageValue for each pod's share.
  metric  Which metric to read.
ObjectMetricStatus  Last value of a metric of one Kubernetes object.
  metric  Which metric was read.
  current  The reading.
  describedObject  The object to which the metric belongs.
PodsMetricSource  Scales by a metric that the pods themselves report, such as requests per second.
  metric  Which metric to read.
  target  What to aim for, as averageValue.
PodsMetricStatus  Last value of a metric that the pods themselves report.
  metric  Which metric was read.
  current  The reading, on average over the pods.
ResourceMetricSource  Scales by the CPU or memory that the pods use.
  name  The resource to measure, in practice cpu or memory.
  target  Use to aim for, as averageUtilization or averageValue.
ResourceMetricStatus  What the pods use now.
  name  The resource measured.
  current  Use now, on average over the pods.
)~"
