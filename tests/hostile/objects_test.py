"""Objects that only just pass, in a cluster in virtual time: no controller may die of them, make
calls wait, take more and more memory or go on writing when nobody does anything to it.

Each seed runs in a process of its own; `objects_test.py SEED` runs one.
"""

import collections
import json
import os
import pathlib
import random
import re
import resource
import subprocess
import sys
import time
import unittest

BUILD = pathlib.Path(os.environ["SKIFF_BINARY"]).parent
os.environ["SKIFF_LIBRARY"] = str(BUILD / "libskiff.so")

import skiff
from objects import (
    COUNTS,
    FINALIZERS,
    INT32,
    KINDS,
    LABELS,
    NUMBERS,
    PARSED,
    QUANTITIES,
    QUOTA,
    TIMES,
    WIDGETS,
    Make,
)

SEEDS = range(100, 200) if os.environ.get("SKIFF_HOSTILE_LONG") else range(3)
# Seconds of a call, and besides for each that it lets pass; reconciles of one controller in a quiet
# minute.
SLOW, SLOW_PASSING, CHATTY = 8.0, 0.001, 3000
CPU = 40  # Seconds that a seed may take of it.


def drop(value, path):
    """Takes a field out of an object: "status.conditions[0].lastProbeTime"."""
    *steps, last = re.findall(r"[^.\[\]]+", path)
    for step in steps:
        value = value[int(step)] if isinstance(value, list) else value.get(step, {})
    value.pop(last, None) if isinstance(value, dict) else None


def rss():
    with open("/proc/self/statm") as statm:
        return int(statm.read().split()[1]) * 4096 >> 20


class Play:

    def __init__(self, seed):
        self.rng = random.Random(seed)
        self.make = Make(self.rng)
        self.cluster = skiff.Cluster(nodes=2,
                                     runtime="fake",
                                     clock="virtual",
                                     seed=seed,
                                     permute_order=True)
        self.known = [("Node", "", "node-0")]  # (kind, namespace, name)
        self.seen = {}
        self.tried, self.accepted = collections.Counter(), collections.Counter()
        self.faults = []

    def fault(self, what):
        self.faults.append(what)
        print("FAULT", what, flush=True)

    def call(self, name, *arguments, **named):
        """None: it was refused."""
        # The last one that is seen did it, if the process dies.
        print("CALL", json.dumps([name, arguments, named])[:1000], flush=True)
        begin = time.process_time()  # Of all its threads: others may use the machine as well.
        try:
            out = getattr(self.cluster, name)(*arguments, **named)
            return True if out is None else out
        except skiff.SkiffError as error:
            if "nternal" in type(error).__name__:
                self.fault(f"{name}: {error!r:.300}")
            self.last_error = error
            return None
        finally:
            took = time.process_time() - begin
            passed = arguments[0] if name == "advance" else 0
            if took > SLOW + SLOW_PASSING * passed:
                self.fault(f"{name} {str(arguments)[:200]} took {took:.1f} s; busy: {self.busy()}")

    def meta(self, kind, namespaced, index):
        rng, out = self.rng, {"name": f"{kind.lower()}{index}"}
        if kind == "Node":
            out["name"] = f"hostile{index}"
        if kind == "IPAddress":
            out["name"] = rng.choice(["10.96.0.1", "10.96.0.77", "1.2.3.4"])
        if kind in ("Endpoints", "EndpointSlice"):
            out["name"] = f"service{index}"
        if kind == "Lease" and rng.random() < 0.5:
            out["name"], out["namespace"] = "node-1", "kube-node-lease"
        elif namespaced:
            out["namespace"] = rng.choice(["a", "a", "b"])
        if rng.random() < 0.6:
            out["labels"] = dict(rng.choice(LABELS))
        if rng.random() < 0.4:
            out["annotations"] = {rng.choice(PARSED): rng.choice(NUMBERS) for _ in range(3)}
        if kind == "Secret":
            out["annotations"] = {
                "kubernetes.io/service-account.name": rng.choice(["default", "nope"])
            }
        if rng.random() < 0.15:
            out["finalizers"] = list(dict.fromkeys(self.make.some(FINALIZERS, 2)))
        if rng.random() < 0.3:
            out["ownerReferences"] = self.owners(rng.randint(1, 2))
        return out

    def owners(self, count, first=None):
        out = []
        for i in range(count):
            kind, space, name = first if first and i == 0 else self.rng.choice(self.known)
            found = self.call("get", KINDS[kind][1], name, space)
            uid = found["metadata"]["uid"] if found else "no-such-uid"
            owner = {"apiVersion": KINDS[kind][0], "kind": kind, "name": name, "uid": uid}
            if i == 0:
                owner["controller"] = self.rng.random() < 0.7
            owner["blockOwnerDeletion"] = self.rng.random() < 0.5
            if self.rng.random() < 0.1:
                owner["kind"] = self.rng.choice(["ReplicaSet", "Deployment", "Nope", "Job"])
            out.append(owner)
        return out

    def create(self):
        kind = self.rng.choices(list(KINDS), [k[3] for k in KINDS.values()])[0]
        version, _, namespaced, _ = KINDS[kind]
        for _ in range(4):
            body = getattr(self.make, kind)()
            meta = {
                **self.meta(kind, namespaced, self.rng.randint(0, 3)), **body.pop("metadata", {})
            }
            self.tried[kind] += 1
            made = self.call("create",
                             {"apiVersion": version, "kind": kind, "metadata": meta, **body},
                             meta.get("namespace", ""))
            if made:
                self.accepted[kind] += 1
                self.known.append((kind, meta.get("namespace", ""), made["metadata"]["name"]))
                return

    def pick(self):
        """One that is there, also of those that controllers have made."""
        if self.rng.random() < 0.4:
            kind = self.rng.choice(
                ["Pod", "ReplicaSet", "Job", "ControllerRevision", "Node", "EndpointSlice"])
            there = self.call("list", KINDS[kind][1])
            if there:
                return kind, self.rng.choice(there)
        kind, space, name = self.rng.choice(self.known)
        return kind, self.call("get", KINDS[kind][1], name, space)

    def own(self):
        """Somebody gets owners: itself, or others, in circles."""
        kind, found = self.pick()
        if not found:
            return
        meta = found["metadata"]
        itself = (kind, meta.get("namespace", ""), meta["name"])
        meta["ownerReferences"] = self.owners(self.rng.randint(1, 2),
                                              itself if self.rng.random() < 0.4 else None)
        self.call("update", found, meta.get("namespace", ""))

    def change(self):
        kind, found = self.pick()
        if not found:
            return
        meta, rng = found["metadata"], self.rng
        dice = rng.random()
        if dice < 0.3:
            meta["labels"] = {**meta.get("labels", {}), **rng.choice(LABELS)}
        elif dice < 0.5:
            meta["annotations"] = {
                **meta.get("annotations", {}),
                rng.choice(PARSED): rng.choice(NUMBERS)
            }
        elif dice < 0.6:
            meta["finalizers"] = self.make.some(FINALIZERS, 2)
        elif dice < 0.8 and "replicas" in found.get("spec", {}):
            found["spec"]["replicas"] = rng.choice(COUNTS)
        elif kind in KINDS:
            found.update(getattr(self.make, kind)(), metadata=meta)
        self.call("update", found, meta.get("namespace", ""))

    def condition(self):
        out = {
            "type": self.rng.choice([
                "Ready", "Complete", "Failed", "Available", "Progressing", "PodScheduled",
                "DisruptionTarget", "FailureTarget", "SuccessCriteriaMet", "Suspended",
                "ReplicaFailure", "Established", "ContainersReady", "PodResizePending",
                "MemoryPressure", "Approved"
            ]), "status": self.rng.choice(["True", "False", "Unknown"]), "reason": self.rng.choice([
                "X", "DeploymentPaused", "Unschedulable", "NewReplicaSetAvailable",
                "ProgressDeadlineExceeded", "Infeasible"
            ]), "message": ""
        }
        for key in ["lastTransitionTime", "lastUpdateTime", "lastProbeTime", "lastHeartbeatTime"]:
            self.make.maybe(out, key, TIMES, 0.5)
        return out

    def status(self):
        kind, found = self.pick()
        if not found:
            return
        rng, make = self.rng, self.make
        counts = [
            "replicas", "readyReplicas", "availableReplicas", "updatedReplicas", "currentReplicas",
            "collisionCount", "terminatingReplicas", "fullyLabeledReplicas", "observedGeneration",
            "active", "succeeded", "failed", "ready", "terminating", "disruptionsAllowed",
            "currentHealthy", "desiredHealthy", "expectedPods", "unavailableReplicas",
            "numberReady", "numberAvailable"
        ]
        status = found.setdefault("status", {})
        for _ in range(rng.randint(1, 4)):
            dice = rng.random()
            if dice < 0.45:
                mine = [key for key in counts if key in status] or counts
                status[rng.choice(mine)] = rng.choice(COUNTS)
            elif dice < 0.8:
                status["conditions"] = [self.condition() for _ in range(rng.randint(0, 4))]
            elif kind == "Job":
                make.maybe(status, "completedIndexes",
                           ["0-2147483647", "5,4,3", "0", "x", "1-0", "0-1,0-1"])
                make.maybe(status, "failedIndexes", ["0-2147483646", "", "7"])
                make.maybe(status, "startTime", TIMES)
                make.maybe(status, "completionTime", TIMES)
                make.maybe(status, "uncountedTerminatedPods",
                           [{"succeeded": ["x", "x"], "failed": ["x"]}])
            elif kind == "CronJob":
                make.maybe(status, "lastScheduleTime", TIMES, 0.8)
                make.maybe(status, "lastSuccessfulTime", TIMES)
                make.maybe(status, "active", [[{"name": "x", "uid": "x"}] * 3, []])
            elif kind == "Pod":
                make.maybe(status, "phase",
                           ["Pending", "Running", "Succeeded", "Failed", "Unknown"], 0.6)
                make.maybe(status, "startTime", TIMES)
                make.maybe(status, "nominatedNodeName",
                           ["node-1", "node-0", "nowhere", "hostile0", "node0", "node1"])
                make.maybe(status, "podIPs", [[{"ip": "1.2.3.4"}], [{"ip": "::1"}], []])
                for one in status.get("containerStatuses", []):
                    make.maybe(one, "restartCount", [0, INT32])
                    make.maybe(one, "state", [{
                        "terminated": {
                            "exitCode": rng.choice([0, -1, INT32]), "finishedAt": rng.choice(TIMES)
                        }
                    }, {"waiting": {"reason": "x"}}, {"running": {"startedAt": rng.choice(TIMES)}}])
            elif kind == "Node":
                amounts = {key: rng.choice(QUANTITIES) for key in ["cpu", "memory", "pods"]}
                make.maybe(status, "allocatable", lambda: amounts)
                make.maybe(status, "capacity", lambda: amounts)
            elif kind == "PodDisruptionBudget":
                status["disruptedPods"] = {"pod0": rng.choice(TIMES)}
            elif kind in ("StatefulSet", "DaemonSet"):
                make.maybe(status, "currentRevision", ["", "nope", "controllerrevision0"])
                make.maybe(status, "updateRevision", ["", "nope", "controllerrevision0"])
        for _ in range(4):
            if self.call("update_status", found, found["metadata"].get("namespace", "")):
                return
            unknown = re.findall(r'unknown field "([^"]*)"', str(self.last_error))
            if not unknown:
                return
            for path in unknown:
                drop(found, path)

    def delete(self):
        kind, found = self.pick()
        if found and kind in KINDS and found["metadata"]["name"] not in ("guard", "node-0",
                                                                         "node-1"):
            self.call("delete",
                      KINDS[kind][1],
                      found["metadata"]["name"],
                      found["metadata"].get("namespace", ""),
                      grace=self.rng.choice([None, 0, 1, 1e9]))

    def pass_time(self):
        seconds = self.rng.choice([1, 1, 10, 60, 60, 600, 3700])
        before, begin = rss(), time.process_time()
        if not self.call("advance", seconds):
            self.fault(f"advance {seconds}: {self.last_error}"[:300])
        if rss() - before > 300:
            self.fault(
                f"advance {seconds}: {rss() - before} MiB more "
                f"({time.process_time() - begin:.1f} s)"
            )

    def busy(self):
        """Who has done most since the last time this was asked, and what they wrote last."""
        now, _ = self.reconciles()
        out = sorted(((count - self.seen.get(name, 0), name, str(plan)[:250])
                      for name, (count, plan) in now.items()),
                     reverse=True)
        self.seen = {name: count for name, (count, _) in now.items()}
        return out[:2]

    def reconciles(self):
        inspected = self.call("inspect")
        return {
            one["name"]: (one["reconciles"], one["lastPlan"])
            for one in inspected["controllers"]
        }, inspected["revision"]

    def quiet(self):
        """With nothing done to it, a cluster comes to rest."""
        self.call("advance", 120)
        before, revision = self.reconciles()
        self.call("advance", 60)
        now, later = self.reconciles()
        for name, (count, plan) in now.items():
            if count - before[name][0] > CHATTY:
                self.fault(
                    f"{name}: {count - before[name][0]} reconciles in a minute, "
                    f"last {str(plan)[:300]}"
                )
        if later - revision > 2000:
            busy = sorted(
                ((n - before[name][0], name, str(plan)[:200]) for name, (n, plan) in now.items()),
                reverse=True)[:3]
            self.fault(f"{later - revision} revisions in a quiet minute: {busy}")
        if not self.call("settle", 60):
            self.fault(f"does not settle: {self.last_error}"[:600])

    def run(self):
        for space in "ab":
            self.call("create",
                      {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": space}})
            self.call("create", QUOTA, space)
        self.call("create", WIDGETS)
        self.call("settle")
        steps = [self.create] * 10 + [self.status] * 5 + [self.change] * 4 + [self.own] * 3 + [
            self.delete
        ] * 2 + [self.pass_time] * 3
        for _ in range(100):
            self.rng.choice(steps)()
        self.quiet()
        self.call("advance", 10000)
        self.cluster.close()


def play(seed):
    resource.setrlimit(resource.RLIMIT_AS, (8 << 30, 8 << 30))
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    resource.setrlimit(resource.RLIMIT_CPU, (CPU, CPU))  # Whoever never returns dies of it.
    Play(seed).run()


class Objects(unittest.TestCase):

    def test_no_object_harms_the_controllers(self):
        for seed in SEEDS:
            with self.subTest(seed=seed):
                done = subprocess.run(
                    [sys.executable, "-B", __file__, str(seed)], capture_output=True, text=True)
                calls = done.stdout.splitlines()
                faults = [line for line in calls if line.startswith("FAULT")]
                self.assertEqual(done.returncode, 0, f"{calls[-1:]} {done.stderr[-600:]}")
                self.assertEqual(faults, [])


if __name__ == "__main__":
    if len(sys.argv) == 2 and sys.argv[1].isdigit():
        play(int(sys.argv[1]))
    else:
        unittest.main()
