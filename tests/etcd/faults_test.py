"""An etcd that is full, unreachable or compacted."""

import signal
import unittest

from etcd_members import MAPS, Etcd, config_map
from support import eventually, temporary_directory


class Faults(unittest.TestCase):
    def setUp(self):
        self.directory = temporary_directory(self.addCleanup)

    def test_a_full_etcd_refuses_writes_with_the_remedy_and_serves_reads(self):
        etcd = Etcd(self.directory, self.addCleanup, flags=["--quota-backend-bytes=3000000"])
        server = etcd.server("a", self.addCleanup).start()
        for number in range(100):
            status, answer = server.api.ask("POST", MAPS, config_map(f"m{number}", "x" * 400_000))
            if status != 201:
                break
        self.assertEqual(status, 429, answer)
        self.assertRegex(answer["message"], "etcd is full .*etcdctl alarm disarm")
        self.assertEqual(server.api.ask("GET", f"{MAPS}/m0")[0], 200)

    def test_an_unreachable_etcd_is_named_and_the_server_recovers(self):
        etcd = Etcd(self.directory, self.addCleanup)
        server = etcd.server("a", self.addCleanup).start()
        etcd.kill(0)
        late = etcd.server("b", self.addCleanup)
        late.launch(*late.words)
        status, answer = server.api.ask("POST", MAPS, config_map("lost"))
        self.assertEqual(status, 503)
        self.assertIn(f"cannot reach etcd: {etcd.urls[0]}", answer["message"])
        self.assertEqual(late.process.wait(60), 1)
        self.assertIn("connection refused", late.log())
        etcd.start(0)
        eventually(lambda: server.api.ask("POST", MAPS, config_map("lost"))[0], 201)

    def test_a_server_that_missed_compacted_changes_loads_everything_again(self):
        etcd = Etcd(self.directory, self.addCleanup)
        writer = etcd.server("a", self.addCleanup, "--datastore-compaction-interval", "200ms")
        writer.start()
        paused = etcd.server("b", self.addCleanup).start()
        version = writer.api.call("POST", MAPS, config_map("gone"))["metadata"]["resourceVersion"]
        paused.api.get(f"{MAPS}/gone")
        paused.process.send_signal(signal.SIGSTOP)
        etcd.kill(0)
        etcd.start(0)
        eventually(lambda: writer.api.ask("DELETE", f"{MAPS}/gone")[0] in (200, 404))
        writer.api.call("POST", MAPS, config_map("new"))
        missed = etcd.revision()
        writer.api.call("POST", MAPS, config_map("newer"))
        eventually(lambda: b"compacted" in etcd.ctl("get", "x", f"--rev={missed}",
                                                    check=False).stderr)
        paused.process.send_signal(signal.SIGCONT)
        names = {item["metadata"]["name"] for item in paused.api.get(MAPS)["items"]}
        self.assertEqual(names - {"kube-root-ca.crt"}, {"new", "newer"})
        _, events = paused.api.ask("GET", f"{MAPS}?watch=1&resourceVersion={version}")
        self.assertIn('"code":410', str(events))


if __name__ == "__main__":
    unittest.main()
