"""A program in a pod calls the API with what the pod was given, as client libraries do it."""

import json

from support import image
from support.kubectl import KubectlTest, main

# Like load_incluster_config and a request, with nothing but Python's own library.
CLIENT = r"""
import json, os, ssl, urllib.error, urllib.request
given = "/var/run/secrets/kubernetes.io/serviceaccount"
def text(name):
    with open(f"{given}/{name}") as file:
        return file.read()
def ask(path, body=None):
    url = "https://%s:%s%s" % (os.environ["KUBERNETES_SERVICE_HOST"],
                               os.environ["KUBERNETES_SERVICE_PORT"], path)
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(url, data, headers={
        "Authorization": "Bearer " + text("token"), "Content-Type": "application/json"})
    trusted = ssl.create_default_context(cafile=f"{given}/ca.crt")
    try:
        with urllib.request.urlopen(request, context=trusted, timeout=20) as answer:
            return json.load(answer)
    except urllib.error.HTTPError as refused:
        return json.load(refused)
who = ask("/apis/authentication.k8s.io/v1/selfsubjectreviews", {})["status"]["userInfo"]
pods = ask("/api/v1/namespaces/%s/pods" % text("namespace"))
print(json.dumps([who["username"], who["extra"]["authentication.kubernetes.io/pod-name"],
                  pods["reason"], pods["message"]]))
"""


def machine(name, *paths):
    """A pod that has the machine's own programs."""
    made = image.pod(name)
    volumes = [{"name": path[1:], "hostPath": {"path": path}} for path in paths]
    container = made["spec"]["containers"][0]
    container["volumeMounts"] = [{"name": path[1:], "mountPath": path, "readOnly": True}
                                 for path in paths]
    made["spec"]["volumes"] = volumes
    return made


class ApiAccess(KubectlTest):
    def test_a_pod_knows_the_api_and_the_api_knows_the_pod(self):
        asking = machine("asking", "/usr", "/lib", "/lib64")
        asking["spec"]["containers"][0]["command"] = ["/usr/bin/python3", "-c", CLIENT]
        self.create(asking, until="jsonpath={.status.phase}=Succeeded")
        name = "system:serviceaccount:default:default"
        self.assertEqual(json.loads(self.kubectl("logs", "asking")[0]), [
            name, ["asking"], "Forbidden", f'pods is forbidden: User "{name}" cannot list '
            'resource "pods" in API group "" in the namespace "default"'])

    def test_the_token_is_for_the_pods_own_user(self):
        own = image.pod("own", securityContext={"runAsUser": 1234})
        shared = image.pod("shared", securityContext={"fsGroup": 77})
        self.create(own, shared)
        given = "/var/run/secrets/kubernetes.io/serviceaccount"
        for name, wanted in ("own", "600 1234 0"), ("shared", "640 0 77"):
            said = self.kubectl("exec", name, "--", "stat", "-Lc", "%a %u %g", f"{given}/token")[0]
            self.assertEqual(said.strip(), wanted)
        self.assertEqual(self.kubectl("exec", "own", "--", "cat", f"{given}/namespace")[0],
                         "default")

    def test_who_wants_none_gets_none(self):
        self.create(image.pod("alone", automountServiceAccountToken=False))
        volumes = self.kubectl("get", "pod", "alone", "-o", "jsonpath={.spec.volumes}")[0]
        self.assertEqual(volumes, "")


if __name__ == "__main__":
    main()
