"""skiff.Dashboard serves an embedded cluster."""

import json
import unittest
import urllib.request

import skiff


def send(url, token, method="GET"):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    request = urllib.request.Request(url, headers={"Authorization": f"Bearer {token}"},
                                     method=method)
    return opener.open(request, timeout=60)


class DashboardTest(unittest.TestCase):
    def test_closing_ends_open_watches(self):
        with skiff.Cluster(runtime="fake", listen="127.0.0.1:0") as cluster:
            with skiff.Dashboard(cluster.kubeconfig) as dashboard:
                url, token = dashboard.login_link().split("/#login=")
                with send(f"{url}/session", token, "POST") as response:
                    session = json.load(response)["session"]
                watch = self.enterContext(send(f"{url}/api/v1/nodes?watch=1", session))
                self.assertEqual(json.loads(watch.readline())["object"]["metadata"]["name"],
                                 "node-0")
            self.assertEqual(watch.read(), b"")
            with self.assertRaises(skiff.UnavailableError):
                dashboard.login_link()

    def test_a_cluster_that_does_not_listen_is_explained(self):
        with skiff.Cluster(runtime="fake") as cluster, \
                self.assertRaisesRegex(skiff.SkiffError, "`listen`"):
            skiff.Dashboard(cluster.kubeconfig)


if __name__ == "__main__":
    unittest.main()
