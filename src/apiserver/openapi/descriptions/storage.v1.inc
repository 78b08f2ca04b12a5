R"~(
CSIDriver  Tells Kubernetes what a storage driver can do and needs. Its name is that of the driver. It usually comes with the driver.
  spec  What the driver can do and needs.
CSIDriverList  A list of CSIDrivers.
  items  The CSIDrivers.
CSIDriverSpec  What a storage driver can do and needs.
  attachRequired  Whether volumes must be attached to a node before they are mounted. True if left out. Cannot be changed later.
  podInfoOnMount  If true, the driver is told name, namespace and uid of the pod when it mounts a volume. False if left out.
  volumeLifecycleModes  Persistent (if left out) is for claims, Ephemeral for volumes written in the pod itself, which live as long as the pod. Cannot be changed later.
  storageCapacity  If true, the scheduler only picks nodes where the driver reports enough free space. False if left out.
  fsGroupPolicy  Whether files are given to the fsGroup of the pod: always (File), never (None), or (if left out) only on volumes for one node or pod that name a file system type.
  tokenRequests  Service account tokens of the pod that the driver gets when it mounts a volume. Each must have another audience.
  requiresRepublish  If true, the driver is called again and again to refresh the contents of mounted volumes. False if left out.
  seLinuxMount  If true, volumes can be mounted with an SELinux label, which saves relabelling every file. False if left out.
  nodeAllocatableUpdatePeriodSeconds  How often, in seconds, a node asks the driver anew how many volumes it can take. At least 10. Only once if left out.
  serviceAccountTokenInSecrets  If true, the driver gets tokens as secrets, not in the volume context, which may end up in logs. Only with tokenRequests.
  preventPodSchedulingIfMissing  Whether pods with volumes of this driver stay off nodes that lack the driver. Defaults to false.
CSINode  The storage drivers on a node. Its name is that of the node. The kubelet creates it.
  spec  The drivers.
  status  The health of the node's storage, as its drivers report it.
CSINodeDriver  A storage driver on a node.
  name  Name of the driver.
  nodeID  What the driver calls the node.
  topologyKeys  Labels of the node, such as a zone, that tell the driver where a volume can be reached.
  allocatable  How many volumes the node can take.
CSINodeList  A list of CSINodes.
  items  The CSINodes.
CSINodeSpec  The storage drivers on a node.
  drivers  The drivers. Empty if there is none.
CSINodeStatus  The health of a node's storage.
CSIStorageCapacity  How much space a storage class has left in one part of the cluster. Storage drivers create it for the scheduler.
  nodeTopology  Labels of the nodes that can reach the storage; {} means all. No node if left out. Cannot be changed later.
  storageClassName  Name of the StorageClass. Cannot be changed later.
  capacity  The free space, such as 100Gi. Unknown if left out, and the scheduler then counts on none.
  maximumVolumeSize  Size of the largest volume that can be created. If left out, the scheduler goes by capacity.
CSIStorageCapacityList  A list of CSIStorageCapacities.
  items  The CSIStorageCapacities.
StorageClass  A kind of storage that claims can ask for by name. Volumes are then created as needed.
  provisioner  Name of the driver that creates the volumes, such as ebs.csi.aws.com. Cannot be changed later.
  parameters  Settings for the driver, such as the type of disk. Its documentation lists them. Cannot be changed later.
  reclaimPolicy  What becomes of a volume when its claim is deleted. Delete if left out, which loses the data. Recycle is refused. Cannot be changed later.
  mountOptions  Options for mounting the volumes, such as noatime. They are not checked: with a wrong one, mounting fails.
  allowVolumeExpansion  If true, claims can be made larger later, but never smaller. False if left out.
  volumeBindingMode  Immediate (if left out) creates the volume with the claim. WaitForFirstConsumer waits for a pod, so that the volume is made where the pod can run.
  allowedTopologies  Zones or other parts of the cluster where volumes may be created. Anywhere if left out.
StorageClassList  A list of StorageClasses.
  items  The StorageClasses.
StorageHealth  The health of a storage back end, as its CSI driver reports it on one node.
  name  Name of the CSI driver.
  healthConditions  The problems that the driver reports.
StorageHealthCondition  One problem of a storage back end.
  status  The kind of problem.
  reason  The cause, as one word for programs.
  message  The cause, as text for people.
  accessMode  The access mode that is affected. All are affected if it is left out.
  volumeMode  The volume mode that is affected. Both are affected if it is left out.
  lastTransitionTime  When the condition last changed.
TokenRequest  A service account token that a storage driver wants.
  audience  Whom the token is meant for. The API server if empty.
  expirationSeconds  How many seconds the token is valid, at least 600. 3600 if left out.
VolumeAttachment  Asks for a volume to be attached to a node. Kubernetes creates it by itself.
  spec  Which volume to attach, where and by whom.
  status  Whether the volume is attached.
VolumeAttachmentList  A list of VolumeAttachments.
  items  The VolumeAttachments.
VolumeAttachmentSource  The volume to attach. Exactly one field is set.
  persistentVolumeName  Name of a PersistentVolume.
  inlineVolumeSpec  A volume that was written in the pod itself, in the form of a PersistentVolume.
VolumeAttachmentSpec  Which volume to attach, where and by whom.
  attacher  Name of the storage driver that does it.
  source  The volume.
  nodeName  Name of the node that the volume is for.
VolumeAttachmentStatus  How attaching a volume went.
  attached  True once the volume is attached.
  attachmentMetadata  What the driver needs to know later to mount the volume.
  attachError  The last error in attaching the volume.
  detachError  The last error in detaching the volume.
VolumeAttributesClass  Properties of volumes that can be changed while they are in use, such as speed. Claims name it as volumeAttributesClassName.
  driverName  Name of the storage driver that the class is for. Cannot be changed later.
  parameters  The properties, at least one; the driver's documentation lists them. Cannot be changed later: create another class and name that in the claim.
VolumeAttributesClassList  A list of VolumeAttributesClasses.
  items  The VolumeAttributesClasses.
VolumeError  An error in attaching or detaching a volume.
  time  When it happened.
  message  What happened. It may end up in logs, so it must hold no secrets.
  errorCode  The gRPC status code that the driver returned.
VolumeNodeResources  How many volumes of a driver a node can take.
  count  The number of volumes, each counted once even if several pods use it. No limit if left out.
)~"
