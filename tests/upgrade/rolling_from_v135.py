"""A rolling upgrade from the Kubernetes v1.35 API loses no field and stops no member.

SKIFF_RELEASED_BINARY names the released program. `ninja -C build rolling_upgrade_suite` sets it.
"""

import os
import unittest

import support
from support import SKIFF, eventually, temporary_directory
from support.machines import Server

RELEASED = os.environ["SKIFF_RELEASED_BINARY"]
MAPS = "/api/v1/namespaces/default/configmaps"
DEVICES = "/apis/resource.k8s.io/v1"
TAINT = {"key": "example.com/hot", "effect": "NoSchedule", "timeAdded": "2026-01-01T00:00:00Z"}
BUNDLE = {"clusterTrustBundle": {"name": "roots", "path": "roots.pem"}}
# Each row has a collection, the rest of an object, and the word that its rejection contains.
NEW = [
    (f"{DEVICES}/devicetaintrules", {"spec": {"taint": TAINT}}, "devicetaintrules"),
    (f"{DEVICES}/deviceclasses", {"spec": {"extendedResourceName": "example.com/gpu"}},
     "extendedResourceName"),
    (f"{DEVICES}/resourceslices",
     {"spec": {"driver": "example.com", "allNodes": True,
               "pool": {"name": "p", "generation": 1, "resourceSliceCount": 1},
               "devices": [{"name": "d", "taints": [TAINT]}]}}, "taints"),
    ("/apis/storage.k8s.io/v1/csidrivers", {"spec": {"preventPodSchedulingIfMissing": True}},
     "preventPodSchedulingIfMissing"),
    ("/api/v1/namespaces/default/podtemplates",
     {"template": {"spec": {"containers": [{"name": "c", "image": "app"}],
                            "volumes": [{"name": "v", "projected": {"sources": [BUNDLE]}}]}}},
     "clusterTrustBundle"),
]


def upgrade(member):
    member.stop()
    member.binary = SKIFF
    member.start()


class RollingUpgrade(unittest.TestCase):
    def setUp(self):
        directory = temporary_directory(self.addCleanup)
        self.members = [Server(directory, name, self.addCleanup, "--nodes", "0") for name in "abc"]
        for member in self.members:
            member.binary = RELEASED
        self.members[0].start()
        for member in self.members[1:]:
            self.members[0].add_member(member)

    def assert_new_objects_wait(self, new, old):
        for path, rest, word in NEW:
            status, answer = new.api.ask("POST", path, {"metadata": {"name": "new"}, **rest})
            self.assertEqual(status, 409, answer)
            self.assertIn(word, answer["message"])
            self.assertIn("replace the program of every member", answer["message"])
        # Everything else works through either release, also a kind with a new default.
        new.api.call("POST", "/apis/storage.k8s.io/v1/csidrivers",
                     {"metadata": {"name": f"from-{new.name}"}, "spec": {}})
        old.api.call("PATCH", f"/apis/storage.k8s.io/v1/csidrivers/from-{new.name}",
                     {"metadata": {"labels": {"seen": "yes"}}})
        old.api.call("POST", MAPS, {"metadata": {"name": f"beside-{new.name}"}})
        new.api.get(f"{MAPS}/beside-{new.name}")
        self.assertNotIn("storagemigration", str(old.api.get("/apis")))

    def test_new_kinds_and_fields_wait_for_the_last_member_and_then_stay(self):
        *others, last = self.members
        for member in others:
            upgrade(member)
            self.assert_new_objects_wait(member, last)
        upgrade(last)
        for member in self.members:
            eventually(lambda m=member: "skiff_store_log_version 4\n" in m.api.get("/metrics"))
        for path, rest, word in NEW:
            made = others[0].api.call("POST", path, {"metadata": {"name": "new"}, **rest})
            changed = last.api.call("PATCH", f"{path}/new", {"metadata": {"labels": {"a": "b"}}})
            part = next(iter(rest))
            self.assertEqual(changed[part], made[part])
            self.assertIn(word, path + str(changed[part]))
        last.stop()
        last.binary = RELEASED
        self.assertIn("version 4", last.refusal())


if __name__ == "__main__":
    support.main()
