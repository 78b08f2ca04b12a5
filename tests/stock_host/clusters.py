"""Starts clusters in the guest, and works with their objects in the namespace `default`."""

import contextlib
import json
import shlex
import urllib.parse

from guest import Failure, equal, eventually, expect

SLEEP = "trap exit TERM; sleep 100000 & wait"
# Serves the pod's name on port 8000.
SERVE = "hostname > /www/index.html; trap exit TERM; httpd -f -p 8000 -h /www & wait"
COLLECTIONS = {
    "Deployment": "/apis/apps/v1/namespaces/default/deployments",
    "NetworkPolicy": "/apis/networking.k8s.io/v1/namespaces/default/networkpolicies",
    "Node": "/api/v1/nodes",
    "PersistentVolume": "/api/v1/persistentvolumes",
    **{kind: f"/api/v1/namespaces/default/{kind.lower()}s"
       for kind in ("Event", "PersistentVolumeClaim", "Pod", "Service")},
}


def pod_spec(script=SLEEP, spec=None, **container):
    return {"terminationGracePeriodSeconds": 20, **(spec or {}), "containers": [
        {"name": "main", "image": "box:v1", "command": ["sh", "-c", script], **container}]}


def volume(**source):
    """Returns the arguments of pod_spec that mount a volume at /data."""
    return {"spec": {"volumes": [{"name": "data", **source}]},
            "volumeMounts": [{"name": "data", "mountPath": "/data"}]}


def condition(resource, name):
    return next((each["status"] == "True" for each in resource["status"].get("conditions", [])
                 if each["type"] == name), False)


def container_status(pod):
    return pod["status"].get("containerStatuses", [{"state": {}, "restartCount": 0}])[0]


class Cluster:
    def __init__(self, guest, kubeconfig):
        self.guest = guest
        self.kubeconfig = kubeconfig
        self._created = []

    def request(self, method, path, body=None, allowed=()):
        status, text = self.guest.call("request", self.kubeconfig, method, path, body)
        expect(status < 300 or status in allowed, f"{method} {path}: {status} {text}")
        return text

    def get(self, kind, name):
        return json.loads(self.request("GET", f"{COLLECTIONS[kind]}/{name}"))

    def list(self, kind, **query):
        path = f"{COLLECTIONS[kind]}?{urllib.parse.urlencode(query)}"
        return json.loads(self.request("GET", path))["items"]

    def create(self, kind, name, spec):
        """Creates an object with the label app=NAME. clear() deletes it."""
        version = COLLECTIONS[kind].split("/", 2)[2].split("v1")[0] + "v1"
        created = self.request("POST", COLLECTIONS[kind], {
            "apiVersion": version, "kind": kind, "spec": spec,
            "metadata": {"name": name, "labels": {"app": name}}})
        self._created.append((kind, name))
        return json.loads(created)

    def delete(self, kind, name):
        """Deletes an object, and waits until it is gone."""
        self.request("DELETE", f"{COLLECTIONS[kind]}/{name}")
        eventually(f"the deletion of {kind} {name}",
                   lambda: not self.list(kind, fieldSelector=f"metadata.name={name}"))

    def clear(self):
        while self._created:
            kind, name = self._created.pop()
            self.request("DELETE", f"{COLLECTIONS[kind]}/{name}", allowed=[404])
        eventually("the deletion of all pods", lambda: not self.list("Pod"))

    def wait_for_node(self):
        eventually("a Ready node", lambda: any(condition(node, "Ready") and not node["spec"].get(
            "taints") for node in self.list("Node")), 180)

    def wait(self, name, subject, predicate, timeout_s=90):
        """Returns the pod once it satisfies the predicate."""
        return eventually(f"pod {name} to be {subject}",
                          lambda: predicate(pod := self.get("Pod", name)) and pod, timeout_s)

    def wait_ready(self, name):
        return self.wait(name, "ready", lambda pod: condition(pod, "Ready"))

    def wait_ended(self, name):
        """Returns the terminated state of a pod's container."""
        pod = self.wait(name, "terminated",
                        lambda pod: "terminated" in container_status(pod)["state"])
        return container_status(pod)["state"]["terminated"]

    def start(self, name, *arguments, **fields):
        """Creates a pod from the arguments of pod_spec, and returns it once it is ready."""
        self.create("Pod", name, pod_spec(*arguments, **fields))
        return self.wait_ready(name)

    def run(self, name, script, spec=None, **container):
        """Runs a script in a new pod, where it must succeed, and returns its log."""
        self.create("Pod", name, pod_spec(script, {"restartPolicy": "Never", **(spec or {})},
                                          **container))
        state = self.wait_ended(name)
        expect(state["exitCode"] == 0, f"pod {name} ended with {state}:\n{self.log(name)}")
        return self.log(name)

    def log(self, name):
        return self.request("GET", f"{COLLECTIONS['Pod']}/{name}/log", allowed=[400]).strip()

    def events(self, name, reason):
        return [event for event in self.list("Event", fieldSelector=f"involvedObject.name={name}")
                if event["reason"] == reason]

    def attempt(self, name, script, stdin=""):
        """Runs a script by `exec`, and returns its exit code, standard output and error."""
        query = urllib.parse.urlencode({"command": ["sh", "-ec", script], "stdout": 1, "stderr": 1,
                                        "stdin": int(bool(stdin))}, doseq=True)
        out, error, text = self.guest.call("execute", self.kubeconfig,
                                           f"{COLLECTIONS['Pod']}/{name}/exec?{query}", stdin)
        status = json.loads(text or "{}")
        if status.get("status") == "Success":
            return 0, out, error
        expect(status.get("reason") == "NonZeroExitCode", f"exec in pod {name}: {text} {error}")
        return int(status["details"]["causes"][0]["message"]), out, error

    def exec(self, name, script):
        """Returns the output of a script that `exec` runs, and that must succeed."""
        code, out, error = self.attempt(name, script)
        equal(code, 0, f"the exit code of `{script}` in pod {name} ({out}{error})")
        return out.strip()

    def expose(self, name, **spec):
        """Creates a Service on port 80 for the pods with the label app=NAME."""
        return self.create("Service", name, {
            "selector": {"app": name}, "ports": [{"port": 80, "targetPort": 8000}], **spec})["spec"]

    def claim(self, name, **spec):
        """Creates a claim, and returns the arguments of pod_spec that mount it at /data."""
        self.create("PersistentVolumeClaim", name, {
            "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}},
            **spec})
        return volume(persistentVolumeClaim={"claimName": name})

    @contextlib.contextmanager
    def in_use(self, log_command):
        """Deletes the objects that the block creates. Adds the cluster's state to an exception."""
        try:
            self.wait_for_node()
            yield self
        except Exception as error:
            error.add_note(self.guest.attempt(
                f"export KUBECONFIG={self.kubeconfig}; set +e; skiff get pods -o wide; "
                f"skiff get events | tail -n 15; {log_command} | tail -n 25")[1])
            with contextlib.suppress(Failure):
                self.clear()
            raise
        self.clear()


def server(guest):
    """Returns a context with the cluster of the package's unit, which it starts if need be."""
    guest.shell("systemctl start skiff-server; "
                "[ -e /var/lib/box ] || { skiff image load /payload/box.tar "
                "--data-dir /var/lib/skiff; : > /var/lib/box; }")
    return Cluster(guest, "/root/.kube/skiff").in_use("journalctl -u skiff-server -o cat -n 25")


def login(user, script):
    """Returns a command that runs a script in a new PAM session, which logind registers."""
    return f"su --login {user} -c {shlex.quote(script)}"


@contextlib.contextmanager
def dev(guest, user, launch, *options):
    """Yields a new cluster of `skiff dev`. `launch` maps a command to one that runs it as `user`.

    The cluster's `pid` is that of Skiff.
    """
    folder = guest.shell(f'd=$(mktemp -d /var/tmp/dev.XXXXXX); chown {user}: "$d"; echo "$d"')
    script = (f"exec > {folder}/log 2>&1; echo $$ > {folder}/pid; "
              f"skiff image load --data-dir {folder}/data /payload/box.tar; "
              f"exec skiff dev --data-dir {folder}/data --kubeconfig {folder}/kubeconfig "
              f"--listen 127.0.0.1:0 --service-cidr 10.97.0.0/16 {shlex.join(options)}")
    guest.shell(f"echo {shlex.quote(script)} > {folder}/start; "
                f"{launch(f'sh -e {folder}/start')} > {folder}/launch.log 2>&1 &")
    cluster = Cluster(guest, f"{folder}/kubeconfig")
    try:
        with cluster.in_use(f"cat {folder}/launch.log {folder}/log"):
            cluster.pid = guest.read(f"{folder}/pid")
            yield cluster
    finally:
        guest.attempt(f"pid=$(< {folder}/pid); kill $pid; tail --pid=$pid -f /dev/null")
