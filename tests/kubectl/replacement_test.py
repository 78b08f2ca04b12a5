"""What watchers see when a simulated pod's container is restarted for a new image."""

import json
import unittest

import support
from support import eventually, image, temporary_directory
from support.machines import PODS, Server


class Replacement(unittest.TestCase):
    def test_the_pod_stays_ready_and_the_exit_is_kept(self):
        api = Server(temporary_directory(self.addCleanup), "s", self.addCleanup,
                     "--runtime", "fake", "--nodes", "1").start().api
        api.call("POST", PODS, image.pod("p"))
        eventually(lambda: api.phase("p"), "Running")
        pod = api.get(f"{PODS}/p")
        pod["spec"]["containers"][0]["image"] = image.SAME_IMAGE
        since = pod["metadata"].pop("resourceVersion")
        api.call("PUT", f"{PODS}/p", pod)
        eventually(lambda: api.get(f"{PODS}/p")["status"]["containerStatuses"][0]["restartCount"],
                   1)
        history = api.get(f"{PODS}?watch=1&timeoutSeconds=1&resourceVersion={since}")
        statuses = [json.loads(line)["object"]["status"]["containerStatuses"][0]
                    for line in history.splitlines()]
        self.assertEqual({status["ready"] for status in statuses}, {True})
        ended = statuses[-1]["lastState"]["terminated"]
        self.assertEqual(ended["containerID"], statuses[0]["containerID"])
        self.assertNotEqual(ended["reason"], "ContainerStatusUnknown")


if __name__ == "__main__":
    support.main()
