"""A Kubernetes cluster inside this process."""
from __future__ import annotations

import contextlib
import ctypes
import json
import os
import sys
import warnings
import weakref
from typing import Any, Iterable, List

from . import _options, _shutdown, errors, extend, scheduling
from ._arguments import text as _text
from ._embedded import Embedded
from ._library import Deadline, Handle, lib, run_apart, take
from ._log import LogForwarder
from .backups import Backups
from .harness import check_options
from .images import ImageInfo
from .limitations import HostLimitation, Limitations
from .members import Member, Members, check_member
from .results import ContainerResult as ContainerResult
from .results import JobResult as JobResult
from .server_options import Audit, Datastore, checked_datastore
from .users import UserClient


def check_host() -> list[dict[str, Any]]:
    """What this host's kernel and rights allow: name, ok, detail, remedy."""
    out, error = ctypes.c_void_p(), ctypes.c_void_p()
    errors.check(lib.skiff_check_host(ctypes.byref(out), ctypes.byref(error)), error)
    return json.loads(take(out))


def _virtual_environment() -> dict[str, bytes]:
    """Returns the variables that activate this interpreter's virtual environment, if it has one."""
    if sys.prefix == sys.base_prefix:
        return {}
    programs, path = os.path.join(sys.prefix, "bin"), os.environ.get("PATH", os.defpath)
    if path.split(os.pathsep)[0] != programs:
        path = programs + os.pathsep + path
    return {"VIRTUAL_ENV": os.fsencode(sys.prefix), "PATH": os.fsencode(path)}


def _abandon(handle: Handle, callbacks: List[Any], in_memory: bool) -> None:
    """A cluster was collected, or the interpreter ends, and nobody has closed it. Until that is
    done, C may call the callbacks."""
    if handle.inherited:
        return
    warnings.warn("a skiff.Cluster was never closed: use it in a with statement", ResourceWarning)

    def close() -> None:
        try:
            if in_memory:
                _shutdown.stop_pods(handle, lib.skiff_cluster_stop_pods, Deadline(None))
        finally:
            handle.close(lambda pointer: lib.skiff_cluster_close(ctypes.byref(pointer), 0, None))
            callbacks.clear()

    if extend.calling(callbacks):
        run_apart(close)
    else:
        close()


class Cluster(Members, Backups, Embedded):
    """Opens a cluster; use it in a with statement, or close() it.

    data_dir: where everything is kept; None: in memory.  nodes: how many.  runtime: "linux",
    "process", "fake", or a Runtime.  listen: "HOST:PORT" to serve the API at, or None.  verbosity:
    log lines on standard error, 0 (none) to 4.  controllers, admission, runtimes: the program's own
    (see extend).  member: which one of a control plane of several this is (see Members), or None;
    needs a data_dir.  For tests (see Harness): clock: "real" or "virtual".  seed: of what is drawn
    on a virtual clock; None: one is drawn.  permute_order: what is due at one instant happens in an
    order of the seed's.  controllers_off: names of controllers that are not to run.  members: of
    the control plane, 1 to 7, all in this process: several keep what they store in memory; on a
    virtual clock they need "fake" and cannot listen.

    The network settings are fixed when the cluster is created; None means the stored value or the
    default.  cluster_cidr: the IP ranges of pods.  service_cidr: the range of ClusterIPs
    ("10.96.0.0/16").  service_node_port_range: "30000-32767".  cluster_domain: "cluster.local".

    disable: built-in add-ons to switch off: "ingress", "load-balancer", "metrics",
    "network-policy".  load_balancer_pool: the addresses of LoadBalancer Services, as a CIDR or
    "FIRST-LAST"; None: the nodes' addresses.  Both may change at every start.

    ingress_exclusive_hosts: gives each Ingress host to the first namespace that uses it.
    ingress_trusted_proxies: addresses and CIDRs of the load balancers whose X-Forwarded-* fields
    the Ingress proxy accepts.

    registries: a file in the format of k3s' registries.yaml, with mirrors, private CAs and
    credentials for image pulls.

    schedulers: the program's own (see scheduling).  scheduling_strategy: "spread" or "binpack".
    devices: a YAML file of extended resources and their device files, which the first node offers.
    eviction_hard: node-pressure thresholds, as in "memory.available<100Mi"; None: no eviction.
    manifest_dir: manifests and image archives that are applied at the start and on change.
    backup_config: a YAML file with the schedule, retention and destination of backups.
    blob_config: a YAML file that names an S3 bucket for the files of Jobs.
    docker_socket: the path of a Unix socket on which to serve the Docker Engine API.
    authentication_config: an AuthenticationConfiguration file that names OIDC providers.
    ipv6_routed: pods keep their IPv6 source address outside the cluster.
    direct_routing: pod traffic to nodes on the same link that also set it is not encapsulated.
    lightweight_nodes: with "fake", allows up to 50,000 nodes, which record only Warning events.
    strict: rejects pods that ask for what this host cannot provide; see host_limitations.
    pod_max_pids: processes and threads per pod; 0 is a quarter of the host's, -1 is no limit.

    auto_complete: simulated init containers, Jobs and hooks end by themselves.  pod_rules: a YAML
    file of rules that set what the fake.skiff.dev annotations set, by image, label or owner.
    auto_advance: the virtual clock also advances by itself, for clients that only wait.

    datastore: keeps the objects in etcd; needs a data_dir.  encryption_key_file: the keys that
    encrypt Secrets at rest.  audit: the policy and the file of an audit log.

    test_api: turns on test_request, and with listen the same routes over HTTP for administrators.

    Every other option of docs/options.md is a keyword too, such as token_auth_file.

    Any thread may call, any number at once; the interpreter's lock is not held meanwhile, and waits
    heed Ctrl-C. A timeout is in seconds, None being for ever; when it has passed, TimeoutError says
    what the object is like instead. Failures are SkiffErrors, one class a code.
    """

    def __init__(self, data_dir: str | os.PathLike[str] | None = None, nodes: int = 1,
                 runtime: str | extend.Runtime = "linux", listen: str | None = None,
                 verbosity: int = 0, controllers: Iterable[extend.Controller] = (),
                 admission: Iterable[extend.AdmissionHook] = (),
                 runtimes: Iterable[extend.Runtime] = (), clock: str = "real",
                 seed: int | None = None, permute_order: bool = False,
                 controllers_off: Iterable[str] = (), member: Member | None = None,
                 members: int = 1, cluster_cidr: str | None = None,
                 service_cidr: str | None = None, service_node_port_range: str | None = None,
                 cluster_domain: str | None = None,
                 registries: str | os.PathLike[str] | None = None,
                 devices: str | os.PathLike[str] | None = None, direct_routing: bool = False,
                 disable: str | Iterable[str] = (), load_balancer_pool: str | None = None,
                 schedulers: Iterable[scheduling.Scheduler] = (),
                 scheduling_strategy: str | None = None, eviction_hard: str | None = None,
                 datastore: Datastore | None = None,
                 encryption_key_file: str | os.PathLike[str] | None = None,
                 audit: Audit | None = None,
                 lightweight_nodes: bool = False, strict: bool = False,
                 pod_max_pids: int = 0,
                 ingress_exclusive_hosts: bool = False,
                 ingress_trusted_proxies: str | Iterable[str] = (),
                 auto_complete: bool = False, pod_rules: str | os.PathLike[str] | None = None,
                 auto_advance: bool = False, test_api: bool = False,
                 manifest_dir: str | os.PathLike[str] | None = None,
                 backup_config: str | os.PathLike[str] | None = None,
                 authentication_config: str | os.PathLike[str] | None = None,
                 ipv6_routed: bool = False, **options: Any):
        values = _options.arguments(locals())
        for name in ("controllers", "admission", "runtimes", "schedulers"):
            del values[name]
        runtimes = list(runtimes)
        if isinstance(runtime, extend.Runtime):
            if runtime not in runtimes:
                runtimes.append(runtime)
            values["runtime"] = runtime = runtime.name
        check_member(member)
        check_options(seed, controllers_off)
        values["datastore"] = checked_datastore(datastore)
        values["process_env"] = {**_virtual_environment(), **(values.get("process_env") or {})}
        pointer, error = ctypes.c_void_p(), ctypes.c_void_p()
        with _options.options_of(_options.CLUSTER, values) as settings:
            callbacks = extend.add(settings, controllers, admission, runtimes)
            scheduling.add(settings, schedulers, callbacks)
            log = LogForwarder()
            code = log.open(lib.skiff_cluster_open, settings, ctypes.byref(pointer),
                            ctypes.byref(error))
        errors.check(code, error)
        self._url = lib.skiff_cluster_url(pointer).decode()
        self._kubeconfig = lib.skiff_cluster_kubeconfig(pointer).decode()
        self._handle = Handle(pointer, lambda: errors.UnavailableError("the cluster is closed"),
                              log.close)
        self._in_memory = not data_dir
        self._abandoned = weakref.finalize(self, _abandon, self._handle, callbacks, self._in_memory)
        self._limitations = Limitations(self._handle)
        self._callbacks = callbacks
        self._clock = clock
        self._runtime = runtime

    def __enter__(self) -> "Cluster":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self, stop_pods: bool = True, timeout: float | None = None) -> None:
        """Stops everything; with stop_pods=False and a data_dir, pods go on and the next cluster
        opened there finds them. Its watches end with UnavailableError, and so do calls under way on
        other threads, though a write among them may have been done, or be done yet by other
        members. May be repeated; not from a callback of the cluster: ConflictError.

        Pods get their preStop hooks and grace periods. After `timeout` seconds, or on Ctrl-C, those
        that still run are killed."""
        deadline = Deadline(timeout)
        if extend.calling(self._callbacks):
            raise errors.ConflictError("a callback of the cluster must not close it")
        try:
            with contextlib.suppress(errors.UnavailableError, RuntimeError):  # Closed, or forked.
                self._limitations.warn()
        finally:
            try:
                if stop_pods or self._in_memory:
                    _shutdown.stop_pods(self._handle, lib.skiff_cluster_stop_pods, deadline)
            finally:
                self._shut_down(stop_pods)

    def _shut_down(self, stop_pods: bool) -> None:
        self._abandoned.detach()
        error, codes = ctypes.c_void_p(), []
        self._handle.close(lambda pointer: codes.append(
            lib.skiff_cluster_close(ctypes.byref(pointer), int(stop_pods), ctypes.byref(error))))
        for code in codes:
            errors.check(code, error)

    @property
    def url(self) -> str:
        """Where the API is served; "" if nowhere."""
        return self._url

    @property
    def kubeconfig(self) -> str:
        return self._kubeconfig

    def _call(self, function: Any, *arguments: Any) -> None:
        # Before the call: a warning may be raised as an error, which must not lose a result.
        self._limitations.warn()
        super()._call(function, *arguments)

    def host_limitations(self) -> List[HostLimitation]:
        """What the nodes of this process cannot provide. Once an object has asked for such a
        feature, the next call of the cluster emits one HostLimitationWarning for it."""
        return self._limitations.read()

    def load_image(self, path: str | os.PathLike[str]) -> List[str]:
        """Loads an OCI layout or `docker save` archive; the names its images have now."""
        return self._ask(lib.skiff_image_load, _text(os.fsencode(path)))

    def list_images(self) -> List[ImageInfo]:
        """Returns the images that the nodes of this process have: loaded, built or pulled."""
        return [ImageInfo(row["id"], row["references"], row["digests"], row["sizeBytes"],
                          row["pulled"]) for row in self._ask(lib.skiff_image_list)]

    def remove_image(self, reference: str) -> None:
        """Removes a reference, or all of an image's if given its ID; the files go with the last
        one. ConflictError: a container uses the image."""
        self._call(lib.skiff_image_remove, _text(reference))

    def as_user(self, name: str, groups: Iterable[str] = ()) -> UserClient:
        """Returns a Client whose calls have the RBAC rights of that user, in `groups` and in
        system:authenticated. What the user may not do raises ForbiddenError."""
        if isinstance(groups, str):
            raise TypeError("groups: want several names, not one string")
        groups = list(groups)
        if any("," in group for group in groups):  # The C API would take it for several groups.
            raise errors.InvalidError(f"groups: a name must not have a comma: {groups!r}")
        out = ctypes.c_void_p()
        self._call(lib.skiff_cluster_impersonate, _text(name), _text(",".join(groups)),
                   ctypes.byref(out))
        return UserClient(out, self)
