"""A worker in this process joins a cluster in this process, over TLS."""
import tempfile
import unittest

import skiff
from simulated import SOON, job


class WorkerTest(unittest.TestCase):
    def test_a_worker_joins_and_runs_a_job(self):
        with tempfile.TemporaryDirectory() as directory, \
                skiff.Cluster(f"{directory}/server", nodes=0, listen="127.0.0.1:0") as cluster:
            token = skiff.create_join_token(f"{directory}/server", ttl=600)
            with skiff.Worker(f"{directory}/worker", cluster.url, token, name="edge",
                              labels={"rack": "a"}, runtime="fake") as worker:
                self.assertEqual((worker.name, worker.node_ip), ("edge", "127.0.0.1"))
                self.assertEqual(cluster.get("node", "edge")["metadata"]["labels"]["rack"], "a")
                result = cluster.run_job(job("hello", "from afar"), timeout=SOON)
                self.assertIn(b"from afar", cluster.logs(result.containers[0].pod))
                with self.assertRaisesRegex(skiff.AlreadyExistsError, "kubectl delete node edge"):
                    skiff.Worker(f"{directory}/twin", cluster.url, token, name="edge",
                                 runtime="fake")
            worker.close()


if __name__ == "__main__":
    unittest.main()
