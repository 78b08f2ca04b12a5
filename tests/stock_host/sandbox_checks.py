"""Checks of sandboxes. sandbox_steps.py makes the calls in the guest, with the .deb's library."""

from clusters import server
from guest import equal
from rootless_checks import in_delegated_scope


def run_step(cluster, step):
    cluster.guest.shell(
        "SKIFF_LIBRARY=$(dpkg -L skiff | grep '/libskiff.so$') PYTHONPATH=/payload "
        f"python3 -B /payload/sandbox_steps.py {cluster.kubeconfig} {step}", 900)


def check_sandbox_commands(guest):
    with server(guest) as cluster:
        run_step(cluster, "commands")
        run_step(cluster, "ports")
        run_step(cluster, "pause")


def check_sandbox_sessions(guest):
    with server(guest) as cluster:
        run_step(cluster, "sessions")


def check_sandbox_network(guest):
    with server(guest) as cluster:
        run_step(cluster, "network")


def check_sandbox_reboot(guest):
    with server(guest) as cluster:
        run_step(cluster, "stop")
        equal(guest.attempt("pgrep -xf 'sleep 4003'")[1], "", "the stopped sandbox's process")
        guest.reboot()
        guest.shell("systemctl start skiff-server")
        cluster.wait_for_node()
        run_step(cluster, "resume")


def check_sandbox_rootless(guest):
    with in_delegated_scope(guest) as cluster:
        run_step(cluster, "pause_without_root")
        run_step(cluster, "stop_without_root")
        run_step(cluster, "resume")
