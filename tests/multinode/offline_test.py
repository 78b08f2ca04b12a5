"""A worker with a real pod that restarts while no server is reachable."""

import pathlib
import unittest
import uuid

from support import eventually, image, lan
from support.machines import PODS
from support.real_cluster import pid_with


class OfflineRestart(unittest.TestCase):
    def test_a_projected_token_is_renewed_when_the_server_is_back(self):
        network = lan.Lan(self.addCleanup)
        server = network.server("s1").start()
        image.write_image(network.directory / "image.tar")
        server.skiff("image", "load", network.directory / "image.tar")
        worker = network.worker("w1").join(server)
        marker = uuid.uuid4().hex
        pod = image.pod(
            "holder", "exec sleep 1000", nodeName="w1", automountServiceAccountToken=False,
            volumes=[{"name": "vault", "projected": {"sources": [
                {"serviceAccountToken": {"path": "token", "audience": "vault"}}]}}])
        pod["spec"]["containers"][0].update(
            env=[{"name": "MARKER", "value": marker}],
            volumeMounts=[{"name": "vault", "mountPath": "/vault"}])
        server.api.call("POST", PODS, pod)
        eventually(lambda: server.api.phase("holder"), "Running")
        token = pathlib.Path(f"/proc/{eventually(lambda: pid_with(marker))}/root/vault/token")
        first = token.read_text()

        server.kill()
        worker.kill()
        worker.start()
        eventually(lambda: "no token for pod" in worker.log())
        self.assertEqual(token.read_text(), first)
        server.start()
        eventually(lambda: token.read_text() != first)


if __name__ == "__main__":
    lan.main()
