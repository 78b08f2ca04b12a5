"""pytest explorations of the operators. The buggy variants fail, so other tests run this file."""

import os
import sys
from pathlib import Path

import in_process
import pytest

HERE = Path(__file__).resolve().parent
pytestmark = pytest.mark.parametrize("variant", ["buggy", "corrected"])


@pytest.fixture(scope="module")
def skiff_prepare():
    return lambda cluster: cluster.apply((HERE / "widgets.yaml").read_text())


@pytest.fixture
def explore(skiff_explore, variant):
    """Explores a buggy variant with its one fault, and a corrected one with all five."""
    def run(fault, scenario, **arguments):
        if variant == "buggy":
            arguments.update(faults=[fault], patience=0.5)
        result = skiff_explore(scenario, **arguments)
        assert result.complete
        assert any(point.startswith(fault) and outcome == "same"
                   for point, outcome in result.outcomes.items()), result.outcomes

    return run


def create_widget(cluster, **metadata):
    cluster.create({"apiVersion": "example.com/v1", "kind": "Widget",
                    "metadata": {"name": "shop", **metadata}, "spec": {"size": "small"}})
    cluster.settle()


def resize_widget(cluster):
    create_widget(cluster)
    cluster.patch("widgets", "shop", {"spec": {"size": "large"}})


def delete_widget_slowly(cluster):
    create_widget(cluster, finalizers=["example.com/billing"])
    cluster.delete("widgets", "shop")
    cluster.settle()
    cluster.patch("widgets", "shop", {"metadata": {"finalizers": None}})


def recreate_widget(cluster):
    create_widget(cluster)
    cluster.delete("widgets", "shop")
    cluster.settle()
    create_widget(cluster)
    cluster.patch("configmaps", "shop", {"data": {"orders": "7"}})


def test_crash(explore, variant):
    explore("crash", create_widget, controller=in_process.two_children(variant == "corrected"))


def test_crash_loses_memory(explore, variant):
    explore("crash", create_widget,
            controller=lambda: in_process.pending_work(variant == "corrected"))


def test_lost_reply(explore, variant):
    explore("lost-reply", create_widget, controller=in_process.backups(variant == "corrected"))


def test_missed_event(explore, variant):
    explore("missed-event", delete_widget_slowly,
            controller=in_process.cleanup(variant == "corrected"))


def test_stale_read(explore, variant):
    explore("stale-read", recreate_widget, controller=in_process.volumes(variant == "corrected"))


def test_expired_watch(explore, variant):
    explore("expired-watch", resize_widget, quiet_period=0.05,
            program=[sys.executable, HERE / "mirror_operator.py", variant])


def test_kopf(explore, variant):
    explore("lost-reply", create_widget, quiet_period=0.5, program=[
        "env", f"VARIANT={variant}", f"PYTHONPATH={HERE}", os.environ["KOPF"], "run",
        "--standalone", "--namespace=default", HERE / "kopf_operator.py"])
