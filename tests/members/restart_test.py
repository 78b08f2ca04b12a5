"""A member with a node restarts: its pods keep running and keep their emptyDirs."""

import glob
import re
from pathlib import Path

from namespaced import run
from support import eventually, isolate, require

from server import DIRECTORY, Server, join

PODS = "/api/v1/namespaces/default/pods"
NODE = ("--nodes", "1", "--runtime", "process")


def pod(server, name):
    return server.ask("GET", f"{PODS}/{name}")[1]


def pid_of(name):
    """Returns the PID of the pod's shell, which has a marker as its last argument."""
    marker = re.escape(f"{DIRECTORY}/{name}")
    return run("pgrep", "--oldest", "--full", f"^/bin/sh .* {marker}$", check=False).stdout


def run_pod(server, name):
    """Starts a pod on the server's node and returns its process ID."""
    status, answer = server.ask("POST", PODS, {
        "apiVersion": "v1", "kind": "Pod", "metadata": {"name": name},
        "spec": {"nodeName": f"{server.name}-node-0", "terminationGracePeriodSeconds": 0,
                 "automountServiceAccountToken": False,
                 "volumes": [{"name": "scratch", "emptyDir": {}}],
                 "containers": [{"name": "main", "image": "none", "command": [
                     "/bin/sh", "-c", "sleep 300; exit", f"{DIRECTORY}/{name}"],
                     "volumeMounts": [{"name": "scratch", "mountPath": "/mnt"}]}]}})
    assert status == 201, answer
    statuses = eventually(lambda: pod(server, name)["status"]["phase"] == "Running"
                          and pod(server, name)["status"]["containerStatuses"],
                          patience=60, what=f"{name} to run")
    assert "running" in statuses[0]["state"], statuses
    return eventually(lambda: pid_of(name), patience=60, what=f"the process of {name}")


class Witness:
    """A running pod with a file in its emptyDir."""

    def __init__(self, server, name):
        self.server, self.name = server, name
        self.pid = run_pod(server, name)
        self.created = pod(server, name)
        volumes = f"{server.data}/nodes/*/volumes/{self.created['metadata']['uid']}"
        self.file = Path(glob.glob(volumes)[0], "scratch", "file")
        self.file.write_text("precious")

    def check_machine(self):
        assert self.file.exists(), f"the emptyDir of {self.name} was erased: {self.server.log()}"
        assert pid_of(self.name) == self.pid, f"the process of {self.name} has changed"

    def check(self):
        self.check_machine()
        before, now = (each["status"]["containerStatuses"][0]
                       for each in (self.created, pod(self.server, self.name)))
        assert (now["restartCount"], now["state"]) == (0, before["state"]), now


def restarts(a, b, c):
    # Each round starts another pod, which shows that the restarted kubelet has synced.
    witnesses = [Witness(c, "first")]
    for number, (leader, stop) in enumerate([("a", c.kill), ("c", c.kill), ("a", c.end),
                                             ("c", c.end)]):
        a.skiff("member", "lead", leader)
        stop()
        c.start(*NODE)
        witnesses.append(Witness(c, f"after-{number}"))
        for witness in witnesses:
            witness.check()

    for server in (a, b, c):
        server.kill()
    c.launch(*NODE)
    eventually(lambda: "waiting until it can serve" in c.log() or c.process.poll() is not None,
               patience=60,
               what="the member to miss its quorum")
    assert c.process.poll() is None, f"a member without a quorum exited: {c.log()}"
    for witness in witnesses:
        witness.check_machine()
    a.start()
    c.process.await_ready()
    Witness(c, "with-quorum")
    for witness in witnesses:
        witness.check()


def remove_pods(servers):
    """Pods outlive their member; the kubelet has to remove them, with their cgroups."""
    node = servers[-1]
    for server in servers:
        if server.process.poll() is not None:
            server.launch(*(NODE if server is node else ()))

    def removed():
        try:
            node.ask("DELETE", PODS)
        except OSError:
            return False
        return not glob.glob(f"{node.data}/nodes/*/volumes/*")
    eventually(removed, patience=60, what="the pods to be removed")


def main():
    require(root=True)
    isolate()  # The node's bridge goes with this network namespace.
    a, b, c = servers = [Server(name) for name in "abc"]
    a.start()
    join(a, b)
    join(a, c)
    c.end()
    c.start(*NODE)
    try:
        restarts(a, b, c)
    finally:
        remove_pods(servers)


main()
