"""Checks of Skiff as the ordinary user alice."""

from clusters import SERVE, dev, login, pod_spec
from guest import equal, eventually, expect
from network_checks import assert_pods_reach_the_outside, fetch
from pod_checks import assert_exec_works, assert_limits_are_enforced


def in_delegated_scope(guest):
    """Starts a cluster as docs/rootless.md recommends."""
    return dev(guest, "alice", lambda command: login(
        "alice", f"systemd-run --user --scope -p Delegate=yes {command}"))


def assert_runs_as_alice(cluster, cgroup):
    process = f"/proc/{cluster.pid}"
    equal(cluster.guest.shell(f"ps -o user= -p {cluster.pid}"), "alice", "Skiff's user")
    actual = cluster.guest.read(f"{process}/cgroup")
    expect(cgroup in actual, f"Skiff is in the cgroup {actual}, not below {cgroup}")


def check_rootless_exec(guest):
    with in_delegated_scope(guest) as cluster:
        assert_runs_as_alice(cluster, "/user@1000.service/")
        cluster.start("shell", readinessProbe={"exec": {"command": ["true"]}, "periodSeconds": 3,
                                               "timeoutSeconds": 20})
        assert_exec_works(cluster, "shell")
        equal(cluster.exec("shell", "touch /tmp/f; chown 70 /tmp/f; stat -c %u /tmp/f"), "70",
              "the owner of a file that was given to a subordinate ID")


def check_rootless_network(guest):
    with in_delegated_scope(guest) as cluster:
        status = cluster.start("web", SERVE)["status"]
        expect(guest.attempt("pgrep -u alice '^(pasta|passt)'")[0] == 0, "pasta is not running")
        expect(status["podIP"].startswith("10."), f"the pod has no address of its own: {status}")
        cluster.expose("web")
        equal(fetch(cluster, "client", "web"), "web", "the page at the Service's name")
        assert_pods_reach_the_outside(cluster)


def check_rootless_limits(guest):
    with in_delegated_scope(guest) as cluster:
        assert_limits_are_enforced(cluster)


def check_rootless_system_unit(guest):
    with dev(guest, "alice", lambda command: "systemd-run --collect --unit=skiff-alice "
             f"-p User=alice -p Delegate=yes -p OOMPolicy=continue {command}") as cluster:
        assert_runs_as_alice(cluster, "/system.slice/skiff-alice.service")
        assert_limits_are_enforced(cluster)
        assert_exec_works(cluster, "modest")


def check_rootless_without_delegation(guest):
    """A session's own cgroup belongs to root. Pods run, with a warning that limits are off."""
    with dev(guest, "alice", lambda command: login("alice", command)) as cluster:
        assert_runs_as_alice(cluster, "/user-1000.slice/session-")
        cluster.create("Pod", "limited", pod_spec(resources={"limits": {"memory": "16Mi"}}))
        cluster.wait_ready("limited")
        equal(cluster.exec("limited", "hostname"), "limited", "the output of exec")
        events = eventually("a warning", lambda: cluster.events("limited", "HostLimitation"), 30)
        equal(events[0]["type"], "Warning", "the type of the event")
