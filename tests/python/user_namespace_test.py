"""Pods with hostUsers: false."""
import os
import pathlib
import subprocess
import unittest

import support
from real_pods import BUSYBOX, RealPodTest, output_of, pod, shell, write_images
from skiff import Cluster
from support import SKIFF, eventually, temporary_directory

SLEEP = "exec sleep 1000"
FIRST_ID = "awk '{print $2}' /proc/self/uid_map"


def mounted(command, *names, **fields):
    return shell(command, volumeMounts=[{"name": name, "mountPath": f"/{name}"} for name in names],
                 **fields)


def inside(cluster, name, script, **options):
    done = cluster.exec(name, script, timeout=60, **options)
    return (done.stdout + done.stderr).decode().split()


def processes_of(host_id):
    found = subprocess.run(["pgrep", "-u", str(host_id)], capture_output=True, check=False)
    return found.stdout.decode().split()


class UserNamespaces(RealPodTest):
    def running(self, *containers, **spec):
        name = self.start(*containers, hostUsers=False, **spec)
        self.addCleanup(self.cluster.delete, "pod", name)
        self.cluster.wait("pod", name, "condition=Ready", timeout=60)
        return name

    def test_each_pod_has_its_own_ids_and_owns_its_namespaces(self):
        first_ids = set()
        for shared in False, True:
            probe = {"exec": {"command": ["grep", "65536$", "/proc/self/gid_map"]}}
            name = self.running(shell(SLEEP, readinessProbe=probe), shareProcessNamespace=shared)
            zero, first, count = inside(self.cluster, name, "cat /proc/self/uid_map")
            self.assertEqual((zero, count), ("0", "65536"))
            first_ids.add(int(first))
            pid = processes_of(first)[0]
            listed = subprocess.check_output(["lsns", "-rnp", pid, "-o", "TYPE,ONS"], text=True)
            owners = dict(line.split() for line in listed.splitlines())
            user = str(os.stat(f"/proc/{pid}/ns/user").st_ino)
            for space in "mnt", "pid", "net", "ipc", "uts", "cgroup":
                self.assertEqual(owners[space], user, space)
        self.assertGreaterEqual(max(first_ids) - min(first_ids), 65536)
        self.assertGreaterEqual(min(first_ids), 65536)

    def test_files_have_the_same_owners_inside_and_on_disk(self):
        host = pathlib.Path(temporary_directory(self.addCleanup))
        self.cluster.create({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "key"},
                             "stringData": {"k": "hush"}})
        volumes = [{"name": "host", "hostPath": {"path": str(host)}},
                   {"name": "disk", "emptyDir": {}},
                   {"name": "ram", "emptyDir": {"medium": "Memory"}},
                   {"name": "key", "secret": {"secretName": "key", "defaultMode": 0o400}}]
        name = self.running(mounted(SLEEP, "host", "disk", "ram", "key"), volumes=volumes)
        self.assertEqual(inside(self.cluster, name, """
            stat -Lc %u:%g / /bin/busybox /dev /dev/null /dev/shm /etc/hosts /key/k /disk /ram |
              uniq
            stat -c %u:%g /seeded; cat /key/k; echo; rm /seeded/seed; mkdir /new
            for d in /new /host /disk /ram; do touch $d/f; chown 7:8 $d/f; stat -c %u:%g $d/f; done
            """), ["0:0", "1000:2000", "hush", *["7:8"] * 4])
        uid = self.cluster.get("pod", name)["metadata"]["uid"]
        upper = next(self.directory.glob(f"data/**/linux/{uid}/main.0/upper"))
        self.assertEqual([(path.stat().st_uid, path.stat().st_gid)
                          for path in (host / "f", upper / "new/f", upper / "new")],
                         [(7, 8), (7, 8), (0, 0)])

    def test_another_user_with_a_terminal_sysctls_and_file_capabilities(self):
        security = {"runAsUser": 1000, "fsGroup": 2000,
                    "sysctls": [{"name": "kernel.shm_rmid_forced", "value": "1"},
                                {"name": "net.ipv4.tcp_keepalive_time", "value": "77"}]}
        script = """
            id -u >/dev/stdout; stat -c %g /disk; /setcap/grep CapEff /proc/self/status
            cd /proc/sys; cat kernel/shm_rmid_forced net/ipv4/tcp_keepalive_time
            cat net/ipv4/ping_group_range; echo bye >/dev/termination-log"""
        for tty in False, True:
            name = self.start(mounted(script, "disk", tty=tty), hostUsers=False,
                              securityContext=security, volumes=[{"name": "disk", "emptyDir": {}}])
            self.assertEqual(" ".join(output_of(self.cluster, name)).split(),
                             ["1000", "2000", "CapEff:", f"{1 << 10:016x}", "1", "77", "0",
                              "65535"])
            status = self.cluster.get("pod", name)["status"]["containerStatuses"][0]
            self.assertEqual(status["state"]["terminated"]["message"], "bye\n")

    def test_capabilities_hold_only_inside(self):
        admin = {"capabilities": {"add": ["SYS_ADMIN", "NET_ADMIN"]}}
        container = shell("""
            mount -t tmpfs none /tmp; hostname other; ip link set lo mtu 1400; echo allowed
            mount -o remount,rw /disk 2>/dev/null || echo read-only
            umount /proc/sys 2>/dev/null || echo masked
            mknod /tmp/null c 1 3 2>/dev/null || echo no-devices""", securityContext=admin,
                          volumeMounts=[{"name": "disk", "mountPath": "/disk", "readOnly": True}])
        self.assertEqual(self.run_pod(container, hostUsers=False,
                                      volumes=[{"name": "disk", "emptyDir": {}}]),
                         ["allowed", "read-only", "masked", "no-devices"])

    def test_proc_can_be_unmasked(self):
        container = shell("grep -c ' /proc/' /proc/mounts || true",
                          securityContext={"procMount": "Unmasked"})
        self.assertEqual(self.run_pod(container, hostUsers=False), ["0"])

    def test_what_cannot_be_mapped_is_named(self):
        kernel = self.start(mounted("true", "kernel"), hostUsers=False,
                            volumes=[{"name": "kernel", "hostPath": {"path": "/proc/sys"}}])
        user = self.start(shell("true"), hostUsers=False, securityContext={"runAsUser": 65536})
        process = self.start(shell("true"), hostUsers=False, runtimeClassName="process")
        for name, message in ((kernel, 'cannot ID-map volume "kernel" at /kernel'),
                              (user, "choose an ID below 65536"),
                              (process, "does not get its own user namespace")):
            eventually(lambda n=name, m=message: m in str(self.cluster.get("pod", n)["status"]))

    def test_the_node_and_skiff_check_report_the_feature(self):
        handlers = self.cluster.get("node", "node-0")["status"]["runtimeHandlers"]
        self.assertEqual({one["name"]: one["features"]["userNamespaces"] for one in handlers},
                         {"": True, "linux": True, "process": False})
        check = subprocess.run([SKIFF, "check"], capture_output=True, text=True, check=False)
        self.assertRegex(check.stdout, "ok +pod user namespaces")


class ConfiguredIds(unittest.TestCase):
    """Each test mounts its own /etc/subuid, in the program's mount namespace."""

    def open(self, subuid):
        self.directory = pathlib.Path(temporary_directory(self.addCleanup))
        (self.directory / "subuid").write_text(subuid)
        subprocess.run(["mount", "--bind", self.directory / "subuid", "/etc/subuid"], check=True)
        self.addCleanup(subprocess.run, ["umount", "/etc/subuid"], check=True)
        write_images(self.directory / "images.tar", {"plain:v1": {}})
        cluster = self.reopen()
        cluster.load_image(self.directory / "images.tar")
        return cluster

    def reopen(self):
        cluster = Cluster(self.directory / "data")
        self.addCleanup(cluster.close)
        return cluster

    def test_a_range_stays_reserved_across_a_restart_until_its_pod_ends(self):
        cluster = self.open("skiff-pods:3000000:65536\n")
        cluster.create(pod("first", shell(SLEEP), hostUsers=False))
        cluster.wait("pod", "first", "condition=Ready", timeout=60)
        cluster.close(stop_pods=False)
        cluster = self.reopen()
        self.assertEqual(inside(cluster, "first", FIRST_ID), ["3000000"])
        cluster.create(pod("second", shell(FIRST_ID), hostUsers=False))
        eventually(lambda: "ranges of user IDs" in str(cluster.list("events")))
        cluster.delete("pod", "first")
        self.assertEqual(output_of(cluster, "second"), ["3000000"])

    def test_a_bad_entry_rejects_only_the_pods_that_need_it(self):
        cluster = self.open("skiff-pods:0:10\n")
        cluster.create(pod("mapped", shell("true"), hostUsers=False))
        cluster.create(pod("plain", shell("echo ran")))
        self.assertEqual(output_of(cluster, "plain"), ["ran"])
        eventually(lambda: "/etc/subuid" in str(cluster.get("pod", "mapped")["status"]))
        self.assertEqual(cluster.get("pod", "mapped")["status"]["reason"], "HostLimitation")
        self.assertIn("pod-user-namespaces", [one.feature for one in cluster.host_limitations()])


if __name__ == "__main__":
    support.require(BUSYBOX, "lsns", "pgrep", root=True)
    support.isolate(mounts=True)
    support.main()
