"""What a caller learns about a Job that waits for the output of another."""

import skiff
from file_case import SOON, FileCase
from support import image, lan


class PipelineTest(FileCase):
    def test_a_timeout_names_the_awaited_job_and_its_failure_is_passed_on(self):
        cluster = self.connect(self.server("a").start())
        first = cluster.run(image.IMAGE, "exit 3", name="first", outputs=["out"], queue="later")
        second, cancelled = (cluster.run(image.IMAGE, "cat > out", name=name, outputs=["out"],
                                         stdin=first.output("out"))
                             for name in ("second", "cancelled"))
        third = cluster.run(image.IMAGE, "cat", stdin=second.output("out"))
        with self.assertRaisesRegex(skiff.TimeoutError, 'output of Job "first": .*queue "later"'):
            second.wait(0.1)
        with self.assertRaisesRegex(skiff.TimeoutError, 'output of Job "second": that Job waits'):
            third.wait(0.1)
        self.assertEqual(cancelled.cancel(SOON).cause, "Cancelled")
        cluster.queue("later", 1)
        second.wait(SOON)
        first.delete()
        for job in second, third:
            result = job.result(SOON)
            self.assertEqual((result.reason, result.cause, result.message), (
                "InputJobFailed", "ExitCode",
                'the input Job "first" failed: the command exited with code 3'))


if __name__ == "__main__":
    lan.main()
