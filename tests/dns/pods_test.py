"""Real pods resolve names through cluster DNS. The host's resolver listens on its loopback.

The test runs in mount and network namespaces of its own, in which it replaces /etc/resolv.conf.
"""

import json
import pathlib
import subprocess
import tempfile

from dns_tools import Upstream
from support import image, isolate, require
from support.kubectl import KubectlTest, eventually, main

HOST_CONF = "nameserver 127.0.0.53\nsearch corp.test\n"
CLUSTER_CONF = ("search default.svc.cluster.local svc.cluster.local cluster.local corp.test\n"
                "nameserver 10.96.0.10\noptions ndots:5\n")
PODS = {
    "first": {"hostname": "db-0", "subdomain": "db", "setHostnameAsFQDN": True},
    "default": {"dnsPolicy": "Default"},
    "host": {"hostNetwork": True},
    "host-first": {"hostNetwork": True, "dnsPolicy": "ClusterFirstWithHostNet"},
    "none": {"dnsPolicy": "None", "dnsConfig": {"nameservers": ["127.0.0.1"], "searches": ["a.b"]}},
    "process": {"runtimeClassName": "process"},
}


class PodsResolve(KubectlTest):
    @classmethod
    def setUpClass(cls):
        cls.conf = pathlib.Path(cls.enterClassContext(tempfile.NamedTemporaryFile()).name)
        cls.conf.write_text(HOST_CONF, encoding="utf-8")
        subprocess.run(["mount", "--bind", cls.conf, "/etc/resolv.conf"], check=True)
        cls.upstream = Upstream("127.0.0.53", 53)
        super().setUpClass()
        cls.create(*(image.pod(name, **spec) for name, spec in PODS.items()))

    def run_in(self, pod, command):
        return self.kubectl("exec", pod, "--", "sh", "-c", f"{command} || true")[0]

    def lookup(self, pod, name):
        return self.run_in(pod, f"busybox nslookup -type=a {name}")

    def test_resolv_conf_follows_the_policy(self):
        for pod, expected in {"first": CLUSTER_CONF, "host-first": CLUSTER_CONF,
                              "process": CLUSTER_CONF,
                              "default": "search corp.test\nnameserver 10.96.0.10\n",
                              "host": "search corp.test\nnameserver 127.0.0.53\n",
                              "none": "search a.b\nnameserver 127.0.0.1\n"}.items():
            self.assertEqual(self.run_in(pod, "cat /etc/resolv.conf"), expected, pod)
        self.assertEqual(pathlib.Path("/etc/resolv.conf").read_text(encoding="utf-8"), HOST_CONF)

    def test_cluster_names(self):
        for pod in ("first", "host-first"):
            self.assertIn("Address: 10.96.0.1\n",
                          self.lookup(pod, "kubernetes.default.svc.cluster.local"), pod)
        self.assertIn("10.96.0.1 ", self.run_in("process", "getent ahostsv4 kubernetes"))
        self.assertEqual(self.run_in("process", "dig +short +tcp +search kube-dns.kube-system"),
                         "10.96.0.10\n")

    def test_pod_name_in_a_headless_service(self):
        name = "db-0.db.default.svc.cluster.local"
        self.assertEqual(self.run_in("first", "busybox hostname"), f"{name}\n")
        self.kubectl("label", "pod", "first", "app=db")
        self.kubectl("create", "service", "clusterip", "db", "--clusterip=None")
        address = json.loads(self.kubectl("get", "pod", "first", "-ojson")[0])["status"]["podIP"]
        eventually(lambda: f"Address: {address}\n" in self.lookup("default", name))

    def test_other_names_follow_the_hosts_resolv_conf(self):
        for pod in ("first", "default"):
            self.assertIn("Address: 192.0.2.1\n", self.lookup(pod, f"{pod}.test."), pod)
        other = Upstream("127.0.0.54", 53)
        self.addCleanup(self.conf.write_text, HOST_CONF, encoding="utf-8")
        self.conf.write_text("nameserver 127.0.0.54\n", encoding="utf-8")
        eventually(lambda: self.lookup("first", "zero-ttl.test.") and other.seen)


if __name__ == "__main__":
    require(root=True)
    isolate(mounts=True)
    main()
