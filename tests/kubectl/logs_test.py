"""kubectl logs of a container that has much to say."""

import subprocess

from support import image
from support.kubectl import KubectlTest, main


class Logs(KubectlTest):
    def test_a_large_log_is_read_to_its_end(self):
        lines, width = 700_000, 100
        say = f"yes {'x' * (width - 1)} | head -n {lines}"
        self.create(image.pod("chatty", say), until="jsonpath={.status.phase}=Succeeded")
        with subprocess.Popen(["kubectl", "logs", "chatty"], env=self.environment,
                              stdout=subprocess.PIPE) as client:
            read = 0
            while part := client.stdout.read(1 << 16):
                read += len(part)
        self.assertEqual(read, lines * width)
        self.assertEqual(client.returncode, 0)


if __name__ == "__main__":
    main()
