R"~(
AllocatedDeviceStatus  What a driver reports about a device that a claim has got.
  driver  Name of the driver that manages the device.
  pool  Name of the pool that the device belongs to.
  device  Name of the device in its pool.
  shareID  Tells apart the shares of a device that several requests use. Unset for a device that is not shared.
  conditions  The state of the device, in up to 8 conditions. Ready is True once it is set up as asked.
  data  Anything else the driver wants to tell, up to 10 KiB.
  networkData  Interface and addresses, if it is a network device.
AllocationResult  What a claim has got.
  devices  The devices, and the settings for them.
  nodeSelector  The nodes where the devices can be used. Any node if unset.
  allocationTimestamp  When the devices were allocated, if that is known.
CELDeviceSelector  Selects devices by an expression in CEL.
  expression  Must yield true for a suitable device, such as device.attributes['gpu.example.com'].model == 'a100'. An unknown attribute is an error.
CapacityRequestPolicy  Which amounts of a capacity may be requested from a shared device. Give validValues or validRange, not both.
  default  The amount that a request takes if it names none. Needed with validValues and validRange.
  validValues  Up to 10 amounts, in ascending order. A request is rounded up to the next of them.
  validRange  The smallest and largest amount, and the steps between them.
CapacityRequestPolicyRange  A range of amounts that may be requested.
  min  The smallest amount. Smaller requests are rounded up to it.
  max  The largest amount. Whoever asks for more does not get this device. If left out, only the capacity itself is the limit.
  step  Requests are rounded up to min plus a multiple of this. Any amount in the range if left out.
CapacityRequirements  How much of a device is needed.
  requests  Least amount by name of the capacity, such as memory: 10Gi. Of a shared device, only that much is taken.
Counter  An amount of something that several devices share.
  value  The amount.
CounterSet  A stock of resources that several devices draw on, such as the memory of a GPU that can be partitioned.
  name  Name of the set, unique in the pool. Devices refer to it in consumesCounters.
  counters  What is in stock, by name. Up to 32 entries.
Device  A device that a driver offers.
  name  Name of the device, unique in its pool: lowercase letters, digits and dashes.
  attributes  Properties by which claims can select the device, such as its model. Up to 32 together with capacity.
  capacity  Amounts that the device has, such as memory. Up to 32 together with attributes.
  consumesCounters  What the device takes from shared stocks once it is allocated. Up to 2 sets.
  nodeName  The one node that has the device. Only if perDeviceNodeSelection is true in the slice.
  nodeSelector  The nodes that can use the device, in exactly one term. Only if perDeviceNodeSelection is true in the slice.
  allNodes  True if every node can use the device. Only if perDeviceNodeSelection is true in the slice.
  taints  Up to 16 marks that keep away claims without a matching toleration.
  bindsToNode  If true, a claim with this device can only be used on the node it was allocated for.
  bindingConditions  Up to 4 conditions that must become True before a pod is bound to its node. Needs bindingFailureConditions too.
  bindingFailureConditions  Up to 4 conditions of which any that is True means that the device cannot be made ready.
  allowMultipleAllocations  If true, several requests can share the device, each taking part of its capacity.
DeviceAllocationConfiguration  Settings that a driver gets for allocated devices.
  source  Whether an administrator (class) or the user (claim) made the settings. Drivers may trust the former more.
  requests  The requests that the settings are for. All if empty.
DeviceAllocationResult  The devices that a claim has got.
  results  The devices, up to 32.
  config  Settings for the drivers, from the device classes and from the claim.
DeviceAttribute  The value of a property of a device. Exactly one field is set.
  int  A whole number.
  bool  True or false.
  string  A text of up to 64 characters.
  version  A semantic version, such as 1.2.3, of up to 64 characters.
DeviceCapacity  An amount that a device has.
  value  The whole amount, whether or not some of it is in use.
  requestPolicy  Which parts of it can be requested. Only for devices with allowMultipleAllocations; any amount if left out.
DeviceClaim  Which devices are wanted.
  requests  Up to 32 requests. All must be met, or the claim gets nothing.
  constraints  Up to 32 conditions on how the devices must match one another.
  config  Up to 32 settings for drivers. They play no part in the choice of devices.
DeviceClaimConfiguration  Settings for the devices of a claim.
  requests  Names of the requests that the settings are for, or REQUEST/SUBREQUEST. All if left out.
DeviceClass  A kind of device that claims can ask for by name. Administrators or vendors of drivers create it.
  spec  Which devices belong to the class, and their settings. Changes do not affect claims that have their devices already.
DeviceClassConfiguration  Settings for every device that is claimed through a class.
DeviceClassList  A list of DeviceClasses.
  items  The DeviceClasses.
DeviceClassSpec  Which devices belong to a class, and their settings.
  selectors  Conditions that a device must all meet. Every device belongs to the class if left out.
  config  Settings that drivers get for devices of this class.
  extendedResourceName  Lets pods ask for these devices under resources, like example.com/gpu: 1, without a claim.
DeviceConfiguration  Settings for a driver.
  opaque  Settings in a format that only the driver knows. It must be given.
DeviceConstraint  A condition on how the devices of a claim match one another. Give exactly one of the two attributes.
  requests  Names of the requests whose devices are compared. All of the claim if left out.
  matchAttribute  Attribute that must be the same on all the devices, with its domain, such as example.com/numaNode.
  distinctAttribute  Attribute that must be different on each of the devices, with its domain.
DeviceCounterConsumption  What a device takes from a shared stock.
  counterSet  Name of the CounterSet.
  counters  The amounts taken, by name of the counter. Up to 32 entries.
DeviceDerivedAttribute  A device attribute that is computed for use in a claim's constraints.
  name  Name of the attribute.
  expression  The CEL expression that computes the value for a device.
DeviceRequest  A request for one or more devices. Give either exactly or firstAvailable.
  name  Name by which containers, constraints and settings refer to the request.
  exactly  What is wanted, without alternatives.
  firstAvailable  Up to 8 alternatives, best first. The scheduler takes the first that can be met.
DeviceRequestAllocationResult  A device that was allocated for a request.
  request  Name of the request, or REQUEST/SUBREQUEST if it was one of several alternatives.
  driver  Name of the driver that manages the device.
  pool  Name of the pool that the device belongs to.
  device  Name of the device in its pool.
  adminAccess  True if the device was allocated for administration, which leaves it free for others.
  tolerations  The tolerations that the request had.
  bindingConditions  The bindingConditions that the device had at that time.
  bindingFailureConditions  The bindingFailureConditions that the device had at that time.
  shareID  Identifies this share of a device that several requests use.
  consumedCapacity  How much of a shared device this request takes, after rounding up.
DeviceSelector  A condition that a device must meet.
  cel  The condition as an expression in CEL. It must be given.
DeviceSubRequest  One of several alternatives in a request.
  name  Name of the alternative. Constraints and settings write it as REQUEST/SUBREQUEST.
  deviceClassName  Name of the DeviceClass that the devices must belong to.
  selectors  Further conditions that each device must meet, up to 32.
  allocationMode  ExactCount (if left out) takes as many devices as count says. All takes every suitable one, and fails if any is in use.
  count  How many devices are wanted, 1 if left out. Not allowed with the mode All.
  tolerations  Taints that the devices may have, up to 16.
  capacity  How much each device must have, such as memory.
DeviceTaint  A mark on a device that keeps away claims without a matching toleration.
  key  Name of the taint, in the form of a label key.
  value  Value of the taint, in the form of a label value. Empty if left out.
  effect  None only informs, NoSchedule keeps new pods away, and NoExecute also evicts pods that use the device.
  timeAdded  When the taint was set. The API server fills it in if left out.
DeviceTaintRule  Applies a taint to the devices that it selects, as if their driver had published it.
  spec  The devices and the taint.
  status  The progress of evictions.
DeviceTaintRuleList  A list of DeviceTaintRules.
  items  The DeviceTaintRules.
DeviceTaintRuleSpec  The devices that a rule selects, and their taint.
  deviceSelector  The devices. Without a selector there are none; an empty one selects all.
  taint  The taint.
DeviceTaintRuleStatus  The progress of the evictions that a rule causes.
  conditions  At most 8 conditions, such as EvictionInProgress.
DeviceTaintSelector  Selects the devices that match all of the fields that are set.
  driver  Name of the driver.
  pool  Name of the pool.
  device  Name of the device in its pool.
DeviceToleration  Lets a request accept devices with certain taints.
  key  Key of the taint. Leave it out, with the operator Exists, to accept every taint.
  operator  Equal compares the value too, Exists only the key.
  value  Value of the taint. Must be empty with the operator Exists.
  effect  Effect of the taint. Every effect if left out.
  tolerationSeconds  How many seconds pods may go on after a NoExecute taint is set. For good if left out; with 0 or less they are evicted at once.
ExactDeviceRequest  A request for one or more devices of a class.
  deviceClassName  Name of the DeviceClass that the devices must belong to.
  selectors  Further conditions that each device must meet, up to 32.
  allocationMode  ExactCount (if left out) takes as many devices as count says. All takes every suitable one, and fails if any is in use.
  count  How many devices are wanted, 1 if left out. Not allowed with the mode All.
  adminAccess  If true, also gets devices that are in use, to monitor them. Only in namespaces labelled resource.kubernetes.io/admin-access: true.
  tolerations  Taints that the devices may have, up to 16.
  capacity  How much each device must have, such as memory.
NetworkDeviceData  What a driver reports about a network device.
  interfaceName  Name of the network interface, such as eth1.
  ips  Up to 16 addresses of the interface, each with the length of its prefix, such as 192.0.2.5/24.
  hardwareAddress  Hardware address of the interface, such as a MAC address.
NodeAllocatableMapping  How much of a node's allocatable resource a device stands for.
  capacityKey  The capacity of the device whose consumed amount is counted.
  capacityMultiplier  The factor for the consumed capacity.
  deviceMultiplier  The amount that is counted for each allocated device.
NodeAllocatableOverhead  The amount of a node's allocatable resource that using a device costs.
  perPod  The amount for each pod that uses the device.
  perContainer  The amount for each container that uses the device.
NodeAllocatableResource  How a device counts against one allocatable resource of its node.
  mapping  The amount that the device stands for.
  overhead  The amount that using the device costs.
OpaqueDeviceConfiguration  Settings in a format that only the driver knows.
  driver  Name of the driver that the settings are for.
  parameters  The settings: an object of up to 10 KiB, usually with apiVersion and kind. The documentation of the driver describes it.
ResourceClaim  Asks for devices, such as GPUs, that pods can then use. Pods name it under resourceClaims.
  spec  Which devices are wanted. Cannot be changed later.
  status  Which devices the claim has got, and who uses them.
ResourceClaimConsumerReference  Someone who may use a claim, usually a pod.
  apiGroup  API group of the user. Empty for pods.
  resource  Plural name of its kind, such as pods.
  name  Name of the user, in the namespace of the claim.
  uid  Its uid, which tells it from later objects of the same name.
ResourceClaimList  A list of ResourceClaims.
  items  The ResourceClaims.
ResourceClaimSpec  What a claim asks for.
  devices  The devices that are wanted.
ResourceClaimStatus  What a claim has got.
  allocation  The devices that the claim has got. Unset until a pod needs them.
  reservedFor  The pods that may use the claim now, up to 256. Other pods do not start.
  devices  What the drivers report about the devices.
ResourceClaimTemplate  Pattern for ResourceClaims: every pod that names it gets a claim of its own, which is deleted with the pod.
  spec  The claim to create. Cannot be changed later.
ResourceClaimTemplateList  A list of ResourceClaimTemplates.
  items  The ResourceClaimTemplates.
ResourceClaimTemplateSpec  The claim that is created for each pod. Its metadata may only have labels and annotations.
  spec  What each claim asks for.
ResourcePool  The pool that a ResourceSlice belongs to. A pool can be spread over several slices.
  name  Name of the pool, often that of the node.
  generation  Number that the driver raises with each change to the pool. Slices with a lower one are out of date.
  resourceSliceCount  How many slices the pool has in this generation. Until all are there, the pool is incomplete.
ResourceSlice  Devices that a driver offers. Drivers create and update it; it is not meant to be written by hand.
  spec  The devices, and the nodes that can use them.
ResourceSliceList  A list of ResourceSlices.
  items  The ResourceSlices.
ResourceSliceSpec  Devices of one pool. Just one of these must be set: allNodes, nodeName, nodeSelector or perDeviceNodeSelection.
  driver  Name of the driver, a domain of its vendor such as gpu.example.com. Cannot be changed later.
  pool  The pool that the devices belong to.
  nodeName  The one node that has the devices. Cannot be changed later.
  nodeSelector  The nodes that can use the devices, in exactly one term.
  allNodes  True if every node can use the devices. Leave it out rather than write false.
  devices  Up to 128 devices, or 64 if any has taints or consumesCounters. Not together with sharedCounters.
  perDeviceNodeSelection  True if each device says itself which nodes can use it.
  sharedCounters  Up to 8 stocks that devices of the pool draw on. Not together with devices.
)~"
