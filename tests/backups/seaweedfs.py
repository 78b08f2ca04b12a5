"""SeaweedFS ($WEED) on loopback, with the bucket "bucket". It checks the signatures."""

import hashlib
import json
import os
import re
import subprocess

from support import eventually

ENDPOINT = "http://127.0.0.1:8333"


def request(method, query=""):
    return subprocess.run(
        ["curl", "--fail", "--silent", "--noproxy", "*", "--request", method, "--user",
         "id:secret/+", "--aws-sigv4", "aws:amz:us-east-1:s3", "--header",
         f"x-amz-content-sha256: {hashlib.sha256().hexdigest()}", f"{ENDPOINT}/bucket{query}"],
        stdout=subprocess.PIPE, text=True, check=False)


def start(directory, cleanup, *flags):
    """Returns the process once the bucket exists."""
    users = directory / "users.json"
    users.write_text(json.dumps({"identities": [{
        "name": "skiff", "credentials": [{"accessKey": "id", "secretKey": "secret/+"}],
        "actions": ["Admin", "Read", "Write", "List"]}]}))
    (directory / "weed").mkdir()
    with open(directory / "weed.log", "wb") as log:
        weed = subprocess.Popen(
            [os.environ["WEED"], "server", "-ip=127.0.0.1", "-dir=.", "-s3", "-volume.max=100",
             "-master.volumeSizeLimitMB=64", f"-s3.config={users}", *flags],
            cwd=directory / "weed", stdout=log, stderr=log)
    cleanup(weed.wait)
    cleanup(weed.kill)
    eventually(lambda: request("PUT").returncode == 0, patience=120, interval=1)
    return weed


def stored_bytes():
    """Returns the size of the first 1,000 objects, and one more byte for each open upload."""
    objects, uploads = request("GET", "?list-type=2"), request("GET", "?uploads=")
    objects.check_returncode()
    uploads.check_returncode()
    return (sum(map(int, re.findall(r"<Size>(\d+)</Size>", objects.stdout))) +
            uploads.stdout.count("<UploadId>"))
