"""A stand-in for Ryuk, the reaper of Testcontainers, with the same protocol.

A client sends lines of URL-encoded filters, and gets "ACK" for each. Once every client has gone,
the reaper deletes what matches through the Docker socket that is mounted into its container.
"""

import http.client
import json
import os
import select
import socket
import urllib.parse

GRACE_SECONDS = float(os.environ.get("RYUK_RECONNECTION_TIMEOUT", "10s").removesuffix("s"))


def request(method, path, **query):
    connection = http.client.HTTPConnection("docker")
    connection.sock = socket.socket(socket.AF_UNIX)
    connection.sock.connect("/var/run/docker.sock")
    connection.request(method, f"{path}?{urllib.parse.urlencode(query)}")
    response = connection.getresponse()
    body = response.read()
    print(method, path, response.status, flush=True)
    return json.loads(body) if body else None


def reap(line):
    filters = json.dumps({key: dict.fromkeys(values, True)
                          for key, values in urllib.parse.parse_qs(line).items()})
    for container in request("GET", "/containers/json", all=1, filters=filters):
        if container["Labels"].get("org.testcontainers.ryuk") != "true":
            request("DELETE", f"/containers/{container['Id']}", force=1, v=1)
    for network in request("GET", "/networks", filters=filters):
        request("DELETE", f"/networks/{network['Id']}")
    for volume in request("GET", "/volumes", filters=filters)["Volumes"]:
        request("DELETE", f"/volumes/{volume['Name']}", force=1)
    for image in request("GET", "/images/json", filters=filters):
        request("DELETE", f"/images/{image['Id']}", force=1)


def main():
    listener = socket.create_server(("", 8080))
    print("reaper Started!", flush=True)
    clients, lines = [], set()
    while ready := select.select([listener, *clients], [], [],
                                 GRACE_SECONDS if lines and not clients else None)[0]:
        for each in ready:
            if each is listener:
                clients.append(listener.accept()[0])
                continue
            try:
                received = each.recv(65536).decode().split()
                lines.update(received)
                each.sendall(b"ACK\n" * len(received))
            except ConnectionError:
                received = []
            if not received:
                clients.remove(each)
    for line in lines:
        reap(line)


if __name__ == "__main__":
    main()
