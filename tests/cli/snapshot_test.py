"""`skiff snapshot save` against a running `skiff dev`."""

import support
from support.home import HomeTest, config_map


class SnapshotOfDevTest(HomeTest):
    def check_round_trip(self, dev, *options):
        self.home.ok("apply", "-f", "-", given=config_map("kept"))
        self.assertRegex(self.home.ok("snapshot", "save", *options, "backup"), r"^saved \d+ ")
        dev.stop()
        self.home.ok("snapshot", "restore", "--data-dir", "restored", "backup")
        self.home.dev("--data-dir", "restored")
        self.assertEqual(self.home.ok("get", "configmap/kept", "-o", "name"), "configmap/kept\n")

    def test_with_a_data_directory(self):
        dev = self.home.dev("--data-dir", "data")
        socket = self.home.path / "data/admin.sock"
        self.assertEqual(socket.stat().st_mode & 0o077, 0)
        self.assertIn("skiff server", self.home.error("member", "list", "--data-dir", "data"))
        self.assertIn("skiff server",
                      self.home.error("member", "add", "--data-dir", "data", "b", "127.0.0.1:1"))
        self.check_round_trip(dev, "--data-dir", "data")
        self.assertFalse(socket.exists())

    def test_in_memory(self):
        self.check_round_trip(self.home.dev())

    def test_without_a_cluster(self):
        self.assertIn("no cluster of this user", self.home.error("snapshot", "save", "backup"))
        self.assertIn("needs --data-dir", self.home.error("snapshot", "save", "--offline", "file"))

    def test_a_directory_too_long_for_the_socket_still_starts(self):
        self.home.dev("--data-dir", "d" * 120)
        self.assertIn("default", self.home.ok("get", "namespaces"))


if __name__ == "__main__":
    support.main()
