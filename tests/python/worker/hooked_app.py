"""An app with defaults, a queue and a failure hook, whose tasks fail in every way."""

import json
import os
import signal
import time

import headrace

app = headrace.App(
    "site",
    defaults={"queue": "work", "max_attempts": 3, "retry_on": OSError, "backoff": 0},
    queues={"work": {"max_crashes": 1, "backoff": "1h"}},
)


@app.task(key="order-{order}")
def fail(order: int, is_transient: bool = False) -> None:
    raise OSError("reset") if is_transient else ValueError("declined")


@app.task
def crash() -> None:
    os.kill(os.getpid(), signal.SIGKILL)


@app.task(time_limit=0.2, max_attempts=1)
def hang() -> None:
    time.sleep(600)


@app.on_failure
def note(failure: headrace.TaskFailure) -> None:
    with open("failures", "a") as file:
        file.write(json.dumps([failure.id, failure.state, failure.attempts, failure.error]) + "\n")
