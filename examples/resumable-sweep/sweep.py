# Tries 200 pairs of parameters. If you run the script again, it continues the same sweep.
import itertools
import os
import time
from collections.abc import Iterator

import headrace

app = headrace.App("sweep", queues={"gpu": {"keep": "7d"}})


class Model:
    """Stands for a model that is slow to load and fills a GPU."""

    def loss(self, rate: float, depth: int) -> float:
        time.sleep(0.02)
        return (rate - 0.07) ** 2 + (depth - 4) ** 2


models: list[Model] = []


@app.around_worker
def load_model() -> Iterator[None]:
    gpu = str(headrace.process_index())
    os.environ["CUDA_VISIBLE_DEVICES"] = gpu  # Set this before your library first uses CUDA.
    models.append(Model())
    print(f"loaded the model on GPU {gpu}")
    yield
    models.clear()


# For a week, an enqueue with the same arguments returns the first job, unless that has failed.
@app.task(queue="gpu", unique="{rate}/{depth}", unique_for="7d")
def evaluate(rate: float, depth: int) -> float:
    return models[0].loss(rate, depth)


if __name__ == "__main__":
    grid = list(itertools.product([step / 100 for step in range(1, 21)], range(1, 11)))
    losses = [job.result() for job in evaluate.enqueue_many(grid)]
    rate, depth = grid[losses.index(min(losses))]
    print(f"the best of {len(grid)} is rate {rate} with depth {depth}")
