"""A stand-in for the internet: a network namespace with no route out, behind this one's default
route, and the servers in it.

    isolate()                               # or `main()`
    internet = Internet(self.addCleanup)    # before the cluster starts
    internet.site("packages.example", "203.0.113.10")
    internet.serve_files(directory)         # on port 80 of every site
"""

import contextlib
import functools
import http.server
import pathlib
import socket
import ssl
import struct
import subprocess
import threading
import zipfile

import support
from support import hosts
from support.image import BUSYBOX

HOST, GATEWAY = "192.0.2.1", "192.0.2.2"  # The gateway is also the resolver.
HOST6, GATEWAY6 = "2001:db8::1", "2001:db8::2"
A, AAAA, NXDOMAIN = 1, 28, 3
_isolated = threading.Event()


class QuietFiles(http.server.SimpleHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass


class _Server(http.server.ThreadingHTTPServer):
    """Listens on every address of both families."""

    address_family = socket.AF_INET6
    request_queue_size = 128

    def server_bind(self):
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.socket.bind(self.server_address)  # HTTPServer would look up its own name.

    def handle_error(self, *_):
        """Clients are cut off on purpose."""


class Internet:
    """`names` maps names to their addresses, and `queries` lists the names that were asked for.
    `cleanup` takes a function like TestCase.addCleanup. It lies behind this process's namespace and
    replaces its resolv.conf; or behind a new Namespace `host`, whose user mounts `resolv_conf`."""

    def __init__(self, cleanup, host=None):
        assert host or _isolated.is_set(), "call internet.isolate() or internet.main() first"
        self.cleanup, self.names, self.queries = cleanup, {}, []
        self.directory = support.temporary_directory(cleanup)
        self.host, self.namespace = host or hosts.Namespace(), hosts.Namespace.new()
        cleanup(self.host.close)
        cleanup(self.namespace.close)
        self.host.link(f"{HOST}/24", self.namespace, f"{GATEWAY}/24")
        cleanup(self.host.sh, "ip link del eth0")
        self.namespace.sh(f"ip address add {GATEWAY6}/64 dev eth0 nodad")
        self.host.sh(f"ip address add {HOST6}/64 dev eth0 nodad; "
                     f"ip route add default via {GATEWAY}; ip route add default via {GATEWAY6}")
        self.resolv_conf = self.directory / "resolv.conf"
        self.resolv_conf.write_text(f"nameserver {GATEWAY}\n")
        self.resolv_conf.chmod(0o644)
        if host is None:
            subprocess.run(["mount", "--bind", self.resolv_conf, "/etc/resolv.conf"], check=True)
            cleanup(subprocess.run, ["umount", "/etc/resolv.conf"], check=True)
        self._serve_names()

    def add_addresses(self, *addresses):
        self.namespace.sh("; ".join(f"ip address replace {each} dev lo" for each in addresses))

    def site(self, name, *addresses):
        """Gives the namespace these addresses, and the resolver this name for them."""
        self.add_addresses(*addresses)
        self.names[name] = addresses

    def serve(self, handler, port=80, tls=None):
        """Serves HTTP on that port of all addresses. `tls` is a context from `certify`."""
        with self.namespace.entered():
            server = _Server(("::", port), handler)
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True,
                                            do_handshake_on_connect=False)
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        self.cleanup(server.server_close)
        self.cleanup(server.shutdown)

    def serve_files(self, directory, port=80, tls=None):
        self.serve(functools.partial(QuietFiles, directory=directory), port, tls)

    def certify(self, *names):
        """Returns a server's TLS context for these names, and the file that clients must trust."""
        key, certificate = (self.directory / f"{names[0]}.{part}" for part in ("key", "pem"))
        subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
             "-nodes", "-subj", "/CN=test", "-keyout", key, "-out", certificate, "-addext",
             "subjectAltName=" + ",".join(f"DNS:{name}" for name in names)],
            check=True, capture_output=True)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        return context, certificate

    def _serve_names(self):
        server = self.namespace.socket(hosts.UDP, timeout=0.05)
        server.bind((GATEWAY, 53))
        stopping = threading.Event()

        def serve():
            with server:
                while not stopping.is_set():
                    with contextlib.suppress(OSError):
                        query, client = server.recvfrom(4096)
                        server.sendto(self._answer(query), client)

        thread = threading.Thread(target=serve, daemon=True)
        thread.start()
        self.cleanup(thread.join)
        self.cleanup(stopping.set)

    def _answer(self, query):
        labels, at = [], 12
        while query[at]:
            labels.append(query[at + 1:at + 1 + query[at]].decode(errors="replace").lower())
            at += 1 + query[at]
        name, kind = ".".join(labels), struct.unpack_from(">H", query, at + 1)[0]
        self.queries.append(name)
        found = [socket.inet_pton(hosts.family_of(each), each) for each in self.names.get(name, ())
                 if kind == (AAAA if ":" in each else A)]
        flags = 0x8180 if name in self.names else 0x8180 | NXDOMAIN
        # With a TTL of 0, a change of `names` shows at once.
        return query[:2] + struct.pack(">5H", flags, 1, len(found), 0, 0) + query[12:at + 5] + \
            b"".join(struct.pack(">3HIH", 0xc00c, kind, 1, 0, len(data)) + data for data in found)


def write_wheel(directory, name, source="", version="1.0"):
    """Writes the wheel of one module, and returns its path. A directory with wheels in
    simple/NAME/ is an index for `serve_files`, at http://SITE/simple."""
    path = pathlib.Path(directory, f"{name}-{version}-py3-none-any.whl")
    path.parent.mkdir(parents=True, exist_ok=True)
    with zipfile.ZipFile(path, "w") as wheel:
        wheel.writestr(f"{name}.py", source)
        for part, text in {"METADATA": f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n",
                           "WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\n",
                           "RECORD": ""}.items():
            wheel.writestr(f"{name}-{version}.dist-info/{part}", text)
    return path


def isolate():
    """Enters namespaces that suit Internet, with a /run that ends with the process."""
    support.isolate(mounts=True)
    subprocess.run(["mount", "-t", "tmpfs", "run", "/run"], check=True)
    resolv_conf = pathlib.Path("/etc/resolv.conf").resolve()
    if resolv_conf.is_relative_to("/run"):  # As with systemd-resolved.
        resolv_conf.parent.mkdir(parents=True, exist_ok=True)
        resolv_conf.touch()
    _isolated.set()


def main(*programs):
    """Runs the calling module's tests in such namespaces."""
    support.require(BUSYBOX, "openssl", *programs, root=True)
    isolate()
    support.main()
