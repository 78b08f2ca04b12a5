"""`python_host.py SCENARIO` is a host program for hosts_test.py. It runs in an empty directory."""

import contextlib
import ctypes
import locale
import os
import pathlib
import resource
import signal
import stat
import sys
import threading
import time
import unittest

import skiff
from support import eventually
from support.image import IMAGE, pod, write_image

CHECK = unittest.TestCase()
HERE = pathlib.Path.cwd()
CONFIG = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"generateName": "config-"}}
SIZED_CLAIM = """
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: sized},
 provisioner: local-path.skiff.dev, parameters: {enforceSize: "true"}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: db}, spec: {storageClassName: sized,
 accessModes: [ReadWriteOnce], resources: {requests: {storage: 4Mi}}}}
"""


def run_real_pods(cluster):
    """Checks a Job's exit code, what its process inherits, and a sandbox."""
    write_image(HERE / "image.tar")
    cluster.load_image(HERE / "image.tar")
    script = "umask; busybox grep -E 'Sig(Blk|Ign)' /proc/self/status; exit 7"
    cluster.create(pod("probe", script, securityContext={"runAsUser": 1000}))
    cluster.wait("pod", "probe", "jsonpath={.status.phase}=Failed", timeout=60)
    status, = cluster.get("pod", "probe")["status"]["containerStatuses"]
    CHECK.assertEqual(status["state"]["terminated"]["exitCode"], 7)
    mask, _, blocked, _, ignored = cluster.logs("probe").split()
    # The shell itself ignores SIGQUIT, and glibc reserves the signals from 32 on.
    CHECK.assertEqual((mask, int(blocked, 16), int(ignored, 16) & 0x7ffffffb), (b"0022", 0, 0))
    with cluster.sandbox(IMAGE, working_dir="/work", strict=False) as box:
        box.write_file("data", bytes(1 << 20))
        CHECK.assertEqual(box.exec("sleep 0.1; cat data > copy; exit 3", timeout=60).exit_code, 3)
        CHECK.assertEqual(box.read_file("copy"), bytes(1 << 20))


def join(cluster):
    return skiff.Worker("worker", cluster.url, skiff.create_join_token(HERE / "data"), name="edge",
                        node_ip="127.0.0.2", runtime="fake")


def check_standard_descriptors():
    for fd in range(3):
        CHECK.assertEqual(os.readlink(f"/proc/self/fd/{fd}"), "/dev/null")


def closed_before():
    os.closerange(0, 3)
    with skiff.Cluster("data", listen="127.0.0.1:0", verbosity=2) as cluster:
        run_real_pods(cluster)
        check_standard_descriptors()


def closed_after():
    with skiff.Cluster("data", runtime="fake", listen="127.0.0.1:0", verbosity=2) as cluster:
        cluster.settle()
        os.closerange(0, 3)
        with join(cluster):
            cluster.create(CONFIG)
            eventually(lambda: bool(cluster.create(CONFIG)) and all(
                os.path.realpath(f"/proc/self/fd/{fd}") == "/dev/null" for fd in range(3)))


def check_host_features():
    return {check["name"]: check["ok"] for check in skiff.check_host()}


def ignored_signals():
    features = check_host_features()
    for number in signal.valid_signals() - {signal.SIGKILL, signal.SIGSTOP}:
        signal.signal(number, signal.SIG_IGN)
    signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
    os.umask(0o077)
    CHECK.assertEqual(check_host_features(), features)
    with skiff.Cluster("data") as cluster:
        run_real_pods(cluster)


def failing_tool():
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    bind = 0x1000
    CHECK.assertEqual(ctypes.CDLL(None).mount(b"/bin/false", b"/usr/sbin/mke2fs", 0, bind, 0), 0)
    with skiff.Cluster("data") as cluster:
        cluster.apply(SIZED_CLAIM)
        user = pod("user", volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "db"}}])
        user["spec"]["containers"][0]["volumeMounts"] = [{"name": "data", "mountPath": "/data"}]
        write_image("image.tar")
        cluster.load_image("image.tar")
        cluster.create(user)
        eventually(lambda: "mke2fs failed" in str(cluster.list("events")))


def reap_children():
    while True:
        try:
            os.wait()
        except ChildProcessError:
            time.sleep(0.002)


def reaper_and_timer():
    features = check_host_features()
    threading.Thread(target=reap_children, daemon=True).start()
    signal.signal(signal.SIGALRM, lambda *_: None)  # Python does not set SA_RESTART.
    signal.setitimer(signal.ITIMER_REAL, 0.001, 0.001)
    try:
        for _ in range(10):  # A signal must hit a system call of a check.
            CHECK.assertEqual(check_host_features(), features)
        with skiff.Cluster("data", listen="127.0.0.1:0") as cluster:
            run_real_pods(cluster)
            join(cluster).close()
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)


def broken_pipe():
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    reader, writer = os.pipe()
    os.close(reader)
    os.dup2(writer, 2)
    with skiff.Cluster("data", runtime="fake", listen="127.0.0.1:0", verbosity=2) as cluster:
        join(cluster).close()
    pack = ctypes.CDLL(os.environ["SKIFF_LIBRARY"]).skiff_image_pack_input
    CHECK.assertNotEqual(pack(b"/bin/busybox", 0, writer, ctypes.byref(ctypes.c_char_p()), None), 0)


@contextlib.contextmanager
def fails_with_small_files():
    before = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (1024, before[1]))
    with CHECK.assertRaises(skiff.SkiffError):
        yield
    resource.setrlimit(resource.RLIMIT_FSIZE, before)


def file_size_limit():
    signal.signal(signal.SIGXFSZ, signal.SIG_DFL)
    write_image("image.tar")
    with fails_with_small_files():
        skiff.Cluster("data", runtime="fake")
    with skiff.Cluster(runtime="fake") as cluster:
        with fails_with_small_files():
            cluster.save_snapshot("snapshot")
        with fails_with_small_files():
            cluster.load_image("image.tar")
        cluster.save_snapshot("snapshot")
    CHECK.assertEqual(signal.pthread_sigmask(signal.SIG_BLOCK, []), set())


def changed_directory():
    for name in ("tmp", "manifests", "elsewhere"):
        os.mkdir(name)
    os.environ["TMPDIR"] = "tmp"
    with (skiff.Cluster() as temporary,
          skiff.Cluster("data", nodes=0, runtime="fake", listen="127.0.0.1:0",
                        manifest_dir="manifests") as cluster, join(cluster)):
        os.chdir("elsewhere")
        (HERE / "manifests/pod.yaml").write_text(str(pod("late")))
        run_real_pods(temporary)
        cluster.wait("pod", "late", "create", timeout=60)
        cluster.wait("pod", "late", "condition=Ready", timeout=60)
    CHECK.assertEqual(os.listdir() + os.listdir(HERE / "tmp"), [])


def open_umask():
    os.umask(0)
    with skiff.Cluster("parent/data") as cluster:
        run_real_pods(cluster)
        uid = cluster.create(pod("sleeper"))["metadata"]["uid"]
        cluster.wait("pod", "sleeper", "condition=Ready", timeout=60)
        cgroups = [path for path, _, _ in os.walk("/sys/fs/cgroup") if uid in path]
        CHECK.assertTrue(cgroups)
        for path in ("parent", *cgroups, *map(os.path.dirname, cgroups)):
            CHECK.assertEqual(os.stat(path).st_mode & 0o022, 0, path)
        CHECK.assertEqual(stat.S_IMODE(os.stat("parent/data").st_mode), 0o700)
    CHECK.assertEqual(os.umask(0), 0)


def small_stack():
    done = []

    def use():
        with skiff.Cluster("data") as cluster:
            run_real_pods(cluster)
        done.append(check_host_features())

    threading.stack_size(max(64 << 10, os.sysconf("SC_THREAD_STACK_MIN")))
    thread = threading.Thread(target=use)
    thread.start()
    thread.join()
    CHECK.assertTrue(done)


def translated_errors():
    locale.setlocale(locale.LC_ALL, "")
    CHECK.assertNotIn("No space", os.strerror(28))
    os.mkdir("disk")
    for inodes in range(3, 9):  # Each count makes another file of the store fail.
        options = b"nr_inodes=%d" % inodes
        CHECK.assertEqual(ctypes.CDLL(None).mount(b"tmpfs", b"disk", b"tmpfs", 0, options), 0)
        with CHECK.assertRaisesRegex(skiff.SkiffError, "the disk is full|No space left"):
            skiff.Cluster("disk", runtime="fake")


def exit_while_busy():
    called = threading.Event()
    controller = skiff.Controller("busy", "configmaps", lambda *_: called.set())
    cluster = skiff.Cluster("data", listen="127.0.0.1:0", controllers=[controller], runtime="fake")
    worker = join(cluster)

    def write():
        with contextlib.suppress(skiff.SkiffError):
            while worker:
                cluster.create(CONFIG)

    threading.Thread(target=write, daemon=True).start()
    CHECK.assertTrue(called.wait(60))


if __name__ == "__main__":
    sys.stderr = os.fdopen(os.dup(2), "w")  # Some scenarios close descriptor 2.
    globals()[sys.argv[1]]()
