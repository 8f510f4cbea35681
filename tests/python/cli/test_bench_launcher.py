"""`headrace bench` executes the program headrace-bench from the folder of headrace."""

import json
import shutil
import subprocess

import pytest
from processes import PROGRAM


def call(*command):
    return subprocess.run(command, capture_output=True, text=True, check=False)


@pytest.fixture
def alone(tmp_path):
    """A copy of the program, without headrace-bench."""
    (tmp_path / "a folder").mkdir()
    program = tmp_path / "a folder/headrace"
    shutil.copy(PROGRAM, program)
    yield program
    program.unlink()


def test_a_missing_program_is_named_and_the_completion_still_works(alone):
    done = call(alone, "bench", "jobs", "--json")
    error = json.loads(done.stderr)["error"]
    assert (done.returncode, error["code"]) == (1, "NotFound")
    assert "headrace-bench" in error["message"]
    done = call(alone, "completion", "bash")
    assert (done.returncode, done.stderr) == (0, "")


def test_the_arguments_and_the_exit_code_pass_through_also_behind_a_link(alone, tmp_path):
    bench = alone.with_name("headrace-bench")
    bench.write_text("#!/bin/sh\nprintf '[%s]' \"$@\"; exit 3\n")
    assert "Permission denied" in call(alone, "bench", "jobs").stderr
    bench.chmod(0o755)
    (tmp_path / "link").symlink_to(alone)
    done = call(tmp_path / "link", "--json", "bench", "jobs", "a $b", "")
    assert (done.returncode, done.stdout) == (3, "[--json][jobs][a $b][]")
    assert "has not printed its help" in call(alone, "completion", "bash").stderr


@pytest.mark.ci
@pytest.mark.parametrize("shell", ["bash", "zsh"])
def test_the_completion_has_the_options_of_the_benchmarks(shell):
    assert "--link-mbit" in call(PROGRAM, "completion", shell).stdout


@pytest.mark.ci
def test_a_benchmark_starts_the_program_under_any_name(tmp_path):
    renamed = shutil.copy(PROGRAM, tmp_path / "renamed")
    shutil.copy(f"{PROGRAM}-bench", tmp_path)
    for command in ([renamed, "bench"], [f"{PROGRAM}-bench"]):
        done = call(*command, "backlog", "--status", "--count", "10", "--dir", tmp_path)
        assert done.returncode == 0, done.stderr
