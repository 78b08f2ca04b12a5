"""Runs in the guest, as root, and executes the host's calls: a line of JSON each on a virtio port.

It is also the API client, because starting a client for each request is slow under emulation.
"""

import base64
import functools
import glob
import http.client
import json
import os
import pathlib
import re
import select
import signal
import ssl
import subprocess
import tempfile
import time

import websocket

TIMEOUT_S = 60


class Client:
    """An API client for the text of a kubeconfig that Skiff wrote."""

    def __init__(self, kubeconfig):
        def field(name):
            return re.search(rf'{name}"?: "?([^"\s]+)', kubeconfig)[1]

        self.address = field("server").removeprefix("https://")
        self.tls = ssl.create_default_context(
            cadata=base64.b64decode(field("certificate-authority-data")).decode())
        with tempfile.NamedTemporaryFile(buffering=0) as pem:
            for name in ("client-certificate-data", "client-key-data"):
                pem.write(base64.b64decode(field(name)))
            self.tls.load_cert_chain(pem.name)
        self.connection = http.client.HTTPSConnection(self.address, context=self.tls,
                                                      timeout=TIMEOUT_S)


client_for = functools.cache(Client)


def shell(script, timeout_s):
    """Returns the exit status and the output of a bash script. It may leave processes running."""
    with tempfile.TemporaryFile() as output:
        process = subprocess.Popen(["bash", "-euc", script], stdin=subprocess.DEVNULL,
                                   stdout=output, stderr=output, start_new_session=True)
        pidfd = os.pidfd_open(process.pid)
        ended = select.select([pidfd], [], [], timeout_s)[0]
        os.close(pidfd)
        if not ended:
            os.killpg(process.pid, signal.SIGKILL)
            os.write(output.fileno(), b"\n(timed out)")
        process.wait()
        output.seek(0)
        return process.returncode, output.read().decode(errors="replace")


def read(path):
    return pathlib.Path(path).read_text(encoding="utf-8", errors="replace")


def request(kubeconfig, method, path, body):
    """Returns the status and the body of an API response. A PATCH is a strategic merge patch."""
    connection = client_for(read(kubeconfig)).connection
    kind = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
    if connection.sock and select.select([connection.sock], [], [], 0)[0]:
        connection.close()  # The server has closed it.
    try:
        connection.request(method, path, body and json.dumps(body), {"Content-Type": kind})
        response = connection.getresponse()
        return response.status, response.read().decode()
    except (OSError, http.client.HTTPException):
        connection.close()
        raise


def execute(kubeconfig, path, stdin):
    """Returns the standard output, the standard error and the Status of a pod's `exec`."""
    client = client_for(read(kubeconfig))
    socket = websocket.create_connection(
        f"wss://{client.address}{path}", timeout=TIMEOUT_S, sslopt={"context": client.tls},
        subprotocols=["v5.channel.k8s.io"])
    channels = {1: b"", 2: b"", 3: b""}
    try:
        if stdin:
            socket.send_binary(b"\0" + stdin.encode())
            socket.send_binary(b"\xff\0")  # Closes the standard input.
        while not channels[3] and (message := socket.recv()):
            channels[message[0]] += message[1:]
    finally:
        socket.shutdown()
    return [data.decode(errors="replace") for data in channels.values()]


def main():
    calls = {call.__name__: call for call in (shell, read, request, execute)}
    while not (ports := glob.glob("/dev/vport*p1")):
        time.sleep(0.1)
    port = os.open(ports[0], os.O_RDWR)
    with open(port, encoding="utf-8") as lines, open(os.dup(port), "w", encoding="utf-8") as out:
        print(json.dumps({"id": "boot", "result": None}), file=out, flush=True)
        for line in lines:
            call = json.loads(line)
            try:
                reply = {"result": calls[call["name"]](*call["arguments"])}
            except (OSError, http.client.HTTPException, websocket.WebSocketException) as error:
                reply = {"error": repr(error)}
            print(json.dumps({"id": call["id"], **reply}), file=out, flush=True)


if __name__ == "__main__":
    main()
