"""The virtual clock that advances by itself: what it skips, and that it comes to rest."""
import datetime
import threading
import time
import unittest

import skiff
import support
from simulated import SOON, config_map, job, pod


def cron_job(name, schedule, run_seconds):
    return {"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": name},
            "spec": {"schedule": schedule,
                     "jobTemplate": {"spec": job("", run_seconds=run_seconds)["spec"]}}}


def server(name, probe=None, **annotations):
    made = pod(name, **annotations)
    made["spec"]["restartPolicy"] = "Always"
    made["spec"]["containers"][0].update(probe or {})
    return made


class AutoAdvance(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(
            skiff.Cluster(runtime="fake", clock="virtual", auto_advance=True, nodes=2))

    def lead(self):
        """Returns by how many seconds the cluster's clock is ahead of the machine's."""
        return (self.cluster.now - datetime.datetime.now(datetime.UTC)).total_seconds()

    def lead_at_rest(self):
        """Waits until half a second passes without a jump."""
        def rests():
            before = self.lead()
            time.sleep(0.5)
            return abs(self.lead() - before) < 0.4

        support.eventually(rests)
        return self.lead()

    def restarts(self, name):
        statuses = self.cluster.get("pod", name)["status"].get("containerStatuses")
        return statuses[0]["restartCount"] if statuses else 0

    def run_for(self, seconds):
        self.cluster.create(job("long", run_seconds=seconds))
        self.assertTrue(self.cluster.wait_job("long", timeout=SOON).succeeded)

    def test_it_keeps_pace_and_does_not_jump_without_a_reason(self):
        began = self.cluster.now
        self.cluster.create(server("web"))
        self.cluster.create(job("endless", run_seconds=None))
        self.cluster.create(job("too-long", run_seconds=1e9))
        self.cluster.create(cron_job("rare", f"0 {(began.hour + 12) % 24} * * *", 60))
        support.eventually(lambda: (self.cluster.now - began).total_seconds() > 0.5)
        self.assertLess(abs(self.lead_at_rest()), SOON)

    def test_it_stops_at_the_end_of_a_job(self):
        self.run_for(86400)
        self.assertAlmostEqual(self.lead_at_rest(), 86400, delta=SOON)

    def test_back_offs_and_deadlines(self):
        failing, late = job("failing", exit_code=1), job("late", run_seconds=None)
        failing["spec"]["backoffLimit"] = 6
        late["spec"]["activeDeadlineSeconds"] = 7200
        for manifest, reason in ((failing, "BackoffLimitExceeded"), (late, "DeadlineExceeded")):
            name = self.cluster.create(manifest)["metadata"]["name"]
            self.assertEqual(self.cluster.wait_job(name, timeout=SOON).reason, reason)

    def test_pods_that_never_recover_stop_causing_jumps(self):
        probe = {"tcpSocket": {"port": 80}}
        self.cluster.create(server("crashing", run_seconds=0, exit_code=1))
        self.cluster.create(server("dying", {"livenessProbe": probe}, fail="liveness"))
        self.cluster.create(server("unready", {"readinessProbe": probe}, fail="readiness"))
        support.eventually(lambda: min(map(self.restarts, ("crashing", "dying"))) > 10)
        self.assertLess(self.lead_at_rest(), 3600)

    def test_a_cron_job_runs_once_and_then_in_real_time(self):
        self.cluster.create(cron_job("often", "*/10 * * * *", 1500))
        support.eventually(lambda: "lastSuccessfulTime" in
                           self.cluster.get("cronjob", "often").get("status", {}))
        self.assertLess(self.lead_at_rest(), 600 + 1500 + SOON)
        self.assertEqual(len(self.cluster.list("jobs")), 3)

    def test_termination_and_eviction(self):
        self.cluster.create(server("lost"))
        self.cluster.wait("pod", "lost", "condition=Ready", timeout=SOON)
        self.cluster.kill_node(self.cluster.get("pod", "lost")["spec"]["nodeName"])
        support.eventually(
            lambda: "deletionTimestamp" in self.cluster.get("pod", "lost")["metadata"])
        slow = server("slow", {"lifecycle": {"preStop": {"sleep": {"seconds": 900}}}})
        slow["spec"]["terminationGracePeriodSeconds"] = 1000
        self.cluster.create(slow)
        self.cluster.wait("pod", "slow", "condition=Ready", timeout=SOON)
        self.cluster.delete("pod", "slow")
        self.cluster.wait("pod", "slow", "delete", timeout=SOON)

    def test_a_node_of_an_outside_client_stays_ready(self):
        self.cluster.create({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "outside"},
                             "spec": {"unschedulable": True},
                             "status": {"conditions": [{"type": "Ready", "status": "True"}]}})
        self.run_for(7200)
        self.cluster.wait("node", "outside", "condition=Ready", timeout=0)
        self.cluster.advance(120)
        self.cluster.wait("node", "outside", "condition=Ready=Unknown", timeout=0)

    def test_a_client_that_keeps_writing_does_not_hold_the_clock(self):
        done = threading.Event()

        def write():
            while not done.wait(0.02):
                self.cluster.apply(config_map("busy", at=str(time.monotonic())))

        writer = threading.Thread(target=write)
        writer.start()
        self.addCleanup(writer.join)
        self.addCleanup(done.set)
        self.run_for(7200)

    def test_restoring_and_closing_during_a_jump(self):
        self.cluster.create(server("probed", {"livenessProbe": {"tcpSocket": {"port": 80},
                                                                "periodSeconds": 1}}))
        saved = self.cluster.save()
        self.cluster.create(job("month", run_seconds=29 * 86400))
        support.eventually(lambda: self.lead() > 600)
        self.cluster.restore(saved)
        self.assertLess(self.lead_at_rest(), SOON)
        self.cluster.create(job("month", run_seconds=29 * 86400))
        support.eventually(lambda: self.lead() > 600)
        self.cluster.close()

    def test_other_clusters_reject_the_option(self):
        for options, message in (({"runtime": "fake"}, "a virtual clock"),
                                 ({"runtime": "fake", "clock": "virtual", "members": 3}, "member"),
                                 ({"runtime": "process", "clock": "virtual"}, "runtime fake")):
            with self.assertRaisesRegex(skiff.InvalidError, "auto_advance: .*" + message):
                skiff.Cluster(auto_advance=True, **options)


if __name__ == "__main__":
    support.main()
