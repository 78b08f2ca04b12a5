"""Random pods, gangs and node changes. Whenever the cluster has settled, every constraint holds and
no pod that fits is still pending. This checks the queue, which retries only some waiting pods."""
import collections
import random
import unittest

from skiff import Cluster

NODES = [f"node-{i}" for i in range(4)]
CPUS = 4
GANG = "pod-group.scheduling.sigs.k8s.io/name"
GANG_SIZE = 3

Pod = collections.namedtuple("Pod", "name node cpu priority app shuns gang")


def manifest(pod):
    labels = {"app": pod.app}
    if pod.gang:
        labels.update({GANG: pod.gang,
                       "pod-group.scheduling.sigs.k8s.io/min-available": str(GANG_SIZE)})
    spec = {"priorityClassName": f"p{pod.priority}", "terminationGracePeriodSeconds": 1,
            "containers": [{"name": "c", "image": "x",
                            "resources": {"requests": {"cpu": str(pod.cpu)}}}]}
    if pod.shuns:
        spec["affinity"] = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [
            {"topologyKey": "kubernetes.io/hostname",
             "labelSelector": {"matchLabels": {"app": pod.shuns}}}]}}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": pod.name, "labels": labels},
            "spec": spec}


def fits(pod, others):
    return (pod.cpu + sum(other.cpu for other in others) <= CPUS
            and not any(pod.shuns == other.app or other.shuns == pod.app for other in others))


class StormTest(unittest.TestCase):
    def create(self, pod):
        self.created[pod.name] = pod
        self.cluster.create(manifest(pod))

    def step(self, rng, number, pods):
        action = rng.random()
        if action < 0.3:
            shape = Pod("", None, rng.choice([1, 2, 3]), rng.randrange(3), rng.choice("abc"),
                        rng.choice([None, None, "a", "b"]), None)
            for i in range(rng.randint(1, 5)):
                self.create(shape._replace(name=f"p{number}-{i}"))
        elif action < 0.4:
            # Gangs have the highest priority, so that no member is preempted.
            for i in range(GANG_SIZE):
                self.create(Pod(f"g{number}-{i}", None, 2, 2, "g", None, f"g{number}"))
        elif action < 0.5:
            node = self.cluster.get("nodes", rng.choice(NODES))
            self.cordoned ^= {node["metadata"]["name"]}
            node["spec"]["unschedulable"] = node["metadata"]["name"] in self.cordoned
            self.cluster.update(node)
        elif pods:
            chosen = rng.sample(pods, min(len(pods), 3))
            gangs = {pod.gang for pod in chosen if pod.gang}
            for pod in pods:
                if pod in chosen or pod.gang in gangs:
                    self.cluster.delete("pods", pod.name, grace=0)

    def check(self, pods):
        on = {node: [pod for pod in pods if pod.node == node] for node in NODES}
        open_nodes = [on[node] for node in NODES if node not in self.cordoned]
        for pod in pods:
            if pod.node:
                self.assertTrue(fits(pod, [other for other in on[pod.node] if other != pod]), pod)
            elif pod.gang:
                self.assertFalse([other for other in pods if other.gang == pod.gang and other.node])
                room = sum((CPUS - sum(other.cpu for other in there)) // 2 for there in open_nodes)
                self.assertLess(room, GANG_SIZE, pod)
            else:
                for there in open_nodes:
                    staying = [other for other in there if other.priority >= pod.priority]
                    self.assertFalse(fits(pod, staying), (pod, there))

    def run_storm(self, seed):
        rng = random.Random(seed)
        self.created, self.cordoned, pods = {}, set(), []
        for priority in range(3):
            self.cluster.create({"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass",
                                 "metadata": {"name": f"p{priority}"}, "value": priority})
        # The run ends before the five-minute retry of all pods could hide a missed one.
        for number in range(40):
            self.step(rng, number, pods)
            self.cluster.advance(6)
            pods = [self.created[each["metadata"]["name"]]._replace(
                node=each["spec"].get("nodeName")) for each in self.cluster.list("pods", "default")]
            self.check(pods)

    def test_no_pod_that_fits_stays_pending(self):
        for seed in range(5):
            with self.subTest(seed=seed), Cluster(runtime="fake", clock="virtual", seed=seed,
                                                  nodes=len(NODES)) as self.cluster:
                self.run_storm(seed)


if __name__ == "__main__":
    unittest.main()
