"""The process of a container starts and stops as with the kubelet, containerd and runc."""
import os
import socket
from typing import ClassVar

from real_pods import RealPodTest, main, shell
from support import eventually

USER = {"runAsUser": 1000, "runAsGroup": 1000}
SYSCTLS = "cd /proc/sys/net/ipv4; cat ip_unprivileged_port_start ping_group_range"
MEMORY_LIMIT = "cd /sys/fs/cgroup; cat memory.max 2> /dev/null || cat memory/memory.limit_in_bytes"


class ProcessTest(RealPodTest):
    images: ClassVar = {"plain:v1": {},
                        "quit:v1": {"StopSignal": "SIGQUIT"},
                        "bad-signal:v1": {"StopSignal": "SIGNOTHING"},
                        "env:v1": {"Env": ["HOME=", "TERM=vt100"], "WorkingDir": "work"},
                        "cleared:v1": {"Entrypoint": [""], "Cmd": ["echo", "cmd"]}}

    def test_the_umask_of_skiff_stays_outside(self):
        self.assertEqual(self.run_pod(shell("umask; stat -c %a / /new", securityContext=USER,
                                            workingDir="/new")), ["0022", "755", "755"])

    def test_file_capabilities_work_under_no_new_privs(self):
        def effective(program, add):
            context = {**USER, "allowPrivilegeEscalation": False,
                       "capabilities": {"drop": ["ALL"], "add": add}}
            return self.run_pod({"name": "main", "image": "plain:v1", "securityContext": context,
                                 "command": [program, "-E", "Cap(Eff|Prm)", "/proc/self/status"]})
        self.assertEqual(effective("/setcap/grep", ["NET_BIND_SERVICE", "NET_RAW"]),
                         ["CapPrm:\t0000000000000400", "CapEff:\t0000000000000400"])
        self.assertEqual(effective("/bin/grep", ["NET_BIND_SERVICE"]),
                         ["CapPrm:\t0000000000000000", "CapEff:\t0000000000000000"])

    def test_any_user_may_listen_on_low_ports_and_ping(self):
        self.assertEqual(self.run_pod(shell(f"httpd -p 80 -h /; {SYSCTLS}", securityContext=USER)),
                         ["0", "0\t2147483647"])

    def test_the_pods_sysctl_overrides_the_default(self):
        sysctl = {"name": "net.ipv4.ip_unprivileged_port_start", "value": "500"}
        self.assertEqual(self.run_pod(shell(SYSCTLS), securityContext={"sysctls": [sysctl]})[0],
                         "500")

    def test_a_host_network_pod_has_the_hosts_name_and_sysctls(self):
        self.assertEqual(self.run_pod(shell(f"echo $HOSTNAME; {SYSCTLS}"), hostNetwork=True),
                         [socket.gethostname(), "1024", "1\t0"])

    def test_the_environment_and_directory_of_the_image(self):
        self.assertEqual(self.run_pod(shell("echo $HOME $TERM $(pwd)", image="env:v1", tty=True)),
                         ["/root vt100 /work"])

    def test_an_empty_entrypoint_is_none(self):
        self.assertEqual(self.run_pod({"name": "main", "image": "cleared:v1"}), ["cmd"])

    def test_the_stop_signal_of_the_image_is_sent(self):
        for image, signal in (("quit", "QUIT"), ("plain", "TERM"), ("bad-signal", "TERM")):
            seen = self.directory / image
            name = self.start(
                shell("for s in TERM QUIT; do trap \"echo $s > /v/got; exit\" $s; done;"
                      "touch /v/up; while :; do sleep 0.05; done", image=f"{image}:v1",
                      volumeMounts=[{"name": "v", "mountPath": "/v"}]),
                volumes=[{"name": "v", "hostPath": {"path": str(seen)}}],
                terminationGracePeriodSeconds=30)
            eventually((seen / "up").exists)
            self.cluster.delete("pod", name)
            self.cluster.wait("pod", name, "delete")
            self.assertEqual((seen / "got").read_text(), f"{signal}\n")

    def test_the_container_sees_the_cgroups_that_the_jvm_needs(self):
        said = self.run_pod(shell(f"{MEMORY_LIMIT}; ls /sys/fs/cgroup",
                                  resources={"limits": {"memory": "64Mi"}}))
        self.assertEqual(said[0], str(64 << 20))
        for name in ("cpu", "cpuacct", "cpuset", "memory"):
            self.assertEqual(name in said, os.path.isdir(f"/sys/fs/cgroup/{name}"), name)

    def test_the_container_sees_the_limit_of_its_pod(self):
        said = self.run_pod(shell(MEMORY_LIMIT), resources={"limits": {"memory": "96Mi"}})
        self.assertEqual(said, [str(96 << 20)])

    def test_the_oom_score_follows_the_memory_request(self):
        def score(**requests):
            return int(self.run_pod(shell("cat /proc/self/oom_score_adj",
                                          resources={"requests": requests}))[0])
        memory = self.cluster.list("nodes")[0]["status"]["capacity"]["memory"]
        units = {"Ki": 1 << 10, "Mi": 1 << 20, "Gi": 1 << 30}
        capacity = int(memory[:-2]) * units[memory[-2:]] if memory[-1] == "i" else int(memory)
        self.assertEqual(score(), 1000)
        self.assertEqual(score(cpu="1m"), 999)
        self.assertEqual(score(memory=str(capacity // 10 + 1)), 900)


if __name__ == "__main__":
    main()
