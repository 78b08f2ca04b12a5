"""`map` over functions and commands, with programs of the node."""
import asyncio
import functools
import itertools
import os
import pickle
import threading
import unittest
import xml.etree.ElementTree

import skiff
import skiff.aio
import support
from support import eventually

BASE = 100


def factorial(n):
    return 1 if n == 0 else n * factorial(n - 1)


class Local:
    pass


class MapTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(skiff.Cluster(runtime="process"))

    def tearDown(self):
        eventually(lambda: self.cluster.list("jobs") + self.cluster.list("secrets"), [])

    def test_a_function_takes_its_globals_and_closure_along(self):
        step = 7

        def work(n, scale=1):
            if n == "exit":
                os._exit(9)
            tag = xml.etree.ElementTree.fromstring("<a/>").tag
            return object() if n is None else {n: (BASE + step * scale // n, factorial(n), b"\xff"),
                                               tag: {1.5 > n}}

        items = [3, 0, "exit", None, threading.Lock()]
        results = list(self.cluster.map(functools.partial(work, scale=3), items))
        self.assertEqual([(each.index, each.input) for each in results], list(enumerate(items)))
        self.assertEqual((results[0].value, results[0].error),
                         ({3: (107, 6, b"\xff"), "a": {False}}, None))
        for result, words in zip(results[1:], ("ZeroDivisionError", "code 9", "cannot return a obj",
                                               "cannot send the item")):
            self.assertIn(words, result.error)
        self.assertIn(b"Traceback", results[1].job.stderr)

    def test_a_forged_result_is_not_unpickled(self):
        def forge(data):
            with open(".skiff-result", "wb") as file:
                file.write(data)
            os._exit(0)

        forged = [pickle.dumps(["value", 1]), b"[" * 100000, b'["value",{"set":[[]]}]']
        self.assertEqual({each.error for each in self.cluster.map(forge, forged)},
                         {"the function's result is malformed"})

    def test_another_python_is_refused_before_an_item_is_read(self):
        directory = support.temporary_directory(self.addCleanup)
        directory.chmod(0o755)
        (directory / "python").write_text("#!/bin/sh\necho cpython-27")
        (directory / "python").chmod(0o755)
        items = iter([1])
        for python, words in ((directory / "python", "has cpython-27"), ("absent", "not found")):
            with self.assertRaisesRegex(skiff.InvalidError, words):
                next(self.cluster.map(factorial, items, python=str(python)))
        self.assertEqual(list(items), [1])

    def test_a_command_gets_arguments_stdin_or_files(self):
        results = self.cluster.map('echo "$@"; cat - shared own 2> /dev/null; [ "$1" != 4 ]',
                                   ["a b", (1, 2), b"in", {"own": "!"}, 4], files={"shared": "s"})
        self.assertEqual([each.value or each.error for each in results],
                         [b"a b\ns", b"1 2\ns", b"\nins", b"\ns!",
                          "the command exited with code 1"])

    def test_an_endless_input_is_read_lazily_and_closing_deletes_the_jobs(self):
        numbers = itertools.count()
        results = self.cluster.map('[ "$1" = 2 ] || sleep 600', numbers, max_in_flight=3,
                                   ordered=False)
        self.assertEqual(next(results).index, 2)
        self.assertEqual(next(numbers), 3)
        sleeper = self.cluster.list("jobs")[0]["metadata"]["name"]
        self.cluster.delete("job", sleeper)
        self.assertIn("deleted", next(results).error)
        results.close()

    def test_bad_arguments(self):
        for error, options in ((skiff.InvalidError, {"max_in_flight": 0}), (TypeError, {"gpu": 1}),
                               (skiff.InvalidError, {"name": "a"}),
                               (skiff.InvalidError, {"user": "root"})):
            with self.assertRaises(error):
                list(self.cluster.map("true", [1], **options))
        with self.assertRaisesRegex(skiff.InvalidError, "Local is defined in __main__"):
            self.cluster.map(lambda _: Local(), [1])

    def test_asyncio(self):
        async def numbers():
            for n in range(3):
                yield n

        async def main():
            async with skiff.aio.Cluster(runtime="process") as cluster:
                job = await cluster.run(None, "cat > out", stdin="a", outputs=["out"])
                self.assertEqual((await job.result()).files, {"out": b"a"})
                return [each.value async for each in cluster.map(lambda n: n * n, numbers())]

        self.assertEqual(asyncio.run(main()), [0, 1, 4])


if __name__ == "__main__":
    support.require(root=True)
    support.isolate()
    support.main()
