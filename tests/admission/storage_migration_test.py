"""A StorageVersionMigration rewrites custom objects in the storage version."""

import threading

from fixture import ServerTest
from support import PATIENCE, eventually, main

MIGRATIONS = "/apis/storagemigration.k8s.io/v1/storageversionmigrations"
ANY = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}


def objects(plural, version):
    return f"/apis/example.com/{version}/namespaces/default/{plural}"


class StorageMigration(ServerTest):
    def populate(self, plural, count, **spec):
        """Stores objects as v1, and then makes v2 the storage version."""
        self.crd = self.define(plural, {"v1": ANY, "v2": ANY}, **spec)
        for index in range(count):
            self.add(plural, f"o{index:02}")
        self.store_as("v2")

    def add(self, plural, name):
        self.api.call("POST", objects(plural, "v1"), {
            "apiVersion": "example.com/v1", "kind": plural.capitalize()[:-1],
            "metadata": {"name": name}, "spec": {"old": name}})

    def store_as(self, version):
        versions = self.api.get(self.crd)["spec"]["versions"]
        self.api.call("PATCH", self.crd, {"spec": {"versions": [
            {**one, "storage": one["name"] == version} for one in versions]}})

    def stored_versions(self):
        return self.api.get(self.crd)["status"]["storedVersions"]

    def migrate(self, plural, group="example.com"):
        made = self.create(MIGRATIONS, {"metadata": {"generateName": "m-"},
                                        "spec": {"resource": {"group": group, "resource": plural}}})
        return f"{MIGRATIONS}/{made['metadata']['name']}"

    def await_end(self, migration, outcome="Succeeded"):
        eventually(lambda: self.condition(migration, "Running").get("status"), "False")
        self.assertEqual(self.condition(migration, outcome).get("status"), "True",
                         self.api.get(migration)["status"])

    def revisions(self, plural):
        return {one["metadata"]["name"]: one["metadata"]["resourceVersion"]
                for one in self.api.get(objects(plural, "v2"))["items"]}

    def test_only_objects_in_an_old_version_are_rewritten(self):
        self.populate("gears", 40)
        self.add("gears", "new")
        before = self.revisions("gears")
        self.assertEqual(self.stored_versions(), ["v1", "v2"])
        self.await_end(self.migrate("gears"))
        after = self.revisions("gears")
        self.assertEqual([name for name in before if before[name] == after[name]], ["new"])
        self.assertEqual(self.stored_versions(), ["v2"])
        self.assertEqual(self.condition(self.crd, "StorageMigrating")["reason"],
                         "MigrationSucceeded")
        self.await_end(self.migrate("gears"))
        self.assertEqual(self.revisions("gears"), after)

    def test_it_waits_for_the_conversion_webhook_which_can_then_be_removed(self):
        healthy = threading.Event()

        def convert(request):
            if not healthy.is_set():
                return {"result": {"status": "Failure", "message": "not yet"}}
            version = request["desiredAPIVersion"]
            field = "new" if version.endswith("v2") else "old"
            return {"result": {"status": "Success"}, "convertedObjects": [
                {**one, "apiVersion": version, "spec": {field: one["metadata"]["name"]}}
                for one in request["objects"]]}

        self.populate("bolts", 3, conversion={"strategy": "Webhook", "webhook": {
            "conversionReviewVersions": ["v1"], "clientConfig": self.serve_webhook(convert)}})
        first = self.migrate("bolts")
        eventually(lambda: "not yet" in self.condition(first, "Running").get("message", ""))
        second = self.migrate("bolts")
        self.assertEqual(self.condition(self.crd, "StorageMigrating")["status"], "True")
        self.assertEqual(self.condition(second, "Running"), {})
        healthy.set()
        self.await_end(first)
        self.await_end(second)
        self.api.call("PATCH", self.crd, {"spec": {
            "versions": self.api.get(self.crd)["spec"]["versions"][1:],
            "conversion": {"strategy": "None", "webhook": None}}})
        self.assertEqual([one["spec"] for one in self.api.get(objects("bolts", "v2"))["items"]],
                         [{"new": "o00"}, {"new": "o01"}, {"new": "o02"}])

    def test_a_denied_write_fails_the_migration(self):
        self.populate("nuts", 2)
        self.admit_by_webhook(lambda request: {"allowed": request["name"] != "o01"},
                              "example.com", "nuts", "UPDATE")
        migration = self.migrate("nuts")
        self.await_end(migration, "Failed")
        self.assertIn("default/o01", self.condition(migration, "Failed")["message"])
        self.assertEqual(self.stored_versions(), ["v1", "v2"])

    def test_stored_versions_stay_if_the_definition_changes_meanwhile(self):
        called, proceed = threading.Event(), threading.Event()

        def respond(_):
            called.set()
            return {"allowed": proceed.wait(PATIENCE)}

        self.populate("pins", 1)
        self.admit_by_webhook(respond, "example.com", "pins", "UPDATE")
        migration = self.migrate("pins")
        self.assertTrue(called.wait(PATIENCE))
        self.store_as("v1")
        proceed.set()
        self.await_end(migration)
        self.assertEqual(self.stored_versions(), ["v1", "v2"])

    def test_built_in_and_missing_resources(self):
        self.await_end(self.migrate("secrets", ""))
        self.await_end(self.migrate("events", "events.k8s.io"))
        early = self.migrate("cogs")
        eventually(lambda: "Waiting" in self.condition(early, "Running").get("message", ""))
        self.define("cogs", {"v1": ANY})
        self.await_end(early)

    def test_validation(self):
        for resource in {}, {"resource": "Pods"}, {"resource": "pods", "group": "a_b"}:
            self.assertEqual(self.api.ask("POST", MIGRATIONS, {
                "metadata": {"name": "m"}, "spec": {"resource": resource}})[0], 422)
        migration = self.migrate("pods", "")
        self.await_end(migration)
        for path, change in (("", {"spec": {"resource": {"resource": "nodes"}}}),
                             ("/status", {"status": {"resourceVersion": "999999"}}),
                             ("/status", {"status": {"conditions": []}})):
            self.assertEqual(self.api.ask("PATCH", migration + path, change)[0], 422, change)


if __name__ == "__main__":
    main()
