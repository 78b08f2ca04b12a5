"""An ordinary user's application comes from a manifest directory, and returns from a backup."""

import json
import os
import shutil

import support
from backups.backup_case import BackupCase
from support import SKIFF, eventually, image, machines

USER = 41234
SCRIPT = """
[ -e /data/sealed ] || {
  mkdir /data/sealed; echo 42 > /data/sealed/rows; busybox chown -R %s /data/sealed
  busybox chmod 0 /data/sealed/rows /data/sealed; echo written; exec sleep 1000; }
echo $(cat /data/sealed/rows) $(stat -c '%%u %%a' /data/sealed/rows); exec sleep 1000"""


class RootlessTest(BackupCase):
    def become_user(self, subordinate_ids):
        """Returns a program that runs skiff as the user, with account files of its own."""
        home = self.directory
        shutil.copy(SKIFF, home / "skiff")
        (home / "passwd").write_text(f"root:x:0:0::/root:/bin/sh\nuser:x:{USER}:{USER}::{home}:\n")
        (home / "ids").write_text(subordinate_ids)
        program = home / "as-user"
        program.write_text(f"""#!/bin/sh
            exec unshare --mount sh -ec 'cd {home}; mount --bind passwd /etc/passwd
              mount --bind ids /etc/subuid; mount --bind ids /etc/subgid
              exec setpriv --reuid={USER} --regid={USER} --clear-groups env -i HOME={home} \\
                PATH=/usr/bin:/usr/sbin SKIFF_ROOTLESS_NETWORK=host ./skiff "$@"' sh "$@"
            """)
        program.chmod(0o755)
        os.chown(home, USER, USER)
        return program

    def round_trip(self, subordinate_ids, owner):
        self.configure()
        manifests = self.directory / "manifests"
        manifests.mkdir()
        image.write_image(manifests / "image.tar")
        pod = image.pod("db", SCRIPT % owner, restartPolicy="Always",
                        volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "db"}}])
        pod["spec"]["containers"][0]["volumeMounts"] = [{"name": "data", "mountPath": "/data"}]
        (manifests / "pod.json").write_text(json.dumps(pod))
        (manifests / "claim.yaml").write_text(
            "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: db}, spec: "
            "{accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}")
        server = machines.Server(self.directory, "a", self.addCleanup, "--nodes", "1",
                                 "--backup-config", self.config, "--eviction-hard", "none",
                                 "--runtime", "linux", host=self.host, command="dev")
        server.binary = self.become_user(subordinate_ids)
        self.addCleanup(server.skiff, "reset")
        self.addCleanup(server.kill)

        def log():
            return server.api.ask("GET", f"{machines.PODS}/db/log")[1]

        server.start("--manifest-dir", manifests)
        eventually(log, "written\n")
        self.assertIn("claims: 1", server.skiff("backup", "create"))
        server.stop()
        server.skiff("reset", "--delete-data")
        self.assertIn("claims: 1, images: 1",
                      server.skiff("backup", "restore", "--from", self.backups))
        server.start()
        eventually(log, f"42 {owner} 0\n")

    def test_with_subordinate_ids(self):
        self.round_trip("user:300000:65536\n", owner=70)

    def test_without_subordinate_ids(self):
        self.round_trip("", owner=0)


if __name__ == "__main__":
    support.require("newuidmap", root=True)
    support.main()
