"""kubectl patch and edit --subresource resize, at real containers."""

import json
import os

from support import image
from support.kubectl import KubectlTest, eventually, main

LIMIT = "cat /sys/fs/cgroup/memory/memory.limit_in_bytes 2>&- || cat /sys/fs/cgroup/memory.max"


def sized(name, **container):
    pod = image.pod(name)
    pod["spec"]["containers"][0].update(container, resources={
        "requests": {"memory": "16Mi"}, "limits": {"memory": "64Mi"}})
    return pod


class Resize(KubectlTest):
    def limit(self, name):
        return int(self.kubectl("exec", name, "--", "sh", "-c", LIMIT)[0])

    def patch(self, name, memory, code=0):
        container = {"name": "main", "resources": {"limits": {"memory": memory}}}
        return self.kubectl("patch", "pod", name, "--subresource", "resize", "--patch",
                            json.dumps({"spec": {"containers": [container]}}), code=code)

    def main(self, name):
        """What the node says of the container."""
        pod = json.loads(self.kubectl("get", "pod", name, "-o", "json")[0])
        return pod["status"]["containerStatuses"][0]

    def has(self, name, memory):
        eventually(lambda: self.main(name)["resources"]["limits"]["memory"] == memory)

    def test_limits_change_while_it_runs(self):
        self.create(sized("grows"))
        self.assertEqual(self.limit("grows"), 64 << 20)
        for memory, size in (("128Mi", 128 << 20), ("32Mi", 32 << 20)):
            self.patch("grows", memory)
            self.has("grows", memory)
            self.assertEqual(self.limit("grows"), size)
        self.assertEqual(self.main("grows")["restartCount"], 0)

    def test_an_init_container_is_resized_while_it_runs_and_afterwards(self):
        pod = sized("early")
        pod["spec"]["initContainers"] = [dict(
            pod["spec"]["containers"][0], name="init",
            command=["sh", "-c", "until test -e /tmp/done; do sleep 0.1; done"])]
        self.create(pod, until="jsonpath={.status.initContainerStatuses[0].started}=true")

        def resize(memory):
            container = {"name": "init", "resources": {"limits": {"memory": memory}}}
            self.kubectl("patch", "pod", "early", "--subresource", "resize", "--patch",
                         json.dumps({"spec": {"initContainers": [container]}}))
            self.kubectl("wait", "pod/early", "--for", "jsonpath={.status.initContainerStatuses[0]"
                         f".resources.limits.memory}}={memory}")

        resize("128Mi")
        limit = self.kubectl("exec", "early", "-c", "init", "--", "sh", "-c", LIMIT)[0]
        self.assertEqual(int(limit), 128 << 20)
        self.kubectl("exec", "early", "-c", "init", "--", "sh", "-c",
                     "(sleep 1; : >/tmp/done) >&- 2>&- &")
        self.kubectl("wait", "pod/early", "--for", "condition=Ready")
        resize("96Mi")
        eventually(lambda: self.kubectl("events", "--for", "pod/early")[0].count("ResizeCompleted"),
                   2)

    def test_an_editor_changes_them(self):
        self.create(sized("edited"))
        editor = f"{self.directory}/editor"
        with open(editor, "w", encoding="utf-8") as script:
            script.write("#!/bin/sh\nexec sed -i 's/memory: 64Mi/memory: 96Mi/' \"$1\"\n")
        os.chmod(editor, 0o755)
        self.environment["EDITOR"] = editor
        self.kubectl("edit", "pod", "edited", "--subresource", "resize")
        self.has("edited", "96Mi")
        self.assertEqual(self.limit("edited"), 96 << 20)

    def test_a_container_that_asks_for_it_is_restarted(self):
        pod = sized("restarts", resizePolicy=[
            {"resourceName": "memory", "restartPolicy": "RestartContainer"}])
        pod["spec"]["restartPolicy"] = "Always"
        self.create(pod)
        self.patch("restarts", "80Mi")
        eventually(lambda: self.main("restarts")["restartCount"] == 1)
        self.has("restarts", "80Mi")
        eventually(lambda: "running" in self.main("restarts")["state"])
        self.assertEqual(self.limit("restarts"), 80 << 20)

    def test_what_cannot_be_is_refused(self):
        self.create(sized("stays"))
        said = self.patch("stays", "8Mi", code=1)[1]
        self.assertIn("must be less than or equal to memory limit", said)


if __name__ == "__main__":
    main()
