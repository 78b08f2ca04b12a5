/* Skiff's C interface: Kubernetes as a library.
 *
 *   skiff_options *options = skiff_options_new();
 *   skiff_options_set_data_dir(options, "/var/lib/app");
 *   skiff_cluster *cluster = NULL;
 *   skiff_error *error = NULL;
 *   if (skiff_cluster_open(options, &cluster, &error) != SKIFF_OK) {
 *     fprintf(stderr, "%s\n", skiff_error_message(error));
 *     skiff_error_free(&error);
 *   }
 *   skiff_options_free(&options);
 *   …
 *   skiff_cluster_close(&cluster, 1, NULL);
 *
 * Rules that hold for every function, unless it says otherwise:
 *
 * Results. A function that can fail returns a skiff_code; SKIFF_OK is 0. Outputs are written only
 * on SKIFF_OK, `*error` only on failure: set it to NULL before, free it with skiff_error_free
 * after. `error` may always be NULL, if you do not want it. No other output may be, unless
 * it says so. Besides the codes named below, any function may return INVALID (an argument is NULL
 * that must not be, or text is not UTF-8; the message names it), UNAVAILABLE (the cluster is
 * closing), EXHAUSTED (no memory or descriptor is free; `*error` may then stay as it was) and
 * INTERNAL. A failure changes nothing, unless it says so.
 *
 * Text is UTF-8 and ends with a zero byte. What comes in is copied and need not outlive the call.
 * `char **` outputs belong to the caller, who frees them with skiff_string_free; `const char *`
 * results live as long as the thing they were asked of.
 *
 * Objects go in as YAML or JSON and come out as JSON, in the form of the Kubernetes API v1.37. A
 * kind may be written as kubectl takes it: "pod", "pods", "po", "Deployment", "deployments.apps";
 * NOT_FOUND if it is none. `name_space` NULL or "" is "default" where one object is meant, and all
 * namespaces where many are; for kinds that have no namespace it is ignored. On a connection,
 * skiff_cluster_namespace takes the place of "default".
 *
 * Durations are in milliseconds; negative means no limit.
 *
 * Threads. Any thread may call, any number at once, also on one cluster; only freeing or closing a
 * handle must come after every other use of it has begun and, but for skiff_cluster_close, ended.
 * Calls block until they have their answer: reads for microseconds, writes until they are on disk,
 * waits as long as they are told. Callbacks come on a thread of the cluster, one at a time; they
 * must not block, throw or longjmp out. They may call the skiff_error_* functions and
 * skiff_string_free; calls that need an answer of the cluster are INVALID there, and closing it or
 * freeing its handles there is not defined. Those that extend the cluster say what they may do.
 *
 * The library never exits the process, installs no signal handler, and writes nothing to standard
 * streams unless skiff_options_set_verbosity asks. It opens /dev/null on any of them that is
 * closed. The process may exit with clusters open, and dlclose leaves the library loaded. A child
 * of fork(2) has none of the clusters' descriptors. Its calls on inherited handles are
 * CONFLICT, and closing or freeing them does not affect the parent. It may open its own clusters.
 */
#ifndef SKIFF_H
#define SKIFF_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#if defined(__GNUC__)
#define SKIFF_API __attribute__((visibility("default")))
#else
#define SKIFF_API
#endif

/* Every code, its number and its meaning. Bindings make their exceptions from this list. Codes are
 * never renumbered. */
#define SKIFF_CODES(X)                                                      \
  X(OK, 0, "success")                                                       \
  X(INVALID, 1, "the input is malformed or fails validation")               \
  X(NOT_FOUND, 2, "there is no such object, file or kind")                  \
  X(ALREADY_EXISTS, 3, "an object of that name exists")                     \
  X(CONFLICT, 4, "the object has changed, or a precondition does not hold") \
  X(FORBIDDEN, 5, "not allowed, by admission or by the host's rights")      \
  X(UNAVAILABLE, 6, "the cluster is closing or cannot serve now")           \
  X(TIMEOUT, 7, "the time limit passed first")                              \
  X(EXHAUSTED, 8, "out of disk, memory or another resource")                \
  X(EXPIRED, 9, "history no longer reaches back that far")                  \
  X(DATA_LOSS, 10, "stored data is damaged")                                \
  X(UNSUPPORTED, 11, "this host or build cannot do it")                     \
  X(INTERNAL, 12, "a defect in Skiff")

typedef enum skiff_code {
#define SKIFF_CODE_ENUM(name, number, text) SKIFF_##name = number,
  SKIFF_CODES(SKIFF_CODE_ENUM)
#undef SKIFF_CODE_ENUM
} skiff_code;

typedef struct skiff_error skiff_error;
typedef struct skiff_options skiff_options;
typedef struct skiff_cluster skiff_cluster;
typedef struct skiff_watch skiff_watch;
typedef struct skiff_log_stream skiff_log_stream;
typedef struct skiff_saved skiff_saved;

/* ---- version, strings, errors ---------------------------------------------------------------- */

/* The version of the library, such as "0.3.0". Never NULL; static. Does not block. */
SKIFF_API const char* skiff_version(void);

/* The name of a code, "NOT_FOUND"; NULL for a number that is none. Static. Does not block. */
SKIFF_API const char* skiff_code_name(skiff_code code);

/* Frees a string that a function gave out. NULL is ignored. */
SKIFF_API void skiff_string_free(char* string);

/* Which code the failed call returned; SKIFF_OK if `error` is NULL. */
SKIFF_API skiff_code skiff_error_code(const skiff_error* error);

/* A sentence for people that names the object, the field and the fix; "" if `error` is NULL. Lives
 * as long as `error`. */
SKIFF_API const char* skiff_error_message(const skiff_error* error);

/* The metav1.Status object that the API would answer with, in JSON: "reason", "details" with
 * "causes" that name fields, "code" as in HTTP; "" if `error` is NULL. Lives as long as `error`. */
SKIFF_API const char* skiff_error_status_json(const skiff_error* error);

/* Frees *error and sets it to NULL. NULL and *NULL are ignored. */
SKIFF_API void skiff_error_free(skiff_error** error);

/* ---- opening and closing --------------------------------------------------------------------- */

/* Options with their defaults: in memory, one node, the linux runtime, no listener, silent. The
 * caller's, until skiff_options_free. NULL only without memory. One thread at a time may use it.
 * The setters that return nothing ignore a NULL `options`, take any value, and leave judging it to
 * skiff_cluster_open; they do not block. */
SKIFF_API skiff_options* skiff_options_new(void);

/* Sets any option of docs/options.md by its name, such as "nodes" or "audit.log_path". Of this and
 * an option's own setter, the last call counts. Both strings are copied. `value` is, by type:
 *
 *   boolean    "true", "false", "1" or "0"
 *   integers   decimal; a verbosity is from 0 to 4
 *   duration   "90s", "1h30m", or a number of seconds
 *   text, path any bytes
 *   list       the items with commas between them; "" is the empty list
 *   map        "KEY=VALUE"; each call adds one entry
 *
 * Unlike the setters below it can fail, and then leaves the value as it was. INVALID: an argument
 * is NULL, there is no such option, or the value has the wrong form. skiff_cluster_open and
 * skiff_worker_open check ranges, names and combinations, and reject an option that was set here
 * and applies only to the other of the two. Does not block. */
SKIFF_API skiff_code skiff_options_set(skiff_options* options, const char* name, const char* value,
                                       skiff_error** error);

/* Sets *json to an array with an object for each option; free it with skiff_string_free. Its keys:
 * "name", for skiff_options_set, or "" if only the program has the option; "type", one of
 * "boolean", "int32", "int64", "uint64", "verbosity", "duration", "text", "path", "list" and "map";
 * "roles", an array of "dev", "server" and "worker", of which a cluster takes the first two;
 * "flag", such as "--nodes N", or ""; and "section", "default" and "help", in Markdown for people.
 * INVALID: `json` is NULL. Any thread may call it. Does not block. */
SKIFF_API skiff_code skiff_options_describe(char** json, skiff_error** error);

/* Where everything is kept: a directory, made if missing (its parents as well), for one cluster at
 * a time. NULL or "": in memory, and nothing outlives the cluster. Bytes, as the file system takes
 * them. */
SKIFF_API void skiff_options_set_data_dir(skiff_options* options, const char* path);

/* How many nodes run in this process, 0 to 1000; 0 is a control plane only. */
SKIFF_API void skiff_options_set_nodes(skiff_options* options, int nodes);

/* Nonzero allows up to 50,000 nodes, with the runtime "fake". They renew their Leases every 20
 * seconds, record only Warning events, and do not report the end of their pods when the cluster
 * closes. Off by default. */
SKIFF_API void skiff_options_set_lightweight_nodes(skiff_options* options, int enabled);

/* What runs pods that name no runtimeClassName: "linux" (containers from images),
 * "process" (programs of this machine, whatever image they name), "fake" (simulated;
 * needs nothing), or one of skiff_options_add_runtime. NULL: the default. Only pods with
 * runtimeClassName "process" may name no image. */
SKIFF_API void skiff_options_set_runtime(skiff_options* options, const char* runtime);

/* Serve the API at "HOST:PORT", over HTTPS, to those whom the kubeconfig, or a token, lets in; or
 * at "http://127.0.0.1:PORT" in the clear, where whoever reaches it is the admin. Port 0 takes a
 * free one, which skiff_cluster_url tells. NULL or "": nowhere. */
SKIFF_API void skiff_options_set_listen(skiff_options* options, const char* address);

/* Log lines on standard error: 0 none (the default), 1 errors, 2 warnings, 3 information, 4 all.
 * Numbers outside count as the nearest. */
SKIFF_API void skiff_options_set_verbosity(skiff_options* options, int verbosity);

/* One member of a control plane that several processes share; needs a data directory. `name`: a DNS
 * label, among the members; NULL or "": none, a cluster of its own, and the rest is ignored.
 * `listen`: "IP:PORT" for the other members, who prove who they are by certificates. `advertise`:
 * "HOST:PORT" where they reach it; NULL or "": at `listen`. `token`: what skiff_member_add gave for
 * it, at its first start; NULL or "": it begins a cluster, or goes on with what its data directory
 * says. */
SKIFF_API void skiff_options_set_member(skiff_options* options, const char* name,
                                        const char* listen, const char* advertise,
                                        const char* token);

/* The range of pod addresses: IPv4 (/8 to /24), IPv6 or both. The default is a free 10.N.0.0/16.
 * This and the next three are network settings, which are fixed when the cluster is created. The
 * string is copied. NULL or "": the value stored in the data directory, or the default.
 * skiff_cluster_open returns INVALID for a malformed value, and CONFLICT for one that differs from
 * the stored value. */
SKIFF_API void skiff_options_set_cluster_cidr(skiff_options* options, const char* cidr);

/* The range of ClusterIPs: IPv4 (/8 to /28), IPv6 or both. The default is "10.96.0.0/16". NULL and
 * errors as skiff_options_set_cluster_cidr. */
SKIFF_API void skiff_options_set_service_cidr(skiff_options* options, const char* cidr);

/* The ports of NodePort Services. The default is "30000-32767". NULL and errors as
 * skiff_options_set_cluster_cidr. */
SKIFF_API void skiff_options_set_service_node_port_range(skiff_options* options, const char* range);

/* The DNS domain of Services. The default is "cluster.local". NULL and errors as
 * skiff_options_set_cluster_cidr. */
SKIFF_API void skiff_options_set_cluster_domain(skiff_options* options, const char* domain);

/* The comma-separated names of the built-in add-ons to switch off: "ingress", "load-balancer",
 * "metrics", "network-policy". The value is not stored, and may change at every start. The string
 * is copied. NULL or "": none is off. skiff_cluster_open returns INVALID for an unknown name. */
SKIFF_API void skiff_options_set_disable(skiff_options* options, const char* names);

/* The addresses of LoadBalancer Services, as a CIDR or "FIRST-LAST". The value is not stored, and
 * may change at every start. The string is copied. NULL or "": load balancers use the nodes'
 * addresses. skiff_cluster_open returns INVALID for a malformed range. */
SKIFF_API void skiff_options_set_load_balancer_pool(skiff_options* options, const char* range);

/* Nonzero gives each Ingress host to the first namespace that uses it, and rejects it in all
 * others. The default is 0. */
SKIFF_API void skiff_options_set_ingress_exclusive_hosts(skiff_options* options, int enabled);
/* Comma-separated IP addresses and CIDRs of the load balancers whose X-Forwarded-* fields the
 * Ingress proxy accepts. The string is copied. NULL or "": none. skiff_cluster_open returns INVALID
 * for a malformed range. */
SKIFF_API void skiff_options_set_ingress_trusted_proxies(skiff_options* options,
                                                         const char* ranges);

/* A file in the format of k3s' registries.yaml: mirrors, private CAs and credentials for image
 * pulls. The path is copied; skiff_cluster_open reads the file, and returns NOT_FOUND if it is
 * missing and INVALID if it is malformed. NULL or "": none. */
SKIFF_API void skiff_options_set_registries(skiff_options* options, const char* path);

/* Keeps the objects in etcd (docs/etcd.md); the options need a data directory. `endpoints` is
 * "https://HOST:PORT,...", or NULL or "" for the embedded store. The three files are in PEM and may
 * be NULL. `prefix` NULL means "/skiff". `compaction_ms` is 0 for never, and negative for the
 * default of 5 minutes. All texts are copied. Opening returns INVALID for a wrong value, and
 * UNAVAILABLE if etcd cannot be reached. skiff_snapshot_restore restores into this datastore. */
SKIFF_API void skiff_options_set_datastore(skiff_options* options, const char* endpoints,
                                           const char* ca_file, const char* cert_file,
                                           const char* key_file, const char* prefix,
                                           int64_t compaction_ms);

/* The file of keys that encrypt Secrets at rest (docs/encryption.md). The path is copied; NULL or
 * "": none. Opening returns INVALID if the file is missing or malformed, and CONFLICT if stored
 * data needs a key that is not in it. */
SKIFF_API void skiff_options_set_encryption_key_file(skiff_options* options, const char* path);

/* Writes an audit log (docs/audit.md). The paths are copied; both NULL: none. The log is rotated at
 * `max_megabytes` (0: never), and `max_backups` (1 to 1000) older files are kept. Opening returns
 * INVALID if a value or the policy is wrong, or the log cannot be opened. */
SKIFF_API void skiff_options_set_audit(skiff_options* options, const char* policy_file,
                                       const char* log_path, int max_megabytes, int max_backups);

/* A YAML file of extended resources and their device files (docs/devices.md), which the cluster's
 * first node or the worker offers. The path is copied; opening reads the file, and returns
 * NOT_FOUND if it is missing and INVALID if it is malformed or a device is missing. NULL or "":
 * none. */
SKIFF_API void skiff_options_set_devices(skiff_options* options, const char* path);

/* Without root, "process" containers inherit PATH, HOME, VIRTUAL_ENV and a few more variables of
 * this process (docs/rootless.md). Sets one more, or replaces one; a NULL `value` is "". Ignored
 * for root. Bytes, as the environment takes them. */
SKIFF_API void skiff_options_set_process_env(skiff_options* options, const char* name,
                                             const char* value);

/* If not 0, the cluster's nodes or the worker send pod traffic without encapsulation to nodes on
 * the same link that also have this option. Default: 0. */
SKIFF_API void skiff_options_set_direct_routing(skiff_options* options, int enabled);

/* Thresholds below which the cluster's nodes or the worker report pressure and evict pods:
 * "memory.available<100Mi,nodefs.available<5%". Copied; opening returns INVALID if it is malformed.
 * NULL or "": no pod is evicted for node pressure. */
SKIFF_API void skiff_options_set_eviction_hard(skiff_options* options, const char* thresholds);
/* A directory of manifests and image archives that is applied at the start and whenever it changes
 * (docs/manifest-directory.md). NULL or "": none. */
SKIFF_API void skiff_options_set_manifest_dir(skiff_options* options, const char* path);
/* A YAML file with the schedule, retention and destination of backups (docs/backups.md).
 * NULL or "": no scheduled backups. */
SKIFF_API void skiff_options_set_backup_config(skiff_options* options, const char* path);
/* A file in Kubernetes' AuthenticationConfiguration format, which names the OIDC providers whose
 * tokens the API accepts (docs/sign-in.md). NULL or "": none. */
SKIFF_API void skiff_options_set_authentication_config(skiff_options* options, const char* path);
/* Not 0: pods keep their IPv6 source address outside the cluster (docs/dual-stack.md). */
SKIFF_API void skiff_options_set_ipv6_routed(skiff_options* options, int routed);
/* Not 0: the nodes of this process reject a pod that asks for what the host cannot provide
 * (skiff_host_limitations), or for a field that Skiff ignores. 0 (default): the pod runs with a
 * Warning event. Also applies to a worker. */
SKIFF_API void skiff_options_set_strict(skiff_options* options, int enabled);
/* The most processes and threads of one pod. 0 (default): a quarter of what the host allows.
 * Negative: no limit. Also applies to a worker. */
SKIFF_API void skiff_options_set_pod_max_pids(skiff_options* options, int64_t limit);

/* Frees *options and sets it to NULL. NULL and *NULL are ignored. */
SKIFF_API void skiff_options_free(skiff_options** options);

/* Opens a cluster and waits until it serves and its nodes are ready. `options` may be NULL (the
 * defaults) and may be freed afterwards. `*cluster` is the caller's, until skiff_cluster_close.
 * INVALID: an option, by name, or a path or address that cannot be one. CONFLICT: the directory or
 * the address is in use, or the address is none of this machine's. FORBIDDEN: no rights to the
 * directory or the address, or no root for real pods. UNSUPPORTED: the kernel lacks something
 * (skiff_check_host tells what). EXHAUSTED: the disk is full.
 * DATA_LOSS: what the directory holds is damaged. TIMEOUT: a node was not ready in 30 seconds. A
 * failure leaves nothing running. Blocks on disk and kernel. */
SKIFF_API skiff_code skiff_cluster_open(const skiff_options* options, skiff_cluster** cluster,
                                        skiff_error** error);

/* Closes the cluster, frees it and sets *cluster to NULL, whatever it returns but CONFLICT. Calls
 * that other threads have in it, waits too, return UNAVAILABLE; a write among them may have been
 * done, or be done yet by other members. None may begin once this has. Its watches and log streams
 * end with UNAVAILABLE, and are still to be freed, at any time. Then its threads are joined and its
 * descriptors closed: the process is as it was before.
 * `stop_pods` not 0: stops every pod (this waits for all grace periods; see below) and removes
 * every namespace, link, mount and cgroup of it. 0: pods go on, and the next open of the same data
 * directory finds them; in memory, they are always stopped. NULL and *NULL are ignored, with
 * SKIFF_OK. Any failure says what could not be removed; all else has been. Blocks until all is
 * done. From a callback of the cluster it is CONFLICT, and *cluster stays as it was. */
SKIFF_API skiff_code skiff_cluster_close(skiff_cluster** cluster, int stop_pods,
                                         skiff_error** error);
/* The first step of closing with `stop_pods`, for a caller that bounds or interrupts the wait.
 * Begins to stop the pods of this process, with their preStop hooks and grace periods, and waits
 * for them. TIMEOUT names those that still run; the call may be repeated. No container starts
 * afterwards, and skiff_cluster_close kills the remaining pods at once and removes all. Blocks for
 * at most `timeout_ms`. */
SKIFF_API skiff_code skiff_cluster_stop_pods(skiff_cluster* cluster, int64_t timeout_ms,
                                             skiff_error** error);

/* The objects of a cluster as a user reaches them: `*acting` is for skiff_apply, skiff_create,
 * skiff_update, skiff_update_status, skiff_get, skiff_list and skiff_delete, each as the API would
 * do it for that user; for all else it is INVALID. `groups` (NULL: none), "dev,ops", come besides
 * what everybody is in. FORBIDDEN: what the user may not do. `*acting` is the caller's, until
 * skiff_cluster_close; it may outlive the cluster, and is UNAVAILABLE then. */
SKIFF_API skiff_code skiff_cluster_as(skiff_cluster* cluster, const char* user, const char* groups,
                                      skiff_cluster** acting, skiff_error** error);

/* As skiff_cluster_as, but `*acting` is also for patches, waits, watches, logs, exec, Jobs, queues,
 * metrics, image builds and sandboxes, each with the rights that its HTTP requests would need. It
 * may read and advance the clock. Faults, members, snapshots and image loads are FORBIDDEN.
 * `*acting` is the caller's: skiff_cluster_close frees only the handle; call it after its other
 * calls have returned. INVALID: `user` is empty. Does not block. */
SKIFF_API skiff_code skiff_cluster_impersonate(skiff_cluster* cluster, const char* user,
                                               const char* groups, skiff_cluster** acting,
                                               skiff_error** error);

/* Where the API is served, "https://127.0.0.1:40123"; "" if nowhere, or if `cluster` is NULL. Lives
 * as long as the cluster. Does not block. */
SKIFF_API const char* skiff_cluster_url(const skiff_cluster* cluster);

/* A kubeconfig for it, in YAML, whose server is skiff_cluster_url; "" if `cluster` is NULL. Lives
 * as long as the cluster. Does not block. */
SKIFF_API const char* skiff_cluster_kubeconfig(const skiff_cluster* cluster);

/* The flags of skiff_connect. */
enum {
  SKIFF_CONNECT_TEXT = 1,   /* `kubeconfig` is YAML or JSON, and not a path. */
  SKIFF_CONNECT_LENIENT = 2 /* Reads it as Python's client does; see docs/kubeconfig.md. */
};

/* Connects to a running cluster, Skiff or any other Kubernetes, and checks the address and the
 * credentials. `kubeconfig` NULL or "": $KUBECONFIG, then ~/.kube/config with ~/.kube/skiff, then
 * the service account of the pod. `context` NULL or "": the current one. The handle serves the
 * calls for objects, waits, watches, logs, exec, Jobs, queues, sandboxes and image builds, with the
 * rights of the kubeconfig's user; what needs the cluster's own process is UNSUPPORTED. A forked
 * child may go on using it. skiff_cluster_close ends the connection and leaves the pods running.
 * NOT_FOUND: there is no kubeconfig. INVALID: it is malformed. UNAVAILABLE: no trusted server
 * answers. FORBIDDEN: the credentials were refused, or their plugin failed. Blocks on the network,
 * as does every call on the handle. */
SKIFF_API skiff_code skiff_connect(const char* kubeconfig, const char* context, unsigned flags,
                                   skiff_cluster** cluster, skiff_error** error);

/* Returns the namespace of calls that name none: that of a connection's context or pod, and
 * otherwise "default"; "" if `cluster` is NULL. Lives as long as the cluster. Does not block. */
SKIFF_API const char* skiff_cluster_namespace(const skiff_cluster* cluster);

/* Sends one request to the Kubernetes API, for whatever has no function. An embedded cluster needs
 * no listener. `path` includes the query, percent-encoded. `body` may be NULL if `body_size` is 0.
 * `content_type` NULL or "": JSON, and for PATCH a merge patch. Every response is SKIFF_OK:
 * `*status` gets its HTTP status, and `*response` its body, which is the caller's and ends with a
 * NUL that `*response_size` (may be NULL) does not count. INVALID: the method or the path. TIMEOUT:
 * the response has not ended, as that of a watch does not; a write may have been done. Blocks. */
SKIFF_API skiff_code skiff_request(skiff_cluster* cluster, const char* method, const char* path,
                                   const char* content_type, const char* body, size_t body_size,
                                   int64_t timeout_ms, int* status, char** response,
                                   size_t* response_size, skiff_error** error);

/* What this host's kernel and rights allow. `*json` gets an array of {"name","ok","detail",
 * "remedy"}: what is checked, whether it is so, what was found, and what to do if not ("" if ok).
 * A check that fails is a result, not an error. Needs no cluster; changes nothing. Blocks on the
 * kernel, briefly. */
SKIFF_API skiff_code skiff_check_host(char** json, skiff_error** error);

/* Returns what the nodes of this process cannot provide, as a JSON array of {"feature", "detail",
 * "remedy", "request"}; docs/hosts.md lists the features. "request" names the first object that
 * asked for the feature, and is "" if none has. `*json` is the caller's. Does not block; a callback
 * may call it. */
SKIFF_API skiff_code skiff_host_limitations(skiff_cluster* cluster, char** json,
                                            skiff_error** error);

/* Returns how many entries of skiff_host_limitations have a "request", or 0 for NULL. The number
 * never falls. Does not block. */
SKIFF_API int skiff_host_limitations_requested(skiff_cluster* cluster);

/* Loads the images of a file or directory (an OCI layout or a `docker save` archive, plain or
 * compressed) for every node of this cluster. `path` is bytes, as the file system takes them.
 * `references` (may be NULL) gets a JSON array of the names that now stand for them. NOT_FOUND: no
 * such file. INVALID: not an image, truncated, or it tries to leave its root; nothing of it stays.
 * EXHAUSTED: the disk is full. Blocks on disk. */
SKIFF_API skiff_code skiff_image_load(skiff_cluster* cluster, const char* path, char** references,
                                      skiff_error** error);

/* Sets the current value of a metric; the HorizontalPodAutoscalers that use it act at once. The
 * value is stored, and holds until it is published again. `name` has letters, digits and "_.:-".
 * `value` is rounded to thousandths. `name_space` (may be NULL: "default") holds the metric.
 * `labels` (may be NULL) is a JSON object of strings, in the syntax of Kubernetes labels. `object`
 * (may be NULL: an External metric) is "KIND/NAME" for an Object metric, or "pod/NAME" for a Pods
 * metric. INVALID: the name, a label, or a value that is NaN or above 9e15 in magnitude. NOT_FOUND:
 * the namespace or the object does not exist. After an error the previous value holds. Any thread;
 * blocks until the value is durable. */
SKIFF_API skiff_code skiff_metric_publish(skiff_cluster* cluster, const char* name, double value,
                                          const char* name_space, const char* labels,
                                          const char* object, skiff_error** error);

/* ---- objects ----------------------------------------------------------------------------------
 */

/* Creates, or brings to the given state, every object of a YAML stream or JSON text, as `kubectl
 * apply` does. Objects that name no namespace go to `name_space`. `applied` (may be NULL) gets a
 * JSON array of {"kind","namespace","name","outcome"}, outcome being created, configured or
 * unchanged.
 * It stops at the first error, which names the object; objects before it stay applied, and applying
 * again is safe. INVALID: the text is malformed (with line and column), a field is unknown, or a
 * value is not allowed (with the field's path). NOT_FOUND: no such kind or namespace. FORBIDDEN:
 * admission refuses it. CONFLICT: it kept changing meanwhile; try again. Blocks on disk. */
SKIFF_API skiff_code skiff_apply(skiff_cluster* cluster, const char* manifest,
                                 const char* name_space, char** applied, skiff_error** error);

/* Creates the one object of a manifest (metadata.generateName works). `created` (may be NULL) gets
 * it as stored. ALREADY_EXISTS: one of that name is there, as it was. INVALID, NOT_FOUND and
 * FORBIDDEN as skiff_apply; INVALID also if there is not exactly one object. Blocks on disk. */
SKIFF_API skiff_code skiff_create(skiff_cluster* cluster, const char* manifest,
                                  const char* name_space, char** created, skiff_error** error);

/* Replaces the one object of a manifest, or of a custom resource its status alone; of most other
 * kinds the status takes labels, annotations and finalizers with it, as in Kubernetes. `updated`
 * (may be NULL) gets it as stored. CONFLICT: its metadata.resourceVersion, if it has one, is not
 * the latest. NOT_FOUND, INVALID and FORBIDDEN as skiff_apply. Blocks on disk. */
SKIFF_API skiff_code skiff_update(skiff_cluster* cluster, const char* manifest,
                                  const char* name_space, char** updated, skiff_error** error);
SKIFF_API skiff_code skiff_update_status(skiff_cluster* cluster, const char* manifest,
                                         const char* name_space, char** updated,
                                         skiff_error** error);

/* `*object` gets the object as it is now. NOT_FOUND: there is none. */
SKIFF_API skiff_code skiff_get(skiff_cluster* cluster, const char* kind, const char* name_space,
                               const char* name, char** object, skiff_error** error);

/* `*list` gets a List object whose "items" are those that both selectors choose, at one moment, in
 * order of namespace and name. Selectors are written as kubectl's -l and --field-selector
 * ("app=web,tier!=db", "status.phase=Running"); NULL or "" chooses all. INVALID: a selector. */
SKIFF_API skiff_code skiff_list(skiff_cluster* cluster, const char* kind, const char* name_space,
                                const char* label_selector, const char* field_selector, char** list,
                                skiff_error** error);

/* Begins to delete an object, and what it owns after it. SKIFF_OK as well if it is gone already, so
 * it may be repeated. `grace_period_ms`: what a pod is given to end, in whole seconds, rounded up;
 * 0: at once; negative: the pod's own. Does not wait until the object is gone: skiff_wait with
 * "delete" does. FORBIDDEN: it is protected. Blocks on disk. */
SKIFF_API skiff_code skiff_delete(skiff_cluster* cluster, const char* kind, const char* name_space,
                                  const char* name, int64_t grace_period_ms, skiff_error** error);

/* Waits until an object is so: "condition=Ready", "condition=Ready=False", "create", "delete",
 * "jsonpath={.status.phase}=Running" or "jsonpath={.status.podIP}" (any value). Looks first: with a
 * `timeout_ms` of 0 it tells whether it is so now. TIMEOUT: the message says what it is like
 * instead. NOT_FOUND: there is none, or it went away (but for "create" and "delete"). INVALID:
 * `condition`. Blocks for at most `timeout_ms`. */
SKIFF_API skiff_code skiff_wait(skiff_cluster* cluster, const char* kind, const char* name_space,
                                const char* name, const char* condition, int64_t timeout_ms,
                                skiff_error** error);

/* Waits until a Job has completed or failed: both are results, and SKIFF_OK. Looks first, as
 * skiff_wait does. `*result` gets {"succeeded","reason","message","containers":[{"pod","container",
 * "exitCode","reason","message"}]}: reason and message of the Job's last condition, and every
 * container that has ended in those of its pods that still exist, the oldest pod first. TIMEOUT and
 * NOT_FOUND as skiff_wait; the Job goes on. Blocks for at most `timeout_ms`. */
SKIFF_API skiff_code skiff_wait_job(skiff_cluster* cluster, const char* name_space,
                                    const char* name, int64_t timeout_ms, char** result,
                                    skiff_error** error);

/* ---- watching ---------------------------------------------------------------------------------
 */

typedef enum skiff_event_type {
  SKIFF_ADDED = 0,
  SKIFF_MODIFIED = 1,
  SKIFF_DELETED = 2
} skiff_event_type;

/* Called for each event. `context` is what was given with it; `object`, the object in JSON (the
 * last state of one that was deleted), lives during the call. */
typedef void (*skiff_event_fn)(void* context, skiff_event_type type, const char* object);

/* Called once when a watch or stream has ended by itself or with its cluster, with why; nothing
 * follows it. `message` lives during the call. Not called when the caller frees the handle. The
 * handle is still to be freed. */
typedef void (*skiff_end_fn)(void* context, skiff_code code, const char* message);

/* Watches what the selectors choose (as skiff_list has them): first an ADDED for each that is
 * there, then every change, in order. When history is gone or the stream breaks it lists again by
 * itself and reports the differences; it never ends silently. `on_end` may be NULL; `context` is
 * passed on and never looked at. `*watch` is the caller's, until skiff_watch_free. Events may come
 * before this returns, which is when it has seen what is there: no change after that is missed. */
SKIFF_API skiff_code skiff_watch_start(skiff_cluster* cluster, const char* kind,
                                       const char* name_space, const char* label_selector,
                                       const char* field_selector, skiff_event_fn on_event,
                                       skiff_end_fn on_end, void* context, skiff_watch** watch,
                                       skiff_error** error);

/* The same for foreign event loops and for threads that would rather wait: events queue up, in
 * memory and without limit, until skiff_watch_next takes them. */
SKIFF_API skiff_code skiff_watch_open(skiff_cluster* cluster, const char* kind,
                                      const char* name_space, const char* label_selector,
                                      const char* field_selector, skiff_watch** watch,
                                      skiff_error** error);

/* An eventfd(2), readable while events wait or the watch has ended. Poll it; do not read, write or
 * close it: it is the watch's, and goes with it. -1 for a watch with callbacks, or NULL. */
SKIFF_API int skiff_watch_fd(const skiff_watch* watch);

/* Takes the next event, waiting at most `timeout_ms` (0: not at all). `*object` is the caller's.
 * TIMEOUT: none came. Any other code: the watch has ended, every later call says so again, and
 * `error` says why. INVALID for a watch with callbacks. One thread at a time gets each event. */
SKIFF_API skiff_code skiff_watch_next(skiff_watch* watch, int64_t timeout_ms,
                                      skiff_event_type* type, char** object, skiff_error** error);

/* Ends the watch, frees it and sets *watch to NULL. No callback runs after it returns. It may
 * outlive its cluster. Not from a callback, nor while a thread is in skiff_watch_next. NULL and
 * *NULL are ignored. */
SKIFF_API void skiff_watch_free(skiff_watch** watch);

/* ---- logs -------------------------------------------------------------------------------------
 */

/* What a container has written so far, standard output and error together, from byte `offset_bytes`
 * of it on (past the end: nothing). `container` NULL or "": the pod's only one. `*data` is the
 * caller's (skiff_string_free); `size` (may be NULL) gets its length in bytes, for it may hold zero
 * bytes and need not be UTF-8; a zero byte follows it. NOT_FOUND: no such pod or container.
 * INVALID: a negative offset, or a pod of several containers and none is named. CONFLICT: the pod
 * is on no node yet. UNAVAILABLE: its node cannot be reached. Blocks on disk. `pod` may also be
 * KIND/NAME, such as "job/train", for the newest pod of a workload. */
SKIFF_API skiff_code skiff_logs(skiff_cluster* cluster, const char* name_space, const char* pod,
                                const char* container, int64_t offset_bytes, char** data,
                                size_t* size, skiff_error** error);

/* As skiff_logs from offset 0, for only standard output (`stream` 1) or standard error (2). `*data`
 * is the caller's (skiff_string_free). INVALID also for another `stream`. Blocks on disk. */
SKIFF_API skiff_code skiff_logs_select(skiff_cluster* cluster, const char* name_space,
                                       const char* pod, const char* container, int stream,
                                       char** data, size_t* size, skiff_error** error);

/* Called with output as it comes; `data`, `size` bytes, lives during the call. */
typedef void (*skiff_data_fn)(void* context, const char* data, size_t size);

/* Follows a container's output from `offset_bytes` on until the container ends (`on_end` with
 * SKIFF_OK) or the stream breaks (`on_end` with any other code): count the bytes to resume where it
 * broke. `on_end` may be NULL. `*stream` is the caller's, until skiff_log_stream_free. Codes as
 * skiff_logs. Data may come before this returns. */
SKIFF_API skiff_code skiff_logs_follow(skiff_cluster* cluster, const char* name_space,
                                       const char* pod, const char* container, int64_t offset_bytes,
                                       skiff_data_fn on_data, skiff_end_fn on_end, void* context,
                                       skiff_log_stream** stream, skiff_error** error);

/* The same for foreign event loops, as skiff_watch_open. */
SKIFF_API skiff_code skiff_logs_open(skiff_cluster* cluster, const char* name_space,
                                     const char* pod, const char* container, int64_t offset_bytes,
                                     skiff_log_stream** stream, skiff_error** error);

/* As skiff_watch_fd. */
SKIFF_API int skiff_log_stream_fd(const skiff_log_stream* stream);

/* Takes the next piece of output, waiting at most `timeout_ms` (0: not at all). `*data` is the
 * caller's and `*size` its length in bytes, at least 1; SKIFF_OK with `*data` NULL: the container
 * has ended and all of its output was taken. TIMEOUT: none came. Any other code: the stream broke,
 * and `error` says why. INVALID for a stream with callbacks. */
SKIFF_API skiff_code skiff_log_stream_next(skiff_log_stream* stream, int64_t timeout_ms,
                                           char** data, size_t* size, skiff_error** error);

/* Ends the stream, frees it and sets *stream to NULL, as skiff_watch_free does. */
SKIFF_API void skiff_log_stream_free(skiff_log_stream** stream);

/* ---- patch, scale, exec and Jobs ----------------------------------------------------------- */

/* Applies a patch, which is JSON. `type`: "merge" (RFC 7386; also NULL), "strategic" (lists merge
 * by their keys; not for custom resources) or "json" (RFC 6902). `patched` (may be NULL) gets the
 * object as stored, and is the caller's. NOT_FOUND: there is none. INVALID: the type, the patch or
 * its result. CONFLICT: it names a resourceVersion that is not the latest. FORBIDDEN: admission
 * rejects the result. Blocks on disk. */
SKIFF_API skiff_code skiff_patch(skiff_cluster* cluster, const char* kind, const char* name_space,
                                 const char* name, const char* type, const char* patch,
                                 char** patched, skiff_error** error);

/* Sets the number of replicas, and does not wait for the pods. NOT_FOUND: there is no such object.
 * INVALID: the number is negative, or the kind has no scale subresource. Blocks on disk. */
SKIFF_API skiff_code skiff_scale(skiff_cluster* cluster, const char* kind, const char* name_space,
                                 const char* name, int32_t replicas, skiff_error** error);

/* `out` and `err` are the caller's (skiff_string_free). A zero byte follows each. */
typedef struct skiff_exec_result {
  int exit_code;
  char* out;
  size_t out_size;
  char* err;
  size_t err_size;
} skiff_exec_result;

/* Runs a command in a running container, without input, and waits for it; no listener is needed.
 * `pod` is as in skiff_logs. `container` NULL or "": the one that kubectl would choose. `command`
 * ends with NULL. A nonzero exit code is a result. The caller frees `result->out` and
 * `result->err`. NOT_FOUND: no such pod or container. CONFLICT: it does not run. INVALID: the
 * command is empty or cannot start. UNAVAILABLE: the pod's node cannot be reached. TIMEOUT: the
 * command got SIGHUP. Blocks for at most `timeout_ms` once the command runs. */
SKIFF_API skiff_code skiff_exec(skiff_cluster* cluster, const char* name_space, const char* pod,
                                const char* container, const char* const* command,
                                int64_t timeout_ms, skiff_exec_result* result, skiff_error** error);

/* As skiff_exec, for event loops: blocks only until the command runs, and returns the errors of its
 * start. Read `*stream` with skiff_log_stream_next. The first byte of each piece says what follows:
 * 1 standard output, 2 standard error, 3 the exit code in decimal, which comes last. `*stream` is
 * the caller's, until skiff_log_stream_free; freeing it before the exit code sends SIGHUP. */
SKIFF_API skiff_code skiff_exec_open(skiff_cluster* cluster, const char* name_space,
                                     const char* pod, const char* container,
                                     const char* const* command, skiff_log_stream** stream,
                                     skiff_error** error);

/* Builds an image, or finds it in the cache (docs/images.md); `*reference` gets a name that pods
 * can use. `definition` is JSON with either "registry" (a reference; "pullSecrets" may list
 * Secrets), "rootfs" (the path of a directory or tar) or "dockerfile" (below; also with
 * "pullSecrets"), and "steps", each one of
 *   {"run":[WORD…]}   {"aptInstall":[PACKAGE…]}   {"pipInstall":[PACKAGE…],"indexUrl":URL}
 *   {"copy":[SOURCE,DESTINATION]}   {"env":{NAME:VALUE}}   {"workdir":DIRECTORY}
 * The first three run as pods in `name_space`. They take "secrets":[NAME…] as variables, and
 * "network" as skiff_job_run does. "pipInstall" also takes files of this machine:
 * "requirements":[PATH…] and "wheels":[PATH…].
 * docs/dockerfiles.md lists the members of "dockerfile". An error of the file names its line.
 * UNSUPPORTED: the file needs a feature that Skiff lacks.
 * `on_progress` (may be NULL) gets text on a thread of the cluster: the steps, pulls, and the
 * output of commands. `*reference` is the caller's. INVALID: the definition; the message names the
 * member or step. CONFLICT: a step failed, and the message has its command and the end of its
 * output; or a file changed during the build. NOT_FOUND: the base image, a file or the namespace.
 * TIMEOUT: the build was cancelled. Finished steps stay cached. Blocks until the build has ended,
 * and cancels it after `timeout_ms`. */
SKIFF_API skiff_code skiff_image_build(skiff_cluster* cluster, const char* name_space,
                                       const char* definition, int64_t timeout_ms,
                                       skiff_data_fn on_progress, void* context, char** reference,
                                       skiff_error** error);

/* As skiff_image_build, for event loops: returns without waiting for the build. INVALID:
 * `definition` is not JSON of that form. Every other error ends the stream, where UNAVAILABLE
 * stands for TIMEOUT. Read `*stream` with skiff_log_stream_next. The first byte of each piece says
 * what follows: 1 progress, 3 the reference, which comes last. `*stream` is the caller's, until
 * skiff_log_stream_free; freeing it before the reference cancels the build. */
SKIFF_API skiff_code skiff_image_build_open(skiff_cluster* cluster, const char* name_space,
                                            const char* definition, skiff_log_stream** stream,
                                            skiff_error** error);

/* For clients of the HTTP API for builds: writes the root file system (`is_rootfs` not 0), or the
 * source of a copy step, at `path` to `fd` as the tar that is uploaded. `fd` stays open. With `fd`
 * -1 it only computes the digest. `*digest` gets "sha256:HEX" and is the caller's. NOT_FOUND:
 * `path` is missing. FORBIDDEN: it cannot be read. A failure may have written part of the tar.
 * Needs no cluster. Blocks on disk and on `fd`. */
SKIFF_API skiff_code skiff_image_pack_input(const char* path, int is_rootfs, int fd, char** digest,
                                            skiff_error** error);

/* Saves a container's root file system, without its volumes, as an image that every node can run.
 * The container is not paused. `pod` and `container` are as in skiff_exec. `name` NULL or "": the
 * reference is derived from the content. `*reference` is the caller's. INVALID: `name` is not a
 * valid image name. NOT_FOUND: no such pod or container. CONFLICT: the container has not started,
 * or its pod has ended and lacks the annotation skiff.dev/keep-files: "true". UNSUPPORTED: it has
 * no image. UNAVAILABLE: its node cannot be reached. Blocks until the image is stored. */
SKIFF_API skiff_code skiff_image_save_container(skiff_cluster* cluster, const char* name_space,
                                                const char* pod, const char* container,
                                                const char* name, char** reference,
                                                skiff_error** error);

/* Creates a Job that runs one container once. `*name` gets its name and is the caller's; the name
 * identifies the Job in the calls below, in skiff_wait_job, and as "job/NAME" in skiff_logs.
 * `image` NULL or "": the command is a program of the node. `command` ends with NULL; NULL is the
 * image's. `options` (may be NULL) is a JSON object with any of these keys (docs/run.md):
 *   strings:            name, workdir, user, gpuResource, queue, queueUser
 *   quantities:         cpu, memory (both request and limit), disk
 *   integers:           gpus, pids, retries, priority
 *   milliseconds:       timeoutMs (then the Job is stopped and fails), runTimeoutMs, ttlMs
 *   booleans:           userNamespace, strict
 *   network:            true, false, "public" or {"allow":[DESTINATION…]} (docs/egress.md)
 *   arrays of strings:  outputs, secrets, pullSecrets
 *   objects of strings: env, annotations, labels, volumes
 * A simulated container ends at once unless annotations say otherwise. INVALID: an option is
 * unknown or wrong, or there is neither an image nor a command. Other errors as skiff_create.
 * Blocks until the Job is stored, and does not wait for it to run. */
SKIFF_API skiff_code skiff_job_run(skiff_cluster* cluster, const char* name_space,
                                   const char* image, const char* const* command,
                                   const char* options, char** name, skiff_error** error);

/* An input file of a Job, or with `path` NULL its standard input. */
typedef struct skiff_input {
  const char* path;
  const void* data;
  size_t size;
} skiff_input;
#define SKIFF_MAX_INPUT_BYTES (32 * 1024 * 1024)

/* As skiff_job_run, with `input_count` inputs, which are copied. INVALID: a path or standard input
 * appears twice, or the cluster stores no blobs (docs/files.md) and together the inputs exceed
 * SKIFF_MAX_INPUT_BYTES. If they cannot be stored, the Job is deleted. ALREADY_EXISTS: a Job has
 * the name; if the same request was interrupted before, its upload is completed first. Blocks until
 * the inputs are stored. */
SKIFF_API skiff_code skiff_job_run_with(skiff_cluster* cluster, const char* name_space,
                                        const char* image, const char* const* command,
                                        const char* options, const skiff_input* inputs,
                                        size_t input_count, char** name, skiff_error** error);

typedef enum skiff_output_kind {
  SKIFF_OUTPUT_STDOUT = 1,
  SKIFF_OUTPUT_STDERR = 2,
  SKIFF_OUTPUT_FILE = 3,
  SKIFF_OUTPUT_FILE_ERROR = 4, /* `data` says why the file was not returned. */
  SKIFF_OUTPUT_LOG = 5         /* Both streams in the order of writing; only in a skiff_step. */
} skiff_output_kind;
/* `path` is "" for a stream. It and `data`, which a zero byte follows, live during the call. */
typedef void (*skiff_output_fn)(void* context, skiff_output_kind kind, const char* path,
                                const char* data, size_t size);

/* Waits as skiff_job_result does, with its errors, and then calls `on_output` on this thread: for
 * standard output, for standard error, and for each file of the option "outputs". `result` (may be
 * NULL) gets the JSON of skiff_job_result, with "logError" if the streams are not whole, and is the
 * caller's. Blocks for at most `timeout_ms`, and then while it reads the outputs. */
SKIFF_API skiff_code skiff_job_collect(skiff_cluster* cluster, const char* name_space,
                                       const char* name, int64_t timeout_ms,
                                       skiff_output_fn on_output, void* context, char** result,
                                       skiff_error** error);

/* For bindings that reach a cluster over HTTP: `*requests` gets what skiff_job_run_with would send,
 * one JSON text a line, and is the caller's. The first is the Job. If more follow, they are Secrets
 * to create, with ${JOB_NAME} and ${JOB_UID} replaced, and last a merge patch that starts the Job.
 * `target` is "skiff", "simulated" or "kubernetes". INVALID: another target, or as
 * skiff_job_run_with. UNSUPPORTED: the target lacks an option. Needs no cluster, and does not
 * block. */
SKIFF_API skiff_code skiff_job_plan(const char* target, const char* image,
                                    const char* const* command, const char* options,
                                    const skiff_input* inputs, size_t input_count, char** requests,
                                    skiff_error** error);

/* For the same bindings: `*json` gets {"cause","message"} for a failed Job, and is the caller's.
 * `job` is the Job's JSON, `last_pod` that of its last failed pod or NULL, and `reason` the
 * result's reason. An empty message leaves the Job's own. INVALID: a text is not such an object.
 * Needs no cluster, and does not block. */
SKIFF_API skiff_code skiff_job_explain(const char* job, const char* last_pod, const char* reason,
                                       char** json, skiff_error** error);

/* As skiff_create, with its errors, for a Job that the caller will wait for. With the runtime
 * "process", containers need no image. On a virtual clock, simulated containers end at once, unless
 * the Job has a run-seconds annotation or an activeDeadlineSeconds. `created` (may be NULL) gets
 * the Job as stored, and is the caller's. Blocks on disk. */
SKIFF_API skiff_code skiff_job_start(skiff_cluster* cluster, const char* manifest,
                                     const char* name_space, char** created, skiff_error** error);

/* As skiff_wait_job, with its errors, but advances a virtual clock until the Job has ended, by 30
 * days at most. `*result` gets {"succeeded","reason","message","containers"} as there, and for a
 * failed Job a "cause" (docs/run.md). `output` (may be NULL) and `size` (may be NULL) get the log
 * of the last container, as from skiff_logs. If that log is not whole, "logError" in `*result` says
 * what it lacks. Both strings are the caller's. Blocks for at most `timeout_ms`, and then while it
 * reads the log. */
SKIFF_API skiff_code skiff_job_result(skiff_cluster* cluster, const char* name_space,
                                      const char* name, int64_t timeout_ms, char** result,
                                      char** output, size_t* size, skiff_error** error);

/* Stops the Job's pods and waits as skiff_job_result does; the Job object stays. `result` (may be
 * NULL) gets the JSON of skiff_job_result and is the caller's. Its reason is "Cancelled", unless
 * the Job had already ended. NOT_FOUND: no such Job. After a TIMEOUT the Job still stops. Blocks on
 * disk, and then for at most `timeout_ms`. */
SKIFF_API skiff_code skiff_job_cancel(skiff_cluster* cluster, const char* name_space,
                                      const char* name, int64_t timeout_ms, char** result,
                                      skiff_error** error);

/* What the Job's newest pod that has started has written so far, from byte `offset_bytes` on; empty
 * if there is no such pod. `container` NULL or "": the one that kubectl would choose. `data` and
 * `size` are as in skiff_logs. NOT_FOUND: no such Job or container. INVALID: a negative offset.
 * UNAVAILABLE: the pod's node cannot be reached. Blocks on disk. */
SKIFF_API skiff_code skiff_job_logs(skiff_cluster* cluster, const char* name_space,
                                    const char* name, const char* container, int64_t offset_bytes,
                                    char** data, size_t* size, skiff_error** error);

/* What the egress rules have refused the Job's pods so far, also after their end (docs/egress.md).
 * `*refusals` is the caller's, and gets the JSON
 *   {"entries":[{"kind","destination","count","lastTimeMs"}…],"unlisted":N}
 * NOT_FOUND: no such Job. FORBIDDEN: the user may not update pods. TIMEOUT: a pod's node has not
 * answered. Blocks for at most 30 seconds for each pod. */
SKIFF_API skiff_code skiff_job_refusals(skiff_cluster* cluster, const char* name_space,
                                        const char* name, char** refusals, skiff_error** error);

/* Checks the arguments of skiff_job_run_with for this cluster, and creates nothing. INVALID as
 * there. UNSUPPORTED: the cluster would ignore an option. The API server may still reject the Job.
 * May block for one request. */
SKIFF_API skiff_code skiff_job_check(skiff_cluster* cluster, const char* image,
                                     const char* const* command, const char* options,
                                     const skiff_input* inputs, size_t input_count,
                                     skiff_error** error);

/* ---- pollable waits, and map ------------------------------------------------------------------
 * A skiff_operation is a long wait that holds no thread. Whenever its descriptor is readable, call
 * skiff_operation_next, which makes the requests that are due and reports the progress. Nothing
 * happens between two such calls.
 *
 * The functions that open one send no request and do not block, so they fail only for their
 * arguments; the other errors named here come from skiff_operation_next. `timeout_ms` counts from
 * the opening, in real time. `*operation` is the caller's, until skiff_operation_free. One thread
 * at a time may use it, and not from a callback. It may outlive its cluster, and then ends with
 * UNAVAILABLE.
 */

typedef struct skiff_operation skiff_operation;

typedef enum skiff_step_state {
  SKIFF_STEP_PENDING = 0,    /* Poll the descriptor, and call again. */
  SKIFF_STEP_ITEM = 1,       /* The step has a result. More may follow. */
  SKIFF_STEP_DONE = 2,       /* The operation has succeeded, and has no more results. */
  SKIFF_STEP_NEEDS_INPUT = 3 /* A map has room for another item. */
} skiff_step_state;

/* `path` is "" for a stream. A zero byte follows the `size` bytes of `data`. */
typedef struct skiff_output {
  skiff_output_kind kind;
  const char* path;
  const char* data;
  size_t size;
} skiff_output;

/* Unless the state is SKIFF_STEP_ITEM, `json` is "" and there are no outputs. The pointers are
 * valid until the next skiff_operation_next or skiff_operation_free of the operation. */
typedef struct skiff_step {
  skiff_step_state state;
  const char* json;
  const skiff_output* outputs;
  size_t output_count;
} skiff_step;

/* A descriptor that is readable while a call of skiff_operation_next is due: at first, after a
 * change in the cluster, at the timeout, after any step that is not pending, and after the end.
 * Poll it; do not read, write or close it. -1 for NULL. */
SKIFF_API int skiff_operation_fd(const skiff_operation* operation);

/* Continues the operation, and fills `*step`. While it is pending, waits for at most `wait_ms` (0:
 * not at all); the state is then SKIFF_STEP_PENDING. Any error ends the operation, and TIMEOUT
 * means that its own timeout has passed. After the end every call has the same result. Blocks for
 * a few requests besides `wait_ms`: an event loop that must not wait for a connection's round
 * trips makes this call on a worker thread. */
SKIFF_API skiff_code skiff_operation_next(skiff_operation* operation, int64_t wait_ms,
                                          skiff_step* step, skiff_error** error);

/* Ends the operation, frees it and sets *operation to NULL. A Job that was awaited continues, and
 * a command gets SIGHUP. A map deletes the Jobs that it has left, and blocks for that. NULL and
 * *NULL are ignored. */
SKIFF_API void skiff_operation_free(skiff_operation** operation);

/* skiff_wait as an operation, with its errors. It has no item, and is done when the condition
 * holds. A TIMEOUT names its causes even with a `timeout_ms` of 0. */
SKIFF_API skiff_code skiff_wait_open(skiff_cluster* cluster, const char* kind,
                                     const char* name_space, const char* name,
                                     const char* condition, int64_t timeout_ms,
                                     skiff_operation** operation, skiff_error** error);

typedef enum skiff_job_flag {
  SKIFF_JOB_ADVANCE_CLOCK = 1,   /* Advances a virtual clock, as skiff_job_result does. */
  SKIFF_JOB_CANCEL = 2,          /* First stops the Jobs, as skiff_job_cancel does. */
  SKIFF_JOB_READ_FILES = 4,      /* Reads the files of the option "outputs". */
  SKIFF_JOB_READ_LOG = 8,        /* Reads the log, which needs the pod's node, and the files. */
  SKIFF_JOB_SKIP_UNFINISHED = 16 /* At the timeout the operation is done, and does not fail. */
} skiff_job_flag;

/* Waits for the Jobs in `names`, which ends with NULL; a repeated name counts once. `flags` is a
 * sum of skiff_job_flag. There is an item for each Job, as it ends. Its JSON is that of
 * skiff_job_result, with "name". Its outputs are LOG, STDOUT and STDERR, which are empty without
 * SKIFF_JOB_READ_LOG, and a FILE or FILE_ERROR for each file. With either READ flag, STDOUT
 * and STDERR are absent on another Kubernetes, which does not keep them apart. NOT_FOUND: a Job
 * does not exist, or was deleted before it ended. TIMEOUT: the message names the Jobs that are
 * left, which continue, and the causes. INVALID: an unknown flag. */
SKIFF_API skiff_code skiff_job_wait_open(skiff_cluster* cluster, const char* name_space,
                                         const char* const* names, int flags, int64_t timeout_ms,
                                         skiff_operation** operation, skiff_error** error);

/* As skiff_job_wait_open for one Job, which the first step creates as skiff_job_start does, with
 * its errors. The Job has its item even if it is deleted as soon as it ends. INVALID also for
 * SKIFF_JOB_CANCEL. */
SKIFF_API skiff_code skiff_job_start_open(skiff_cluster* cluster, const char* manifest,
                                          const char* name_space, int flags, int64_t timeout_ms,
                                          skiff_operation** operation, skiff_error** error);

/* skiff_exec as an operation, with its errors; the first step reads the pod, as kubectl does, and
 * starts the command. `timeout_ms` counts from then. The one item has the JSON {"exitCode"} and
 * the outputs STDOUT and STDERR. skiff_exec_open gives the output as it comes instead. */
SKIFF_API skiff_code skiff_exec_wait_open(skiff_cluster* cluster, const char* name_space,
                                          const char* pod, const char* container,
                                          const char* const* command, int64_t timeout_ms,
                                          skiff_operation** operation, skiff_error** error);

/* Follows a log as skiff_logs_open does, with its errors. It first waits up to `start_timeout_ms`
 * for the container to start, and it resumes a broken stream at the same byte. Each item has one
 * output, LOG, and no JSON. The operation is done when the container has ended, or when a Job has
 * ended without a pod. TIMEOUT: no pod of a workload has started, and the message says why. A pod
 * that is named itself gives CONFLICT instead. UNAVAILABLE: 20 attempts to resume have failed. */
SKIFF_API skiff_code skiff_logs_follow_open(skiff_cluster* cluster, const char* name_space,
                                            const char* pod, const char* container,
                                            int64_t offset_bytes, int64_t start_timeout_ms,
                                            skiff_operation** operation, skiff_error** error);

/* Waits for a sandbox to start, with the errors of skiff_sandbox_find. The one item has the JSON
 * of its pod; skiff_sandbox_find with a timeout of 0 then returns the handle. To start a sandbox
 * without blocking, create the pod of skiff_sandbox_manifest and open this. */
SKIFF_API skiff_code skiff_sandbox_wait_open(skiff_cluster* cluster, const char* name_space,
                                             const char* name, int64_t timeout_ms,
                                             skiff_operation** operation, skiff_error** error);

/* Opens a map, which runs a Job for each item, `max_in_flight` at a time; an item is in flight
 * until its result has been taken. After SKIFF_STEP_NEEDS_INPUT call skiff_map_submit,
 * skiff_map_skip or skiff_map_end_input. The results come in the order of the items, or with
 * `ordered` 0 as the Jobs end. A virtual clock is advanced.
 *
 * A result has the JSON {"index","error","job"}. "index" counts the items from 0. "error" is absent
 * if the Job succeeded and its standard output is whole. "job" and the outputs are as from
 * skiff_job_wait_open with SKIFF_JOB_READ_LOG, and absent if the item got no Job. A failed item
 * does not end the map. A Job is deleted once its result has been read, and the others when the
 * map fails or is freed. INVALID: `max_in_flight` is 0. */
SKIFF_API skiff_code skiff_map_open(skiff_cluster* cluster, size_t max_in_flight, int ordered,
                                    skiff_operation** map, skiff_error** error);

/* Adds an item, with the arguments of skiff_job_run_with. Its Job gets the label skiff.dev/map, and
 * without "ttlMs" a TTL of one day. An error of the item, such as a wrong option, becomes its
 * result. If the call itself fails, the item does not count. CONFLICT: the map has no room, or has
 * ended. FORBIDDEN: the user may not watch Jobs. INVALID: `map` is another kind of operation.
 * Blocks until the Job and its inputs are stored. */
SKIFF_API skiff_code skiff_map_submit(skiff_operation* map, const char* name_space,
                                      const char* image, const char* const* command,
                                      const char* options, const skiff_input* inputs,
                                      size_t input_count, skiff_error** error);

/* Adds an item that gets no Job, and whose result has `message` as its "error". CONFLICT and
 * INVALID as skiff_map_submit; INVALID also for an empty message. Does not block. */
SKIFF_API skiff_code skiff_map_skip(skiff_operation* map, const char* message, skiff_error** error);

/* Makes the map stop asking for items, so that it is done after the last result. CONFLICT: it has
 * ended. INVALID as skiff_map_submit. Does not block. */
SKIFF_API skiff_code skiff_map_end_input(skiff_operation* map, skiff_error** error);

/* ---- sandboxes --------------------------------------------------------------------------------
 * A sandbox is a pod for untrusted code that stays up between commands; docs/sandboxes.md has the
 * options and their defaults. `options` is NULL or a JSON object. A skiff_sandbox stands for one
 * pod: once that has ended, calls return CONFLICT with the reason "SandboxEnded" and say why. The
 * errors of files, and of programs that cannot start, have the errno's name as the reason in
 * skiff_error_status_json: NOT_FOUND with "ENOENT", FORBIDDEN with "EACCES", INVALID with "EISDIR".
 * Paths need not be UTF-8. A call that fails may have done part of its work, and is never retried.
 * An unknown option, or one of the wrong type, is INVALID. UNAVAILABLE: the connection to the
 * sandbox broke or stalled for two minutes, and the outcome is unknown. The handles may be used and
 * freed after the cluster is closed. */

typedef struct skiff_sandbox skiff_sandbox;
typedef struct skiff_command skiff_command;

/* Creates a sandbox and waits until it runs; a failure deletes its pod. Options: name, env, labels,
 * workingDir, user, cpu, memory, disk, pids, network, userNamespace, strict, lifetimeMs,
 * startTimeoutMs, podPatch, volumes, secrets, pullSecrets, gpus, gpuResource, and files, an object
 * that maps paths to the JSON of skiff_upload_create. network is as in skiff_sandbox_set_network.
 * After idleTimeoutMs without a call, idleAction ("pause" or "stop") holds until the next call.
 * `*sandbox` is the caller's, until skiff_sandbox_free. INVALID: an option or the image's name.
 * NOT_FOUND: the image or the namespace. ALREADY_EXISTS: a pod has the name. FORBIDDEN: admission
 * rejects the pod. CONFLICT: the node refused it. TIMEOUT: the message says what it waits for.
 * Blocks for at most startTimeoutMs (5 minutes) once the pod is stored. */
SKIFF_API skiff_code skiff_sandbox_create(skiff_cluster* cluster, const char* name_space,
                                          const char* image, const char* options,
                                          skiff_sandbox** sandbox, skiff_error** error);

/* Opens a handle to a running or stopped sandbox, and waits for one that is starting. `*sandbox` is
 * the caller's, until skiff_sandbox_free. NOT_FOUND: no such pod, or its image cannot be pulled.
 * INVALID: the pod is not a sandbox. CONFLICT: it has ended. TIMEOUT: it is still starting. Blocks
 * for at most `timeout_ms`. */
SKIFF_API skiff_code skiff_sandbox_find(skiff_cluster* cluster, const char* name_space,
                                        const char* name, int64_t timeout_ms,
                                        skiff_sandbox** sandbox, skiff_error** error);

/* The name of the sandbox's pod; "" if `sandbox` is NULL. Lives as long as the handle. Does not
 * block. */
SKIFF_API const char* skiff_sandbox_name(const skiff_sandbox* sandbox);

/* Kills every process and deletes the pod with its files. SKIFF_OK also if the pod is gone. The
 * handle is still to be freed. Blocks until the pod is gone. TIMEOUT: it is still there after a
 * minute. */
SKIFF_API skiff_code skiff_sandbox_terminate(skiff_sandbox* sandbox, skiff_error** error);

/* Saves the sandbox's files as an image, as skiff_image_save_container does and with its errors.
 * Commands keep running. `name` may be NULL. `*reference` is the caller's. Blocks until the image
 * is stored. */
SKIFF_API skiff_code skiff_sandbox_snapshot(skiff_sandbox* sandbox, const char* name,
                                            char** reference, skiff_error** error);

/* Frees *sandbox and sets it to NULL; NULL and *NULL are ignored. The sandbox keeps running, and
 * the handles of its commands stay valid. Does not block. */
SKIFF_API void skiff_sandbox_free(skiff_sandbox** sandbox);

typedef struct skiff_command_exit {
  int exit_code; /* 128 + `signal` if a signal ended it. */
  int signal;
  int timed_out;
  int oom_killed;
} skiff_command_exit;

/* `out` and `err` are the caller's (skiff_string_free). A zero byte follows each. */
typedef struct skiff_command_result {
  skiff_command_exit exit;
  int truncated; /* Output beyond maxOutputBytes was dropped. */
  char* out;
  size_t out_size;
  char* err;
  size_t err_size;
} skiff_command_result;

/* Runs a command, which ends with NULL, with `input` as its standard input. `input` may be NULL if
 * `input_size` is 0. Options: env, workingDir, user, timeoutMs, terminal ([COLUMNS, ROWS]),
 * maxOutputBytes (64 MiB of each stream). A nonzero exit code is a result. So is a timeout, which
 * kills the command and all its descendants. The caller frees `result->out` and `result->err`.
 * INVALID: the command is empty, or an option is wrong. NOT_FOUND, FORBIDDEN: the program is
 * missing or not executable. EXHAUSTED: the PID limit. Blocks until the command has ended. */
SKIFF_API skiff_code skiff_sandbox_exec(skiff_sandbox* sandbox, const char* const* command,
                                        const char* options, const char* input, size_t input_size,
                                        skiff_command_result* result, skiff_error** error);

/* Starts a command as skiff_sandbox_exec does, with its errors. Further options: openInput keeps
 * standard input open for skiff_command_write; with background, the command outlives its handle and
 * its last MiB of output is kept. `*started` is the caller's, until skiff_command_free. Blocks
 * until the command runs. */
SKIFF_API skiff_code skiff_sandbox_start(skiff_sandbox* sandbox, const char* const* command,
                                         const char* options, skiff_command** started,
                                         skiff_error** error);

/* Lists the background commands by ID: those that run, and the last 64 that have ended. `*json`
 * gets [{"id","command":[WORD…],"exit"}] and is the caller's. "exit" is null while one runs, and
 * then {"exitCode","signal","timedOut","oomKilled"}. Blocks until the sandbox responds. */
SKIFF_API skiff_code skiff_sandbox_commands(skiff_sandbox* sandbox, char** json,
                                            skiff_error** error);

/* Opens a handle to a background command, whose events begin with its kept output. `*attached` is
 * the caller's, until skiff_command_free. NOT_FOUND: skiff_sandbox_commands does not list `id`.
 * Blocks until the sandbox responds. */
SKIFF_API skiff_code skiff_sandbox_attach(skiff_sandbox* sandbox, int64_t id,
                                          skiff_command** attached, skiff_error** error);

typedef enum skiff_command_event_type {
  SKIFF_COMMAND_STDOUT = 0,
  SKIFF_COMMAND_STDERR = 1,
  SKIFF_COMMAND_LOST = 2, /* `size` bytes of a background command's output were dropped here. */
  SKIFF_COMMAND_EXIT = 3
} skiff_command_event_type;

typedef struct skiff_command_event {
  skiff_command_event_type type;
  char* data; /* Of output, and then the caller's (skiff_string_free); else NULL. */
  size_t size;
  skiff_command_exit exit;
} skiff_command_event;

/* The ID of a background command; 0 for another command, or for NULL. Does not block. */
SKIFF_API int64_t skiff_command_id(const skiff_command* command);

/* A socket that becomes readable after skiff_command_next has returned TIMEOUT; -1 if `command` is
 * NULL. It belongs to the handle. Does not block. */
SKIFF_API int skiff_command_fd(const skiff_command* command);

/* Takes the next event; after the last, the exit again. The caller frees `event->data`. TIMEOUT:
 * none came in time. After any other error the command's events have ended, and every later call
 * returns that error. Blocks for at most `timeout_ms`, or two seconds more to find out why a
 * connection broke. */
SKIFF_API skiff_code skiff_command_next(skiff_command* command, int64_t timeout_ms,
                                        skiff_command_event* event, skiff_error** error);

/* Copies and queues input. What exceeds 256 KiB is sent during later calls of skiff_command_next.
 * Input for a command that has exited is dropped. CONFLICT: the input is closed, or the command has
 * neither openInput nor a terminal. Does not wait for the command to read. */
SKIFF_API skiff_code skiff_command_write(skiff_command* command, const char* data, size_t size,
                                         skiff_error** error);

/* Ends the input after what is queued. A terminal gets Ctrl-D. It may be repeated, and fails only
 * for a NULL handle. Does not wait for the command. */
SKIFF_API skiff_code skiff_command_close_input(skiff_command* command, skiff_error** error);

/* Sets the size of the command's terminal, if it has one. It fails only for a NULL handle. Does not
 * wait for the command. */
SKIFF_API skiff_code skiff_command_resize(skiff_command* command, uint16_t columns, uint16_t rows,
                                          skiff_error** error);

/* Sends a signal: SIGKILL to all descendants, and any other to the process group. SKIFF_OK also if
 * the command has ended. INVALID: `number` is not a signal. Does not wait for the delivery. */
SKIFF_API skiff_code skiff_command_signal(skiff_command* command, int number, skiff_error** error);

/* Frees *command and sets it to NULL; NULL and *NULL are ignored. The command and its descendants
 * are killed, unless it has ended or runs in the background. Does not wait for that. */
SKIFF_API void skiff_command_free(skiff_command** command);

/* Reads a file. `*data` is the caller's (skiff_string_free); it has `*size` bytes, which a zero
 * byte follows. In all file functions a relative path starts at the sandbox's working directory,
 * and the options are user, mode (0 to 07777, for what is created) and maxBytes (1 GiB, for what is
 * read). NOT_FOUND: no such file. INVALID: it is a directory. EXHAUSTED: it is larger than
 * maxBytes. Blocks until the file is read. */
SKIFF_API skiff_code skiff_sandbox_read_file(skiff_sandbox* sandbox, const char* path,
                                             const char* options, char** data, size_t* size,
                                             skiff_error** error);

/* Replaces a file's content in place, and creates the file and its directories if they are missing.
 * `data` may be NULL if `size` is 0. FORBIDDEN: the user may not write there. INVALID: the path is
 * a directory. EXHAUSTED: the disk is full. Blocks until the file is written. */
SKIFF_API skiff_code skiff_sandbox_write_file(skiff_sandbox* sandbox, const char* path,
                                              const char* data, size_t size, const char* options,
                                              skiff_error** error);

/* Describes a file, following symbolic links. `*json` gets {"name","mode","size","modified",
 * "uid","gid","linkTarget"} and is the caller's; "mode" is as st_mode, and "modified" in seconds
 * since 1970. NOT_FOUND: no such file. Blocks until the sandbox responds. */
SKIFF_API skiff_code skiff_sandbox_stat(skiff_sandbox* sandbox, const char* path,
                                        const char* options, char** json, skiff_error** error);

/* Lists a directory. `*json` gets an array of the objects of skiff_sandbox_stat, sorted by name,
 * and is the caller's. They describe symbolic links themselves. NOT_FOUND: no such directory.
 * INVALID: it is not a directory. EXHAUSTED: it has over a million entries. Blocks until all are
 * read. */
SKIFF_API skiff_code skiff_sandbox_list_files(skiff_sandbox* sandbox, const char* path,
                                              const char* options, char** json,
                                              skiff_error** error);

/* Creates a directory with its parents; it may exist. FORBIDDEN: the user may not create it.
 * INVALID: a file is in the way. Blocks until the sandbox responds. */
SKIFF_API skiff_code skiff_sandbox_make_directory(skiff_sandbox* sandbox, const char* path,
                                                  const char* options, skiff_error** error);

/* Removes a file, a link, or a directory with all that it holds. NOT_FOUND: no such path.
 * FORBIDDEN: the user may not remove it. Blocks until it is removed. */
SKIFF_API skiff_code skiff_sandbox_remove(skiff_sandbox* sandbox, const char* path,
                                          const char* options, skiff_error** error);

/* Copies a file or a directory tree of this machine to exactly `path` in the sandbox, with
 * permission bits. `skipped` (may be NULL) gets a JSON array of the source paths that were left out
 * (devices, FIFOs and sockets), and is the caller's. NOT_FOUND: `local_path` is missing. Other
 * errors as skiff_sandbox_write_file. Blocks until the copy is complete. */
SKIFF_API skiff_code skiff_sandbox_copy_in(skiff_sandbox* sandbox, const char* local_path,
                                           const char* path, const char* options, char** skipped,
                                           skiff_error** error);

/* Copies a file or a directory tree of the sandbox to exactly `local_path`. `skipped` is as in
 * skiff_sandbox_copy_in, and also lists links that could lead out of the destination. NOT_FOUND:
 * `path` is missing. FORBIDDEN: it cannot be read, or `local_path` cannot be written. EXHAUSTED:
 * the files exceed maxBytes, counting 4 KiB more for each in a directory. Blocks until the copy is
 * complete. */
SKIFF_API skiff_code skiff_sandbox_copy_out(skiff_sandbox* sandbox, const char* path,
                                            const char* local_path, const char* options,
                                            char** skipped, skiff_error** error);

/* Connects to a TCP port on the sandbox's loopback interface, also if it has no network. `*fd` gets
 * a stream socket, which the caller closes. INVALID: `port` is 0. UNAVAILABLE: nothing listens
 * there. Blocks until it is connected. */
SKIFF_API skiff_code skiff_sandbox_connect(skiff_sandbox* sandbox, uint16_t port, int* fd,
                                           skiff_error** error);

/* For a program that reaches a cluster with an HTTP client of its own: `*json` gets the Pod that
 * skiff_sandbox_create would create, and is the caller's. `portable` is not 0 for a Kubernetes
 * other than Skiff. With "files", the further option "namespace" says where the pod will be.
 * INVALID: an option. UNSUPPORTED: that Kubernetes could not enforce the options. Needs no cluster,
 * and does not block. */
SKIFF_API skiff_code skiff_sandbox_manifest(const char* image, const char* options, int portable,
                                            char** json, skiff_error** error);

/* Returns the state of a sandbox, from the JSON of its pod. OK: it runs. UNAVAILABLE: it is
 * starting, and the message says what it waits for. CONFLICT: it has ended or is stopped.
 * NOT_FOUND: its image cannot be pulled. INVALID: the pod is not a sandbox, or cannot start as it
 * is. Needs no cluster, and does not block. */
SKIFF_API skiff_code skiff_sandbox_check(const char* pod, skiff_error** error);

/* These callbacks run on the thread that calls a skiff_sandbox or skiff_command function, and may
 * block. On failure they set `*error` with skiff_error_new. */
typedef struct skiff_sandbox_link {
  size_t size; /* sizeof(skiff_sandbox_link) */
  void* context;
  /* Hands over a stream socket that carries stdin and stdout of an exec in the pod with the command
   * ["skiff:session", UID]. */
  skiff_code (*open_session)(void* context, int* fd, skiff_error** error);
  /* Hands over the pod of that name as it is now, in memory from malloc(3). */
  skiff_code (*get_pod)(void* context, char** json, skiff_error** error);
} skiff_sandbox_link;

/* Opens a handle to the running sandbox whose pod has the JSON `pod`. `link` is copied, and its
 * context must outlive the handle and its commands. `*sandbox` is the caller's, until
 * skiff_sandbox_free; its terminate and snapshot are UNSUPPORTED. INVALID: `pod` is malformed, or
 * `link` lacks its size or a callback. Calls no callback, and does not block. */
SKIFF_API skiff_code skiff_sandbox_from_link(const char* pod, const skiff_sandbox_link* link,
                                             skiff_sandbox** sandbox, skiff_error** error);

/* Lists the sandboxes that match a label selector, which may be NULL. `*json` gets
 * [{"name","namespace","state","detail","image","labels","createdMs"}] and is the caller's; "state"
 * is "starting", "running", "paused", "stopped" or "ended". INVALID: the selector. Blocks. */
SKIFF_API skiff_code skiff_sandbox_list(skiff_cluster* cluster, const char* name_space,
                                        const char* labels, char** json, skiff_error** error);

/* Makes the sandbox end `lifetime_ms` from now; a negative time removes the limit. INVALID: it is
 * 0. CONFLICT: the pod's activeDeadlineSeconds is earlier. Blocks until the sandbox responds. */
SKIFF_API skiff_code skiff_sandbox_set_lifetime(skiff_sandbox* sandbox, int64_t lifetime_ms,
                                                skiff_error** error);

/* Kills every process, stores the files in the cluster and gives up the node. Until it is resumed,
 * other calls return CONFLICT with the reason "SandboxStopped". EXHAUSTED: the files cannot be
 * stored, and the sandbox goes on running with them. Blocks until they are stored. */
SKIFF_API skiff_code skiff_sandbox_stop(skiff_sandbox* sandbox, skiff_error** error);

/* Freezes every process. The memory is kept, and the lifetime goes on. Until the sandbox is
 * resumed, the calls for commands, files and ports return CONFLICT with the reason "SandboxPaused".
 * UNSUPPORTED: the node has no cgroups. Blocks until the processes are frozen. */
SKIFF_API skiff_code skiff_sandbox_pause(skiff_sandbox* sandbox, skiff_error** error);

/* Thaws a paused sandbox, or starts a stopped one with its files and a new lifetime; SKIFF_OK also
 * if it runs. TIMEOUT: it is still starting. CONFLICT: it has ended, or cannot start and stays
 * stopped. Blocks for at most `timeout_ms` once the start has been asked for. */
SKIFF_API skiff_code skiff_sandbox_resume(skiff_sandbox* sandbox, int64_t timeout_ms,
                                          skiff_error** error);

/* `*json` gets {"cpuMicros","memoryBytes","diskBytes"} and is the caller's. The first two are null
 * if the host does not count them. Blocks until the sandbox responds. */
SKIFF_API skiff_code skiff_sandbox_usage(skiff_sandbox* sandbox, char** json, skiff_error** error);

/* Replaces the network rules (docs/egress.md) by the JSON true, false, "public" or
 * {"allow":[DESTINATION…]}, and ends the connections that they forbid. INVALID: a destination.
 * CONFLICT: the sandbox was created without a network. Blocks until the node enforces them. */
SKIFF_API skiff_code skiff_sandbox_set_network(skiff_sandbox* sandbox, const char* network,
                                               skiff_error** error);

/* `*json` gets what the rules have refused, as {"entries":[{"kind","destination","count",
 * "lastTimeMs"}],"unlisted"}, and is the caller's. Blocks until the node responds. */
SKIFF_API skiff_code skiff_sandbox_refusals(skiff_sandbox* sandbox, char** json,
                                            skiff_error** error);

/* Blocks until skiff_sandbox_connect succeeds, and closes that connection. TIMEOUT. */
SKIFF_API skiff_code skiff_sandbox_wait_for_port(skiff_sandbox* sandbox, uint16_t port,
                                                 int64_t timeout_ms, skiff_error** error);

typedef struct skiff_forward skiff_forward;

/* Listens on 127.0.0.1 at `*local_port`, or if that is 0 at a free port, which it gets. Connections
 * are relayed to `port` of the sandbox. `*forward` is the caller's, until skiff_forward_free.
 * ALREADY_EXISTS: the local port is in use. Blocks until the sandbox responds. */
SKIFF_API skiff_code skiff_sandbox_forward(skiff_sandbox* sandbox, uint16_t port,
                                           uint16_t* local_port, skiff_forward** forward,
                                           skiff_error** error);

/* Returns why the latest connection was reset instead of relayed, or SKIFF_OK. Does not block. */
SKIFF_API skiff_code skiff_forward_last_error(const skiff_forward* forward, skiff_error** error);

/* Closes the listener and its connections, frees *forward and sets it to NULL; NULL and *NULL are
 * ignored. Blocks until connections that are being opened have succeeded or failed. */
SKIFF_API void skiff_forward_free(skiff_forward** forward);

/* Serves a program behind a Service that sleeps (docs/idle-services.md). Options: name, command,
 * idleMs (negative: never), replicas, env, labels, cpu, memory, volumes, secrets, pullSecrets and
 * startTimeoutMs. `*json` gets {"name","namespace","host","port"} and is the caller's. NOT_FOUND:
 * the image. ALREADY_EXISTS: another object has the name. CONFLICT: the program exits. UNSUPPORTED:
 * it cannot sleep here. Blocks until it listens, for at most startTimeoutMs; then TIMEOUT. */
SKIFF_API skiff_code skiff_serve(skiff_cluster* cluster, const char* name_space, const char* image,
                                 uint16_t port, const char* options, char** json,
                                 skiff_error** error);

typedef struct skiff_session skiff_session; /* An interpreter that keeps state between cells. */
typedef struct skiff_cell skiff_cell;       /* For one thread at a time. */

/* Opens the session of a language, "python" or "shell", and starts its interpreter unless that
 * runs; `is_new` (may be NULL) tells which. Options: name, program, env, workingDir, user.
 * `*session` is the caller's, until skiff_session_free. Errors as skiff_sandbox_start. Blocks until
 * the interpreter runs. */
SKIFF_API skiff_code skiff_sandbox_open_session(skiff_sandbox* sandbox, const char* language,
                                                const char* options, skiff_session** session,
                                                int* is_new, skiff_error** error);

/* Starts a cell, whose code is sent during skiff_cell_next. Options: timeoutMs, maxOutputBytes.
 * `*cell` is the caller's, until skiff_cell_free. CONFLICT with the reason "SessionLost", here or
 * from skiff_cell_next: the interpreter has ended and the code has not run; the next cell starts a
 * new one. Blocks only if it must connect to the sandbox. */
SKIFF_API skiff_code skiff_session_start(skiff_session* session, const char* code, size_t size,
                                         const char* options, skiff_cell** cell,
                                         skiff_error** error);

/* Sends SIGINT to the running cell, even that of another client. Waits for the response. */
SKIFF_API skiff_code skiff_session_interrupt(skiff_session* session, skiff_error** error);

/* Kills the interpreter and its descendants, and waits. A later cell starts a new one. */
SKIFF_API skiff_code skiff_session_close(skiff_session* session, skiff_error** error);

/* Frees *session and sets it to NULL; NULL and *NULL are ignored. The interpreter keeps running,
 * and cells stay valid. Does not block. */
SKIFF_API void skiff_session_free(skiff_session** session);

typedef enum skiff_cell_event_type {
  SKIFF_CELL_STDOUT = 0,
  SKIFF_CELL_STDERR = 1,
  SKIFF_CELL_PENDING = 2, /* Call again when `fd` is readable, or after `due_in_ms` unless -1. */
  /* `data` is {"value","error":{"name","message","traceback"},"figures":COUNT,"exitCode",
   * "timedOut","stateLost","truncated"}; the first two may be null. */
  SKIFF_CELL_END = 3
} skiff_cell_event_type;

/* `data`, which a zero byte follows, and `fd` belong to the cell until the next skiff_cell_next. */
typedef struct skiff_cell_event {
  skiff_cell_event_type type;
  const char* data;
  size_t size;
  int fd;
  int64_t due_in_ms;
} skiff_cell_event;

/* Takes the next event; after the last, the end again. An error is final. EXHAUSTED: another
 * caller's cell ran until the cell's timeout. Blocks for at most `timeout_ms`, or longer to replace
 * a connection or to find out why it broke. */
SKIFF_API skiff_code skiff_cell_next(skiff_cell* cell, int64_t timeout_ms, skiff_cell_event* event,
                                     skiff_error** error);

/* Returns what was kept of stdout (`index` 0) or stderr (1), or a PNG file (from 2), and sets
 * `*size`; NULL if there is none. It is valid until the next skiff_cell_next. Does not block. */
SKIFF_API const char* skiff_cell_output(const skiff_cell* cell, size_t index, size_t* size);

/* Frees *cell and sets it to NULL; NULL and *NULL are ignored. Code that still runs gets SIGINT.
 * Does not wait for it. */
SKIFF_API void skiff_cell_free(skiff_cell** cell);

/* ---- files of any size ------------------------------------------------------------------------
 * See docs/files.md. These callbacks run one at a time, possibly on another thread, while the call
 * that got them blocks. They may block, but not close the cluster. They return NULL, or an error of
 * skiff_error_new, which the library frees and which ends the call. `progress` may be NULL. */

/* Puts up to `size` bytes into `buffer`, and their number into `*count`; 0 means the end. */
typedef skiff_error* (*skiff_read_fn)(void* context, char* buffer, size_t size, size_t* count);
/* Is called every 100 ms at most, and at the end. `total_bytes` is -1 while it is unknown. */
typedef skiff_error* (*skiff_progress_fn)(void* context, int64_t bytes, int64_t total_bytes);
typedef struct skiff_reader skiff_reader; /* For one thread at a time; may outlive its cluster. */

typedef enum skiff_source_kind {
  SKIFF_SOURCE_BYTES = 0,     /* `data` and `size`. */
  SKIFF_SOURCE_PATH = 1,      /* `from`: a file, directory or FIFO of this machine. */
  SKIFF_SOURCE_STREAM = 2,    /* `read` and `context`. */
  SKIFF_SOURCE_UPLOAD = 3,    /* `name` and `name_space` of an upload. */
  SKIFF_SOURCE_JOB_OUTPUT = 4 /* `name` and `name_space` of a Job, and `from` among its outputs. */
} skiff_source_kind;
/* An input file or directory of a Job, or with `path` NULL its standard input. Only the fields of
 * its kind are read. `name_space` may be NULL, and is otherwise the Job's own. */
typedef struct skiff_source {
  const char* path;
  skiff_source_kind kind;
  const void* data;
  size_t size;
  const char *from, *name, *name_space;
  skiff_read_fn read;
  void* context;
} skiff_source;

/* As skiff_job_run_with, for inputs from any source. The Job waits for those whose outputs it
 * takes. NOT_FOUND: a path, upload or Job. Other errors also as skiff_upload_create. */
SKIFF_API skiff_code skiff_job_run_from(skiff_cluster* cluster, const char* name_space,
                                        const char* image, const char* const* command,
                                        const char* options, const skiff_source* sources,
                                        size_t source_count, skiff_progress_fn progress,
                                        void* context, char** name, skiff_error** error);

/* As skiff_map_submit, from any source. A callback's error, unless UNAVAILABLE, is the item's. */
SKIFF_API skiff_code skiff_map_submit_from(skiff_operation* map, const char* name_space,
                                           const char* image, const char* const* command,
                                           const char* options, const skiff_source* sources,
                                           size_t source_count, skiff_progress_fn progress,
                                           void* context, skiff_error** error);

/* Gives the sources to every later item that has no input of the same path. Those above 32 MiB
 * become uploads until the map ends; a smaller tree is read for each item, and all else now.
 * CONFLICT: the map has ended. Otherwise as skiff_upload_create; a failure keeps earlier ones. */
SKIFF_API skiff_code skiff_map_share(skiff_operation* map, const char* name_space,
                                     const skiff_source* sources, size_t source_count,
                                     skiff_progress_fn progress, void* context,
                                     skiff_error** error);

/* Stores bytes, a path or a stream until `ttl_ms` have passed; `source->path` is ignored, and
 * `name` may be NULL. `*upload` gets {"name","namespace","digest","size","isDirectory"} and is the
 * caller's. ALREADY_EXISTS: other content has the name. NOT_FOUND: the path. INVALID: a tree has
 * too many entries or levels, a special file, or a link that leads out of it. EXHAUSTED: the quota,
 * or a full disk. UNSUPPORTED: the cluster stores no blobs. Blocks until the content is durable. */
SKIFF_API skiff_code skiff_upload_create(skiff_cluster* cluster, const char* name_space,
                                         const char* name, const skiff_source* source,
                                         int64_t ttl_ms, skiff_progress_fn progress, void* context,
                                         char** upload, skiff_error** error);

/* `*upload` gets the JSON of skiff_upload_create, and is the caller's. NOT_FOUND. One request. */
SKIFF_API skiff_code skiff_upload_find(skiff_cluster* cluster, const char* name_space,
                                       const char* name, char** upload, skiff_error** error);

/* The same as an array, sorted by name, for all uploads of one namespace (NULL: the default). */
SKIFF_API skiff_code skiff_upload_list(skiff_cluster* cluster, const char* name_space,
                                       char** uploads, skiff_error** error);

/* Deletes an upload; Jobs and sandboxes that have it keep its content. NOT_FOUND. One request. */
SKIFF_API skiff_code skiff_upload_delete(skiff_cluster* cluster, const char* name_space,
                                         const char* name, skiff_error** error);

/* Copies a Job's outputs into `directory`, which is created. Each file appears whole or not at all,
 * and replaces an existing one. `saved` (may be NULL) gets {"files","bytes","errors"} and is the
 * caller's; "errors" says by path why an output is absent. NOT_FOUND: no such Job. CONFLICT: it has
 * not ended. EXHAUSTED: the disk is full. DATA_LOSS: a checksum is wrong. Blocks until the end. */
SKIFF_API skiff_code skiff_job_save_outputs(skiff_cluster* cluster, const char* name_space,
                                            const char* name, const char* directory,
                                            skiff_progress_fn progress, void* context, char** saved,
                                            skiff_error** error);

/* As skiff_delete, for a Job with its pods, log and files. Does not wait for its pods to stop. */
SKIFF_API skiff_code skiff_job_delete(skiff_cluster* cluster, const char* name_space,
                                      const char* name, skiff_error** error);

/* Opens an output file of a Job. `*reader` is the caller's. NOT_FOUND: no such Job or output, and
 * why. INVALID: it is a directory or a link. CONFLICT: the Job has not ended. May block. */
SKIFF_API skiff_code skiff_job_open_output(skiff_cluster* cluster, const char* name_space,
                                           const char* name, const char* path,
                                           skiff_reader** reader, skiff_error** error);

/* As skiff_sandbox_read_file, without maxBytes, but only opens it. `*reader` is the caller's. */
SKIFF_API skiff_code skiff_sandbox_open_file(skiff_sandbox* sandbox, const char* path,
                                             const char* options, skiff_reader** reader,
                                             skiff_error** error);

/* As skiff_sandbox_write_file, from a stream of any length. A failure leaves what was written. */
SKIFF_API skiff_code skiff_sandbox_write_stream(skiff_sandbox* sandbox, const char* path,
                                                skiff_read_fn read, void* context,
                                                const char* options, skiff_error** error);

/* The size of the file when it was opened; -1 if it is unknown, or for NULL. Does not block. */
SKIFF_API int64_t skiff_reader_size(const skiff_reader* reader);

/* As skiff_read_fn; blocks until there is a byte. INVALID: `size` is 0. DATA_LOSS, at the last
 * bytes: the checksum is wrong. UNAVAILABLE: the cluster is closed, or the connection broke. */
SKIFF_API skiff_code skiff_reader_read(skiff_reader* reader, char* buffer, size_t size,
                                       size_t* count, skiff_error** error);

/* Frees *reader and sets it to NULL; NULL and *NULL are ignored. */
SKIFF_API void skiff_reader_free(skiff_reader** reader);

/* `*line`, the caller's, gets a progress bar narrower than `columns`; "" in the first second. */
SKIFF_API skiff_code skiff_progress_line(int64_t bytes, int64_t total_bytes, int64_t elapsed_ms,
                                         int columns, char** line, skiff_error** error);

/* ---- warm pools of sandboxes ------------------------------------------------------------------
 * A pool keeps sandboxes started, and has one thread that replaces those that are acquired. The
 * sandboxes that wait in it end when it is freed or its process dies. See docs/sandboxes.md. */

typedef struct skiff_sandbox_pool skiff_sandbox_pool;

/* Opens a pool of `size` sandboxes, from 1 to 256, and begins to fill it. `name_space`, `image` and
 * `options` are as in skiff_sandbox_create, without the option name; lifetimeMs counts from the
 * acquisition. A sandbox that has waited for `max_idle_ms` is replaced: from a second to a day, or
 * negative for 10 minutes. `*pool` is the caller's, until skiff_sandbox_pool_free, also after the
 * cluster is closed. INVALID: an argument or option. UNSUPPORTED: the cluster is not a current
 * Skiff, or has a virtual clock. Does not block. */
SKIFF_API skiff_code skiff_sandbox_pool_open(skiff_cluster* cluster, const char* name_space,
                                             const char* image, const char* options, size_t size,
                                             int64_t max_idle_ms, skiff_sandbox_pool** pool,
                                             skiff_error** error);

/* Takes a running sandbox that nobody has used. It is an ordinary sandbox from then on: it outlives
 * the pool, and never returns to it. `*sandbox` is the caller's, until skiff_sandbox_free. `uid`
 * (may be NULL) gets the UID of its pod, and is the caller's. The errors are those of
 * skiff_sandbox_pool_wait. Blocks for a few requests, and for at most `timeout_ms` while no sandbox
 * is ready; negative is no limit. */
SKIFF_API skiff_code skiff_sandbox_pool_acquire(skiff_sandbox_pool* pool, int64_t timeout_ms,
                                                skiff_sandbox** sandbox, char** uid,
                                                skiff_error** error);

/* Waits until `count` sandboxes are ready. If too many starts fail meanwhile, it returns their
 * error, as skiff_sandbox_create would, and the pool keeps trying. INVALID: `count` is above the
 * pool's size. UNAVAILABLE: the pool or the cluster is closed. TIMEOUT: the message says what the
 * starts wait for. Blocks for at most `timeout_ms`; negative is no limit. */
SKIFF_API skiff_code skiff_sandbox_pool_wait(skiff_sandbox_pool* pool, size_t count,
                                             int64_t timeout_ms, skiff_error** error);

/* The same wait as an operation, whose one item is an empty JSON object. To acquire without
 * waiting on a thread, call skiff_sandbox_pool_acquire with a timeout of 0, and after TIMEOUT wait
 * for one sandbox and try again. `*operation` is the caller's, until skiff_operation_free, and may
 * outlive the pool. Does not block. */
SKIFF_API skiff_code skiff_sandbox_pool_wait_open(skiff_sandbox_pool* pool, size_t count,
                                                  int64_t timeout_ms, skiff_operation** operation,
                                                  skiff_error** error);

/* `*json` gets {"ready","starting","lastError","checksNodes"}, and is the caller's. lastError says
 * why the latest start failed, and is empty once another has succeeded. checksNodes is false once
 * the user was denied to get a node; cordons and taints then go unnoticed. Does not block. */
SKIFF_API skiff_code skiff_sandbox_pool_status(skiff_sandbox_pool* pool, char** json,
                                               skiff_error** error);

/* Ends the calls of other threads on the pool, and deletes the sandboxes that were not acquired.
 * May be repeated. The handle is still to be freed. Blocks until their pods are gone. TIMEOUT: one
 * is still there after a minute. */
SKIFF_API skiff_code skiff_sandbox_pool_close(skiff_sandbox_pool* pool, skiff_error** error);

/* Closes the pool, frees the handle and sets `*pool` to NULL; NULL is accepted. No other thread may
 * be using the handle. Blocks for the requests that delete the pods, not until they are gone. */
SKIFF_API void skiff_sandbox_pool_free(skiff_sandbox_pool** pool);

/* ---- members and snapshots --------------------------------------------------------------------
 * Any member serves everything; a majority must be up for writes. Changes of the members may be
 * asked of any: it has the one that leads do them, and waits a few seconds for what is in their way
 * (an earlier change, a new leader). CONFLICT: it still is; or the cluster was opened without
 * skiff_options_set_member and is alone. UNAVAILABLE: no majority answers, and nothing was done.
 * TIMEOUT: it may yet be done. Where one cluster has all members (skiff_options_set_members) they
 * are called member-0, member-1 and so on, and the one that leads answers; leadership can be handed
 * on, other changes are a CONFLICT. */

/* `*json` gets an array, in order of names, of {"id","name","address","voter","leader","self",
 * "active","behind"}: a member that is no voter is a learner, which gets everything and counts for
 * nothing; active: heard of lately, and behind: how many log entries it lacks, are known to the
 * leader only. CONFLICT: it is alone. */
SKIFF_API skiff_code skiff_members(skiff_cluster* cluster, char** json, skiff_error** error);

/* Takes in a member, as a learner. `*token` gets the text with which it joins
 * (skiff_options_set_member): a secret, for it holds the key of the cluster's authority.
 * ALREADY_EXISTS: the name or the address ("HOST:PORT") is taken. INVALID: one of them. Blocks
 * until a majority has it on disk. */
SKIFF_API skiff_code skiff_member_add(skiff_cluster* cluster, const char* name, const char* address,
                                      char** token, skiff_error** error);

/* Makes a learner a voter, once it has caught up; SKIFF_OK as well if it is one. CONFLICT: it still
 * has not caught up, try again later. NOT_FOUND: no such member. Blocks as skiff_member_add. */
SKIFF_API skiff_code skiff_member_promote(skiff_cluster* cluster, const char* name,
                                          skiff_error** error);

/* Takes a member out, for good. NOT_FOUND: no such member. Blocks as skiff_member_add. */
SKIFF_API skiff_code skiff_member_remove(skiff_cluster* cluster, const char* name,
                                         skiff_error** error);

/* Makes a member the leader. NOT_FOUND: no such member, or it is no voter. UNAVAILABLE: it has not
 * taken over, as it is down or lacks too much. Blocks until it leads. */
SKIFF_API skiff_code skiff_member_lead(skiff_cluster* cluster, const char* name,
                                       skiff_error** error);

/* Saves every object, as of one revision that shows all that was acknowledged, into a file that is
 * there whole or not at all. Not what nodes keep (images, volumes). Any cluster, any member.
 * `summary` (may be NULL) gets {"revision","objects","bytes"}. `path` is bytes, as the file system
 * takes them. FORBIDDEN, NOT_FOUND, EXHAUSTED: the file cannot be written. Blocks on disk. */
SKIFF_API skiff_code skiff_snapshot_save(skiff_cluster* cluster, const char* path, char** summary,
                                         skiff_error** error);

/* The same of a data directory that no process has open: of a member whose majority is lost, all
 * that it knows, acknowledged or not. NOT_FOUND: nothing is there. CONFLICT: it is in use.
 * DATA_LOSS: what it holds is damaged. Blocks on disk. */
SKIFF_API skiff_code skiff_snapshot_save_offline(const char* data_dir, const char* path,
                                                 char** summary, skiff_error** error);

/* As skiff_snapshot_save_offline, with its errors, for the data directory of `options` and with
 * their encryption key file. `summary` (may be NULL) gets {"revision","objects","bytes"} and is the
 * caller's. CONFLICT also if a key is missing. Blocks on disk. */
SKIFF_API skiff_code skiff_snapshot_save_offline_with(const skiff_options* options,
                                                      const char* path, char** summary,
                                                      skiff_error** error);

/* Makes the data directory of `options`, which is new, that of a cluster with what a snapshot
 * holds; if the options have a member, it is the first of a control plane of several. If they have
 * a datastore, the cluster is made there instead, with their encryption key file. Other options are
 * ignored. skiff_cluster_open goes on from there. `summary` (may be NULL) as skiff_snapshot_save.
 * NOT_FOUND: no such file. INVALID: it is no snapshot, or an option. DATA_LOSS: it is damaged, and
 * where. CONFLICT: the directory is not empty. Blocks on disk. */
SKIFF_API skiff_code skiff_snapshot_restore(const char* path, const skiff_options* options,
                                            char** summary, skiff_error** error);

/* ---- test harnesses ---------------------------------------------------------------------------
 * Clusters whose time, order and mishaps are the test's to choose. On a virtual clock time stands
 * still but in skiff_advance, skiff_settle and skiff_assert_idle; whatever is due at one instant
 * happens at once; and the same calls, one after the other, with the same seed give the same
 * history. Time-outs of skiff_wait and skiff_wait_job are of real time all the same, for what they
 * wait for may be done by other threads of the program. */

/* "real" or "virtual"; NULL: real. A virtual clock needs the runtime fake, or one of your own. Its
 * nodes have 4 CPUs and 8 GiB each, whatever the machine has. */
SKIFF_API void skiff_options_set_clock(skiff_options* options, const char* clock);

/* What everything that is drawn on a virtual clock comes from. Without it a seed is drawn;
 * skiff_cluster_seed tells it, and so does the message of every time-out. A real clock takes none
 * (INVALID). */
SKIFF_API void skiff_options_set_seed(skiff_options* options, uint64_t seed);

/* How many members the control plane has, all in this process: 1 to 7. Several keep what they store
 * in memory (no data directory), each on a disk and a network of its own that go wrong when told to
 * (skiff_inject_fault). On a virtual clock they need the runtime fake and cannot listen, and calls
 * take the virtual time of their answers. */
SKIFF_API void skiff_options_set_members(skiff_options* options, int members);

/* Not 0: on a virtual clock, what is due at the same instant in several loops, events among it,
 * happens in an order of the seed's. */
SKIFF_API void skiff_options_set_permute_order(skiff_options* options, int permute);

/* Nonzero: simulated init containers, and the containers of simulated pods that do not restart
 * always, end by themselves. Off by default. */
SKIFF_API void skiff_options_set_auto_complete(skiff_options* options, int enabled);

/* A YAML file of rules for simulated pods (docs/test-harness.md). The path is copied;
 * skiff_cluster_open reads the file, and returns NOT_FOUND if it is missing and INVALID if it is
 * malformed. NULL or "": none. */
SKIFF_API void skiff_options_set_pod_rules(skiff_options* options, const char* path);

/* Nonzero: the virtual clock also advances by itself, for clients that only wait. With a real clock
 * skiff_cluster_open returns INVALID. Off by default. */
SKIFF_API void skiff_options_set_auto_advance(skiff_options* options, int enabled);

/* Not 0: turns on the test control API (docs/test-api.md), for skiff_test_request and, if the
 * cluster listens, for the group system:masters over HTTP. */
SKIFF_API void skiff_options_set_test_api(skiff_options* options, int on);

/* Controllers that are not to run, with commas between: apiservice-controller,
 * certificate-controller, clusterrole-aggregation-controller, cronjob-controller,
 * customresourcedefinition-controller, daemonset-controller, deployment-controller,
 * disruption-controller, endpoints-controller, endpointslice-controller,
 * endpointslice-mirroring-controller, ephemeral-volume-controller, event-ttl, garbage-collector,
 * horizontal-pod-autoscaler, ingress-status-controller, job-controller, job-pipeline-controller,
 * job-queue-controller, node-feature-controller,
 * kube-apiserver-serving-clustertrustbundle-publisher-controller,
 * podcertificaterequest-cleaner-controller, local-path-provisioner, local-path-reclaim-controller,
 * namespace-controller, node-controller, node-ipam-controller,
 * persistentvolume-attach-detach-controller, persistentvolume-binder-controller,
 * persistentvolume-protection-controller, persistentvolumeclaim-usage-controller,
 * persistentvolumeclaim-protection-controller, pod-garbage-collector, replicaset-controller,
 * replication-controller, resourcequota-controller, root-ca-certificate-publisher-controller,
 * service-cidr-controller, service-ip-address-controller, service-lb-controller,
 * serviceaccount-controller, serviceaccount-token-controller, statefulset-controller,
 * system-objects-controller, volumeattributesclass-protection-controller,
 * flow-schema-status-controller, storage-version-migrator-controller, service-sleep-controller.
 * NULL or "": all run. */
SKIFF_API void skiff_options_set_controllers_off(skiff_options* options, const char* names);

/* The seed of a virtual clock; 0 for a real one, or NULL. Does not block. */
SKIFF_API uint64_t skiff_cluster_seed(const skiff_cluster* cluster);

/* What the cluster's clock shows, in milliseconds since 1970 UTC; 0 for NULL. Does not block. */
SKIFF_API int64_t skiff_cluster_now_ms(const skiff_cluster* cluster);

/* Lets virtual time pass, and happen what is due in it; stretches in which nodes would only say
 * that they live are passed over. INVALID: `ms` is negative or above 100 years. CONFLICT: the clock
 * is real. TIMEOUT: something is done again and again at one instant, without end, as by a
 * controller that writes whenever it is called. */
SKIFF_API skiff_code skiff_advance(skiff_cluster* cluster, int64_t ms, skiff_error** error);

/* Waits until nothing is left to do: every queue of controllers, scheduler and nodes is empty,
 * nothing is in flight, and every loop has seen what the store had. What is to happen later (a
 * back-off, a deadline, the end of a simulated container) does not count; nodes that are killed or
 * cut off neither; but a binding that failed is tried again first. On a virtual clock time passes
 * only as far as it must, at most `timeout_ms`. TIMEOUT: the message says who is busy, after that
 * long or, on a virtual clock, once 200,000 tasks have run without its moving on. */
SKIFF_API skiff_code skiff_settle(skiff_cluster* cluster, int64_t timeout_ms, skiff_error** error);

/* Whether a settled cluster does nothing for `ms` of its own time: no write, no reconcile, the
 * heartbeats of nodes aside. CONFLICT: the message says what moved, or that it has not settled. */
SKIFF_API skiff_code skiff_assert_idle(skiff_cluster* cluster, int64_t ms, skiff_error** error);

/* Breaks something. `fault` is an object in JSON with "kind" and what that takes:
 *   "killNode", "restartNode"  "node": the plug is pulled, its pods are gone without a word; it
 *                              starts again, neither full nor pressed, and begins anew what is
 *                              bound to it
 *   "partitionNode", "fillNode"  "node", "on" (true; false ends it): nothing gets from it to the
 *                              API and back; all that it has for pods is taken
 *   "pressNode"                the same, "condition": MemoryPressure, DiskPressure or PIDPressure
 *   "crashContainer"           "namespace", "name" of the pod, "container" (its first), "exitCode"
 *                              (1): it ends
 *   "failWrites"               "count" (1), "verb" (create, update, delete), "objectKind",
 *                              "namespace" and "name" (* stands for any characters), "error"
 *                              (InternalError, Conflict, Forbidden, ServiceUnavailable, Timeout,
 *                              TooManyRequests), "message": the next so many that match fail; what
 *                              is left out matches all. A deletion that must wait is an update
 *   "slowDisk", "failDisk"     "delayMs": every write takes that much longer; "on": every write
 *                              fails as if the disk were full (EXHAUSTED), reads go on
 *   "healWrites"               writes fail no more, and are as fast as they can be
 * With several members, of which "member" names one, from 0:
 *   "killMember", "restartMember"  its power fails, what its disk has not confirmed is gone; it
 *                              starts again with what its disk has
 *   "partitionMember"          "on": nothing gets from it to the others and to clients, or back
 *   "network"                  "loss", "duplicate" (shares of 1), "delayMs": messages between
 *                              members are lost, arrive twice, take up to that long
 *   "slowDisk", "failDisk"     of its disk; without "member" of all of them
 * Faults of nodes need simulated pods. NOT_FOUND: no such node or pod. CONFLICT: it is dead
 * already, or nothing of it runs. INVALID: `fault`. */
SKIFF_API skiff_code skiff_inject_fault(skiff_cluster* cluster, const char* fault,
                                        skiff_error** error);

/* The whole cluster as it is now, to come back to as often as wanted: objects, nodes and their
 * simulated pods, faults, a virtual clock. From it the cluster goes on in the same way each time,
 * and as it does after this call. Files (logs of simulated pods) stay. `*saved` is the caller's,
 * until skiff_saved_free; it may outlive the cluster. Several members start again over what their
 * disks held: this and skiff_restore take the milliseconds of their time in which the one that led
 * leads again. CONFLICT: only a cluster in memory with the runtime fake, without runtimes of the
 * program's own, can be saved. */
SKIFF_API skiff_code skiff_save(skiff_cluster* cluster, skiff_saved** saved, skiff_error** error);

/* Back to it. What was begun since ends; open watches list again by themselves and report the
 * differences. CONFLICT as skiff_save. INVALID: what was saved has another number of members. */
SKIFF_API skiff_code skiff_restore(skiff_cluster* cluster, const skiff_saved* saved,
                                   skiff_error** error);

/* Frees *saved and sets it to NULL. NULL and *NULL are ignored. */
SKIFF_API void skiff_saved_free(skiff_saved** saved);

/* `*json` gets what every loop is at: {"time","clock","seed","revision","controllers":[{"name",
 * "queueDepth","queued","inFlight","waitingForView","failures","nextWake","reconciles","lastPlan":
 * {"key","writes"}}],"views":{RESOURCE:REVISION},"scheduler":{"queueDepth","queued","inFlight",
 * "viewRevision","nodes","pending":[{"pod","why"}]},"nodes":[{"name","alive","reachable","settled",
 * "running"}]}; with several members, controllers and scheduler of the one that leads, and
 * "members":[{"alive","reachable","leads","revision"}], the latter 0 of one that was killed. The
 * seed is a string. "lastPlan" is null until it has written something; of a controller of the
 * program's it has what its last call wrote. */
SKIFF_API skiff_code skiff_inspect(skiff_cluster* cluster, char** json, skiff_error** error);

/* Calls a route of the test control API (docs/test-api.md), such as "POST" "/settle", and blocks
 * until it is done. `body` is a JSON object or NULL. `json` (may be NULL) gets the route's result,
 * a JSON object, and is the caller's. A callback may only GET a client. CONFLICT: the API is off.
 * NOT_FOUND: no such route. INVALID: the method or the body does not suit it. Other errors are the
 * route's. */
SKIFF_API skiff_code skiff_test_request(skiff_cluster* cluster, const char* method,
                                        const char* path, const char* body, char** json,
                                        skiff_error** error);

/* ---- extending --------------------------------------------------------------------------------
 * Controllers, admission and runtimes of the program's own, as callbacks. They are added to options
 * before a cluster is opened with them, and called until skiff_cluster_close returns.
 *
 * The setters are as those above. Names are a controller's, hook's or runtime's own: what is wrong
 * with one, skiff_cluster_open says with INVALID and its name (NOT_FOUND for a kind that is none).
 * `context` is passed on and never looked at; `destroy` (may be NULL) is called with it once, when
 * neither the options nor any cluster opened with them will call back again, on the thread that
 * freed the last of them; at once if `options` is NULL.
 *
 * A callback that returns a skiff_code may set `*error`, which is NULL when it comes, to an error
 * that it has made (skiff_error_new) or got from another function; the library frees it. None may
 * close the cluster, throw or longjmp out. */

typedef void (*skiff_destroy_fn)(void* context);

/* An error for a callback to return. `message` is a sentence for people, "" if NULL. `code` is
 * one of the codes but OK; any other number counts as INTERNAL. NULL only without memory. The
 * caller's, until it is returned or freed with skiff_error_free. */
SKIFF_API skiff_error* skiff_error_new(skiff_code code, const char* message);

/* The cluster as a controller's callback sees it; lives during the call, for its thread. */
typedef struct skiff_controller skiff_controller;

/* Brings the cluster to what one object of the controller's kind says; it finds out itself what is
 * to be done. `name_space` is "" for cluster-wide kinds; both live during the call. Called when the
 * object, or one that it owns, has appeared, changed or gone, and at the start for each that is
 * there; calls may be merged, and repeated. `*requeue_after_ms` comes as -1; set to more than
 * 0, it asks for another call after that long; 0 asks for none, and less is an error. Any code but
 * OK is logged and the call made again, after 5 ms, 10 ms, 20 ms … up to a minute. On a thread of
 * the controller's own, one call at a time; it may block. On a virtual clock calls come on the
 * cluster's one thread, so that everything waits for them. */
typedef skiff_code (*skiff_reconcile_fn)(void* context, skiff_controller* controller,
                                         const char* name_space, const char* name,
                                         int64_t* requeue_after_ms, skiff_error** error);

/* Adds a controller for objects of a kind that `label_selector` (NULL or "": all) chooses. `owns`
 * (may be NULL) lists further kinds, "deployments,services": changes of their objects wake the one
 * that their controlling ownerReference names. `name` stands in logs, metrics and events. Custom
 * resources may still be to be defined if they are named with their group, "widgets.example.com":
 * the controller begins once they are, and ends with them. */
SKIFF_API void skiff_options_add_controller(skiff_options* options, const char* name,
                                            const char* kind, const char* label_selector,
                                            const char* owns, skiff_reconcile_fn reconcile,
                                            void* context, skiff_destroy_fn destroy);

/* For callbacks of controllers: as skiff_get, skiff_list, skiff_apply, skiff_create, skiff_delete,
 * skiff_update and skiff_update_status. Reads are of the latest state. UNAVAILABLE once the cluster
 * closes. */
SKIFF_API skiff_code skiff_controller_get(skiff_controller* controller, const char* kind,
                                          const char* name_space, const char* name, char** object,
                                          skiff_error** error);
SKIFF_API skiff_code skiff_controller_list(skiff_controller* controller, const char* kind,
                                           const char* name_space, const char* label_selector,
                                           const char* field_selector, char** list,
                                           skiff_error** error);
SKIFF_API skiff_code skiff_controller_apply(skiff_controller* controller, const char* manifest,
                                            const char* name_space, char** applied,
                                            skiff_error** error);
SKIFF_API skiff_code skiff_controller_create(skiff_controller* controller, const char* manifest,
                                             const char* name_space, char** created,
                                             skiff_error** error);
SKIFF_API skiff_code skiff_controller_delete(skiff_controller* controller, const char* kind,
                                             const char* name_space, const char* name,
                                             int64_t grace_period_ms, skiff_error** error);
SKIFF_API skiff_code skiff_controller_update(skiff_controller* controller, const char* manifest,
                                             const char* name_space, char** updated,
                                             skiff_error** error);
SKIFF_API skiff_code skiff_controller_update_status(skiff_controller* controller,
                                                    const char* manifest, const char* name_space,
                                                    char** updated, skiff_error** error);

/* Records an Event about an object, of `type` "Normal" or "Warning". NOT_FOUND: there is no such
 * object. SKIFF_OK does not mean that it is stored. */
SKIFF_API skiff_code skiff_controller_record_event(skiff_controller* controller, const char* kind,
                                                   const char* name_space, const char* name,
                                                   const char* type, const char* reason,
                                                   const char* message, skiff_error** error);

/* The cluster's clock, in milliseconds since 1970; 0 if `controller` is NULL. */
SKIFF_API int64_t skiff_controller_now_ms(const skiff_controller* controller);

/* A write that an admission hook is asked about, and its answer; lives during the call. */
typedef struct skiff_admission skiff_admission;

/* SKIFF_OK lets the write pass. FORBIDDEN refuses it, with the error's message: who writes gets
 * FORBIDDEN, `admission webhook "NAME" denied the request: MESSAGE`. Any other code is a hook that
 * fails, which lets nothing pass: who writes gets INTERNAL. On any thread, several calls at once,
 * in the midst of a write: it must be quick and must not call the cluster (INVALID). A write that
 * meets another is reviewed again. */
typedef skiff_code (*skiff_review_fn)(void* context, skiff_admission* admission,
                                      skiff_error** error);

/* Adds a hook that sees every write of the kinds ("configmaps,deployments"; at least one), whoever
 * makes it. `verbs` is "CREATE,UPDATE", say; NULL or "": CREATE, UPDATE and DELETE. Hooks with
 * `mutating` not 0 come first, may change the object, and see no deletes; the others see what will
 * be stored. Updates of a status, bindings and finalizations pass without, and so does what the
 * cluster makes for itself when it is opened for the first time. Custom resources are named with
 * their group, "widgets.example.com", defined or not. */
SKIFF_API void skiff_options_add_admission(skiff_options* options, const char* name,
                                           const char* kinds, const char* verbs, int mutating,
                                           skiff_review_fn review, void* context,
                                           skiff_destroy_fn destroy);

/* What is to be done: "CREATE", "UPDATE" or "DELETE"; to what: its kind ("Deployment"), namespace
 * and name; what is to be stored ("" for a DELETE) and what is stored ("" for a CREATE), in JSON;
 * and who writes: {"username":"jane","groups":["dev"]}, with "uid" and "extra" where there are any.
 * "" if `admission` is NULL. They live during the callback and do not block. */
SKIFF_API const char* skiff_admission_verb(const skiff_admission* admission);
SKIFF_API const char* skiff_admission_kind(const skiff_admission* admission);
SKIFF_API const char* skiff_admission_namespace(const skiff_admission* admission);
SKIFF_API const char* skiff_admission_name(const skiff_admission* admission);
SKIFF_API const char* skiff_admission_object(const skiff_admission* admission);
SKIFF_API const char* skiff_admission_old_object(const skiff_admission* admission);
SKIFF_API const char* skiff_admission_user(const skiff_admission* admission);
/* Not 0: nothing will be stored. */
SKIFF_API int skiff_admission_dry_run(const skiff_admission* admission);

/* From a mutating hook: what is to be stored instead, in JSON. Kind, namespace and name must be the
 * same; what the server keeps in metadata, and the status, stay as they were. What else is wrong
 * with it, who writes is told. */
SKIFF_API skiff_code skiff_admission_set_object(skiff_admission* admission, const char* object,
                                                skiff_error** error);

/* Where the default scheduler puts a pod: "spread", on the emptiest node that fits, or "binpack",
 * on the fullest. NULL or "": "spread". skiff_cluster_open returns INVALID for other values. */
SKIFF_API void skiff_options_set_scheduling_strategy(skiff_options* options, const char* strategy);

/* Up to 256 pending pods, by priority and age, and the free resources of the nodes that can take
 * them. Both are addressed by indexes from 0. It lives during the callback. */
typedef struct skiff_offer skiff_offer;

/* Accepts nodes for some pods of the offer; the other pods are declined. With any code but SKIFF_OK
 * no pod is bound, and the pods are offered again with a back-off of 1 to 10 s. It runs on a thread
 * of its own, one call at a time; on a virtual clock, on the cluster's thread. It may block, which
 * delays its own pods and skiff_cluster_close. It must not call the cluster (INVALID). */
typedef skiff_code (*skiff_offer_fn)(void* context, skiff_offer* offer, skiff_error** error);

/* Adds a scheduler for the pods whose spec.schedulerName is `name` (docs/scheduling.md). The name
 * is copied. skiff_cluster_open returns INVALID if `decide` is NULL, if another scheduler has the
 * name, or if it has characters other than lower-case letters, digits, '-' and '.'. `destroy` may
 * be NULL; it gets `context` once no call can follow. */
SKIFF_API void skiff_options_add_scheduler(skiff_options* options, const char* name,
                                           skiff_offer_fn decide, void* context,
                                           skiff_destroy_fn destroy);

/* The number of pods in the offer. This and the next six functions do not block, return 0 or "" for
 * a NULL offer, an index out of range or an unknown resource, and do not reflect the assignments of
 * skiff_offer_accept. */
SKIFF_API size_t skiff_offer_pod_count(const skiff_offer* offer);

/* The number of nodes in the offer. */
SKIFF_API size_t skiff_offer_node_count(const skiff_offer* offer);

/* The name of a pod, without its namespace. It lives during the callback. */
SKIFF_API const char* skiff_offer_pod_name(const skiff_offer* offer, size_t pod);

/* The name of a node. It lives during the callback. */
SKIFF_API const char* skiff_offer_node_name(const skiff_offer* offer, size_t node);

/* How much of a resource a pod requests: "cpu" in thousandths, "memory" in bytes, and other
 * resources in units. */
SKIFF_API int64_t skiff_offer_pod_request(const skiff_offer* offer, size_t pod,
                                          const char* resource);

/* A node's allocatable amount of a resource, less the requests of its pods, in the units of
 * skiff_offer_pod_request. The resource "pods" counts the further pods that it can take. */
SKIFF_API int64_t skiff_offer_node_available(const skiff_offer* offer, size_t node,
                                             const char* resource);

/* 1 if the node satisfies the pod's requests and constraints, and otherwise 0. */
SKIFF_API int skiff_offer_fits(const skiff_offer* offer, size_t pod, size_t node);

/* `*json` gets the whole offer, and is the caller's. A pod's "nodes" are the indexes of those that
 * fit it. Does not block.
 *   {"pods":[{"pod":{...},"requests":{"cpu":100},"nodes":[0]}],
 *    "nodes":[{"name":"node-0","labels":{...},"free":{"cpu":4000,"pods":110}}]} */
SKIFF_API skiff_code skiff_offer_json(const skiff_offer* offer, char** json, skiff_error** error);

/* Assigns a pod to a node. After the callback the cluster checks the pod's requests and constraints
 * again, and binds it or offers it again. INVALID: an index is out of range, or the pod is assigned
 * already; nothing changes. Does not block. */
SKIFF_API skiff_code skiff_offer_accept(skiff_offer* offer, size_t pod, size_t node,
                                        skiff_error** error);

/* Sets the reason (UTF-8, copied, may be NULL) that the declined pods show. They are offered again
 * when another pod of this scheduler is created or assigned, when a node changes or a pod leaves
 * one, every five minutes, and after `retry_after_ms` unless that is -1. INVALID: the delay is
 * neither positive nor -1. Does not block. */
SKIFF_API skiff_code skiff_offer_decline(skiff_offer* offer, const char* reason,
                                         int64_t retry_after_ms, skiff_error** error);

/* One start of a container, for whoever runs it to report on. Any thread, at any time until it is
 * freed, also when its cluster is closed. */
typedef struct skiff_container skiff_container;

/* Begins to run a container; that it runs, and how it ends, the functions below are told.
 * `container` is the callback's, whatever it returns, until skiff_container_free. INVALID: it
 * cannot start, and counts as having ended with exit code 128; any other code but OK: not now, it
 * is tried again with a back-off. On threads of the cluster, several calls at once, but never two
 * about one pod; it must not call the cluster (INVALID), and delays other pods while it blocks. */
typedef skiff_code (*skiff_container_start_fn)(void* context, skiff_container* container,
                                               skiff_error** error);

/* The container of that start (skiff_container_id) shall end: soon, while its grace period runs;
 * with `force` not 0, at once, and it counts as killed whatever is reported. Not called once it was
 * reported to have ended; only by force while it was not reported to run. Threads as above. */
typedef void (*skiff_container_stop_fn)(void* context, const char* id, int force);

/* Adds what runs the pods whose runtimeClassName is `name`, a DNS label: the RuntimeClass is made
 * with the cluster. Given to skiff_options_set_runtime, the name makes it what runs pods that name
 * none. Containers are started in the order that Kubernetes prescribes, and again as restartPolicy
 * says. Pods have the address of their node; probes and hooks that execute a command fail. Pods do
 * not outlive the cluster: with a data directory, the next one starts them again. */
SKIFF_API void skiff_options_add_runtime(skiff_options* options, const char* name,
                                         skiff_container_start_fn start,
                                         skiff_container_stop_fn stop, void* context,
                                         skiff_destroy_fn destroy);

/* What names this start, "NAME://…"; its node; its pod, {"uid","name","namespace","hostname",
 * "annotations":{…}}; and the container, {"name","attempt","image","command":[…],"args":[…],
 * "env":[{"name","value"}],"workingDir","mounts":[{"source","target","readOnly"}],
 * "resources":{"cpuMillis","memoryBytes"}} with all references followed, sources being directories
 * of this machine. "" if `container` is NULL. They live as long as `container`. */
SKIFF_API const char* skiff_container_id(const skiff_container* container);
SKIFF_API const char* skiff_container_node(const skiff_container* container);
SKIFF_API const char* skiff_container_pod(const skiff_container* container);
SKIFF_API const char* skiff_container_spec(const skiff_container* container);

/* Reports: it runs now; it has ended, with a termination message (may be NULL); it has written
 * `size` bytes more. Ignored once it has ended or its cluster is closed. They do not block. Output
 * is INVALID if `data` is NULL and `size` is not 0. */
SKIFF_API skiff_code skiff_container_running(skiff_container* container, skiff_error** error);
SKIFF_API skiff_code skiff_container_exited(skiff_container* container, int exit_code,
                                            const char* message, skiff_error** error);
SKIFF_API skiff_code skiff_container_write_log(skiff_container* container, const char* data,
                                               size_t size, skiff_error** error);

/* Frees *container and sets it to NULL; the container goes on. NULL and *NULL are ignored. */
SKIFF_API void skiff_container_free(skiff_container** container);

/* ---- the web dashboard ---- */

typedef struct skiff_dashboard skiff_dashboard;

/* Serves the dashboard at `listen` ("IP:PORT", without TLS; NULL: a free port on loopback). The
 * page acts as the user of `kubeconfig`, which is the text of one, such as skiff_cluster_kubeconfig
 * of a cluster that listens. The cluster is not contacted yet. `*dashboard` is the caller's, until
 * skiff_dashboard_free. INVALID: an argument is malformed. NOT_FOUND: the kubeconfig names no
 * server. ALREADY_EXISTS: the address is in use. Any thread; blocks briefly. */
SKIFF_API skiff_code skiff_dashboard_open(const char* kubeconfig, const char* listen,
                                          skiff_dashboard** dashboard, skiff_error** error);
/* Sets *link to a URL that signs in one browser, once, within 15 minutes. Free it with
 * skiff_string_free. Any thread; does not block. */
SKIFF_API skiff_code skiff_dashboard_login_link(skiff_dashboard* dashboard, char** link,
                                                skiff_error** error);
/* Stops serving, ends all sessions, frees *dashboard and sets it to NULL; NULL and *NULL are
 * ignored. Blocks briefly. No other thread may be using the handle. */
SKIFF_API void skiff_dashboard_free(skiff_dashboard** dashboard);

/* ---- queues: they admit suspended Jobs up to a limit (docs/queue.md) ---- */

/* Creates a queue or replaces its limits; running Jobs continue. `max_running` 0 pauses the queue,
 * and a negative one allows any number of Jobs. `resources` (may be NULL) limits what running Jobs
 * request together: "cpu=4,memory=8Gi". INVALID: the name or `resources` is malformed. NOT_FOUND:
 * no such namespace. Blocks on disk. */
SKIFF_API skiff_code skiff_queue_define(skiff_cluster* cluster, const char* name_space,
                                        const char* name, int64_t max_running,
                                        const char* resources, skiff_error** error);

/* `*status` gets {"kind":"QueueStatus","name","maxRunning","resources","running","waiting",
 * "oversized","used"} and is the caller's. "maxRunning" is null without a limit. "resources" (the
 * limits) and "used" map resource names to quantities. "oversized" counts the waiting Jobs that
 * exceed the limits even alone. INVALID: the name is malformed. NOT_FOUND: the queue is not
 * defined. Blocks while it lists the Jobs. */
SKIFF_API skiff_code skiff_queue_status(skiff_cluster* cluster, const char* name_space,
                                        const char* name, char** status, skiff_error** error);

/* Sets *position to the place of a waiting Job, where 1 is next, and to 0 for a Job that has been
 * admitted. INVALID: the queue's name is malformed, or `job` is empty. NOT_FOUND: the queue is not
 * defined, or has no such Job. Blocks as skiff_queue_status. */
SKIFF_API skiff_code skiff_queue_position(skiff_cluster* cluster, const char* name_space,
                                          const char* name, const char* job, int64_t* position,
                                          skiff_error** error);

/* As skiff_queue_status, with the Job's "position" and the "reason" why it waits, which is empty
 * once it has been admitted. `*status` is the caller's. NOT_FOUND also if the queue has no such
 * Job. Blocks as skiff_queue_status. */
SKIFF_API skiff_code skiff_queue_job_status(skiff_cluster* cluster, const char* name_space,
                                            const char* name, const char* job, char** status,
                                            skiff_error** error);

/* Deletes a queue's definition. Running Jobs continue, and waiting ones stay suspended. SKIFF_OK
 * also if there is no such queue. INVALID: the name is malformed. Blocks on disk. */
SKIFF_API skiff_code skiff_queue_delete(skiff_cluster* cluster, const char* name_space,
                                        const char* name, skiff_error** error);

/* ---- the library's own log ---- */

typedef struct skiff_logger skiff_logger;

/* Gets one record. `level` is 1 (error), 2 (warning), 3 (information) or 4 (debug). `component`,
 * such as "node", may be "". `message` has no final newline, and may quote bytes that are not
 * UTF-8. Both live until the callback returns.
 *
 * It runs on the thread that logs: one of Skiff's, or the caller's during a call such as
 * skiff_cluster_open. One logger makes one call at a time. The cluster waits and may hold locks, so
 * the callback must return soon, and must not call Skiff or wait for a thread that does. */
typedef void (*skiff_log_fn)(void* context, int level, const char* component, const char* message);

/* Sets *logger to a logger that passes the records up to level `verbosity` (0 to 4; INVALID
 * otherwise) to `on_log`, which may be NULL. It is the caller's, until skiff_logger_free. Does not
 * block. */
SKIFF_API skiff_code skiff_logger_new(int verbosity, skiff_log_fn on_log, void* context,
                                      skiff_logger** logger, skiff_error** error);
/* Replaces the callback at any time; NULL clears it. Waits for a call that is under way, so the
 * former context may be freed afterwards. CONFLICT: the callback itself has called this. INVALID:
 * `verbosity`, or the logger has a queue. */
SKIFF_API skiff_code skiff_logger_set_callback(skiff_logger* logger, int verbosity,
                                               skiff_log_fn on_log, void* context,
                                               skiff_error** error);
/* As skiff_logger_new, for a host that wants no callback: the records wait for skiff_logger_next.
 * Beyond 10,000 waiting records new ones are dropped, and a warning then says how many. */
SKIFF_API skiff_code skiff_logger_new_queue(int verbosity, skiff_logger** logger,
                                            skiff_error** error);
/* Returns a descriptor that is readable while a record waits, or -1 if `logger` is NULL or has no
 * queue. Only poll it; it lives as long as `logger`. */
SKIFF_API int skiff_logger_fd(const skiff_logger* logger);
/* Takes the oldest record, as skiff_log_fn describes it. Free both strings with skiff_string_free.
 * TIMEOUT: none came in `timeout_ms`. INVALID: the logger has no queue. */
SKIFF_API skiff_code skiff_logger_next(skiff_logger* logger, int64_t timeout_ms, int* level,
                                       char** component, char** message, skiff_error** error);
/* The clusters and workers that are opened with these options log to `logger`; NULL: to none.
 * Several may share one. skiff_options_set_verbosity is independent of it. */
SKIFF_API void skiff_options_set_logger(skiff_options* options, const skiff_logger* logger);
/* Waits for a callback that is under way, frees *logger and sets it to NULL; NULL and *NULL are
 * ignored. Clusters that use it may stay open, and no longer log to it. Not from its callback. */
SKIFF_API void skiff_logger_free(skiff_logger** logger);

/* ---- backups (docs/backups.md) ----
 *
 * A backup is the JSON object {"name", "time" (RFC 3339), "state", "bytes", "claims": [{"claim",
 * "node", "state"}], "errors", "warnings", "missing", "missingImages"}. Its state is "complete";
 * "incomplete" if it lacks what "warnings" names; "partial" if it lacks what "errors" names; or
 * "unfinished" or "damaged", which cannot be restored. "missing" counts what it lacks by "volume",
 * "image", "blob" or "hook". "missingImages" must be pulled or loaded again after a restore.
 *
 * Exactly one of `config`, a file as for skiff_options_set_backup_config, and `directory`, which
 * holds backups, is given; the other is NULL. INVALID otherwise. `name` NULL means the newest
 * complete or incomplete backup. NOT_FOUND: the file, the directory or the backup does not exist.
 * DATA_LOSS: the backup is damaged or unfinished. CONFLICT: `name` is NULL, and the backups are of
 * several clusters. All these functions block on the disk or on S3. Free their results with
 * skiff_string_free. */

/* Makes a backup now, after one that is under way, and prunes old ones. A backup that lacks
 * something is SKIFF_OK: check its state. CONFLICT: the cluster has no backup configuration.
 * UNSUPPORTED: the cluster is not embedded in this process. */
SKIFF_API skiff_code skiff_backup_create(skiff_cluster* cluster, char** backup,
                                         skiff_error** error);
/* Sets *backups to a JSON array of the backups, the oldest first. */
SKIFF_API skiff_code skiff_backup_list(const char* config, const char* directory, char** backups,
                                       skiff_error** error);
/* Reads every file of a backup and compares its checksum. CONFLICT also if `name` is NULL and the
 * directory records that a newer backup is on another server. */
SKIFF_API skiff_code skiff_backup_verify(const char* config, const char* directory,
                                         const char* name, char** backup, skiff_error** error);
/* Restores a backup into `data_dir`, and sets *result to {"backup", "objects", "claims", "images",
 * "member", "warnings"}. The next three arguments may be NULL: the cluster's keys, if it encrypts
 * Secrets; the member to become; or else the one node whose claims are restored. CONFLICT: the
 * directory is in use or holds a cluster. After a failure it does not start until a restore has
 * succeeded. */
SKIFF_API skiff_code skiff_backup_restore(const char* config, const char* directory,
                                          const char* name, const char* data_dir,
                                          const char* encryption_key_file, const char* member,
                                          const char* node, char** result, skiff_error** error);
/* Unpacks the files of `claim`, "[NAMESPACE/]NAME" or its volume's name, into the new directory
 * `to`, and sets *result to {"backup", "path", "oldFiles", "warnings"}. NOT_FOUND also if the
 * backup does not have those files. */
SKIFF_API skiff_code skiff_backup_extract_claim(const char* config, const char* directory,
                                                const char* name, const char* claim, const char* to,
                                                char** result, skiff_error** error);
/* The same, but replaces the files that the claim has in `cluster`. The former files are moved to
 * "oldFiles", for the caller to delete. CONFLICT: a pod uses the claim, or its node is in another
 * process. UNSUPPORTED: the cluster is not embedded in this process. */
SKIFF_API skiff_code skiff_backup_restore_claim(skiff_cluster* cluster, const char* config,
                                                const char* directory, const char* name,
                                                const char* claim, char** result,
                                                skiff_error** error);

/* ---- the images that the nodes of this process have ---- */

/* Sets *images to a JSON array of {"id", "references", "digests", "sizeBytes", "pulled"}. Free it
 * with skiff_string_free. UNSUPPORTED: the cluster is not embedded in this process. Blocks on
 * disk. */
SKIFF_API skiff_code skiff_image_list(skiff_cluster* cluster, char** images, skiff_error** error);
/* Removes a reference, or all of an image's if given its ID; the files go with the last one.
 * NOT_FOUND. CONFLICT: a container uses the image. Otherwise as skiff_image_list. */
SKIFF_API skiff_code skiff_image_remove(skiff_cluster* cluster, const char* reference,
                                        skiff_error** error);

/* ---- workers: nodes that join a cluster whose servers are on other machines ---- */

typedef struct skiff_worker skiff_worker;

/* Sets *token to a token with which workers can join the cluster in `data_dir` for `ttl_ms`. The
 * server may be running. Free it with skiff_string_free. NOT_FOUND: no server has been started
 * there. INVALID: `ttl_ms` is not positive. Blocks on disk. */
SKIFF_API skiff_code skiff_token_create(const char* data_dir, int64_t ttl_ms, char** token,
                                        skiff_error** error);

/* Sets *tokens to a JSON array of the unexpired tokens, in the order of their expiry: {"id",
 * "expires" (RFC 3339), "revoked"}. Free it with skiff_string_free. NOT_FOUND: no server has been
 * started in `data_dir`. UNAVAILABLE: that server is not running. Blocks until it responds. */
SKIFF_API skiff_code skiff_token_list(const char* data_dir, char** tokens, skiff_error** error);

/* Makes every server refuse a token, given whole or by its ID. Workers that have joined with it are
 * not affected. NOT_FOUND: the cluster has no such token. INVALID: it is malformed. Other errors as
 * skiff_token_list. Blocks until the revocation is stored. */
SKIFF_API skiff_code skiff_token_revoke(const char* data_dir, const char* token_or_id,
                                        skiff_error** error);

/* The cluster that skiff_worker_open joins: `server` is "https://HOST:PORT", and `token` is from
 * skiff_token_create. Both are copied, and may be NULL after the first join. With a server,
 * skiff_cluster_open returns INVALID. */
SKIFF_API void skiff_options_set_join(skiff_options* options, const char* server,
                                      const char* token);

/* The name of the worker's Node (NULL or "": the name it has joined under, or the host's) and its
 * IP address (NULL or "": the one it had, or the one that reaches the server). Both are copied. */
SKIFF_API void skiff_options_set_node(skiff_options* options, const char* name, const char* ip);

/* Adds a label for the worker's Node, or replaces the value of one. Both strings are copied, and
 * NULL counts as "". skiff_worker_open returns INVALID for a malformed label. */
SKIFF_API void skiff_options_add_node_label(skiff_options* options, const char* key,
                                            const char* value);

/* Joins the cluster, or resumes from the data directory, and blocks until the node is Ready. It
 * reads the three options above, the data directory (required), the runtime, registries, devices,
 * direct routing, eviction thresholds, strict, the PID limit and the verbosity. A worker that has
 * joined before also starts while no server is reachable. `*worker` is the caller's, until
 * skiff_worker_close. The message of a refused join names the cause and the remedy, and nothing is
 * left behind. INVALID: an option. FORBIDDEN: the token is wrong or expired, or the server has
 * another CA. ALREADY_EXISTS: another node has the name or the address. CONFLICT: the data
 * directory is in use or another's, the pod range is taken, or the clocks differ by more than five
 * minutes. UNAVAILABLE: the server does not answer. */
SKIFF_API skiff_code skiff_worker_open(const skiff_options* options, skiff_worker** worker,
                                       skiff_error** error);

/* The name of the worker's Node; "" if `worker` is NULL. Lives as long as `worker`. Does not
 * block. */
SKIFF_API const char* skiff_worker_name(const skiff_worker* worker);

/* The node's IP address when the worker was opened; "" if `worker` is NULL. Lives as long as
 * `worker`. Does not block. */
SKIFF_API const char* skiff_worker_node_ip(const skiff_worker* worker);

/* Stops and frees *worker, also on failure, and sets it to NULL; NULL and *NULL are ignored. With
 * `stop_pods` 0, pods keep running and the next skiff_worker_open adopts them. Otherwise they and
 * the node's network are removed, and a failure says what remains. The Node object stays. Blocks
 * until all is done. No other thread may be using the handle. */
SKIFF_API skiff_code skiff_worker_close(skiff_worker** worker, int stop_pods, skiff_error** error);

/* As skiff_cluster_stop_pods, for the worker's pods; skiff_worker_close then kills the remaining
 * ones. TIMEOUT names those that still run, and the call may be repeated. Blocks for at most
 * `timeout_ms`. */
SKIFF_API skiff_code skiff_worker_stop_pods(skiff_worker* worker, int64_t timeout_ms,
                                            skiff_error** error);

#ifdef __cplusplus
}
#endif

#endif /* SKIFF_H */
