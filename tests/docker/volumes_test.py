"""Volumes, binds and tmpfs mounts. The cluster has two nodes."""

import pathlib
import signal
import tarfile

from support import eventually
from support.docker_engine import IMAGE, EngineTest, busybox_layer, main
from support.image import add_entry

SEEDED = "seeded:latest"


def add_seed(layer):
    add_entry(layer, "data", type=tarfile.DIRTYPE, mode=0o750, uid=1000, gid=2000)
    add_entry(layer, "data/seed", b"seed\n", mode=0o644)


class Volumes(EngineTest):
    options = ("--nodes", "2")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.engine.load(busybox_layer(add_seed),
                        {SEEDED: {"Env": ["PATH=/bin"], "Volumes": {"/data": {}}}})

    def sh(self, *words, image=IMAGE):
        return self.docker("run", "--rm", *words[:-1], image, "sh", "-ec", words[-1])

    def volumes(self, *filters):
        return self.docker("volume", "ls", "-q", *(f"--filter={each}" for each in filters)).split()

    def test_named_volumes_keep_their_data_until_they_are_removed(self):
        self.sh("-v", "My_Data:/a", "echo one > /a/f")
        self.sh("--mount", "source=other,target=/b,volume-label=k=v", "echo two > /b/f")
        user = self.docker("create", "-v", "My_Data:/a:ro", "-v", "other:/b", "-v", "other:/c",
                           IMAGE, "sh", "-c", "cat /a/f /b/f /c/f; ! touch /a/g")
        self.engine.restart(signal.SIGTERM)
        self.assertEqual(self.docker("start", "-a", user).split(), ["one", "two", "two"])
        self.assertEqual(self.volumes("label=k=v"), ["other"])
        directory = pathlib.Path(self.engine.inspect("My_Data", "volume")["Mountpoint"])
        self.assertEqual((directory / "f").read_text(), "one\n")
        self.assertIn("volume is in use", self.fails("volume", "rm", "-f", "My_Data"))
        self.docker("rm", "-v", user)
        self.docker("volume", "rm", "My_Data", "other")
        self.assertEqual(self.sh("-v", "My_Data:/a", "ls /a"), "")
        eventually(lambda: not directory.exists())

    def test_an_empty_volume_gets_the_files_of_the_image(self):
        self.assertEqual(self.sh("-v", "filled:/data", "cat /data/seed; stat -c %u:%g:%a /data",
                                 image=SEEDED).split(), ["seed", "1000:2000:750"])
        self.docker("volume", "create", "bare")
        self.engine.kubectl("delete", "persistentvolumeclaims", "--all")  # It is created again.
        self.assertEqual(self.sh("-v", "bare:/data:nocopy", "ls /data", image=SEEDED), "")

    def test_anonymous_volumes_go_with_their_last_container_or_by_prune(self):
        before = self.volumes()
        self.sh("-v", "/scratch", "true", image=SEEDED)
        eventually(lambda: self.volumes() == before)
        self.fails("create", "-v", "/scratch", "-v", "bad name:/b", IMAGE)
        self.assertEqual(self.volumes(), before)

        self.docker("run", "--name=owner", SEEDED, "sh", "-c", "echo 12345 > /data/seed")
        [mount] = self.engine.inspect("owner")["Mounts"]
        self.assertEqual((mount["Type"], mount["Destination"]), ("volume", "/data"))
        self.assertEqual(self.sh("--volumes-from=owner:ro", "cat /data/seed; ! rm /data/seed"),
                         "12345")
        self.assertEqual(self.docker("ps", "-a", "--format={{.Names}}",
                                     f"--filter=volume={mount['Name']}").split()[-1], "owner")
        eventually(lambda: len(self.docker("ps", "-aq").split()) == 1)
        self.docker("rm", "owner")
        self.docker("volume", "create", "named")
        self.assertEqual(self.engine.request("POST", "/volumes/prune"),
                         (200, {"VolumesDeleted": [mount["Name"]], "SpaceReclaimed": 6}))
        self.assertIn("named", self.docker("volume", "prune", "-af"))

    def test_binds(self):
        source = self.directory / "missing/source"
        self.assertIn("does not exist",
                      self.fails("create", "--mount", f"type=bind,src={source},dst=/m", IMAGE))
        self.sh("-v", f"{source}:/m", "echo text > /m/f")
        self.assertEqual((source / "f").read_text(), "text\n")
        self.assertEqual(self.sh("-v", f"{source}/f:/etc/f:ro", "cat /etc/f; ! echo > /etc/f"),
                         "text")
        self.docker("volume", "create", "-o", "type=none", "-o", "o=bind", "-o",
                    f"device={source}", "bound")
        self.assertEqual(self.sh("-v", "bound:/m", "cat /m/f"), "text")
        eventually(lambda: self.engine.run("volume", "rm", "bound").returncode == 0)
        self.assertTrue((source / "f").exists())

    def test_the_standard_socket_path_leads_to_this_daemon(self):
        inode = self.sh("-v", "/var/run/docker.sock:/s", "test -S /s; stat -c %i /s")
        self.assertEqual(int(inode), self.engine.socket.stat().st_ino)

    def test_a_tmpfs_has_its_options_and_is_empty_at_each_start(self):
        container = self.docker(
            "create", "--tmpfs=/t:size=1m,mode=750,uid=7", "--tmpfs=/x:exec", "--shm-size=3m",
            "--mount=type=tmpfs,dst=/m,tmpfs-size=2m", IMAGE, "sh", "-c",
            "ls /t; touch /t/f; stat -c %a:%u /t; grep -E ' /(t|x|m|dev/shm) ' /proc/mounts")
        self.addCleanup(self.docker, "rm", container)
        for _ in range(2):
            owner, *lines = self.docker("start", "-a", container).splitlines()
            self.assertEqual(owner, "750:7")
            options = {line.split()[1]: set(line.split()[3].split(",")) for line in lines}
            self.assertLessEqual({"noexec", "nosuid", "size=1024k"}, options["/t"])
            self.assertIn("size=2048k", options["/m"])
            self.assertIn("size=3072k", options["/dev/shm"])
            self.assertNotIn("noexec", options["/x"])

    def test_what_cannot_be_honoured_is_refused_by_name(self):
        bind = f"type=bind,src={self.directory},dst=/m"
        for words, text in (
                (("volume", "create", "--driver=flocker"), "Driver"),
                (("volume", "create", "-o", "type=nfs"), "DriverOpts.type"),
                (("volume", "inspect", "absent"), "no such volume"),
                (("create", "--tmpfs=/t:suid", IMAGE), "Tmpfs option suid"),
                (("create", "--tmpfs=/t", "-v", "vol:/t/", IMAGE), "Duplicate mount point"),
                (("create", "-v", "vol:/t:fast", IMAGE), "invalid mode"),
                (("create", "-v", f"{self.directory}:/t:rshared", IMAGE), "privileged"),
                (("create", "--volumes-from=absent", IMAGE), "VolumesFrom"),
                (("create", f"--mount={bind},bind-recursive=disabled", IMAGE), "NonRecursive")):
            self.assertIn(text, self.fails(*words))


if __name__ == "__main__":
    main("kubectl")
