"""What builds and snapshots keep of a VOLUME, and who owns a working directory that is created."""
from typing import ClassVar

import real_pods
from skiff import Image

VOLUMES = ["/seeded", "/empty", "/absent", "/absent/below"]
WRITE = "touch " + " ".join(f"{path}/made" for path in VOLUMES)
OWNER = "touch note && stat -c %u:%g ."


class KeptFilesTest(real_pods.RealPodTest):
    images: ClassVar = {"plain:v1": {}, "volumes:v1": {"Volumes": {path: {} for path in VOLUMES}},
                        "user:v1": {"User": "1000:2000", "WorkingDir": "/home/app"}}

    def output(self, image, command, **options):
        result = self.cluster.run(image, command, **options).result(60)
        self.assertTrue(result.succeeded, result)
        return result.stdout.decode().split()

    def check_volumes(self, image):
        self.assertCountEqual(self.output(image, "find /seeded /empty /absent -name made"),
                              [f"{path}/made" for path in VOLUMES])
        self.assertEqual(self.output(image, "stat -c %u:%g:%a /empty"), ["1000:2000:750"])

    def test_a_build_step_keeps_what_it_writes_to_a_volume(self):
        self.check_volumes(Image.from_registry("volumes:v1").run("rm /seeded/seed").run(WRITE))

    def test_a_snapshot_keeps_what_was_written_to_a_volume(self):
        for mapped in False, True:
            with self.subTest(mapped), self.cluster.sandbox("volumes:v1",
                                                            user_namespace=mapped) as box:
                self.assertEqual(box.exec(WRITE, timeout=60).exit_code, 0)
                self.check_volumes(box.snapshot())

    def test_a_sandbox_creates_its_directory_for_its_user(self):
        mount = {"spec": {"volumes": [{"name": "v", "emptyDir": {}}], "containers": [
            {"name": "main", "volumeMounts": [{"name": "v", "mountPath": "/work/v"}]}]}}
        for mapped in False, True:
            for image, options in (("plain:v1", {"working_dir": "/work/a"}), ("user:v1", {}),
                                   ("volumes:v1", {"working_dir": "/absent"}),
                                   ("plain:v1", {"working_dir": "/work", "pod_patch": mount}),
                                   ("plain:v1", {"working_dir": "/work/v/a", "pod_patch": mount})):
                with self.subTest(options, mapped=mapped), self.cluster.sandbox(
                        image, user="1000:2000", user_namespace=mapped, **options) as box:
                    self.assertEqual(box.exec(OWNER, timeout=60).stdout, b"1000:2000\n")

    def test_run_and_builds_create_the_directory_for_the_user_of_the_image(self):
        base = Image.from_registry("user:v1")
        for image in ("user:v1", base.run("touch built"), base.workdir("/a/b").run("touch built"),
                      base.workdir("src").copy(__file__, ".")):
            with self.subTest(image):
                self.assertEqual(self.output(image, OWNER), ["1000:2000"])

    def test_an_existing_directory_and_that_of_an_ordinary_pod_stay_with_root(self):
        image = Image.from_registry("user:v1").workdir("/etc")
        self.assertEqual(self.output(image, "stat -c %u ."), ["0"])
        self.assertEqual(self.run_pod(real_pods.shell("stat -c %u .", image="user:v1")), ["0"])


if __name__ == "__main__":
    real_pods.main()
