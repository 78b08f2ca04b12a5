"""kubectl, as people type it, against one `skiff dev`: every transcript of kubectl/, each in a
namespace and a directory of its own.

    python3 kubectl_test.py                  all of them
    python3 kubectl_test.py get describe     these
    python3 kubectl_test.py --rewrite get    puts what was printed where it differs; read the diff

SKIFF_BINARY is the program, KUBECTL the client, if it is not the one in the PATH. Without a client
the test is skipped.
"""

import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

import transcript
from support import skip
from support.dev_cluster import DevCluster

HERE = pathlib.Path(__file__).resolve().parent


def client_version(kubectl):
    """(major, minor) of that program."""
    said = subprocess.run([kubectl, "version", "--client", "-o", "json"], check=True,
                          capture_output=True).stdout
    version = json.loads(said)["clientVersion"]
    return int(version["major"]), int(version["minor"].rstrip("+"))


def main(arguments):
    kubectl = shutil.which(os.environ.get("KUBECTL", "kubectl"))
    if kubectl is None:
        skip("needs kubectl")
    version = client_version(kubectl)
    print("kubectl {}.{}".format(*version))
    with tempfile.TemporaryDirectory(prefix="skiff-kubectl-") as directory:
        tools = pathlib.Path(directory, "bin")
        tools.mkdir()
        (tools / "kubectl").symlink_to(kubectl)
        shared = {"PATH": f"{tools}:{HERE}/bin:{os.environ['PATH']}", "HOME": directory,
                  "TMPDIR": directory, "TZ": "UTC", "LANG": "C.UTF-8",
                  "GOGC": "off"}  # It runs too briefly to collect anything.
        with DevCluster(directory) as cluster:

            def play(script):
                namespace = script.name.replace("_", "-")
                home = pathlib.Path(directory, script.name)
                home.mkdir()
                cluster.kubeconfig_for(namespace, home / "kubeconfig")
                environment = {**shared, "KUBECONFIG": str(home / "kubeconfig")}
                subprocess.run([kubectl, "create", "namespace", namespace], env=environment,
                               check=True, capture_output=True)
                return {step: step.run(home, environment) for step in script.steps()
                        if step.needs is None or step.needs <= version}

            return transcript.perform(HERE / "kubectl", arguments, play)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
