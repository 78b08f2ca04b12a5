"""Fails each file, process and netlink call of a worker and its shims, and checks that the node
converges once the faults end.

SKIFF_FAULT_SEED chooses which occurrence of a call fails. SKIFF_FAULTS_PER_ROUND=1 fails one call
in the life of each group of pods, which takes hours.
"""

import collections
import contextlib
import functools
import itertools
import os
import pathlib
import platform
import random
import signal
import sys

import fault_injector
import one_worker
import support
from support import image, lan
from support.machines import PODS

SEED = int(os.environ.get("SKIFF_FAULT_SEED", "1"))
FAULTS_PER_ROUND = int(os.environ.get("SKIFF_FAULTS_PER_ROUND", "100"))
ALL_KINDS = ["job", "job", "job", "server", "server", "process", "retry"]
MEMORY_LIMIT = 64 << 20
eventually = functools.partial(support.eventually, patience=300)

# Appends one line for each run, with everything that the container must have been given. It runs
# one program at a time, because a SIGCHLD would interrupt a call that waits for the injector.
REPORT = ("busybox ip -4 -o address >/tmp/addresses; { cat /config/a /secret/b /one "
          "/sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes 2>/dev/null; "
          "busybox grep -c ' /memory tmpfs' /proc/mounts; wc -l </tmp/addresses; "
          "wc -c </proc/timer_list; } >/tmp/report; busybox xargs </tmp/report >>/shared/$NAME")
# Prints how the container is confined.
CONFINEMENT = ("exec >/shared/$NAME; busybox ls /dev; "
               "busybox awk '{ print $2, $3, substr($4, 1, 2) }' /proc/mounts; "
               "busybox grep -E '^(Cap|Seccomp|NoNewPrivs|[UG]id:)' /proc/self/status")
REPORTED = f"config secret config {MEMORY_LIMIT} 1 2 0"


class EachCallOnce:
    """Fails each of `counts` once, at a random occurrence, and now and then any other call."""

    def __init__(self, counts, rng):
        self.left, self.rng, self.budget = dict(counts), rng, 0

    def __call__(self, call):
        chance = 2 / self.left[call] if call in self.left else 0.001
        if self.budget == 0 or self.rng.random() >= chance:
            return False
        self.budget -= 1
        self.left.pop(call, None)
        return True

    def hurry(self):
        """Makes the calls that have not failed yet more likely to."""
        self.left = {call: max(1, count / 2) for call, count in self.left.items()}


class InjectionCase(one_worker.WorkerCase):
    def setUp(self):
        super().setUp()
        self.numbers, self.rng = itertools.count(), random.Random(SEED)
        self.injectors, self.start_policy = [], None
        self.worker.launch = self.launch_worker
        self.addCleanup(self.power_off)
        self.join()
        self.api.call("POST", f"{one_worker.CLUSTER}/configmaps",
                      {"metadata": {"name": "config"}, "data": {"a": "config\n"}})
        self.api.call("POST", f"{one_worker.CLUSTER}/secrets",
                      {"metadata": {"name": "secret"}, "stringData": {"b": "secret\n"}})
        self.create("bystander", "echo run >>/shared/bystander; exec busybox httpd -f -p 80",
                    {"livenessProbe": {"exec": {"command": ["echo"]}, "failureThreshold": 1,
                                       "periodSeconds": 2, "timeoutSeconds": 30}},
                    restartPolicy="Always")
        eventually(lambda: self.api.phase("bystander"), "Running")
        self.idle = self.holdings()

    def launch_worker(self, *words):
        self.worker.process = support.Daemon(
            *words, "--data-dir", self.worker.data, host=self.host, log=f"{self.worker.data}.log",
            prefix=[sys.executable, "-B", fault_injector.__file__],
            env=dict(os.environ, HOME=str(self.lan.directory)))
        self.injector = fault_injector.Injector(self.worker.process.pid, self.start_policy)
        self.injectors.append(self.injector)

    def power_off(self):
        self.host.power_off()
        for injector in self.injectors:
            injector.close()

    @contextlib.contextmanager
    def faults(self, policy):
        self.injector.failed.clear()
        self.injector.policy = policy
        try:
            yield
        except AssertionError as error:
            failed = "\n".join(map(str, self.injector.failed[-200:]))
            raise AssertionError(f"{error}\nseed {SEED}; failed calls:\n{failed}\n"
                                 f"{self.worker.log()[-6000:]}") from error
        finally:
            self.injector.policy = None

    def holdings(self):
        """Everything that the node holds for pods."""
        node = self.node_directory()
        files = [*node.glob("linux/[!.]*"), *node.glob("process/[!.]*"), *node.glob("logs/*"),
                 *node.glob("*/.discarded/*"), *node.glob("volumes/*"), *node.glob("leases/*")]
        groups = [group for top in lan.cgroups_of(self.worker.data) for group in top.glob("*-*/")]
        mounts = pathlib.Path(f"/proc/{self.host.init.pid}/mounts").read_text().splitlines()
        return sorted(map(str, [*files, *groups, *(one for one in mounts if str(node) in one)]))

    def create_pod(self, kind):
        name = f"{kind}-{next(self.numbers)}"
        if kind == "process":
            pod = image.pod(name, f"echo '{REPORTED}' >>{self.shared}/{name}; exit 7",
                            nodeName="worker", runtimeClassName="process")
            self.api.call("POST", PODS, pod)
            return name
        script = {"job": "exit 7", "retry": "! mkdir /shared/$NAME.first",
                  "server": "trap exit TERM; busybox httpd -p 80; sleep 1000 & wait"}[kind]
        container = {
            "env": [{"name": "NAME", "value": name}],
            "resources": {"limits": {"memory": str(MEMORY_LIMIT)}},
            "volumeMounts": [{"name": "config", "mountPath": "/config"},
                             {"name": "config", "mountPath": "/one", "subPath": "a"},
                             {"name": "secret", "mountPath": "/secret"},
                             {"name": "memory", "mountPath": "/memory"}]}
        if kind == "server":
            patient = {"periodSeconds": 1, "failureThreshold": 300, "timeoutSeconds": 30}
            container["startupProbe"] = {"tcpSocket": {"port": 80}, **patient}
            container["readinessProbe"] = {"exec": {"command": ["echo"]}, **patient}
        self.create(name, f"{REPORT}; {script}", container,
                    restartPolicy="OnFailure" if kind == "retry" else "Never",
                    volumes=[{"name": "config", "configMap": {"name": "config"}},
                             {"name": "secret", "secret": {"secretName": "secret"}},
                             {"name": "memory", "emptyDir": {"medium": "Memory"}}])
        return name

    def unsettled(self, names):
        self.assertIsNone(self.worker.process.poll(), "the worker has ended")
        pods = {pod["metadata"]["name"]: pod["status"] for pod in self.api.get(PODS)["items"]}
        ready = {name for name, status in pods.items() if name.startswith("server")
                 and status.get("containerStatuses", [{}])[0].get("ready")}
        return {name: pods[name] for name in names
                if name not in ready and pods[name]["phase"] not in ("Succeeded", "Failed")}

    def check_outcome(self, name):
        """A container ran once with all that it asked for, or says that it could not start."""
        path = self.shared / name
        runs = path.read_text().splitlines() if path.exists() else []
        ended = self.container(name)["state"].get("terminated", {})
        kind = name.partition("-")[0]
        if ended.get("reason") == "StartError" and kind != "retry":
            self.assertEqual(runs, [], (name, ended))
            return
        self.assertEqual(runs, [REPORTED] * (2 if kind == "retry" else 1), (name, ended))
        self.assertEqual(ended.get("exitCode"), {"server": None, "retry": 0}.get(kind, 7), name)

    def create_pods(self, kinds=ALL_KINDS):
        return [self.create_pod(kind) for kind in kinds]

    def settle(self, names):
        eventually(lambda: self.unsettled(names), {})
        for name in names:
            self.check_outcome(name)

    def remove(self, names):
        for name in names:
            if self.exists(name):
                self.delete(name, grace=5)
        eventually(lambda: [name for name in names if self.exists(name)], [])
        eventually(self.holdings, self.idle)
        self.assertEqual((self.shared / "bystander").read_text(), "run\n")
        self.assertIn("running", self.container("bystander")["state"])


class FaultInjection(InjectionCase):
    def count_calls(self):
        """Counts the calls that the life of every group of pods needs."""
        rounds = [collections.Counter() for _ in range(3)]
        for counts in rounds:
            with self.faults(lambda call, counts=counts: counts.update([call])):
                names = self.create_pods()
                self.settle(names)
                self.remove(names)
        return rounds[0] & rounds[1] & rounds[2]

    def test_each_call_fails_once(self):
        counts = self.count_calls()
        self.assertGreater(len(counts), 200)
        self.assertLessEqual({("shim", "clone3"), ("shim", "mount"), ("shim", "pwrite"),
                              ("skiff", "sendto"), ("skiff", "create"), ("skiff", "clone3")},
                             {call[:2] for call in counts})
        policy = EachCallOnce(counts, self.rng)
        rounds_without_progress = 0
        while policy.left and rounds_without_progress < 5:
            before = len(policy.left)
            with self.faults(policy):
                policy.budget = FAULTS_PER_ROUND
                # Most failures in the shim use up a container. A pod that restarts would spend
                # minutes in back-off, so it joins when few of them are left.
                in_shim = sum(call.caller == "shim" for call in policy.left)
                names = self.create_pods(ALL_KINDS if in_shim < 3 else
                                         ["job"] * min(in_shim, 16) + ["server", "process"] * 3)
                self.settle(names)
                policy.budget = FAULTS_PER_ROUND
                self.remove(names)
            print(f"{len(policy.left)} calls are left", flush=True)
            policy.hurry()
            rounds_without_progress += len(policy.left) == before
        self.assertEqual(policy.left, {})
        print(f"failed each of {len(counts)} different calls")

    def confinement(self, policy, privileged):
        """Returns what CONFINEMENT prints under `policy`, or None after a StartError."""
        name = f"confined-{next(self.numbers)}"
        with self.faults(policy):
            self.create(name, CONFINEMENT, {"env": [{"name": "NAME", "value": name}],
                                            "securityContext": {"privileged": privileged}})
            started = self.result(name)["reason"] != "StartError"
        self.delete(name)
        return (self.shared / name).read_text().splitlines() if started else None

    def test_a_failed_look_at_a_path_does_not_change_the_container(self):
        """Among other faults, a container seldom starts, which would hide such a change."""
        for privileged in False, True:
            calls = []
            expected = self.confinement(calls.append, privileged)
            self.assertIn("null", expected)
            self.assertEqual("/proc/sys proc ro" in expected, not privileged)
            looks = sorted({call for call in calls if call.caller == "shim"
                            and call.name in ("stat", "statx", "access", "readlink", "getdents")})
            self.assertTrue(looks)
            failed = []
            for chosen in looks:
                with self.subTest(chosen, privileged=privileged):
                    once = [chosen]
                    seen = self.confinement(lambda call, once=once: call in once and once.pop(),
                                            privileged)
                    failed += [call.target for call in self.injector.failed]
                    if seen is not None:
                        self.assertEqual(seen, expected)
            self.assertTrue(failed if privileged else "/proc/sys" in failed, failed)

    def test_a_resource_runs_out_and_comes_back(self):
        for error in fault_injector.PIDS, fault_injector.FILES, fault_injector.SPACE:
            with self.subTest(os.strerror(error)), self.faults(None):
                leaving = self.create_pods(["server", "server"])
                self.settle(leaving)
                self.injector.policy = lambda call, error=error: call.error == error
                self.delete(leaving[0], grace=5)
                names = self.create_pods(["job", "server", "process"])
                self.api.ask("GET", f"{PODS}/bystander/log")
                eventually(lambda: len(self.injector.failed) >= 25)
                self.injector.policy = None
                self.settle([*names, leaving[1]])
                self.remove([*names, *leaving])

    def test_a_call_fails_while_the_worker_restarts(self):
        calls = []
        self.start_policy = calls.append
        self.worker.stop(signal.SIGKILL)
        self.worker.start()
        self.injector.policy = None
        own = sorted({call for call in calls if "/skiff" in call.target or "NETLINK" in call.target
                      or call.target.startswith(("/proc", "/sys/fs")) or call.name == "clone3"})
        for chosen in self.rng.sample(own, min(len(own), 20)):
            self.worker.stop(signal.SIGKILL)
            once = [chosen]
            self.start_policy = lambda call, once=once: call in once and once.pop()
            self.worker.launch("node", *self.worker.flags)
            if not self.worker.process.stdout.readline().startswith("ready"):
                self.assertEqual(self.worker.process.wait(), 1, (chosen, self.worker.log()[-2000:]))
                self.start_policy = None
                self.worker.start()
            with self.subTest(chosen), self.faults(None):
                names = self.create_pods(["job"])
                self.settle(names)
                self.remove(names)


if __name__ == "__main__":
    if platform.machine() != "x86_64":
        support.skip("the table of system calls is that of x86-64")
    lan.main()
