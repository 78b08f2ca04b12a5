"""Checks of Services and NetworkPolicies. No packet leaves the guest."""

from clusters import SERVE, pod_spec, server
from guest import GATEWAY_IP, GUEST_IP, equal, eventually, expect


def curl(guest, address, prefix=""):
    return guest.shell(f"{prefix} curl -fsS --max-time 10 http://{address}/")


def fetch(cluster, name, address):
    """Returns the page that a new pod reads from the address."""
    return cluster.run(name, f"until timeout 10 wget -qO- http://{address}/ 2> /dev/null; "
                       "do sleep 1; done")


def assert_pods_reach_the_outside(cluster):
    pid = cluster.guest.shell("ip netns exec outside busybox httpd -f -p 8000 -h /etc & echo $!")
    try:
        equal(cluster.run("egress", f"until wget -qO- http://{GATEWAY_IP}:8000/hostname "
                          "2> /dev/null; do sleep 1; done"), "stock", "the page from outside")
    finally:
        cluster.guest.shell(f"kill {pid}")


def check_services(guest):
    with server(guest) as cluster:
        cluster.start("web", SERVE)
        service = cluster.expose("web", type="NodePort")
        port = service["ports"][0]["nodePort"]
        equal(eventually("the ClusterIP", lambda: curl(guest, service["clusterIP"])), "web",
              "the page at the ClusterIP")
        equal(curl(guest, f"127.0.0.1:{port}"), "web", "the page at the local node port")
        equal(curl(guest, f"{GUEST_IP}:{port}", "ip netns exec outside"), "web",
              "the page at the node port, read from outside")
        equal(fetch(cluster, "client", "web"), "web", "the page at the Service's name")
        assert_pods_reach_the_outside(cluster)


def check_network_policy(guest):
    def last_results(name, result):
        return cluster.log(name).split()[-2:] == [result] * 2

    with server(guest) as cluster:
        address = cluster.start("guarded", SERVE)["status"]["podIP"]
        for name in ("friend", "stranger"):
            cluster.create("Pod", name, pod_spec(
                f"trap exit TERM; while sleep 1; do nc -w 3 {address} 8000 < /dev/null "
                "2> /dev/null && echo open || echo blocked; done"))
        eventually("access without a policy", lambda: last_results("stranger", "open"))
        cluster.create("NetworkPolicy", "friends", {
            "podSelector": {"matchLabels": {"app": "guarded"}},
            "ingress": [{"from": [{"podSelector": {"matchLabels": {"app": "friend"}}}]}]})
        eventually("the policy to block a pod", lambda: last_results("stranger", "blocked"))
        seen = len(cluster.log("friend").split())
        eventually("new connections of the admitted pod",
                   lambda: cluster.log("friend").split()[seen:][-2:] == ["open"] * 2)
        expect(last_results("stranger", "blocked"), "the policy stopped blocking")
        cluster.delete("NetworkPolicy", "friends")
        eventually("access after the policy's deletion", lambda: last_results("stranger", "open"))
