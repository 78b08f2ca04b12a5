"""Each fault catches its operator, and the corrected twin passes every run."""

import support
from explored import ExplorationTest


class FaultsTest(ExplorationTest):
    def test_crash(self):
        self.check_scenario("test_crash", "crash:1", "missing")

    def test_crash_discards_the_memory_of_a_controller(self):
        self.check_scenario("test_crash_loses_memory", "crash:1", "missing")

    def test_lost_reply(self):
        self.check_scenario("test_lost_reply", "lost-reply:1", r"shop-\*: 2 objects")

    def test_missed_event(self):
        self.check_scenario("test_missed_event", "missed-event:widgets.example.com:2",
                            "shop: exists")

    def test_stale_read(self):
        self.check_scenario("test_stale_read", "stale-read:widgets.example.com:3", "orders")

    def test_expired_watch(self):
        self.check_scenario("test_expired_watch", "expired-watch:widgets.example.com:2", "large")


if __name__ == "__main__":
    support.main()
