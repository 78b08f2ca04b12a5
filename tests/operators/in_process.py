"""Controllers of Widgets with one bug each. `corrected=True` gives the twin without the bug."""

import contextlib

import skiff

CLEANUP = "example.com/cleanup"


def find(cluster, kind, name):
    try:
        return cluster.get(kind, name)
    except skiff.NotFoundError:
        return None


def create(cluster, kind, **metadata):
    """Returns whether the object was new."""
    try:
        cluster.create({"apiVersion": "v1", "kind": kind, "metadata": metadata})
    except skiff.AlreadyExistsError:
        return False
    return True


def delete(cluster, name):
    with contextlib.suppress(skiff.NotFoundError):
        cluster.delete("configmaps", name)


def owned_by(widget):
    return [{"apiVersion": "example.com/v1", "kind": "Widget", "controller": True,
             "name": widget["metadata"]["name"], "uid": widget["metadata"]["uid"]}]


def widget_controller(function):
    """Makes a controller that calls function(cluster, widget, name) for Widgets that exist."""
    def reconcile(cluster, _namespace, name):
        if widget := find(cluster, "widgets", name):
            function(cluster, widget, name)

    return skiff.Controller("widget-controller", "widgets.example.com", reconcile)


def two_children(corrected):
    """Bug: takes the first child as proof that the second one exists."""
    def reconcile(cluster, _widget, name):
        if create(cluster, "Secret", name=name) or corrected:
            create(cluster, "ConfigMap", name=name)

    return widget_controller(reconcile)


def backups(corrected):
    """Bug: takes a failed request as proof that nothing was created, and uses a new name."""
    def reconcile(cluster, widget, name):
        if "status" not in widget:
            naming = {"name": f"{name}-backup"} if corrected else {"generateName": f"{name}-"}
            create(cluster, "ConfigMap", **naming)
            cluster.update_status({**widget, "status": {"backedUp": True}})

    return widget_controller(reconcile)


def cleanup(corrected):
    """Bug: removes the child only if it sees the Widget while that is terminating."""
    def reconcile(cluster, widget, name):
        if "deletionTimestamp" in widget["metadata"]:
            delete(cluster, name)
        else:
            create(cluster, "ConfigMap", name=name,
                   ownerReferences=owned_by(widget) if corrected else [])

    return widget_controller(reconcile)


def volumes(corrected):
    """Bug: deletes a Widget's volume by name, although a newer Widget may have that name."""
    def reconcile(cluster, widget, name):
        metadata = widget["metadata"]
        owner = {"example.com/owner": metadata["uid"]}
        if "deletionTimestamp" in metadata:
            volume = find(cluster, "configmaps", name)
            if not corrected or (volume and volume["metadata"]["labels"] == owner):
                delete(cluster, name)
            cluster.update({**widget, "metadata": {**metadata, "finalizers": []}})
        elif CLEANUP not in metadata.get("finalizers", ()):
            cluster.update({**widget, "metadata": {**metadata, "finalizers": [CLEANUP]}})
        else:
            create(cluster, "ConfigMap", name=name, labels=owner)

    return widget_controller(reconcile)


def pending_work(corrected):
    """Bug: keeps the work that remains after its first write only in memory."""
    pending = set()

    def reconcile(cluster, widget, name):
        if "status" not in widget:
            pending.add(name)
            cluster.update_status({**widget, "status": {"accepted": True}})
        if name in pending or corrected:
            create(cluster, "ConfigMap", name=name)
            pending.discard(name)

    return widget_controller(reconcile)
