"""A user asks for a certificate, an operator approves, and the user comes in with it."""

import base64
import json
import subprocess

from support.kubectl import KubectlTest, eventually, main


class Certificates(KubectlTest):
    def request(self, name, subject, signer="kubernetes.io/kube-apiserver-client",
                usages=("client auth",)):
        key, request = f"{self.directory}/{name}.key", f"{self.directory}/{name}.csr"
        subprocess.run(["openssl", "req", "-new", "-newkey", "ec", "-pkeyopt",
                        "ec_paramgen_curve:prime256v1", "-nodes", "-subj", subject, "-keyout", key,
                        "-out", request], check=True, capture_output=True)
        with open(request, "rb") as file:
            text = base64.b64encode(file.read()).decode()
        self.kubectl("create", "-f", "-", given=json.dumps({
            "apiVersion": "certificates.k8s.io/v1", "kind": "CertificateSigningRequest",
            "metadata": {"name": name},
            "spec": {"request": text, "signerName": signer, "usages": list(usages),
                     "expirationSeconds": 3600}}).encode())
        return key

    def status(self, name):
        return json.loads(self.kubectl("get", "csr", name, "-o", "json")[0])["status"]

    def test_an_approved_request_lets_its_user_in(self):
        key = self.request("ada", "/O=developers/CN=ada")
        self.assertIn("Pending", self.kubectl("get", "csr", "ada")[0])
        self.kubectl("certificate", "approve", "ada")
        eventually(lambda: "certificate" in self.status("ada"))
        self.assertIn("Approved,Issued", self.kubectl("get", "csr", "ada")[0])
        certificate = f"{self.directory}/ada.crt"
        with open(certificate, "wb") as file:
            file.write(base64.b64decode(self.status("ada")["certificate"]))
        facts = subprocess.run(["openssl", "x509", "-in", certificate, "-noout", "-text"],
                               check=True, capture_output=True).stdout.decode()
        self.assertIn("TLS Web Client Authentication", facts)
        self.assertIn("CA:FALSE", facts)

        cluster = self.kubectl("config", "view", "-o", "jsonpath={.clusters[0].name}")[0]
        self.kubectl("config", "set-credentials", "ada", f"--client-key={key}",
                     f"--client-certificate={certificate}")
        self.kubectl("config", "set-context", "ada", f"--cluster={cluster}", "--user=ada")
        refused = self.kubectl("--context=ada", "create", "configmap", "x", code=1)[1]
        self.assertIn('User "ada" cannot create resource "configmaps"', refused)

    def test_what_is_not_for_clients_is_not_signed(self):
        self.request("server", "/O=developers/CN=eve", usages=("client auth", "server auth"))
        self.kubectl("certificate", "approve", "server")
        eventually(lambda: len(self.status("server")["conditions"]) == 2)
        failed = self.status("server")["conditions"][1]
        self.assertEqual((failed["type"], failed["reason"]), ("Failed", "SignerValidationFailure"))
        self.assertIn("server auth", failed["message"])
        self.request("node", "/O=developers/CN=eve",
                     signer="kubernetes.io/kube-apiserver-client-kubelet")
        self.kubectl("certificate", "approve", "node")
        eventually(lambda: len(self.status("node")["conditions"]) == 2)
        self.assertNotIn("certificate", self.status("node"))

    def test_nobody_approves_what_a_node_may_have(self):
        self.request("joins", "/O=system:nodes/CN=system:node:joins",
                     signer="kubernetes.io/kube-apiserver-client-kubelet",
                     usages=("client auth", "digital signature"))
        eventually(lambda: "certificate" in self.status("joins"))
        self.assertEqual(self.status("joins")["conditions"][0]["reason"], "AutoApproved")


if __name__ == "__main__":
    main()
