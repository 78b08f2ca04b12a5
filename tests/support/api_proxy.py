"""A relay in front of an API server, which can break connections and answer by itself."""
import contextlib
import json
import socket
import threading
import urllib.parse

OTHER_VERSION = {"major": "1", "minor": "37", "gitVersion": "v1.37.0", "gitCommit": "0" * 40}


def kubeconfig_for(server, user=None, cluster=None, namespace="default"):
    return json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "test",
        "clusters": [{"name": "test", "cluster": {"server": server, **(cluster or {})}}],
        "users": [{"name": "test", "user": user or {}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test",
                                                  "namespace": namespace}}]})


def failure(code, reason):
    return code, {"kind": "Status", "apiVersion": "v1", "status": "Failure", "code": code,
                  "reason": reason, "message": reason}


def as_other_kubernetes(head):
    """An `answer` that hides from clients that the server is Skiff."""
    return (200, OTHER_VERSION) if head.startswith("GET /version") else None


class ApiProxy:
    """`answer(head)` sees the head of each request, and returns (status, JSON value) to answer a
    request without a body, or None to pass it on. It also serves as an HTTP proxy for `url`."""

    def __init__(self, url, answer=lambda head: None):
        parts = urllib.parse.urlsplit(url)
        self.answer = answer
        self.on_answered = lambda: None
        self.heads = []
        self._server = (parts.hostname, parts.port)
        self._listener = socket.create_server(("127.0.0.1", 0))
        self._sockets = []
        self.url = f"http://127.0.0.1:{self._listener.getsockname()[1]}"
        self.kubeconfig = kubeconfig_for(self.url)
        threading.Thread(target=self._accept, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()
        self.break_connections()

    def break_connections(self):
        sockets, self._sockets = self._sockets, []
        for each in sockets:
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                client, _ = self._listener.accept()
                self._sockets.append(client)
                threading.Thread(target=self._serve, args=[client], daemon=True).start()

    def _serve(self, client):
        with client, contextlib.suppress(OSError), socket.create_connection(self._server) as server:
            threading.Thread(target=self._copy, args=[server, client], daemon=True).start()
            try:
                while data := client.recv(1 << 16):
                    server.sendall(self._filter(data, client))
            finally:
                server.shutdown(socket.SHUT_RDWR)

    def _filter(self, data, client):
        """Returns what the server is to get of `data`."""
        if not data.partition(b"\r\n")[0].endswith(b" HTTP/1.1"):
            return data
        head = data.partition(b"\r\n\r\n")[0].decode()
        self.heads.append(head)
        if head.startswith("CONNECT "):
            client.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
            return b""
        if (answer := self.answer(head)) is None:
            return data
        body = json.dumps(answer[1]).encode()
        client.sendall(b"HTTP/1.1 %d X\r\nContent-Type: application/json\r\nRetry-After: 1\r\n"
                       b"Content-Length: %d\r\n\r\n%s" % (answer[0], len(body), body))
        self.on_answered()
        return b""

    @staticmethod
    def _copy(server, client):
        with contextlib.suppress(OSError):
            while data := server.recv(1 << 16):
                client.sendall(data)
        with contextlib.suppress(OSError):
            client.shutdown(socket.SHUT_RDWR)
