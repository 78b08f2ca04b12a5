"""A kubelet serves the cluster that it reports to, and no other copy of that cluster."""

import support
from backups.backup_case import BackupCase, skiff
from support import eventually, image, machines

REJECTED = "does not report to this cluster"


class TrialTest(BackupCase):
    def log(self, server):
        return str(server.api.ask("GET", f"{machines.PODS}/db/log")[1])

    def test_a_worker_rejects_a_trial_and_follows_a_recovery(self):
        self.configure(images=False)
        original = self.server_with_image(nodes=0)
        self.addCleanup(skiff, "reset", "--data-dir", self.directory / "w")
        worker = machines.Worker(self.directory, "w", self.addCleanup, "--name", "w", "--node-ip",
                                 "192.0.2.1", "--eviction-hard", "none", host=self.host)
        worker.join(original)
        data = self.run_pod(original, "db", "echo live; sleep 1000",
                            {"pre-hook": "echo ran >> /data/hooks"})
        self.create(original)
        self.restore("copy")
        copy = self.server(data="copy", nodes=0).start()
        self.assertRegex(self.create(copy, code=1), f"pre-hook.*{REJECTED}.*claim.*{REJECTED}")
        self.assertIn(REJECTED, self.log(copy))
        self.assertEqual((data / "hooks").read_text(), "ran\n")
        eventually(lambda: self.log(original), "live\n")

        # The two swap their addresses, so the worker now reaches the copy.
        for server in original, copy:
            server.stop()
        original.data, copy.data = copy.data, original.data
        recovered, former = original.start(), copy.start()
        eventually(lambda: self.log(recovered), "live\n")
        self.assertIn(REJECTED, self.log(former))
        recovered.stop()
        worker.stop()
        worker.start()
        self.assertIn(REJECTED, self.log(former))

    def test_a_trial_does_not_reach_the_nodes_of_a_member(self):
        self.configure()
        a, b = (self.server("--runtime", "fake", name=name) for name in "ab")
        a.start().add_member(b)
        a.api.call("POST", machines.PODS, image.pod("db", nodeName="b-node-0"))
        eventually(lambda: a.api.ask("GET", f"{machines.PODS}/db/log")[0], 200)
        lease = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/b-node-0"
        eventually(lambda: a.api.ask("GET", lease)[0], 200)
        self.create(a)
        self.restore("trial")
        trial = self.server("--runtime", "fake", data="trial").start()
        # The server's own check protects kubelets of older releases too.
        self.assertIn(f"{REJECTED}, which was restored", self.log(trial))
        trial.api.call("DELETE", lease)
        self.assertIn(f"node b-node-0 {REJECTED}", self.log(trial))


if __name__ == "__main__":
    support.require(root=True)
    support.main()
