"""Which files and lines new_code.py gives to the linters. They are scripts here, in a small repository."""

import json
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

# Fails if the word FAULT is in a line that clang-tidy would parse and report.
CLANG_TIDY = r"""
import json, re, sys
parts = json.loads(next(word for word in sys.argv if word.startswith("--line-filter=")).split("=", 1)[1])
ranges = {part["name"][1:]: part["lines"] for part in parts}
files = [sys.argv[sys.argv.index("--") - 1]]
for name in files:
    for number, line in enumerate(open(name), 1):
        files += re.findall('#include "(.+)"', line)
        if "FAULT" in line and (not parts or any(a <= number <= b for a, b in ranges.get(name, []))):
            sys.exit(f"{name}:{number}")
"""
PYTHON_LINTER = '#!/bin/sh\nfor word; do case $word in *.py) ! grep -Hn FAULT "$word" || exit 1;; esac; done\n'
MAIN = "import sys, new_code; new_code.RELEASED = 'released'; sys.exit(new_code.main())"


class NewCodeTest(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.env = {"PATH": f"{self.root}/build:{os.environ['PATH']}", "HOME": str(self.root),
                    "PYTHONPATH": str(Path(__file__).resolve().parent)}
        self.git("init")
        self.append({".gitignore": "build", "src/old.cc": '#include "src/old.h"\nFAULT', "src/old.h": "FAULT", "old.py": "FAULT"})
        self.git("tag", "released", self.commit())
        self.append({"src/newer.cc": "// newer\nFAULT"})
        self.append({
            "tests/tidy/linted.txt": self.commit(),
            "build/batch.cc": '#include "src/old.cc"\n#include "src/newer.cc"',
            "build/compile_commands.json": json.dumps([{"file": f"{self.root}/build/batch.cc", "command": "c++"}]),
            "build/clang-tidy-22": f"#!{sys.executable}{CLANG_TIDY}", "build/ruff": PYTHON_LINTER, "build/mypy": PYTHON_LINTER})

    def append(self, files):
        for name, text in files.items():
            path = self.root / name
            path.parent.mkdir(parents=True, exist_ok=True)
            with path.open("a") as file:
                print(text, file=file)
            path.chmod(0o755)

    def git(self, *words):
        return subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *words],
                              cwd=self.root, env=self.env, check=True, capture_output=True, text=True).stdout.strip()

    def commit(self):
        self.git("add", ".")
        self.git("commit", "-m", "change")
        return self.git("rev-parse", "HEAD")

    def expect(self, code, text, *paths):
        done = subprocess.run([sys.executable, "-Bc", MAIN, "--tools=build", "--build=build", *paths],
                              cwd=self.root, env=self.env, capture_output=True, text=True)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        self.assertIn(text, done.stdout, done.stderr)

    def test_files_of_the_first_release_are_left_alone_even_if_they_move(self):
        self.git("mv", "old.py", "moved.py")
        self.expect(0, "clang-tidy: 0 files")

    def test_only_the_changed_lines_of_an_old_file_count(self):
        self.append({"src/old.cc": "good"})
        self.expect(0, "clang-tidy: 1 files in 1 units")
        self.append({"src/old.cc": "FAULT"})
        self.commit()
        self.expect(1, "src/old.cc:4")

    def test_an_include_selects_a_file_only_together_with_code(self):
        self.append({"src/newer.cc": '#include "src/old.h"'})
        self.expect(0, "clang-tidy: 0 files")
        self.append({"src/newer.cc": "FAULT"})
        self.expect(1, "src/newer.cc:4")

    def test_a_header_is_checked_through_a_source_that_includes_it(self):
        self.append({"src/old.h": "FAULT"})
        self.expect(1, "src/old.h:2")

    def test_a_source_that_no_unit_of_the_build_covers_is_checked_too(self):
        self.append({"src/apart.cc": "FAULT"})
        self.expect(1, "src/apart.cc:1")

    def test_a_source_that_cannot_be_parsed_fails(self):
        self.append({"src/apart.cc": '#include "missing.h"'})
        self.expect(1, "of which 1 failed")

    def test_a_path_selects_whole_files_that_are_newer_than_the_first_release(self):
        self.expect(1, "src/newer.cc:2", "src")

    def test_a_new_python_file_is_checked(self):
        self.append({"new.py": "FAULT"})
        self.expect(1, "new.py:1")


if __name__ == "__main__":
    unittest.main()
