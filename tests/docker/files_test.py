"""Archives, export, changes and commit, in every state of a container."""

import io
import os
import pathlib
import tarfile

import support
from support.docker_engine import IMAGE, EngineTest, main
from support.image import add_entry


def archive(*entries, mode="w"):
    """Each entry is a name, the content and further attributes."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode=mode) as tar:
        for name, data, attributes in entries:
            add_entry(tar, name, data, **attributes)
    return out.getvalue()


class FilesTest(EngineTest):
    def create(self, *words):
        container = self.docker("create", *words)
        self.addCleanup(self.engine.run, "rm", "-fv", container)
        return container

    def scratch(self):
        return pathlib.Path(support.temporary_directory(self.addCleanup))

    def put(self, container, path, tar):
        return self.engine.request("PUT", f"/containers/{container}/archive?path={path}", tar)[0]

    def get(self, container, path):
        status, body = self.engine.request("GET", f"/containers/{container}/archive?path={path}")
        self.assertEqual(status, 200, body)
        return tarfile.open(fileobj=io.BytesIO(body))

    def test_copies_in_every_state(self):
        here = self.scratch()
        container = self.create("-v", "/volume", IMAGE, "sh", "-c",
                                "cat /created /volume/*; sleep 999")
        for state, change in (("created", "start"), ("running", "pause"), ("paused", "kill"),
                              ("exited", "start")):
            (here / state).write_text(f"{state}\n")
            for directory in ("/", "/volume/"):
                self.docker("cp", here / state, f"{container}:{directory}")
                self.docker("cp", f"{container}:{directory}{state}", here / "back")
                self.assertEqual((here / "back").read_text(), f"{state}\n")
            self.docker(change, container)
            if change == "kill":
                self.docker("wait", container)
        self.assertEqual(self.docker("exec", container, "cat", "/exited", "/volume/exited",
                                     "/paused"),
                         "exited\nexited\npaused")
        self.assertTrue(self.docker("logs", container).startswith("created\ncreated"))

    def test_directories_links_and_attributes(self):
        container = self.detach("-u", "nobody", IMAGE, "sleep", "999")
        large = os.urandom(3 << 20)
        tar = archive(("d/large", large, {"mode": 0o4750, "uid": 12, "gid": 34, "mtime": 1000}),
                      ("d/.wh.plain", b"x", {}),
                      ("d/same", b"", {"type": tarfile.LNKTYPE, "linkname": "d/large"}),
                      ("link", b"", {"type": tarfile.SYMTYPE, "linkname": "d"}), mode="w:gz")
        self.assertEqual(self.put(container, "/tmp", tar), 200)
        got = self.get(container, "/tmp/d")
        self.assertEqual(got.getnames(), ["d", "d/.wh.plain", "d/large", "d/same"])
        entry = got.getmember("d/large")
        self.assertEqual((entry.mode, entry.uid, entry.gid, entry.mtime), (0o4750, 12, 34, 1000))
        self.assertEqual(got.extractfile("d/same").read(), large)
        self.assertTrue(self.get(container, "/tmp/link").getmember("link").issym())
        here = self.scratch()
        self.docker("cp", "-L", f"{container}:/tmp/link", here / "followed")
        self.docker("cp", f"{container}:/tmp/d/.", here / "content")
        for name in ("followed", "content"):
            self.assertEqual((here / name / "large").read_bytes(), large)
        self.docker("cp", "-a", here / "content", f"{container}:/tmp/link/owned")
        self.assertEqual(self.get(container, "/tmp/d/owned/large").getmember("large").uid, 65534)

    def test_errors(self):
        container = self.detach("--read-only", "-v", "/volume", IMAGE, "sleep", "999")
        tar = archive(("etc", b"x", {}))
        self.assertIn("Could not find the file /none", self.fails("cp", f"{container}:/none", "-"))
        paths = ("/none", "/etc/passwd", "/tmp", "")
        self.assertEqual([self.put(container, path, tar) for path in paths], [404, 400, 403, 400])
        self.assertEqual(self.put(container, "/volume", b"no tar" * 1000), 400)
        self.assertEqual(self.put(container, "/volume", archive(("../out", b"x", {}))), 400)
        self.assertEqual(self.put(container, "/volume", archive(("etc/kept", b"x", {}))), 200)
        self.assertEqual(self.put(container, "/volume&noOverwriteDirNonDir=1", tar), 400)
        self.assertEqual(self.put(container, "/volume", tar), 200)

    def test_links_resolve_inside_the_container(self):
        outside = self.scratch()
        (outside / "private").write_text("host")
        container = self.detach(IMAGE, "sleep", "999")
        self.docker("exec", container, "sh", "-c", f"mkdir -p {outside}; ln -s {outside} /link")
        self.assertEqual(self.get(container, "/link/").getnames(), ["link"])
        self.assertEqual(self.put(container, "/", archive(("link/new", b"inside", {}))), 200)
        self.assertEqual(self.docker("exec", container, "cat", f"{outside}/new"), "inside")
        self.assertEqual(os.listdir(outside), ["private"])
        self.assertEqual(self.get(container, "/proc").getnames(), ["proc"])
        self.assertEqual(self.put(container, "/proc", archive(("new", b"x", {}))), 403)

    def test_changes_export_and_commit(self):
        script = "echo new > /tmp/new; rm /bin/vi; rm -r /var; mkdir /var; echo v > /volume/v"
        container = self.create("-e", "A=1", "-l", "kept=yes", "-v", "/volume", IMAGE, "sh", "-c",
                                script)
        self.docker("start", "-a", container)
        self.assertEqual(self.docker("diff", container).split("\n"),
                         ["C /bin", "D /bin/vi", "C /tmp", "A /tmp/new", "C /var", "A /volume"])
        exported = self.engine.run("export", container, text=False).stdout
        with tarfile.open(fileobj=io.BytesIO(exported)) as root:
            names = set(root.getnames())
        self.assertLessEqual({"bin/sh", "tmp/new", "volume", "proc"}, names)
        self.assertFalse({"bin/vi", "volume/v", "proc/self", "dev/null"} & names)
        image = self.docker("commit", "-a", "me", "-m", "note", "-c", "ENV B=2", "-c",
                            "CMD echo $A $B $(cat /tmp/new; ls /bin/vi)", container, "saved:1")
        described = self.engine.inspect("saved:1", "image")
        self.assertEqual((described["Id"], described["Author"], described["Comment"],
                          described["RepoTags"]),
                         (image, "me", "note", ["saved:1"]))
        self.assertEqual(described["Config"]["Labels"], {"kept": "yes"})
        self.assertEqual(self.docker("run", "--rm", "saved:1"), "1 2 new")
        self.assertIn("RUN", self.fails("commit", "-c", "RUN true", container))

    def test_commit_of_a_running_container_lets_it_go_on(self):
        container = self.detach(IMAGE, "sleep", "999")
        self.docker("exec", container, "touch", "/live")
        image = self.docker("commit", container)
        self.assertEqual(self.engine.inspect(container)["State"]["Status"], "running")
        self.assertEqual(self.engine.inspect(image, "image")["RepoTags"], [])
        self.assertEqual(self.docker("run", "--rm", image, "ls", "/live"), "/live")


if __name__ == "__main__":
    main()
