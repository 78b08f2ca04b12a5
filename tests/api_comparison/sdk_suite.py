"""Runs the SDK's suite against a real kube-apiserver, which has neither nodes nor controllers.

    sh tests/api_comparison/run_suite.sh BUILD --sdk
"""
import os
import pathlib
import subprocess
import sys
import tempfile

import servers
from support import SKIFF
from support.api_proxy import kubeconfig_for


def main():
    program = pathlib.Path(sys.argv[1]) / "kubernetes/bin/kube-apiserver"
    with servers.running("envtest", program) as client, tempfile.NamedTemporaryFile("w") as file:
        file.write(kubeconfig_for(f"https://127.0.0.1:{client.connection.port}", {"token": "admin"},
                                  {"certificate-authority": str(client.certificate)}))
        file.flush()
        suite = pathlib.Path(SKIFF).parent / "cluster_test"
        return subprocess.call([suite, "-#", "[#sdk_suite_test]~[nodes]"],
                               env={**os.environ, "SKIFF_TEST_KUBECONFIG": file.name})


if __name__ == "__main__":
    sys.exit(main())
