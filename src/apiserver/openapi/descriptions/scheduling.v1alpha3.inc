R"~(
TopologyConstraint  Keeps a group of pods within one topology domain.
  key  The node label whose value names the domain.
WorkloadPodGroupAllDisruptionMode  The pods of a group are disrupted only together.
WorkloadPodGroupBasicSchedulingPolicy  The pods of a group are scheduled one by one.
WorkloadPodGroupDisruptionMode  How the pods of a group may be disrupted. Exactly one field is set.
  single  One by one.
  all  Only together.
WorkloadPodGroupGangSchedulingPolicy  The pods of a group are scheduled together or not at all.
  minCount  The number of pods that must fit before any is scheduled.
WorkloadPodGroupResourceClaim  A ResourceClaim that the pods of a group share.
  name  The name by which the pods refer to the claim.
  resourceClaimName  Name of an existing ResourceClaim in the same namespace.
  resourceClaimTemplateName  Name of a ResourceClaimTemplate from which the claim is created.
WorkloadPodGroupSchedulingConstraints  Placement constraints for a group of pods.
  topology  The topology domains within which the group must stay.
WorkloadPodGroupSchedulingPolicy  How a group of pods is scheduled. Exactly one field is set.
  basic  One by one.
  gang  Together or not at all.
WorkloadPodGroupSingleDisruptionMode  The pods of a group may be disrupted one by one.
)~"
