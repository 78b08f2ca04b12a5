"""A server with real pods on a host of its own, and helpers for its backups."""

import io
import json
import subprocess
import tarfile
import unittest

from support import SKIFF, eventually, image, machines, real_cluster, temporary_directory

CLAIMS = "/api/v1/namespaces/default/persistentvolumeclaims"


def skiff(*words, code=0):
    """Returns both output streams."""
    ran = subprocess.run([SKIFF, *words], text=True, stdout=subprocess.PIPE,
                         stderr=subprocess.STDOUT, check=False)
    assert ran.returncode == code, f"{words} ended with {ran.returncode}: {ran.stdout}"
    return ran.stdout


class BackupCase(unittest.TestCase):
    def setUp(self):
        self.directory = temporary_directory(self.addCleanup)
        self.backups = self.directory / "backups"
        self.config = self.directory / "backup.yaml"
        self.host, _ = real_cluster.host_on_a_lan(self.addCleanup)

    def configure(self, **fields):
        if "s3" not in fields:
            fields.setdefault("directory", str(self.backups))
        self.config.write_text(json.dumps(fields))

    def mount(self, path, size):
        path.mkdir(exist_ok=True)
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}", "none", path], check=True)
        self.addCleanup(subprocess.run, ["umount", "-l", path], check=True)
        return path

    def server(self, *flags, name="a", data=None, command="server", nodes=1):
        """Returns a server that has not been started."""
        data = self.directory / (data or name)
        self.addCleanup(skiff, "reset", "--data-dir", data)
        server = machines.Server(self.directory, name, self.addCleanup, "--nodes", str(nodes),
                                 "--backup-config", self.config, "--eviction-hard", "none", *flags,
                                 host=self.host, command=command)
        server.data = data
        return server

    def server_with_image(self, *flags, **options):
        server = self.server(*flags, **options)
        image.load_image(server.data, self.directory / "image.tar")
        return server.start()

    def sized_class(self, server):
        server.api.call("POST", "/apis/storage.k8s.io/v1/storageclasses", {
            "metadata": {"name": "sized"}, "provisioner": "local-path.skiff.dev",
            "volumeBindingMode": "WaitForFirstConsumer", "parameters": {"enforceSize": "true"}})
        return "sized"

    def run_pod(self, server, name, script="sleep 1000", annotations=None, **claim):
        """Runs a pod that has a claim of the same name at /data. Returns the claim's directory."""
        server.api.call("POST", CLAIMS, {"metadata": {"name": name}, "spec": {
            "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "16Mi"}},
            **claim}})
        pod = image.pod(name, script, restartPolicy="Always",
                        volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": name}}])
        pod["metadata"]["annotations"] = {f"backup.skiff.dev/{key}": value
                                          for key, value in (annotations or {}).items()}
        pod["spec"]["containers"][0]["volumeMounts"] = [{"name": "data", "mountPath": "/data"}]
        server.api.call("POST", machines.PODS, pod)
        eventually(lambda: server.api.phase(name), "Running")
        volume = server.api.get(f"{CLAIMS}/{name}")["spec"]["volumeName"]
        return next(self.directory.glob(f"*/nodes/*/local-path/{volume}"))

    def simulated_claim(self, server):
        server.api.call("POST", CLAIMS, {"metadata": {"name": "db"}, "spec": {
            "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}}})
        server.api.call("POST", machines.PODS, image.pod(
            "db", volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "db"}}]))
        return eventually(lambda: server.api.get(f"{CLAIMS}/db")["spec"].get("volumeName"))

    def load_small_image(self, data, name, content=b"content"):
        """Loads an image that has only the file /payload."""
        layer = io.BytesIO()
        with tarfile.open(fileobj=layer, mode="w") as archive:
            image.add_entry(archive, "payload", content)
        image.write_archive(self.directory / "small.tar", layer.getvalue(), [([name], {})])
        skiff("image", "load", "--data-dir", data, self.directory / "small.tar")

    def verify(self, server, *words, code=0):
        return skiff("backup", "verify", "--data-dir", server.data, *words, code=code)

    def create(self, server, code=0):
        return skiff("backup", "create", "--data-dir", server.data, code=code)

    def listed(self):
        """Returns the states by name."""
        lines = skiff("backup", "list", "--backup-config", self.config).splitlines()[1:]
        return dict(line.split()[:2] for line in lines)

    def restore(self, data, *words, code=0):
        return skiff("backup", "restore", "--backup-config", self.config, "--data-dir",
                     self.directory / data, *words, code=code)

    def wipe(self, server):
        server.stop()
        skiff("reset", "--data-dir", server.data, "--delete-data")

    def events(self, server, reason):
        listed = server.api.get(f"/api/v1/events?fieldSelector=reason={reason}")
        return " ".join(event["message"] for event in listed["items"])

    def metric(self, server, name):
        lines = server.api.get("/metrics").splitlines()
        return next(float(line.split()[-1]) for line in lines if line.startswith(name))
