"""A full disk: the store's reserve, restarts, and eviction of the pod that fills it."""

import contextlib
import os
import signal
import subprocess
import unittest
import uuid

import support
from support import eventually, hosts, image, temporary_directory
from support.machines import PODS, Server, simulated_worker

MAPS = "/api/v1/namespaces/default/configmaps"
HOG = "while :; do cat /dev/zero >> /tmp/data; sleep 0.05; done"


class FullDisk(unittest.TestCase):
    def disk(self, options="size=64m"):
        """Returns the directory of a new file system. Logs and test files stay off it."""
        self.directory = temporary_directory(self.addCleanup)
        return self.mount("disk", options)

    def mount(self, name, options="size=64m"):
        path = self.directory / name
        path.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", options, "disk", path], check=True)
        self.addCleanup(subprocess.run, ["umount", "-l", path], check=True)
        return path

    def server(self, disk, *flags, name="a", **options):
        server = Server(self.directory, name, self.addCleanup, *flags, **options)
        (disk / name).mkdir()
        server.data.symlink_to(disk / name)
        server.kubeconfig.symlink_to(disk / f"{name}.kubeconfig")
        (disk / f"{name}.kubeconfig").touch()
        return server

    def fill(self, disk):
        """Takes every byte that is free now, or freed later. Returns a call that gives all back."""
        eater = subprocess.Popen(["sh", "-c", HOG.replace("/tmp/data", "filler")], cwd=disk,
                                 stderr=subprocess.DEVNULL, start_new_session=True)

        def free():
            if eater.poll() is None:
                os.killpg(eater.pid, signal.SIGKILL)
                eater.wait()
                (disk / "filler").unlink()

        self.addCleanup(free)
        eventually(lambda: os.statvfs(disk).f_bavail, 0)
        return free

    def create(self, server, name, size=1):
        return server.api.ask("POST", MAPS, {"metadata": {"name": name}, "data": {"a": "x" * size}})

    def create_until_refused(self, server):
        """Returns the names that were stored."""
        stored = []
        for _ in range(100):
            status, answer = self.create(server, f"big-{uuid.uuid4()}", 150_000)
            if status != 201:
                self.assertIn("the disk is full", answer["message"])
                return stored
            stored.append(answer["metadata"]["name"])
        return self.fail("no write was refused")

    def names(self, server):
        items = server.api.get(MAPS)["items"]
        return {item["metadata"]["name"] for item in items} - {"kube-root-ca.crt"}

    def test_a_server_deletes_and_restarts_on_a_full_disk_and_loses_nothing(self):
        disk = self.disk()
        server = self.server(disk, "--nodes", "1", "--runtime", "fake").start()
        stored = {f"map-{number}" for number in range(8)}
        for name in stored:
            self.create(server, name)
        for round_number in range(2):  # The second shows that the reserve was restored.
            free = self.fill(disk)
            stored.update(self.create_until_refused(server))
            for how in signal.SIGKILL, signal.SIGTERM:
                server.api.call("DELETE", f"{MAPS}/{stored.pop()}")
                server.stop(how)
                server.start()
                self.assertEqual(self.names(server), stored)
                self.assertEqual(self.create(server, "refused")[0], 429)
            server.api.call("PATCH", "/api/v1/nodes/a-node-0", {"spec": {"unschedulable": True}})
            self.assertRegex(self.server_on(server).refusal(), "in use by another process")
            free()
            eventually(lambda name=f"after-{round_number}": self.create(server, name)[0], 201)
            stored.add(f"after-{round_number}")
        server.stop(signal.SIGKILL)
        self.assertEqual(self.names(server.start()), stored)

    def server_on(self, running):
        other = Server(self.directory, "a", self.addCleanup)
        other.words = running.words
        return other

    def test_updates_cannot_use_up_the_room_for_deletions(self):
        disk = self.disk()
        server = self.server(disk).start()
        self.create(server, "victim")
        self.fill(disk)
        self.create_until_refused(server)
        statuses = [server.api.ask("PATCH", "/api/v1/namespaces/default", {
            "metadata": {"annotations": {"a": f"{number}" + "x" * 200_000}}})[0]
            for number in range(14)]
        self.assertEqual((statuses[0], statuses[-1]), (200, 429))
        server.api.call("DELETE", f"{MAPS}/victim")

    def test_a_damaged_reserve_is_reported(self):
        disk = self.disk()
        server = self.server(disk).start()
        self.create(server, "victim")
        self.fill(disk)
        self.create_until_refused(server)
        server.api.call("DELETE", f"{MAPS}/victim")
        server.stop()
        with open(server.data / "store/RESERVE", "r+b") as reserve:
            reserve.seek(540)
            reserve.write(b"damage")
        self.assertRegex(server.refusal(), "RESERVE.*a record is invalid")

    def test_a_server_restarts_without_a_free_inode(self):
        disk = self.disk("size=64m,nr_inodes=300")
        server = self.server(disk).start()
        self.create(server, "victim")
        server.stop(signal.SIGKILL)
        with contextlib.suppress(OSError):
            for number in range(300):
                (disk / str(number)).touch()
        server.start().api.call("DELETE", f"{MAPS}/victim")
        for path in disk.glob("[0-9]*"):
            path.unlink()
        eventually(lambda: self.create(server, "after")[0], 201)
        server.stop()
        self.assertEqual(self.names(server.start()), {"after"})

    def test_members_delete_while_all_their_disks_are_full(self):
        disk = self.disk("size=128m")
        first, second = (self.server(disk, name=name) for name in "ab")
        first.start().add_member(second)
        self.create(first, "victim")
        free = self.fill(disk)

        def refused_by_the_leader():
            members = first.api.get("/skiff/members")["members"]
            name = next((member["name"] for member in members if member["leader"]), "a")
            status, _ = (first if name == "a" else second).api.ask("POST", MAPS, {
                "metadata": {"generateName": "big-"}, "data": {"a": "x" * 150_000}})
            return status == 429

        eventually(refused_by_the_leader)
        second.api.call("DELETE", f"{MAPS}/victim")
        free()
        eventually(lambda: self.create(first, "after")[0], 201)
        self.assertNotIn("victim", self.names(second))

    def test_a_worker_restarts_on_a_full_disk(self):
        disk = self.disk()
        server = Server(self.directory, "server", self.addCleanup).start()
        worker = simulated_worker(self.directory, "worker", self.addCleanup, "127.0.0.2")
        worker.data.symlink_to(disk)
        worker.join(server)
        self.fill(disk)
        worker.stop(signal.SIGKILL)
        worker.start()

    def real_server(self, disk, command):
        host = hosts.Host.new()
        self.addCleanup(host.close)
        host.boot("machine")
        server = self.server(disk, "--nodes", "1", host=host, command=command)
        image.load_image(server.data, self.directory / "image.tar")
        server.start()
        server.api.call("POST", PODS, image.pod("idle"))
        eventually(lambda: server.api.phase("idle"), "Running")
        server.api.call("POST", PODS, image.pod("hog", HOG + " 2> /dev/null"))
        return server

    def disk_pressure(self, server):
        (node,) = server.api.get("/api/v1/nodes")["items"]
        return next(one["status"] for one in node["status"]["conditions"]
                    if one["type"] == "DiskPressure")

    def remove_pods(self, server):
        server.api.call("DELETE", f"{PODS}?gracePeriodSeconds=1")
        eventually(lambda: server.api.get(PODS)["items"], [])

    def test_a_server_evicts_the_pod_that_fills_its_disk(self):
        server = self.real_server(self.disk(), "server")
        eventually(lambda: server.api.get(f"{PODS}/hog")["status"].get("reason"), "Evicted")
        eventually(lambda: self.disk_pressure(server), "True")
        eventually(lambda: self.create(server, "after", 900_000)[0], 201)
        self.assertEqual(server.api.phase("idle"), "Running")
        self.remove_pods(server)

    def test_without_thresholds_the_node_reports_pressure_and_the_pod_can_be_deleted(self):
        server = self.real_server(self.disk(), "dev")
        eventually(lambda: self.disk_pressure(server), "True")
        self.create_until_refused(server)
        server.stop(signal.SIGKILL)
        server.start()
        self.assertEqual(server.api.phase("hog"), "Running")
        self.remove_pods(server)
        eventually(lambda: self.create(server, "after", 900_000)[0], 201)
        eventually(lambda: self.disk_pressure(server), "False")


if __name__ == "__main__":
    support.require(image.BUSYBOX, root=True)
    support.isolate(mounts=True)
    support.main()
