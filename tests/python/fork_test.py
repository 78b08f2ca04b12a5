"""A forked child holds nothing of its parent's cluster: os.fork, multiprocessing and gunicorn."""
import contextlib
import multiprocessing
import os
import pathlib
import signal
import socket
import subprocess
import sys
import textwrap
import threading
import unittest
import urllib.request

import skiff
import support
from support import PATIENCE, ROOT, eventually, image

# The child reports the files that it has besides those from before the cluster was opened.
BUSY_PARENT = """
import contextlib, os, sys, skiff, support.image
def files():
    found = {}
    for fd in os.listdir("/proc/self/fd"):
        with contextlib.suppress(OSError):
            found[int(fd)] = os.readlink(f"/proc/self/fd/{fd}")
    return found
before = files()
with contextlib.ExitStack() as stack:
    hold = stack.enter_context
    cluster = hold(skiff.Cluster("data", listen="127.0.0.1:6443",
                                 member=skiff.Member("a", "127.0.0.1:2380")))
    token = cluster.add_member("b", "127.0.0.1:2381")
    hold(skiff.Cluster("b", nodes=0, member=skiff.Member("b", "127.0.0.1:2381", token=token)))
    hold(skiff.Worker("worker", cluster.url, skiff.create_join_token("data"), name="w",
                      runtime="fake", node_ip="127.0.0.2"))
    hold(skiff.Dashboard(cluster.kubeconfig))
    cluster.load_image("image.tar")
    cluster.apply(support.image.pod("p", "trap exit TERM; sleep 1000 & wait", nodeName="a-node-0"))
    cluster.wait("pod", "p", "condition=Ready", timeout=60)
    watch, _ = hold(cluster.watch("pods")), hold(cluster.open_logs("p"))
    own = open("own", "w")
    parents = set(files().values())
    if os.fork() == 0:
        print(sorted({path for fd, path in files().items() if fd not in before} & parents))
        for call in (lambda: cluster.get("pod", "p"), lambda: watch.next(0)):
            try:
                call()
            except RuntimeError as error:
                print("forked child" in str(error))
        sys.exit(7)
    print(os.waitstatus_to_exitcode(os.wait()[1]), flush=True)
    print(cluster.exec("p", ["echo", "alive"]).exit_code, watch.next(60).type)
"""
APPLICATION = """
import os, skiff
def application(environ, start_response):
    with skiff.connect() as client:
        uid = client.get("namespace", "default")["metadata"]["uid"]
    start_response("200 OK", [])
    return [f"{os.getpid()} {uid}".encode()]
"""


def read_through_connect(kubeconfig):
    with skiff.connect(kubeconfig) as client:
        return client.get("namespace", "default")["metadata"]["name"]


def open_and_close(options):
    try:
        with skiff.Cluster(**options) as cluster:
            return cluster.get("namespace", "default")["metadata"]["name"]
    except skiff.SkiffError as error:
        return str(error)


class Fork(unittest.TestCase):
    def setUp(self):
        self.directory = support.temporary_directory(self.addCleanup)
        self.options = {"data_dir": self.directory / "data", "runtime": "fake",
                        "listen": "127.0.0.1:6443"}

    def test_the_child_has_none_of_the_descriptors_and_exits_cleanly(self):
        image.write_image(self.directory / "image.tar")
        # Python 3.12 and later warn of every fork in a process with threads.
        command = [sys.executable, "-u", "-Wignore:This process:DeprecationWarning"]
        done = subprocess.run([*command, "-c", BUSY_PARENT], cwd=self.directory,
                              text=True, capture_output=True, timeout=100, check=False)
        self.assertEqual(done.stdout.splitlines(), [
            str(["/dev/null", f"{self.directory}/own"]), "True", "True", "7", "0 ADDED"],
            done.stderr)
        self.assertEqual((done.returncode, done.stderr), (0, ""))

    def test_a_pool_neither_holds_the_port_nor_is_kept_from_the_directory(self):
        cluster = skiff.Cluster(**self.options)
        with multiprocessing.get_context("fork").Pool(1) as pool:
            self.assertEqual(pool.apply(read_through_connect, [cluster.kubeconfig]), "default")
            self.assertIn("in use by another process", pool.apply(open_and_close, [self.options]))
            cluster.close()
            self.assertEqual(open_and_close(self.options), "default")
            self.assertEqual(pool.apply(open_and_close, [self.options]), "default")

    def test_children_of_a_busy_cluster_can_use_tls(self):
        with skiff.Cluster(**self.options) as cluster:
            load = subprocess.Popen([sys.executable, "-c", textwrap.dedent("""
                import sys, skiff
                while True:
                    with skiff.connect(sys.argv[1]) as client:
                        client.list("nodes")"""), cluster.kubeconfig], stderr=subprocess.DEVNULL)
            self.addCleanup(load.wait)
            self.addCleanup(load.kill)
            with multiprocessing.get_context("fork").Pool(2, maxtasksperchild=1) as pool:
                answers = pool.map_async(read_through_connect, [cluster.kubeconfig] * 20, 1)
                self.assertEqual(answers.get(PATIENCE), ["default"] * 20)

    def test_a_callback_that_waits_for_the_forking_thread_does_not_block_the_fork(self):
        entered, forked = threading.Event(), threading.Event()

        @skiff.admission("slow", ["configmaps"])
        def slow(request):
            if request.name == "a":
                entered.set()
                forked.wait(PATIENCE)

        with skiff.Cluster(admission=[slow], **self.options) as cluster:
            with skiff.connect(cluster.kubeconfig) as client:
                writer = threading.Thread(target=client.apply, args=[
                    "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}"])
                writer.start()
                entered.wait(PATIENCE)
                if (child := os.fork()) == 0:
                    os._exit(0)
                forked.set()
                writer.join()
            self.assertEqual(os.waitpid(child, 0)[1], 0)
            cluster.get("configmap", "a")


class Gunicorn(unittest.TestCase):
    """Runs the configuration that docs/python/services.md shows."""

    def start(self, port):
        with open(self.directory / "log", "ab") as log:
            master = subprocess.Popen(
                ["/usr/bin/gunicorn", "--bind", f"127.0.0.1:{port}", "app:application"],
                cwd=self.directory, stderr=log, start_new_session=True)
        self.addCleanup(master.wait)
        self.addCleanup(self.signal_group, master, signal.SIGKILL)
        return master

    def signal_group(self, master, number):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(master.pid, number)

    def ask(self, port):
        def answer():
            with contextlib.suppress(OSError), urllib.request.urlopen(
                    f"http://127.0.0.1:{port}", timeout=PATIENCE) as reply:
                return reply.read().decode().split()

        return eventually(answer)

    def test_reload_kill_and_ctrl_c(self):
        self.directory = support.temporary_directory(self.addCleanup)
        self.addCleanup(subprocess.run,
                        [support.SKIFF, "reset", "--data-dir", self.directory / "state"],
                        stdout=subprocess.DEVNULL, check=True)
        section = (ROOT / "docs/python/services.md").read_text().split("## gunicorn")[1]
        (self.directory / "gunicorn.conf.py").write_text(section.split("```")[1][len("python"):])
        (self.directory / "app.py").write_text(APPLICATION)
        master = self.start(8000)
        first, cluster = self.ask(8000)

        master.send_signal(signal.SIGHUP)
        eventually(lambda: not pathlib.Path(f"/proc/{first}").exists())
        second, same = self.ask(8000)
        self.assertEqual(same, cluster)

        os.kill(int(second), signal.SIGSTOP)  # The orphan outlives the start of the next master.
        master.kill()
        master.wait()
        successor = self.start(8001)
        self.assertEqual(self.ask(8001)[1], cluster)
        os.kill(int(second), signal.SIGCONT)

        self.signal_group(successor, signal.SIGINT)
        self.assertEqual(successor.wait(PATIENCE), 0)
        socket.create_server(("127.0.0.1", 6443)).close()
        # The master's own SIGINT, SIGQUIT or SIGTERM ends a worker that has no handlers yet.
        self.assertNotRegex((self.directory / "log").read_text(),
                            r"signal (?!(2|3|15)\b)[0-9]|Traceback|TIMEOUT")


if __name__ == "__main__":
    support.require(image.BUSYBOX, "/usr/bin/gunicorn", root=True)
    support.isolate()
    support.main()
