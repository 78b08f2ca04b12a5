// Skiff's C++ face: a program that opens a Cluster *is* a Kubernetes cluster.
//
//   auto cluster = skiff::Cluster::Open({.data_dir = "/var/lib/app"});
//   (*cluster)->LoadImage("web.tar");
//   (*cluster)->Apply(manifest_yaml);
//   (*cluster)->Wait({.kind = "Deployment", .name = "web"}, "condition=Available",
//   absl::Minutes(1));
//
// Objects go in as YAML or JSON and come out as JSON, in the form of the Kubernetes API v1.37.
//
// Threads: every method may be called from any thread of the host and blocks the caller until it
// has its answer, except where it says otherwise; none may be called from a callback of Watch or
// Logs. Several clusters live in one process without meeting. A Cluster never exits, forks the
// host's state, installs a signal handler or writes to standard streams.
//
// A forked child has none of the cluster's descriptors. Its calls on inherited objects return
// kFailedPrecondition; closing or destroying them does nothing.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "skiff/backups.h"
#include "skiff/connect.h"
#include "skiff/egress.h"
#include "skiff/extend.h"
#include "skiff/faults.h"
#include "skiff/files.h"
#include "skiff/images.h"
#include "skiff/log.h"
#include "skiff/members.h"
#include "skiff/objects.h"
#include "skiff/sandbox.h"
#include "skiff/server_options.h"
#include "skiff/types.h"

#if __has_include("skiff/abseil_release.h")  // Only an installation has it.
#include "skiff/abseil_release.h"
#endif

namespace skiff {

enum class RuntimeKind {
  kLinux,    // Containers from images.
  kProcess,  // Programs of this machine.
  kFake,     // Simulated pods.
  kCustom,   // The first of extensions.runtimes.
};

// A virtual clock stands still but in Cluster::Advance, Settle and AssertIdle; whatever is due at
// one instant happens at once. Needs the fake runtime, or one of the host's own. It begins at the
// same instant whenever a data directory is opened.
enum class ClockKind { kReal, kVirtual };

struct ClusterOptions {
  // Where everything is kept: store, images, running pods. Made if missing. Empty: the store is in
  // memory, and what real pods need is in a temporary directory that Close removes.
  std::string data_dir;
  // How many nodes run here; 0 is a control plane only.
  int nodes = 1;
  // What runs pods that name no runtimeClassName.
  RuntimeKind runtime = RuntimeKind::kLinux;
  // One member of a control plane that several processes share; needs a data directory.
  std::optional<MemberOptions> member;
  // Where the API is served, "HOST:PORT"; port 0 takes a free one. With TLS, by certificates of an
  // authority that is made by the first start and kept in the data directory; "http://HOST:PORT"
  // is without, and whoever reaches it is the admin: its host must be one of this machine alone.
  // Empty: nowhere.
  std::string listen;
  // Of users known by a bearer token, besides those with certificates: a file of lines
  // `TOKEN,USER,UID,"GROUP,GROUP"`, read at the start. Empty: none.
  std::string token_auth_file;
  // Where log lines go: standard error, or nowhere.
  LogVerbosity verbosity = LogVerbosity::kSilent;
  // Controllers, admission and runtimes of the program's own: see extend.h.
  Extensions extensions;

  // For test harnesses.
  // On a virtual clock the same calls, one after the other, with the same seed give the same
  // history: uids, names, revisions, order. Nodes then have 4 CPUs and 8 GiB, whatever the machine
  // has.
  ClockKind clock = ClockKind::kReal;
  std::optional<uint64_t> seed;  // None: one is drawn; Cluster::seed tells it, and errors do.
  // Of the control plane, all in this process: 1 to 7. Several keep what they store in memory (no
  // data directory), each on a disk and a network of its own that go wrong when told to (faults.h).
  // On a virtual clock they need the runtime fake and cannot listen, and calls take the virtual
  // time that a majority takes to answer.
  int members = 1;
  // On a virtual clock: what is due at the same instant in several loops, events among it, happens
  // in an order of the seed's.
  bool permute_order = false;
  // Controllers that are not to run: apiservice-controller, certificate-controller,
  // clusterrole-aggregation-controller, cronjob-controller, customresourcedefinition-controller,
  // daemonset-controller, deployment-controller, disruption-controller, endpoints-controller,
  // endpointslice-controller, endpointslice-mirroring-controller, ephemeral-volume-controller,
  // event-ttl, garbage-collector, horizontal-pod-autoscaler, ingress-status-controller,
  // job-controller, job-pipeline-controller, job-queue-controller, node-feature-controller,
  // kube-apiserver-serving-clustertrustbundle-publisher-controller,
  // podcertificaterequest-cleaner-controller,
  // local-path-provisioner, local-path-reclaim-controller, namespace-controller,
  // node-controller, node-ipam-controller, persistentvolume-attach-detach-controller,
  // persistentvolume-binder-controller,
  // persistentvolume-protection-controller, persistentvolumeclaim-protection-controller,
  // persistentvolumeclaim-usage-controller,
  // pod-garbage-collector, replicaset-controller, replication-controller, resourcequota-controller,
  // root-ca-certificate-publisher-controller, service-cidr-controller,
  // service-ip-address-controller, service-lb-controller, serviceaccount-controller,
  // serviceaccount-token-controller, statefulset-controller, system-objects-controller,
  // volumeattributesclass-protection-controller, flow-schema-status-controller,
  // storage-version-migrator-controller, service-sleep-controller.
  std::set<std::string> controllers_off;

  // The network settings are fixed when the cluster is created. An empty string means the stored
  // value, or the default in a new cluster; a value that differs from the stored one is refused.
  // The two ranges are each IPv4, IPv6, or one of each with a comma between (docs/dual-stack.md).
  // The range of pod addresses; IPv4 takes /8 to /24. Default: a free range 10.N.0.0/16.
  std::string cluster_cidr;
  // The range of ClusterIPs; IPv4 takes /8 to /28. Default: 10.96.0.0/16.
  std::string service_cidr;
  // The range of node ports, "FIRST-LAST". Default: 30000-32767.
  std::string service_node_port_range;
  // The DNS domain of Services and pods. Default: cluster.local.
  std::string cluster_domain;

  // A file in the format of k3s' registries.yaml, read at the start: mirrors, private CAs and
  // credentials for image pulls. Empty: none.
  std::string registries;

  // A YAML file of extended resources and their device files (docs/devices.md), read at the start.
  // The first node offers them. Empty: none.
  std::string devices;
  // Sends pod traffic without encapsulation to nodes on the same link that also have this option.
  bool direct_routing = false;

  // These two are not stored: they hold for this start. Give every member the same values.
  // Built-in add-ons to switch off: ingress, load-balancer, metrics, network-policy.
  std::set<std::string> disable;
  // The addresses of LoadBalancer Services, as a CIDR or "FIRST-LAST". Empty: the nodes' addresses.
  std::string load_balancer_pool;
  // Gives each Ingress host to the first namespace that uses it, and rejects it in all others.
  bool ingress_exclusive_hosts = false;
  // Comma-separated IP addresses and CIDRs of the load balancers in front of the Ingress proxy.
  // The proxy accepts X-Forwarded-For, -Host, -Port and -Proto from these, and from nobody else.
  std::string ingress_trusted_proxies;
  // Where the default scheduler puts a pod: "spread" (also if empty), on the emptiest node that
  // fits, or "binpack", on the fullest. It is not stored; give all members the same value.
  std::string scheduling_strategy;
  // Thresholds below which the nodes report pressure and evict pods, as the kubelet's option:
  // "memory.available<100Mi,nodefs.available<5%". Empty: no pod is evicted for node pressure.
  std::string eviction_hard;

  // Keeps the objects in etcd. It needs a data directory. `member` is optional then, and gives only
  // the server's name and the address at which other servers reach its nodes.
  DatastoreOptions datastore;
  // The keys that encrypt Secrets at rest (docs/encryption.md), read at the start. Empty: none.
  std::string encryption_key_file;
  AuditOptions audit;

  // Without root, containers of the runtime `process` inherit PATH, HOME, VIRTUAL_ENV and a few
  // more variables of this process (docs/rootless.md). These are set in addition. Ignored for root.
  std::map<std::string, std::string> process_env;

  // Allows up to 50,000 `nodes`, with the runtime fake. They renew their Leases every 20 seconds,
  // record only Warning events, and do not report the end of their pods when the cluster closes.
  bool lightweight_nodes = false;

  // The nodes of this process reject a pod that asks for what the host cannot provide, or for a
  // field that Skiff ignores. Otherwise the pod runs with a Warning event. See docs/hosts.md.
  bool strict = false;

  // The most processes and threads of one pod. 0: a quarter of what the host allows. Negative: no
  // limit, and none for all pods together.
  int64_t pod_max_pids = 0;

  // Turns on the test control API (docs/test-api.md): Cluster::TestRequest, and with `listen` the
  // same routes over HTTP for the group system:masters.
  bool test_api = false;

  // For simulated pods on the nodes of this process; see docs/test-harness.md.
  // Init containers, and the containers of pods that do not restart always, end by themselves.
  bool auto_complete = false;
  // A YAML file of rules that set what the fake.skiff.dev annotations set, by image, label or
  // owner. It is read at the start. Empty: none.
  std::string pod_rules;
  // The virtual clock also advances by itself, for clients that only wait.
  bool auto_advance = false;

  // A directory of manifests and image archives that is applied at the start and whenever it
  // changes (docs/manifest-directory.md). Empty: none.
  std::string manifest_dir;
  // A YAML file with the schedule, retention and destination of backups (docs/backups.md), read at
  // the start. Empty: no scheduled backups.
  std::string backup_config;
  // A file in Kubernetes' AuthenticationConfiguration format, which names the OIDC providers whose
  // tokens the API accepts (docs/sign-in.md). Empty: none.
  std::string authentication_config;
  // Pods keep their IPv6 source address outside the cluster, for a range that the network routes.
  bool ipv6_routed = false;

  // Gets the log, whatever `verbosity` is; see skiff/log.h. Null: none.
  std::shared_ptr<LogReceiver> log = {};

  // A YAML file that names an S3 bucket for Jobs' files (docs/files.md), read at the start. Give
  // every member the same one. Empty: the files are in the data directory.
  std::string blob_config;

  // The path of a Unix socket on which to serve the Docker Engine API (docs/docker.md). Only its
  // owner can open it. Empty: the API is not served.
  std::string docker_socket;
};

// One series of a metric, for Cluster::PublishMetric.
struct PublishedMetric {
  std::string name;  // Letters, digits and "_.:-".
  double value = 0;  // Rounded to thousandths; at most 9e15 in magnitude.
  std::string name_space = "default";
  std::map<std::string, std::string> labels = {};  // In the syntax of Kubernetes labels.
  // Empty: an External metric. "KIND/NAME": an Object metric, or for "pod/NAME" a Pods metric too.
  std::string object = {};
};

struct WatchEvent {
  enum class Type { kAdded, kModified, kDeleted };
  Type type;
  std::string object_json;
};

// Ends the watch or stream when it is destroyed; no callback runs after that. It may outlive its
// cluster, which ends it when it closes. Not to be destroyed from a callback.
class SKIFF_EXPORT Subscription {
 public:
  virtual ~Subscription() = default;
};

struct LogQuery {
  std::string name_space = "default";
  std::string pod;        // Or KIND/NAME, such as "job/train", for the newest pod of a workload.
  std::string container;  // Empty: the pod's only one.
  bool follow = false;
  bool previous = false;
  std::optional<int64_t> tail_lines;
  int64_t offset_bytes = 0;  // Where in the container's output to begin: resumes after a break.
  // Leave out what the container wrote to one of its streams.
  bool omit_stdout = false;
  bool omit_stderr = false;
};

struct ContainerResult {
  std::string pod;
  std::string container;
  int exit_code = 0;
  std::string reason;   // "Completed", "Error", "OOMKilled", "StartError", …
  std::string message;  // The termination message.
};

struct JobResult {
  bool succeeded = false;
  std::string reason;  // The terminal condition's: "CompletionsReached", "BackoffLimitExceeded"…
  std::string message;
  std::vector<ContainerResult>
      containers;  // Of every pod of the job that still exists, oldest first.
  // Why it failed: "ExitCode", "OutOfMemory", "CommandNotFound"... (docs/run.md). Empty on success.
  std::string cause = {};
};

enum class PatchType {
  kMerge,      // RFC 7386: null removes a key, and a list replaces the whole list.
  kStrategic,  // As kubectl's default: lists merge by their keys. Not for custom resources.
  kJson,       // RFC 6902: a list of operations.
};

struct ExecQuery {
  std::string name_space = "default";
  std::string pod;        // As in LogQuery.
  std::string container;  // Empty: the one that kubectl would choose.
  std::vector<std::string> command;
};

struct ExecResult {
  int exit_code = 0;
  std::string out;
  std::string err;
};

// A Job of one container that runs once.
struct RunOptions {
  std::string image = {};                 // Empty: the command is a program of the node.
  std::vector<std::string> command = {};  // Empty: the image's. $(NAME) is not expanded.
  std::map<std::string, std::string> env = {};
  // Quantities such as "500m" and "64Mi", each both request and limit. Empty: none.
  std::string cpu = {};
  std::string memory = {};
  // After this long the Job is stopped, and fails with the reason "DeadlineExceeded".
  absl::Duration timeout = absl::InfiniteDuration();
  std::string name = {};  // Empty: one is generated.
  std::string name_space = "default";
  std::map<std::string, std::string> annotations = {};  // Of the pod.

  // docs/run.md describes the rest. Relative paths start at the working directory.
  std::map<std::string, std::string> files = {};  // Path and content; see also `inputs`.
  std::optional<std::string> stdin_data = {};
  std::vector<std::string> outputs = {};  // Files and directories, for JobOutput::files.
  std::string workdir = {};               // Empty: /work if a path is relative, or the image's.
  std::string user = {};                  // "UID" or "UID:GID".
  std::map<std::string, std::string> labels = {};  // Of the Job and its pods.
  // By mount point: "claim:NAME", "secret:NAME", "configmap:NAME" or a path of the node, each with
  // an optional ":ro".
  std::map<std::string, std::string> volumes = {};
  std::vector<std::string> secrets = {};  // Their keys become environment variables.
  std::vector<std::string> pull_secrets = {};
  int gpus = 0;
  std::string gpu_resource = "nvidia.com/gpu";
  std::string disk = {};  // A quantity that limits written files and logs.
  int pids = 0;           // Limits processes and threads.
  // Limits each attempt, counted from the start of its container.
  absl::Duration run_timeout = absl::InfiniteDuration();
  int retries = 0;
  absl::Duration ttl = absl::InfiniteDuration();  // Deletes the Job this long after it has ended.
  bool network = true;
  bool user_namespace = false;
  bool strict = false;  // Fails where the host cannot enforce a limit.
  std::string queue = {};
  int priority = 0;
  std::string queue_user = {};

  // As `files` and `stdin_data`, from any source (skiff/files.h). With the output of another Job
  // among them, this Job waits for that one.
  std::map<std::string, Input> inputs = {};
  std::optional<Input> stdin_input = {};
  ProgressCallback progress = {};  // For the upload of the inputs.

  std::optional<Egress> egress = {};  // If set, it takes the place of `network`.
};

class Job;  // skiff/jobs.h

struct HostCheck {
  std::string name;
  bool ok = false;
  std::string detail;
  std::string remedy;     // Empty if ok.
  bool optional = false;  // Pods run without it, and a feature is off.
};

// What this host's kernel and rights allow. Needs no cluster; changes nothing. Blocks on the
// kernel.
SKIFF_EXPORT std::vector<HostCheck> CheckHost();

// A feature that this host cannot provide to pods. docs/hosts.md lists the features.
struct HostLimitation {
  std::string feature;  // Such as "memory-limits".
  std::string detail;   // The cause.
  std::string remedy;
  // The first object that asked for the feature, and the effect on it. Empty if none has.
  std::string request;
};

class SKIFF_EXPORT Cluster : public ObjectClient {
 public:
  // Opens and waits until the cluster serves and its nodes are ready. kFailedPrecondition: the data
  // directory is in use; kPermissionDenied: no rights, for it or (containers) neither root nor user
  // namespaces; each error names the thing and the remedy. Nothing is left behind by a failure.
  static absl::StatusOr<std::unique_ptr<Cluster>> Open(ClusterOptions options);
  // Connects to a running cluster over HTTPS, and checks the address and the credentials. Calls
  // then have the rights of the kubeconfig's user; pass default_namespace() to use the namespace of
  // its context. A forked child may go on using it. Close ends only the connection. What needs the
  // cluster's own process, such as its clock, members and files, is kUnimplemented. kNotFound:
  // there is no kubeconfig. kInvalidArgument: it is malformed. kUnavailable: no server answers.
  // kUnauthenticated: the credentials were refused or could not be had.
  static absl::StatusOr<std::unique_ptr<Cluster>> Connect(const ConnectOptions& options = {});
  // As Close, leaving pods running if there is a data directory.
  ~Cluster() override = default;

  // Stops serving, joins every thread, closes every descriptor. Calls under way on other threads
  // return kUnavailable, as every later one does; a write among them may have been done, or be done
  // yet by other members. Open watches and streams end with it. With
  // `stop_pods`, every pod is stopped (see StopPods; this waits for all grace periods) and every
  // namespace, link, mount and cgroup removed; without, pods go on and the next Open of the same
  // data directory finds them. Idempotent. kFailedPrecondition: from a callback of the cluster,
  // which stays as it was; every other failure says what could not be removed.
  virtual absl::Status Close(bool stop_pods) = 0;

  // "http://127.0.0.1:6443", or empty if it serves nowhere.
  virtual std::string url() const = 0;
  // A kubeconfig for it, in YAML.
  virtual std::string kubeconfig() const = 0;

  // Loads an image file (OCI layout, `docker save`) for all nodes here; returns its references.
  virtual absl::StatusOr<std::vector<std::string>> LoadImage(const std::string& path) = 0;

  // Its objects as that user reaches them. kPermissionDenied: what they may not do, in Kubernetes'
  // words; Apply gets, and then creates or updates. kInvalidArgument: the user has no name. May
  // outlive the cluster; every call is kUnavailable then.
  virtual absl::StatusOr<std::unique_ptr<ObjectClient>> As(const User& user) = 0;

  // Waits for "condition=Ready", "condition=Ready=False", "delete", or
  // "create", "jsonpath={.status.phase}=Running". Looks first, so a zero timeout tells whether it
  // is so now. kDeadlineExceeded says what it is like instead; kNotFound if there is none when it
  // begins (except for "create" and "delete").
  virtual absl::Status Wait(const ObjectRef& object, const std::string& condition,
                            absl::Duration timeout) = 0;

  // Every change of what the query selects, beginning with kAdded for what is there. It lists again
  // by itself when history is gone (then reports only the differences) and never ends silently:
  // `on_end` is called once, with why. Callbacks come one at a time, on a thread of the cluster;
  // they must not block. Returns when it has seen what is there, or could not: no change after that
  // is missed, be it that something comes and goes at once. From a callback it returns at once.
  virtual absl::StatusOr<std::unique_ptr<Subscription>> Watch(
      const ListQuery& query, std::function<void(WatchEvent)> on_event,
      std::function<void(absl::Status)> on_end) = 0;

  // A container's output. `on_end` OK: complete. Threads as Watch.
  virtual absl::StatusOr<std::unique_ptr<Subscription>> FollowLogs(
      const LogQuery& query, std::function<void(std::string)> on_data,
      std::function<void(absl::Status)> on_end) = 0;
  // All of it that is there (follow is ignored).
  virtual absl::StatusOr<std::string> Logs(const LogQuery& query) = 0;

  // Waits until the job has failed or completed; both are results. kDeadlineExceeded.
  virtual absl::StatusOr<JobResult> WaitJob(const ObjectRef& job, absl::Duration timeout) = 0;

  // ---- for test harnesses ----
  // Time-outs of Wait and WaitJob are of real time, also on a virtual clock: what they wait for may
  // be done by other threads of the host.

  // What the cluster's clock shows; once it is closed, the machine's.
  virtual absl::Time Now() const = 0;
  // Of a virtual clock; else 0.
  virtual uint64_t seed() const = 0;

  // Lets virtual time pass, and happen what is due in it. Stretches in which nodes would only say
  // that they live are passed over: a week of an idle cluster takes milliseconds.
  // kFailedPrecondition: the clock is real. kDeadlineExceeded: something is done again and again at
  // one instant, without end, as by a controller that writes whenever it is called.
  virtual absl::Status Advance(absl::Duration duration) = 0;

  // Waits until nothing is left to do: every queue of controllers, scheduler and nodes is empty,
  // nothing is in flight, and every loop has seen what the store had. What is to happen later (a
  // back-off, a deadline, the end of a simulated container) does not count; nodes that are killed
  // or cut off neither; but a binding that failed is tried again first. On a virtual clock time
  // passes only as far as it must, at most `timeout`. kDeadlineExceeded says who is busy: after
  // that long, or, on a virtual clock, once 200,000 tasks have run without its moving on.
  virtual absl::Status Settle(absl::Duration timeout) = 0;

  // Whether a settled cluster does nothing for that long, of its own time: no write, no reconcile,
  // heartbeats of nodes aside. kFailedPrecondition says what moved, or that it has not settled.
  virtual absl::Status AssertIdle(absl::Duration span) = 0;

  // Breaks something, see faults.h. Faults of nodes need simulated pods. kNotFound: no such node or
  // pod. kFailedPrecondition: it is dead already, nothing of it runs. kInvalidArgument: the fault.
  virtual absl::Status InjectFault(const Fault& fault) = 0;

  // The whole cluster as it is now, to come back to as often as wanted: objects, nodes and their
  // simulated pods, faults, and a virtual clock. From a saved state the cluster goes on in the same
  // way each time, and as it did after Save. Restoring ends what was begun since; open watches list
  // again by themselves. Files (logs of simulated pods) stay. Several members start again over what
  // their disks held: both calls take the milliseconds of their time in which the one that led
  // leads again. kFailedPrecondition: only a cluster in memory with the fake runtime, without
  // runtimes of the host's own, can be saved. kInvalidArgument: what was saved has another number
  // of members.
  virtual absl::StatusOr<std::shared_ptr<const SavedCluster>> Save() = 0;
  virtual absl::Status Restore(const std::shared_ptr<const SavedCluster>& saved) = 0;

  // What every loop is at, in JSON: {"time","clock","seed","revision","controllers":[{"name",
  // "queueDepth","queued","inFlight","waitingForView","failures","nextWake","reconciles",
  // "lastPlan":{"key","writes"}}],"views":{RESOURCE:REVISION},"scheduler":{"queueDepth","queued",
  // "inFlight","viewRevision","nodes","pending":[{"pod","why"}]},"nodes":[{"name","alive",
  // "reachable","settled","running"}]}; with several members the controllers and scheduler of the
  // one that leads, and "members":[{"alive","reachable","leads","revision"}], the
  // latter 0 of one that was killed. "lastPlan" is null until it has written something; of a
  // controller of the host's it has what its last call wrote.
  virtual absl::StatusOr<std::string> Inspect() = 0;

  // The members of the control plane, where there are several (kFailedPrecondition otherwise).
  // Changes may be asked of any: it has the one that leads do them, and waits a few seconds for
  // what is in their way (an earlier change, a new leader). kUnavailable: no majority answers, and
  // it was not done; kDeadlineExceeded: it may yet be done. Where all of them are in this process
  // (ClusterOptions::members) they are called member-0, member-1..., the one that leads answers,
  // and leadership can be handed on; other changes are kFailedPrecondition.
  virtual absl::StatusOr<std::vector<MemberInfo>> Members() = 0;
  // Takes in a member, as a learner; returns the token with which it joins: a secret, for it holds
  // the key of the cluster's authority. kAlreadyExists: the name or address is taken.
  virtual absl::StatusOr<std::string> AddMember(const std::string& name,
                                                const std::string& address) = 0;
  // Makes a learner a voter once it has caught up (kFailedPrecondition: it still has not).
  virtual absl::Status PromoteMember(const std::string& name) = 0;
  virtual absl::Status RemoveMember(const std::string& name) = 0;
  // Makes a voter (kNotFound) the leader. kUnavailable: it has not taken over.
  virtual absl::Status LeadMember(const std::string& name) = 0;

  // Saves every object, as of one revision that shows all that was acknowledged, into a file that
  // is there whole or not at all. Not what nodes keep (images, volumes). Any cluster.
  virtual absl::StatusOr<SnapshotInfo> SaveSnapshot(const std::string& path) = 0;
  // What a data directory holds that no process has open: of a member whose majority is lost, all
  // that it knows, acknowledged or not.
  static absl::StatusOr<SnapshotInfo> SaveOffline(const std::string& data_dir,
                                                  const std::string& path);
  // Makes `data_dir`, which is new, that of a cluster with what a snapshot holds. With `member`, it
  // is the first of a control plane of several. kDataLoss: the file is damaged, and where.
  static absl::StatusOr<SnapshotInfo> RestoreSnapshot(
      const std::string& path, const std::string& data_dir,
      const std::optional<MemberOptions>& member = std::nullopt);
  // SaveOffline for `options.data_dir`, with `options.encryption_key_file`.
  static absl::StatusOr<SnapshotInfo> SaveOfflineWith(const ClusterOptions& options,
                                                      const std::string& path);
  // Restores into `options.datastore`, with `options.encryption_key_file`, or else as
  // RestoreSnapshot does.
  static absl::StatusOr<SnapshotInfo> RestoreSnapshotWith(const ClusterOptions& options,
                                                          const std::string& path);

  // The absolute path of the data directory, which is a temporary one if the options named none.
  virtual std::string data_dir() const = 0;

  // Sets the current value of a metric; the HorizontalPodAutoscalers that use it act at once. The
  // value is stored, and holds until it is published again. kInvalidArgument: the name, the value
  // or a label. kNotFound: the namespace or the object does not exist.
  virtual absl::Status PublishMetric(const PublishedMetric& metric) = 0;

  // Applies a patch, which is JSON, and returns the object as stored. kNotFound. kInvalidArgument:
  // the patch or its result. kAborted: it names a resourceVersion that is not the latest.
  virtual absl::StatusOr<std::string> Patch(const ObjectRef& object, const std::string& patch,
                                            PatchType type = PatchType::kMerge) = 0;
  // Sets the number of replicas, and does not wait for the pods. kInvalidArgument: it is negative,
  // or the kind has no scale subresource.
  virtual absl::Status Scale(const ObjectRef& object, int32_t replicas) = 0;

  // Runs a command in a running container, without input, and waits for it; no listener is needed.
  // kFailedPrecondition: the container does not run. kInvalidArgument: the command cannot start.
  // kDeadlineExceeded: the command got SIGHUP.
  virtual absl::StatusOr<ExecResult> Exec(const ExecQuery& query, absl::Duration timeout) = 0;
  // The same with callbacks; threads as Watch. `on_end` gets the exit code. Destroying the
  // subscription sends the command SIGHUP.
  virtual absl::StatusOr<std::unique_ptr<Subscription>> StartExec(
      const ExecQuery& query, std::function<void(bool is_stderr, std::string data)> on_output,
      std::function<void(absl::StatusOr<int>)> on_end) = 0;

  // Creates a Job and returns its handle (skiff/jobs.h) without waiting. A simulated container ends
  // at once unless `annotations` say otherwise.
  virtual absl::StatusOr<Job> Run(const RunOptions& options) = 0;
  // As Create, for a Job that the caller will wait for. With the runtime process, containers need
  // no image. On a virtual clock, simulated containers end at once, unless the Job has a
  // run-seconds annotation or an activeDeadlineSeconds.
  virtual absl::StatusOr<std::string> StartJob(const std::string& manifest,
                                               const std::string& name_space = "default") = 0;
  // As WaitJob, but advances a virtual clock until the Job has ended, by 30 days at most.
  virtual absl::StatusOr<JobResult> FinishJob(const ObjectRef& job, absl::Duration timeout) = 0;

  // Returns what the nodes of this process cannot provide, sorted by feature. Does not block, and
  // may be called from a callback. Other nodes list theirs in the annotation
  // skiff.dev/host-limitations.
  virtual std::vector<HostLimitation> HostLimitations() const { return {}; }

  // Saves a container's root file system, without its volumes, as an image that every node can
  // run, and returns its reference. The container is not paused. kFailedPrecondition: it has not
  // started, or its pod has ended without kKeepFilesAnnotation. kUnimplemented: it has no image.
  virtual absl::StatusOr<std::string> SaveContainerImage(const ContainerImageQuery& /*query*/) {
    return absl::UnimplementedError("this cluster does not save images");
  }
  // Builds the steps that are not cached, and returns a reference that pods can use.
  // kFailedPrecondition: a step failed; the message has its command and the end of its output.
  // kNotFound: the base image or a file. kDeadlineExceeded: the build was cancelled.
  virtual absl::StatusOr<std::string> BuildImage(
      const ImageDefinition& /*definition*/, const ImageBuildOptions& /*options*/,
      absl::Duration /*timeout*/ = absl::InfiniteDuration()) {
    return absl::UnimplementedError("this cluster does not build images");
  }
  // The same without waiting; threads as Watch. Destroying the subscription cancels the build.
  virtual absl::StatusOr<std::unique_ptr<Subscription>> StartImageBuild(
      const ImageDefinition& /*definition*/, const ImageBuildOptions& /*options*/,
      std::function<void(absl::StatusOr<std::string>)> /*on_end*/) {
    return absl::UnimplementedError("this cluster does not build images");
  }

  // Creates a sandbox (skiff/sandbox.h) and waits until it runs; a failure leaves no pod behind.
  // kNotFound: the image cannot be had. kAborted: the node refused it, and why. kDeadlineExceeded.
  virtual absl::StatusOr<std::unique_ptr<Sandbox>> CreateSandbox(const SandboxOptions&) {
    return absl::UnimplementedError("this cluster has no sandboxes");
  }
  // Returns a new handle to a running or stopped sandbox, and waits for one that is starting.
  // kNotFound. kAborted: it has ended, and why.
  virtual absl::StatusOr<std::unique_ptr<Sandbox>> FindSandbox(
      const std::string& /*name*/, const std::string& /*name_space*/ = "default",
      absl::Duration /*timeout*/ = absl::Minutes(5)) {
    return absl::UnimplementedError("this cluster has no sandboxes");
  }

  // The first step of Close(true), for a caller that bounds or interrupts the wait. Begins to stop
  // the pods of this process, with their preStop hooks and grace periods, and waits for them.
  // kDeadlineExceeded names those that still run; the call may be repeated. No container starts
  // afterwards, and Close, with either argument, kills the remaining pods and removes all. Each
  // priority whose turn had not come then gets 2 seconds, and all of them about 10.
  virtual absl::Status StopPods(absl::Duration /*timeout*/) { return absl::OkStatus(); }

  // Calls a route of the test control API, such as POST "/settle", and blocks until it is done.
  // The body, which may be empty, and the result are JSON objects. A callback may only GET a
  // client. kFailedPrecondition: the option test_api is off.
  virtual absl::StatusOr<std::string> TestRequest(const std::string& /*method*/,
                                                  const std::string& /*path*/,
                                                  const std::string& /*body*/ = "") {
    return absl::UnimplementedError("this cluster has no test control API");
  }

  // Makes a backup now (skiff/backups.h), after one that is under way, and prunes old ones. A
  // backup that lacks something is a result: check its state. kFailedPrecondition: the option
  // backup_config is not set. kUnimplemented: the cluster is not embedded in this process.
  virtual absl::StatusOr<BackupInfo> CreateBackup() {
    return absl::UnimplementedError("only an embedded cluster can be asked for a backup");
  }

  // Returns the images that the nodes of this process have: loaded, built or pulled.
  // kUnimplemented: the cluster is not embedded in this process.
  virtual absl::StatusOr<std::vector<ImageInfo>> ListImages() {
    return absl::UnimplementedError("only an embedded cluster lists its images");
  }
  // Removes a reference from that list, or all of an image's if given its ID. The files go with the
  // last one. kNotFound. kFailedPrecondition: a container uses the image. kUnimplemented: as above.
  virtual absl::Status RemoveImage(const std::string& /*reference*/) {
    return absl::UnimplementedError("only an embedded cluster removes images");
  }

  // Sends one request to the Kubernetes API, for whatever has no call of its own. Every response is
  // a result, whatever its status code; an embedded cluster needs no listener. kInvalidArgument:
  // the method or the path. kDeadlineExceeded: the response has not ended, as that of a watch does
  // not.
  virtual absl::StatusOr<ApiResponse> Request(const ApiRequest& /*request*/) {
    return absl::UnimplementedError("this cluster takes no general requests");
  }

  // The namespace of a connection's context or pod; "default" for an embedded cluster.
  virtual std::string default_namespace() const { return "default"; }

  // Stores bytes, a file, a tree or a stream (skiff/files.h) for many Jobs and sandboxes. It is
  // durable when the call returns, and an error leaves nothing. kResourceExhausted: the namespace's
  // quota, or a full disk. kInvalidArgument: a tree has too many entries or levels, a special file,
  // or a link that leads out of it. kUnimplemented: the cluster cannot store blobs, and why.
  virtual absl::StatusOr<Upload> UploadFile(const Input& /*source*/,
                                            const UploadOptions& /*options*/ = {}) {
    return absl::UnimplementedError("this cluster takes no uploads");
  }
  // kNotFound.
  virtual absl::StatusOr<Upload> FindUpload(const std::string& /*name*/,
                                            const std::string& /*name_space*/ = "default") {
    return absl::UnimplementedError("this cluster takes no uploads");
  }
  // Sorted by name.
  virtual absl::StatusOr<std::vector<Upload>> ListUploads(
      const std::string& /*name_space*/ = "default") {
    return absl::UnimplementedError("this cluster takes no uploads");
  }
  // The space comes back within seconds once no Job or sandbox has the content. kNotFound.
  virtual absl::Status DeleteUpload(const std::string& /*name*/,
                                    const std::string& /*name_space*/ = "default") {
    return absl::UnimplementedError("this cluster takes no uploads");
  }

  // Returns the sandboxes that match a label selector, in every state, sorted by name.
  virtual absl::StatusOr<std::vector<SandboxInfo>> ListSandboxes(
      const std::string& /*label_selector*/ = "", const std::string& /*name_space*/ = "default") {
    return absl::UnimplementedError("this cluster has no sandboxes");
  }
};

}  // namespace skiff
