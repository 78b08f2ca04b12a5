"""Backups to SeaweedFS ($WEED), which checks the signatures. run_s3.sh starts this."""

import os
import pathlib

import support
from backups import seaweedfs
from backups.backup_case import BackupCase, skiff
from etcd.etcd_members import make_certificate
from support import eventually

TLS_PORT = 8443


def peak_bytes(server):
    status = pathlib.Path(f"/proc/{server.process.pid}/status").read_text()
    return int(status.split("VmHWM:")[1].split()[0]) << 10


class S3Test(BackupCase):
    def start_storage(self):
        make_certificate(self.directory, "ca")
        make_certificate(self.directory, "s3", "ca")
        return seaweedfs.start(self.directory, self.addCleanup, f"-s3.port.https={TLS_PORT}",
                               f"-s3.cert.file={self.directory}/s3.crt",
                               f"-s3.key.file={self.directory}/s3.key")

    def test_backup_retention_and_restore(self):
        with self.host.entered():
            weed = self.start_storage()
            s3 = {"endpoint": seaweedfs.ENDPOINT, "bucket": "bucket", "prefix": "site/one",
                  "partSizeMiB": 5, "accessKeyID": "id", "secretAccessKey": "secret/+"}
            self.configure(s3={**s3, "secretAccessKey": "wrong"})
            self.assertIn("SignatureDoesNotMatch",
                          skiff("backup", "list", "--backup-config", self.config, code=1))
            s3["endpoint"] = f"https://127.0.0.1:{TLS_PORT}"
            self.configure(s3=s3)
            self.assertIn("certificate",
                          skiff("backup", "list", "--backup-config", self.config, code=1))
            self.configure(s3={**s3, "caFile": str(self.directory / "ca.crt")}, keep=1)
            server = self.server_with_image()
            data = self.run_pod(server, "db")
            self.create(server)
            first, before = self.listed(), peak_bytes(server)
            (data / "rows").write_bytes(rows := os.urandom(100 << 20))
            self.create(server)
            growth = peak_bytes(server) - before
            print(f"peak memory grew by {growth >> 20} MiB")
            self.assertLess(growth, 50 << 20)
            self.assertEqual(list(self.listed().values()), ["complete"])
            self.assertNotEqual(self.listed(), first)
            self.restore("new")
            restored = self.directory / "new" / data.relative_to(server.data) / "rows"
            self.assertTrue(restored.read_bytes() == rows)
            weed.kill()
            weed.wait()
            self.assertIn("connection refused", self.create(server, code=1))
            eventually(lambda: "connection refused" in self.events(server, "BackupFailed"))


if __name__ == "__main__":
    support.main()
