"""A CSI driver for tests. A volume is a directory, or a file on a loop device, in DATA/volumes.
All instances share DATA, as they would share a storage server.

    python3 driver.py NODE DATA SOCKET [REGISTRATION_SOCKET]

Each call is appended to DATA/calls as a line of JSON. While the file DATA/fail-METHOD exists, that
method fails, with the status code that the file names or else INTERNAL. While DATA/skip-METHOD
exists, it reports success and does nothing.
"""

import concurrent.futures
import contextlib
import ctypes
import errno
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import time

import driver_pb2 as pb
import grpc
from google.protobuf import json_format

NAME = "csi.skiff.test"
Code = grpc.StatusCode
LIBC = ctypes.CDLL(None, use_errno=True)
MS_RDONLY, MS_REMOUNT, MS_BIND = 1, 32, 4096
SINGLE_NODE_SINGLE_WRITER = 6
METHODS = {}


class RpcError(Exception):
    """Has a status code and a message."""


def rpc(service, request_type, *required):
    """Registers a method. The `required` fields of its request may not be empty."""
    def register(method):
        name = "".join(word.capitalize() for word in method.__name__.split("_"))
        METHODS[f"/{service}/{name}"] = method, request_type, required
        return method
    return register


def is_mounted(path):
    lines = pathlib.Path("/proc/self/mountinfo").read_text().splitlines()
    return any(line.split()[4] == str(path) for line in lines)


def bind(source, target, read_only=False):
    if is_mounted(target):
        return
    for flags in [MS_BIND] + [MS_BIND | MS_REMOUNT | MS_RDONLY] * read_only:
        if LIBC.mount(os.fsencode(source), os.fsencode(target), None, flags, None) != 0:
            raise RpcError(Code.INTERNAL, f"mount {target}: {os.strerror(ctypes.get_errno())}")


def unbind(target):
    if LIBC.umount(os.fsencode(target)) != 0 and \
            ctypes.get_errno() not in (errno.EINVAL, errno.ENOENT):
        raise RpcError(Code.INTERNAL, f"unmount {target}: {os.strerror(ctypes.get_errno())}")


def capabilities(*types):
    return pb.Capabilities(capabilities=[{"service": {"type": one}} for one in types])


class Driver(grpc.GenericRpcHandler):
    def __init__(self, node, data, socket):
        self.node, self.data, self.socket = node, pathlib.Path(data), socket
        self.devices = {}  # The open loop device of each staged block volume.
        self.sole_writers = {}  # The target path of each volume that allows only one.
        for name in ("volumes", "snapshots", "nodes", "inline"):
            (self.data / name).mkdir(exist_ok=True)
        (self.data / "nodes" / node).touch()

    def service(self, handler_call_details):
        if handler_call_details.method not in METHODS:
            return None
        method, request_type, required = METHODS[handler_call_details.method]
        name = handler_call_details.method.rpartition("/")[2]

        def handle(request, context):
            given = json_format.MessageToDict(request, preserving_proto_field_name=True)
            with open(self.data / "calls", "a", encoding="utf-8") as log:
                log.write(json.dumps({"method": name, **given}) + "\n")
            try:
                if missing := [field for field in required if field not in given]:
                    raise RpcError(Code.INVALID_ARGUMENT, f"{missing[0]} is missing")
                with contextlib.suppress(FileNotFoundError):
                    code = (self.data / f"fail-{name}").read_text() or "INTERNAL"
                    raise RpcError(Code[code], "injected failure")
                skipped = (self.data / f"skip-{name}").exists()
                return (None if skipped else method(self, request)) or pb.Empty()
            except RpcError as error:
                return context.abort(*error.args)
        return grpc.unary_unary_rpc_method_handler(
            handle, request_type.FromString, lambda response: response.SerializeToString())

    def find(self, name, kind="volumes"):
        if not (self.data / kind / name).exists():
            raise RpcError(Code.NOT_FOUND, f"{name} is not among the {kind}")
        return self.data / kind / name

    @staticmethod
    def resize(volume, size):
        (volume / "size").write_text(str(size))
        if (volume / "data").is_file():
            os.truncate(volume / "data", size)

    @rpc("pluginregistration.Registration", pb.Empty)
    def get_info(self, _):
        return pb.Registration(type="CSIPlugin", name=NAME, endpoint=self.socket,
                               supported_versions=["1.0.0"])

    @rpc("pluginregistration.Registration", pb.RegistrationStatus)
    def notify_registration_status(self, _):
        pass

    @rpc("csi.v1.Identity", pb.Empty)
    def get_plugin_info(self, _):
        return pb.PluginInfo(name=NAME, vendor_version="1")

    @rpc("csi.v1.Identity", pb.Empty)
    def get_plugin_capabilities(self, _):
        result = capabilities(1)  # CONTROLLER_SERVICE
        result.capabilities.add(volume_expansion={"type": 1})  # ONLINE
        return result

    @rpc("csi.v1.Identity", pb.Empty)
    def probe(self, _):
        pass

    @rpc("csi.v1.Controller", pb.Empty)
    def controller_get_capabilities(self, _):
        # Volumes, attachments, snapshots, clones, expansion, and the single-node access modes.
        return capabilities(1, 2, 5, 7, 9, 13)

    @rpc("csi.v1.Controller", pb.CreateVolume, "name", "volume_capabilities")
    def create_volume(self, request):
        volume = self.data / "volumes" / request.name
        size = request.capacity_range.required_bytes or 1 << 20
        if volume.exists():
            if int((volume / "size").read_text()) != size:
                raise RpcError(Code.ALREADY_EXISTS, "the volume has another size")
        else:
            snapshot, original = request.source.snapshot.id, request.source.volume.id
            origin = self.find(snapshot, "snapshots") if snapshot else \
                original and self.find(original)
            volume.mkdir()
            if origin:
                subprocess.run(["/usr/bin/cp", "-a", origin / "data", volume], check=True)
            elif request.volume_capabilities[0].HasField("block"):
                (volume / "data").touch()
            else:
                (volume / "data").mkdir()
                (volume / "data").chmod(0o777)
            self.resize(volume, size)
        source = request.source if request.HasField("source") else None
        return pb.Created(volume={"volume_id": request.name, "capacity_bytes": size,
                                  "source": source})

    @rpc("csi.v1.Controller", pb.Id, "id")
    def delete_volume(self, request):
        volume = self.data / "volumes" / request.id
        if any(volume.glob("attached-*")):
            raise RpcError(Code.FAILED_PRECONDITION, "the volume is attached")
        shutil.rmtree(volume, ignore_errors=True)

    @rpc("csi.v1.Controller", pb.Validate, "volume_id", "volume_capabilities")
    def validate_volume_capabilities(self, request):
        self.find(request.volume_id)
        return pb.Validated(confirmed={"volume_capabilities": request.volume_capabilities})

    @rpc("csi.v1.Controller", pb.Attach, "volume_id", "node_id", "volume_capability")
    def controller_publish_volume(self, request):
        self.find(request.node_id, "nodes")
        (self.find(request.volume_id) / f"attached-{request.node_id}").touch()
        return pb.Attached(publish_context={"node": request.node_id})

    @rpc("csi.v1.Controller", pb.Detach, "volume_id")
    def controller_unpublish_volume(self, request):
        volume = self.data / "volumes" / request.volume_id
        for attachment in list(volume.glob(f"attached-{request.node_id or '*'}")):
            attachment.unlink()

    @rpc("csi.v1.Controller", pb.ControllerExpand, "volume_id", "capacity_range")
    def controller_expand_volume(self, request):
        size = request.capacity_range.required_bytes
        self.resize(self.find(request.volume_id), size)
        return pb.Expanded(capacity_bytes=size, node_expansion_required=True)

    @rpc("csi.v1.Controller", pb.CreateSnapshot, "source_volume_id", "name")
    def create_snapshot(self, request):
        snapshot = self.data / "snapshots" / request.name
        if not snapshot.exists():
            volume = self.find(request.source_volume_id)
            subprocess.run(["/usr/bin/cp", "-a", volume, snapshot], check=True)
            (snapshot / "source").write_text(request.source_volume_id)
        if (snapshot / "source").read_text() != request.source_volume_id:
            raise RpcError(Code.ALREADY_EXISTS, "the snapshot is of another volume")
        return pb.SnapshotCreated(snapshot={
            "snapshot_id": request.name, "source_volume_id": request.source_volume_id,
            "size_bytes": int((snapshot / "size").read_text()), "ready_to_use": True,
            "creation_time": {"seconds": int(time.time())}})

    @rpc("csi.v1.Controller", pb.Id, "id")
    def delete_snapshot(self, request):
        shutil.rmtree(self.data / "snapshots" / request.id, ignore_errors=True)

    @rpc("csi.v1.Node", pb.Empty)
    def node_get_info(self, _):
        return pb.NodeInfo(node_id=self.node, topology={"segments": {f"{NAME}/rack": "one"}})

    @rpc("csi.v1.Node", pb.Empty)
    def node_get_capabilities(self, _):
        return capabilities(1, 3, 5)  # Staging, expansion, and the single-node access modes.

    @rpc("csi.v1.Node", pb.Stage, "volume_id", "staging_target_path", "volume_capability")
    def node_stage_volume(self, request):
        volume = self.find(request.volume_id)
        if request.publish_context.get("node") != self.node or \
                not (volume / f"attached-{self.node}").exists():
            raise RpcError(Code.FAILED_PRECONDITION, "the volume is not attached")
        if not request.volume_capability.HasField("block"):
            bind(volume / "data", request.staging_target_path)
        elif request.volume_id not in self.devices:
            path = subprocess.check_output(
                ["/usr/sbin/losetup", "--find", "--show", volume / "data"], text=True).strip()
            self.devices[request.volume_id] = path, os.open(path, os.O_RDONLY)
            # The device is open, so it is only detached once it is closed or the driver ends.
            subprocess.run(["/usr/sbin/losetup", "--detach", path], check=True)

    @rpc("csi.v1.Node", pb.Undo, "volume_id", "path")
    def node_unstage_volume(self, request):
        unbind(request.path)
        if request.volume_id in self.devices:
            os.close(self.devices.pop(request.volume_id)[1])

    @rpc("csi.v1.Node", pb.Publish, "volume_id", "target_path", "volume_capability")
    def node_publish_volume(self, request):
        target = pathlib.Path(request.target_path)
        if request.volume_capability.access_mode.type == SINGLE_NODE_SINGLE_WRITER and \
                self.sole_writers.setdefault(request.volume_id, target) != target:
            raise RpcError(Code.FAILED_PRECONDITION, "the volume is published at another path")
        if request.volume_id in self.devices:
            target.touch()
            return bind(self.devices[request.volume_id][0], target)
        if request.volume_context.get("csi.storage.k8s.io/ephemeral") == "true":
            source = self.data / "inline" / request.volume_id
            source.mkdir(exist_ok=True)
        elif not is_mounted(source := request.staging_target_path):
            self.find(request.volume_id)
            raise RpcError(Code.FAILED_PRECONDITION, "the volume is not staged")
        target.mkdir(exist_ok=True)
        return bind(source, target, request.readonly)

    @rpc("csi.v1.Node", pb.Undo, "volume_id", "path")
    def node_unpublish_volume(self, request):
        unbind(request.path)
        if self.sole_writers.get(request.volume_id) == pathlib.Path(request.path):
            del self.sole_writers[request.volume_id]
        with contextlib.suppress(FileNotFoundError):
            (os.rmdir if os.path.isdir(request.path) else os.unlink)(request.path)
        shutil.rmtree(self.data / "inline" / request.volume_id, ignore_errors=True)

    @rpc("csi.v1.Node", pb.NodeExpand, "volume_id", "volume_path")
    def node_expand_volume(self, request):
        self.find(request.volume_id)
        if not is_mounted(request.volume_path):
            raise RpcError(Code.NOT_FOUND, "the volume is not published there")
        if request.volume_id in self.devices:
            subprocess.run(["/usr/sbin/losetup", "--set-capacity",
                            self.devices[request.volume_id][0]], check=True)
        return pb.Expanded(capacity_bytes=request.capacity_range.required_bytes)


def main(node, data, *sockets):
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    server = grpc.server(concurrent.futures.ThreadPoolExecutor(1), [Driver(node, data, sockets[0])])
    for socket in sockets:
        server.add_insecure_port(f"unix:{socket}")
    server.start()
    server.wait_for_termination()


if __name__ == "__main__":
    main(*sys.argv[1:])
