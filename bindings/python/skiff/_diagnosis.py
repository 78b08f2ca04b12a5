"""Explains why a wait timed out, from the state of pods and from Warning events."""
from __future__ import annotations

from . import errors
from ._backend import Backend, Object, container_statuses, name_selector, pods_of

RUN_SECONDS = "fake.skiff.dev/run-seconds"
_PODS_SHOWN = 3


def _because(state: Object) -> str:
    return ": ".join(state[key] for key in ("reason", "message") if state.get(key))


def last_warning(backend: Backend, subject: Object, of_its_pods: bool = False) -> str | None:
    """Returns the latest Warning event of an object, or of the pods that are named after it."""
    meta = subject["metadata"]
    about = "involvedObject.kind=Pod" if of_its_pods else name_selector(meta["uid"],
                                                                         "involvedObject.uid")
    try:
        events = backend.list("events", meta.get("namespace"), None, f"type=Warning,{about}")
    except errors.ForbiddenError:
        return None
    if of_its_pods:
        events = [event for event in events
                  if event["involvedObject"]["name"].rpartition("-")[0] == meta["name"]
                  and event["metadata"]["creationTimestamp"] >= meta["creationTimestamp"]]
    # A BackOff event repeats a failure without its cause.
    events.sort(key=lambda event: (event.get("reason") != "BackOff",
                                   event.get("lastTimestamp") or event.get("eventTime") or ""))
    return _because(events[-1]) if events else None


def _pod_state(backend: Backend, pod: Object, should_end: bool) -> str:
    name, spec, status = pod["metadata"]["name"], pod["spec"], pod.get("status", {})
    if pod["metadata"].get("deletionTimestamp"):
        return f"pod {name} is terminating"
    if not spec.get("nodeName"):
        for condition in status.get("conditions", []):
            if condition["type"] == "PodScheduled" and condition["status"] == "False":
                return f"pod {name} is unschedulable: {condition.get('message') or 'no node fits'}"
        return f"pod {name} has not been scheduled to a node"
    for container in container_statuses(pod):
        waiting = container.get("state", {}).get("waiting")
        if waiting is not None and waiting.get("reason") != "PodInitializing":
            text = f"container {container['name']} of pod {name} is waiting"
            if "Image" in waiting.get("reason", ""):
                text += f" for the image \"{container.get('image')}\""
            text += f": {_because(waiting)}"
            if waiting.get("reason") in ("ContainerCreating", "ImagePullBackOff"):
                warning = last_warning(backend, pod)
                text += f" ({warning})" if warning else ""
            return text
    text = f"pod {name} is {status.get('phase', 'Pending')} on node {spec['nodeName']}"
    runtime = spec.get("runtimeClassName")
    simulated = runtime == "fake" if runtime else backend._simulates_pods()
    timed = any(key.startswith(RUN_SECONDS) for key in pod["metadata"].get("annotations", {}))
    if should_end and simulated and not timed and not backend._has_pod_rules:
        text += f", and a simulated pod never ends without the annotation {RUN_SECONDS}"
    return text


def _suspension(backend: Backend, meta: Object) -> str:
    queue = meta.get("labels", {}).get("skiff.dev/queue")
    if not queue:
        return "the Job is suspended"
    try:
        why = backend._why_queued(queue, meta["name"], meta["namespace"])
    except errors.SkiffError as error:
        why = str(error)
    return f'the Job is suspended and waits in queue "{queue}"' + (f": {why}" if why else "")


def _causes(backend: Backend, subject: Object) -> list[str]:
    is_job = subject.get("kind") == "Job"
    if is_job and subject["spec"].get("suspend"):
        return [_suspension(backend, subject["metadata"])]
    pods = [subject] if subject.get("kind") == "Pod" else pods_of(backend, subject)
    active = [pod for pod in pods
              if pod.get("status", {}).get("phase") not in ("Succeeded", "Failed")]
    active.sort(key=lambda pod: pod.get("status", {}).get("phase") == "Running")
    causes = [_pod_state(backend, pod, is_job) for pod in active[:_PODS_SHOWN]]
    if is_job and not active:
        failed = subject.get("status", {}).get("failed")
        state = f"{failed} of its pods failed" if failed else "the Job has no active pod"
        warning = last_warning(backend, subject)
        causes.append(f"{state}: {warning}" if warning else state)
    return causes


def explain(backend: Backend, kind: str, name: str, namespace: str,
            clock_was_still: bool) -> list[str]:
    """Returns what keeps an object from making progress, as far as that can be read."""
    try:
        causes = _causes(backend, backend.get(kind, name, namespace))
    except errors.SkiffError:
        causes = []  # The timeout is the error to report.
    seed = backend._virtual_seed()
    if seed is not None and clock_was_still and not backend._auto_advance:
        causes.append(f"the virtual clock (seed {seed}) stands still until advance() is called")
    elif seed is not None:
        causes.append(f"the virtual clock (seed {seed}) was advanced")
    return causes
