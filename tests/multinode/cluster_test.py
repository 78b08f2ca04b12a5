"""Three servers and two workers on one LAN: connectivity, and failures that must not disturb it."""

import itertools
import os
import pathlib
import signal
import subprocess
import unittest

from support import eventually, image, lan
from support.hosts import TCP, UDP, Answer, server_of
from support.machines import PODS
from support.real_cluster import SERVICES, pid_with, pids_with

from images import image_case as images


class FiveMachines(unittest.TestCase):
    """The cases share the cluster and run in the order of their names."""

    @classmethod
    def setUpClass(cls):
        cls.lan = lan.Lan(cls.addClassCleanup)
        cls.servers = [cls.lan.server("s1", "--nodes", "1"), cls.lan.server("s2"),
                       cls.lan.server("s3")]
        first = cls.servers[0].start()
        for other in cls.servers[1:]:
            first.add_member(other)
        # Only s3 has the image, and no node runs there.
        image.write_image(cls.lan.directory / "image.tar")
        cls.servers[2].skiff("image", "load", cls.lan.directory / "image.tar")
        cls.workers = [cls.lan.worker(name).join(first) for name in ("w1", "w2")]
        for worker in cls.workers:
            eventually(lambda worker=worker: len(worker.identity()["servers"]), 3)
        cls.api = cls.servers[1].api
        cls.pods = [cls.lan.pod(cls.api, name, node)
                    for name, node in (("a", "w1"), ("b", "w2"), ("c", "s1-node-0"))]
        cls.services = {pod.name: cls.service(pod.name, pod.name) for pod in cls.pods}

    @classmethod
    def service(cls, name, app):
        return cls.api.call("POST", SERVICES, {"metadata": {"name": name}, "spec": {
            "type": "NodePort", "selector": {"app": app},
            "ports": [{"name": protocol.lower(), "protocol": protocol, "port": 80,
                       "targetPort": 8080} for protocol in ("TCP", "UDP")]}})["spec"]

    def reaches(self, source, address, port, kind, wanted):
        with self.subTest(source=getattr(source, "name", source.ip), to=(address, port), kind=kind):
            eventually(lambda: server_of(source.ask(address, port, kind)), wanted)

    def check_services(self, pods):
        for source, target, kind in itertools.product(pods, pods, (TCP, UDP)):
            address = self.services[target.name]["clusterIP"]
            name = f"{target.name}.default.svc.cluster.local"
            eventually(lambda s=source, n=name, k=kind: lan.resolve(s, n, k), address)
            self.reaches(source, address, 80, kind, target.name)

    def check_matrix(self):
        nodes = [machine.host for machine in (*self.workers, self.servers[0])]
        for target, (index, kind) in itertools.product(self.pods, enumerate((TCP, UDP))):
            service = self.services[target.name]
            for source in self.pods:
                eventually(lambda s=source, t=target, k=kind: s.ask(t.ip, 8080, k),
                           Answer(target.name, source.ip))
            for node in nodes:
                self.reaches(node, target.ip, 8080, kind, target.name)
                self.reaches(node, service["clusterIP"], 80, kind, target.name)
                for source in self.servers[2].host, self.pods[0]:
                    self.reaches(source, node.ip, service["ports"][index]["nodePort"], kind,
                                 target.name)
        self.check_services(self.pods)
        for source, target in itertools.permutations(self.pods, 2):
            for place in (target.ip, 8080), (self.services[target.name]["clusterIP"], 80):
                eventually(lambda s=source, p=place: lan.send_full_size(s, *p), target.name)

    def kubectl(self, server, *words):
        with server.enter():
            return subprocess.run(["kubectl", "--kubeconfig", server.kubeconfig, *words],
                                  env=dict(os.environ, HOME=str(self.lan.directory)), timeout=60,
                                  stdout=subprocess.PIPE, text=True, check=True).stdout

    def check_workers_follow(self, name):
        """A new Service works on both workers, so their watches are current."""
        eventually(lambda: self.api.ask("GET", "/readyz")[0], 200)
        address = self.service(name, "b")["clusterIP"]
        for pod in self.pods[:2]:
            self.reaches(pod, address, 80, TCP, "b")

    def pod_with_references(self, node):
        default, meta = "/api/v1/namespaces/default", {"name": "settings"}
        self.api.call("POST", f"{default}/configmaps",
                      {"metadata": meta, "data": {"FROM_MAP": "kept"}})
        self.api.call("POST", f"{default}/secrets",
                      {"metadata": meta, "stringData": {"key": "kept-secret"}})
        self.api.call("POST", f"{default}/persistentvolumeclaims", {"metadata": meta, "spec": {
            "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}}})
        return self.lan.pod(
            self.api, "crashing", None, nodeSelector={"kubernetes.io/hostname": node},
            volumes=[{"name": "secret", "secret": {"secretName": "settings"}},
                     {"name": "data", "persistentVolumeClaim": {"claimName": "settings"}}],
            container={"envFrom": [{"configMapRef": meta}], "volumeMounts": [
                {"name": name, "mountPath": f"/{name}"} for name in ("secret", "data")]})

    def test_1_everything_reaches_everything(self):
        addresses = {node["metadata"]["name"]: node["status"]["addresses"][0]["address"]
                     for node in self.api.get("/api/v1/nodes")["items"]}
        self.assertEqual(addresses,
                         {"s1-node-0": "192.0.2.1", "w1": "192.0.2.4", "w2": "192.0.2.5"})
        self.check_matrix()
        for pod in self.pods:
            with pod.socket() as client:
                client.connect(("10.96.0.1", 443))

    def test_2_every_member_reaches_every_pod(self):
        for server, pod in itertools.product(self.servers, self.pods):
            self.assertEqual(server.api.get(f"{PODS}/{pod.name}/log"), f"I am {pod.name}\n")
        for pod in self.pods:
            self.assertIn(pod.marker, self.kubectl(self.servers[2], "exec", pod.name, "--", "env"))

    def test_2_a_copied_image_equals_the_loaded_one(self):
        file, directory, tar = images.file, images.directory, images.tar
        lower = tar(directory("t", 0o751, uid=7, gid=8), file("t/gone"), file("t/hidden/old"),
                    file("t/setuid", b"x", mode=0o4755), file("t/large", os.urandom(3 << 20)),
                    images.hardlink("t/link", "t/large"), images.symlink("t/to", "/nowhere"),
                    file("t/" + "é" * 120, b"long name"))
        upper = tar(file("t/.wh.gone"), file("t/hidden/.wh..wh..opq"), file("t/hidden/new"))
        archive = self.lan.directory / "layers.tar"
        archive.write_bytes(images.Image(images.busybox(), lower, upper).archive("layers:v1"))
        self.servers[0].skiff("image", "load", archive)
        script = ("find /t | sort | xargs stat -c '%N %a %u %g %F'; stat -c '%h %Y' /t/link;"
                  "md5sum /t/large")
        seen = []
        for node in "s1-node-0", "w1":
            made = image.pod(f"layers-{node}", script, nodeName=node)
            made["spec"]["containers"][0].update(image="layers:v1", imagePullPolicy="Never")
            name = self.api.call("POST", PODS, made)["metadata"]["name"]
            eventually(lambda name=name: self.api.phase(name), "Succeeded")
            status = self.api.get(f"{PODS}/{name}")["status"]["containerStatuses"][0]
            seen.append((self.api.get(f"{PODS}/{name}/log"), status["imageID"]))
        self.assertEqual(seen[0], seen[1])
        self.assertRegex(seen[1][0], r"(?s)^/t 751 7 8 .*/t/hidden/new .*/t/setuid 4755 ")
        self.assertNotRegex(seen[1][0], "gone|old")

    def test_3_failures_and_restarts_disturb_no_pod(self):
        stream = lan.LongStream(*self.pods[:2])
        self.addCleanup(stream.close)
        w1, w2 = self.workers
        crashing = self.pod_with_references("w1")

        w2.kill()
        stream.assert_flows()
        self.reaches(self.pods[0], self.services["b"]["clusterIP"], 80, TCP, "b")
        w2.start()

        self.servers[1].skiff("member", "lead", "s1")
        self.servers[0].kill()
        self.check_workers_follow("after-leader")
        with self.pods[0].socket() as client:
            client.connect(("10.96.0.1", 443))
        stream.assert_flows()
        self.servers[0].start()

        with self.lan.unplugged(w1):
            self.assertEqual(self.pods[0].ask(self.pods[1].ip, 8080, timeout=1), "timeout")
        stream.assert_flows()

        # Cut off from all servers, a worker keeps Services and DNS, also across its own restart.
        cut = f"blackhole {w1.host.ip}"
        for server in self.servers:
            server.host.sh(f"ip route add {cut}")
        w1.kill()
        w1.start()
        self.check_services(self.pods[:2])
        os.kill(crashing.pid, signal.SIGKILL)
        again = eventually(lambda: set(pids_with(crashing.marker)) - {crashing.pid}).pop()
        self.assertIn("FROM_MAP=kept", pathlib.Path(f"/proc/{again}/environ").read_text())
        self.assertEqual(pathlib.Path(f"/proc/{again}/root/secret/..data/key").read_text(), 
                         "kept-secret")
        stored = b"".join(path.read_bytes() for path in (w1.data / "worker").rglob("*")
                          if path.is_file())
        self.assertNotIn(b"kept-secret", stored)
        stream.assert_flows()
        for server in self.servers:
            server.host.sh(f"ip route del {cut}")
        self.check_workers_follow("after-partition")

        for machine in *self.servers, *self.workers:
            machine.stop()
            stream.assert_flows()
            machine.start()
        self.check_workers_follow("after-restarts")
        self.check_matrix()
        stream.assert_flows()
        for pod in self.pods:
            self.assertEqual(pids_with(pod.marker), [pod.pid])
            status = self.api.get(f"{PODS}/{pod.name}")["status"]
            self.assertEqual((status["podIP"], status["containerStatuses"][0]["restartCount"]),
                             (pod.ip, 0))

    def test_4_the_pods_of_a_dead_node_run_elsewhere(self):
        marker = f"moved-{os.getpid()}-{self.pods[0].marker[:8]}"
        spec = image.pod("", "exec sleep 1000", restartPolicy="Always", tolerations=[
            {"key": "node.kubernetes.io/unreachable", "operator": "Exists", "effect": "NoExecute",
             "tolerationSeconds": 1}])["spec"]
        spec["containers"][0]["env"] = [{"name": "MARKER", "value": marker}]
        spec["terminationGracePeriodSeconds"] = 1
        spec["affinity"] = {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [
            {"weight": 100, "preference": {"matchExpressions": [
                {"key": "kubernetes.io/hostname", "operator": "In", "values": ["w2"]}]}}]}}
        labels = {"app": "moved"}
        self.api.call("POST", "/apis/apps/v1/namespaces/default/deployments", {
            "metadata": {"name": "moved"},
            "spec": {"selector": {"matchLabels": labels},
                     "template": {"metadata": {"labels": labels}, "spec": spec}}})

        def running():
            listed = self.api.get(f"{PODS}?labelSelector=app=moved")["items"]
            return sorted((pod["spec"]["nodeName"] == "w2", "deletionTimestamp" in pod["metadata"])
                          for pod in listed if pod["status"]["phase"] == "Running")

        eventually(running, [(True, False)])
        old = eventually(lambda: pid_with(marker))
        with self.lan.unplugged(self.workers[1]):
            eventually(running, [(False, False), (True, True)], patience=150)
            self.assertIn(old, pids_with(marker))
        eventually(running, [(False, False)])
        self.assertNotIn(old, pids_with(marker))
        self.assertEqual(pids_with(self.pods[1].marker), [self.pods[1].pid])
        self.check_services(self.pods)

    def test_5_a_refused_join_changes_nothing_on_the_host(self):
        late = self.lan.worker("late")
        pod_range = ".".join(self.pods[0].ip.split(".")[:2]) + ".0.0/16"
        late.host.sh(f"ip route add {pod_range} dev eth0")
        state = "ip -o link; ip route; nft list ruleset; cat /proc/sys/net/ipv4/ip_forward"
        before = late.host.sh(state)
        joining = ("--server", self.servers[1].address, "--token", self.servers[1].token())
        self.assertRegex(late.refusal(*joining), "overlaps")
        self.assertEqual(self.api.ask("GET", "/api/v1/nodes/late")[0], 404)
        late.host.sh(f"ip address add {self.workers[0].host.ip}/32 dev lo")
        self.assertRegex(late.refusal(*joining, "--node-ip", self.workers[0].host.ip),
                         'in use by node "w1"')
        self.assertEqual(late.host.sh(state), before)
        self.assertFalse(late.data.exists(), [*map(str, late.data.rglob("*"))])


if __name__ == "__main__":
    lan.main()
