"""Kubernetes' sample device plugin, as a pod. SAMPLE_DEVICE_PLUGIN names the static program."""

import os
import shutil
import signal

import plugin_case
from plugin_case import STAY, host_path
from support.hosts import eventually

RESOURCE = "example.com/resource"


class SamplePlugin(plugin_case.PluginCase):
    def test_pods_get_its_devices_before_and_after_a_restart(self):
        self.start()
        shutil.copy(os.environ["SAMPLE_DEVICE_PLUGIN"], self.directory / "plugin")
        # The plugin creates its devices in the host's /tmp.
        for name in "Dev-1", "Dev-2":
            self.addCleanup(lambda path=f"/tmp/{name}": os.path.exists(path) and os.unlink(path))
        self.create("plugin", "exec /program/plugin", restartPolicy="Always",
                    main={"env": [{"name": "CDI_ENABLED", "value": "1"}]},
                    mounts=[host_path(str(self.directory), "/program"), host_path("/tmp"),
                            host_path("/var/lib/kubelet/device-plugins"),
                            host_path("/var/run/cdi")])
        script = "echo $CDI_DEVICE $(ls /tmp)"
        self.create("first", script + STAY, {RESOURCE: 1})
        self.assertEqual(self.output("first"), "CDI-Dev-1 CDI-Dev-1 Dev-1")
        self.assertEqual(self.amounts(RESOURCE), ("2", "2"))
        self.cluster.stop(signal.SIGKILL)
        self.cluster.start()
        self.assertEqual(self.run_pod("second", script, {RESOURCE: 1}), "CDI-Dev-2 CDI-Dev-2 Dev-2")
        self.assertEqual(self.status("first")["containerStatuses"][0]["restartCount"], 0)
        self.delete("plugin")
        eventually(lambda: self.amounts(RESOURCE), ("2", "0"))


if __name__ == "__main__":
    plugin_case.main()
