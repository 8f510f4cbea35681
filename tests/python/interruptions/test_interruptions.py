"""Exits, forks, signals and cancellations in the middle of traffic cause no crash and no hang.

HEADRACE_ROUNDS is the number of rounds for each subject, and HEADRACE_SEED the seed of the first.
interruption_rounds.py describes a round.
"""

# ruff: noqa: F811 - Tests name the imported fixtures as parameters.

import os
import random
import re
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import headrace
import pytest
from client_site import hub  # noqa: F401
from processes import run_command
from waiting import wait_for

ROUNDS = int(os.environ.get("HEADRACE_ROUNDS", "3"))
SEED = int(os.environ.get("HEADRACE_SEED", random.randrange(10**9)))
AT_ONCE = min(2, ROUNDS)


def answers(client):
    try:
        client.request("echo", timeout=60)
    except headrace.NotFound:
        return False
    return True


@pytest.fixture(scope="module")
def endpoint(hub):
    """The endpoint of a daemon, whose cluster runs the task `double` and answers at `echo`."""
    with headrace.Node(join=hub.endpoint) as node:
        node.consume("served.double", lambda job: 2 * job.params["n"])
        node.register("echo", lambda event: event.reply())
        with headrace.connect(hub.endpoint) as client:
            wait_for(lambda: answers(client), 60)
        yield hub.endpoint


@pytest.mark.parametrize("subject", ["client", "app", "aio", "worker"])
def test_interruptions_in_the_middle_of_traffic_do_no_harm(subject, endpoint, tmp_path):
    def run(lane):
        seeds = [str(SEED + number) for number in range(lane, ROUNDS, AT_ONCE)]
        done = run_command(
            [sys.executable, Path(__file__).with_name("interruption_rounds.py"), subject, *seeds],
            env=os.environ | {"HEADRACE_NODE": endpoint, "ROUND_APP": f"lane{lane}"},
            cwd=tmp_path,
            code=None,
            timeout=None,  # Each round has a watchdog of its own.
        )
        output = re.sub(r".* was killed by SIGKILL; .*\n", "", done.stderr)  # The round's own kill.
        # Each round announces its seed. Only the seeds before other output are of interest.
        complaints = re.sub(r"(?m)^seed \d+\n(?=seed |\Z)", "", output)
        assert done.returncode == 0 and not complaints, f"seeds from {SEED} on:\n{complaints}"
        assert output.split()[1::2] == seeds

    with ThreadPoolExecutor(AT_ONCE) as pool:
        list(pool.map(run, range(AT_ONCE)))
