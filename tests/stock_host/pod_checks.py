"""Checks of containers under the package's server unit."""

import json
import re

from clusters import (
    COLLECTIONS,
    SERVE,
    SLEEP,
    condition,
    container_status,
    dev,
    login,
    pod_spec,
    server,
    volume,
)
from guest import equal, eventually, expect

MIB = 1 << 20
PROBE = {"periodSeconds": 2, "timeoutSeconds": 20, "failureThreshold": 1}


def hold_memory(mib):
    """Returns a script that keeps this much memory in use: dd blocks on the pipe."""
    return f"trap exit TERM; dd if=/dev/zero bs={mib}M count=1 | sleep 100000 & wait"


def check_host(guest):
    """The guest is what the other checks assume, and `skiff check` accepts it."""
    equal(guest.read("/proc/1/comm"), "systemd", "process 1")
    (mount,) = (line for line in guest.read("/proc/mounts").splitlines() if " cgroup" in f" {line}")
    expect(re.match(r"cgroup2 /sys/fs/cgroup cgroup2 \S*nsdelegate", mount), f"cgroups: {mount}")
    equal(guest.attempt("systemctl is-enabled skiff-server")[1], "disabled", "the installed unit")
    guest.shell("skiff check")


def check_quickstart(guest):
    output = guest.shell(login("root", "sh /payload/examples/quickstart.sh /usr/bin/skiff"), 900)
    expect("\nDone in " in output, output)


def assert_exec_works(cluster, name, namespaces=("pid", "mnt", "net", "cgroup")):
    equal(cluster.attempt(name, "hostname; echo error >&2; exit 3"), (3, f"{name}\n", "error\n"),
          "the result of exec")
    equal(cluster.attempt(name, "tr a-z A-Z", stdin="input"), (0, "INPUT", ""), "exec with input")
    for link in (f"ns/{kind}" for kind in namespaces):
        own, main = cluster.exec(name, f"readlink /proc/$$/{link}; readlink /proc/1/{link}").split()
        equal(own, main, f"the {link} of an exec process")
    equal(cluster.exec(name, "cat /proc/self/cgroup /proc/1/cgroup").split(), ["0::/"] * 2,
          "the cgroups of an exec process and of the container")


def check_exec(guest):
    with server(guest) as cluster:
        cluster.start("shell")
        assert_exec_works(cluster, "shell")


def check_exec_with_controllers(guest):
    """A cgroup that has enabled controllers accepts no process, as with systemd in a container."""
    script = ("set -e; cd /sys/fs/cgroup; mkdir init; echo $$$$ > init/cgroup.procs; "
              f"echo +memory +pids > cgroup.subtree_control; echo enabled; {SLEEP}")
    with server(guest) as cluster:
        cluster.start("nested", script, securityContext={"privileged": True},
                      resources={"limits": {"memory": "32Mi"}})
        eventually("the controllers", lambda: cluster.log("nested") == "enabled")
        equal(cluster.exec("nested", "cat /sys/fs/cgroup/cgroup.subtree_control"), "memory pids",
              "the enabled controllers")
        group = cluster.exec("nested", "cat /proc/self/cgroup")
        expect(re.fullmatch(r"0::/\w.*", group), f"exec left the container's cgroup: {group}")
        code, _, _ = cluster.attempt("nested", "dd if=/dev/zero of=/dev/null bs=64M count=1")
        equal(code, 137, "the exit code of an exec process that exceeds the memory limit")


def assert_probe_decides(guest, name, script, handler):
    """`script` must make the handler succeed exactly while the file /data/on exists."""
    with server(guest) as cluster:
        folder = guest.shell("mktemp -d")
        cluster.create("Pod", name, pod_spec(script, readinessProbe={**handler, **PROBE},
                                             **volume(hostPath={"path": folder})))
        eventually("a failed probe", lambda: cluster.events(name, "Unhealthy"))
        expect(not condition(cluster.get("Pod", name), "Ready"), "ready despite a failed probe")
        guest.shell(f": > {folder}/on")
        cluster.wait_ready(name)
        guest.shell(f"rm {folder}/on")
        cluster.wait(name, "unready", lambda pod: not condition(pod, "Ready"))


def check_exec_probe(guest):
    assert_probe_decides(guest, "exec", SLEEP, {"exec": {"command": ["test", "-e", "/data/on"]}})


def check_http_probe(guest):
    assert_probe_decides(guest, "http", SERVE.replace("-h /www", "-h /data"),
                         {"httpGet": {"port": 8000, "path": "/on"}})


def check_tcp_probe(guest):
    script = ("trap exit TERM; until [ -e /data/on ]; do sleep 1; done; httpd -f -p 8000 & "
              f"while [ -e /data/on ]; do sleep 1; done; kill $!; {SLEEP}")
    assert_probe_decides(guest, "tcp", script, {"tcpSocket": {"port": 8000}})


def check_liveness_probe(guest):
    """The first container fails its exec probe. The second one passes it, and so becomes ready."""
    probe = {"exec": {"command": ["sh", "-c", "[ $(wc -l < /data/starts) -ge 2 ]"]}, **PROBE,
             "initialDelaySeconds": 3}
    with server(guest) as cluster:
        pod = cluster.start("sick", f"echo >> /data/starts; {SLEEP}", livenessProbe=probe,
                            readinessProbe=probe, **volume(emptyDir={}))
        equal(container_status(pod)["restartCount"], 1, "the restart count")


def check_post_start_hook(guest):
    hook = {"postStart": {"exec": {"command": ["sh", "-c", "echo hooked > /tmp/hook"]}}}
    with server(guest) as cluster:
        equal(cluster.run("started", "until [ -s /tmp/hook ]; do sleep 1; done; cat /tmp/hook",
                          lifecycle=hook), "hooked", "the file of the hook")


def check_pre_stop_hook(guest):
    hook = {"preStop": {"exec": {"command": ["sh", "-c", "echo hook >> /data/order"]}}}
    script = "trap 'echo signal >> /data/order; exit' TERM; echo trapped; sleep 100000 & wait"
    with server(guest) as cluster:
        folder = guest.shell("mktemp -d")
        cluster.start("stopped", script, lifecycle=hook, **volume(hostPath={"path": folder}))
        eventually("the signal handler", lambda: cluster.log("stopped"))
        cluster.delete("Pod", "stopped")
        equal(guest.read(f"{folder}/order").split(), ["hook", "signal"], "the order of stopping")


def cgroup_of(guest, command):
    """Returns the cgroup directory of the only process with this command line."""
    group = eventually(f"the process `{command}`",
                       lambda: guest.shell(f"cat /proc/$(pgrep -xf '{command}')/cgroup"))
    return "/sys/fs/cgroup" + group.removeprefix("0::")


def check_resize(guest):
    def limits():
        return [guest.read(f"{group}/{file}") for file in ("memory.max", "cpu.max")]

    with server(guest) as cluster:
        cluster.start("resized", SLEEP.replace("100000", "100001"),
                      resources={"limits": {"memory": "32Mi", "cpu": "200m"}})
        group = cgroup_of(guest, "sleep 100001")
        equal(limits(), [str(32 * MIB), "20000 100000"], "the first limits")
        wanted = {"memory": "64Mi", "cpu": "300m"}
        cluster.request("PATCH", f"{COLLECTIONS['Pod']}/resized/resize", {"spec": {"containers": [
            {"name": "main", "resources": {"limits": wanted, "requests": wanted}}]}})
        pod = cluster.wait("resized", "resized",
                           lambda pod: container_status(pod)["resources"]["limits"] == wanted)
        equal(limits(), [str(64 * MIB), "30000 100000"], "the new limits")
        equal(container_status(pod)["restartCount"], 0, "the restart count")


def assert_limits_are_enforced(cluster):
    limits = {"limits": {"memory": "16Mi", "cpu": "500m"}}
    cluster.create("Pod", "greedy", pod_spec("exec dd if=/dev/zero of=/dev/null bs=200M count=1",
                                             {"restartPolicy": "Never"}, resources=limits))
    state = cluster.wait_ended("greedy")
    equal((state["reason"], state["exitCode"]), ("OOMKilled", 137), "the end of a greedy pod")
    cluster.start("modest", "dd if=/dev/zero of=/dev/null bs=4M count=1 && trap exit TERM && "
                  "{ sleep 100002 & wait; }", resources=limits)
    group = cgroup_of(cluster.guest, "sleep 100002")
    equal(cluster.guest.read(f"{group}/cpu.max"), "50000 100000", "the CPU limit")
    equal(cluster.events("modest", "HostLimitation"), [], "the warnings about enforced limits")


def check_oom(guest):
    with server(guest) as cluster:
        assert_limits_are_enforced(cluster)


def check_metrics(guest):
    def usage(path):
        return json.loads(cluster.request("GET", f"/apis/metrics.k8s.io/v1beta1/{path}"))

    def kib(quantity):
        return int(quantity[:-2]) << {"Ki": 0, "Mi": 10, "Gi": 20}[quantity[-2:]]

    def plausible():
        used = usage("namespaces/default/pods/measured")["containers"][0]["usage"]
        expect(40 << 10 <= kib(used["memory"]) < 60 << 10 and used["cpu"] != "0", str(used))
        return True

    with server(guest) as cluster:
        pod = cluster.start("measured", f"while sleep 0.2; do :; done & {hold_memory(40)}")
        eventually("40 MiB and some CPU in the pod's metrics", plausible)
        node = usage(f"nodes/{pod['spec']['nodeName']}")["usage"]
        expect(kib(node["memory"]) >= 40 << 10, f"the node uses less than its pod: {node}")


def check_eviction(guest):
    """Uses a cluster of its own, because the node's condition lasts for five minutes."""
    available = int(re.search(r"MemAvailable: *(\d+)", guest.read("/proc/meminfo"))[1]) >> 10
    with dev(guest, "root", lambda command: login("root", command), "--eviction-hard",
             f"memory.available<{available - 350}Mi") as cluster:
        pod = cluster.start("guaranteed", resources={"limits": {"memory": "32Mi", "cpu": "100m"}})
        node = pod["spec"]["nodeName"]
        expect(not condition(cluster.get("Node", node), "MemoryPressure"), "pressure too early")
        cluster.create("Pod", "hog", pod_spec(hold_memory(450)))
        pod = cluster.wait("hog", "failed", lambda pod: pod["status"]["phase"] == "Failed")
        equal(pod["status"].get("reason"), "Evicted", "the reason")
        eventually("MemoryPressure", lambda: condition(cluster.get("Node", node), "MemoryPressure"))
        equal(guest.attempt("pgrep -f '^dd .*bs=450M'")[1], "", "the evicted pod's process")
        expect(condition(cluster.get("Pod", "guaranteed"), "Ready"), "the Guaranteed pod ended")
