"""Kubernetes' own end-to-end tests against `skiff dev` with two nodes of real containers.

    python3 conformance.py DIR              every conformance spec; DIR keeps what is built
    python3 conformance.py DIR 'StatefulSet.*Conformance'   specs whose whole name matches
    python3 conformance.py --two-hosts DIR [SPECS]          the second node is a worker elsewhere
    python3 conformance.py --no-build DIR [SPECS]           with what DIR holds already
    python3 conformance.py --etcd DIR [SPECS]               the objects are stored in an etcd
    python3 conformance.py --netpol DIR                     the NetworkPolicy specs for TCP and UDP
    python3 conformance.py --dual-stack DIR [SPECS]         the IPv6DualStack specs, on two hosts

The Go build needs the module proxy. The specs then run in a network namespace with no route out.
The last line says how many passed. The exit status is 1 if a spec fails that left_out.txt does not
explain, and 77 if root, Go or a Debian package is missing. DIR gets ginkgo's JSON reports and
Skiff's logs.
"""

import argparse
import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

import images

HERE = pathlib.Path(__file__).resolve().parent
SKIFF = os.path.abspath(os.environ.get("SKIFF_BINARY", "build/skiff"))
ETCD_URL = "http://127.0.0.1:2379"
BUILD = """
export CGO_ENABLED=0
go mod tidy
# Specs choose their Pod Security fixtures by the version that is linked in.
minor=$(go list -m -f '{{.Version}}' k8s.io/kubernetes | cut -d. -f2)
version=k8s.io/component-base/version
go test -vet=off -c -o e2e.test -ldflags "-X $version.gitMajor=1 -X $version.gitMinor=$minor" .
go build -o bin/ github.com/onsi/ginkgo/v2/ginkgo k8s.io/kubernetes/test/images/agnhost \
  k8s.io/kubernetes/test/images/nonewprivs k8s.io/sample-apiserver
go list -m -f '{{.Dir}}' k8s.io/kubernetes > source
"""
AT_ONCE = 8  # Most of a test is waiting.
SERIAL = r"\[Serial\]"
NETPOL = r"Netpol (API|NetworkPolicy|\[LinuxOnly\])"  # Those for SCTP have a tag before these.
DUAL_STACK = r"\[Feature:IPv6DualStack\]"
DUAL_STACK_OPTIONS = ["--cluster-cidr", "10.42.0.0/16,fd00:42::/56"]
SERVER_IP = "192.0.2.1"
SERVER_HOST = f"ip link add lan up type bridge; ip address add {SERVER_IP}/24 dev lan"
SERVER_HOST_IPV6 = "ip address add 2001:db8::1/64 dev lan nodad"
WORKER_HOST_IPV6 = ["sh", "-ec", 'ip address add 2001:db8::2/64 dev eth0 nodad; exec "$@"', "sh"]
# $0 is a process on the server's host.
WORKER_HOST = """
ip link set lo up
ip link add eth0 up type veth peer name "worker$$" netns "$0"
nsenter --target "$0" --net ip link set "worker$$" master lan up
ip address add 192.0.2.2/24 dev eth0
exec "$@"
"""


def skip_run(why):
    print(f"SKIPPED: nothing shows what Kubernetes' own tests make of Skiff: {why}")
    sys.exit(77)


def source_of(kept):
    return pathlib.Path((kept / "source").read_text(encoding="utf-8").strip())


def build(kept):
    if missing := images.missing_programs():
        skip_run(f"{', '.join(missing)} not found; apt install {images.PACKAGES}")
    for name in ("go.mod", "conformance_test.go", "tools.go"):
        shutil.copy(HERE / name, kept)
    said = subprocess.run(["sh", "-ec", BUILD], cwd=kept, capture_output=True, text=True,
                          check=False)
    if said.returncode != 0:
        skip_run(said.stderr.strip()[-500:])
    images.write_archive(kept / "images.tar", kept / "bin", source_of(kept) / "test/images")


def left_out():
    """Returns the regular expression and the reason of each line of left_out.txt."""
    lines = (HERE / "left_out.txt").read_text(encoding="utf-8").splitlines()
    return [line.split("  # ") for line in lines if line and not line.startswith("#")]


def ginkgo(kept, report, options, suite_options=()):
    """Returns the state of each spec that was selected, by its whole name."""
    report.unlink(missing_ok=True)
    subprocess.run(
        ["bin/ginkgo", "--no-color", "--silence-skips", "--timeout=4h", *options,
         f"--output-dir={kept}", f"--json-report={report.name}", "./e2e.test", "--",
         "--provider=skeleton", *suite_options], cwd=kept, check=False,
        stdout=subprocess.DEVNULL if "--dry-run" in options else None)
    if not report.exists():
        sys.exit(f"ginkgo wrote no report {report}")
    specs = json.loads(report.read_text(encoding="utf-8"))[0]["SpecReports"] or []
    return {" ".join([*(spec["ContainerHierarchyTexts"] or []), spec["LeafNodeText"]]):
            spec["State"] for spec in specs if spec["LeafNodeType"] == "It" and
            (spec["State"] != "skipped" or "Failure" in spec)}


def run_against(kept, name, options, kubeconfig, suite_options=()):
    """Runs specs on an existing cluster, and returns their states."""
    return ginkgo(kept, kept / f"{name}.json", options,
                  [f"--kubeconfig={kubeconfig}", "--allowed-not-ready-nodes=-1",
                   "--disable-log-dump", "--dump-logs-on-failure=false", *suite_options])


@contextlib.contextmanager
def running(command, log_path):
    """Runs a command of Skiff from when it is ready until the context ends."""
    with open(log_path, "wb") as log, subprocess.Popen(
            command, stdout=subprocess.PIPE, stderr=log, text=True) as process:
        try:
            if not process.stdout.readline().startswith("ready"):
                sys.exit(log_path.read_text(encoding="utf-8"))
            yield
        finally:
            process.terminate()


def worker_command(data, place, dual_stack=False):
    """Returns the command that joins a worker from a new namespace at the far end of a veth."""
    token = subprocess.check_output([SKIFF, "token", "create", "--data-dir", data], text=True)
    return ["unshare", "--net", "sh", "-ec", WORKER_HOST, str(os.getpid()),
            *(WORKER_HOST_IPV6 if dual_stack else []), SKIFF, "node",
            "--server", f"https://{SERVER_IP}:6443", "--token", token.strip(), "--name", "node-1",
            "--data-dir", f"{place}/worker", "--stop-pods"]


def etcd_server_command(place, stack):
    """Starts an etcd that ends with `stack`, and returns the start of a command that uses it."""
    process = stack.enter_context(subprocess.Popen(
        ["etcd", "--data-dir", f"{place}/etcd", "--listen-client-urls", ETCD_URL,
         "--advertise-client-urls", ETCD_URL], stderr=subprocess.DEVNULL))
    stack.callback(process.terminate)
    return [SKIFF, "server", "--name", "server", "--datastore", ETCD_URL]


def run(kept, name, options, layout):
    """Runs specs on a cluster of their own, and returns their states."""
    with contextlib.ExitStack() as stack:
        place = stack.enter_context(tempfile.TemporaryDirectory(prefix="skiff-conformance-"))
        data, config = f"{place}/data", f"{place}/kubeconfig"
        subprocess.run([SKIFF, "image", "load", "--data-dir", data, kept / "images.tar"],
                       stdout=subprocess.DEVNULL, check=True)
        two_hosts = layout.two_hosts
        command = etcd_server_command(place, stack) if layout.etcd else [SKIFF, "dev"]
        nodes, address = ("1", f"{SERVER_IP}:6443") if two_hosts else ("2", "127.0.0.1:0")
        if two_hosts:
            subprocess.run(["sh", "-ec", SERVER_HOST], check=True)
            stack.callback(subprocess.run, ["ip", "link", "del", "lan"], check=True)
        if layout.dual_stack:
            subprocess.run(["sh", "-ec", SERVER_HOST_IPV6], check=True)
            command += DUAL_STACK_OPTIONS
        stack.enter_context(running([*command, "--nodes", nodes, "--data-dir", data, "--listen",
                                     address, "--kubeconfig", config], kept / f"{name}.log"))
        if two_hosts:
            stack.enter_context(running(worker_command(data, place, layout.dual_stack),
                                        kept / f"{name}-worker.log"))
        # Most dual-stack specs skip themselves unless they are told the number of nodes.
        return run_against(kept, name, options, config,
                           ["--num-nodes=2"] if layout.dual_stack else [])


def summarize(wanted, states, total):
    """Prints the result, and returns whether left_out.txt explains every spec that did not pass."""
    unexplained = total - len(wanted)
    if unexplained:
        print(f"FAILED: {unexplained} specs are not built in; see conformance_test.go")
    for name in sorted(wanted):
        state = states.get(name, "not run")
        reason = next((why for pattern, why in left_out() if re.search(pattern, name)), None)
        if state == "passed":
            if reason:
                print(f"passed, although left_out.txt lists it: {name}")
        elif reason:
            print(f"{state}, as expected: {name}\n  {reason}")
        else:
            print(f"FAILED ({state}): {name}")
            unexplained += 1
    print(f"{sum(states.get(name) == 'passed' for name in wanted)} of {total} specs passed")
    return unexplained == 0


def run_all(kept, focus, run_specs, at_once=AT_ONCE):
    """Runs the specs through `run_specs(name, ginkgo_options)`, which returns their states."""
    selection = [f"--focus={focus}" if focus else r"--focus=\[Conformance\]"]
    wanted = ginkgo(kept, kept / "selected.json", ["--dry-run", *selection])
    if not wanted:
        sys.exit(f"no spec matches {focus}")
    serial = [name for name in wanted if re.search(SERIAL, name)]
    states = {}
    if processes := min(at_once, len(wanted) - len(serial)):
        states |= run_specs("parallel", [f"--procs={processes}", *selection, f"--skip={SERIAL}"])
    if serial:
        states |= run_specs("serial", [*selection, "--label-filter=Serial"])
    listed = source_of(kept) / "test/conformance/testdata/conformance.yaml"
    total = len(wanted) if focus else listed.read_text(encoding="utf-8").count("- testname:")
    return summarize(wanted, states, total)


def main():
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--no-build", action="store_true")
    parser.add_argument("--two-hosts", action="store_true")
    parser.add_argument("--etcd", action="store_true")
    parser.add_argument("--netpol", action="store_true")
    parser.add_argument("--dual-stack", action="store_true")
    parser.add_argument("--isolated", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("directory", type=pathlib.Path)
    parser.add_argument("focus", nargs="?")
    arguments = parser.parse_args()
    if arguments.dual_stack:
        arguments.two_hosts, arguments.focus = True, arguments.focus or DUAL_STACK
    kept = arguments.directory.resolve()
    if arguments.isolated:
        focus = NETPOL if arguments.netpol else arguments.focus
        sys.exit(not run_all(kept, focus,
                             lambda name, options: run(kept, name, options, arguments)))
    if os.geteuid() != 0:
        skip_run("real containers need root")
    if not arguments.no_build:
        kept.mkdir(parents=True, exist_ok=True)
        build(kept)
    os.execvp("sh", ["sh", HERE.parent / "isolated.sh", sys.executable, "-B", __file__,
                     "--isolated", *sys.argv[1:]])


if __name__ == "__main__":
    main()
