"""The operators that use controller-runtime and kopf. run_suite.sh builds them and runs this."""

import os
import shlex

import support
from explored import ExplorationTest

SCENARIO = """echo '{apiVersion: example.com/v1, kind: Widget, metadata: {name: shop}}' |
  "$SKIFF" apply -f -""".replace("\n ", "")


def explore_go(flags, *options):
    return shlex.join([str(support.SKIFF), "test", "explore", "-f", "widgets.yaml", "--program",
                       f"{shlex.quote(os.environ['GO_OPERATOR'])} {flags}", "--scenario", SCENARIO,
                       *options])


class FrameworksTest(ExplorationTest):
    def test_go_operator_that_crashes_between_two_writes(self):
        self.assert_caught(explore_go("", "--faults", "crash", "--patience", "1s"), "crash:1",
                           "missing")
        self.assertIn("crash:1: same", self.assert_passes(explore_go("-corrected")))

    def test_kopf_operator_whose_reply_is_lost(self):
        self.check_scenario("test_kopf", "lost-reply:1", r"shop-\*: 2 objects")


if __name__ == "__main__":
    support.main()
