"""Secrets are encrypted in the data directory and in snapshots; keys are added and rotated."""

import base64
import os
import subprocess
import unittest

from support import SKIFF, eventually, temporary_directory
from support.machines import Server

SECRETS = "/api/v1/namespaces/default/secrets"


def new_key():
    return base64.b64encode(os.urandom(32)).decode()


def create_secret(server, name):
    """Returns the value. It is random, so that compression does not hide it."""
    value = os.urandom(24)
    server.api.call("POST", SECRETS, {"metadata": {"name": name},
                                      "data": {"password": base64.b64encode(value).decode()}})
    return value


def values_of(server):
    return {item["metadata"]["name"]: base64.b64decode(item["data"]["password"])
            for item in server.api.get(SECRETS)["items"]}


def contents(directory):
    return {path: path.read_bytes() for path in directory.rglob("*") if path.is_file()}


class AtRest(unittest.TestCase):
    def setUp(self):
        self.directory = temporary_directory(self.addCleanup)
        self.key_file = self.directory / "keys"

    def server(self, name):
        return Server(self.directory, name, self.addCleanup)

    def keys(self, *entries):
        self.key_file.write_text("".join(f"{entry}\n" for entry in entries))
        return "--encryption-key-file", self.key_file

    def files_with(self, *values):
        return [path.name for path, data in contents(self.directory).items()
                if any(value in data for value in values)]

    def test_existing_and_deleted_secrets_leave_no_plaintext(self):
        server = self.server("a").start()
        restored = create_secret(server, "restored")
        snapshot = self.directory / "plain.snapshot"
        server.skiff("snapshot", "save", snapshot)
        server.stop()
        server = self.server("b")  # Its first Secret is a row of a checkpoint, not a log entry.
        server.skiff("snapshot", "restore", snapshot)
        subprocess.run(["rm", "-r", snapshot, self.directory / "a"], check=True)
        logged, deleted = create_secret(server.start(), "logged"), create_secret(server, "deleted")
        server.api.call("DELETE", f"{SECRETS}/deleted")
        server.kill()
        for value in restored, logged, deleted:
            self.assertNotEqual(self.files_with(value), [])

        flags = self.keys(new_key())
        new = create_secret(server.start(*flags), "new")
        server.kill()
        self.assertEqual(self.files_with(restored, logged, deleted, new), [])
        self.assertEqual(values_of(server.start(*flags)),
                         {"restored": restored, "logged": logged, "new": new})

    def test_a_missing_key_is_refused_and_nothing_changes(self):
        key = new_key()
        server = self.server("a").start(*self.keys(key))
        value = create_secret(server, "one")
        server.stop()
        before = contents(server.data / "store")
        self.assertIn("name the file that holds this key", server.refusal())
        self.assertIn(f"not in {self.key_file}: add this key",
                      server.refusal(*self.keys(new_key())))
        self.assertIn("line 2: expected 32 bytes", server.refusal(*self.keys(key, "c2hvcnQ=")))
        self.assertIn("has no key", server.refusal(*self.keys("# nothing")))
        self.assertIn("put it back", server.refusal("--encryption-key-file", self.directory / "no"))
        self.assertEqual(contents(server.data / "store"), before)
        self.assertEqual(values_of(server.start(*self.keys(f"\ufeff{key}\r"))), {"one": value})

    def test_rotation_and_decryption(self):
        old, new = new_key(), new_key()
        server = self.server("a").start(*self.keys(old))
        wanted = {"one": create_secret(server, "one")}
        for entries in (new, old), (new,), ("plaintext", new), ():
            server.stop()
            self.assertEqual(self.files_with(wanted["one"]) == [], entries != ())
            self.assertEqual(values_of(server.start(*self.keys(*entries) if entries else ())),
                             wanted)

    def test_snapshots_are_encrypted(self):
        flags = self.keys(new_key())
        server = self.server("a").start(*flags)
        value = create_secret(server, "one")
        online, offline = self.directory / "online", self.directory / "offline"
        server.skiff("snapshot", "save", online)
        server.stop()
        refused = subprocess.run([SKIFF, "snapshot", "save", "--offline", "--data-dir", server.data,
                                  offline], capture_output=True, text=True, check=False)
        self.assertIn("--encryption-key-file", refused.stderr)
        server.skiff("snapshot", "save", "--offline", offline, *flags)
        for file in online, offline:
            restored = self.server(f"from-{file.name}")
            restored.skiff("snapshot", "restore", file)
            self.assertIn("is encrypted with key", restored.refusal())
            self.assertEqual(values_of(restored.start(*flags)), {"one": value})
        self.assertEqual(self.files_with(value), [])

    def test_members_turn_encryption_on_one_at_a_time(self):
        key = new_key()
        members = [self.server(name) for name in "abc"]
        members[0].start()
        for member in members[1:]:
            members[0].add_member(member)
        wanted = {}
        for entries in ("plaintext", key), (key, "plaintext"), (key,):
            for member in members:
                name = f"s{len(wanted)}"
                wanted[name] = create_secret(member, name)
                member.stop()
                member.start(*self.keys(*entries))
        for member in members:
            eventually(lambda member=member: values_of(member), wanted)
        self.assertEqual(self.files_with(*wanted.values()), [])


if __name__ == "__main__":
    unittest.main()
