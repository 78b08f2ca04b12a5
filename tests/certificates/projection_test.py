"""Projected trust bundles and pod certificates in real pods on a worker."""

import os
import signal
import unittest
from datetime import datetime

import support
from signer import BUNDLES, FAKETIME, REQUESTS, Signer, bundle, condition, openssl
from support import eventually, image, lan
from support.machines import PODS

SIGNER = "example.com/pods"


def created(request):
    return datetime.fromisoformat(request["metadata"]["creationTimestamp"]).timestamp()


class Projections(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        site = lan.Lan(cls.addClassCleanup, booted=True)
        cls.directory = site.directory
        cls.step(0)
        cls.server, cls.worker = site.server("s"), site.worker("w")
        for machine in cls.server, cls.worker:
            cls.use_stepped_clock(machine)
        image.load_image(cls.worker.data, site.directory / "image.tar")
        cls.api = cls.server.start().api
        cls.worker.join(cls.server)
        cls.signer = Signer(site.directory, "ca")

    @classmethod
    def use_stepped_clock(cls, machine):
        machine.launch = lambda *words: setattr(machine, "process", support.Daemon(
            *words, "--data-dir", machine.data, host=machine.host, log=f"{machine.data}.log",
            env=dict(os.environ, HOME=str(cls.directory)),
            prefix=["env", f"LD_PRELOAD={FAKETIME}",
                    f"FAKETIME_TIMESTAMP_FILE={cls.directory}/clock",
                    "FAKETIME_CACHE_DURATION=1", "FAKETIME_DONT_FAKE_MONOTONIC=1",
                    "FAKETIME_FORCE_MONOTONIC_FIX=0"]))

    @classmethod
    def step(cls, seconds):
        cls.ahead = seconds
        (cls.directory / "clock.new").write_text(f"+{seconds}")
        (cls.directory / "clock.new").rename(cls.directory / "clock")

    def create(self, name, *sources, **spec):
        """Returns the directory of the pod's projected volume."""
        pod = image.pod(name, "ls /v; sleep 10000", nodeName="w", **spec,
                        volumes=[{"name": "v", "projected": {"sources": list(sources)}}])
        pod["spec"]["containers"][0]["volumeMounts"] = [{"name": "v", "mountPath": "/v"}]
        uid = self.api.call("POST", PODS, pod)["metadata"]["uid"]
        return self.worker.data / "nodes/w/volumes" / uid / "v"

    def create_with_certificate(self, name, key_type="ED25519", **spec):
        return self.create(name, {"podCertificate": {
            "signerName": SIGNER, "keyType": key_type, "credentialBundlePath": "both",
            "keyPath": "key", "certificateChainPath": "chain",
            "userAnnotations": {"example.com/role": name}}}, **spec)

    def events(self, name):
        listed = self.api.get(f"/api/v1/events?fieldSelector=involvedObject.name={name}")["items"]
        return "\n".join(f"{event['reason']}: {event['message']}" for event in listed)

    def requests(self, name):
        return self.api.get(f"{REQUESTS}?fieldSelector=spec.podName={name}")["items"]

    def pending(self, name):
        return eventually(lambda: [request for request in self.requests(name)
                                   if not request["status"].get("conditions")])[0]

    def answer(self, request, status):
        self.api.call("PATCH", f"{REQUESTS}/{request['metadata']['name']}/status",
                      {"status": status})

    def issue(self, name, volume):
        """Answers the pod's next request, and returns the key that the pod then has."""
        request = self.pending(name)
        self.assertEqual(request["spec"]["unverifiedUserAnnotations"], {"example.com/role": name})
        status = self.signer.status(request["spec"]["stubPKCS10Request"], self.ahead)
        chain = status["certificateChain"]
        self.answer(request, {**status, "certificateChain": "A comment.\n" + chain})
        eventually(lambda: self.api.phase(name), "Running")
        eventually((volume / "chain").read_text, chain)
        key = (volume / "key").read_text()
        self.assertEqual((volume / "both").read_text(), key + chain)
        self.assertEqual(openssl("pkey", "-pubout", given=key.encode()),
                         openssl("x509", "-noout", "-pubkey", given=chain.encode()))
        return key

    def test_bundles_are_selected_merged_and_followed(self):
        one, two = self.signer.pem, Signer(self.directory, "two").pem
        volume = self.create("trusting", *({"clusterTrustBundle": source} for source in (
            {"path": "live", "signerName": SIGNER, "labelSelector": {"matchLabels": {"live": "y"}}},
            {"path": "named", "name": "later", "optional": True})))
        eventually(lambda: "matched zero ClusterTrustBundles" in self.events("trusting"))
        self.api.call("POST", BUNDLES,
                      bundle("example.com:other:a", two, "example.com/other", live="y"))
        self.api.call("POST", BUNDLES,
                      bundle("example.com:pods:a", "A comment.\n" + one, SIGNER, live="y"))
        self.api.call("POST", BUNDLES, bundle("example.com:pods:b", one + two, SIGNER))
        eventually(lambda: self.api.get(f"{PODS}/trusting")["status"]["phase"], "Running")
        eventually(lambda: self.api.get(f"{PODS}/trusting/log").split(), ["live", "named"])
        self.assertEqual([(volume / name).read_text() for name in ("live", "named")], [one, ""])
        self.api.call("PATCH", f"{BUNDLES}/example.com:pods:b",
                      {"metadata": {"labels": {"live": "y"}}})
        self.api.call("POST", BUNDLES, bundle("later", two))
        eventually(lambda: [(volume / name).read_text() for name in ("live", "named")],
                   [one + two, two])

    def test_key_types_and_file_modes(self):
        for key_type, text in ("ECDSAP384", "P-384"), ("RSA3072", "(3072 bit"):
            name = key_type.lower()
            volume = self.create_with_certificate(name, key_type, securityContext={"runAsUser": 70})
            key = self.issue(name, volume)
            self.assertIn(text, openssl("pkey", "-text", "-noout", given=key.encode()).decode())
            info = (volume / "key").stat()
            self.assertEqual((info.st_uid, info.st_mode & 0o777), (70, 0o600))
            self.api.call("DELETE", f"{PODS}/{name}")
            eventually(lambda name=name: self.requests(name), [])

    def test_a_denied_request_keeps_the_pod_from_starting(self):
        self.create_with_certificate("denied")
        self.answer(self.pending("denied"), condition("Denied", "not today"))
        eventually(lambda: any(line.startswith("FailedMount") and "not today" in line
                               for line in self.events("denied").splitlines()))
        status = self.api.get(f"{PODS}/denied")["status"]
        self.assertEqual(status["phase"], "Pending")
        self.assertIn(("PodReadyToStartContainers", "False"),
                      [(each["type"], each["status"]) for each in status["conditions"]])

    def test_renewal_by_time_after_a_lost_request_and_after_a_restart(self):
        volume = self.create_with_certificate("renewed")
        first = self.issue("renewed", volume)
        old, = self.requests("renewed")
        self.step(16 * 60)
        # The worker can see the step first. The server then expires that request at its own step.
        lost, = eventually(lambda: [request for request in self.requests("renewed")
                                    if created(request) - created(old) > 15 * 60])
        eventually(lambda: old not in self.requests("renewed"))
        self.api.call("DELETE", f"{REQUESTS}/{lost['metadata']['name']}")
        self.assertEqual((volume / "key").read_text(), first)
        second = self.issue("renewed", volume)
        self.worker.stop(signal.SIGKILL)
        self.worker.start()
        self.pending("renewed")
        self.assertEqual((volume / "key").read_text(), second)
        self.assertEqual(len({first, second, self.issue("renewed", volume)}), 3)
        status = self.api.get(f"{PODS}/renewed")["status"]["containerStatuses"][0]
        self.assertEqual(status["restartCount"], 0)


if __name__ == "__main__":
    if FAKETIME is None:
        support.skip("needs libfaketime")
    support.require("openssl")
    lan.main()
