"""The S3 client against the failures and listings that Amazon's API reference describes."""

import base64
import json
import os

import support
from backups.faulty_s3 import FaultyS3, error
from support.home import HomeTest

CREATE = ("backup", "create", "--data-dir", "data")
LIST = ("backup", "list", "--backup-config", "backup.yaml")
VERIFY = ("backup", "verify", "--backup-config", "backup.yaml")
KEYS = {"accessKeyID": "id", "secretAccessKey": "secret"}


class S3ClientTest(HomeTest):
    def setUp(self):
        super().setUp()
        self.s3 = self.home.serve(FaultyS3())
        self.configure(**KEYS)

    def configure(self, **fields):
        self.home.write("backup.yaml", json.dumps({"keep": 1, "s3": {
            "endpoint": f"http://{self.s3.address}", "bucket": "b", "partSizeMiB": 5, **fields}}))

    def start(self):
        return self.home.dev("--data-dir", "data", "--backup-config", "backup.yaml")

    def test_temporary_failures_are_retried(self):
        self.start()
        # These objects make a snapshot of several parts.
        self.home.ok("apply", "-f", "-", given="\n".join(json.dumps({
            "apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": f"random-{number}"},
            "binaryData": {"bytes": base64.b64encode(os.urandom(150_000)).decode()}})
            for number in range(40)))

        def succeed(perform):
            return perform()

        def lose_response(perform):
            perform()
            return 200, "   ", {}

        self.s3.faults = {
            "begin": [error(503, "SlowDown"), error(409, "OperationAborted")],
            "put": [error(400, "RequestTimeout"), error(400, "BadDigest"), succeed,
                    error(200, "InternalError"), (200, "<html>a proxy</html>", {})],
            "complete": [error(200, "InternalError"), lose_response]}
        self.home.ok(*CREATE)
        self.assertFalse(any(self.s3.faults.values()))
        self.s3.faults = {"list": [(200, "<ListBucketResult><Contents>", {})],
                          "get": [error(500, "InternalError")]}
        self.home.ok(*VERIFY)
        for fault, code in (error(404, "NoSuchUpload"), "NoSuchUpload"), (
                error(200, "InvalidPart"), "InvalidPart"):
            self.s3.faults = {"complete": [fault]}
            self.assertIn(code, self.home.error(*CREATE))
        self.assertEqual(self.s3.uploads, {})

    def test_permanent_failures_are_reported_at_once(self):
        moved = error(301, "PermanentRedirect", **{"x-amz-bucket-region": "eu-west-1"})
        for text, fault in {"AccessDenied": error(403, "AccessDenied"),
                            "NoSuchBucket": error(404, "NoSuchBucket"),
                            "NotImplemented": error(501, "NotImplemented"),
                            "region, eu-west-1": moved}.items():
            self.s3.faults = {"list": [fault]}
            self.assertIn(text, self.home.error(*LIST))

    def test_a_wrong_clock_is_corrected(self):
        self.s3.clock_offset = 7200
        self.home.ok(*LIST)
        self.assertEqual(self.s3.operations, ["list", "list"])

    def test_other_objects_are_not_listed(self):
        server = self.start()
        self.home.ok(*CREATE)
        # The server lists the bucket soon after its start, and those requests would be counted.
        server.terminate()
        server.wait()
        for pattern in "photos/{}.jpg", "0-{}.jpg", "user-{}/photo.jpg":
            self.s3.objects.update({pattern.format(number): b"" for number in range(20_000)})
            self.s3.operations.clear()
            self.assertIn(" complete", self.home.ok(*LIST))
            self.assertLess(self.s3.operations.count("list"), 10)

    def test_listings_are_paged_and_decoded(self):
        self.configure(**KEYS, prefix="site/one")
        self.s3.page_size = 1
        self.start()
        self.home.ok(*CREATE)
        folder = next(key for key in self.s3.objects if key.endswith("/backup.json"))
        folder = folder.removesuffix("backup.json")
        self.s3.objects[folder + "a <note> & 100% é+\x01"] = b""
        self.home.ok(*CREATE)
        self.assertEqual([key for key in self.s3.objects if key.startswith(folder)], [])
        self.home.ok(*VERIFY)

    def check_renewal(self, write_token):
        def renew(token):
            write_token(token)
            self.s3.session_token = token
            return error(403, "InvalidAccessKeyId")

        renew("at-start")
        self.start()
        renew("before-backup")
        self.s3.faults = {"put": [lambda _: renew("during-backup==")]}
        self.home.ok(*CREATE)
        self.assertEqual(self.s3.session_token, "during-backup==")

    def test_credentials_in_the_configuration_are_renewed(self):
        self.check_renewal(lambda token: self.configure(**KEYS, sessionToken=token))

    def test_credentials_in_a_file_are_renewed(self):
        self.configure(credentialsFile=str(self.home.write("credentials", "")), profile="site")
        self.assertIn("aws_secret_access_key under [site]", self.home.error(*LIST))
        self.check_renewal(lambda token: self.home.write(
            "credentials", "[site]\r\naws_access_key_id=id\r\naws_secret_access_key = secret\r\n"
            f"aws_session_token = {token}\r\n# aws_session_token = old\r\n"
            "[default]\r\naws_session_token = other\r\n"))


if __name__ == "__main__":
    support.main()
