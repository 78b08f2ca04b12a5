"""The mounts and devices of a container match those of containerd and runc."""
import os
import pathlib
import stat
import tempfile
import unittest
from typing import ClassVar

from real_pods import RealPodTest, main, shell
from simulated import config_map
from support import eventually


def mounts(**paths):
    return [{"name": name, "mountPath": path} for name, path in paths.items()]


def empty_dirs(*names):
    return [{"name": name, "emptyDir": {}} for name in names]


def host_path(name, path, **fields):
    return {"name": name, "hostPath": {"path": str(path), **fields}}


class MountTest(RealPodTest):
    images: ClassVar = {"plain:v1": {},
                        "volumes:v1": {"Volumes": {"/seeded/": {}, "empty": {}, "/missing": {},
                                                   "/config/data": {}}}}
    links: ClassVar = {"etc/resolv.conf": "../run/resolve/stub.conf",
                       "dangling": "/absent/directory"}

    def test_a_mount_listed_before_its_parent_receives_the_writes(self):
        child = self.directory / "child"
        self.run_pod(shell("echo kept > /a/b/file", volumeMounts=mounts(c="/a/b", p="//a/./")),
                     volumes=[host_path("c", child), *empty_dirs("p")])
        self.assertEqual((child / "file").read_text(), "kept\n")

    def test_mounts_nested_in_a_config_map_survive_its_update(self):
        self.cluster.create(config_map("outer", old="old"))
        self.cluster.create(config_map("inner", key="inner"))
        nested = [{"name": "inner", "mountPath": "/app/file", "subPath": "key"},
                  *mounts(scratch="/app/deep/scratch", outer="/app")]
        name = self.start(
            shell("echo up; until [ -e /app/new ] && [ ! -L /app/old ]; do sleep 0.05; done;"
                  "touch /app/deep/scratch/x; cat /app/file; touch /app/x 2> /dev/null || echo ro",
                  volumeMounts=nested),
            volumes=[*({"name": n, "configMap": {"name": n}} for n in ("outer", "inner")),
                     *empty_dirs("scratch")])
        self.cluster.wait("pod", name, "condition=Ready")
        self.cluster.update(config_map("outer", new="new"))
        self.cluster.wait("pod", name, "jsonpath={.status.phase}=Succeeded")
        self.assertEqual(self.cluster.logs(name), b"up\ninnerro\n")

    def test_the_hosts_file_is_mounted_over_a_volume_at_etc(self):
        self.assertEqual(self.run_pod(shell("ls /etc", volumeMounts=mounts(v="/etc")),
                                      volumes=empty_dirs("v")),
                         ["hostname", "hosts", "resolv.conf"])

    def test_a_dangling_link_at_a_mount_point_gets_its_target(self):
        source = self.directory / "linked"
        said = self.run_pod(shell("touch /absent/directory/v/file; readlink -f /etc/resolv.conf;"
                                  "grep -c ' /run/resolve/stub.conf ' /proc/mounts",
                                  volumeMounts=mounts(v="/dangling/v")),
                            volumes=[host_path("v", source)])
        self.assertEqual(said, ["/run/resolve/stub.conf", "1"])
        self.assertTrue((source / "file").exists())

    def test_a_container_may_have_hundreds_of_mounts(self):
        many = [{"name": "v", "mountPath": f"/many/{number}"} for number in range(200)]
        self.assertEqual(self.run_pod(shell("grep -c ' /many/' /proc/mounts", volumeMounts=many),
                                      volumes=empty_dirs("v")), ["200"])

    def test_a_read_only_mount_hides_an_image_volume_below_it(self):
        self.cluster.create(config_map("settings", key="value"))
        self.assertEqual(
            self.run_pod(shell("ls /config", image="volumes:v1", volumeMounts=mounts(v="/config")),
                         volumes=[{"name": "v", "configMap": {"name": "settings"}}]), ["key"])

    def test_a_new_host_path_ignores_the_umask(self):
        self.assertEqual(
            self.run_pod(shell("stat -c %a /d /f", volumeMounts=mounts(d="/d", f="/f")),
                         volumes=[host_path("d", self.directory / "a/b", type="DirectoryOrCreate"),
                                  host_path("f", self.directory / "f", type="FileOrCreate")]),
            ["755", "644"])

    def test_shm_belongs_to_the_pod(self):
        said = self.run_pod(shell("cat /dev/shm/note; stat -c %a /dev/shm;"
                                  "grep ' /dev/shm ' /proc/mounts"),
                            initContainers=[shell("echo hello > /dev/shm/note", "init")])
        self.assertEqual(said[:2], ["hello", "1777"])
        self.assertRegex(said[2], "rw,nosuid,nodev,noexec.*size=65536k")
        self.assertEqual(len(said), 3)
        self.assertEqual(self.run_pod(shell("ls -A /dev/shm")), [])

    def test_shm_is_not_in_the_hosts_mount_table(self):
        self.cluster.wait("pod", self.start(shell("sleep 1000")), "condition=Ready")
        table = pathlib.Path("/proc/self/mounts").read_text()
        self.assertNotIn(f"shm {self.directory}", table)

    def test_a_volume_replaces_shm(self):
        volume = {"name": "v", "emptyDir": {"medium": "Memory", "sizeLimit": "128Mi"}}
        said = self.run_pod(
            shell("grep ' /dev/shm ' /proc/mounts", volumeMounts=mounts(v="/dev/shm")),
            volumes=[volume])
        self.assertEqual(len(said), 1)
        self.assertIn("size=131072k", said[0])

    def test_host_ipc_shares_the_hosts_shm(self):
        with tempfile.NamedTemporaryFile(dir="/dev/shm") as file:
            self.assertEqual(self.run_pod(shell(f"ls {file.name}"), hostIPC=True), [file.name])

    def test_image_volumes_are_writable_under_a_read_only_root(self):
        said = self.run_pod(shell(
            "cat /seeded/seed; touch /seeded/new /empty/new /missing/new;"
            "stat -c '%a %u %g' /seeded /empty /missing; touch /new 2> /dev/null || echo ro;"
            "stat -f -c %t /empty", image="volumes:v1",
            securityContext={"readOnlyRootFilesystem": True}))
        self.assertEqual(said[:5], ["seed", "750 1000 2000", "750 1000 2000", "755 0 0", "ro"])
        self.assertNotEqual(said[5], "794c7630", "an empty volume must not be on overlayfs")
        # Each container has its own copy, and a finished pod keeps none.
        self.assertEqual(self.run_pod(shell("ls /seeded; ls /empty", image="volumes:v1")), ["seed"])
        eventually(lambda: not any("new" in files
                                   for _, _, files in os.walk(self.directory / "data")))

    def test_a_volume_of_the_pod_replaces_that_of_the_image(self):
        self.assertEqual(
            self.run_pod(shell("ls /seeded", image="volumes:v1", volumeMounts=mounts(v="/seeded")),
                         volumes=empty_dirs("v")), [])

    def test_only_a_privileged_container_has_the_hosts_devices(self):
        usual = {"null", "zero", "full", "random", "urandom", "tty", "ptmx", "console"}
        nodes = {}
        for path in [*pathlib.Path("/dev").glob("*"), *pathlib.Path("/dev").glob("net/*")]:
            info = path.lstat()
            is_device = stat.S_IFMT(info.st_mode) in (stat.S_IFCHR, stat.S_IFBLK)
            if is_device and path.name not in usual:
                nodes[str(path)] = (f"{info.st_mode:x} {info.st_gid} "
                                    f"{os.major(info.st_rdev):x} {os.minor(info.st_rdev):x}")
        if not nodes:
            raise unittest.SkipTest("this host has no other devices")
        command = f"stat -c '%f %g %t %T' {' '.join(nodes)} 2> /dev/null || true"
        self.assertEqual(self.run_pod(shell(command, securityContext={"privileged": True})),
                         list(nodes.values()))
        self.assertEqual(self.run_pod(shell(command)), [])

    @unittest.skipUnless(os.path.exists("/dev/net/tun"), "this host has no tun device")
    def test_tun_may_be_opened(self):
        self.assertEqual(self.run_pod(shell("mknod /dev/tun c 10 200; : <> /dev/tun; echo open")),
                         ["open"])

    def test_dev_has_the_size_and_the_console_of_runc(self):
        said = self.run_pod(shell("grep ' /dev ' /proc/mounts; stat -c %t:%T /dev/console $(tty)",
                                  tty=True, stdin=True))
        self.assertIn("size=65536k", said[0])
        self.assertEqual(said[1], said[2])

    def test_a_recursive_read_only_mount_is_reported(self):
        mount = {"name": "v", "mountPath": "/v", "readOnly": True, "recursiveReadOnly": "Enabled"}
        name = self.start(shell("true", volumeMounts=[mount]), volumes=empty_dirs("v"))
        self.cluster.wait("pod", name, "jsonpath={.status.phase}=Succeeded")
        status = self.cluster.get("pod", name)["status"]["containerStatuses"][0]
        self.assertEqual(status["volumeMounts"][0]["recursiveReadOnly"], "Enabled")


if __name__ == "__main__":
    main()
