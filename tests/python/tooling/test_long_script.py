"""tools/test --long in a small checkout that has the real scripts, and subjects of its own."""

import os
import re
import shutil
import signal
from pathlib import Path

import pytest
from processes import Process, is_running, run_command
from waiting import wait_for

TOOLS = Path(__file__).resolve().parents[3] / "tools"
SUBJECTS = """
subjects=(waits breaks computes other)
declare -A descriptions=([waits]=. [breaks]=. [computes]=. [other]=.)
regular=(breaks waits) regular_at_idle_priority=(computes) passed=build/long
ran() { echo "$1 $HEADRACE_SEED" >>build/ran; }
prove_waits() { ran waits; }
prove_breaks() { ran breaks; test -e build/mended; true; }
prove_computes() { ran computes; eval "${COMPUTE:-}"; }
prove_other() { ran other; }
"""


class Checkout:
    def __init__(self, root):
        self.root = root
        shutil.copytree(TOOLS / "scripts", root / "tools/scripts")
        shutil.copy(TOOLS / "test", root / "tools")
        (root / "tools/setup").write_text("setup() { :; }; cmake() { :; }\n")
        with open(root / "tools/scripts/testing.sh", "a") as script:
            # At idle priority, a step would wait until all other tests have ended.
            script.write('run_idle() { _measured "${@:2}"; }\n')
        (root / "tests").mkdir()
        (root / "tests/long_proofs.sh").write_text(SUBJECTS)
        (root / ".gitignore").write_text("/build/\n")
        commit = "git -c user.name=Test -c user.email=test@example.invalid commit --no-gpg-sign -mx"
        run_command(["sh", "-c", f"git init && git add . && {commit}"], cwd=root)
        (root / "build").mkdir()

    def run(self, *words, code, **variables):
        """Returns the seed of each subject that has run."""
        ran = self.root / "build/ran"
        ran.write_text("")
        env = {name: value for name, value in os.environ.items() if name != "HEADRACE_SEED"}
        command = [self.root / "tools/test", "--long", *words]
        self.output = run_command(command, env=env | variables, code=code).stdout
        return dict(line.split() for line in ran.read_text().splitlines())


@pytest.fixture
def checkout(tmp_path):
    return Checkout(tmp_path)


def test_a_failed_subject_is_resumed_alone_and_with_the_same_seed(checkout):
    first = checkout.run("regular", code=1)
    assert first.keys() == {"breaks", "waits", "computes"}
    assert checkout.output.endswith("\n2 passed, 1 failed\n")
    (checkout.root / "build/mended").touch()
    assert checkout.run("--resume", "regular", code=0) == {"breaks": first["breaks"]}
    assert checkout.output.endswith("\n3 passed, 0 failed\n")
    again = checkout.run("regular", "computes", code=0)
    assert again.keys() == first.keys()
    assert not again.items() & first.items()


def test_a_change_that_is_not_committed_prevents_resuming(checkout):
    for text in "a draft", "another draft":
        (checkout.root / "new.cc").write_text(text)
        assert checkout.run("--resume", "waits", code=0).keys() == {"waits"}
    assert checkout.run("--resume", "waits", code=0) == {}


def test_a_failure_at_idle_priority_fails_the_search(checkout):
    (checkout.root / "build/mended").touch()
    checkout.run("regular", code=1, COMPUTE="echo a finding; false")
    assert "a finding" in checkout.output
    assert "Failed: computes." in checkout.output


@pytest.mark.slow
def test_each_step_is_charged_its_own_cpu_time(checkout):
    burn = "python3 -c 'import time\nwhile time.process_time() < 1: pass'"
    checkout.run("regular", code=1, COMPUTE=burn)
    cpu = {name: int(cpu) for cpu, name in re.findall(r"\d+ s +(\d+) s  (\w+)", checkout.output)}
    assert (cpu["computes"], cpu["waits"], cpu["in"]) == (1, 0, 1)


def test_an_unknown_subject_is_refused_before_any_other_runs(checkout):
    assert checkout.run("waits", "regulra", code=1) == {}


def test_a_signal_also_ends_the_steps_at_idle_priority(checkout):
    computing = checkout.root / "build/computing"
    env = os.environ | {"COMPUTE": "echo $$ >build/new; mv build/new build/computing; sleep 90"}
    with Process([checkout.root / "tools/test", "--long", "regular"], env=env) as script:
        script.stdout.line_with("wait for the rest")
        wait_for(computing.exists)
        script.send_signal(signal.SIGTERM)
        wait_for(lambda: not is_running(int(computing.read_text())))
