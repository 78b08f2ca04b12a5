"""Makes one backup of each new Widget.

Bug: takes a failed request as proof that nothing was created, and retries with a new name.

    VARIANT=buggy|corrected kopf run --standalone --namespace default kopf_operator.py
"""

import os

import kopf
from rest import Api


@kopf.on.create("widgets.example.com")
def back_up(name, namespace, **_):
    corrected = os.environ["VARIANT"] == "corrected"
    metadata = {"name": f"{name}-backup"} if corrected else {"generateName": f"{name}-"}
    response = Api().request("POST", f"/api/v1/namespaces/{namespace}/configmaps",
                             {"metadata": metadata})
    if response.status not in (201, 409):
        raise kopf.TemporaryError(f"create the backup: status {response.status}", delay=0.1)
