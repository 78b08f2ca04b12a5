"""One table of cases for the Job calls of src/sdk.

Every case must give the same text through the blocking C calls, and through the pollable ones that
Python uses, on an embedded Cluster and on a Connection.
"""
import ctypes
import json
import re
import threading
import unittest

import skiff
import support
from client_cases import POOLS
from simulated import SOON, job, pod
from skiff._library import lib, take

BRIEFLY = 0.01
RUN_SECONDS = "fake.skiff.dev/run-seconds"
# A Connection cannot know that pods are simulated, so these cases say when containers end.
QUICK = {RUN_SECONDS: "0", "fake.skiff.dev/output": "hello"}
ENDLESS = {RUN_SECONDS: "100000", "fake.skiff.dev/output": "started"}


def describe(succeeded, reason, message, containers, output=b""):
    ends = ",".join(f"{name}={code}" for name, code in containers)
    return f"{'succeeded' if succeeded else 'failed'} {reason} [{ends}] {output!r} {message}"


class PythonCalls:
    def __init__(self, cluster, client, namespace):
        self.cluster, self.client, self.namespace = cluster, client, namespace

    @staticmethod
    def _describe(result):
        return describe(result.succeeded, result.reason, result.message,
                        [(each.container, each.exit_code) for each in result.containers],
                        getattr(result, "output", b""))

    def run(self, image, command=None, **options):
        self.client.run(image, command, name="work", namespace=self.namespace, **options)

    def result(self, timeout=SOON):
        return self._describe(self.client.job("work", self.namespace).result(timeout))

    def wait_job(self, timeout=SOON):
        return self._describe(self.client.wait_job("work", self.namespace, timeout))

    def cancel(self):
        return self._describe(self.client.job("work", self.namespace).cancel(SOON))

    def logs(self, container=None, target="job/work"):
        return self.client.logs(target, container, self.namespace)

    def wait(self, kind, name, condition):
        self.client.wait(kind, name, condition, self.namespace, BRIEFLY)


class NativeCalls:
    """The C interface, which is a thin layer over the C++ calls."""

    def __init__(self, cluster, namespace):
        self.cluster, self.namespace = cluster, namespace

    def _call(self, function, *arguments):
        error = ctypes.c_void_p()
        with self.cluster._handle as pointer:
            code = function(pointer, self.namespace.encode(), *arguments, ctypes.byref(error))
        skiff.errors.check(code, error)

    def _wait(self, function, timeout, with_output=False):
        result, output = ctypes.c_void_p(), ctypes.c_void_p()
        self._call(function, b"work", ctypes.c_int64(int(timeout * 1000)), ctypes.byref(result),
                   *([ctypes.byref(output), None] if with_output else []))
        ended = json.loads(take(result))
        return describe(ended["succeeded"], ended["reason"], ended["message"],
                        [(each["container"], each["exitCode"]) for each in ended["containers"]],
                        take(output) if with_output else b"")

    def run(self, image, command=(), timeout=None, **options):
        words = (ctypes.c_char_p * (len(command) + 1))(*(word.encode() for word in command), None)
        if timeout is not None:
            options["timeoutMs"] = timeout * 1000
        name = ctypes.c_void_p()
        self._call(lib.skiff_job_run, image and image.encode(), words,
                   json.dumps({"name": "work", **options}).encode(), ctypes.byref(name))
        take(name)

    def result(self, timeout=SOON):
        return self._wait(lib.skiff_job_result, timeout, with_output=True)

    def wait_job(self, timeout=SOON):
        return self._wait(lib.skiff_wait_job, timeout)

    def cancel(self):
        return self._wait(lib.skiff_job_cancel, SOON)

    def logs(self, container=None, target="job/work"):
        output = ctypes.c_void_p()
        self._call(lib.skiff_logs, target.encode(), container and container.encode(), 0,
                   ctypes.byref(output), None)
        return take(output)

    def wait(self, kind, name, condition):
        self.cluster._call(lib.skiff_wait, kind.encode(), self.namespace.encode(), name.encode(),
                           condition.encode(), int(BRIEFLY * 1000))


# The steps of a case. Each takes PythonCalls or NativeCalls.

def call(method, *arguments, **options):
    return lambda calls: getattr(calls, method)(*arguments, **options)


def run(image="x", *arguments, **options):
    return call("run", image, *arguments, **options)


def create(spec=None, pod=None, labels=None, annotations=None, **simulation):
    manifest = job("work", **simulation)
    manifest["spec"].update(spec or {})
    template = manifest["spec"]["template"]
    template["spec"].update(pod or {})
    template["metadata"]["labels"] = labels or {}
    template["metadata"]["annotations"].update(annotations or {})
    return lambda calls: calls.cluster.create(manifest, calls.namespace)


def patch(**spec):
    return lambda calls: calls.cluster.patch("job", "work", {"spec": spec}, calls.namespace)


def advance(seconds):
    return lambda calls: calls.cluster.advance(seconds)


def warned(reason):
    return lambda calls: support.eventually(
        lambda: calls.cluster.list("events", calls.namespace, fields=f"reason={reason}"))


def pods_are(*phases):
    return lambda calls: support.eventually(
        lambda: sorted(pod["status"]["phase"]
                       for pod in calls.cluster.list("pods", calls.namespace)), sorted(phases))


def job_has(path):
    return lambda calls: calls.cluster.wait("job", "work", f"jsonpath={path}", calls.namespace,
                                            SOON)


def stored_spec(calls):
    spec = calls.cluster.get("job", "work", calls.namespace)["spec"]
    del spec["selector"], spec["template"]["metadata"]["labels"]  # These hold the UID.
    return json.dumps(spec, sort_keys=True)


def created_pods(calls):
    calls.cluster.settle()
    return [event["message"] for event
            in calls.cluster.list("events", calls.namespace, fields="reason=SuccessfulCreate")]


def create_pod_with_a_default_container(calls):
    manifest = pod("two", **{"output.work": "first", "output.chosen": "second"})
    manifest["metadata"]["annotations"]["kubectl.kubernetes.io/default-container"] = "chosen"
    manifest["spec"]["containers"].append({"name": "chosen", "image": "x"})
    calls.cluster.create(manifest, calls.namespace)


def create_stale_object(calls):
    calls.cluster.apply(POOLS)
    calls.cluster.wait("crd", "pools.example.com", "condition=Established", timeout=SOON)
    status = {"observedGeneration": 0, "conditions": [{"type": "Ready", "status": "True"}]}
    calls.cluster.create({"apiVersion": "example.com/v1", "kind": "Pool", "metadata": {"name": "p"},
                          "status": status}, calls.namespace)


def result_while_deleted(calls):
    """Repeats until the deletion comes after the wait has begun."""
    delay = BRIEFLY
    while True:
        create(spec={"suspend": True})(calls)
        deletion = threading.Timer(delay, calls.cluster.delete, ["job", "work", calls.namespace])
        deletion.start()
        try:
            return calls.result()
        except skiff.NotFoundError as error:
            if "not found" not in str(error) or delay > 1:
                raise
        finally:
            deletion.join()
        delay *= 4


RESULT, CANCEL, TIME_OUT = call("result"), call("cancel"), call("result", BRIEFLY)
TIMED_OUT = "TimeoutError: timed out waiting for the job to complete or fail on jobs.batch/work: "
EXPIRED = (r"failed DeadlineExceeded \[\] b'' .*; "
           "the last warning about its pods was FailedScheduling: .*Insufficient cpu.*")
SETUP = {"initContainers": [{"name": "setup", "image": "x"}]}
UNSCHEDULABLE = [run(cpu=4096), warned("FailedScheduling"),
                 lambda calls: support.eventually(lambda: calls.cluster.list(
                     "pods", calls.namespace)[0]["status"].get("conditions"))]

# Each row has the steps, and a pattern for what the last step returns or raises.
CASES = {
    "manifest": (
        [run("x", ["a", "$(B)"], env={"A": "$$"}, cpu=0.25, memory="64Mi", timeout=90.5,
             annotations=ENDLESS), stored_spec],
        (r'{"activeDeadlineSeconds": 91, "backoffLimit": 0, .*"command": \["a", "\$\$\(B\)"\], '
         r'"env": \[{"name": "A", "value": "\$\$\$\$"}\].*"limits": {"cpu": "250m", .*')),
    "empty_quantities": ([run(cpu="", memory="", annotations=QUICK), stored_spec],
                         '.*"resources": {}.*'),
    "nothing_to_run": ([run(None)], "InvalidError: cannot run a Job: give an image, .*"),
    "zero_timeout": ([run(timeout=0)],
                     "InvalidError: cannot run a Job: timeout is 0; it must be above 0"),
    "success": ([run(annotations=QUICK), RESULT],
                r"succeeded CompletionsReached \[main=0\] b'hello\\n' .*"),
    "failure": ([create(exit_code=3, output="bad"), RESULT],
                r"failed BackoffLimitExceeded \[work=3\] b'bad\\n' .*"),
    "failed_init_container": ([create(pod=SETUP, exit_code=2), RESULT],
                              r"failed BackoffLimitExceeded \[setup=2\] .*"),
    "manual_selector": (
        [create(spec={"manualSelector": True, "selector": {"matchLabels": {"a": "b"}}},
                labels={"a": "b"}, output="hello"), RESULT],
        r"succeeded CompletionsReached \[work=0\] b'hello\\n' .*"),
    "absent": ([RESULT], 'NotFoundError: jobs.batch "work" not found'),
    "cancel_running": (
        [run(annotations=ENDLESS), pods_are("Running"), CANCEL, pods_are("Failed"), RESULT],
        r"failed Cancelled \[main=143\] b'started\\n' the Job was cancelled"),
    "cancel_running_manifest": (
        [create(run_seconds=None), pods_are("Running"), CANCEL, pods_are(), RESULT],
        r"failed Cancelled \[\] b'' the Job was cancelled"),
    "cancel_suspended": ([create(spec={"suspend": True}), CANCEL],
                         r"failed Cancelled \[\] b'' the Job was cancelled"),
    "cancel_suspended_creates_no_pod": ([create(spec={"suspend": True}), CANCEL, created_pods],
                                        r"\[\]"),
    "cancel_ended": ([run(annotations=QUICK), RESULT, CANCEL], "succeeded CompletionsReached .*"),
    "logs": ([run(annotations=ENDLESS), pods_are("Running"), call("logs")], r"b'started\\n'"),
    "logs_without_pod": ([create(spec={"suspend": True}), call("logs")],
                         "NotFoundError: job/work has no pod"),
    "logs_of_unknown_container": ([run(annotations=QUICK), RESULT, call("logs", "other")],
                                  "NotFoundError: pod POD has no container other"),
    "logs_of_the_default_container": (
        [create_pod_with_a_default_container, pods_are("Running"), call("logs", target="pod/two")],
        r"b'second\\n'"),
    "expired": ([*UNSCHEDULABLE, patch(activeDeadlineSeconds=0), RESULT], EXPIRED),
    "expired_in_wait_job": (
        [*UNSCHEDULABLE, patch(activeDeadlineSeconds=0), RESULT, call("wait_job")], EXPIRED),
    "expired_in_cancel": ([*UNSCHEDULABLE, patch(activeDeadlineSeconds=0), RESULT, CANCEL],
                          EXPIRED),
}
REAL_CLOCK_CASES = {
    "deleted": ([result_while_deleted],
                'NotFoundError: jobs.batch "work" was deleted before it ended'),
    "timeout_stale_generation": (
        [create_stale_object, call("wait", "pool", "p", "condition=Ready")],
        ("TimeoutError: timed out waiting for condition=Ready on pools.example.com/p: "
         "its controller has not seen the latest generation")),
    "timeout_suspended": ([create(spec={"suspend": True}), TIME_OUT],
                          TIMED_OUT + "the Job is suspended"),
    "timeout_zero": ([create(spec={"suspend": True}), call("result", 0)],
                     TIMED_OUT + "the Job is suspended"),
    "timeout_unschedulable": ([*UNSCHEDULABLE, TIME_OUT],
                              TIMED_OUT + "pod POD is unschedulable: .*Insufficient cpu.*"),
    "timeout_running": ([run(annotations=ENDLESS), pods_are("Running"), call("wait_job", BRIEFLY)],
                        TIMED_OUT + r"pod POD is Running on node \S+"),
    "timeout_endless": (
        [create(pod={"runtimeClassName": "fake"}, run_seconds=None), pods_are("Running"), TIME_OUT],
        TIMED_OUT + f"pod POD is Running .* never ends without the annotation {RUN_SECONDS}"),
    "timeout_without_pod": (
        [create(pod={"serviceAccountName": "absent"}), warned("FailedCreate"), TIME_OUT],
        TIMED_OUT + "the Job has no active pod: FailedCreate: .*absent.*"),
    "timeout_between_retries": (
        [create(spec={"backoffLimit": 6}, exit_code=1), job_has("{.status.failed}=1"),
         call("wait_job", BRIEFLY)], TIMED_OUT + "1 of its pods failed"),
}
VIRTUAL_CLOCK_CASES = {
    "long_job": ([create(run_seconds=600), RESULT], r"succeeded CompletionsReached \[work=0\] .*"),
    "deadline": ([run(cpu=4096, timeout=30), RESULT], EXPIRED),
    "retries": ([create(spec={"backoffLimit": 2}, exit_code=1), RESULT],
                r"failed BackoffLimitExceeded \[work=1,work=1,work=1\] .*"),
    "deleted_when_finished": ([create(spec={"ttlSecondsAfterFinished": 0}, run_seconds=5), RESULT],
                              "succeeded CompletionsReached .*"),
    # The first pod fails after 101 seconds; the second is then in its init container.
    "logs_of_a_retry": (
        [create(spec={"backoffLimit": 1}, pod=SETUP, output="first",
                annotations={f"{RUN_SECONDS}.setup": "100", f"{RUN_SECONDS}.work": "1",
                             "fake.skiff.dev/exit-code.work": "1"}),
         advance(150), pods_are("Failed", "Pending"), call("logs")], r"b'first\\n'"),
}


def outcome(calls, steps):
    """Runs the steps in a new namespace, and returns the outcome without generated names."""
    calls.cluster.create({"apiVersion": "v1", "kind": "Namespace",
                          "metadata": {"name": calls.namespace}})
    calls.cluster.wait("serviceaccount", "default", "create", calls.namespace, SOON)
    for step in steps[:-1]:
        step(calls)
    try:
        text = str(steps[-1](calls))
    except skiff.SkiffError as error:
        text = f"{type(error).__name__}: {error}"
    return re.sub(r"\bwork-\w{5}\b", "POD", text).replace(calls.namespace, "NAMESPACE")


class JobCallsTest(unittest.TestCase):
    def check(self, cases, cluster, **clients):
        for number, (name, (steps, pattern)) in enumerate(cases.items()):
            with self.subTest(name):
                outcomes = {"c": outcome(NativeCalls(cluster, f"c-{number}"), steps)}
                for label, client in clients.items():
                    calls = PythonCalls(cluster, client, f"{label}-{number}")
                    outcomes[label] = outcome(calls, steps)
                self.assertEqual(len(set(outcomes.values())), 1, outcomes)
                self.assertRegex(outcomes["c"], f"^{pattern}$")

    def test_on_a_real_clock(self):
        with (skiff.Cluster(runtime="fake", listen="127.0.0.1:0") as cluster,
              skiff.connect(cluster.kubeconfig) as connection):
            self.check({**CASES, **REAL_CLOCK_CASES}, cluster, embedded=cluster, remote=connection)

    def test_on_a_virtual_clock(self):
        with skiff.Cluster(runtime="fake", clock="virtual", seed=1) as cluster:
            self.check({**CASES, **VIRTUAL_CLOCK_CASES}, cluster, embedded=cluster)

    def test_a_wait_ends_at_the_limit_of_virtual_time(self):
        with (skiff.Cluster(runtime="fake", clock="virtual") as cluster,
              self.assertRaisesRegex(skiff.TimeoutError, "was advanced")):
            cluster.run("x", annotations={RUN_SECONDS: str(31 * 86400)}).wait()

    def test_following_a_pod_waits_for_its_default_container(self):
        manifest = pod("late", **{"output.work": "main", "run_seconds.setup": 100})
        manifest["spec"].update(SETUP)
        with skiff.Cluster(runtime="fake", clock="virtual") as cluster:
            cluster.create(manifest)
            cluster.advance(10)
            end_setup = threading.Timer(10 * BRIEFLY, cluster.advance, [100])
            end_setup.start()
            try:
                self.assertEqual(next(cluster.follow_logs("late")), b"main\n")
            finally:
                end_setup.join()

    def test_a_handle_has_an_empty_log_if_its_container_never_started(self):
        with skiff.Cluster(runtime="fake", clock="virtual") as cluster:
            create(pod=SETUP, exit_code=2)(PythonCalls(cluster, cluster, "default"))
            self.assertFalse(cluster.job("work").wait(SOON).succeeded)
            self.assertEqual(cluster.job("work").logs(), b"")


if __name__ == "__main__":
    support.main()
