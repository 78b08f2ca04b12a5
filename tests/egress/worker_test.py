"""Egress rules on a worker, which has only a node's rights and may lose its server."""

import signal
import unittest

import skiff
from support import PATIENCE, eventually, internet, lan, machines, temporary_directory
from support.hosts import server_of
from support.real_cluster import Pod, pid_with

from images import rootfs

SITE, PRIVATE = "203.0.113.10", "10.9.8.7"


class Worker(unittest.TestCase):
    def test_rules_and_refusals_also_after_a_restart_without_the_server(self):
        net, work = internet.Internet(self.addCleanup), temporary_directory(self.addCleanup)
        net.site("a.example", SITE)
        net.add_addresses(PRIVATE)
        net.serve_files(work)
        (work / "page").write_text("page\n")
        self.addCleanup(lan.remove_cgroups, work / "w1")
        server = machines.Server(work, "s1", self.addCleanup, ip=internet.HOST).start()
        worker = machines.Worker(work, "w1", self.addCleanup, "--name", "w1").join(server)
        cluster = self.enterContext(skiff.connect(server.kubeconfig))
        image = skiff.Image.from_rootfs(rootfs.with_busybox(work / "root"))
        job = cluster.run(image, f"wget -qO- a.example/page; wget -q {PRIVATE}; sleep 1000",
                          network=skiff.Allow("a.example"), env={"MARKER": str(work)})
        eventually(lambda: b"refused" in job.logs())
        self.assertIn(b"page\n", job.logs())
        self.assertEqual([each.destination for each in job.refusals()], [f"{PRIVATE}:80"])

        pod = Pod("job", pid_with(f"MARKER={work}"), None)
        self.addCleanup(pod.close)
        server.stop(signal.SIGKILL)
        worker.stop(signal.SIGKILL)
        worker.launch("node", *worker.flags)
        eventually(lambda: pod.sh("busybox wget -qO- a.example/page || true"), "page\n")
        self.assertEqual(server_of(pod.ask(PRIVATE, 80, timeout=PATIENCE)), "refused")


if __name__ == "__main__":
    internet.main()
