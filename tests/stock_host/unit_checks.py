"""Checks of the package's systemd units: start, reboot and upgrade."""

import re

from clusters import SERVE, condition, container_status, pod_spec, server
from guest import equal, eventually, expect
from network_checks import curl, fetch
from pod_checks import assert_exec_works


def unit_property(guest, name, unit="skiff-server"):
    return guest.shell(f"systemctl show --value -p {name} {unit}")


def check_notify(guest):
    """`systemctl start` returns once the API answers, and fails if Skiff cannot start."""
    # bash connects without starting a program, which would give the server time to catch up.
    guest.shell("systemctl stop skiff-server; systemctl start skiff-server; "
                ": <> /dev/tcp/127.0.0.1/6443")
    equal(guest.call("request", "/root/.kube/skiff", "GET", "/readyz", None)[0], 200,
          "the status of the first request")
    equal(unit_property(guest, "Type"), "notify", "the unit's type")
    pid = guest.shell("systemctl stop skiff-server; busybox httpd -f -p 127.0.0.1:6443 -h /etc & "
                      "echo $!")
    try:
        eventually("the port to be taken", lambda: guest.shell("ss -Hltn sport 6443"))
        expect(guest.attempt("systemctl start skiff-server")[0] == 1,
               "systemctl start did not fail although the API's port is taken")
    finally:
        guest.shell(f"systemctl stop skiff-server; kill {pid}")


def check_worker_unit(guest):
    """`systemctl start skiff-node` returns once the Node is Ready."""
    with server(guest) as cluster:
        try:
            guest.shell("""
                skiff token create --data-dir /var/lib/skiff > /etc/skiff-token
                echo 'SKIFF_OPTIONS="--server https://127.0.0.1:6443 --token @/etc/skiff-token' \
                  '--name worker --node-ip 192.0.2.10 --stop-pods"' > /etc/default/skiff-node
                systemctl start skiff-node""")
            expect(condition(cluster.get("Node", "worker"), "Ready"), "the Node is not Ready")
            equal(unit_property(guest, "Type", "skiff-node"), "notify", "the unit's type")
            cluster.start("remote", spec={"nodeName": "worker"})
            assert_exec_works(cluster, "remote")
            cluster.delete("Pod", "remote")
        finally:
            guest.shell("systemctl stop skiff-node")
            cluster.request("DELETE", "/api/v1/nodes/worker", allowed=[404])


def start_workload(cluster):
    """Starts the pod `bare`, and a Deployment that counts its starts on a claim and serves the
    count. Returns the ClusterIP of its Service."""
    cluster.create("Deployment", "counter", {
        "selector": {"matchLabels": {"app": "counter"}},
        "template": {"metadata": {"labels": {"app": "counter"}}, "spec": pod_spec(
            "echo start >> /data/index.html; trap exit TERM; httpd -f -p 8000 -h /data & wait",
            **cluster.claim("counter"))}})
    cluster.start("bare", SERVE)
    address = cluster.expose("counter")["clusterIP"]
    eventually("the Service", lambda: curl(cluster.guest, address) == "start")
    return address


def check_reboot(guest):
    with server(guest) as cluster:
        guest.shell("systemctl enable skiff-server")
        address = start_workload(cluster)
        before = {pod["metadata"]["uid"] for pod in cluster.list("Pod")}
        boot_id = guest.read("/proc/sys/kernel/random/boot_id")
        guest.reboot()
        expect(guest.read("/proc/sys/kernel/random/boot_id") != boot_id, "the kernel is the same")
        console = guest.console_log.read_text(encoding="utf-8", errors="replace")
        equal(re.findall(r"Waiting for process: .*", console), [], "what delayed the shutdown")
        eventually("a second start on the same claim",
                   lambda: curl(guest, address).split() == ["start"] * 2, 180)
        cluster.wait("bare", "restarted", lambda pod: condition(pod, "Ready") and
                     container_status(pod)["restartCount"] == 1)
        equal({pod["metadata"]["uid"] for pod in cluster.list("Pod")}, before, "the set of pods")
        equal(fetch(cluster, "client", "counter").split(), ["start"] * 2, "the page, read by name")


def check_upgrade(guest):
    """Starts on a guest with the released package."""
    def processes():
        return guest.shell("ps -o pid=,lstart=,args= -p $(pgrep -d, -f '^httpd -f -p 8000')")

    with server(guest) as cluster:
        address = start_workload(cluster)
        eventually("both servers", lambda: len(processes().splitlines()) == 2)
        before, old_pid = processes(), unit_property(guest, "MainPID")
        guest.install("skiff.deb")
        pid = unit_property(guest, "MainPID")
        expect(pid != old_pid, "the upgrade did not restart the unit")
        equal(guest.shell(f"readlink /proc/{pid}/exe"), "/usr/bin/skiff", "the running program")
        cluster.wait_for_node()
        equal(fetch(cluster, "client", "counter"), "start", "the page, read by a new pod")
        equal(curl(guest, address), "start", "the page, read by the host")
        equal(processes(), before, "the pods' processes")
        # Under a released shim, exec gets a cgroup namespace of its own, with the same root.
        assert_exec_works(cluster, "bare", namespaces=("pid", "mnt", "net"))
        for pod in cluster.list("Pod", labelSelector="app!=client"):
            equal((condition(pod, "Ready"), container_status(pod)["restartCount"]), (True, 0),
                  f"the readiness and restart count of {pod['metadata']['name']}")
        equal(processes(), before, "the pods' processes after exec")
    equal(guest.attempt("pgrep -f '^httpd -f -p 8000'")[1], "", "the processes of deleted pods")
