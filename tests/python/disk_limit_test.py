"""The ephemeral-storage limit of a strict pod, which no writer can overrun."""
import os
import subprocess
from typing import ClassVar

from real_pods import RealPodTest, main, output_of, pod, shell
from support import eventually

MIB = 1 << 20
MOUNTS = [{"name": "d", "mountPath": "/disk"}]


def has_loop_device(uid):
    return uid in subprocess.check_output(["losetup"], text=True)


def limited(command, limit="16Mi", **fields):
    return shell(command, resources={"limits": {"ephemeral-storage": limit}}, **fields)


class DiskLimits(RealPodTest):
    images: ClassVar = {"plain:v1": {"Volumes": {"/empty": {}}}}

    def start_strict(self, name, *containers, **spec):
        manifest = pod(name, *containers, **spec)
        manifest["metadata"]["annotations"] = {"skiff.dev/strict": "true"}
        return self.cluster.create(manifest)["metadata"]["uid"]

    def test_every_writable_path_is_bounded(self):
        paths = "/file /empty/file /disk/file /part/file /etc/hosts /dev/termination-log"
        script = f"""
            for path in {paths}; do
              dd if=/dev/zero of=$path bs=1M count=64 2>&1 | grep -c 'No space left'
              stat -c %s $path; : >$path
            done; echo bye >/dev/termination-log"""
        mounts = [{"name": "disk", "mountPath": "/disk"},
                  {"name": "disk", "mountPath": "/part", "subPath": "part"}]
        for host_users in True, False:
            name = f"writer-{host_users}".lower()
            uid = self.start_strict(name, limited(script, volumeMounts=mounts),
                                    hostUsers=host_users,
                                    volumes=[{"name": "disk", "emptyDir": {}}])
            lines = output_of(self.cluster, name)
            self.assertEqual(lines[::2], ["1"] * 6)
            for size in lines[1::2]:
                self.assertTrue(14 * MIB < int(size) <= 16 * MIB, size)
            status = self.cluster.get("pod", name)["status"]["containerStatuses"][0]
            self.assertEqual(status["state"]["terminated"]["message"], "bye\n")
            eventually(lambda uid=uid: has_loop_device(uid), False)

    def test_a_container_that_filled_the_disk_restarts_with_its_volume(self):
        script = "cat /disk/note && exit; echo kept >/disk/note; cat /dev/zero >/file"
        self.start_strict("again", limited(script, volumeMounts=MOUNTS),
                          restartPolicy="OnFailure", volumes=[{"name": "d", "emptyDir": {}}])
        self.assertEqual(output_of(self.cluster, "again"), ["kept"])

    def test_the_size_limit_of_a_volume_is_still_measured(self):
        script = "exec sleep 1000"
        uid = self.start_strict("large", limited(script, volumeMounts=MOUNTS),
                                volumes=[{"name": "d", "emptyDir": {"sizeLimit": "1Mi"}}])
        eventually(lambda: has_loop_device(uid))
        self.cluster.wait("pod", "large", "condition=Ready", timeout=60)
        self.cluster.exec("large", "dd if=/dev/zero of=/disk/file bs=1M count=2")
        eventually(lambda: self.cluster.get("pod", "large")["status"].get("reason"), "Evicted")

    def test_the_smallest_and_a_huge_limit(self):
        for limit in "200Ki", "1Ei":
            container = limited("echo ran", limit)
            container["resources"]["requests"] = {"ephemeral-storage": "1"}
            self.start_strict(limit.lower(), container)
            self.assertEqual(output_of(self.cluster, limit.lower()), ["ran"])

    def test_the_termination_message_outlives_the_disk_of_a_pod_that_keeps_its_files(self):
        manifest = pod("keeper", limited("echo bye >/dev/termination-log"))
        manifest["metadata"]["annotations"] = {"skiff.dev/strict": "true",
                                               "skiff.dev/keep-files": "true"}
        uid = self.cluster.create(manifest)["metadata"]["uid"]
        output_of(self.cluster, "keeper")
        eventually(lambda: has_loop_device(uid), False)
        [record] = self.directory.glob(f"data/nodes/*/linux/{uid}/main.0/termination")
        self.assertEqual(record.read_text(), "bye\n")

    def test_inputs_reach_a_user_namespace_below_another_users_private_directory(self):
        os.chown(self.directory, 12345, 12345)
        self.addCleanup(os.chown, self.directory, 0, 0)
        result = self.cluster.run("plain:v1", "cat - in >out", files={"in": "b"}, stdin="a",
                                  outputs=["out"], user=1000, user_namespace=True, strict=True,
                                  disk="16Mi").result(60)
        self.assertEqual(result.files, {"out": b"ab"}, result.message)

    def test_a_result_says_that_rotation_dropped_output(self):
        script = f"yes {'x' * 4000} | head -c {56 * MIB}; echo end >&2"
        result = self.cluster.run("plain:v1", script).result(120)
        dropped = 56 * MIB - len(result.stdout)
        self.assertEqual(result.stderr.decode().splitlines(), [
            f"skiff: log rotation dropped the first {dropped} bytes of stdout and stderr", "end"])

    def test_a_process_pod_is_rejected(self):
        self.start_strict("process", limited("true"), runtimeClassName="process")
        eventually(lambda: "can overrun the ephemeral-storage limit"
                   in self.cluster.get("pod", "process")["status"].get("message", ""))


if __name__ == "__main__":
    main()
