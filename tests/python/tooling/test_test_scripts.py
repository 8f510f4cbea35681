"""The scripts that judge a test run must fail when they should. Real CTest writes the results."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

TESTS = Path(__file__).resolve().parents[2]

SKIPPING_CASES = """
import pytest
def test_runs(): pass
@pytest.mark.parametrize("size", ["very large"])
def test_skips(size): pytest.skip("there is no disk")
"""


def run(*command):
    return subprocess.run(command, capture_output=True, text=True, check=False)


def script(path, text):
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)
    return path


@pytest.fixture
def report(tmp_path):
    """Runs shell commands as CTest entries, and returns the result of report.py."""

    def report(commands, *options, allowed=""):
        entries = ""
        for name, text in commands.items():
            program = script(tmp_path / name, text) if text else tmp_path / "missing"
            entries += f"add_test({name} {program})\n"
            entries += f"set_tests_properties({name} PROPERTIES SKIP_RETURN_CODE 77)\n"
        (tmp_path / "CTestTestfile.cmake").write_text(entries)
        (tmp_path / "allowed").write_text(allowed)
        results = tmp_path / "quick.1.xml"
        run("ctest", "--test-dir", tmp_path, "--output-junit", results)
        return run(
            sys.executable,
            TESTS / "report.py",
            results,
            "--allowed",
            tmp_path / "allowed",
            *options,
        )

    return report


def test_a_failed_test_and_a_missing_program_fail_the_report(report):
    done = report({"good": "true", "bad": "false", "unbuilt": ""})
    assert done.returncode == 1
    assert done.stdout.splitlines() == [
        "Failed: bad in build/quick",
        "Failed: unbuilt in build/quick",
        "1 passed, 2 failed, 0 skipped",
    ]


def test_a_skipped_entry_fails_a_strict_report_unless_the_list_has_it(report):
    commands = {"good": "true", "absent": "echo needs root; exit 77"}
    lenient = report(commands)
    assert lenient.returncode == 0
    assert lenient.stdout == "Skipped: absent (needs root)\n1 passed, 0 failed, 1 skipped\n"
    strict = report(commands, "--strict")
    assert strict.returncode == 1
    assert "absent was skipped (needs root), but is not in allowed" in strict.stdout
    assert report(commands, "--strict", allowed="absent - CI is not root\n").returncode == 0
    assert "has no reason" in report(commands, "--strict", allowed="absent\n").stderr


def test_a_skipped_case_of_pytest_fails_a_strict_report(report, tmp_path):
    (tmp_path / "test_cases.py").write_text(SKIPPING_CASES)
    settings = f"-c {TESTS.parent}/pyproject.toml --rootdir . -q"
    done = report({"cases": f"{sys.executable} -m pytest {settings} test_cases.py"}, "--strict")
    assert done.returncode == 1
    assert "test_cases.py::test_skips[very large] was skipped (there is no disk)" in done.stdout


def test_output_that_ctest_has_shortened_cannot_hide_a_skip(report):
    done = report({"long": "seq 2000; echo 'SKIPPED a case - needs root'"})
    assert done.returncode == 1
    assert "printed too much" in done.stdout


def test_a_run_without_a_passed_test_fails(report):
    assert report({"absent": "exit 77"}).returncode == 1


@pytest.mark.ci
@pytest.mark.parametrize(
    ("fault", "message"),
    [("delete p; return *p;", "heap-use-after-free"), ("return *p + 2147483647;", "ABRT")],
)
def test_a_sanitizer_report_fails_the_run_although_nobody_looks(tmp_path, fault, message):
    (tmp_path / "fault.cc").write_text(f"int main() {{ int* p = new int(1); {fault} }}")
    options = ["-fsanitize=address,undefined", "-fno-sanitize-recover=all"]
    subprocess.run(["c++", *options, "fault.cc", "-o", "fault"], cwd=tmp_path, check=True)
    done = run(TESTS / "sanitized", "sh", "-c", f"{tmp_path}/fault 2>/dev/null; true")
    assert done.returncode == 1
    assert message in done.stdout


def simulator(tmp_path, body):
    """A stand-in with the real list of scenarios, which logs its calls."""
    real = Path(os.environ.get("HEADRACE_BIN", "build/release/bin")).resolve() / "headrace-sim"
    head = f'[ "$1" != --list ] || exec {real} --list\necho "$*" >> {tmp_path}/calls\n'
    return script(tmp_path / "simulator", head + body)


def test_the_seeds_are_fixed_ones_failed_ones_and_fresh_ones(tmp_path, monkeypatch):
    monkeypatch.setenv("HEADRACE_SEED", "77")
    program = simulator(tmp_path, """echo '{"figures": {"idle_seeds": 0}}'""")
    done = run(sys.executable, TESTS / "sim/seeds.py", program, "--fixed", "3", "--fresh", "60")
    assert done.returncode == 0, done.stdout + done.stderr
    calls = [line.split() for line in (tmp_path / "calls").read_text().splitlines()]
    raft = sorted((int(call[-3]), int(call[-1])) for call in calls if call[1] == "raft")
    assert raft[0] == (1, 3)
    assert (4116, 1) in raft
    assert raft[-2:] == [(1_000_077, 50), (1_000_127, 10)]
    assert {"steady", "one-crash"} < {call[1] for call in calls}


@pytest.mark.parametrize(
    ("body", "message"),
    [
        ("echo 'repeat it: a command'; exit 1", "repeat it: a command"),
        ("kill -SEGV $$", "--scenario chaos --seed 1 --seeds 2"),
        ("true", r"no job ran in (\d+) of \1 seeds of the scenario chaos"),
    ],
)
def test_a_seed_that_fails_crashes_or_does_nothing_is_named(tmp_path, body, message):
    figures = """printf '{"figures": {"idle_seeds": %%d}}' %s"""
    all_idle = "shift $(($# - 1)); " + figures % "$1"  # The last argument is the number of seeds.
    chaos = f'if [ "$2" = chaos ]; then {body}; {all_idle}; else {figures % 0}; fi'
    done = run(sys.executable, TESTS / "sim/seeds.py", simulator(tmp_path, chaos), "--fixed", "2")
    assert done.returncode == 1
    assert re.search(message, done.stdout), done.stdout
