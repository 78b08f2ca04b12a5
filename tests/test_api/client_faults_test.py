"""What a client in another process sees of each fault that is aimed at it."""

import json
import subprocess
import sys
import unittest

from api_client import CONTROL, MAPS, Api, config_map, start
from support import eventually, main


class ClientFaultsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.admin = start(cls.addClassCleanup)
        cls.admin.control("/settle")
        cls.admin.control("/save")

    def setUp(self):
        self.admin.control("/restore")
        self.client = Api(self.admin.control("/clients/op", "PUT", quietSeconds=0.02,
                                             retrySeconds=0, holdSeconds=600))
        self.addCleanup(self.admin.control, "/clients/op", "DELETE")

    def arm(self, point):
        self.admin.control("/clients/op/fault", point=point)

    def watch(self, version=None):
        """Returns a function that reads the type, name and data of the next event."""
        version = version or self.admin.ok("GET", MAPS)["metadata"]["resourceVersion"]
        connection = self.client.send("GET", f"{MAPS}?watch=1&resourceVersion={version}")
        self.addCleanup(connection.close)
        response = connection.getresponse()

        def read():
            event = json.loads(response.readline())
            item = event["object"]
            return event["type"], item["metadata"].get("name", item.get("code")), item.get("data")
        return read

    def set(self, name, value):
        self.admin.ok("PATCH", f"{MAPS}/{name}", {"data": {"v": value}})

    def test_the_record_gives_the_points(self):
        read = self.watch()
        self.client.ok("POST", MAPS, config_map("a", v="1"))
        read()
        self.client.ok("PATCH", MAPS + "/a", {"data": {"v": "1"}})
        self.client.ok("POST", MAPS + "?dryRun=All", config_map("b"))
        self.assertEqual(self.client.call("POST", MAPS, config_map("a"))[0], 409)
        self.set("a", "2")
        read()
        record = self.admin.control("/clients/op/record", "GET")
        self.assertIn("write 1: create configmaps default/a (201)",
                      [entry["text"] for entry in record["entries"]])
        self.assertCountEqual(record["points"], [
            "crash:1", "lost-reply:1", "stale-read:1", "missed-event:configmaps:1",
            "expired-watch:configmaps:1", "expired-watch:configmaps:2"])

    def test_malformed_points_are_rejected(self):
        for point in ["crash", "crash:0", "crash:pods:1", "missed-event:1", "stale-read::1", "x:1"]:
            status, _ = self.admin.call("POST", CONTROL + "/clients/op/fault", {"point": point})
            self.assertEqual(status, 400, point)

    def test_a_crash_stores_the_write_and_no_later_one(self):
        self.arm("crash:2")
        self.client.ok("POST", MAPS, config_map("a"))
        self.addCleanup(self.client.send("POST", MAPS, config_map("b")).close)
        self.assertTrue(self.admin.control("/clients/op/await-crash")["crashed"])
        self.addCleanup(self.client.send("POST", MAPS, config_map("c")).close)
        self.admin.control("/settle")
        self.assertEqual([self.admin.call("GET", f"{MAPS}/{name}")[0] for name in "abc"],
                         [200, 200, 404])
        self.assertFalse(self.admin.control("/clients/op/restart")["crashed"])
        self.client.ok("POST", MAPS, config_map("d"))

    def test_a_lost_reply_hides_a_stored_write(self):
        self.arm("lost-reply:1")
        self.admin.ok("POST", MAPS, config_map("of-another-client"))
        self.assertEqual([self.client.call("POST", MAPS, config_map("a"))[0] for _ in range(2)],
                         [504, 409])

    def test_a_missed_event_is_merged_into_the_next(self):
        self.arm("missed-event:configmaps:1")
        read = self.watch()
        self.admin.ok("POST", MAPS, config_map("a", v="1"))
        self.admin.ok("POST", MAPS, config_map("b", v="1"))
        self.admin.control("/settle")
        self.set("a", "2")
        self.assertEqual([read(), read()], [("ADDED", "b", {"v": "1"}), ("ADDED", "a", {"v": "2"})])

    def test_a_missed_deletion_takes_a_relist(self):
        self.admin.ok("POST", MAPS, config_map("a"))
        self.arm("missed-event:configmaps:1")
        read = self.watch()
        self.admin.ok("DELETE", MAPS + "/a")
        self.admin.ok("POST", MAPS, config_map("a"))
        self.assertEqual(read(), ("ERROR", 410, None))

    def test_held_events_reach_a_test_that_only_waits(self):
        self.admin.control("/clients/op", "PUT", holdSeconds=0.05)
        self.arm("missed-event:configmaps:1")
        read = self.watch()
        self.admin.ok("POST", MAPS, config_map("a"))
        self.assertEqual(read(), ("ADDED", "a", None))

    def test_only_cached_reads_are_stale(self):
        self.arm("stale-read:1")
        read = self.watch()
        self.client.ok("POST", MAPS, config_map("a"))
        self.assertEqual(self.client.call("GET", MAPS + "/a?resourceVersion=0")[0], 404)
        self.assertEqual(self.client.call("GET", MAPS + "/a")[0], 200)
        self.assertEqual(self.admin.call("GET", MAPS + "/a?resourceVersion=0")[0], 200)
        self.admin.control("/clients/op", "PUT", cachedReads=True)
        self.assertNotIn("a", [item["metadata"]["name"]
                               for item in self.client.ok("GET", MAPS)["items"]])
        self.admin.control("/settle")
        self.assertEqual(read(), ("ADDED", "a", None))
        self.client.ok("GET", MAPS + "/a?resourceVersion=0")

    def test_a_restart_on_a_stale_server_goes_back_in_time(self):
        self.arm("stale-read:configmaps:1")
        read = self.watch()
        self.admin.ok("POST", MAPS, config_map("a", v="1"))
        self.set("a", "2")
        self.assertEqual([read()[2], read()[2]], [{"v": "1"}, {"v": "2"}])
        self.admin.control("/settle")
        self.assertTrue(self.admin.control("/clients/op", "GET")["crashed"])
        self.admin.control("/clients/op/restart")
        old = self.client.ok("GET", MAPS + "?resourceVersion=0&fieldSelector=metadata.name=a")
        self.assertEqual(old["items"][0]["data"], {"v": "1"})
        read = self.watch(old["metadata"]["resourceVersion"])
        self.admin.control("/settle")
        self.assertEqual(read(), ("MODIFIED", "a", {"v": "2"}))

    def test_an_expired_watch_cannot_be_resumed(self):
        self.arm("expired-watch:configmaps:2")
        read = self.watch()
        seen = self.admin.ok("POST", MAPS, config_map("a"))["metadata"]["resourceVersion"]
        self.set("a", "2")
        self.assertEqual([read(), read()], [("ADDED", "a", None), ("ERROR", 410, None)])
        self.assertEqual(self.watch(seen)(), ("ERROR", 410, None))
        read = self.watch()
        self.set("a", "3")
        self.assertEqual(read(), ("MODIFIED", "a", {"v": "3"}))

    def test_a_silent_client_is_not_idle_while_it_starts_or_computes(self):
        def why_busy():
            status, error = self.admin.call("POST", CONTROL + "/settle", {"timeoutSeconds": 0.3})
            self.assertEqual(status, 504)
            return error["message"]
        self.admin.control("/settle")
        self.admin.control("/clients/op/restart")
        self.assertIn('the client "op" is starting', why_busy())
        self.watch()
        with subprocess.Popen([sys.executable, "-c", "while True: pass"]) as program:
            try:
                self.admin.control("/clients/op", "PUT", pid=program.pid)
                eventually(lambda: 'the client "op" is running' in why_busy())
            finally:
                program.kill()
        self.admin.control("/settle")


if __name__ == "__main__":
    main()
