"""The dashboard in headless Chromium, on a cluster of simulated pods."""

import json
import unittest

import browser
from browser import ENTER, ESCAPE, TAB, Browser
from demo_cluster import DemoCluster
from support.home import Home, config_map
from support.hosts import eventually

MARKUP = "<img src=x onerror=alert(1)><b id=markup>bold</b>"


def deployment(name, image):
    labels = {"app": name}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": {
        "selector": {"matchLabels": labels}, "template": {
            "metadata": {"labels": labels},
            "spec": {"containers": [{"name": "main", "image": image}]}}}}


class BrowserTest(unittest.TestCase):
    """All tests share one cluster and one browser."""

    def tearDown(self):
        self.assertEqual(self.browser.errors(), [])


def setUpModule():
    BrowserTest.cluster = unittest.enterModuleContext(DemoCluster("--nodes", "3"))
    BrowserTest.browser = unittest.enterModuleContext(Browser())


class AdministratorTest(BrowserTest):
    @classmethod
    def setUpClass(cls):
        cls.browser.open(cls.cluster.dashboard().link)
        cls.browser.see("Overview")

    def test_every_view_shows_its_objects(self):
        for page, patterns in {
            "overview": ["Nodes 3 ?of 3 ready", "trainer shop Unschedulable .*Insufficient cpu"],
            "nodes": ["3 of 3 nodes ready", "db-0"],
            "nodes/-/node-1": [r"agent-\w+ kube-system Running"],
            "workloads": ["web shop Deployment Ready 3/3", "agent kube-system DaemonSet Ready 3/3"],
            "statefulsets/shop/db": ["db-0 Running 1/1"],
            "pods": ["db-0 shop Running 1/1"],
            "autoscalers": ["scales Deployment api"],
            "pods/shop/trainer": ["Why this pod is pending .*Insufficient cpu"],
            "pods/shop/trainer/events": ["FailedScheduling"],
            "pods/shop/trainer/yaml": ["kind: Pod .* name: trainer"],
            "pods/shop/gone": ["This Pod does not exist"],
            "horizontalpodautoscalers/shop/api": ["scales Deployment api", "between 2 and 8"],
            "jobs": ["migrate shop Complete 1/1", "import shop Failed 0/1", "report shop Sched"],
            "jobs/shop/import": [r"The Job failed. Pod import-\w+: .* exited with code 3",
                                 r"import-\w+ Error"],
            "cronjobs/shop/report": ["No Jobs"],
            "network": ["web shop NodePort .* 3 ready", "shop.example.com/api → api:8080"],
            "services/shop/api": [r"api-[\w-]+ Running"],
            "ingresses/shop/shop": ["shop.example.com/ → web:80"],
            "storage": ["data-db-0 shop Bound 10Gi"],
            "persistentvolumeclaims/shop/data-db-0": ["Used by .* db-0"],
            "events": ["Scheduled Pod"],
            "members": ["This server Leader Active"],
        }.items():
            self.browser.go(page)
            for pattern in patterns:
                self.browser.see(pattern)
            self.browser.capture(page.replace("/", "-"))
        self.assertNotIn("login", self.browser.run("return location.href"))

    def test_graphs_show_usage_and_autoscalers(self):
        self.browser.go("deployments/shop/api")
        eventually(lambda: self.browser.graph("Memory")[-1:], [2 * 210 * 2**20])
        self.browser.go("autoscalers")
        eventually(lambda: self.browser.graph("Replicas")[-1:], [2])
        eventually(lambda: self.browser.graph("CPU")[-1:], [70])
        self.browser.go("overview")
        eventually(lambda: max(self.browser.graph("Memory"), default=0) > 2**30)

    def test_scale_restart_and_roll_back(self):
        self.cluster.apply(deployment("app", "app:1"))
        self.addCleanup(self.cluster.ok, "delete", "deployment/app")
        self.browser.go("deployments/default/app/revisions")
        self.browser.see("^1 app:1 .*Current", "#revisions tr")
        self.cluster.apply(deployment("app", "app:2"))
        self.browser.click("[aria-label='Roll back to revision 1']")
        self.browser.click("dialog [type=submit]")
        self.browser.see("^3 app:1 .*Current", "#revisions tr")
        self.browser.click("[aria-label='Restart app']")
        self.browser.click("dialog [type=submit]")
        self.browser.see("^4 app:1 Restarted .*Current", "#revisions tr")
        self.browser.click("[aria-label='Scale app']")
        self.browser.press("-1" + ENTER)
        self.assertTrue(self.browser.run("return !!document.querySelector('dialog :invalid')"))
        self.browser.press(ESCAPE + ENTER + "4" + ENTER)  # The focus returns to the button.
        self.browser.see("Scaled app to 4 replicas", "#toasts")
        spec = self.cluster.get("deployment/app")["spec"]
        self.assertEqual(spec["replicas"], 4)
        self.assertEqual(spec["template"]["metadata"]["labels"], {"app": "app"})

    def test_a_sleeping_workload_and_its_service_say_so(self):
        self.cluster.apply({"apiVersion": "v1", "kind": "Service", "metadata": {
            "name": "wiki", "annotations": {"skiff.dev/idle-after": "10m"}},
            "spec": {"selector": {"app": "wiki"}, "ports": [{"port": 80}]}})
        asleep = deployment("wiki", "wiki:1")
        asleep["metadata"]["annotations"] = {"skiff.dev/asleep-replicas": "1"}
        asleep["spec"]["replicas"] = 0
        self.cluster.apply(asleep)
        self.addCleanup(self.cluster.ok, "delete", "deployment/wiki", "service/wiki")
        self.browser.go("workloads")
        self.browser.see("wiki default Deployment Asleep")
        self.browser.go("network")
        self.browser.see("wiki default ClusterIP .* Asleep")

    def test_a_daemon_set_rolls_back(self):
        for revision in (1, 2):
            self.cluster.apply(deployment("daemon", f"daemon:{revision}") | {"kind": "DaemonSet"})
            self.browser.go("daemonsets/default/daemon/revisions")
            self.browser.see(f"^{revision} daemon:{revision} .*Current", "#revisions tr")
        self.addCleanup(self.cluster.ok, "delete", "daemonset/daemon")
        self.browser.click("[aria-label='Roll back to revision 1']")
        self.browser.click("dialog [type=submit]")
        self.browser.see("^3 daemon:1 .*Current", "#revisions tr")

    def test_keyboard_search_namespace_filter_and_theme(self):
        self.browser.go("members")
        self.browser.click("h1")
        self.browser.press("gp")
        self.browser.see("^Pods$", "h1")
        self.browser.press("/app=db")
        eventually(lambda: self.browser.texts("#pods td.name"), ["db-0"])
        for _ in range(20):
            self.browser.press(TAB)
            if self.browser.texts("a:focus") == ["db-0"]:
                break
        self.browser.press(ENTER)
        self.browser.see("^db-0", "h1")
        self.browser.go("workloads")
        self.browser.click("#namespace [value=kube-system]")
        eventually(lambda: self.browser.texts("#workloads td.name"), ["agent"])
        self.browser.click("#namespace [value='']")
        background = "return getComputedStyle(document.body).backgroundColor"
        before = self.browser.run(background)
        self.browser.click("#theme")
        self.assertNotEqual(self.browser.run(background), before)

    def test_markup_stays_text_and_a_pod_can_be_deleted(self):
        self.cluster.apply({
            "apiVersion": "v1", "kind": "Pod",
            "metadata": {"name": "markup", "annotations": {"fake.skiff.dev/output": MARKUP}},
            "spec": {"containers": [{"name": "main", "image": "app:1"}]}})
        self.cluster.apply({
            "apiVersion": "v1", "kind": "Event", "metadata": {"name": "markup"}, "message": MARKUP,
            "involvedObject": {"kind": "Pod", "namespace": "default", "name": "markup"}})
        for tab, selector in (("logs", "#log"), ("yaml", "#yaml"), ("events", "td")):
            self.browser.go(f"pods/default/markup/{tab}")
            self.browser.see("<img src=x", selector)
            self.assertEqual(self.browser.texts("main img, #markup"), [])
        self.browser.click("[aria-label='Delete markup']")
        self.browser.click("dialog [type=submit]")
        self.browser.see("This Pod does not exist")


class SessionTest(BrowserTest):
    """Each test opens a dashboard of its own."""

    def test_a_user_with_few_permissions_is_told_what_is_missing(self):
        link = self.cluster.dashboard("--as", "jane", "-n", "shop").link
        self.browser.open(link)
        self.browser.see("^jane$", "#user")
        self.browser.see("in the namespace shop")
        self.browser.see("No permission", "#nodes-tile")
        self.browser.see("No permission", "#backup-state")
        self.browser.see("do not have permission to read metrics")
        self.browser.go("workloads")
        self.browser.see("do not have permission to list statefulsets.*web shop Deployment Ready")
        self.browser.click("[aria-label='Scale web'][aria-disabled]")
        self.browser.see("do not have permission to scale", "#toasts")
        self.browser.go("pods/shop/db-0/logs")
        self.browser.see('Cannot read the log.*cannot get resource "pods/log"')
        self.browser.click(".account button")
        self.browser.see("You are not signed in")
        self.browser.open(link)
        self.browser.see("already used or has expired.*skiff dashboard")

    def test_members_show_their_roles(self):
        with Home() as home:
            server = home.start("server", "--name", "a", "--data-dir", "a", "--listen",
                                "127.0.0.1:0", "--peer-listen", "127.0.0.1:2380")
            server.await_ready()
            home.ok("member", "add", "--data-dir", "a", "b", "127.0.0.1:2381")
            self.browser.open(home.start("dashboard").stdout.readline().strip())
            self.browser.click("a[href='#/members']")
            self.browser.see(r"^a \(this server\) Leader Active 127.0.0.1:2380", "tr")
            self.browser.see("^b Learner Unreachable 127.0.0.1:2381", "tr")

    def test_the_overview_shows_backups_and_the_manifest_directory(self):
        with Home() as home:
            home.write("site/a.yaml", config_map("settings"))
            home.write("backup.yaml", f"directory: {home.path}/backups")
            home.dev("--manifest-dir", "site", "--backup-config", "backup.yaml",
                     "--data-dir", "data")
            self.browser.open(home.start("dashboard").stdout.readline().strip())
            self.browser.see("No backup has been recorded", "#backup-state")
            self.browser.see("Applied .* 1 object in 1 file .*/site", "#manifest-state")
            home.write("site/b.yaml", "{kind: Con")
            self.browser.see("1 problem .* b.yaml: the file is not applied", "#manifest-state")
            home.ok("backup", "create", "--data-dir", "data")
            name = next(home.path.glob("backups/*/backup.json")).parent.name
            self.browser.see(f"Complete .* ago .* {name}", "#backup-state")
            (home.path / "backups").rename(home.path / "moved")
            home.write("backups", "not a directory")
            home.error("backup", "create", "--data-dir", "data")
            self.browser.see(f"Failed .* ago .* {name} .*/backups", "#backup-state")
            self.browser.capture("operations")
            self.browser.run("const now = Date.now; Date.now = () => now() + 3600000")
            self.browser.see("Not reporting", "#manifest-state")

    def test_both_addresses_of_a_dual_stack_pod_and_service_are_shown(self):
        metadata = {"name": "web", "namespace": "default", "uid": "1",
                    "labels": {"kubernetes.io/service-name": "web"}}
        addresses = ["10.0.0.5", "fd00::5"]
        lists = {
            "pods": [{"spec": {"containers": []},
                      "status": {"podIPs": [{"ip": one} for one in addresses]}}],
            "services": [{"spec": {"clusterIPs": ["10.96.0.7", "fd01::7"]}}],
            "endpointslices": [{"metadata": metadata | {"uid": one},
                                "endpoints": [{"addresses": [one], "targetRef": {"uid": "1"}}]}
                               for one in addresses]}

        def respond(path):
            items = lists.get(path.split("?")[0].split("/")[-1], [])
            return 200, {"Content-Type": "application/json"}, json.dumps({
                "metadata": {"resourceVersion": "1"},
                "items": [{"metadata": metadata} | item for item in items]})

        server = self.cluster.http_server(respond)
        self.browser.open(self.cluster.dashboard("--server", f"http://{server.address}").link)
        self.browser.see("Overview")
        for page, pattern in (("pods/default/web", "10.0.0.5 fd00::5"),
                              ("services/default/web", "10.96.0.7 fd01::7"),
                              ("network", "10.96.0.7 fd01::7 .* 1 ready")):
            self.browser.go(page)
            self.browser.see(pattern)
        self.browser.capture("dual-stack")

    def test_the_page_recovers_when_the_cluster_restarts(self):
        with DemoCluster("--data-dir", "data", manifest=None) as cluster:
            self.browser.open(cluster.dashboard().link)
            self.browser.see("1 ?of 1 ready", "#nodes-tile")
            cluster.server.terminate()
            cluster.server.wait()
            self.browser.see("The connection is lost")
            cluster.start("dev", "--runtime", "fake", "--data-dir", "data", "--nodes", "2",
                          "--listen", cluster.server.url.removeprefix("https://"))
            self.browser.see("2 ?of 2 ready", "#nodes-tile")
            self.browser.see("^Live$", ".live")


if __name__ == "__main__":
    browser.main()
