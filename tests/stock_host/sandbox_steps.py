"""Runs in the guest: python3 sandbox_steps.py KUBECONFIG STEP. A step fails by an exception."""

import contextlib
import socket
import sys
import time
import urllib.request

import skiff

IMAGE = "box:v1"
SOON = 180
MIB = 1 << 20
# The image has only busybox, so the sessions run the guest's Python.
GUEST_PYTHON = {"/usr": "/usr:ro", "/lib": "/usr/lib:ro", "/lib64": "/usr/lib64:ro"}


def equal(actual, expected):
    if actual != expected:
        raise AssertionError(f"got {actual!r}, expected {expected!r}")


def step_commands(cluster):
    with cluster.sandbox(IMAGE, memory="64Mi", disk="16Mi", working_dir="/work") as box:
        box.write_file("in", "file ")
        equal(box.exec("cat in -", input="input").stdout, b"file input")
        equal(box.exec("cat", terminal=True, input="a", timeout=SOON).stdout, b"aa")
        equal(box.exec("(busybox setsid sleep 4001 &); sleep 4002", timeout=5).timed_out, True)
        equal(b"400" in box.exec(["busybox", "ps"]).stdout, False)
        equal(box.exec("busybox dd if=/dev/zero of=/dev/null bs=200M count=1").oom_killed, True)
        try:
            box.write_file("big", bytes(20 * MIB))
        except skiff.ExhaustedError:
            usage = box.usage()
        else:
            raise AssertionError("the disk has no limit")
        equal((usage.cpu_seconds > 0, 0 < usage.memory_bytes <= 64 * MIB,
               8 * MIB < usage.disk_bytes <= 16 * MIB), (True, True, True))


def step_sessions(cluster):
    with cluster.sandbox(IMAGE, memory="128Mi", volumes=GUEST_PYTHON) as box:
        shell = box.shell()
        shell.run("cd /usr; word=kept")
        equal(shell.run("sleep 1000", timeout=5).timed_out, True)
        equal(shell.run("echo $PWD $word").stdout, b"/usr kept\n")
        python = box.python(program="/usr/bin/python3")
        python.run("x = 6", timeout=SOON)
        equal(python.run("while True: pass", timeout=5).state_lost, False)
        equal(python.run("x * 7").value, "42")
        equal("out of memory" in python.run("b'x' * (1 << 29)").error.message, True)


def step_pause(cluster, **options):
    def state():
        return [each.state for each in cluster.sandboxes()]

    with cluster.sandbox(IMAGE, idle_timeout=5, **options) as box:
        box.start("while :; do :; done", background=True).close()
        box.pause()
        used = box.usage().cpu_seconds
        time.sleep(1)
        equal(box.usage().cpu_seconds, used)
        box.resume()
        deadline = time.monotonic() + SOON
        while state() != ["paused"] and time.monotonic() < deadline:
            time.sleep(0.5)
        equal(state(), ["paused"])
        equal(box.usage().cpu_seconds > used, True)


def step_pause_without_root(cluster):
    step_pause(cluster, strict=False)


def step_ports(cluster):
    with cluster.sandbox(IMAGE) as box:
        box.write_file("/site/index.html", "page")
        with box.start("busybox httpd -f -p 8000 -h /site"), box.forward(8000) as forward:
            box.wait_for_port(8000, SOON)
            with urllib.request.urlopen(forward.url, timeout=SOON) as response:
                equal(response.read(), b"page")


def step_network(cluster):
    """The two servers are this process's, at the guest's own address."""
    def reached():
        return [site for site in sites if box.exec(
            ["busybox", "nc", *site.split(":"), "-e", "/bin/busybox", "true"],
            timeout=SOON).exit_code == 0]

    servers = [socket.create_server(("192.0.2.10", 0)) for _ in range(2)]
    sites = ["{}:{}".format(*server.getsockname()) for server in servers]
    with cluster.sandbox(IMAGE, network=skiff.Allow(sites[0])) as box:
        equal(reached(), sites[:1])
        equal([each.destination for each in box.refusals()], sites[1:])
        box.set_network("public")
        equal(reached(), [])


def step_stop(cluster, **options):
    """Leaves the sandbox `sleeper` stopped."""
    box = cluster.sandbox(IMAGE, name="sleeper", **options)
    box.write_file("/kept", "files")
    box.start(["sleep", "4003"], background=True).close()
    box.stop()


def step_stop_without_root(cluster):
    step_stop(cluster, strict=False)


def step_resume(cluster):
    equal([(each.name, each.state) for each in cluster.sandboxes()], [("sleeper", "stopped")])
    with cluster.find_sandbox("sleeper") as box:
        box.resume()
        equal(box.shell().run("cat /kept").stdout, b"files")
        box.set_lifetime(3)
        try:
            deadline = time.monotonic() + SOON
            while time.monotonic() < deadline:
                with contextlib.suppress(skiff.UnavailableError):  # The node may report it late.
                    box.exec(["sleep", "1000"], timeout=SOON)
        except skiff.SandboxEndedError as error:
            equal("lifetime" in str(error), True)
        else:
            raise AssertionError("the sandbox has outlived its lifetime")


if __name__ == "__main__":
    with skiff.connect(sys.argv[1]) as connection:
        globals()[f"step_{sys.argv[2]}"](connection)
