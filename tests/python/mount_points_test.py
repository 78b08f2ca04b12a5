"""The usual mount points come from a shared layer, which shows nothing that is not mounted."""
from real_pods import RealPodTest, main, shell
from support import eventually


class MountPointTest(RealPodTest):
    def test_a_container_writes_nothing_to_start(self):
        name = self.start(shell("sleep 600", volumeMounts=[
            {"name": "token", "mountPath": "/var/run/secrets/kubernetes.io/serviceaccount"}]),
            volumes=[{"name": "token", "emptyDir": {}}])
        self.cluster.wait("pod", name, "condition=Ready")
        uid = self.cluster.get("pod", name)["metadata"]["uid"]
        upper = self.directory / "data/nodes/node-0/linux" / uid / "main.0/upper"
        self.assertEqual(list(upper.iterdir()), [])
        self.assertEqual(self.cluster.exec(name, ["stat", "-c", "%a", "/var/run"]).stdout, b"755\n")
        self.cluster.delete("pod", name)
        eventually(lambda: not upper.exists())

    def test_a_mount_point_that_is_not_needed_is_absent(self):
        self.assertEqual(
            self.run_pod(shell("ls /var 2> /dev/null || echo absent"),
                         automountServiceAccountToken=False), ["absent"])

    def test_a_directory_can_be_mounted_where_a_file_usually_is(self):
        self.assertEqual(
            self.run_pod(shell("test -d /etc/hostname && echo directory",
                               volumeMounts=[{"name": "a", "mountPath": "/etc/hostname"}]),
                         volumes=[{"name": "a", "emptyDir": {}}]), ["directory"])


if __name__ == "__main__":
    main()
