"""tools/lint must give clang-tidy the files that have changed, and must report its verdict."""

import os
import re
import subprocess
from pathlib import Path

import pytest

TOOLS = Path(__file__).resolve().parents[3] / "tools"
OTHER_PROGRAMS = ("clang-format-16", "shellcheck", "tsc", "pkg-config")
NEW_FILES = ("core/a/new.cc", "core/a/other.cc", "core/b/new.cc", "core/b/new.h")


class Checkout:
    """A small repository, in which programs that only record their input replace the linters."""

    def __init__(self, root):
        self.root = root
        self.git("init", "--quiet")
        self.write(".gitignore", "/build/\n/tools/\n")
        first_release = self.commit("core/a/old.cc", ".clang-tidy")
        tidied = self.commit(*NEW_FILES)
        script = (TOOLS / "lint").read_text()
        script = re.sub(r"(?m)^since=.*", f"since={first_release}", script)
        script = re.sub(r"(?m)^tidied=.*", f"tidied={tidied}", script)
        script = re.sub(r"(?m)^releases=.*", "releases=()", script)
        self.write("tools/lint", script)
        self.write("tools/scripts/steps.sh", (TOOLS / "scripts/steps.sh").read_text())
        for name in (*OTHER_PROGRAMS, "python"):
            self.program(name, "")
        self.program("clang++-16", "cat")
        self.program("clang-tidy-16", 'cat "$1" >>build/read')

    def git(self, *words):
        command = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *words]
        return subprocess.check_output(command, cwd=self.root, text=True).strip()

    def write(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open("a") as file:
            file.write(text)
        return path

    def program(self, name, text):
        self.write(f"build/venv/bin/{name}", f"#!/bin/sh\n{text}\n").chmod(0o755)

    def commit(self, *names):
        for name in names:
            self.write(name, "HEADRACE_GUARDED_BY\n")  # The analysis of locks needs one use.
        self.git("add", ".")
        self.git("commit", "--no-gpg-sign", "--message", "Change files")
        return self.git("rev-parse", "HEAD")

    def lint(self, *options):
        path = f"{self.root}/build/venv/bin:{os.environ['PATH']}"
        return subprocess.run(
            ["bash", self.root / "tools/lint", *options],
            env=os.environ | {"PATH": path},
            capture_output=True,
            text=True,
            check=False,
        )

    def tidied(self, *options):
        read = self.write("build/read", "")
        done = self.lint(*options)
        assert done.returncode == 0, done.stdout + done.stderr
        return sorted(re.findall(r'#include "(.*)"', read.read_text()))


@pytest.fixture
def checkout(tmp_path):
    return Checkout(tmp_path)


@pytest.mark.parametrize(
    ("changed", "read"),
    [
        ("README.md", []),
        ("core/a/new.cc", ["core/a/new.cc"]),
        ("core/a/old.cc", []),
        ("core/b/new.h", ["core/b/new.h"]),
        (".clang-tidy", ["core/a/new.cc", "core/a/other.cc", "core/b/new.cc"]),
    ],
)
def test_clang_tidy_reads_the_new_files_that_have_changed(checkout, changed, read):
    checkout.commit(changed)
    assert checkout.tidied() == read


def test_clang_tidy_reads_a_file_that_is_not_committed(checkout):
    checkout.write("core/c/draft.cc", "")
    assert checkout.tidied() == ["core/c/draft.cc"]


def test_clang_tidy_reads_all_sources_on_request(checkout):
    assert checkout.tidied("--all") == ["core/a/new.cc", "core/a/other.cc", "core/b/new.cc"]


def test_a_finding_of_clang_tidy_fails_the_linters(checkout):
    checkout.program("clang-tidy-16", "echo a finding; exit 1")
    done = checkout.lint("--all")
    assert done.returncode == 1
    assert "a finding" in done.stderr
