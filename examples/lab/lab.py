"""The tasks of the lab. oven.cc runs `measure`, and a Python worker runs the others."""

from dataclasses import dataclass
from statistics import mean

import headrace

app = headrace.App("lab")


@dataclass
class Measurement:
    celsius: int
    ohms: float


@app.task(external=True)
def measure(ohms_at_20: float) -> Measurement:
    """Measures the resistance of a sample in an oven."""
    raise NotImplementedError("oven.cc runs this task")


@app.task
def summarize(measurements: list[Measurement]) -> str:
    ohms = mean(each.ohms for each in measurements)
    celsius = mean(each.celsius for each in measurements)
    return f"{len(measurements)} samples have a mean of {ohms:.1f} ohms at {celsius:.0f} C"


@app.task
def log_temperature(oven: str, celsius: int) -> None:
    """oven.cc adds this job. A job can run twice, which only repeats a line of the logbook."""
    with open("logbook.txt", "a") as logbook:
        print(f"{oven} has reached {celsius} C", file=logbook)
