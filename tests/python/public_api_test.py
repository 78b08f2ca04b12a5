"""The public API keeps the promises of its headers: exported types and leadership."""
import inspect
import subprocess
import sys
import unittest

import skiff
import skiff.aio
import support
from type_checker import check_types


class TypeCheckerTest(unittest.TestCase):
    def test_every_exception_is_exported(self):
        self.assertEqual({name for name in skiff.__all__ if name.endswith("Error")},
                         set(skiff.errors.__all__))

    def test_mypy_sees_every_exported_name(self):
        program = "import skiff\n" + "".join(f"print(skiff.{name})\n" for name in skiff.__all__)
        check_types(program)

    def test_connection_is_imported_on_first_use(self):
        program = ("import skiff, sys; assert 'ssl' not in sys.modules;"
                   "from skiff import Connection; assert issubclass(Connection, skiff.Client)")
        subprocess.run([sys.executable, "-c", program], check=True)
        self.assertIn("Connection", skiff.__all__)
        self.assertFalse(hasattr(skiff, "Connections"))

    def test_the_asyncio_cluster_has_the_same_typed_options(self):
        self.assertEqual(list(inspect.signature(skiff.aio.Cluster).parameters.values()),
                         list(inspect.signature(skiff.Cluster).parameters.values()))


class LeadMemberTest(unittest.TestCase):
    def test_the_member_leads_when_the_call_returns(self):
        for clock, seed in (("virtual", 1), ("virtual", 2), ("real", None)):
            with skiff.Cluster(runtime="fake", clock=clock, seed=seed, members=3) as cluster:
                for member in (1, 2, 2, 0):
                    cluster.lead_member(f"member-{member}")
                    expected = [i == member for i in range(3)]
                    self.assertEqual([m["leads"] for m in cluster.inspect()["members"]], expected)
                    self.assertEqual([m.leader for m in cluster.members()], expected)


if __name__ == "__main__":
    support.main()
