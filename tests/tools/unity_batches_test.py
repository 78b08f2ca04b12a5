"""tools/unity_batches.py keeps apart the files that would change each other's meaning."""

import pathlib
import subprocess
import sys
import tempfile
import unittest

import support


class UnityBatchesTest(unittest.TestCase):
    def count_batches(self, *sources, size=10, header=""):
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (directory / "shared.h").write_text(header)
        paths = [directory / f"{number}.cc" for number in range(len(sources))]
        for path, text in zip(paths, sources, strict=True):
            path.write_text(text + "\n")
        (directory / "targets").write_text(";".join(map(str, ["target", size, *paths])))
        lines = subprocess.check_output(
            [sys.executable, "-B", support.ROOT / "tools/unity_batches.py", directory / "targets"],
            text=True).splitlines()
        for path in paths:
            self.assertEqual(sum(f'"{path}"' in line for line in lines), 1)
        return len(lines)

    def test_clashing_names_are_kept_apart(self):
        for one, other in (
                ("int Size(int a) {", "std::map<int, int> Size(long a) {"),
                ("constexpr int kLimit = 1;", "constexpr char kLimit[] = {1};"),
                ("struct Row {", "using Row = int;"),
                ("enum Colour { kRed, kBlue };", "constexpr int kBlue = 1;"),
                ("#define WIDTH 1", "#define WIDTH 2"),
                ("using api::Plan;", "class Plan {"),
                ("int Hidden() {", '#include "shared.h"')):
            with self.subTest(one):
                self.assertEqual(self.count_batches(one, other, header="void Hidden(int);\n"), 2)

    def test_other_files_share_a_batch(self):
        for text in ("using api::Plan;", "namespace fs = std::filesystem;", 'TEST_CASE("a") {',
                     "void Node::Stop() {", "  int local = 1;", "// int Comment();"):
            with self.subTest(text):
                self.assertEqual(self.count_batches(text, text), 1)

    def test_a_batch_has_a_largest_size(self):
        self.assertEqual(self.count_batches(*[""] * 7, size=3), 3)


if __name__ == "__main__":
    support.main()
