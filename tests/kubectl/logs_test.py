"""kubectl logs of a container that has much to say."""

import subprocess

from support import image
from support.kubectl import KubectlTest, main


class Logs(KubectlTest):
    def bytes_read(self, name, lines, width):
        say = f"yes {'x' * (width - 1)} | head -n {lines}"
        self.create(image.pod(name, say), until="jsonpath={.status.phase}=Succeeded")
        with subprocess.Popen(["kubectl", "logs", name], env=self.environment,
                              stdout=subprocess.PIPE) as client:
            read = 0
            while part := client.stdout.read(1 << 16):
                read += len(part)
        self.assertEqual(client.returncode, 0)
        return read

    def test_a_large_log_is_read_to_its_end(self):
        self.assertEqual(self.bytes_read("chatty", 50_000, 1000), 50_000 * 1000)

    def test_a_log_beyond_the_limit_keeps_its_last_five_files(self):
        lines, width, prefix = 70_000, 1000, len("2026-01-02T15:04:05.123456789Z stdout F ")
        in_a_file = (10 << 20) // (prefix + width)
        kept = 4 * in_a_file + lines % in_a_file
        self.assertEqual(self.bytes_read("endless", lines, width), kept * width)


if __name__ == "__main__":
    main()
