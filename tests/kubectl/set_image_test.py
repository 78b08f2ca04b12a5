"""kubectl set image of a pod that is there, at real containers."""

import json

from support import image
from support.kubectl import KubectlTest, eventually, main


class SetImage(KubectlTest):
    def main(self, name):
        """What the node says of the container."""
        pod = json.loads(self.kubectl("get", "pod", name, "-o", "json")[0])
        return pod["status"]["containerStatuses"][0]

    def runs(self, name, reference, restarts):
        def condition():
            main = self.main(name)
            return ("running" in main["state"] and main["image"] == reference and
                    main["restartCount"] == restarts)
        eventually(condition)

    def test_a_running_container_is_restarted(self):
        self.create(image.pod("changes"))
        self.kubectl("set", "image", "pod/changes", f"main={image.SAME_IMAGE}")
        self.runs("changes", image.SAME_IMAGE, restarts=1)
        events = self.kubectl("events", "--for", "pod/changes")[0]
        self.assertIn("Container main definition changed, will be restarted", events)

    def test_a_wrong_name_is_mended(self):
        pod = image.pod("mended")
        pod["spec"]["containers"][0]["image"] = "busybox:tset"
        waits = "jsonpath={.status.containerStatuses[0].state.waiting.reason}=ErrImagePull"
        self.create(pod, until=waits)
        self.kubectl("set", "image", "pod/mended", f"main={image.IMAGE}")
        self.runs("mended", image.IMAGE, restarts=0)


if __name__ == "__main__":
    main()
