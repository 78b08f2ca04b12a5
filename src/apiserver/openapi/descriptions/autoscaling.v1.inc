R"~(
ContainerResourceMetricSource  Scales by what one container of each pod uses, whatever its sidecars do.
  name  The resource to measure, in practice cpu or memory.
  targetAverageUtilization  Use to aim for, in percent of what the container requests, on average over the pods. Set this or targetAverageValue.
  targetAverageValue  Use to aim for, as an amount such as 500m or 200Mi, on average over the pods. Set this or targetAverageUtilization.
  container  Name of the container to measure.
ContainerResourceMetricStatus  What one container of each pod uses now.
  name  The resource measured.
  currentAverageUtilization  Use now, in percent of what the container requests, on average over the pods.
  currentAverageValue  Use now as an amount, on average over the pods.
  container  Name of the container measured.
CrossVersionObjectReference  Points to an object in the same namespace.
  kind  Kind of the object, such as Deployment.
  name  Name of the object.
  apiVersion  API group and version of the object, such as apps/v1.
ExternalMetricSource  Scales by a figure from outside the cluster, such as the length of a cloud queue.
  metricName  Name of the metric, as the metrics adapter knows it.
  metricSelector  Narrows the metric down by its labels. All its series if left out.
  targetValue  Total to aim for, over all pods. Set this or targetAverageValue.
  targetAverageValue  Share of the total to aim for per pod. Set this or targetValue.
ExternalMetricStatus  Last value of a metric from outside the cluster.
  metricName  Name of the metric.
  metricSelector  Labels by which the metric is narrowed down.
  currentValue  Total now.
  currentAverageValue  Total now, divided by the number of pods.
HorizontalPodAutoscaler  Adds and removes pods of a workload to keep its CPU load near a target. For other metrics use autoscaling/v2.
  spec  What to scale, within which limits, and the CPU load to aim for.
  status  How many pods there are and should be. Written by the controller.
HorizontalPodAutoscalerCondition  One aspect of an autoscaler's state.
  type  ScalingActive: metrics can be read. AbleToScale: nothing stands in the way just now. ScalingLimited: minReplicas, maxReplicas or a rate limit holds it back.
  status  Whether the condition holds.
  lastTransitionTime  When status last changed.
  reason  Why status is what it is, as one word that programs can test.
  message  Explanation for people.
  observedGeneration  The metadata.generation for which the condition was set.
HorizontalPodAutoscalerList  A list of HorizontalPodAutoscalers.
  items  The HorizontalPodAutoscalers in the list.
HorizontalPodAutoscalerSpec  What to scale, within which limits, and the CPU load to aim for.
  scaleTargetRef  The workload to scale, such as a Deployment. If it is set to 0 pods, the autoscaler leaves it alone.
  minReplicas  Fewest pods to keep. 1 if left out.
  maxReplicas  Most pods to run. Not below minReplicas.
  targetCPUUtilizationPercentage  CPU load to aim for, in percent of what the pods request, on average. 80 if left out. Pods must request CPU for this to work.
HorizontalPodAutoscalerStatus  How many pods there are and should be. Written by the controller.
  observedGeneration  The metadata.generation that the controller last acted on.
  lastScaleTime  When the autoscaler last changed the number of pods.
  currentReplicas  Pods that the workload has now.
  desiredReplicas  Pods that the autoscaler wants.
  currentCPUUtilizationPercentage  CPU load now, in percent of what the pods request, on average.
MetricSpec  One metric to scale by. In this version it stands only in an annotation; write autoscaling/v2 instead.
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
ObjectMetricSource  Scales by a metric of one Kubernetes object, such as requests per second of an Ingress.
  target  The object to which the metric belongs.
  metricName  Name of the metric, as the metrics adapter knows it.
  targetValue  Value to aim for, over all pods. Not used if averageValue is set.
  selector  Narrows the metric down by its labels. All its series if left out.
  averageValue  Share of the value to aim for per pod, instead of targetValue.
ObjectMetricStatus  Last value of a metric of one Kubernetes object.
  target  The object to which the metric belongs.
  metricName  Name of the metric.
  currentValue  Value now.
  selector  Labels by which the metric is narrowed down.
  averageValue  Value now, divided by the number of pods.
PodsMetricSource  Scales by a metric that the pods themselves report, such as requests per second.
  metricName  Name of the metric, as the metrics adapter knows it.
  targetAverageValue  Value to aim for, on average over the pods.
  selector  Narrows the metric down by its labels. All its series if left out.
PodsMetricStatus  Last value of a metric that the pods themselves report.
  metricName  Name of the metric.
  currentAverageValue  Value now, on average over the pods.
  selector  Labels by which the metric is narrowed down.
ResourceMetricSource  Scales by the CPU or memory that the pods use.
  name  The resource to measure, in practice cpu or memory.
  targetAverageUtilization  Use to aim for, in percent of what the pods request, on average. Set this or targetAverageValue.
  targetAverageValue  Use to aim for, as an amount such as 500m or 200Mi, on average over the pods. Set this or targetAverageUtilization.
ResourceMetricStatus  What the pods use now.
  name  The resource measured.
  currentAverageUtilization  Use now, in percent of what the pods request, on average.
  currentAverageValue  Use now as an amount, on average over the pods.
Scale  The number of pods of a workload, read and set through its scale subresource.
  spec  How many pods are asked for.
  status  How many pods there are.
ScaleSpec  How many pods are asked for.
  replicas  Number of pods to run. 0 if left out, which stops them all.
ScaleStatus  How many pods there are.
  replicas  Number of pods that exist now.
  selector  Labels by which the workload finds its pods, as text such as app=web.
)~"
