R"~(
AWSElasticBlockStoreVolumeSource  A disk of Amazon EBS, mounted by the EBS CSI driver, which the cluster must have. Deprecated: use csi instead.
  volumeID  ID of an EBS disk that exists already, such as vol-0a1b2c3d.
  fsType  File system on the disk, such as ext4 or xfs. ext4 if left out.
  partition  Number of the partition to mount, 0 to 255. The whole disk if 0 or left out.
  readOnly  Mounts the disk read-only. Containers may write if left out.
Affinity  Rules for the nodes a pod may or should run on, by the nodes' labels or by the pods already there.
  nodeAffinity  Picks nodes by their labels, as a must or as a wish.
  podAffinity  Draws the pod to nodes or zones where certain other pods run.
  podAntiAffinity  Keeps the pod away from nodes or zones where certain other pods run, for instance its own replicas.
AppArmorProfile  The AppArmor profile that confines a container. Only for Linux nodes with AppArmor.
  type  Which profile applies: the runtime's own, one loaded on the node (Localhost), or none (Unconfined).
  localhostProfile  Name of a profile that is loaded on the node. Needed with type Localhost, forbidden with the others.
AttachedVolume  A volume that is attached to a node, as the node's status lists it.
  name  Name of the volume, made of its plugin and its ID.
  devicePath  Path on the node where the volume's device appears.
AvoidPods  Content of an old node annotation that asked the scheduler to keep some pods away. Without effect today: use taints.
  preferAvoidPods  The pods to keep away, named by the controller that owns them.
AzureDiskVolumeSource  A data disk of Azure, mounted by the Azure Disk CSI driver, which the cluster must have. Deprecated: use csi instead.
  diskName  Name of the disk in Azure.
  diskURI  Address of the disk: its resource ID (/subscriptions/...) for kind Managed, an https:// address of the blob for the other kinds.
  cachingMode  How the node caches the disk's data. ReadWrite if left out.
  fsType  File system on the disk, such as ext4 or xfs. ext4 if left out.
  readOnly  Mounts the disk read-only. False if left out.
  kind  Sort of disk. Shared if left out, so set Managed for a managed disk, the usual sort today.
AzureFilePersistentVolumeSource  A file share of Azure, mounted by the Azure File CSI driver, which the cluster must have. Deprecated: use csi instead.
  secretName  Secret that holds the name and key of the storage account.
  shareName  Name of the file share in the storage account.
  readOnly  Mounts the share read-only. Containers may write if left out.
  secretNamespace  Namespace of the Secret. That of the claim bound to the volume if left out.
AzureFileVolumeSource  A file share of Azure, mounted by the Azure File CSI driver, which the cluster must have. Deprecated: use csi instead.
  secretName  Secret in the pod's namespace that holds the name and key of the storage account.
  shareName  Name of the file share in the storage account.
  readOnly  Mounts the share read-only. Containers may write if left out.
Binding  Assigns a pod to a node. Schedulers create it; a manifest rarely has one.
  target  The node that gets the pod: its name, and Node as kind.
CSIPersistentVolumeSource  Storage that a CSI driver provides. Usually written by the driver's provisioner, by hand only for storage that exists already.
  driver  Name of the CSI driver, such as ebs.csi.aws.com. It must be installed in the cluster.
  volumeHandle  ID by which the driver knows the volume. It must differ between volumes of the same driver.
  readOnly  Attaches the volume read-only. Containers may write if left out.
  fsType  File system of the volume, such as ext4 or xfs. The driver decides if left out.
  volumeAttributes  Settings for the driver; its documentation says which it knows.
  controllerPublishSecretRef  Secret for the driver when it attaches the volume to a node or detaches it. Give name and namespace.
  nodeStageSecretRef  Secret for the driver when a node prepares the volume, before any pod mounts it. Give name and namespace.
  nodePublishSecretRef  Secret for the driver when the volume is mounted for a pod. Give name and namespace.
  controllerExpandSecretRef  Secret for the driver when it enlarges the volume in the storage system. Give name and namespace.
  nodeExpandSecretRef  Secret for the driver when a node enlarges the file system on the volume. Give name and namespace.
CSIVolumeSource  A volume that a CSI driver makes for this one pod and removes with it. Only some drivers can do so.
  driver  Name of the CSI driver, such as secrets-store.csi.k8s.io. It must be installed and allow inline volumes.
  readOnly  Mounts the volume read-only. Some drivers insist on true. False if left out.
  fsType  File system of the volume, such as ext4 or xfs. The driver decides if left out.
  volumeAttributes  Settings for the driver; its documentation says which it knows.
  nodePublishSecretRef  Secret in the pod's namespace for the driver when it mounts the volume.
Capabilities  Linux capabilities a container gains or loses against the runtime's usual set. Not for Windows.
  add  Capabilities to grant, without the prefix CAP_, such as NET_ADMIN. ALL grants every one.
  drop  Capabilities to take away, without the prefix CAP_. ALL takes every one, which is a good start.
CephFSPersistentVolumeSource  A CephFS file system. Support ended with v1.31, so pods with it do not start: use the CSI driver of CephFS.
  monitors  Addresses of the Ceph monitors, as host:port.
  path  Directory in CephFS to mount. Its root, /, if left out.
  user  Ceph user to connect as. admin if left out.
  secretFile  File on the node with the user's key. /etc/ceph/user.secret if left out; secretRef goes before it.
  secretRef  Secret with the user's key. Used in place of secretFile.
  readOnly  Mounts the file system read-only. Containers may write if left out.
CephFSVolumeSource  A CephFS file system. Support ended with v1.31, so pods with it do not start: use the CSI driver of CephFS.
  monitors  Addresses of the Ceph monitors, as host:port.
  path  Directory in CephFS to mount. Its root, /, if left out.
  user  Ceph user to connect as. admin if left out.
  secretFile  File on the node with the user's key. /etc/ceph/user.secret if left out; secretRef goes before it.
  secretRef  Secret in the pod's namespace with the user's key. Used in place of secretFile.
  readOnly  Mounts the file system read-only. Containers may write if left out.
CinderPersistentVolumeSource  A disk of OpenStack Cinder, mounted by the Cinder CSI driver, which the cluster must have. Deprecated: use csi instead.
  volumeID  ID of a Cinder disk that exists already.
  fsType  File system on the disk, such as ext4 or xfs. ext4 if left out.
  readOnly  Mounts the disk read-only. Containers may write if left out.
  secretRef  Secret with the access to OpenStack. Without effect today: the CSI driver has its own.
CinderVolumeSource  A disk of OpenStack Cinder, mounted by the Cinder CSI driver, which the cluster must have. Deprecated: use csi instead.
  volumeID  ID of a Cinder disk that exists already.
  fsType  File system on the disk, such as ext4 or xfs. ext4 if left out.
  readOnly  Mounts the disk read-only. Containers may write if left out.
  secretRef  Secret with the access to OpenStack. Without effect today: the CSI driver has its own.
ClientIPConfig  How long a service keeps sending a client to the same pod.
  timeoutSeconds  Seconds without traffic after which a client may get another pod, 1 to 86400 (a day). 10800, three hours, if left out.
ClusterTrustBundleProjection  Writes CA certificates from ClusterTrustBundles into a file of the volume.
  name  The one ClusterTrustBundle to take. Give either this or signerName.
  signerName  Takes the bundles of this signer, merged and without duplicates. Narrow them with labelSelector.
  labelSelector  Which of the signer's bundles to take, by label. None if left out, all if {}. Only together with signerName.
  optional  Lets the pod start though no such bundle exists. It waits for one if false or left out.
  path  File to write the certificates to, relative to the volume's root and without '..'.
ComponentCondition  Result of the health check of a part of the control plane.
  type  What is judged; only Healthy exists.
  status  Whether the part is healthy. Unknown means that the check gave no answer.
  message  What the health check answered.
  error  What went wrong in the health check, if anything did.
ComponentStatus  Health of a part of the control plane, such as etcd or the scheduler. Read-only, and deprecated since v1.19.
  conditions  Results of the health check.
ComponentStatusList  A list of component statuses.
  items  The component statuses.
ConfigMap  Settings that pods read as files or environment variables. Holds up to 1 MiB; secrets belong into a Secret.
  immutable  True locks data and binaryData for good: to change them, delete the ConfigMap and create it anew. Open to changes if left out.
  data  Text by key. Keys take letters, digits, '-', '_' and '.', and no key may be in binaryData too.
  binaryData  Content that is not UTF-8 text, by key and in base64. No key may be in data too.
ConfigMapEnvSource  A ConfigMap whose entries all become environment variables.
  optional  Lets the container start though the ConfigMap does not exist. It waits for it if false or left out.
ConfigMapKeySelector  One entry of a ConfigMap in the pod's namespace.
  key  Key of the entry.
  optional  Lets the container start, without the value, though the ConfigMap or the key does not exist. It waits for them if false or left out.
ConfigMapList  A list of ConfigMaps.
  items  The ConfigMaps.
ConfigMapNodeConfigSource  A ConfigMap with settings for a node's kubelet. Without effect since v1.24: set up the kubelet by its configuration file.
  namespace  Namespace of the ConfigMap.
  name  Name of the ConfigMap.
  uid  UID of the ConfigMap. Only for a node's status; its spec must leave it out.
  resourceVersion  Version of the ConfigMap in use. Only for a node's status; its spec must leave it out.
  kubeletConfigKey  Key under which the ConfigMap holds the kubelet's configuration.
ConfigMapProjection  Puts entries of a ConfigMap into a projected volume, one file for each.
  items  Which keys become files, and at which paths. Every key, under its own name, if left out.
  optional  Lets the pod start though the ConfigMap or a key in items does not exist. It waits for them if false or left out.
ConfigMapVolumeSource  A volume with the entries of a ConfigMap as files. They follow its changes after a while, except in subPath mounts.
  items  Which keys become files, and at which paths. Every key, under its own name, if left out.
  defaultMode  Permissions of the files, 0 to 0777. 0644 if left out. JSON knows no octal numbers: write 420 for 0644.
  optional  Lets the pod start though the ConfigMap or a key in items does not exist. It waits for them if false or left out.
Container  A program that runs in a pod: its image, settings and limits.
  name  Name of the container, unique in the pod: up to 63 lower-case letters, digits and '-'.
  image  Image to run, such as nginx:1.29. A pod needs one. A new image in a running pod restarts the container.
  command  Program to run in place of the image's ENTRYPOINT; the image's CMD is then ignored too. No shell is involved. $(NAME) inserts an environment variable.
  args  Arguments for the program, in place of the image's CMD. $(NAME) inserts an environment variable, $$(NAME) stays as the text $(NAME).
  workingDir  Directory in which the program starts. That of the image if left out.
  ports  Ports on which the program listens. Gives them names and host ports; a port that is not listed can be reached all the same.
  envFrom  ConfigMaps and Secrets whose entries all become environment variables. Of equal names the last source wins, and env wins over all.
  env  Environment variables, one by one.
  resources  How much CPU, memory and other resources the container reserves (requests) and may use (limits). Requests equal the limits if only these are given.
  resizePolicy  Whether new CPU or memory values for a running pod restart the container. They do not if left out.
  restartPolicy  When the container restarts after it ends. The pod's restartPolicy decides if left out. Always turns an init container into a sidecar, which runs beside the others.
  restartPolicyRules  Exit codes that restart the container whatever restartPolicy says. The first rule that fits counts. Up to 20, and restartPolicy must be set.
  volumeMounts  Where volumes of the pod appear in the container's files.
  volumeDevices  Volumes that the container gets as raw block devices, without a file system.
  livenessProbe  Checks that the container still works. It is killed, and restarted if the restart policy allows, when the check keeps failing. No check if left out. Not for init containers, except sidecars.
  readinessProbe  Checks that the container can take requests. While it fails, services send the pod no traffic. Counts as ready once started if left out. Not for init containers, except sidecars.
  startupProbe  Checks that a slow program has started. The other probes wait for it; the container is killed if it fails too often. Not for init containers, except sidecars.
  lifecycle  What to run right after the container starts and before it stops. Not for init containers, except sidecars.
  terminationMessagePath  File in the container for a last message, which the pod's status then shows. Up to 4096 bytes. /dev/termination-log if left out.
  terminationMessagePolicy  Where the last message comes from. FallbackToLogsOnError takes the end of the log if the container failed and left no message. File if left out.
  imagePullPolicy  When the node fetches the image. If left out, Always for the tag latest or an image without tag and digest, else IfNotPresent.
  securityContext  User, privileges and other security settings of the container. They go before the pod's.
  stdin  Keeps standard input open, so that one can attach and type. If false or left out, the program reads only an end of file.
  stdinOnce  Closes standard input when the first attached client leaves. It stays open for others if false or left out. Only with stdin.
  tty  Gives the program a terminal, as an interactive shell needs. Needs stdin as well. False if left out.
ContainerExtendedResourceRequest  Ties an extended resource of a container to the device request that serves it. Part of a pod's status.
  containerName  The container that asks for the resource.
  resourceName  The extended resource, such as example.com/gpu.
  requestName  The request in the pod's generated ResourceClaim that serves the resource.
ContainerImage  An image that is stored on a node.
  names  Names of the image, with tag or digest.
  sizeBytes  Size of the image in bytes.
ContainerPort  A port on which a container listens.
  name  Name for services and probes to use in place of the number. Up to 15 lower-case letters, digits and '-', at least one letter, unique in the pod.
  hostPort  Port of the node that leads to the container. Rarely needed: a node takes only one such pod. None if left out; with hostNetwork it equals containerPort.
  containerPort  Port in the container, 1 to 65535.
  protocol  Transport protocol of the port. TCP if left out.
  hostIP  Address of the node on which hostPort listens. All addresses if left out.
ContainerResizePolicy  What a new CPU or memory value for a running pod does to a container.
  resourceName  The resource meant. Only cpu and memory are accepted, each once.
  restartPolicy  Whether the container restarts to take the new value. Must be NotRequired if the pod's restartPolicy is Never.
ContainerRestartRule  Exit codes of a container and what happens upon them.
  action  What to do if the rule fits. RestartAllContainers restarts the whole pod in place.
  exitCodes  The exit codes for which the rule fits. Always needed.
ContainerRestartRuleOnExitCodes  A set of exit codes, or all but these.
  operator  Whether the exit code has to be among the values (In) or must not be (NotIn).
  values  Exit codes to compare with, up to 255 of them.
ContainerState  What a container is doing: one of waiting, running or terminated. Waiting if none is given.
  waiting  Set while the container has yet to start, for instance while its image is fetched.
  running  Set while the container runs.
  terminated  Set when the container has ended, well or badly.
ContainerStateRunning  A container that runs.
  startedAt  When the container started, or last restarted.
ContainerStateTerminated  A container that has ended.
  exitCode  Exit code of the program. 0 means success; 137 often means killed, for instance for lack of memory.
  signal  Number of the signal that ended the program, if the runtime tells it.
  reason  Why it ended, in one word, such as Completed, Error or OOMKilled.
  message  The last message of the container, or details on its end.
  startedAt  When this run began.
  finishedAt  When this run ended.
  containerID  ID of the ended container, with its runtime, such as containerd://4f5e...
ContainerStateWaiting  A container that has yet to start.
  reason  Why it waits, in one word, such as ContainerCreating, ImagePullBackOff or CrashLoopBackOff.
  message  Details on why it waits.
ContainerStatus  How a container of a pod is doing.
  name  Name of the container, as in the pod's spec.
  state  What the container is doing now.
  lastState  How the run before this one ended. Look here after a crash. Empty if there was none.
  ready  Whether the container can take requests: it has started, and its readinessProbe, if any, succeeds.
  restartCount  How often the container was restarted. May fall back to 0 when the node loses its records.
  image  Image that runs. May be written differently than in the pod's spec.
  imageID  ID of the image that runs, usually with its digest.
  containerID  ID of the container, with its runtime, such as containerd://4f5e...
  started  Whether the container is up: its postStart hook is done and its startupProbe, if any, has succeeded.
  allocatedResources  CPU, memory and other requests that the node has set aside for the container.
  resources  Requests and limits in force for the running container. They lag behind the spec while a resize is under way.
  volumeMounts  The volumes mounted in the container, and how.
  user  User and groups with which the container's first process started.
  allocatedResourcesStatus  Health of devices given to the container.
  stopSignal  Signal that asks the container to stop. Alpha, and off by default.
ContainerUser  User and groups with which a container's first process started.
  linux  IDs of the user and the groups on a Linux node. The process may have changed them since.
DaemonEndpoint  Where a daemon of a node listens.
  Port  Port number of the daemon. The name is written with a capital P.
DownwardAPIProjection  Puts facts about the pod itself, such as its labels, into a projected volume.
  items  The files to write, and what each contains.
DownwardAPIVolumeFile  A file with a fact about the pod. Give either fieldRef or resourceFieldRef.
  path  File to write, relative to the volume's root and without '..'.
  fieldRef  Field of the pod to write: its name, namespace, uid, labels or annotations, all under metadata.
  resourceFieldRef  Request or limit of a container to write, such as limits.memory. containerName must be given.
  mode  Permissions of this file, 0 to 0777. The volume's defaultMode if left out. JSON knows no octal numbers: write 420 for 0644.
DownwardAPIVolumeSource  A volume with facts about the pod itself, such as its labels, as files.
  items  The files to write, and what each contains.
  defaultMode  Permissions of the files, 0 to 0777. 0644 if left out. JSON knows no octal numbers: write 420 for 0644.
EmptyDirVolumeSource  An empty directory for the containers of the pod to share. It outlives restarts of containers, and is deleted with the pod.
  medium  What holds the files: the node's disk if left out, or Memory, which counts as memory used by the containers. HugePages-2Mi and the like take huge pages.
  sizeLimit  Most the directory may hold, such as 1Gi. A pod that goes beyond it is evicted. No limit of its own if left out.
EndpointAddress  Address of a pod or server behind a service.
  ip  IP address. Loopback and link-local addresses are refused.
  hostname  Host name for the address, which DNS then knows below the name of a headless service.
  nodeName  Node on which the address is found.
  targetRef  The object, usually a pod, that has the address.
EndpointPort  A port on which the addresses can be reached.
  name  Name of the port, the same as in the service. May be left out if there is just one port.
  port  Port number, 1 to 65535.
  protocol  Transport protocol of the port. TCP if left out.
  appProtocol  Protocol spoken on the port, such as https or kubernetes.io/h2c. A hint for proxies and gateways.
EndpointSubset  Addresses that share the same ports. Every address is reachable on every port.
  addresses  Addresses that are ready for traffic.
  notReadyAddresses  Addresses that get no traffic for now, because the pod is still starting or fails its checks.
  ports  Ports of all these addresses.
Endpoints  Addresses behind a service of the same name. Deprecated since v1.33: use EndpointSlice.
  subsets  The addresses, grouped by the ports they share.
EndpointsList  A list of Endpoints.
  items  The Endpoints objects.
EnvFromSource  A ConfigMap or a Secret whose entries all become environment variables. Give one of the two.
  prefix  Text put before each key to form the variable's name, such as DB_. None if left out.
  configMapRef  The ConfigMap to take, from the pod's namespace.
  secretRef  The Secret to take, from the pod's namespace.
EnvVar  An environment variable of a container, with value or valueFrom.
  name  Name of the variable, in printable ASCII without '='.
  value  Text of the variable; put numbers and true or false in quotes. $(NAME) inserts a variable defined before, $$(NAME) stays as the text $(NAME). Empty if left out.
  valueFrom  Takes the value from elsewhere, such as a Secret. Not together with value.
EnvVarSource  Where the value of an environment variable comes from. Give exactly one.
  fieldRef  A field of the pod, such as metadata.name, metadata.labels['app'], spec.nodeName or status.podIP.
  resourceFieldRef  A request or limit of a container, such as limits.memory.
  configMapKeyRef  An entry of a ConfigMap in the pod's namespace.
  secretKeyRef  An entry of a Secret. The Secret must be in the pod's namespace.
  fileKeyRef  A variable from a file that an init container has written to an emptyDir volume. Beta since v1.35.
EphemeralContainer  A container added to a running pod to look for faults, as kubectl debug does. It never restarts and cannot be removed.
  targetContainerName  Container whose processes it can see, if the runtime supports that. If left out, it sees what the pod's settings allow.
EphemeralContainerCommon  Settings that an ephemeral container shares with ordinary ones. Several of them have to stay empty.
  name  Name of the container, unlike that of any other in the pod: up to 63 lower-case letters, digits and '-'.
  image  Image to run, for instance one with tools to look for faults. Needed.
  command  Program to run in place of the image's ENTRYPOINT; the image's CMD is then ignored too. No shell is involved. $(NAME) inserts an environment variable.
  args  Arguments for the program, in place of the image's CMD. $(NAME) inserts an environment variable, $$(NAME) stays as the text $(NAME).
  workingDir  Directory in which the program starts. That of the image if left out.
  ports  Leave out: refused for ephemeral containers.
  envFrom  ConfigMaps and Secrets whose entries all become environment variables. Of equal names the last source wins, and env wins over all.
  env  Environment variables, one by one.
  resources  Leave out: refused for ephemeral containers, which use what the pod has to spare.
  resizePolicy  Leave out: refused for ephemeral containers.
  restartPolicy  Leave out: refused for ephemeral containers, which never restart.
  restartPolicyRules  Leave out: refused for ephemeral containers, which never restart.
  volumeMounts  Where volumes of the pod appear in the container's files. subPath and subPathExpr are refused here.
  volumeDevices  Volumes that the container gets as raw block devices, without a file system.
  livenessProbe  Leave out: refused for ephemeral containers.
  readinessProbe  Leave out: refused for ephemeral containers.
  startupProbe  Leave out: refused for ephemeral containers.
  lifecycle  Leave out: refused for ephemeral containers.
  terminationMessagePath  File in the container for a last message, which the pod's status then shows. Up to 4096 bytes. /dev/termination-log if left out.
  terminationMessagePolicy  Where the last message comes from. FallbackToLogsOnError takes the end of the log if the container failed and left no message. File if left out.
  imagePullPolicy  When the node fetches the image. If left out, Always for the tag latest or an image without tag and digest, else IfNotPresent.
  securityContext  User, privileges and other security settings of the container. They go before the pod's.
  stdin  Keeps standard input open, so that one can attach and type. If false or left out, the program reads only an end of file.
  stdinOnce  Closes standard input when the first attached client leaves. It stays open for others if false or left out. Only with stdin.
  tty  Gives the program a terminal, as an interactive shell needs. Needs stdin as well. False if left out.
EphemeralVolumeSource  A volume with a claim of its own, made for the pod and deleted with it.
  volumeClaimTemplate  The claim to create. It is named after pod and volume (web-0-cache); a foreign claim of that name keeps the pod from starting. Always needed.
Event  Something that happened to an object, told by a component of the cluster. Kept for a limited time, usually an hour.
  involvedObject  The object to which it happened.
  reason  Why it happened, in one word for programs, such as FailedScheduling.
  message  What happened, for people to read.
  source  The component that tells it, and its node. Newer events use reportingComponent.
  firstTimestamp  When it happened first. Newer events use eventTime.
  lastTimestamp  When it happened last. Newer events use series.
  count  How often it has happened. Newer events use series.
  type  Normal for information, Warning for trouble.
  eventTime  When it happened first, to the microsecond.
  series  How often and until when it went on. Empty if it happened once.
  action  What the component did or tried to do, in one word.
  related  A second object that has to do with it, if any.
  reportingComponent  The controller that tells it, such as kubelet.
  reportingInstance  Which instance of the controller tells it, such as the name of its node or pod.
EventList  A list of events.
  items  The events.
EventSeries  An event that goes on happening.
  count  How often it has happened so far.
  lastObservedTime  When it was last seen.
EventSource  Who tells of an event.
  component  Name of the component, such as kubelet.
  host  Node on which the component runs.
EvictionResponder  A component that takes part in the eviction of a pod.
  name  Name of the responder.
  priority  Decides the order in which the responders act.
ExecAction  A command to run in the container. Exit code 0 means success.
  command  Program and arguments, one entry each. No shell is involved: for pipes and the like, run sh -c.
FCVolumeSource  A disk reached over Fibre Channel. Give either targetWWNs with lun, or wwids.
  targetWWNs  World wide names of the storage ports that offer the disk. Needs lun.
  lun  Number of the disk on the target, 0 to 255. Needed with targetWWNs.
  fsType  File system on the disk, such as ext4 or xfs. ext4 if left out.
  readOnly  Mounts the disk read-only. Containers may write if left out.
  wwids  World wide IDs of the disk itself, in place of targetWWNs and lun.
FileKeySelector  A variable in a file of KEY='value' lines on an emptyDir volume. The single quotes are needed.
  volumeName  Name of the pod's volume that holds the file. It must be an emptyDir.
  path  Path of the file, relative to the volume's root and without '..'.
  key  Name of the variable in the file.
  optional  Lets the container start, without the variable, though the file lacks the key. The file itself has to exist. False if left out.
FlexPersistentVolumeSource  Storage mounted by a FlexVolume driver, a program installed on every node. Deprecated: use a CSI driver.
  driver  Name of the driver, such as example.com/nfs.
  fsType  File system of the volume, such as ext4 or xfs. The driver decides if left out.
  secretRef  Secret whose entries are all handed to the driver.
  readOnly  Mounts the volume read-only. Containers may write if left out.
  options  More settings for the driver. Keys under kubernetes.io and k8s.io are reserved.
FlexVolumeSource  Storage mounted by a FlexVolume driver, a program installed on every node. Deprecated: use a CSI driver.
  driver  Name of the driver, such as example.com/nfs.
  fsType  File system of the volume, such as ext4 or xfs. The driver decides if left out.
  secretRef  Secret in the pod's namespace whose entries are all handed to the driver.
  readOnly  Mounts the volume read-only. Containers may write if left out.
  options  More settings for the driver. Keys under kubernetes.io and k8s.io are reserved.
FlockerVolumeSource  A dataset of Flocker. Support ended with v1.25, so pods with it do not start.
  datasetName  Name of the dataset, without '/'. Give either this or datasetUUID.
  datasetUUID  UUID of the dataset. Give either this or datasetName.
GCEPersistentDiskVolumeSource  A disk of Google Compute Engine, mounted by the CSI driver for it, which the cluster must have. Deprecated: use csi instead.
  pdName  Name of a disk that exists already.
  fsType  File system on the disk, such as ext4 or xfs. ext4 if left out.
  partition  Number of the partition to mount, 0 to 255. The whole disk if 0 or left out.
  readOnly  Mounts the disk read-only. Containers may write if left out.
GRPCAction  A call to the standard health service of gRPC, which the program must offer.
  port  Port of the gRPC server in the pod, 1 to 65535. A number, not a name.
  service  Name of the service to ask about. Empty if left out, which by custom means the server as a whole.
GitRepoVolumeSource  A directory with a clone of a Git repository. Off by default since v1.33: clone into an emptyDir with an init container instead.
  repository  URL of the repository.
  revision  Commit, tag or branch to check out. The repository's default branch if left out.
  directory  Directory in the volume for the clone; '.' puts it at the root. Named after the repository if left out.
GlusterfsPersistentVolumeSource  A GlusterFS volume. Support ended with v1.26, so pods with it do not start.
  endpoints  Name of the Endpoints object that lists the GlusterFS servers.
  path  Name of the GlusterFS volume.
  readOnly  Mounts the volume read-only. Containers may write if left out.
  endpointsNamespace  Namespace of the Endpoints object. That of the claim bound to the volume if left out.
GlusterfsVolumeSource  A GlusterFS volume. Support ended with v1.26, so pods with it do not start.
  endpoints  Name of the Endpoints object, in the pod's namespace, that lists the GlusterFS servers.
  path  Name of the GlusterFS volume.
  readOnly  Mounts the volume read-only. Containers may write if left out.
HTTPGetAction  An HTTP GET request to the container. A status from 200 to 399 means success.
  path  Path to request, such as /healthz. / if left out.
  port  Port to call, as a number from 1 to 65535 or by its name in the container's ports.
  host  Host to call. The pod's own address if left out, which is nearly always right; for a virtual host set the header Host.
  scheme  Whether to use TLS. HTTP if left out. With HTTPS the certificate is not checked.
  httpHeaders  Headers to send along. A name may occur more than once.
HTTPHeader  A header of an HTTP request.
  name  Name of the header, such as Host. Upper and lower case are the same.
  value  Text of the header.
HostAlias  A line for the /etc/hosts file of the pod's containers.
  ip  IP address to which the names lead.
  hostnames  Names for the address.
HostIP  An IP address of a node.
  ip  The address, IPv4 or IPv6.
HostPathVolumeSource  A file or directory of the node itself. It can give a pod power over the node, and differs from node to node: avoid it where you can.
  path  Absolute path on the node, without '..'. Symbolic links are followed.
  type  What has to be at the path; the OrCreate types create it if nothing is there. No check if left out.
ISCSIPersistentVolumeSource  A disk reached over iSCSI. The node needs the iSCSI tools.
  targetPortal  Address of the iSCSI server, as IP or IP:port. Port 3260 if none is given.
  iqn  Name of the iSCSI target, starting with iqn, eui or naa, such as iqn.2001-04.com.example:disk1.
  lun  Number of the disk on the target, 0 to 255.
  iscsiInterface  iSCSI interface of the node to use. The one named default, plain TCP, if left out.
  fsType  File system on the disk, such as ext4 or xfs. ext4 if left out.
  readOnly  Mounts the disk read-only. Containers may write if left out.
  portals  More addresses of the same target, as IP or IP:port, for several paths to the disk.
  chapAuthDiscovery  Logs in with CHAP when looking for targets. Needs secretRef. False if left out.
  chapAuthSession  Logs in with CHAP when connecting to the target. Needs secretRef. False if left out.
  secretRef  Secret with the CHAP users and passwords. Needed if either CHAP setting is true.
  initiatorName  Name by which the node presents itself to the target, starting with iqn, eui or naa. The node's own if left out.
ISCSIVolumeSource  A disk reached over iSCSI. The node needs the iSCSI tools.
  targetPortal  Address of the iSCSI server, as IP or IP:port. Port 3260 if none is given.
  iqn  Name of the iSCSI target, starting with iqn, eui or naa, such as iqn.2001-04.com.example:disk1.
  lun  Number of the disk on the target, 0 to 255.
  iscsiInterface  iSCSI interface of the node to use. The one named default, plain TCP, if left out.
  fsType  File system on the disk, such as ext4 or xfs. ext4 if left out.
  readOnly  Mounts the disk read-only. Containers may write if left out.
  portals  More addresses of the same target, as IP or IP:port, for several paths to the disk.
  chapAuthDiscovery  Logs in with CHAP when looking for targets. Needs secretRef. False if left out.
  chapAuthSession  Logs in with CHAP when connecting to the target. Needs secretRef. False if left out.
  secretRef  Secret in the pod's namespace with the CHAP users and passwords. Needed if either CHAP setting is true.
  initiatorName  Name by which the node presents itself to the target, starting with iqn, eui or naa. The node's own if left out.
ImageVolumeSource  A read-only volume with the files of a container image or another OCI artifact.
  reference  Image or artifact to mount, such as quay.io/example/model:v1. A pod needs one.
  pullPolicy  When the node fetches the image. If left out, Always for the tag latest or a reference without tag and digest, else IfNotPresent.
ImageVolumeStatus  The status of an image volume.
  imageRef  The digest of the image that is mounted.
KeyToPath  Which key of a ConfigMap, Secret or the like becomes which file of the volume.
  key  The key whose value is written to the file.
  path  Name of the file, relative to the volume's root. It may lie in subfolders, but may neither be absolute nor contain '..'.
  mode  Permissions of this file, such as 0400 (in JSON decimal: 256). The volume's defaultMode if left out.
Lifecycle  What happens right after a container starts and before it is stopped.
  postStart  Runs as soon as the container exists, alongside its own command. If it fails, the container is killed and the restart policy decides what follows.
  preStop  Runs before the container gets its stop signal; its time counts against the grace period. It is skipped when the container ends by itself.
  stopSignal  Signal that asks the container to stop. Left out, the image or the container runtime decides. Needs the pod's os.name and the feature gate ContainerStopSignals, which is off by default.
LifecycleHandler  The action of a hook: give exactly one of exec, httpGet and sleep.
  exec  Runs a command inside the container. Any exit code but 0 counts as a failure.
  httpGet  Sends a GET request, by default to the pod's own address.
  tcpSocket  Does not work for hooks: the API server accepts it, but the hook fails when it runs. Use another action.
  sleep  Waits a number of seconds, for instance so that load balancers notice that the pod is going.
LimitRange  Bounds and defaults for the resources of single pods, containers and volume claims in a namespace. It applies when they are created or resized, not to what exists already.
  spec  The bounds and defaults.
LimitRangeItem  Bounds and defaults for one type of object. All amounts are given by resource, such as cpu or memory.
  type  What the bounds apply to. Each type may stand only once in a LimitRange.
  max  The most that may be asked for. For containers it is also the default limit, unless default says otherwise.
  min  The least that must be asked for.
  default  Limits given to containers that set none. Not allowed with type Pod.
  defaultRequest  Requests given to containers that set none. Left out, default is used, then min. Not allowed with type Pod.
  maxLimitRequestRatio  How many times larger than the request a limit may be; at least 1. Both must then be set.
LimitRangeList  A list of LimitRanges.
  items  The LimitRanges.
LimitRangeSpec  The bounds and defaults that a LimitRange enforces.
  limits  One entry for each type: Container, Pod or PersistentVolumeClaim.
LinuxContainerUser  The user and groups with which a container's first process started.
  uid  User id of the process.
  gid  Id of its primary group.
  supplementalGroups  Ids of its further groups.
List  Several objects, of the same or of different kinds, in one document.
LoadBalancerIngress  An address at which a load balancer takes traffic.
  ip  IP address, if the load balancer is reached by one.
  hostname  DNS name, if the load balancer is reached by name.
  ipMode  How packets arrive: VIP keeps the load balancer's address as their destination, Proxy replaces it by that of the node or pod. VIP if left out; only together with ip.
  ports  State of each port of the Service at this address, with an error where one could not be opened.
LoadBalancerStatus  Where a load balancer can be reached.
  ingress  Addresses that take the traffic. Empty until the load balancer is ready.
LocalObjectReference  Names an object in the same namespace.
  name  Name of the object. An empty name is accepted, but is nearly always a mistake.
LocalVolumeSource  A disk, partition or folder of one node. The PersistentVolume must say by nodeAffinity which node that is.
  path  Where the folder or block device is on the node. It must exist already.
  fsType  File system of a block device, such as ext4 or xfs; ignored for a folder. Detected if left out.
ModifyVolumeStatus  How far a change of a volume's attributes class has come.
  targetVolumeAttributesClassName  The VolumeAttributesClass that the volume is to get.
  status  Pending waits for something, such as a class that does not exist yet. Infeasible means that the driver refused: choose another class.
NFSVolumeSource  A folder shared by an NFS server. The server must exist already, and its data outlives the pod.
  server  The NFS server's host name or IP address. The node must be able to resolve and reach it.
  path  The exported folder on the server.
  readOnly  Mounts the share for reading only. False if left out.
Namespace  A part of the cluster with its own names, permissions and quotas. Deleting it deletes everything in it.
  spec  What must be cleaned up before the namespace goes. Rarely set by hand.
  status  Whether the namespace is in use or being deleted.
NamespaceCondition  One reason why the deletion of a namespace has not finished.
  type  Which step of the deletion it is about.
  status  Whether this is the case.
  lastTransitionTime  When the status last changed.
  reason  Short code for the cause, in one word.
  message  The cause in words, for people.
NamespaceList  A list of namespaces.
  items  The namespaces.
NamespaceSpec  What must be cleaned up before a namespace goes.
  finalizers  Names of cleaners that must finish first. Kubernetes sets its own; taking it away by hand may leave objects behind.
NamespaceStatus  Whether a namespace is in use or being deleted.
  phase  Active, or Terminating once it is being deleted: nothing new can then be created in it.
  conditions  What still holds up the deletion.
Node  A machine that runs pods.
  spec  How the node is to be used: its taints, pod addresses and whether it takes new pods.
  status  What the node reports: its size, health, addresses and software.
NodeAddress  One address of a node.
  type  What sort of address it is, and whether it is meant for use inside or outside of the cluster.
  address  The IP address or name.
NodeAffinity  On which nodes a pod may run, and on which it had better run, by their labels.
  requiredDuringSchedulingIgnoredDuringExecution  Nodes that do not match are ruled out. A pod that already runs stays, even if its node's labels change.
  preferredDuringSchedulingIgnoredDuringExecution  Matching nodes are favoured by weight. If none matches, the pod runs elsewhere.
NodeAllocatableMappedResources  The amount of a node's resource that a claim's devices stand for.
  name  Name of the resource.
  quantity  The amount.
NodeAllocatableOverheadResources  The amount of a node's resource that using a claim's devices costs.
  name  Name of the resource.
  perPod  The amount for the pod.
  perContainer  The amount for each container that uses the claim.
NodeAllocatableResourceClaimStatus  The allocatable resources of its node that a pod has through one claim.
  resourceClaimName  Name of the ResourceClaim.
  containers  Names of the containers that use the claim.
  mapping  The resources that the claim's devices stand for.
  overhead  The resources that using the devices costs.
NodeCondition  One aspect of a node's health.
  type  Which aspect. For Ready, True is good; for the others, True means trouble.
  status  Whether it applies. Unknown means that the node has stopped reporting.
  lastHeartbeatTime  When the node last reported this condition.
  lastTransitionTime  When the status last changed.
  reason  Short code for the cause, in one word.
  message  The cause in words, for people.
NodeConfigSource  Where a kubelet once took its configuration from. Kubernetes has dropped this feature.
  configMap  The ConfigMap that held the configuration. Without effect today.
NodeConfigStatus  State of a kubelet configuration taken from the cluster. Kubernetes has dropped this feature.
  assigned  The configuration the node was meant to use. No longer filled in.
  active  The configuration the node did use. No longer filled in.
  lastKnownGood  The configuration to return to after an error. No longer filled in.
  error  What went wrong with the configuration. No longer filled in.
NodeDaemonEndpoints  Ports on which a node's own services listen.
  kubeletEndpoint  Port of the kubelet, usually 10250.
NodeFeatures  What a node's container runtime is able to do.
  supplementalGroupsPolicy  Whether the runtime honours supplementalGroupsPolicy in a pod's security context.
NodeList  A list of nodes.
  items  The nodes.
NodePodPreemptionPolicy  Limits the preemption of pods on a node.
  disableResizePreemption  The components that have turned off preemption for in-place resizes on this node.
NodeProxyOptions  Options of a request that the API server passes on to a node.
  path  URL path to ask for on the node.
NodeRuntimeHandler  One way in which a node can run containers, such as runc or gVisor.
  name  Name of the handler, as a RuntimeClass refers to it. Empty stands for the default one.
  features  What this handler is able to do.
NodeRuntimeHandlerFeatures  What a runtime handler is able to do.
  recursiveReadOnlyMounts  Whether it can make a mount read-only together with all mounts below it.
  userNamespaces  Whether it can run pods with hostUsers: false.
NodeSelector  Chooses nodes by their labels or name.
  nodeSelectorTerms  At least one term. A node is chosen if any one of them matches.
NodeSelectorRequirement  One condition on a node's label or field.
  key  Name of the label. Under matchFields only metadata.name is possible.
  operator  How the node's value is compared. NotIn also matches nodes without the label; Gt and Lt compare whole numbers. Under matchFields only In and NotIn work.
  values  What to compare with: one or more for In and NotIn, none for Exists and DoesNotExist, a single whole number in quotes for Gt and Lt.
NodeSelectorTerm  Conditions that a node must meet all together. A term without any matches no node.
  matchExpressions  Conditions on the node's labels.
  matchFields  Conditions on the node's name: key metadata.name, with exactly one value.
NodeSpec  How a node is to be used.
  podCIDR  Range from which the node's pods get their IP addresses, such as 10.244.1.0/24. Usually set by the cluster, and then fixed.
  podCIDRs  The same ranges as a list: at most one for IPv4 and one for IPv6, with podCIDR first.
  providerID  The machine's id at the cloud provider, such as aws:///eu-west-1a/i-0abc. It cannot be changed once set.
  unschedulable  Keeps new pods away; those that run stay. kubectl cordon sets it, kubectl uncordon takes it back.
  taints  Marks that keep pods off the node, or drive them away, unless they tolerate them.
  configSource  Without effect: Kubernetes has dropped the feature behind it.
  externalID  Without effect, and outdated. See providerID.
NodeStatus  What a node reports about itself.
  capacity  All that the machine has, by resource: cpu, memory, pods and so on.
  allocatable  What is left for pods after the share kept back for the system. The scheduler counts with this.
  phase  Never filled in. See conditions.
  conditions  The node's health: whether it is ready, and short of memory, disk space or process ids.
  addresses  IP addresses and names of the node.
  daemonEndpoints  Ports on which the node's own services listen.
  nodeInfo  Versions of the node's software, and ids of the machine.
  images  Container images present on the node. By default only the 50 largest are listed.
  volumesInUse  Attached volumes that pods on the node use. They must not be detached yet.
  volumesAttached  Volumes attached at present, each with its device.
  config  No longer filled in: Kubernetes has dropped the feature behind it.
  runtimeHandlers  Ways in which the node can run containers, with what each is able to do.
  features  What the node's container runtime is able to do.
  declaredFeatures  Newer Kubernetes features that the node supports.
NodeSwapStatus  The node's swap space.
  capacity  Size of the swap space in bytes.
NodeSystemInfo  Versions of a node's software, and ids of the machine.
  machineID  Id of the installed system, from /etc/machine-id on Linux. Cloned machines may share it by mistake.
  systemUUID  Id of the hardware or virtual machine, from its firmware.
  bootID  Changes each time the machine starts.
  kernelVersion  Version of the kernel, as uname -r prints it.
  osImage  Name of the operating system with its version, such as Debian GNU/Linux 12 (bookworm).
  containerRuntimeVersion  Container runtime and its version, such as containerd://2.1.4.
  kubeletVersion  Version of the kubelet.
  kubeProxyVersion  Outdated, and empty in current versions.
  operatingSystem  Either linux or windows.
  architecture  Type of processor, such as amd64 or arm64.
  swap  The node's swap space.
  runningInUserNamespace  Whether the node runs in a user namespace, without root on its host.
ObjectFieldSelector  Takes a value from the pod's own description.
  apiVersion  API version in which fieldPath is written. v1 if left out.
  fieldPath  Which field, such as metadata.name, metadata.labels['app'] or, for environment variables only, status.podIP and spec.nodeName.
ObjectReference  Points to another object. Which of the fields count depends on where it is used.
  kind  Kind of the object, such as Pod.
  namespace  Namespace of the object. Empty for objects that belong to none.
  name  Name of the object.
  uid  Its unique id, which tells it from a later object of the same name. Usually left out in manifests.
  apiVersion  Group and version of the object, such as apps/v1.
  resourceVersion  The state of the object that is meant. Rarely used.
  fieldPath  The part of the object that is meant, such as spec.containers{web}. Found mostly in events.
PersistentVolume  A piece of storage in the cluster that exists apart from any pod. Pods use it through a PersistentVolumeClaim.
  spec  Where the storage is, how large it is and who may use it.
  status  Whether the volume is free, in use or given back.
PersistentVolumeClaim  Asks for storage. Pods name the claim, and the cluster finds or creates a volume for it.
  spec  How large the storage must be, and of what sort. Little of it can be changed later.
  status  Whether a volume has been found, and how large it is.
PersistentVolumeClaimCondition  One aspect of a claim while its volume is being enlarged or changed.
  type  Which aspect. FileSystemResizePending means that the file system still has to grow on the node.
  status  Whether it applies.
  lastProbeTime  When this was last checked. Often empty.
  lastTransitionTime  When the status last changed.
  reason  Short code for the cause, in one word.
  message  The cause in words, for people.
PersistentVolumeClaimList  A list of claims.
  items  The claims.
PersistentVolumeClaimSpec  The storage that a claim asks for. After creation only the size and volumeAttributesClassName can change, and only once it is bound.
  accessModes  How the volume may be mounted; at least one. ReadWriteOnce means one node, not one pod: for that there is ReadWriteOncePod, which must stand alone.
  selector  Labels that the volume must have. With a selector only existing volumes come into question; none is created.
  resources  The size, as requests.storage, such as 10Gi. It can grow later if the StorageClass allows it, but a volume never shrinks.
  volumeName  Name of the PersistentVolume to use. Left out, the cluster chooses one and fills this in.
  storageClassName  StorageClass that provides the volume. The cluster's default if left out; an empty string asks for an existing volume without a class.
  volumeMode  Filesystem gives the pod a folder, Block a raw device. Filesystem if left out.
  dataSource  A VolumeSnapshot or another claim whose data the new volume starts with. It must be in the claim's namespace.
  dataSourceRef  Like dataSource, but also for other kinds that an installed populator knows. Set one of the two: the other is filled in to match.
  volumeAttributesClassName  VolumeAttributesClass with settings such as speed. Unlike the StorageClass it can be exchanged later, if the CSI driver supports that.
PersistentVolumeClaimStatus  What became of a claim.
  phase  Pending until there is a volume, then Bound. Lost means that its PersistentVolume no longer exists.
  accessModes  How the volume can in fact be mounted.
  capacity  Real size of the volume, which may exceed what was asked for.
  conditions  What is going on while the volume is being enlarged or changed.
  allocatedResources  Size that is being set up. During an enlargement it may exceed capacity, and it counts towards quotas.
  allocatedResourceStatuses  How far an enlargement has come, by resource. Empty if none is under way.
  currentVolumeAttributesClassName  VolumeAttributesClass that the volume has now. Empty if it has none.
  modifyVolumeStatus  How far the change to another VolumeAttributesClass has come. Empty if none is under way.
PersistentVolumeClaimTemplate  Pattern from which a claim is created for each pod, and deleted with it.
  spec  The storage to ask for, as in a PersistentVolumeClaim.
PersistentVolumeClaimVolumeSource  Mounts the storage behind a PersistentVolumeClaim.
  claimName  Name of the claim. It must be in the pod's namespace; until it exists, the pod waits.
  readOnly  Makes all mounts of this volume read-only. False if left out.
PersistentVolumeList  A list of PersistentVolumes.
  items  The volumes.
PersistentVolumeSource  Where the storage is. Give exactly one; for most storage systems that is csi.
  gcePersistentDisk  A disk of Google Compute Engine. Outdated: the CSI driver pd.csi.storage.gke.io does the work and must be installed.
  awsElasticBlockStore  An EBS disk of AWS. Outdated: the CSI driver ebs.csi.aws.com does the work and must be installed.
  hostPath  A folder on the node itself. Only for tests with a single node: elsewhere a pod may find different data on each node.
  glusterfs  A GlusterFS volume. Kubernetes no longer supports it.
  nfs  A folder shared by an NFS server.
  rbd  A Ceph block device. Kubernetes no longer supports it: use csi with Ceph's driver.
  iscsi  A disk reached over the network by iSCSI.
  cinder  An OpenStack disk. Outdated: the CSI driver cinder.csi.openstack.org does the work and must be installed.
  cephfs  A CephFS file system. Kubernetes no longer supports it: use csi with Ceph's driver.
  fc  A disk reached over Fibre Channel.
  flocker  A Flocker volume. Kubernetes no longer supports it.
  flexVolume  Storage mounted by a program that is installed on each node. Outdated: use csi.
  azureFile  A file share of Azure. Outdated: the CSI driver file.csi.azure.com does the work and must be installed.
  vsphereVolume  A vSphere disk. Outdated: the CSI driver csi.vsphere.vmware.com does the work and must be installed.
  quobyte  A Quobyte volume. Kubernetes no longer supports it.
  azureDisk  A disk of Azure. Outdated: the CSI driver disk.csi.azure.com does the work and must be installed.
  photonPersistentDisk  A Photon Controller disk. Kubernetes no longer supports it.
  portworxVolume  A Portworx volume. Outdated: the CSI driver pxd.portworx.com does the work and must be installed.
  scaleIO  A ScaleIO volume. Kubernetes no longer supports it.
  local  A disk or folder of one node. Needs nodeAffinity, so that pods are sent to that node.
  storageos  A StorageOS volume. Kubernetes no longer supports it.
  csi  Storage that an installed CSI driver provides.
PersistentVolumeSpec  Where a volume's storage is, how large it is and who may use it. The storage itself cannot be exchanged later.
  capacity  Size of the volume, as storage: 10Gi. It is needed, and no other resource may stand here.
  accessModes  How the volume can be mounted; at least one. ReadWriteOncePod must stand alone.
  claimRef  The claim that uses the volume. Set namespace and name beforehand to reserve it; remove claimRef to free a volume whose claim is gone.
  persistentVolumeReclaimPolicy  What happens once the claim is deleted: Retain keeps volume and data, Delete removes both, Recycle (outdated) empties it. Retain if left out.
  storageClassName  Only claims that ask for this class get the volume. Left out, only claims that ask for none.
  mountOptions  Options for mounting, such as nfsvers=4.1. Nobody checks them beforehand: with a wrong one the mount fails.
  volumeMode  Filesystem gives pods a folder, Block a raw device. Filesystem if left out; claims must ask for the same.
  nodeAffinity  Nodes that can reach the volume. Pods that use it run only there. Needed for local.
  volumeAttributesClassName  VolumeAttributesClass that the volume has. Only claims that ask for the same class get it. May not be empty.
PersistentVolumeStatus  Whether a volume is free, in use or given back.
  phase  Available is free, Bound in use. Released means that its claim is gone, but the volume is not free again yet.
  message  What led to this phase, for people.
  reason  Short code for a failure, in one word.
  lastPhaseTransitionTime  When the phase last changed.
PhotonPersistentDiskVolumeSource  A Photon Controller disk. Kubernetes no longer supports it.
  pdID  Id of the disk.
  fsType  File system of the disk, such as ext4.
Pod  One or more containers that run together on a node and share its network address and volumes. Mostly created by a Deployment, Job or the like rather than by hand.
  spec  What the pod runs, and where it may run. Little of it can be changed later.
  status  How the pod is doing, as its node reports it.
PodAffinity  Places a pod near other pods, for instance on the same node or in the same zone.
  requiredDuringSchedulingIgnoredDuringExecution  All of these must be met, or the pod waits. A pod that already runs stays, whatever changes.
  preferredDuringSchedulingIgnoredDuringExecution  Places near these pods are favoured by weight, but others are possible.
PodAffinityTerm  Which pods to be near to, or away from, and what counts as near.
  labelSelector  Labels of the other pods. Left out, it matches none; {} matches all.
  namespaces  Namespaces in which to look for the other pods, besides those of namespaceSelector. If both are left out, the pod's own.
  topologyKey  Node label that says what is near: nodes with the same value are one place. For example kubernetes.io/hostname or topology.kubernetes.io/zone.
  namespaceSelector  Looks for the other pods in namespaces with these labels, besides those in namespaces. {} means all.
  matchLabelKeys  Labels in which the other pods must have the same value as this one, such as pod-template-hash. Needs a labelSelector that does not use them.
  mismatchLabelKeys  Labels in which the other pods must have a different value from this one, such as a tenant's name. Needs a labelSelector.
PodAntiAffinity  Keeps a pod away from other pods, for instance to spread copies over nodes or zones.
  requiredDuringSchedulingIgnoredDuringExecution  Places with such pods are ruled out; if no other is left, the pod waits. A pod that already runs stays.
  preferredDuringSchedulingIgnoredDuringExecution  Places with such pods are avoided by weight, but remain possible.
PodAttachOptions  Options for connecting to a container's running main process. Ask for at least one of stdin, stdout and stderr.
  stdin  Passes your input on to the process. False if left out.
  stdout  Returns what the process prints.
  stderr  Returns what the process prints as errors. With tty it comes with stdout instead.
  tty  Treats the connection as a terminal. The container must have been started with tty too.
  container  Which container to connect to. May be left out if the pod has only one.
PodCertificateProjection  Gives the pod a key and a certificate as files, and renews them. Name at least one file.
  signerName  Who is to sign the certificate, such as example.com/my-signer.
  keyType  Type of the key: ED25519, ECDSAP256, ECDSAP384, ECDSAP521, RSA3072 or RSA4096.
  maxExpirationSeconds  Longest life of the certificate in seconds: from 3600 to 7862400 (91 days), for signers of kubernetes.io to 86400. 86400 (a day) if left out.
  credentialBundlePath  File for key and certificates together, in PEM form. The best choice, since both are always renewed at once.
  keyPath  File for the key alone. During a renewal it may for a moment not fit the certificate.
  certificateChainPath  File for the certificates alone. During a renewal they may for a moment not fit the key.
  userAnnotations  Further details for the signer, which says what it understands. Keys need a domain in front, such as example.com/team.
PodCondition  One step or aspect of a pod's life.
  type  Which aspect. Ready decides whether Services send traffic to the pod.
  observedGeneration  Generation of the pod's spec that this condition takes into account.
  status  Whether it applies.
  lastProbeTime  When this was last checked. Usually empty.
  lastTransitionTime  When the status last changed.
  reason  Short code for the cause, in one word.
  message  The cause in words, for people.
PodDNSConfig  DNS settings of a pod, added to those that dnsPolicy brings.
  nameservers  IP addresses of DNS servers, at most 3. Needed with dnsPolicy None.
  searches  Domains to try for short names, at most 32.
  options  Settings of the resolver, such as ndots. They win over those of dnsPolicy.
PodDNSConfigOption  One setting of the resolver, as in /etc/resolv.conf.
  name  Name of the setting, such as ndots or timeout.
  value  Its value, in quotes, such as '2'. Left out for settings that need none.
PodExecOptions  Options for running a command in a container. Ask for at least one of stdin, stdout and stderr.
  stdin  Passes your input on to the command. False if left out.
  stdout  Returns what the command prints.
  stderr  Returns what the command prints as errors. With tty it comes with stdout instead.
  tty  Runs the command in a terminal, as an interactive shell needs it. False if left out.
  container  Which container to run the command in. May be left out if the pod has only one.
  command  The program and its arguments, one entry each. No shell is involved: for pipes or variables call sh -c.
PodExtendedResourceClaimStatus  The ResourceClaim created for devices that a pod asks for as plain resources.
  requestMappings  Which request of the claim serves which container and resource.
  resourceClaimName  Name of the claim, in the pod's namespace.
PodIP  An IP address of a pod.
  ip  The address, IPv4 or IPv6.
PodList  A list of pods.
  items  The pods.
PodLogOptions  Which part of a container's log to return.
  container  Whose log to return. May be left out if the pod has only one container.
  follow  Keeps the connection open and sends new lines as they come. False if left out.
  previous  Returns the log of the container's run before the last restart. False if left out.
  sinceSeconds  Only lines of the last so many seconds; at least 1. Not together with sinceTime.
  sinceTime  Only lines after this moment, such as 2026-01-31T12:00:00Z. Not together with sinceSeconds.
  timestamps  Puts the time in front of each line. False if left out.
  tailLines  Only the last so many lines. All if left out.
  limitBytes  Stops after about so many bytes, perhaps in the middle of a line. No limit if left out.
  insecureSkipTLSVerifyBackend  Does not check the certificate of the node that delivers the log, which could then be forged. False if left out.
  stream  All, Stdout or Stderr; All if left out. Needs the feature gate PodLogsQuerySplitStreams, which is off by default.
PodOS  Operating system that a pod needs.
  name  Checks that the pod sets only what exists there. It does not choose the node: for that, set nodeSelector kubernetes.io/os.
PodPortForwardOptions  Options for forwarding ports to a pod.
  ports  Ports of the pod to connect to. Needed for connections by WebSocket.
PodProxyOptions  Options of a request that the API server passes on to a pod.
  path  URL path to ask for in the pod.
PodReadinessGate  A further condition for a pod to be ready.
  conditionType  Type of the condition, usually one of your own such as example.com/registered. Some controller must set it to True in the pod's status.
PodResourceClaim  A claim for devices, such as GPUs, that the pod's containers can use. Give either resourceClaimName or resourceClaimTemplateName.
  name  Name by which containers refer to it under resources.claims.
  resourceClaimName  An existing ResourceClaim in the pod's namespace. Several pods can share it.
  resourceClaimTemplateName  A ResourceClaimTemplate from which the pod gets a claim of its own, deleted together with the pod.
PodResourceClaimStatus  The ResourceClaim that was created from a template for a pod.
  name  Name of the entry under spec.resourceClaims.
  resourceClaimName  Name of the created claim. Empty if none was needed.
PodSchedulingGate  Holds a pod back until someone removes the gate.
  name  Name of the gate, such as example.com/quota. Each may stand only once.
PodSchedulingGroup  The group with which a pod is scheduled.
  podGroupName  Name of the PodGroup, in the pod's namespace.
PodSecurityContext  Users, groups and protection for all containers of a pod. What a container sets in its own securityContext wins.
  seLinuxOptions  SELinux label of the containers. Left out, the runtime picks one. Not for Windows.
  windowsOptions  Settings for Windows containers. Not for Linux.
  runAsUser  User id that the containers' processes run as. The image's user if left out. Not for Windows.
  runAsGroup  Primary group id of the containers' processes. Left out, the image or the runtime decides. Not for Windows.
  runAsNonRoot  Refuses to start containers that would run as root. If the image names its user instead of giving a number, set runAsUser too.
  supplementalGroups  Further group ids for the containers' processes. Not for Windows.
  supplementalGroupsPolicy  Merge also adds the groups that the image's /etc/group gives the user; Strict does not. Merge if left out.
  fsGroup  Group id that owns the pod's volumes and that all containers belong to, so that they can write there. Not all types of volumes heed it. Left out, owners stay as they are.
  sysctls  Kernel settings for the pod. Those not known as safe must be allowed on the node, or the pod is refused.
  fsGroupChangePolicy  When to adapt the owners in a volume to fsGroup. OnRootMismatch skips it if the top folder is right already, which saves time with many files. Always if left out.
  seccompProfile  Which system calls the containers may make. Left out, there is usually no restriction; RuntimeDefault is a good choice.
  appArmorProfile  AppArmor profile of the containers, on nodes that have AppArmor. Left out, the runtime decides.
  seLinuxChangePolicy  How volumes get the pod's SELinux label: file by file, or at once when mounted.
PodSignature  Describes pods that had better avoid a node. The scheduler no longer heeds it.
  podController  The controller whose pods are meant.
PodSpec  What a pod runs, and where it may run.
  volumes  Storage that the containers can mount by name.
  initContainers  Containers that run one after the other before the others start; each must succeed. One with restartPolicy Always keeps running beside them, as a sidecar.
  containers  The containers that do the pod's work, at least one. They start together and reach each other at localhost.
  ephemeralContainers  Containers added to a running pod to look for faults, by kubectl debug. They cannot be given when the pod is created.
  restartPolicy  Whether containers that end are started again. Always if left out. Deployments and the like allow only Always, Jobs only OnFailure and Never.
  terminationGracePeriodSeconds  How many seconds the containers have to end by themselves before they are killed. 30 if left out; 0 kills at once.
  activeDeadlineSeconds  How many seconds the pod may spend on its node before it is stopped and fails. No limit if left out.
  dnsPolicy  Where names are looked up. ClusterFirst if left out. Default means as on the node. With hostNetwork, choose ClusterFirstWithHostNet to find Services by name.
  nodeSelector  Labels that a node must have, all of them, for the pod to run there. Any node if left out.
  serviceAccountName  ServiceAccount whose permissions the pod has at the API server. The namespace's account 'default' if left out.
  serviceAccount  Old name of serviceAccountName. Use that.
  automountServiceAccountToken  Whether containers find a token for the API server in a file. Left out, the ServiceAccount decides, and without a word there it is true.
  nodeName  The node that the pod runs on. The scheduler fills it in; setting it yourself bypasses all its checks. To choose nodes, use nodeSelector or affinity.
  hostNetwork  Uses the node's network and IP address instead of own ones. Ports may then clash with those of others. False if left out.
  hostPID  Lets the containers see all processes of the node. False if left out.
  hostIPC  Shares memory and semaphores with the processes of the node. False if left out.
  shareProcessNamespace  Lets the pod's containers see and signal each other's processes. Not together with hostPID. False if left out.
  securityContext  Users, groups and protection for all containers of the pod.
  imagePullSecrets  Secrets with logins for private image registries, in the pod's namespace. Those of the ServiceAccount if left out.
  hostname  Host name inside the pod. The pod's name if left out.
  subdomain  Together with a headless Service of this name, and a hostname, gives the pod a DNS name of its own: hostname.subdomain.namespace.svc and the cluster's domain.
  affinity  Rules for the choice of a node, by its labels or by the pods that run there.
  schedulerName  Scheduler that chooses the node. The cluster's default-scheduler if left out. If none has this name, the pod waits forever.
  tolerations  Taints of nodes that the pod puts up with. It may then run there, but need not.
  hostAliases  Further lines for the containers' /etc/hosts.
  priorityClassName  PriorityClass that says how important the pod is. If room is short, less important pods may have to go. The cluster's default, or priority 0, if left out.
  priority  The pod's importance as a number; more is more important. Filled in from priorityClassName: do not set it.
  dnsConfig  DNS servers, search domains and settings, added to those of dnsPolicy. Needed with dnsPolicy None.
  readinessGates  Conditions that must be True, besides ready containers, before the pod counts as ready.
  runtimeClassName  RuntimeClass that says how the containers run, for instance in a sandbox. The node's default if left out; the class must exist.
  enableServiceLinks  Puts the address of each Service of the namespace into environment variables. True if left out; with many Services, false makes starts faster.
  preemptionPolicy  Whether less important pods may be removed to make room for this one. Filled in from the PriorityClass.
  overhead  What the pod itself needs on top of its containers. Filled in from the RuntimeClass: do not set it.
  topologySpreadConstraints  How evenly pods of the same sort are to be spread over nodes, zones or the like.
  setHostnameAsFQDN  Makes the host name inside the pod the full DNS name, which must not exceed 64 characters. Works only with subdomain. False if left out.
  os  Operating system that the pod needs. Serves to check its settings, not to choose the node.
  hostUsers  False gives the pod users of its own, so that root in a container is not root on the node. True if left out. False excludes hostNetwork, hostPID and hostIPC.
  schedulingGates  As long as one is listed, no node is sought for the pod. Can be set only at creation, and later only removed.
  resourceClaims  Claims for devices, such as GPUs. Containers must name them under resources.claims to use them.
  resources  CPU, memory and huge pages for all containers together, which share them. Requests must cover the sum of the containers' own. Not for Windows.
  hostnameOverride  Host name inside the pod, at most 64 characters, in place of hostname and subdomain. DNS does not know it. Not together with hostNetwork or setHostnameAsFQDN.
  workloadRef  Removed from Kubernetes in v1.36. Skiff accepts it and does not store it.
PodStatus  How a pod is doing. It may lag behind, above all if its node cannot be reached.
  observedGeneration  Generation of the pod's spec that this status takes into account.
  phase  Where the pod is in its life. Running does not mean ready: see conditions.
  conditions  Which steps the pod has passed, and whether it is ready for traffic.
  message  What led to this state, for people.
  reason  Short code for the cause, such as Evicted.
  nominatedNodeName  Node on which the pod is expected to run, for instance once other pods have made room. It may still end up elsewhere.
  hostIP  IP address of the pod's node.
  hostIPs  All IP addresses of the pod's node, with hostIP first.
  podIP  IP address of the pod. It changes when the pod is replaced: use a Service to reach it.
  podIPs  All IP addresses of the pod, at most one each for IPv4 and IPv6, with podIP first.
  startTime  When the node took on the pod, before it fetched any images.
  initContainerStatuses  State of each init container.
  containerStatuses  State of each container: whether it runs, why it ended, how often it restarted.
  qosClass  Follows from the containers' requests and limits. If memory runs short on the node, BestEffort goes first and Guaranteed last.
  ephemeralContainerStatuses  State of each ephemeral container.
  resize  Outdated: see the conditions PodResizePending and PodResizeInProgress.
  resourceClaimStatuses  Names of the ResourceClaims that were created from templates for this pod.
  extendedResourceClaimStatus  The ResourceClaim created for devices that the containers ask for as plain resources.
  allocatedResources  What the node has set aside for the whole pod.
  resources  Requests and limits in force for the whole pod.
PodStatusResult  The status of one pod, wrapped as an object of its own. Nodes use it internally.
  status  How the pod is doing, as its node last saw it.
PodTemplate  A stored pattern for pods. It starts nothing by itself.
  template  Labels, annotations and spec that pods made from this pattern get.
PodTemplateList  Several pod templates, as a list request returns them.
  items  The pod templates found.
PodTemplateSpec  The pattern from which a controller makes its pods: their labels and annotations, and what they run.
  spec  What each pod made from this template runs, and where it may run.
PodVolumeHealth  The health of one volume of a pod, as the kubelet reports it.
  name  Name of the volume in the pod.
  healthConditions  The problems that the CSI driver reports.
  lastTransitionTime  When the conditions last changed.
PortStatus  How one port of a load balancer is doing.
  port  Number of the service port this entry is about.
  protocol  Protocol of that service port.
  error  Short code for what is wrong with the port, such as MixedProtocolNotSupported. Left out when all is well.
PortworxVolumeSource  A Portworx volume. Deprecated: the CSI driver pxd.portworx.com does the work and must be installed.
  volumeID  ID of the Portworx volume.
  fsType  File system of the volume, such as ext4 or xfs. The node must support it; ext4 if left out.
  readOnly  If true, no container can write to the volume, whatever its mount says. False if left out.
Preconditions  What must hold for an object before a request may change or delete it.
  uid  The request only goes through if the object has this UID. Guards against hitting a new object of the same name.
PreferAvoidPodsEntry  A hint that certain pods should rather not run on a node. Today's scheduler ignores it.
  podSignature  Which pods should keep away, told by the controller that owns them.
  evictionTime  When the entry was made.
  reason  Short code for why the entry was made.
  message  Why the entry was made, in words for people.
PreferredSchedulingTerm  A wish for certain nodes. The pod still runs elsewhere if none of them has room.
  weight  How much the wish counts, from 1 to 100. A node scores the sum of the weights of all wishes it meets.
  preference  Labels or fields a node must have to meet the wish.
Probe  A check that the node repeats to learn whether a container has started, is alive or can take requests. Set exactly one of exec, httpGet, tcpSocket and grpc.
  initialDelaySeconds  Seconds to wait after the container starts before the first check. 0 if left out. For slow starters, a startupProbe is the better choice.
  timeoutSeconds  Seconds a check may take; a slower answer counts as a failure. 1 if left out, which is short for a busy application.
  periodSeconds  Seconds from one check to the next. 10 if left out, and at least 1.
  successThreshold  Successes in a row after which a failing container counts as healthy again. 1 if left out; only readiness probes may ask for more.
  failureThreshold  Failures in a row after which the check counts as failed: the container is restarted or, for readiness, gets no more traffic. 3 if left out.
  terminationGracePeriodSeconds  Seconds the container gets to shut down when this probe has failed, at least 1. The pod's own value if left out. Not allowed on readiness probes.
ProbeHandler  How a probe checks the container. Set exactly one field.
  exec  Runs a command in the container. Exit code 0 means healthy.
  httpGet  Sends an HTTP GET request. A status from 200 to 399 means healthy.
  tcpSocket  Opens a TCP connection. The container is healthy if that works.
  grpc  Asks the gRPC health service of the container, which has to answer SERVING.
ProjectedVolumeSource  A volume that gathers files from several sources, such as Secrets, ConfigMaps and tokens, in one folder.
  sources  Where the files come from. No two sources may write to the same path.
  defaultMode  Permissions of files that set none themselves, such as 0440 in YAML or 288 in JSON. 0644 if left out; fsGroup may add to them.
QuobyteVolumeSource  A Quobyte volume. No longer supported: pods that use it do not start.
  registry  Quobyte registry as host:port; separate several by commas.
  volume  Name of an existing Quobyte volume.
  readOnly  If true, the volume is mounted without write access. False if left out.
  user  User in whose name the volume is accessed. The user of the service account if left out.
  group  Group in whose name the volume is accessed. None if left out.
  tenant  Quobyte tenant that owns the volume, at most 64 characters. Provisioning fills it in.
RBDPersistentVolumeSource  A Ceph block device (RBD) for a PersistentVolume. No longer supported: use the Ceph CSI driver.
  monitors  Addresses of the Ceph monitors.
  image  Name of the RBD image to mount.
  fsType  File system of the volume, such as ext4 or xfs. The node must support it; ext4 if left out.
  pool  Ceph pool that holds the image.
  user  Ceph user to log in as.
  keyring  Path on the node of the file with the Ceph user's key. Not used if secretRef is set.
  secretRef  Secret with the Ceph user's key, used in place of keyring. Give its namespace too.
  readOnly  If true, no container can write to the volume, whatever its mount says. False if left out.
RBDVolumeSource  A Ceph block device (RBD), named directly in a pod. No longer supported: use the Ceph CSI driver.
  monitors  Addresses of the Ceph monitors.
  image  Name of the RBD image to mount.
  fsType  File system of the volume, such as ext4 or xfs. The node must support it; ext4 if left out.
  pool  Ceph pool that holds the image.
  user  Ceph user to log in as.
  keyring  Path on the node of the file with the Ceph user's key. Not used if secretRef is set.
  secretRef  Secret with the Ceph user's key, from the pod's namespace, used in place of keyring.
  readOnly  If true, no container can write to the volume, whatever its mount says. False if left out.
RangeAllocation  The API server's own record of which service addresses or node ports are taken. Not for manifests.
  range  The range the record covers, such as 10.96.0.0/12 or 30000-32767.
  data  One bit for each address or port of the range, set if it is taken.
ReplicationController  Keeps a number of equal pods running. An older kind: use a Deployment for anything new.
  spec  How many pods are wanted, and what they look like.
  status  How many pods there are, and how they are doing.
ReplicationControllerCondition  One aspect of how a replication controller is doing.
  type  What the condition is about. ReplicaFailure: pods could not be created or deleted.
  status  Whether the condition holds.
  lastTransitionTime  When status last changed.
  reason  Short code for the last change, for programs.
  message  Details of the last change, in words for people.
ReplicationControllerList  Several replication controllers, as a list request returns them.
  items  The replication controllers found.
ReplicationControllerSpec  How many pods a replication controller keeps, and what they look like.
  replicas  How many pods to keep running. 0 stops them all.
  minReadySeconds  Seconds a new pod must stay ready before it counts as available.
  selector  Labels by which the controller knows its pods; the template must carry them all. The template's labels if left out.
  template  Pattern for new pods; it cannot be left out. Its restartPolicy must be Always, and activeDeadlineSeconds is not allowed.
ReplicationControllerStatus  How many pods a replication controller has, and how they are doing.
  replicas  Pods that exist now.
  fullyLabeledReplicas  Pods that carry every label of the template.
  readyReplicas  Pods that are ready to serve.
  availableReplicas  Pods that have been ready for minReadySeconds or longer.
  observedGeneration  Generation of the spec that this status takes into account. Lower than metadata.generation: the last change is still to be handled.
  conditions  Problems the controller reports, such as pods it cannot create.
ResourceClaim  Gives a container access to devices that the pod has claimed.
  name  Which claim to use: the name of an entry in the pod's resourceClaims.
  request  Name of a single request within the claim, if the container should only get its devices. All of the claim if left out.
ResourceFieldSelector  Passes a container's resource request or limit on as a variable or file.
  containerName  Container whose value is read. Needed in volumes; in env, the container itself if left out.
  resource  Value to read, such as limits.cpu or requests.memory. A limit that is not set reads as what the node can offer.
  divisor  Unit of the result, such as 1m for CPU or 1Mi for memory; fractions are rounded up. 1 if left out: whole cores or bytes.
ResourceHealth  Health of one device that a pod uses.
  resourceID  ID of the device, unique on its node.
  health  State of the device. Unknown: nobody reports on it at the moment.
  message  Details of the health, from the driver. At most 1024 bytes.
ResourceQuota  Caps what all objects of a namespace may use together, such as CPU, memory, storage or number of pods.
  spec  The caps, and which objects count towards them.
  status  The caps in force, and how much of each is used up.
ResourceQuotaList  Several resource quotas, as a list request returns them.
  items  The resource quotas found.
ResourceQuotaSpec  What a namespace may use in total, and which objects count.
  hard  Most of each resource, such as requests.cpu, pods or count/secrets. If CPU or memory is capped, pods that do not state theirs are refused.
  scopes  Count only objects to which all of these apply. Everything counts if left out. Terminating means pods with activeDeadlineSeconds.
  scopeSelector  Like scopes, but can also compare values, such as the names of priority classes. If both are set, both must fit.
ResourceQuotaStatus  Caps of a namespace, and what is used of them.
  hard  The cap in force for each resource.
  used  How much of each resource the namespace uses now.
ResourceRequirements  How much CPU, memory and other resources are set aside, and how much may be used at most.
  limits  Most that may be used, such as cpu: 500m or memory: 256Mi. Beyond its CPU limit a container is slowed down, beyond its memory limit it is killed.
  requests  What the scheduler sets aside on the node, such as cpu: 100m or memory: 128Mi. The limit if left out; it cannot be higher than the limit.
  claims  Entries of the pod's resourceClaims whose devices the container uses. Only for containers, and fixed once the pod exists.
ResourceStatus  Health of the devices a container got for one resource.
  name  The resource: its name as in the container's limits, or claim:CLAIM/REQUEST for claimed devices.
  resources  Health of each device.
SELinuxOptions  The SELinux label processes run with. It matters only on nodes that use SELinux.
  user  User part of the SELinux label, such as system_u.
  role  Role part of the SELinux label, such as system_r.
  type  Type part of the SELinux label, such as container_t. It decides most of what a process may do.
  level  Level part of the SELinux label, such as s0:c123,c456. Pods that share files need the same one.
ScaleIOPersistentVolumeSource  A ScaleIO volume for a PersistentVolume. No longer supported: pods that use it do not start.
  gateway  Address of the ScaleIO API gateway.
  system  Name of the storage system in ScaleIO.
  secretRef  Secret with the ScaleIO login. Give its namespace too.
  sslEnabled  Whether to talk to the gateway over TLS. False if left out.
  protectionDomain  ScaleIO protection domain of the storage.
  storagePool  Storage pool within the protection domain.
  storageMode  ThickProvisioned takes up all the space at once, ThinProvisioned as it is needed.
  volumeName  Name of an existing ScaleIO volume. It cannot be left out.
  fsType  File system of the volume, such as xfs or ext4. The node must support it.
  readOnly  If true, no container can write to the volume, whatever its mount says. False if left out.
ScaleIOVolumeSource  A ScaleIO volume, named directly in a pod. No longer supported: pods that use it do not start.
  gateway  Address of the ScaleIO API gateway.
  system  Name of the storage system in ScaleIO.
  secretRef  Secret with the ScaleIO login, from the pod's namespace.
  sslEnabled  Whether to talk to the gateway over TLS. False if left out.
  protectionDomain  ScaleIO protection domain of the storage.
  storagePool  Storage pool within the protection domain.
  storageMode  ThickProvisioned takes up all the space at once, ThinProvisioned as it is needed.
  volumeName  Name of an existing ScaleIO volume. It cannot be left out.
  fsType  File system of the volume, such as xfs or ext4. The node must support it.
  readOnly  If true, no container can write to the volume, whatever its mount says. False if left out.
ScopeSelector  Picks the objects that count towards a quota.
  matchExpressions  Conditions an object must meet, all of them, to count.
ScopedResourceSelectorRequirement  One condition on the objects that count towards a quota.
  scopeName  What the condition looks at, such as PriorityClass.
  operator  How to compare. Scopes other than PriorityClass and VolumeAttributesClass only take Exists.
  values  Names to compare with, such as those of priority classes. Needed for In and NotIn, not allowed otherwise.
SeccompProfile  Restricts which system calls processes may make.
  type  Which profile to use: the container runtime's own, a file on the node (Localhost), or none (Unconfined).
  localhostProfile  Profile file on the node, relative to the seccomp folder of the kubelet. Needed for type Localhost, not allowed otherwise.
Secret  Small pieces of confidential data, such as passwords, keys and certificates, for pods to use. Whoever may read Secrets in the namespace sees them in plain.
  immutable  If true, the data is fixed for good: to change it or this field, delete the Secret and create it anew. False if left out.
  data  The values by key, each encoded in base64. Keys take letters, digits, '-', '_' and '.'; all values together at most 1 MiB.
  stringData  Values as plain text, without base64. They are written into data, where they win over equal keys, and never shown here again.
  type  What the Secret is for; it cannot change later. Opaque, the default, takes any keys, while kubernetes.io/tls, for one, needs tls.crt and tls.key.
SecretEnvSource  Turns every key of a Secret into an environment variable.
  optional  If true, the container also starts without the Secret. Otherwise it waits until the Secret exists.
SecretKeySelector  Picks one value out of a Secret.
  key  Key in the Secret whose value is used.
  optional  If true, a missing Secret or key is passed over. Otherwise the container waits until both exist.
SecretList  Several Secrets, as a list request returns them.
  items  The Secrets found.
SecretProjection  Puts the values of a Secret into a projected volume, one file each.
  items  Keys to turn into files, and where to put them. Every key becomes a file of its name if left out.
  optional  If true, the pod also starts when the Secret, or a key listed in items, is missing. Otherwise it waits.
SecretReference  Points to a Secret in any namespace.
  name  Name of the Secret.
  namespace  Namespace of the Secret.
SecretVolumeSource  A volume with the values of a Secret, one file each. The files follow when the Secret changes, after a short while.
  secretName  Secret to take the values from; it must be in the pod's namespace. It cannot be left out.
  items  Keys to turn into files, and where to put them. Every key becomes a file of its name if left out.
  defaultMode  Permissions of files that set none themselves, such as 0400 in YAML or 256 in JSON. 0644 if left out; fsGroup may add to them.
  optional  If true, the pod also starts when the Secret, or a key listed in items, is missing. Otherwise it waits.
SecurityContext  What a container's processes may do, and as whom they run. What is set here wins over the pod's securityContext.
  capabilities  Linux capabilities to add to or drop from those the container runtime grants. Dropping ALL is a good start.
  privileged  If true, the container has nearly the same power over the node as root there. False if left out.
  seLinuxOptions  SELinux label of the container. The pod's if left out, else the runtime picks one.
  windowsOptions  Settings for Windows containers. The pod's if left out; not allowed if the pod's os is linux.
  runAsUser  Number of the user that processes run as; 0 is root. The pod's if left out, else the user named in the image.
  runAsGroup  Number of the main group of processes. The pod's if left out, else the runtime decides.
  runAsNonRoot  If true, a container that would run as root is not started. An image that gives its user by name also needs runAsUser.
  readOnlyRootFilesystem  If true, the container can write only to its volumes. False if left out. Many programs then need an emptyDir at /tmp.
  allowPrivilegeEscalation  If false, processes cannot gain rights, for example through sudo. True if left out; cannot be false in a privileged container.
  procMount  How much of /proc the container sees. Default hides the delicate parts; Unmasked shows all and needs hostUsers: false in the pod.
  seccompProfile  Which system calls the container may make. The pod's profile if left out.
  appArmorProfile  AppArmor profile that confines the container. The pod's profile if left out.
SerializedReference  A pointer to an object, wrapped so that it can be stored as text. Not for manifests.
  reference  The object pointed to.
Service  One steady name and address for a changing set of pods.
  spec  Which pods get the traffic, on which ports, and who can reach them.
  status  What the load balancer reports, if there is one.
ServiceAccount  An identity for programs in pods, with which they log in to the Kubernetes API. Roles are bound to it.
  secrets  Secrets the account's pods may mount. Only binding with the annotation kubernetes.io/enforce-mountable-secrets, which is deprecated.
  imagePullSecrets  Secrets with registry logins, for pods of this account that list none themselves.
  automountServiceAccountToken  Whether pods of this account find an API token in their files. True if left out; a pod can decide otherwise.
ServiceAccountList  Several service accounts, as a list request returns them.
  items  The service accounts found.
ServiceAccountTokenProjection  Puts a token of the pod's service account into a file, and renews it in time.
  audience  Who the token is meant for; others should refuse it. The Kubernetes API server if left out.
  expirationSeconds  Seconds the token is valid, at least 600. 3600 if left out. Programs should read the file again now and then, as it is renewed.
  path  File for the token, relative to where the volume is mounted.
ServiceList  Several services, as a list request returns them.
  items  The services found.
ServicePort  A port of a service, and where its traffic goes.
  name  Name of the port, in lower case. Needed, and different for each, if the service has several ports.
  protocol  Transport protocol of the port.
  appProtocol  What is spoken on the port, such as http or kubernetes.io/h2c. A hint that some proxies and load balancers use.
  port  Port on which clients reach the service, from 1 to 65535.
  targetPort  Port of the pods that gets the traffic, as a number or the name of a container port. The same as port if left out.
  nodePort  Port opened on every node, by default from 30000 to 32767. Picked for you if left out; only for types NodePort and LoadBalancer.
ServiceProxyOptions  Options of a request that the API server passes on to a service.
  path  Path and query to ask the service for.
ServiceSpec  Which pods a service sends traffic to, on which ports, and who can reach it.
  ports  Ports the service listens on. Needed unless it is headless or of type ExternalName.
  selector  Labels of the pods that get the traffic; a pod must carry all of them. If left out, you look after the EndpointSlices yourself.
  clusterIP  Address within the cluster, assigned if left out, and fixed afterwards. None makes the service headless: DNS then gives the pods' own addresses.
  clusterIPs  All addresses within the cluster: one, or one each of IPv4 and IPv6. The first equals clusterIP.
  type  Who can reach the service: only the cluster (ClusterIP, the default), or outsiders by a port of each node or a load balancer. ExternalName is a mere DNS alias.
  externalIPs  Further addresses at which nodes take traffic for the service. Seeing that it reaches a node is up to you.
  sessionAffinity  ClientIP sends all connections from one client address to the same pod. None if left out.
  loadBalancerIP  Address you would like for the load balancer. Deprecated, and many providers ignore it: use their annotations.
  loadBalancerSourceRanges  Client addresses the load balancer lets in, such as 203.0.113.0/24. Only for type LoadBalancer, and not every provider heeds it.
  externalName  DNS name the service stands for, such as db.example.com. Needed for type ExternalName, without effect otherwise.
  externalTrafficPolicy  Where traffic from outside goes: to any pod (Cluster, the default), or only to pods on the node it reaches (Local), which keeps the client's address.
  healthCheckNodePort  Port at which load balancers ask a node whether it has pods of the service. Picked if left out; only for type LoadBalancer with externalTrafficPolicy Local.
  publishNotReadyAddresses  If true, pods get traffic and DNS entries before they are ready. Helps the members of a cluster find each other. False if left out.
  sessionAffinityConfig  How long a client stays with its pod. Only for sessionAffinity ClientIP.
  ipFamilies  IPv4, IPv6 or both, the main one first. Chosen to suit the cluster if left out; the first cannot change later.
  ipFamilyPolicy  Whether the service has one IP family or two. PreferDualStack takes two where the cluster has them. Mostly SingleStack if left out.
  allocateLoadBalancerNodePorts  If false, no node ports are opened for the load balancer; it must then reach pods directly. True if left out; only for type LoadBalancer.
  loadBalancerClass  Which load balancer controller is in charge, such as example.com/internal. The cluster's default if left out; fixed once the service has type LoadBalancer.
  internalTrafficPolicy  Where traffic from inside the cluster goes: to any pod (Cluster, the default), or only to pods on the client's node (Local). With none there, it is lost.
  trafficDistribution  Which pods to prefer: PreferSameZone or PreferSameNode, seen from the client. PreferClose is the old name of PreferSameZone. No preference if left out.
ServiceStatus  What has come of a service.
  loadBalancer  Addresses at which the load balancer can be reached. Empty until it is set up.
  conditions  Reports on the service by the controllers that handle it.
SessionAffinityConfig  Details of how clients stay with the same pod.
  clientIP  Settings for clients told apart by their address.
SleepAction  Waits, for example so that traffic can drain before a container stops.
  seconds  Seconds to wait. 0 returns at once; cannot exceed the pod's terminationGracePeriodSeconds.
StorageOSPersistentVolumeSource  A StorageOS volume for a PersistentVolume. No longer supported: pods that use it do not start.
  volumeName  Name of the StorageOS volume. It cannot be left out.
  volumeNamespace  StorageOS namespace of the volume. The pod's namespace if left out.
  fsType  File system of the volume, such as ext4 or xfs. The node must support it; ext4 if left out.
  readOnly  If true, no container can write to the volume, whatever its mount says. False if left out.
  secretRef  Secret with the StorageOS login, by name and namespace. The standard login if left out.
StorageOSVolumeSource  A StorageOS volume, named directly in a pod. No longer supported: pods that use it do not start.
  volumeName  Name of the StorageOS volume. It cannot be left out.
  volumeNamespace  StorageOS namespace of the volume. The pod's namespace if left out.
  fsType  File system of the volume, such as ext4 or xfs. The node must support it; ext4 if left out.
  readOnly  If true, no container can write to the volume, whatever its mount says. False if left out.
  secretRef  Secret with the StorageOS login, from the pod's namespace. The standard login if left out.
Sysctl  A kernel setting for the pod.
  name  Name of the setting, such as net.ipv4.ip_unprivileged_port_start. Settings not deemed safe must be allowed on the node, or the pod fails.
  value  Value of the setting. Put numbers in quotes.
TCPSocketAction  Opens a TCP connection, and closes it again.
  port  Port to connect to, as a number or the name of a container port.
  host  Host to connect to. The pod itself if left out, which is nearly always right.
Taint  Keeps pods off a node unless they tolerate it.
  key  Name of the taint, such as example.com/gpu.
  value  Value of the taint, which tolerations can ask for. Empty if left out.
  effect  What the taint does to pods that do not tolerate it. PreferNoSchedule keeps new ones away only if there is room elsewhere; NoExecute also drives out running ones.
  timeAdded  When the taint was set. Filled in for taints that the cluster sets by itself.
Toleration  Lets a pod run on nodes with a matching taint. It does not draw the pod there.
  key  Name of the taint to tolerate. Every taint if left out; operator must then be Exists.
  operator  Equal, the default, wants the same value, and Exists takes any. Lt and Gt want a taint with a lower or higher number; they are alpha and off by default.
  value  Value the taint is compared with. Leave it out for Exists; must be a whole number for Lt and Gt.
  effect  Effect of the taint to tolerate. All effects if left out.
  tolerationSeconds  Seconds the pod may stay once a node has the taint. Without limit if left out; 0 or less means it leaves at once. Needs effect NoExecute.
TopologySelectorLabelRequirement  Names a node label and the values that will do.
  key  Name of the label, such as topology.kubernetes.io/zone.
  values  Values that will do; one of them has to fit.
TopologySelectorTerm  Describes places, such as zones, where volumes may be created.
  matchLabelExpressions  Labels a place must have, all of them. Each key may appear once.
TopologySpreadConstraint  Spreads pods evenly over zones, nodes or other groups of nodes.
  maxSkew  By how many pods a group may be ahead of the one with the fewest. At least 1, which spreads the most evenly.
  topologyKey  Node label that forms the groups: topology.kubernetes.io/zone for zones, kubernetes.io/hostname for single nodes.
  whenUnsatisfiable  What to do if no node keeps the spread even: leave the pod pending, or run it all the same where it disturbs least.
  labelSelector  Which pods of the namespace to count, usually by the labels of the pod itself. If left out, none count and nothing is spread.
  minDomains  Least number of groups to spread over; with fewer, each takes at most maxSkew pods. 1 if left out; only with DoNotSchedule.
  nodeAffinityPolicy  Whether nodes ruled out by the pod's nodeSelector or node affinity are left out of the count. Honor, the default, leaves them out.
  nodeTaintsPolicy  Whether nodes with taints the pod does not tolerate are left out of the count. Ignore, the default, counts them.
  matchLabelKeys  Labels whose values must equal those of the new pod for others to count. With pod-template-hash, each rollout is spread by itself. Needs labelSelector.
TypedLocalObjectReference  Points to an object of any kind in the same namespace.
  apiGroup  API group of the object, such as snapshot.storage.k8s.io, without a version. The core group if left out.
  kind  Kind of the object, such as VolumeSnapshot.
  name  Name of the object.
TypedObjectReference  Points to an object of any kind, if need be in another namespace.
  apiGroup  API group of the object, such as snapshot.storage.k8s.io, without a version. The core group if left out.
  kind  Kind of the object, such as VolumeSnapshot.
  name  Name of the object.
  namespace  Namespace of the object; the same one if left out. Another needs a ReferenceGrant there and an alpha feature that is off by default.
Volume  Storage that containers of a pod can mount. Set one source beside the name; an empty folder (emptyDir) if none is set.
  name  Name by which containers mount the volume, in lower case and used once in the pod.
VolumeDevice  Hands a volume to a container as a raw block device, without a file system.
  name  Name of the pod's volume. It must come from a claim with volumeMode Block.
  devicePath  Where the device appears in the container, such as /dev/xvda.
VolumeHealthCondition  One problem of a volume.
  status  The kind of problem.
  reason  The cause, as one word for programs.
  message  The cause, as text for people.
VolumeHealthStatus  The health of a volume, as its CSI driver reports it.
  healthConditions  The problems that the driver reports.
  lastTransitionTime  When the conditions last changed.
VolumeMount  Makes a volume of the pod appear as a folder or file in a container.
  name  Name of the pod's volume.
  readOnly  If true, the container cannot write to the volume. False if left out.
  recursiveReadOnly  Whether readOnly also holds for mounts below this one. Disabled if left out; the others need readOnly: true. With Enabled, the pod does not start where the node cannot do it.
  mountPath  Where the volume appears in the container. It hides what the image has there; no ':' allowed.
  subPath  Folder or file within the volume to mount, instead of all of it. Later changes to a ConfigMap or Secret do not arrive through it.
  mountPropagation  Whether later mounts show across the border: not at all (None, the default), from node to container, or both ways, for which the container must be privileged.
  subPathExpr  Like subPath, but with variables of the container put in, such as logs/$(POD_NAME). Set only one of the two.
VolumeMountStatus  How a volume is mounted in a running container.
  name  Name of the pod's volume.
  mountPath  Where the volume appears in the container.
  readOnly  Whether the container is kept from writing to the volume.
  recursiveReadOnly  Whether that also holds for mounts below this one.
  volumeStatus  Status that depends on the type of the volume.
VolumeNodeAffinity  Tells from which nodes a volume can be reached.
  required  Labels a node must have to reach the volume. Pods that use it run only on such nodes.
VolumeProjection  One source of files for a projected volume. Set exactly one field.
  secret  Files with the values of a Secret.
  downwardAPI  Files with facts about the pod, such as its labels or limits.
  configMap  Files with the values of a ConfigMap.
  serviceAccountToken  A file with a token of the pod's service account.
  clusterTrustBundle  A file with CA certificates from ClusterTrustBundles.
  podCertificate  Files with a private key and a certificate for the pod, renewed in time. The pod waits for them.
VolumeResourceRequirements  How much storage a claim asks for.
  limits  Most storage the claim should get, such as storage: 20Gi. The search for a fitting volume only looks at requests.
  requests  Least storage the claim needs, such as storage: 10Gi. Can be raised later if the storage class allows it.
VolumeSource  Where a volume's content comes from. Set only one field.
  hostPath  A file or folder of the node. Risky, as it opens the node to the pod; meant for system programs.
  emptyDir  An empty folder that lasts as long as the pod. Its containers can share it.
  gcePersistentDisk  A Google Compute Engine disk. Deprecated: the CSI driver pd.csi.storage.gke.io does the work and must be installed.
  awsElasticBlockStore  An AWS EBS disk. Deprecated: the CSI driver ebs.csi.aws.com does the work and must be installed.
  gitRepo  A copy of a Git repository. Deprecated and off by default: clone into an emptyDir from an init container.
  secret  Files with the values of a Secret.
  nfs  A folder of an NFS server. Its content outlasts the pod.
  iscsi  An iSCSI disk. Its content outlasts the pod.
  glusterfs  A GlusterFS volume. No longer supported.
  persistentVolumeClaim  Storage that a PersistentVolumeClaim of the same namespace holds. The usual choice for data that must outlast the pod.
  rbd  A Ceph block device. No longer supported: use the Ceph CSI driver.
  flexVolume  A volume handled by a program installed on the nodes. Deprecated: use a CSI driver.
  cinder  An OpenStack Cinder disk. Deprecated: the CSI driver cinder.csi.openstack.org does the work and must be installed.
  cephfs  A CephFS folder. No longer supported: use the Ceph CSI driver.
  flocker  A Flocker volume. No longer supported.
  downwardAPI  Files with facts about the pod, such as its labels or limits.
  fc  A Fibre Channel disk. Its content outlasts the pod.
  azureFile  An Azure file share. Deprecated: the CSI driver file.csi.azure.com does the work and must be installed.
  configMap  Files with the values of a ConfigMap.
  vsphereVolume  A vSphere disk. Deprecated: the CSI driver csi.vsphere.vmware.com does the work and must be installed.
  quobyte  A Quobyte volume. No longer supported.
  azureDisk  An Azure disk. Deprecated: the CSI driver disk.csi.azure.com does the work and must be installed.
  photonPersistentDisk  A Photon Controller disk. No longer supported.
  projected  Files from several sources, such as Secrets, ConfigMaps and tokens, in one folder.
  portworxVolume  A Portworx volume. Deprecated: the CSI driver pxd.portworx.com does the work and must be installed.
  scaleIO  A ScaleIO volume. No longer supported.
  storageos  A StorageOS volume. No longer supported.
  csi  A short-lived volume that a CSI driver makes for this pod. The driver must support such volumes.
  ephemeral  A new claim made for this pod and deleted with it. Offers what storage classes offer, without lasting data.
  image  The files of a container image or other OCI artifact, read-only.
VolumeStatus  The status of a mounted volume that depends on its type.
VsphereVirtualDiskVolumeSource  A vSphere disk. Deprecated: the CSI driver csi.vsphere.vmware.com does the work and must be installed.
  volumePath  Path of the disk's VMDK file, such as [datastore1] volumes/disk.vmdk.
  fsType  File system of the volume, such as ext4 or xfs. The node must support it; ext4 if left out.
  storagePolicyName  Name of the vSphere storage policy of the disk.
  storagePolicyID  ID of the vSphere storage policy of the disk.
WeightedPodAffinityTerm  A wish to run near certain pods or, under podAntiAffinity, away from them. The pod still runs if it cannot be met.
  weight  How much the wish counts against others, from 1 to 100.
  podAffinityTerm  Which pods are meant, and what counts as near them.
WindowsSecurityContextOptions  Who a Windows container runs as, and with which rights.
  gmsaCredentialSpecName  Name of the GMSACredentialSpec object whose Active Directory account the container uses.
  gmsaCredentialSpec  Content of that credential spec, as JSON. A webhook fills it in from the name, so leave it out.
  runAsUserName  Windows user that processes run as, such as ContainerUser or DOMAIN\user. The pod's if left out, else the one named in the image.
  hostProcess  If true, the container runs right on the Windows node, with access to it. All containers of the pod must agree, and hostNetwork must be true.
WorkloadReference  Ties a pod to a group of pods that are scheduled with regard to each other. Alpha, off by default.
  name  Name of the Workload, in the pod's namespace. The pod stays pending until it exists.
  podGroup  Name of the pod group within the Workload. The pod stays pending if there is none of that name.
  podGroupReplicaKey  Tells copies of the same pod group apart: pods with the same key form one copy.
)~"
