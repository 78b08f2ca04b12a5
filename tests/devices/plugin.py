"""A device plugin on grpcio, with the little of Protocol Buffers that its messages need."""

import concurrent.futures
import os
import threading

os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"  # The tests fork only to execute programs.
import grpc


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def encode(*fields):
    """A message of the fields 1, 2 and so on. A list is a repeated field."""
    out = b""
    for number, values in enumerate(fields, 1):
        for value in values if isinstance(values, list) else [values]:
            if isinstance(value, int):
                out += varint(number << 3) + varint(value)
            else:
                data = value.encode() if isinstance(value, str) else value
                out += varint(number << 3 | 2) + varint(len(data)) + data
    return out


def decode(message, wanted):
    """The values of one field."""
    stream, values = iter(message), []

    def number(first):
        return first if first < 128 else first & 127 | number(next(stream)) << 7

    for tag in stream:
        value = number(next(stream))
        if tag & 7 == 2:
            value = bytes(next(stream) for _ in range(value))
        if tag >> 3 == wanted:
            values.append(value)
    return values


def texts(message, wanted):
    return [value.decode() for value in decode(message, wanted)]


def edits(env=(), mounts=(), devices=(), annotations=(), cdi=()):
    """A ContainerAllocateResponse."""
    parts = dict(env).items(), mounts, devices, dict(annotations).items(), [[name] for name in cdi]
    return encode(*([encode(*item) for item in part] for part in parts))


def register(kubelet_dir, resource, endpoint, version="v1beta1"):
    with grpc.insecure_channel(f"unix:{kubelet_dir}/device-plugins/kubelet.sock") as channel:
        channel.unary_unary("/v1beta1.Registration/Register")(
            encode(version, endpoint, resource), timeout=60, wait_for_ready=True)


class Plugin:
    """Prefers the last devices. `allocate` maps IDs to `edits`, or to the text of an error."""

    def __init__(self, socket, resource, ids, allocate, pre_start=False, kind="DevicePlugin"):
        self.devices = dict.fromkeys(ids, "Healthy")
        self.allocate, self.calls, self.statuses = allocate, [], []
        self.changed = threading.Condition()
        unary = grpc.unary_unary_rpc_method_handler
        self.server = grpc.server(concurrent.futures.ThreadPoolExecutor(8), handlers=[
            grpc.method_handlers_generic_handler("v1beta1.DevicePlugin", {
                "GetDevicePluginOptions": unary(lambda *_: encode(pre_start, True)),
                "ListAndWatch": grpc.unary_stream_rpc_method_handler(self._list_and_watch),
                "GetPreferredAllocation": unary(self._prefer),
                "Allocate": unary(self._allocate),
                "PreStartContainer": unary(self._pre_start)}),
            grpc.method_handlers_generic_handler("pluginregistration.Registration", {
                "GetInfo": unary(lambda *_: encode(kind, resource, "", ["v1beta1"])),
                "NotifyRegistrationStatus": unary(self._notify)})])
        self.server.add_insecure_port(f"unix:{socket}")
        self.server.start()

    def stop(self):
        self.server.stop(0).wait()

    def set_health(self, device, health):
        with self.changed:
            self.devices[device] = health
            self.changed.notify_all()

    def _list_and_watch(self, _request, context):
        sent = None
        while context.is_active():
            with self.changed:
                self.changed.wait_for(lambda old=sent: self.devices != old, 0.1)
                devices = dict(self.devices)
            if devices != sent:
                yield encode([encode(*device) for device in devices.items()])
            sent = devices

    def _prefer(self, request, _context):
        one, = decode(request, 1)
        required, (size,) = texts(one, 2), decode(one, 3)
        others = sorted(set(texts(one, 1)) - set(required), reverse=True)
        return encode(encode((required + others)[:size]))

    def _allocate(self, request, context):
        one, = decode(request, 1)
        self.calls.append(("Allocate", *texts(one, 1)))
        response = self.allocate(texts(one, 1))
        if isinstance(response, str):
            context.abort(grpc.StatusCode.INTERNAL, response)
        return encode(response)

    def _pre_start(self, request, _context):
        self.calls.append(("PreStartContainer", *texts(request, 1)))
        return b""

    def _notify(self, request, _context):
        self.statuses.append((decode(request, 1) == [1], "".join(texts(request, 2))))
        return b""
