// One row for each option: its name, field, roles, flag, help and, where needed, its default in
// words. The type and the default are those of the field.
#include "options/option.h"

namespace skiff::options {
namespace {

using C = ClusterOptions;
using W = WorkerOptions;

template <auto... kPath>
constexpr Field kOfCluster = {[](Settings& all) -> Slot { return &(all.options.*....*kPath); }};

template <auto kMember>
constexpr Field kOfWorker = {[](Settings& all) -> Slot { return &(all.worker.*kMember); }};

template <auto kInCluster, auto kInWorker>
constexpr Field kShared = {kOfCluster<kInCluster>.slot,
                           [](const C& from, W* to) { to->*kInWorker = from.*kInCluster; }};

// Setting any of these makes the server a member.
template <auto kMember>
constexpr Field kOfMember = {[](Settings& all) -> Slot {
  std::optional<MemberOptions>& member = all.options.member;
  return &((member ? *member : member.emplace()).*kMember);
}};

template <auto kMember>
constexpr Field kOwn = {[](Settings& all) -> Slot { return &(all.*kMember); }};

constexpr Option kBasicOptions[] = {
    {"data_dir", kShared<&C::data_dir, &W::data_dir>, kBoth, "--data-dir DIR",
     "The directory of the store, images and pod state, for one process at a time. Servers and "
     "workers require it",
     "in memory"},
    {"nodes", kOfCluster<&C::nodes>, kCluster, "--nodes N",
     "The nodes in this process, up to 1,000. With 0 it is only a control plane", "1; `server`: 0"},
    {"runtime", kOwn<&Settings::runtime>, kBoth, "--runtime NAME",
     "The [runtime](#runtimes) of pods without a `runtimeClassName`: `linux`, `process` or `fake`"},
    {"listen", kOfCluster<&C::listen>, kCluster, "--listen HOST:PORT",
     "The API, with TLS; port 0 takes a free one. `http://127.0.0.1:PORT` has [neither TLS nor "
     "authentication](security.md#authentication)",
     "`127.0.0.1:6443`; library: none"},
    {"kubeconfig", kOwn<&Settings::kubeconfig>, kCluster | kProgramOnly, "--kubeconfig FILE",
     "The [kubeconfig](commands.md#dev-and-server) to add the context `skiff` to",
     "`~/.kube/skiff`"},
    {"verbosity", kShared<&C::verbosity, &W::verbosity>, kBoth, "-v,--verbose",
     "The log on standard error: 0 silent, 1 errors, 2 warnings, 3 information (what the flag "
     "sets), 4 debug",
     "warnings; library: silent"},
    {"manifest_dir", kOfCluster<&C::manifest_dir>, kCluster, "--manifest-dir DIR",
     "[Manifests and images](manifest-directory.md) to apply at the start and on change"},
    {"backup_config", kOfCluster<&C::backup_config>, kCluster, "--backup-config FILE",
     "The schedule, retention and destination of [backups](backups.md)"},
    {"blob_config", kOfCluster<&C::blob_config>, kCluster, "--blob-config FILE",
     "An [S3 bucket](files.md#s3) for the files of Jobs, in place of the data directory"},
    {"docker_socket", kOfCluster<&C::docker_socket>, kCluster, "--docker-socket FILE",
     "A Unix socket on which to serve the [Docker Engine API](docker.md)"},
};

constexpr Option kNodeOptions[] = {
    {"registries", kShared<&C::registries, &W::registries>, kBoth, "--registries FILE",
     "[Mirrors, private CAs and credentials](images.md#mirrors-private-cas-and-credentials)"},
    {"devices", kShared<&C::devices, &W::devices>, kBoth, "--devices FILE",
     "[Extended resources and their device files](devices.md)"},
    {"strict", kShared<&C::strict, &W::strict>, kBoth, "--strict",
     "Rejects pods that ask for [what the host cannot "
     "provide](hosts.md#when-the-host-lacks-a-feature)"},
    {"pod_max_pids", kShared<&C::pod_max_pids, &W::pod_max_pids>, kBoth, "--pod-max-pids N",
     "[Processes and threads](operators/exhaustion.md#processes-and-threads) per pod; 0 is a "
     "quarter of the host's, and -1 is no limit"},
    {"eviction_hard", kShared<&C::eviction_hard, &W::eviction_hard>, kBoth, "--eviction-hard LIST",
     "The thresholds of [node-pressure eviction](metrics.md#node-pressure), as in "
     "`memory.available<100Mi`; or `none`",
     "none; `server` and `node`: 100 MiB of memory or disk, 100 inodes or PIDs"},
    {"scheduling_strategy", kOfCluster<&C::scheduling_strategy>, kCluster,
     "--scheduling-strategy NAME",
     "[`spread` or `binpack`](scheduling.md#spreading-and-bin-packing)", "`spread`"},
    {"process_env", kOfCluster<&C::process_env>, kCluster, "",
     "Further variables of [`process` pods without root](rootless.md#programs-of-the-host)"},
};

constexpr Option kNetworkOptions[] = {
    {"cluster_cidr", kOfCluster<&C::cluster_cidr>, kCluster, "--cluster-cidr RANGE",
     "Pod addresses, apart from the Service range: IPv4 (/8 to /24), [IPv6 or "
     "both](dual-stack.md). **Stored**",
     "a free `10.N.0.0/16`"},
    {"service_cidr", kOfCluster<&C::service_cidr>, kCluster, "--service-cidr RANGE",
     "ClusterIPs: IPv4 (/8 to /28), IPv6 or both. **Stored**", "`10.96.0.0/16`"},
    {"service_node_port_range", kOfCluster<&C::service_node_port_range>, kCluster,
     "--service-node-port-range FIRST-LAST", "Node ports. **Stored**", "`30000-32767`"},
    {"cluster_domain", kOfCluster<&C::cluster_domain>, kCluster, "--cluster-domain NAME",
     "The [DNS domain](dns.md), of up to 121 characters. **Stored**", "`cluster.local`"},
    {"ipv6_routed", kOfCluster<&C::ipv6_routed>, kCluster, "--ipv6-routed",
     "Pods keep their [IPv6 source address](dual-stack.md) outside the cluster"},
    {"direct_routing", kShared<&C::direct_routing, &W::direct_routing>, kBoth, "--direct-routing",
     "[No encapsulation](networking.md#direct-routing) between nodes on one link"},
    {"load_balancer_pool", kOfCluster<&C::load_balancer_pool>, kCluster,
     "--load-balancer-pool RANGE",
     "The [addresses of LoadBalancer Services](load-balancer.md#from-a-pool), as a CIDR or "
     "`FIRST-LAST`",
     "the nodes' addresses"},
    {"ingress_exclusive_hosts", kOfCluster<&C::ingress_exclusive_hosts>, kCluster,
     "--ingress-exclusive-hosts",
     "Gives each Ingress host to [the first namespace that uses it](ingress.md#namespaces)"},
    {"ingress_trusted_proxies", kOfCluster<&C::ingress_trusted_proxies>, kCluster,
     "--ingress-trusted-proxies RANGE,...",
     "[Load balancers](ingress.md#behind-a-load-balancer) whose `X-Forwarded-*` fields are "
     "accepted"},
    {"disable", kOfCluster<&C::disable>, kCluster, "--disable NAME,...",
     "Built-in add-ons to switch off: `ingress`, `load-balancer`, `metrics`, `network-policy`"},
};

constexpr Option kSecurityOptions[] = {
    {"token_auth_file", kOfCluster<&C::token_auth_file>, kCluster, "--token-auth-file FILE",
     "[Static tokens](security.md#authentication), in lines of `TOKEN,USER,UID,\"GROUP,GROUP\"`"},
    {"authentication_config", kOfCluster<&C::authentication_config>, kCluster,
     "--authentication-config FILE",
     "The [OIDC providers](sign-in.md) whose tokens the API accepts"},
    {"encryption_key_file", kOfCluster<&C::encryption_key_file>, kCluster,
     "--encryption-key-file FILE", "The keys that [encrypt Secrets at rest](encryption.md)"},
    {"audit.policy_file", kOfCluster<&C::audit, &AuditOptions::policy_file>, kCluster,
     "--audit-policy-file FILE", "The policy of the [audit log](audit.md)"},
    {"audit.log_path", kOfCluster<&C::audit, &AuditOptions::log_path>, kCluster,
     "--audit-log-path FILE", "The audit log, created with mode 0600. Each server writes its own"},
    {"audit.max_megabytes", kOfCluster<&C::audit, &AuditOptions::max_megabytes>, kCluster,
     "--audit-log-maxsize N", "The MiB at which the audit log becomes `FILE.1`; 0 is never"},
    {"audit.max_backups", kOfCluster<&C::audit, &AuditOptions::max_backups>, kCluster,
     "--audit-log-maxbackup N", "How many older audit logs are kept, from 1 to 1,000"},
};

constexpr Option kMemberOptions[] = {
    {"member.name", kOfMember<&MemberOptions::name>, kServer, "--name NAME",
     "The member's name, a DNS label. **Stored**", "the host name; library: not a member"},
    {"member.listen", kOfMember<&MemberOptions::listen>, kServer, "--peer-listen IP:PORT",
     "Where the member listens for the other members", "`127.0.0.1:2380`; library: required"},
    {"member.advertise", kOfMember<&MemberOptions::advertise>, kServer,
     "--peer-advertise HOST:PORT", "Where the other members reach it", "`--peer-listen`"},
    {"member.token", kOfMember<&MemberOptions::token>, kServer, "--join TOKEN",
     "For the first start: what `skiff member add` printed. The command also takes `@FILE`",
     "a new cluster"},
};

constexpr Option kEtcdOptions[] = {
    {"datastore.endpoints", kOfCluster<&C::datastore, &DatastoreOptions::endpoints>, kServer,
     "--datastore URL,...",
     "Keeps the objects in etcd, at these members. A server uses one at a time, and moves on when "
     "it fails",
     "the embedded store"},
    {"datastore.ca_file", kOfCluster<&C::datastore, &DatastoreOptions::ca_file>, kServer,
     "--datastore-cafile FILE", "etcd's CA, which `https` requires"},
    {"datastore.cert_file", kOfCluster<&C::datastore, &DatastoreOptions::cert_file>, kServer,
     "--datastore-certfile FILE", "The client certificate"},
    {"datastore.key_file", kOfCluster<&C::datastore, &DatastoreOptions::key_file>, kServer,
     "--datastore-keyfile FILE", "The key of the client certificate"},
    {"datastore.prefix", kOfCluster<&C::datastore, &DatastoreOptions::prefix>, kServer,
     "--datastore-prefix PREFIX", "Clusters that share an etcd need different prefixes"},
    {"datastore.compaction_interval",
     kOfCluster<&C::datastore, &DatastoreOptions::compaction_interval>, kServer,
     "--datastore-compaction-interval TIME",
     "How often the leader compacts the history of **all** of etcd, as kube-apiserver does; 0 is "
     "never"},
};

constexpr Option kWorkerOptions[] = {
    {"server", kOfWorker<&W::server>, kWorker, "--server URL",
     "`https://HOST:PORT` of any server. **Stored**", "required to join"},
    {"token", kOfWorker<&W::token>, kWorker, "--token TOKEN",
     "What `skiff token create` printed. The command also takes `@FILE`", "required to join"},
    {"name", kOfWorker<&W::name>, kWorker, "--name NAME", "The Node's name. **Stored**",
     "the host name, without its domain"},
    {"node_ip", kOfWorker<&W::node_ip>, kWorker, "--node-ip IP",
     "Where other machines reach this one; see [address changes](workers.md#address-changes)",
     "the last one used, or the address that reaches the server"},
    {"labels", kOfWorker<&W::labels>, kWorker, "--label KEY=VALUE",
     "The Node's labels. Most `kubernetes.io` labels are reserved: set those with `kubectl label "
     "node`"},
    {"certificate_lifetime", kOfWorker<&W::certificate_lifetime>, kWorker,
     "--certificate-lifetime TIME",
     "The lifetime of the node's certificates, which renew themselves", "one year"},
    {"stop_pods", kOwn<&Settings::stop_pods>, kWorker | kProgramOnly, "--stop-pods",
     "Removes the pods and their network on exit"},
};

constexpr Option kTestOptions[] = {
    {"auto_complete", kOfCluster<&C::auto_complete>, kDev, "--auto-complete",
     "Simulated [init containers, Jobs and hooks end by "
     "themselves](test-harness.md#manifests-without-annotations)"},
    {"pod_rules", kOfCluster<&C::pod_rules>, kDev, "--pod-rules FILE",
     "[Rules for simulated pods](test-harness.md#rules), by image, label or owner"},
    {"auto_advance", kOfCluster<&C::auto_advance>, kDev, "--auto-advance",
     "With `fake`, a virtual clock [advances by "
     "itself](test-harness.md#a-clock-that-advances-by-itself). The flag also selects that clock"},
    {"clock", kOwn<&Settings::clock>, kCluster, "",
     "`real` or [`virtual`](test-harness.md#the-virtual-clock)"},
    {"seed", kOfCluster<&C::seed>, kCluster, "",
     "On a virtual clock, the seed of UIDs, names and the order of events", "random"},
    {"permute_order", kOfCluster<&C::permute_order>, kCluster, "",
     "Lets the seed also reorder simultaneous events"},
    {"controllers_off", kOfCluster<&C::controllers_off>, kCluster, "",
     "Built-in controllers to switch off; [`skiff/cluster.h`](../include/skiff/cluster.h) has "
     "their names"},
    {"members", kOfCluster<&C::members>, kCluster, "",
     "[Members of the control plane in this process](members.md#several-members-in-one-process), "
     "up to 7"},
    {"test_api", kOfCluster<&C::test_api>, kDev, "--test-api",
     "Turns on the [test control API](test-api.md)"},
    {"lightweight_nodes", kOfCluster<&C::lightweight_nodes>, kCluster, "--lightweight-nodes",
     "With `fake`, allows [up to 50,000 nodes](test-authors/large-clusters.md)"},
};

constexpr Section kSections[] = {
    {"Basics", kBasicOptions},
    {"Pods and nodes", kNodeOptions},
    {"Network", kNetworkOptions},
    {"Security", kSecurityOptions},
    {"[Members of a control plane](members.md)", kMemberOptions},
    {"[etcd as the store](etcd.md)", kEtcdOptions},
    {"[Workers](workers.md)", kWorkerOptions},
    {"[Tests](test-harness.md)", kTestOptions},
};

}  // namespace

std::span<const Section> Sections() { return kSections; }

}  // namespace skiff::options
