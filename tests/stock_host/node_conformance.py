"""Runs Kubernetes' [sig-node] conformance specs against the .deb in the guest. See README.md."""

import argparse
import pathlib
import subprocess
import sys
import tempfile

import conformance
import disks
import guest
import suite
from clusters import Cluster, condition
from guest import GATEWAY_IP, GUEST_IP

SPECS = r"\[sig-node\].*\[Conformance\]"
# The specs run on this machine, unemulated. Their only link leads to the guest.
TAP = f"""
ip tuntap add guest mode tap
ip address add {GATEWAY_IP}/24 dev guest
ip link set guest up
"""
START = f"""
skiff image load --data-dir /var/lib/skiff /payload/images.tar
echo 'SKIFF_OPTIONS="--nodes 2 --listen {GUEST_IP}:6443 --peer-listen {GUEST_IP}:2380"' \
  > /etc/default/skiff-server
systemctl start skiff-server
"""
KUBECONFIG = "/root/.kube/skiff"


def run_in_guest(arguments, files, kept, logs):
    """Returns whether every spec passed or is explained."""
    subprocess.run(["sh", "-ec", TAP], check=True)
    with (guest.boot(files, logs / "conformance-console.log", cpus=arguments.cpus, memory_mib=3072,
                     tap="guest") as machine,
          tempfile.NamedTemporaryFile("w", encoding="utf-8") as kubeconfig):
        machine.install("skiff.deb")
        machine.shell(START, 900)
        cluster = Cluster(machine, KUBECONFIG)
        guest.eventually("two Ready nodes", lambda: 2 == sum(
            condition(node, "Ready") for node in cluster.list("Node")))
        print(machine.read(KUBECONFIG), file=kubeconfig, flush=True)

        def run_specs(name, options):
            states = conformance.run_against(kept, f"stock-host-{name}", options, kubeconfig.name)
            (logs / "conformance-skiff.log").write_text(
                machine.shell("journalctl -u skiff-server -o short-precise"), encoding="utf-8")
            return states

        return conformance.run_all(kept, arguments.focus, run_specs, arguments.at_once)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=pathlib.Path, help="the build directory")
    parser.add_argument("focus", nargs="?", default=SPECS, help="selects specs by their names")
    parser.add_argument("--built", type=pathlib.Path, metavar="DIR",
                        help="use the e2e.test and images.tar in DIR, and do not build them")
    parser.add_argument("--cpus", type=int, default=1, help="the guest's CPUs (default: 1)")
    parser.add_argument("--at-once", type=int, default=4, help="parallel specs (default: 4)")
    arguments = parser.parse_args()
    suite.require_host()
    build = arguments.build.resolve()
    kept = (arguments.built or build / "conformance").resolve()
    if not arguments.built and not guest.is_isolated():
        kept.mkdir(parents=True, exist_ok=True)
        conformance.build(kept)
    files = {"skiff.deb": suite.tested_deb(build), "images.tar": kept / "images.tar"}
    guest.prepare_and_isolate(files)
    sys.exit(not run_in_guest(arguments, files, kept, suite.output_folder(build)))


if __name__ == "__main__":
    try:
        main()
    except (disks.roots.DistError, guest.Failure, guest.GuestLost) as failure:
        sys.exit(f"stock_host_conformance: {failure}")
