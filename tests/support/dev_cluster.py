"""A cluster for clients to talk to: `skiff dev` with simulated pods, on a port that the system
chose."""

from support import Daemon


class DevCluster:
    """In a directory that exists, which gets its kubeconfig and its log. Use it in a `with`."""

    def __init__(self, directory, nodes=2, listen="127.0.0.1:0", options=()):
        self.kubeconfig = f"{directory}/kubeconfig"
        self.log = f"{directory}/skiff.log"
        self.url = None  # Known inside the `with`.
        self.process = Daemon("dev", "--runtime", "fake", "--nodes", str(nodes), "--listen", listen,
                              "--kubeconfig", self.kubeconfig, *options, log=self.log)

    def __enter__(self):
        self.process.await_ready()
        self.url = self.process.url
        return self

    def __exit__(self, *_):
        self.process.stop()

    def kubeconfig_for(self, namespace, path):
        """Writes a kubeconfig whose commands are about `namespace` when they name none."""
        with open(self.kubeconfig, encoding="utf-8") as file:
            text = file.read()
        inside = f"    user: skiff\n    namespace: {namespace}\n"
        with open(path, "w", encoding="utf-8") as file:
            file.write(text.replace("    user: skiff\n", inside))
