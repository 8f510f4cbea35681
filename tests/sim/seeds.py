"""Run many seeds of every scenario of the simulator.

Each scenario runs the seeds from 1 up, the seeds of failed_seeds.txt, and a range of fresh seeds.
HEADRACE_SEED chooses that range, which is otherwise random.
"""

import argparse
import json
import os
import random
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from pathlib import Path

HERE = Path(__file__).resolve().parent
FRESH_FROM = 1_000_000  # No fixed seed is this large.
FRESH_RANGE = 16**9
BATCH = 50  # The number of seeds that one process runs.

# The options for the scenarios under each heading of `headrace-sim --list`.
FAMILIES = {
    "Whole nodes": ("--json",),
    "Membership alone": ("--members", "60"),
    "The replicas of a set alone": (),
}


@dataclass(frozen=True)
class Batch:
    scenario: str
    options: tuple
    first: int
    count: int

    def simulate(self, program):
        command = [program, "--scenario", self.scenario, *self.options]
        command += ["--seed", str(self.first), "--seeds", str(self.count)]
        # A report may quote binary data.
        return subprocess.run(command, capture_output=True, errors="backslashreplace", check=False)


@dataclass(frozen=True)
class Outcome:
    batch: Batch
    failure: str = ""
    idle_seeds: int = 0


def scenarios_of(program):
    """Returns the options of each scenario, by its name."""
    listing = subprocess.run([program, "--list"], capture_output=True, text=True, check=True).stdout
    scenarios = {}
    for section in listing.split("\n\n"):
        heading, *lines = section.splitlines()
        options = FAMILIES[heading.rstrip(":").partition(",")[0]]
        scenarios.update((line.split()[0], options) for line in lines)
    return scenarios


def failed_seeds():
    lines = (HERE / "failed_seeds.txt").read_text().splitlines()
    rows = [line.split() for line in lines if line and not line.startswith("#")]
    return [(scenario, int(seed)) for scenario, seed, *_ in rows]


def plan(scenarios, ranges):
    batches = [
        Batch(scenario, options, start, min(BATCH, first + count - start))
        for scenario, options in scenarios.items()
        for first, count in ranges
        for start in range(first, first + count, BATCH)
    ]
    return batches + [Batch(name, scenarios[name], seed, 1) for name, seed in failed_seeds()]


def run(program, batch):
    done = batch.simulate(program)
    if done.returncode == 0:
        if "--json" not in batch.options:
            return Outcome(batch)
        return Outcome(batch, idle_seeds=json.loads(done.stdout)["figures"]["idle_seeds"])
    # The text report names the seed that failed. A crash has no report, so the range is named too.
    as_text = tuple(option for option in batch.options if option != "--json")
    done = replace(batch, options=as_text).simulate(program)
    lines = (done.stdout + done.stderr).splitlines()
    shown = [line for line in lines if not line.startswith(("holds", "seed "))]
    return Outcome(batch, "\n".join([f"FAILED: {' '.join(done.args)}", *shown]))


def idle_scenarios(outcomes):
    """A seed without a job's run proves little. A restored copy may take a seed's few jobs away."""
    for scenario in sorted({outcome.batch.scenario for outcome in outcomes}):
        own = [outcome for outcome in outcomes if outcome.batch.scenario == scenario]
        idle = sum(outcome.idle_seeds for outcome in own)
        seeds = sum(outcome.batch.count for outcome in own)
        if idle > seeds // 20:
            yield f"FAILED: no job ran in {idle} of {seeds} seeds of the scenario {scenario}"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the path of headrace-sim")
    parser.add_argument("--fixed", type=int, default=0, help="how many seeds from 1 up")
    parser.add_argument("--fresh", type=int, default=0, help="how many fresh seeds")
    arguments = parser.parse_args()

    scenarios = scenarios_of(arguments.program)
    fresh = FRESH_FROM + int(os.environ.get("HEADRACE_SEED", random.randrange(FRESH_RANGE)))
    print(f"{len(scenarios)} scenarios, each with {arguments.fixed} seeds from 1", end="")
    print(f" and {arguments.fresh} seeds from {fresh}" if arguments.fresh else "", flush=True)
    batches = plan(scenarios, [(1, arguments.fixed), (fresh, arguments.fresh)])
    outcomes = []
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        for outcome in pool.map(lambda batch: run(arguments.program, batch), batches):
            outcomes.append(outcome)
            if outcome.failure:
                print(outcome.failure, flush=True)
    idle = list(idle_scenarios(outcomes))
    if any(outcome.failure for outcome in outcomes):
        print(*idle, "Fix each fault, and add its seed to tests/sim/failed_seeds.txt.", sep="\n")
        return 1
    print(*idle or [f"{sum(batch.count for batch in batches)} runs have passed."], sep="\n")
    return 1 if idle else 0


if __name__ == "__main__":
    sys.exit(main())
