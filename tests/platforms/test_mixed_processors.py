"""Nodes for arm64 and for this machine work in one cluster. tools/test --long arm64 runs this."""

import json
import os
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest

sys.path.append(str(Path(__file__).parents[1] / "python" / "support"))

from processes import PROGRAM, Daemon, Program, isolate_environment, run
from waiting import wait_for

isolate_environment()

# `char` is unsigned on arm64 and signed on x86, so bytes above 127 would show a wrong assumption.
TEXT = "Grüße aus 東京"
PARAMS = {"text": TEXT, "small": -3, "large": -(2**62), "real": -0.1}


@pytest.fixture
def programs(tmp_path):
    root = os.environ["HEADRACE_ARM64_ROOT"]
    emulated = tmp_path / "headrace"
    program = f"{root}/srv/headrace/build/quick/bin/headrace"
    emulated.write_text(f'#!/bin/sh\nexec {root}/usr/bin/qemu-aarch64 -L {root} {program} "$@"\n')
    emulated.chmod(0o755)
    return {"arm64": emulated, "native": PROGRAM}


@pytest.fixture(params=["arm64 to native", "native to arm64", "arm64 to arm64"])
def pair(request, programs):
    return [programs[name] for name in request.param.split(" to ")]


def test_a_job_and_an_event_cross_between_two_nodes(pair, tmp_path):
    first, second = pair
    with ExitStack() as stack:
        sender = stack.enter_context(Daemon("--data", tmp_path / "data", program=first))
        receiver = stack.enter_context(Daemon("--join", sender.endpoint, program=second))
        here, there = ("--node", sender.endpoint), ("--node", receiver.endpoint)

        stack.enter_context(Program("job", "run", "echo", *there, "--", "cat", program=second))
        add = ("job", "add", "echo", "--payload", "-", "--wait=60", *here)
        assert TEXT in run(*add, input=TEXT, program=first).stdout

        where = ("--where", f"small < 0 AND text = '{TEXT}'")
        reader = stack.enter_context(
            Program("sub", "a.*", "--json", *where, *there, program=second)
        )
        reader.wait_for_log("subscribed")

        def arrives():
            run("pub", "a.b", "--params", json.dumps(PARAMS), *here, program=first)
            return reader.stdout.lines()

        assert json.loads(wait_for(arrives)[0])["params"] == PARAMS


def test_a_store_opens_on_the_other_processor(pair, tmp_path):
    first, second = pair
    with Daemon("--data", tmp_path / "data", program=first) as daemon:
        add = ("job", "add", "echo", "--params", json.dumps(PARAMS), "--node", daemon.endpoint)
        job = run(*add, program=first).stdout.strip()
    with Daemon("--data", tmp_path / "data", program=second) as daemon:
        shown = run("job", "show", job, "--json", "--node", daemon.endpoint, program=second)
    assert json.loads(shown.stdout)["params"] == PARAMS
