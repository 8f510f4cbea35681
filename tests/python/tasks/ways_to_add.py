"""Every way to add the job of a task, on one store with one gateway and one relay."""

from __future__ import annotations

import itertools
import json
import sqlite3
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import headrace
from gateways import Caller, Gateway, add_token
from headrace import outbox
from processes import DEADLINE
from schedule_support import NEVER_SOON
from waiting import first_that, wait_for

Options = Mapping[str, Any]

_numbers = itertools.count(1000)


@dataclass
class Services:
    node: headrace.Node
    db: sqlite3.Connection
    gateway: Gateway
    http: Caller


@contextmanager
def running_services(folder: Path) -> Iterator[Services]:
    secret = add_token(folder / "tokens.toml", "tests")
    with (
        headrace.Node(data=folder / "store") as node,
        Gateway(folder / "tokens.toml", node.endpoint) as gateway,
        closing(
            sqlite3.connect(folder / "app.db", timeout=DEADLINE, check_same_thread=False)
        ) as db,
    ):
        db.execute("PRAGMA journal_mode = WAL")
        outbox.create(db)
        db.commit()
        node.queues["other"].set(rank=1)
        with node.relay(f"sqlite:{folder / 'app.db'}"):
            yield Services(node, db, gateway, gateway.caller(secret))


class Trial:
    """An app of its own, whose task at `topic` gets one job with the options, in one way."""

    def __init__(self, services: Services, way: str, of_job: Options, of_task: Options) -> None:
        self.services, self.node, self.way = services, services.node, way
        self.name = f"app{next(_numbers)}"
        self.app = headrace.App(self.name, node=self.node.endpoint, eager=way == "eager")
        self.options = {name: self._filled(value) for name, value in of_job.items()}
        self.task_options = {name: self._filled(value) for name, value in of_task.items()}
        self.topic = self.task_options.get("name", f"{self.name}.subject")
        self.behave: Callable[[], Any] = lambda: None
        """What the task does for the job with the options."""
        self.runs = 0
        self.other = self.app.task(lambda: None, name=f"{self.name}.other")
        self._cleanup = ExitStack()
        self._cleanup.callback(self.app.close)
        self._cleanup.callback(services.db.rollback)
        self._consume(self.other)

    def close(self) -> None:
        self._cleanup.close()

    def define(self, **options: Any) -> headrace.Task[..., Any]:
        def subject(is_tested: bool = True) -> Any:
            self.runs += is_tested
            return self.behave() if is_tested else None

        self.task = self.app.task(subject, **self.task_options, **options)
        assert self.task.topic == self.topic
        if self.task_options:
            self.app.declare_tasks(self.node)
        if not self.task.is_external:
            self._consume(self.task)
        return self.task

    def in_task(self, function: Callable[[], Any]) -> headrace.TaskHandle[Any]:
        """Calls `function` in a job of its own."""
        task = self.app.task(function, name=f"{self.name}.caller", max_attempts=1)
        self._consume(task)
        return task.enqueue()

    def send(self) -> str:
        """Makes the call that adds the job, and returns the job's ID."""
        return WAYS[self.way](self)

    def add(self) -> str:
        """Also commits the outbox row, if there is one, and waits until the job exists."""
        id = self.send()
        self.services.db.commit()
        if not self.app.eager:
            wait_for(self.stored_jobs, DEADLINE)
        return id

    def stored(self) -> headrace.JobInfo:
        return self.node.jobs.get(self.add())

    def finish(self) -> headrace.TaskInfo:
        return first_that(lambda info: info.done, self.app.job(self.add()).info)

    def stored_jobs(self) -> list[str]:
        return [job.id for job in self.node.jobs.find(topic=self.topic)]

    def _consume(self, task: headrace.Task[..., Any]) -> None:
        self._cleanup.callback(self.node.consume(task.topic, task.run_job, parallel=2).stop)

    def _filled(self, value: Any) -> Any:
        """A function stands for a value that differs between trials."""
        return value(self) if callable(value) else value


def plain(trial: Trial) -> str:
    return trial.define().using(**trial.options).enqueue().id


def batch(trial: Trial) -> str:
    return trial.define().using(**trial.options).enqueue_many([(True,), (False,)])[0].id


def _as_root(trial: Trial, task: headrace.Task[..., Any]) -> headrace.Workflow[Any]:
    return trial.other.bind().then(task.bind()).using(**trial.options)


def root(trial: Trial) -> str:
    return _as_root(trial, trial.define()).enqueue().id


def part(trial: Trial) -> str:
    trial.define().using(**trial.options).bind().then(trial.other.bind()).enqueue()
    return trial.stored_jobs()[0]


def returned(trial: Trial) -> str:
    task = trial.define()
    caller = trial.in_task(lambda: _as_root(trial, task))
    wait_for(lambda: trial.stored_jobs() or caller.info().done, DEADLINE)
    if not trial.stored_jobs():
        caller.result()  # Raises the refusal.
    return trial.stored_jobs()[0]


def schedule(trial: Trial) -> str:
    trial.define(**{"schedule": NEVER_SOON, **trial.options})
    trial.app.declare_schedules(trial.node)
    return trial.node.schedules[trial.topic].run().id


def outbox_job(trial: Trial) -> str:
    return trial.define().using(**trial.options).using(db=trial.services.db).enqueue().id


def outbox_root(trial: Trial) -> str:
    return _as_root(trial, trial.define()).using(db=trial.services.db).enqueue().id


def _post(trial: Trial, path: str, body: object) -> str:
    text = json.dumps(body, default=str).encode()
    with trial.services.http.open(path, text, status=None) as stream:
        answer = json.load(stream.response)
    if stream.response.status == 400:
        raise headrace.Invalid(str(answer))
    return answer["id"]


def gateway_job(trial: Trial) -> str:
    return _post(trial, "/v1/jobs", {"topic": trial.define().topic, **trial.options})


def gateway_root(trial: Trial) -> str:
    parent = {"topic": trial.define().topic, **trial.options}
    return _post(trial, "/v1/workflows", [parent, {"topic": trial.other.topic, "parent": 1}])


WAYS: dict[str, Callable[[Trial], str]] = {
    "plain": plain,
    "batch": batch,
    "root": root,
    "part": part,
    "returned": returned,
    "schedule": schedule,
    "outbox": outbox_job,
    "outbox_root": outbox_root,
    "gateway": gateway_job,
    "gateway_root": gateway_root,
    "eager": plain,
}
