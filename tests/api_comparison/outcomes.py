"""Creates an object, and reduces the response to what two servers must agree on."""

import json
import re
import urllib.parse

from support import eventually

# Values that each server chooses for itself. Times in requests are before 2026-01-02.
CHOSEN = [(re.compile(pattern), name) for pattern, name in [
    (r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "UID"),
    (r'"(?!2020-01-01|2026-01-01)20\d\d-\d\d-\d\dT[\d:.]+Z"', '"NOW"'),
    (r"kube-api-access-\w{5}", "kube-api-access"),
    (r'("(?:nodePort|healthCheckNodePort)": )3\d{4}', r'\1"PORT"'),
    (r'("clusterIPs?": \[?)"10\.[\d.]+"', r'\1"IP"'),
]]
# Controllers inside the API server change these objects soon after they are stored.
RECONCILED = {"APIService", "CustomResourceDefinition", "FlowSchema"}


def normalized(body, stored):
    text = json.dumps(body)
    for pattern, name in CHOSEN:
        text = pattern.sub(name, text)
    body = json.loads(text)
    if body["kind"] == "SelfSubjectRulesReview":  # The order of the rules is random.
        for rules in ("resourceRules", "nonResourceRules"):
            body["status"][rules].sort(key=lambda rule: sorted(rule.items()))
    if stored and body.get("metadata", {}).get("resourceVersion"):
        body["metadata"]["resourceVersion"] = "VERSION"
    return body


def remove(client, url, kind):
    def is_gone():
        code, body = client.send("DELETE", url, {"gracePeriodSeconds": 0})
        if code == 404 or body.get("status") == "Success":
            return True
        if body.get("metadata", {}).get("finalizers"):
            client.send("PATCH", url, {"metadata": {"finalizers": None}})
        elif kind == "Namespace":
            client.send("PUT", f"{url}/finalize", {**body, "spec": {}})
        return client.send("GET", url)[0] == 404
    eventually(is_gone)


def create(client, path, request, dry_run):
    """Returns the code with the causes, or with the response and the stored object."""
    code, body = client.send("POST", path + ("?dryRun=All" if dry_run else ""), request)
    if code != 201:
        causes = body.get("details", {}).get("causes", [])
        return {"code": code, "reason": body.get("reason"), "message": body.get("message"),
                "causes": sorted({f"{one.get('field')}:{one.get('reason')}" for one in causes})}
    outcome = {"code": code, "response": normalized(body, not dry_run)}
    if name := not path.endswith("reviews") and body["metadata"].get("name"):
        url = f"{path}/{urllib.parse.quote(name, safe='')}"
        if not dry_run:
            outcome["stored"] = stored = normalized(client.send("GET", url)[1], True)
            if body["kind"] in RECONCILED:
                stored.pop("status", None)
                stored["metadata"].pop("managedFields", None)
            remove(client, url, body["kind"])
    return outcome


def _changes(path, real, skiff):
    if real == skiff:
        return
    if isinstance(real, list) and isinstance(skiff, list) and len(real) == len(skiff):
        real, skiff = dict(enumerate(real)), dict(enumerate(skiff))
    if isinstance(real, dict) and isinstance(skiff, dict):
        for key in sorted(real.keys() | skiff.keys()):
            yield from _changes(f"{path}.{key}", real.get(key, "ABSENT"), skiff.get(key, "ABSENT"))
    else:
        yield f"{path} {json.dumps(real)} -> {json.dumps(skiff)}"


def differences(real, skiff):
    """Lists how Skiff's outcome differs. The wording of messages is not compared."""
    theirs, ours = set(real.get("causes", [])), set(skiff.get("causes", []))
    causes = [f"-{one}" for one in sorted(theirs - ours)]
    causes += [f"+{one}" for one in sorted(ours - theirs)]
    if real["code"] != skiff["code"]:
        return [" ".join([f"code {real['code']} -> {skiff['code']}", *causes])]
    return causes + [change for part in ("reason", "response", "stored")
                     for change in _changes(part, real.get(part), skiff.get(part))]
