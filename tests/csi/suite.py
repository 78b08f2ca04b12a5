"""Checks driver.py with csi-sanity, and then runs Kubernetes' storage specs for an external driver
against `skiff dev` with two nodes, that driver and the standard sidecars.

    python3 suite.py DIR [SPECS]              DIR keeps what is built, as for conformance.py
    python3 suite.py --no-build DIR [SPECS]   with what DIR holds already

SPECS is a regular expression for the end of a spec's name. The specs skip what the driver does not
claim to support. The exit status is 1 if a spec fails or none passes, and 77 if something needed
is missing. deployment.py stands in for the external-attacher.
"""

import argparse
import collections
import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import sys

import conformance
import support
from deployment import CSI_DRIVER, HERE, NAME, SOCKET, STORAGE, Backend, attacher
from support import eventually, image, temporary_directory
from support.machines import Server

SPECS = r"(Dynamic PV|Dynamic Snapshot|Ephemeral-volume)"
# These log in to the nodes or enter the mount namespace of the machine's PID 1, put load on the
# machine, or need Windows or features that the driver lacks.
LEFT_OUT = r"\[Disruptive\]|not mount / map unused volumes|\[Serial\]|stress|performance|" \
           r"\[Feature:(Windows|SELinux|VolumeAttributesClass|VolumeSourceXFS|volumegroupsnapshot)"
CAPABILITIES = ["persistence", "block", "fsGroup", "exec", "multipods", "RWX", "readWriteOncePod",
                "controllerExpansion", "nodeExpansion", "onlineExpansion", "offlineExpansion",
                "snapshotDataSource", "pvcDataSource", "FSResizeFromSourceNotSupported"]
DRIVER_DEFINITION = {
    "StorageClass": {"FromExistingClassName": "test"},
    "SnapshotClass": {"FromName": True},
    "InlineVolumes": [{"Attributes": {"any": "value"}}],
    "DriverInfo": {"Name": NAME, "SupportedSizeRange": {"Min": "16Mi"},
                   "Capabilities": dict.fromkeys(CAPABILITIES, True)}}
# The service account of each program, which the manifests in its module create.
SIDECARS = {"csi-provisioner": "default", "csi-resizer": "default", "csi-snapshotter": "default",
            "snapshot-controller": "kube-system"}
MANIFESTS = {
    "external-provisioner/v6": ["deploy/kubernetes/rbac.yaml"],
    "external-resizer/v2": ["deploy/kubernetes/rbac.yaml"],
    "external-snapshotter/v8": ["deploy/kubernetes/csi-snapshotter/rbac-csi-snapshotter.yaml",
                                "deploy/kubernetes/snapshot-controller/rbac-*.yaml"],
    "external-snapshotter/client/v8": ["config/crd/snapshot.*.yaml"]}
PIN = "{{if .Version}}-replace={{.Path}}={{.Path}}@{{(or .Replace .).Version}}{{end}}"


def build(kept):
    """Builds the sidecars with the libraries of the specs, which Go has compiled already."""
    place = kept / "sidecars"
    place.mkdir(exist_ok=True)
    shutil.copy(HERE / "go.mod", place)

    def go(*words, cwd=place):
        return subprocess.check_output(["go", *words], cwd=cwd, text=True,
                                       env=dict(os.environ, CGO_ENABLED="0"))
    pins = go("list", "-m", "-f", PIN, "all", cwd=kept).split()
    go("mod", "edit", *[pin for pin in pins if "container-storage-interface" not in pin])
    go("build", "-mod=mod", "-o", "bin/", "tool")
    documents = []
    for module, patterns in MANIFESTS.items():
        root = go("list", "-m", "-f", "{{.Dir}}", f"github.com/kubernetes-csi/{module}").strip()
        documents += [path.read_text() for pattern in patterns
                      for path in pathlib.Path(root).glob(pattern)]
    (place / "manifests.yaml").write_text("\n---\n".join(documents))


def deploy(kept, server, backend):
    """Runs the driver on every node, and the sidecars of its controller in pods of their own."""
    def kubectl(*words):
        subprocess.run(["kubectl", "--kubeconfig", server.kubeconfig, *words], check=True,
                       stdout=subprocess.DEVNULL)

    def sidecar(program, socket_volume, *flags):
        return {"name": program, "image": image.IMAGE, "command": [f"/programs/{program}", *flags],
                "volumeMounts": [{"name": "programs", "mountPath": "/programs"},
                                 {"name": socket_volume, "mountPath": "/csi"}]}
    kubectl("create", "-f", kept / "sidecars/manifests.yaml")
    server.api.call("POST", f"{STORAGE}/csidrivers", CSI_DRIVER)
    server.api.call("POST", f"{STORAGE}/storageclasses", {
        "metadata": {"name": "test"}, "provisioner": NAME, "allowVolumeExpansion": True})
    programs = {"name": "programs", "hostPath": {"path": str(kept / "sidecars/bin")}}
    spec = backend.pod_spec(registers=False)
    registrar = sidecar("csi-node-driver-registrar", "socket", "--csi-address=/csi/csi.sock",
                        f"--kubelet-registration-path={SOCKET}")
    registrar["volumeMounts"].append({"name": "registry", "mountPath": "/registration"})
    spec["containers"].append(registrar)
    spec["volumes"].append(programs)
    labels = {"app": "driver"}
    server.api.call("POST", "/apis/apps/v1/namespaces/default/daemonsets", {
        "metadata": {"name": "driver"}, "spec": {
            "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": spec}}})
    for program, name_space in SIDECARS.items():
        flags = [f"--csi-address=/csi/{backend.socket.name}"] * program.startswith("csi-")
        server.api.call("POST", f"/api/v1/namespaces/{name_space}/pods", {
            "metadata": {"name": program}, "spec": {
                "serviceAccountName": program, "containers": [sidecar(program, "data", *flags)],
                "volumes": [programs, {"name": "data", "hostPath": {"path": str(backend.data)}}]}})
    eventually(lambda: len(server.api.get(f"{STORAGE}/csinodes")["items"]), 2)


def run(kept, specs, stack):
    place = temporary_directory(stack.callback)
    backend = Backend(place, stack.callback)
    eventually(backend.socket.exists)
    subprocess.run([kept / "sidecars/bin/csi-sanity", f"--csi.endpoint=unix://{backend.socket}",
                    f"--csi.mountdir={place}/target", f"--csi.stagingdir={place}/staging",
                    "--ginkgo.no-color", "--ginkgo.silence-skips"], check=True)
    server = Server(place, "server", stack.callback, "--nodes", "2", command="dev")
    image.load_image(server.data, place / "image.tar")
    server.skiff("image", "load", kept / "images.tar")
    server.start()
    stack.callback(shutil.copy, f"{server.data}.log", kept / "storage.log")
    stack.callback(server.stop)
    stack.enter_context(attacher(server.api, backend))
    deploy(kept, server, backend)
    (place / "driver.json").write_text(json.dumps(DRIVER_DEFINITION))
    states = conformance.ginkgo(
        kept, kept / "storage.json",
        [f"--procs={conformance.AT_ONCE}", f"--focus=External Storage.*{specs}",
         f"--skip={LEFT_OUT}"],
        [f"--kubeconfig={server.kubeconfig}", f"--storage.testdriver={place}/driver.json",
         "--disable-log-dump", "--dump-logs-on-failure=false"])
    counts = collections.Counter(states.values())
    failed = [name for name, state in states.items() if state not in ("passed", "skipped")]
    for name in sorted(failed):
        print(f"FAILED ({states[name]}): {name}")
    print(f"{counts['passed']} specs passed, {len(failed)} failed, and {counts['skipped']} do not "
          "apply to the driver")
    return counts["passed"] > 0 and not failed


def main():
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--no-build", action="store_true")
    parser.add_argument("directory", type=pathlib.Path)
    parser.add_argument("specs", nargs="?", default=SPECS)
    arguments = parser.parse_args()
    support.require("go", "kubectl", "protoc", root=True)
    kept = arguments.directory.resolve()
    if not arguments.no_build:
        kept.mkdir(parents=True, exist_ok=True)
        conformance.build(kept)
        build(kept)
    for name in ("http_proxy", "https_proxy", "all_proxy"):
        os.environ.pop(name, None)
        os.environ.pop(name.upper(), None)
    support.isolate(mounts=True)
    with contextlib.ExitStack() as stack:
        passed = run(kept, arguments.specs, stack)
    sys.exit(not passed)


if __name__ == "__main__":
    main()
