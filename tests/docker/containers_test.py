"""The life cycle of containers, through the docker client and the raw API."""

import concurrent.futures
import json
import signal
import subprocess
import time
from typing import ClassVar

import support
from support import docker_engine, eventually
from support.docker_engine import IMAGE

# Ends at once on SIGTERM, which a first process without a handler would ignore.
IDLE = ["sh", "-c", "trap 'exit 0' TERM; echo ready; while :; do sleep 9 & wait; done"]
COUNT_RUNS = "echo run >> /runs; wc -l < /runs"


class ContainerTest(docker_engine.EngineTest):
    def call(self, method, path, body=None, status=None):
        got, reply = self.engine.request(method, path, body)
        if status is None:
            self.assertLess(got, 300, reply)
        else:
            self.assertEqual(got, status, reply)
        return reply

    def create(self, command, name="", config=None, **host):
        body = {"Image": IMAGE, "Cmd": command, "HostConfig": host, **(config or {})}
        container = self.call("POST", f"/containers/create?name={name}", body)["Id"]
        self.addCleanup(self.engine.request, "DELETE", f"/containers/{container}?force=1")
        return container

    def post(self, container, action, body=None, status=None):
        return self.call("POST", f"/containers/{container}/{action}", body, status)

    def start(self, command, **settings):
        container = self.create(command, **settings)
        self.post(container, "start")
        return container

    def start_idle(self, **settings):
        container = self.start(IDLE, **settings)
        eventually(lambda: self.output(container))
        return container

    def info(self, container):
        return self.call("GET", f"/containers/{container}/json")

    def state(self, container):
        return self.info(container)["State"]

    def wait(self, container):
        return self.post(container, "wait")["StatusCode"]

    def output(self, container):
        frames = self.call("GET", f"/containers/{container}/logs?stdout=1&stderr=1")
        out = b""
        while frames:
            end = 8 + int.from_bytes(frames[4:8], "big")
            out, frames = out + frames[8:end], frames[end:]
        return out.decode().split()

    def kept(self):
        return list(self.engine.data_dir.glob("nodes/*/kept/*"))


class LifeCycleTest(ContainerTest):
    images: ClassVar = {**docker_engine.IMAGES,
                        "greeter:1": {"Entrypoint": ["echo", "hello"], "Cmd": ["world"]}}

    def test_run_returns_the_exit_code_and_leaves_nothing(self):
        done = self.engine.run("run", "--rm", "--name", "Gone_1", IMAGE, "sh", "-c", "exit 7")
        self.assertEqual(done.returncode, 7, done.stderr)
        self.call("GET", "/containers/Gone_1/json", status=404)
        eventually(lambda: not self.kept())

    def test_a_stopped_container_keeps_its_files_and_its_log(self):
        container = self.create(["sh", "-c", COUNT_RUNS])
        self.assertEqual(self.state(container)["Status"], "created")
        for _ in range(3):
            self.post(container, "start")
            self.assertEqual(self.wait(container), 0)
        self.assertEqual(self.output(container), ["1", "2", "3"])
        state = self.state(container)
        self.assertEqual((state["Status"], state["Pid"]), ("exited", 0))
        self.assertGreater(self.call("GET", f"/containers/{container}/json?size=1")["SizeRw"], 0)

    def test_a_tmpfs_is_empty_in_each_run(self):
        container = self.create(["sh", "-c", "echo >> /t/runs; wc -l < /t/runs"], Tmpfs={"/t": ""})
        for _ in range(2):
            self.post(container, "start")
            self.wait(container)
        self.assertEqual(self.output(container), ["1", "1"])

    def test_requests_in_the_wrong_state(self):
        container = self.start_idle()
        self.post(container, "start", status=304)
        self.call("DELETE", f"/containers/{container}", status=409)
        self.post(container, "kill?signal=NOPE", status=400)
        self.post(container, "stop", status=204)
        self.assertEqual(self.state(container)["ExitCode"], 0)
        self.post(container, "stop", status=304)
        self.post(container, "kill", status=409)

    def test_stop_kills_after_its_timeout(self):
        container = self.start(["sleep", "999"])
        self.post(container, "stop?t=0")
        self.assertEqual(self.state(container)["ExitCode"], 137)

    def test_signals_are_not_lost(self):
        container = self.start(["sh", "-c", "trap 'echo usr1' USR1; trap 'echo hup' HUP; "
                                "trap 'exit 3' QUIT; " + IDLE[2]], config={"StopSignal": "QUIT"})
        eventually(lambda: self.output(container))
        self.post(container, "kill?signal=USR1")
        self.post(container, "kill?signal=1")
        eventually(lambda: sorted(self.output(container)) == ["hup", "ready", "usr1"])
        self.post(container, "stop?t=-1")
        self.assertEqual(self.wait(container), 3)

    def test_restart_does_not_remove_an_automatically_removed_container(self):
        container = self.start_idle(AutoRemove=True)
        before = self.state(container)
        self.post(container, "restart")
        after = self.state(container)
        self.assertEqual(after["Status"], "running")
        self.assertNotEqual(after["StartedAt"], before["StartedAt"])
        self.post(container, "kill")
        eventually(lambda: self.engine.request("GET", f"/containers/{container}/json")[0] == 404)

    def test_a_failed_start_says_why(self):
        done = self.engine.run("run", "--rm", "--name", "failed", IMAGE, "missing")
        self.assertEqual(done.returncode, 127, done.stderr)
        self.call("GET", "/containers/failed/json", status=404)
        container = self.create(["true"], config={"User": "stranger"})
        for _ in range(2):
            self.assertIn("stranger", self.post(container, "start", status=500)["message"])
        self.assertEqual(self.state(container)["Status"], "created")

    def test_a_failed_start_ends_an_attachment(self):
        container = self.create(["true"], CapAdd=["INVENTED"])
        connection = docker_engine.UnixConnection(self.engine.socket)
        self.addCleanup(connection.close)
        connection.request("POST", f"/containers/{container}/attach?stream=1&stdout=1")
        output = connection.getresponse()
        self.assertIn("INVENTED", self.post(container, "start", status=500)["message"])
        self.assertEqual(output.read(), b"")

    def test_names(self):
        container = self.create(["true"], name="Web_1.a")
        self.assertEqual(self.info(container[:9])["Name"], "/Web_1.a")
        body = {"Image": IMAGE}
        self.call("POST", "/containers/create?name=Web_1.a", body, status=409)
        self.call("POST", "/containers/create?name=-x", body, status=400)
        self.post("Web_1.a", "rename?name=other")
        self.assertEqual(self.info("other")["Id"], container)
        self.post(self.create(["true"], name="Web_1.a"), "rename?name=other", status=409)

    def test_one_of_concurrent_creates_gets_the_name(self):
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            statuses = pool.map(lambda _: self.engine.request(
                "POST", "/containers/create?name=contended", {"Image": IMAGE})[0], range(8))
        self.assertEqual(sorted(statuses), [201] + [409] * 7)
        self.call("DELETE", "/containers/contended")

    def test_the_command_is_merged_with_the_images(self):
        for config, expected in [({}, ["hello", "world"]),
                                 ({"Cmd": ["$(HOME)$$"]}, ["hello", "$(HOME)$$"]),
                                 ({"Entrypoint": ["echo", "a"]}, ["a"]),
                                 ({"Entrypoint": [""], "Cmd": ["echo", "b"]}, ["b"])]:
            container = self.start(None, config={"Image": "greeter:1", **config})
            self.wait(container)
            self.assertEqual(self.output(container), expected, config)

    def test_settings_reach_the_process(self):
        script = ("id -u; id -G; hostname; pwd; echo $A$KUBERNETES_PORT; ulimit -n; "
                  "test $$ != 1 && echo init; "
                  "cat /proc/sys/net/ipv4/ip_default_ttl; grep NoNewPrivs /proc/self/status; "
                  "grep -c '^overlay / overlay ro,' /proc/mounts")
        container = self.start(
            ["sh", "-c", script],
            config={"User": "nobody", "Hostname": "a.b", "WorkingDir": "/tmp", "Env": ["A=$(B)"]},
            GroupAdd=["77"], Ulimits=[{"Name": "nofile", "Soft": 123, "Hard": 456}], Init=True,
            Sysctls={"net.ipv4.ip_default_ttl": "42"}, SecurityOpt=["no-new-privileges"],
            ReadonlyRootfs=True)
        self.wait(container)
        self.assertEqual(self.output(container), ["65534", "65534", "77", "a.b", "/tmp", "$(B)",
                                                  "123", "init", "42", "NoNewPrivs:", "1", "1"])

    def test_settings_that_cannot_be_honoured_are_refused_by_name(self):
        for name, value in {"CpusetCpus": "0", "BlkioWeight": 10, "PidMode": "container:x",
                            "Runtime": "kata", "SecurityOpt": ["apparmor=x"], "MaskedPaths": [],
                            "OomKillDisable": True, "UTSMode": "host", "Memory": 1,
                            "PidsLimit": 1,
                            "MemorySwappiness": 0, "Sysctls": {"kernel.core_pattern": "x"},
                            "CpuShares": "many", "Invented": 1}.items():
            body = {"Image": IMAGE, "HostConfig": {name: value}}
            reply = self.call("POST", "/containers/create?name=refused", body, status=400)
            self.assertIn(name, reply["message"])
        self.call("POST", "/containers/create", {"Image": "absent"}, status=404)

    def test_the_log_is_limited(self):
        container = self.start(["seq", "20000"], LogConfig={"Config": {"max-size": "10k"}})
        self.wait(container)
        lines = self.output(container)
        self.assertEqual(lines[-1], "20000")
        self.assertLess(len(lines), 1000)

    def test_update_changes_the_memory_limit(self):
        read = "cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes 2>&-"
        container = self.start(["sh", "-c", f"while :; do {read}; sleep 0.05; done"])
        for limit in (64 << 20, 32 << 20):
            self.post(container, "update", {"Memory": limit})
            self.assertEqual(self.info(container)["HostConfig"]["Memory"], limit)
            eventually(lambda limit=limit: self.output(container)[-1:] == [str(limit)])
        self.assertIn("CpusetCpus",
                      self.post(container, "update", {"CpusetCpus": "0"}, 400)["message"])

    def test_a_container_above_its_memory_limit_is_killed(self):
        container = self.start(["tail", "/dev/zero"], Memory=16 << 20)
        self.assertEqual(self.wait(container), 137)
        self.assertTrue(self.state(container)["OOMKilled"])

    def test_on_failure_restarts_as_often_as_allowed(self):
        container = self.start(["sh", "-c", COUNT_RUNS + "; exit 1"],
                               RestartPolicy={"Name": "on-failure", "MaximumRetryCount": 2})
        eventually(lambda: self.state(container)["Status"] == "exited")
        self.assertEqual(self.output(container), ["1", "2", "3"])
        self.assertEqual(self.info(container)["RestartCount"], 2)

    def test_stop_ends_a_restart_loop(self):
        container = self.start(["true"], RestartPolicy={"Name": "always"})
        eventually(lambda: self.info(container)["RestartCount"] >= 2)
        self.post(container, "stop")
        self.assertEqual(self.state(container)["Status"], "exited")

    def test_health(self):
        check = {"Test": ["CMD-SHELL", "echo checked; test ! -e /sick"], "Interval": 50_000_000,
                 "Retries": 2}
        container = self.start(["sh", "-c", "trap 'touch /sick' USR1; " + IDLE[2]],
                               config={"Healthcheck": check})
        eventually(lambda: self.output(container)
                   and self.state(container)["Health"]["Status"] == "healthy")
        self.assertIn("(healthy)", self.docker("ps", "--filter", "health=healthy"))
        self.post(container, "kill?signal=USR1")
        eventually(lambda: self.state(container)["Health"]["Status"] == "unhealthy")
        last = self.state(container)["Health"]["Log"][-1]
        self.assertEqual((last["ExitCode"], last["Output"]), (1, "checked\n"))

    def test_a_health_check_times_out(self):
        check = {"Test": ["CMD", "sleep", "99"], "Interval": 10**7, "Timeout": 10**8, "Retries": 1}
        container = self.start(IDLE, config={"Healthcheck": check})
        eventually(lambda: self.state(container)["Health"]["Status"] == "unhealthy")
        self.assertIn("timeout", self.state(container)["Health"]["Log"][0]["Output"])

    def test_list_and_prune(self):
        exited = self.start(["false"], name="first", config={"Labels": {"k y": "v/1"}})
        self.wait(exited)
        created = self.create(["true"], name="second")
        running = self.start(IDLE, name="third", config={"Labels": {"k y": "2"}})
        for options, expected in [
                ([], [running]), (["-a"], [running, created, exited]), (["-n1"], [running]),
                (["-f", "status=created"], [created]), (["-af", "exited=1"], [exited]),
                (["-af", "label=k y"], [running, exited]), (["-af", "label=k y=v/1"], [exited]),
                (["-af", "name=^/sec"], [created]), (["-af", "before=second"], [exited]),
                (["-af", "since=second"], [running]), (["-af", f"id={exited[:6]}"], [exited]),
                (["-f", f"ancestor={IMAGE}"], [running]), (["-f", "ancestor=greeter:1"], [])]:
            self.assertEqual(self.docker("ps", "-q", "--no-trunc", *options).split(), expected,
                             options)
        self.docker("container", "prune", "-f", "--filter", "label=k y")
        self.assertEqual(self.docker("ps", "-aq", "--no-trunc").split(), [running, created])

    def test_events(self):
        container = self.start_idle()
        self.post(container, "stop")
        self.call("DELETE", f"/containers/{container}")
        lines = self.docker("events", "--since=0", f"--until={time.time()}", "--format=json",
                            "-f", f"container={container}", "-f", "type=container")
        events = [json.loads(line) for line in lines.splitlines()]
        self.assertEqual([event["Action"] for event in events],
                         ["create", "start", "kill", "die", "stop", "destroy"])
        self.assertEqual(events[3]["Actor"]["Attributes"]["exitCode"], "0")

    def test_deleting_the_pod_removes_the_container(self):
        container = self.start_idle(name="seen")
        subprocess.run([support.BUILD / "tools/bin/kubectl", "--kubeconfig", self.engine.kubeconfig,
                        "delete", "pod", "-n", "docker", f"seen-{container[:12]}"], check=True)
        eventually(lambda: self.engine.request("GET", "/containers/seen/json")[0] == 404)
        eventually(lambda: not self.kept())


class SlowReaderTest(ContainerTest):
    def test_a_start_waits_for_an_export_without_blocking_other_requests(self):
        container = self.start_idle()
        export = docker_engine.UnixConnection(self.engine.socket)
        self.addCleanup(export.close)
        self.docker("exec", container, "dd", "if=/dev/zero", "of=/large", "bs=1M", "count=32")
        export.request("GET", f"/containers/{container}/export")
        archive = export.getresponse()
        self.post(container, "stop")
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            start = pool.submit(self.post, container, "start")
            try:
                for name in ("one", "two", "three"):
                    self.docker("rename", container, name)
                self.assertEqual(self.state(container)["Status"], "exited")
            finally:
                size = len(archive.read())
            start.result()
        self.assertGreater(size, 32 << 20)
        self.assertEqual(self.state(container)["Status"], "running")


class PressureTest(ContainerTest):
    def test_node_pressure_kills_a_container_that_can_then_start_again(self):
        container = self.start_idle()
        self.engine.options = ("--eviction-hard", "memory.available<1Pi")
        self.engine.restart()
        self.wait(container)
        self.engine.options = ()
        self.engine.restart()
        self.post(container, "start")
        eventually(lambda: self.output(container), ["ready", "ready"])


class ManyNodesTest(ContainerTest):
    options: ClassVar = ("--nodes", "2")

    def test_concurrent_requests_on_one_container_leave_it_consistent(self):
        container = self.start_idle()
        actions = ["stop?t=0", "start", "restart?t=0", "kill", "kill?signal=WINCH", "start"] * 4
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            statuses = set(pool.map(lambda action: self.engine.request(
                "POST", f"/containers/{container}/{action}")[0], actions))
        self.assertLessEqual(statuses, {204, 304, 409})
        self.docker("stop", "-t0", container)
        lines = self.docker("events", "--since=0", f"--until={time.time()}", "--format={{.Action}}",
                            "-f", f"container={container}", "-f", "event=start", "-f", "event=die")
        self.assertEqual(lines.split(), ["start", "die"] * lines.count("start"))

    def test_concurrent_runs_get_their_own_exit_codes(self):
        def run(code):
            return self.engine.run("run", "--rm", IMAGE, "sh", "-c", f"exit {code}").returncode

        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            self.assertEqual(list(pool.map(run, range(16))), list(range(16)))
        self.assertEqual(self.docker("ps", "-aq"), "")
        eventually(self.kept, [])


class DaemonRestartTest(ContainerTest):
    def test_containers_go_on_after_a_kill(self):
        container = self.start_idle(name="survivor")
        before = self.state(container)
        self.engine.restart(signal.SIGKILL)
        self.assertEqual(self.state("survivor"), before)
        self.post(container, "stop")
        self.assertEqual(self.wait(container), 0)

    def test_files_logs_and_policies_outlive_a_shutdown(self):
        command = ["sh", "-c", f"trap 'exit 0' TERM; {COUNT_RUNS}; sleep 999 & wait"]
        plain, unless, stopped, always = containers = [
            self.start(command, RestartPolicy={"Name": policy})
            for policy in ("no", "unless-stopped", "unless-stopped", "always")]
        never_started = self.create(command)
        eventually(lambda: all(map(self.output, containers)))
        self.post(stopped, "stop")
        self.post(always, "stop")
        self.engine.restart(signal.SIGTERM)
        for container in (unless, always):
            eventually(lambda container=container: self.output(container) == ["1", "2"])
        self.assertEqual(self.state(never_started)["Status"], "created")
        for container in (plain, stopped):
            self.assertEqual(self.state(container)["Status"], "exited")
            self.assertEqual(self.output(container), ["1"])
            self.post(container, "start")
            eventually(lambda container=container: self.output(container) == ["1", "2"])


if __name__ == "__main__":
    docker_engine.main()
