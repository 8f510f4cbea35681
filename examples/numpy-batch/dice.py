# Rolls two dice 40 million times, in 2,000 jobs on all cores, and adds up the histograms.
import sys

import headrace
import numpy as np
from numpy.typing import NDArray

app = headrace.App("dice")


@app.task(time_limit="1m")
def roll(seed: int) -> NDArray[np.int64]:
    dice = np.random.default_rng(seed).integers(1, 7, size=(2, 20_000))
    return np.bincount(dice.sum(axis=0), minlength=13)


if __name__ == "__main__":
    jobs = roll.enqueue_many((seed,) for seed in range(2000))
    counts = np.zeros(13, dtype=np.int64)
    for done, job in enumerate(jobs, 1):
        counts += job.result()
        if done % 50 == 0:
            print(f"\r[{'#' * (done // 50):40}] {done} jobs", end="", file=sys.stderr, flush=True)
    print(f"\n{counts.sum()} rolls, of which {counts[7] / counts.sum():.1%} are sevens")
