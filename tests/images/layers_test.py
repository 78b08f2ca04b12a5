"""What a container sees of a stack of layers (OCI image-spec, layer.md)."""

import itertools
import os
import pathlib
import subprocess
import tarfile
import unittest

import image_case
from image_case import Image, directory, file, hardlink, symlink, tar

BASE = image_case.busybox()
NUMBERS = itertools.count()


class Layers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # Every character that the options of an overlay mount give a meaning, and a long path.
        cls.skiff = image_case.Skiff(cls.addClassCleanup, "a,b:c d\\e=é\"'/" + "x" * 200)
        mask = os.umask(0o077)
        cls.addClassCleanup(os.umask, mask)
        cls.skiff.start()

    def sees(self, script, *layers, base=(BASE,), **config):
        name = f"case{next(NUMBERS)}"
        self.skiff.load(Image(*base, *layers, **config), f"{name}:v1")
        self.skiff.pod(name, f"{name}:v1", script)
        return self.skiff.outcome(name).split()

    def tree(self, *layers):
        return self.sees("cd /t; find . -mindepth 1 2>&1 | sort", *layers)

    def test_a_repeated_layer_counts_at_its_highest_position(self):
        one = tar(file("x", b"one"))
        self.assertEqual(
            self.sees("cat /x", one, tar(), tar(file("x", b"two")), one, tar()), ["one"]
        )
        delete = tar(file("t/.wh.a"))
        self.assertEqual(
            self.tree(tar(file("t/a")), delete, tar(file("t/a"), file("t/b")), delete), ["./b"]
        )

    def test_many_layers(self):
        layers = [tar(file(f"t/{i}")) for i in range(498)]
        self.assertEqual(len(self.tree(*layers)), 498)
        self.assertIn(
            "500 layers, more than 499",
            self.skiff.run(
                "image", "load", "-", given=Image(*[tar()] * 500).archive("a:v1"), code=1
            ),
        )

    def test_omitted_parents_keep_their_attributes(self):
        lower = tar(
            directory("tmp", 0o1777),
            directory("home", 0o711),
            directory("again", 0o700),
            directory("home/app", 0o750, uid=7, gid=8),
            directory("opaque", 0o770, uid=5),
            directory("later", 0o700),
            symlink("link", "tmp"),
        )
        upper = tar(
            file("tmp/a"),
            file("home/app/new/b"),
            file("opaque/.wh..wh..opq"),
            file(".wh.again"),
            file("again/c"),
            file("later/d"),
            directory("later", 0o775),
            file("link/e"),
        )
        script = "stat -c %a:%u:%g /tmp /home /home/app /home/app/new /opaque /again /later /link"
        self.assertEqual(
            self.sees(script, lower, upper, tar(file("tmp/.wh.a"))),
            [
                "1777:0:0",
                "711:0:0",
                "750:7:8",
                "755:0:0",
                "770:5:0",
                "755:0:0",
                "775:0:0",
                "755:0:0",
            ],
        )
        # The same layer in another image takes that image's attributes.
        self.assertEqual(self.sees("stat -c %a /tmp", tar(directory("tmp", 0o700)), upper), ["700"])

    def test_whiteouts_apply_to_lower_layers_in_any_order(self):
        lower = tar(file("t/dir/old"), file("t/opaque/sub/old"), file("t/file"), file("t/gone/old"))
        entries = [
            file("t/.wh.dir"),
            directory("t/dir"),
            file("t/dir/new"),
            file("t/opaque/.wh..wh..opq"),
            file("t/opaque/sub/new"),
            file("t/.wh.file"),
            file("t/file"),
            file("t/.wh.gone"),
            file("t/gone/.wh.old"),
        ]
        for order in (entries, entries[::-1]):
            self.assertEqual(
                self.tree(lower, tar(*order)),
                ["./dir", "./dir/new", "./file", "./opaque", "./opaque/sub", "./opaque/sub/new"],
            )

    def test_whiteouts_are_never_listed(self):
        upper = tar(file("t/new/.wh.nothing"), file("t/.wh..wh..opq"), file("t/.wh.old"))
        self.assertEqual(self.tree(tar(file("t/old")), upper), ["./new"])

    def test_whiteouts_of_any_entry_type(self):
        lower = tar(*(file(f"t/{name}") for name in "abc"), file("t/was-dir/x"), file("t/kept/x"))
        upper = tar(
            file("t/.wh.a"),
            hardlink("t/.wh.b", "t/.wh.a"),
            directory("t/.wh.c"),
            hardlink("t/empty", "t/.wh.a"),
            symlink("t/was-dir", "kept"),
            file("t/was-dir/.wh.x"),
        )
        self.assertEqual(self.tree(lower, upper), ["./empty", "./kept", "./kept/x", "./was-dir"])

    def test_an_opaque_root(self):
        self.assertEqual(
            self.sees(
                "ls /t", tar(file("t/old")), tar(file(".wh..wh..opq"), file("t/new")), BASE, base=()
            ),
            ["new"],
        )

    def test_aufs_metadata_is_dropped(self):
        layer = tar(
            file(".wh..wh.aufs"),
            directory(".wh..wh.plnk"),
            directory(".wh..wh.orph"),
            file(".wh..wh.plnk/1.2", b"linked"),
            hardlink("x", ".wh..wh.plnk/1.2"),
        )
        self.assertEqual(self.sees("cat /x; find / -maxdepth 1 -name '.wh*'", layer), ["linked"])

    def test_a_later_entry_replaces_an_earlier_one(self):
        self.assertEqual(
            self.tree(
                tar(
                    file("t/a/x"),
                    file("t/a"),
                    file("t/b"),
                    directory("t/b"),
                    file("t/b/y"),
                    symlink("t/c", "b"),
                    directory("t/c"),
                    file("/t/./d/../e..f"),
                    symlink("t/g", "h"),
                    file("t/g/z"),
                )
            ),
            ["./a", "./b", "./b/y", "./c", "./e..f", "./g", "./h", "./h/z"],
        )

    def test_attributes(self):
        xattrs = {
            f"SCHILY.xattr.{name}": "y"
            for name in ("user.note", "trusted.overlay.opaque", "user.overlay.opaque")
        }
        layer = tar(
            directory("d", mtime=1000, pax_headers=xattrs),
            file("d/suid", mode=0o4755, uid=3, mtime=2000),
            hardlink("d/twin", "d/suid"),
            symlink("d/link", "suid", mtime=3000),
            file("d/pipe", type=tarfile.FIFOTYPE, mode=0o666),
            file("d/e\u0301", b"nfd"),
        )
        self.assertEqual(
            self.sees(
                "cd /d; stat -c %Y . link; stat -c %a:%u:%Y:%h twin pipe; cat e\u0301", layer
            ),
            ["1000", "3000", "4755:3:2000:2", "666:0:0:1", "nfd"],
        )
        stored = next(self.skiff.data.glob("images/layers/*/d/suid")).parent
        self.assertEqual(os.listxattr(stored), ["user.note"])

    def test_a_tar_without_its_padding(self):
        self.assertEqual(self.sees("cat /x", tar(file("x", b"end"))[:515], b""), ["end"])

    def test_omitted_parents_as_deep_as_a_path_can_be(self):
        deep = "/d" * 2040
        layer = tar(symlink("a", "b"), file(f"a{deep}/x"), file(f"c{deep}/x"))
        self.skiff.load(Image(BASE, layer), "deep:v1")
        self.assertIn("docker.io/library/deep:v1", self.skiff.names())
        self.skiff.run("image", "rm", "deep:v1")  # Python cannot remove a tree that deep.

    def test_bad_entries_are_refused_by_name(self):
        for entry, words in [
            (file("a/.wh."), "names nothing"),
            (file("a", uid=1 << 32), "range"),
            (hardlink("a", "bin/busybox"), "not in the same layer"),
            (file("a/../../b"), "outside"),
            (file("a/" * 2100 + ".wh.b"), "longer than 4095 bytes"),
        ]:
            self.assertIn(
                words,
                self.skiff.run(
                    "image", "load", "-", given=Image(BASE, tar(entry)).archive("a:v1"), code=1
                ),
            )

    def test_the_user_is_read_from_the_merged_tree(self):
        def passwd(name, uid):
            return file(name, f"app:x:{uid}:9::/:/bin/sh\n".encode())

        old = tar(passwd("etc/passwd", 1))
        for layers, expected in [
            ([tar(passwd("lib/passwd", 2)), tar(symlink("etc/passwd", "../../lib/passwd"))], "2"),
            ([tar(symlink("etc", "/conf")), tar(passwd("conf/passwd", 3))], "3"),
            ([tar(file("etc/.wh.passwd"))], "StartError:"),
            ([tar(file("etc/.wh..wh..opq"))], "StartError:"),
            ([tar(file(".wh.etc"))], "StartError:"),
            ([tar(symlink("etc/passwd", "passwd"))], "StartError:"),
        ]:
            self.assertEqual(self.sees("id -u", old, *layers, User="app")[0], expected)

    def test_files_that_are_mounted_over(self):
        for etc in (
            [],
            [
                symlink("etc/resolv.conf", "../run/systemd/resolve/stub-resolv.conf"),
                symlink("etc/hosts", "/nowhere/hosts"),
                symlink("etc/hostname", "name"),
            ],
            [symlink("etc", "usr/share/etc")],
        ):
            self.assertIn(
                "localhost",
                self.sees("cat /etc/resolv.conf /etc/hostname && cat /etc/hosts", tar(*etc)),
            )


class ReleasedStore(unittest.TestCase):
    def test_images_stored_by_the_first_release_run(self):
        skiff = image_case.Skiff(self.addCleanup)
        skiff.data.mkdir()
        subprocess.run(
            [
                "tar",
                "--xattrs",
                "--xattrs-include=*",
                "-C",
                skiff.data,
                "-xf",
                pathlib.Path(__file__).parent / "data/store-b2778ff.tar.gz",
            ],
            check=True,
        )
        names = skiff.names()
        self.assertEqual(
            names,
            [
                "docker.io/library/a___b:v1",
                "docker.io/library/old:v1",
                "index.docker.io/team/old:v1",
            ],
        )
        skiff.run("image", "prune")
        skiff.start()
        # The image has no programs, to keep the file small.
        spec = {"volumes": [{"name": "b", "hostPath": {"path": str(image_case.BUSYBOX)}}]}
        for i, name in enumerate(["old:v1", "a___b:v1", "team/old:v1", names[2]]):
            skiff.pod(
                f"old{i}",
                name,
                spec=spec,
                imagePullPolicy="Always",
                command=["/busybox", "sh", "-c", "/busybox find /t -type f | /busybox sort"],
                volumeMounts=[{"name": "b", "mountPath": "/busybox"}],
            )
            self.assertEqual(skiff.outcome(f"old{i}").split(), ["/t/kept", "/t/opaque/new"])
        self.assertEqual(skiff.names(), names)


if __name__ == "__main__":
    image_case.main()
