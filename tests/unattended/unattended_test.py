"""A dual-stack machine comes up from a directory with PostgreSQL on a claim. A user signs in by
OIDC and edits it in the browser, a scheduled backup runs, the machine is wiped, and the restored
database has its rows."""

import functools
import ipaddress
import json
import pathlib
import shutil
import subprocess
import unittest

import debian_image
import support
from dashboard.browser import Browser
from support import SKIFF, Daemon, lan, machines
from support.oidc import Provider

HERE = pathlib.Path(__file__).resolve().parent
VERSION = max((path.name for path in pathlib.Path("/usr/lib/postgresql").glob("[0-9]*")),
              default="15")
PROGRAMS = f"/usr/lib/postgresql/{VERSION}/bin"
SHOP = "/api/v1/namespaces/shop"
ROWS = "SELECT count(*), md5(string_agg(item, ',' ORDER BY id)) FROM orders"
eventually = functools.partial(support.eventually, patience=150, interval=0.5)


def write_postgres_image(layout):
    debian_image.build(
        layout, ["coreutils", "dash", f"postgresql-{VERSION}", f"postgresql-client-{VERSION}"], {},
        {"Env": [f"PATH={PROGRAMS}:/usr/bin"]})
    index = json.loads((layout / "index.json").read_text())
    index["manifests"][0]["annotations"] = {"org.opencontainers.image.ref.name": "debian"}
    (layout / "index.json").write_text(json.dumps(index))


class Machine(machines.Server):
    """A newly installed host with both address families, and its identity provider."""

    def __init__(self, network, name, manifests, backup_config):
        host = network.host(name)
        host.sh(f"ip address add 2001:db8::{network.count}/64 dev eth0 nodad;"
                "ip route add default via 192.0.2.254; ip route add default via 2001:db8::fe")
        self.provider = Provider(support.temporary_directory(network.cleanup), network.cleanup,
                                 enter=host.entered)
        super().__init__(network.directory, name, network.cleanup, ip=host.ip, host=host)
        self.words = ["server", "--nodes", "1", "--listen", self.address, "--kubeconfig",
                      self.kubeconfig, "--manifest-dir", manifests, "--backup-config",
                      backup_config, "--authentication-config", self.provider.write_config()]

    def service_addresses(self):
        return self.api.get(f"{SHOP}/services/database")["spec"]["clusterIPs"]

    def sql(self, statement, address):
        """Returns the result, or the error."""
        with self.enter():
            done = subprocess.run([f"{PROGRAMS}/psql", "-XAt", "-h", address, "-U", "postgres",
                                   "-c", statement], env={"PGCONNECT_TIMEOUT": "5"}, text=True,
                                  capture_output=True, check=False)
        return (done.stdout + done.stderr).strip()

    def await_result(self, statement, result):
        """Waits until the Service gives that result in both address families."""
        for address in self.service_addresses():
            eventually(functools.partial(self.sql, statement, address), result,
                       what=f"{statement} at {address}")

    def wipe(self):
        self.host.power_off()
        lan.remove_cgroups(self.data)
        shutil.rmtree(self.data)


class UnattendedTest(unittest.TestCase):
    def setUp(self):
        self.network = lan.Lan(self.addCleanup, booted=True)
        self.manifests = self.network.directory / "manifests"
        write_postgres_image(self.manifests / "postgres")
        shutil.copy(HERE / "database.yaml", self.manifests)
        self.backup_config = self.network.directory / "backups.yaml"
        self.backup_config.write_text(json.dumps({
            "schedule": "@every 3s", "keep": 3,
            "directory": str(self.network.directory / "backups")}))

    def machine(self, name):
        return Machine(self.network, name, self.manifests, self.backup_config)

    def complete_backups(self):
        listed = subprocess.check_output(
            [SKIFF, "backup", "list", "--backup-config", self.backup_config], text=True)
        return {row[0] for row in map(str.split, listed.splitlines()) if row[1:2] == ["complete"]}

    def edit_in_browser(self, machine):
        with machine.enter(), Browser() as browser, Daemon(
                "dashboard", "--kubeconfig", machine.kubeconfig,
                *machine.provider.dashboard_flags(), log=f"{machine.data}.dashboard") as dashboard:
            machine.provider.sign_in(browser, dashboard.stdout.readline().strip(), "jane")
            browser.go("statefulsets/shop/database/edit")
            browser.edit("- max_connections=40", "- max_connections=55")
            browser.click("#review")
            browser.see(r"\+ +- max_connections=55", ".diff")
            browser.click("#apply")
            browser.see("Applied", "#toasts")

    def test_from_manifests_to_restore(self):
        first = self.machine("first").start("--cluster-cidr", "10.42.0.0/16,fd00:42::/56",
                                            "--service-cidr", "10.43.0.0/16,fd00:43::/112")
        addresses = first.service_addresses()
        self.assertEqual([ipaddress.ip_address(one).version for one in addresses], [4, 6])
        first.await_result("SHOW max_connections", "40")
        self.assertIn("INSERT 0 5000", first.sql(
            "CREATE TABLE orders (id serial PRIMARY KEY, item text);"
            "INSERT INTO orders (item) SELECT md5(random()::text) FROM generate_series(1, 5000)",
            addresses[1]))
        rows = first.sql(ROWS, addresses[0])
        self.assertRegex(rows, r"^5000\|[0-9a-f]{32}$")

        self.edit_in_browser(first)
        edited = first.api.get("/apis/apps/v1/namespaces/shop/statefulsets/database")
        self.assertIn("max_connections=55",
                      edited["spec"]["template"]["spec"]["containers"][0]["command"])
        first.await_result("SHOW max_connections", "55")

        # The next backup to complete may have begun before the edit.
        earlier = self.complete_backups()
        eventually(lambda: len(self.complete_backups() - earlier) >= 2, what="two more backups")
        claim = first.api.get(f"{SHOP}/persistentvolumeclaims/data")["metadata"]["uid"]
        first.wipe()

        second = self.machine("second")
        second.host.sh(f"{SKIFF} backup restore --backup-config {self.backup_config} "
                       f"--data-dir {second.data}")
        second.start()
        self.assertEqual(second.service_addresses(), addresses)
        second.await_result(ROWS, rows)
        second.await_result("SHOW max_connections", "55")
        self.assertEqual(second.sql("INSERT INTO orders (item) VALUES ('new')", addresses[1]),
                         "INSERT 0 1")
        jane = machines.Api(second.address, token=second.provider.token("jane"), enter=second.enter)
        self.assertEqual(jane.get(f"{SHOP}/persistentvolumeclaims/data")["metadata"]["uid"], claim)
        self.assertEqual(jane.ask("GET", "/api/v1/namespaces/kube-system/secrets")[0], 403)
        self.assertIn("\nskiff_manifest_failing_files 0\n", second.api.get("/metrics"))


if __name__ == "__main__":
    support.require("chromedriver", f"{PROGRAMS}/postgres")
    lan.main()
