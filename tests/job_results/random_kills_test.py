"""Jobs whose back end is killed at random moments give the results of an undisturbed run.

SKIFF_TEST_JOBS is their number, and SKIFF_TEST_SEED chooses their inputs and the moments.
"""
import json
import os
import random
import subprocess
import sys
import time

import trials
from back_end import BackEndTest, main
from support import eventually

COUNT = int(os.environ.get("SKIFF_TEST_JOBS", "40"))
SEED = os.environ.get("SKIFF_TEST_SEED", "1")


class RandomKillsTest(BackEndTest):
    def run_trials(self, name, most_kills):
        """Returns the results, and how often the back end was killed."""
        results, rng, kills = self.directory / name, random.Random(SEED), 0
        results.mkdir()
        command = [sys.executable, "-B", trials.__file__, self.data, results, str(COUNT), SEED]
        while True:
            with subprocess.Popen(command, stdout=subprocess.PIPE) as back_end:
                if rng.random() < 0.8:  # The other kills may hit the start.
                    back_end.stdout.readline()
                try:
                    life = rng.expovariate(2) if kills < most_kills else None
                    self.assertEqual(back_end.wait(life), 0)
                    break
                except subprocess.TimeoutExpired:
                    back_end.kill()
            kills += 1
            time.sleep(5 if rng.random() < 0.05 else rng.uniform(0, 0.2))
        starts = sorted(map(int, (results / "starts").read_text().split()))
        self.assertEqual(starts, list(range(COUNT)), "each command runs exactly once")
        return [json.loads((results / f"{n}.json").read_text()) for n in range(COUNT)], kills

    def test_results_equal_those_of_an_undisturbed_run(self):
        self.maxDiff = None
        expected, _ = self.run_trials("undisturbed", 0)
        self.assertEqual([(each["cause"], each["errors"]) for each in expected],
                         [(trials.cause_of(index), ["", {}]) for index in range(COUNT)])
        with self.open() as cluster:
            eventually(lambda: not cluster.list("jobs") and not cluster.list("pods"))
        found, kills = self.run_trials("killed", COUNT // 2)
        print(f"seed {SEED}: {COUNT} Jobs, {kills} kills")
        self.assertGreater(kills, 0)
        for index in range(COUNT):
            self.assertEqual(found[index], expected[index], f"trial-{index}")


if __name__ == "__main__":
    main()
