"""tools/lint/run.py with the real linters, on a small project that has no git history."""

import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import released
import support
from support import BUILD, ROOT

VENV = BUILD / "lint/venv"
OLD = "".join(f"int badName{number}() {{ return {number}; }}\n" for number in range(30))


@unittest.skipUnless(shutil.which("clang-tidy-19") and shutil.which("shellcheck"),
                     "the linters are not installed; run tools/setup.sh")
class LintTest(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        shutil.copytree(ROOT / "tools/lint", self.root / "tools/lint")
        for name in (".clang-tidy", "ruff.toml", "mypy.ini", "tools/unity_batches.py"):
            shutil.copy(ROOT / name, self.root / name)
        self.write("src/old.cc", OLD)
        self.write("src/old.h", "#pragma once\nint badOldName();\n")
        self.write("tools/lint/released.txt", "".join(
            released.manifest_line(str(path.relative_to(self.root)), path.read_bytes()) + "\n"
            for path in [*self.root.rglob("*.py"), *self.root.glob("src/*")]))
        self.write("build/compile_commands.json", json.dumps(
            [{"file": "src/old.cc", "command": f"g++ -I{self.root}/src -DANSWER=42 -c old.cc"}]))

    def write(self, path, text):
        file = self.root / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        return file

    def lint(self, status, *arguments):
        done = subprocess.run([sys.executable, "-B", "tools/lint/run.py", *arguments],
                              cwd=self.root, capture_output=True, text=True, check=False,
                              env=dict(os.environ, PATH=f"{self.root}/build/bin:/usr/bin:/bin"))
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout

    def test_released_files_are_exempt_unless_named(self):
        self.write("src/old.cc", OLD + "int alsoBad();\n")
        self.write("src/new.cc", '#include "old.h"\nint Answer() { return ANSWER; }\n')
        self.lint(0)
        self.assertIn("badName7", self.lint(1, "src/old.cc"))
        self.assertIn("src/absent.cc is not", self.lint(2, "src/absent.cc"))

    def test_a_moved_file_is_exempt_and_a_copy_is_not(self):
        self.write("src/copy.cc", OLD.replace("return 1", "return -1"))
        self.assertEqual(self.lint(0, "--list").split(), ["src/copy.cc"])
        (self.root / "src/old.cc").unlink()
        self.write("src/moved/renamed.cc", '#include "old.h"\n' + OLD + "int Added();\n")
        self.write("src/other/old.cc", "int Unrelated();\n")
        self.assertEqual(self.lint(0, "--list").split(), ["src/copy.cc", "src/other/old.cc"])

    def test_findings_in_sources_headers_and_scripts(self):
        self.write("src/new.cc", "int badInSource();\n")
        self.write("src/unused.h", "#pragma once\nint badInHeader();\n")
        self.write("src/plain.c", "int badInC(void);\n")
        self.write("tools/script", "#!/bin/sh\nrm $1\n")
        for _ in ("first run", "findings are not cached"):
            output = self.lint(1)
            for finding in ("badInSource", "badInHeader", "badInC", "SC2086"):
                self.assertIn(finding, output)

    def test_file_local_names_may_clash_but_a_compile_error_fails(self):
        for name in "abc":
            self.write(f"src/{name}.cc", "static int Local() { return 1; }\n")
        self.lint(0)
        self.write("src/d.cc", '#include "absent.h"\n')
        self.assertIn("'absent.h' file not found", self.lint(1))

    def test_the_cache_follows_content_headers_and_configuration(self):
        source = self.write("src/new.cc", '#include "old.h"\nint Use() { return badOldName(); }\n')
        self.assertIn("1 files, 0 cached", self.lint(0))
        source.touch()
        self.assertIn("1 files, 1 cached", self.lint(0))
        self.write(".clang-tidy", (ROOT / ".clang-tidy").read_text() + "# Changed.\n")
        self.assertIn("1 files, 0 cached", self.lint(0))
        self.write("src/old.h", "#pragma once\n")
        self.assertIn("undeclared identifier", self.lint(1))

    def test_a_linter_that_crashes_fails_the_run(self):
        self.write("src/new.cc", "int Fine();\n")
        for ending in ("kill -KILL $$", "exit 1", "echo 'src/new.cc:1:1: error: x'; exit 70"):
            self.write("build/bin/clang-tidy-19",
                       f'#!/bin/sh\n[ "$1" != --version ] || exit 0\n{ending}\n').chmod(0o755)
            self.assertIn("clang-tidy-19 failed with status", self.lint(2))

    @unittest.skipUnless((VENV / "requirements.txt").exists(), "run tools/lint/run.py first")
    def test_python_gets_ruff_and_outside_tests_mypy(self):
        # A virtual environment of its own, so that the driver cannot change the real one.
        self.write("build/lint/venv/requirements.txt",
                   (ROOT / "tools/lint/requirements.txt").read_text())
        (self.root / "build/lint/venv/bin").symlink_to(VENV.resolve() / "bin")
        untyped = "def double(value):\n    return value * 2\n"
        self.write("tests/untyped.py", untyped)
        self.lint(0)
        self.write("tests/unused.py", "import os\n")
        self.write("tools/untyped.py", untyped)
        output = self.lint(1)
        self.assertRegex(output, r"tests/unused.py:1:.*F401")
        self.assertRegex(output, r"tools/untyped.py:1:.*no-untyped-def")


if __name__ == "__main__":
    support.main()
