"""Copies the spec of each Widget to a ConfigMap, with a list and watch loop of its own.

Bug: after its watch has expired, it takes a new resourceVersion and skips the listed objects.

    python3 mirror_operator.py buggy|corrected
"""

import json
import sys

from rest import Api

WIDGETS = "/apis/example.com/v1/namespaces/default/widgets"


def mirror(api, widget):
    name = widget["metadata"]["name"]
    path = f"/api/v1/namespaces/default/configmaps/{name}?fieldManager=mirror"
    body = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name},
            "data": widget["spec"]}
    while api.request("PATCH", path, body, "application/apply-patch+yaml").status >= 500:
        pass


def main():
    api, first = Api(), True
    while True:
        listed = json.load(api.request("GET", f"{WIDGETS}?resourceVersion={'0' if first else ''}"))
        if first or sys.argv[1] == "corrected":
            for widget in listed["items"]:
                mirror(api, widget)
        first = False
        version = listed["metadata"]["resourceVersion"]
        for line in api.request("GET", f"{WIDGETS}?watch=true&resourceVersion={version}"):
            event = json.loads(line)
            if event.get("type") not in ("ADDED", "MODIFIED"):
                print("listing again after", event, flush=True)
                break
            mirror(api, event["object"])


if __name__ == "__main__":
    main()
