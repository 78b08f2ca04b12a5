"""What a burst of work took is the machine's again when it is over."""

import threading
import unittest

import http1
from support import eventually
from victim import Attack


class Bursts(Attack):
    def test_memory_is_given_back(self):
        body = b"".join(b"a%d: b\n" % number for number in range(150_000))
        request = http1.head("POST", "/api/v1/namespaces/default/configmaps?fieldValidation=Ignore",
                             f"Content-Length: {len(body)}", "Content-Type: application/yaml")
        clients = [threading.Thread(target=http1.ask, args=(self.victim, request + body))
                   for _ in range(20)]
        for client in clients:
            client.start()
        for client in clients:
            client.join()
        most = self.victim.memory("VmHWM")
        self.assertGreater(most, 150, "it was no burst")
        eventually(lambda: self.victim.memory() <= 100, what=f"{most} MB to shrink to 100 MB")


if __name__ == "__main__":
    unittest.main()
