"""A job in a test, and the stand-in for RunningJob that its task sees."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from datetime import datetime, timezone
from typing import Any

from .. import _headrace
from .._headrace import Closed, Invalid, _to_seconds
from .._job_context import AFTER_FAILURE
from .._parts import PartReader
from .._reports import Progress
from .._sql.row import row_id
from .._task_info import TaskInfo, to_json
from .._tasks.interception import LocalTask
from .._tasks.packing import is_packed, unpack
from .._types import JobState, Params, Seconds
from .._values.corrections import KEY as CORRECTIONS
from .._values.metadata import with_order
from .._values.passing import PARTS
from .._workflow_spec import WorkflowSpec
from ._links import Wait

_native: Any = _headrace


def as_result(value: Any) -> Any:
    """Returns a copy of a result, whose dicts keep their order."""
    return as_stored(value, list)


def as_stored(value: Any, arrange: Callable[[Any], list[str]] = sorted) -> Any:
    """Returns a copy of a plain value, as it would come back from a store."""
    if isinstance(value, dict):
        return {key: as_stored(value[key], arrange) for key in arrange(value)}
    if isinstance(value, list | tuple):
        return [as_stored(item, arrange) for item in value]
    if isinstance(value, datetime):
        return value.astimezone(timezone.utc)
    return bytes(value) if isinstance(value, bytearray | memoryview) else value


class QueuedJob:
    """A job that was enqueued during a test."""

    id: str
    """The job's ID."""
    topic: str
    """The job's topic."""
    task: Any
    """The `Task`, or `None` if a task has added the job for another program with `job.add()`."""
    params: dict[str, Any]
    """The arguments by name, in their stored form."""
    options: dict[str, Any]
    """The `JobOptions` from the decorator and from `using()`."""
    state: JobState
    """The job's state."""
    attempts: int
    """The number of failed attempts."""
    error: str | None
    """The error of the last failed attempt."""
    progress: Progress | None
    """The progress that the task reported last."""
    log: list[str]
    """The lines that the task passed to `job.log()`."""
    kept: dict[str, Any]
    """The checkpoints that the task saved."""
    events: list[tuple[str, dict[str, Any]]]
    """The topic and the parameters of each `job.publish()`, once the job has succeeded."""

    def __init__(
        self, topic: str, task: LocalTask | None, params: Params, options: Mapping[str, Any]
    ) -> None:
        self.id = row_id(options.get("id")).replace("-", "").lower()
        self.topic = topic
        self.task = task
        self._payload = bytes(options.get("payload") or b"")
        self._params = self._sent_params = as_stored(dict(params))
        if is_packed(params):
            self._params = as_stored(with_order(unpack(params, self._payload), of_names=True))
        hidden = CORRECTIONS, PARTS, AFTER_FAILURE
        self.params = {name: value for name, value in self._params.items() if name not in hidden}
        self.options = {name: value for name, value in options.items() if name != "payload"}
        # What a repeated add must have in common with this one. A root also has that of its parts.
        self._content = [(topic, repr(self.params), b"" if is_packed(params) else self._payload)]
        self._is_past_window = False  # Of `unique_for`. Time passes only in eager mode.
        self.state = "QUEUED"
        self.attempts = 0
        self.error = None
        self.progress = None
        self.log = []
        self.kept = {}
        self.events = []
        self._added = datetime.now(timezone.utc)
        self._started: datetime | None = None
        self._finished: datetime | None = None
        self._runs = 0
        self._deliveries = 0
        self._generation = 0  # The number of jobs in the chain that led to this job.
        self._origin: Any = None  # In eager mode, the call of enqueue() that runs the job.
        self._result: Any = None
        self._exception: BaseException | None = None
        self._stop_as: JobState | None = None
        self._retried_as: str | None = None
        self._workflow: str | None = None  # The first ID of the root.
        self._parent: QueuedJob | None = None
        self._wait: Wait[QueuedJob] | None = None
        self._on_error: QueuedJob | None = None

    def __repr__(self) -> str:
        return f"<headrace.testing.QueuedJob {self.topic} {self.params!r} {self.state}>"

    @property
    def arguments(self) -> dict[str, Any]:
        """The arguments by name, as the task receives them. Defaults are left out.

        So is the argument that a workflow passes.
        """
        if self.task is None:
            return self.params
        task: LocalTask = self.task
        return task._signature.resolve().decode_by_name(self._params)

    @property
    def result(self) -> Any:
        """The result as a handle returns it. Raises `Invalid` unless the job has succeeded."""
        if self.state != "SUCCEEDED" or self.task is None:
            raise Invalid(f"the job at {self.topic} has no result, because it is {self.state}")
        return self.task._signature.decode_result(as_result(self._result))

    def _part_reader(self) -> PartReader:
        parts = [] if self._wait is None else self._wait.parts
        rows = [part._outcome(index) for index, part in enumerate(parts) if part._finished]
        return PartReader(len(parts), lambda _: (rows, None))

    def _outcome(self, index: int) -> tuple[Any, ...]:
        """Returns the fields of this job's JobPart."""
        error = "" if self.state == "SUCCEEDED" else self.error or ""
        return index, self.id, self.state, as_result(self._result), error, self._finished, None

    def _info(self) -> TaskInfo:
        return TaskInfo(
            id=self.id,
            state=self.state,
            topic=self.topic,
            result=to_json(self._result),
            error=self.error,
            attempt=self.attempts + (self.state == "ACTIVE"),
            progress=self.progress,
            added=self._added,
            started=self._started,
            finished=self._finished,
        )

    def _headers(self) -> dict[str, str]:
        return dict(_native._row_options(self.options).get("headers", {}))


def make_job(spec: Mapping[str, Any], find_task: Callable[[str], LocalTask | None]) -> QueuedJob:
    """Takes an item of `Jobs.add_many()` that has passed a node's checks."""
    options = {name: value for name, value in spec.items() if name not in ("topic", "params")}
    return QueuedJob(spec["topic"], find_task(spec["topic"]), spec.get("params") or {}, options)


class Attempt:
    """Has the members of RunningJob, and collects what commits with the job's success."""

    _has_outputs = False  # No owner node can refuse the outputs.

    def __init__(
        self,
        job: QueuedJob,
        find_task: Callable[[str], LocalTask | None],
        make_workflow: Callable[[WorkflowSpec], QueuedJob],
        is_last: bool,
    ) -> None:
        self.id = job.id
        self.topic = job.topic
        self.params = as_stored(job._params)
        self.payload = memoryview(job._payload)
        self.attempt = job.attempts + 1
        self.is_last_attempt = is_last
        self.deliveries = job._deliveries
        self.added = job._added
        self.key = job.options.get("key")
        self.last_error = job.error
        self.headers = job._headers()
        self._job = job
        self._find_task = find_task
        self._make_workflow = make_workflow
        self._follow_ups: list[QueuedJob] = []
        self._events: list[tuple[str, dict[str, Any]]] = []
        self._checks = _native._run_checks(job.kept)
        self._is_over = False

    @property
    def stopping(self) -> bool:
        return self._job._stop_as is not None

    @property
    def stop_reason(self) -> str | None:
        return "stopped" if self.stopping else None

    _stop_reason = stop_reason

    def mark_complete(self) -> None:
        self._live()

    def _may_have_left_work(self, has_result: bool, /) -> bool:
        return False  # The result of a stopped job is ignored anyway.

    @property
    def kept(self) -> dict[str, Any]:
        kept: dict[str, Any] = as_stored(self._live().kept)
        return kept

    def json(self) -> Any:
        raise Invalid("the job of a task has no payload")

    def progress(self, done: int, of: int | None = None) -> None:
        _native._to_steps(done, "done")
        _native._to_steps(0 if of is None else of, "of")
        self._live().progress = Progress(done, of, None)

    def log(self, line: object) -> None:
        self._live().log.append(str(line))

    def keep(self, name: str, value: Any, timeout: Seconds = 5.0) -> bool:
        _to_seconds(timeout, "timeout")
        self._checks.keep(name, value)
        self._live().kept[name] = as_stored(value)
        return True

    def publish(
        self, topic: str, params: Params | None = None, payload: object = b"", **options: Any
    ) -> str:
        self._live()
        id: str = self._checks.publish(topic, params, payload, **options)
        self._events.append((topic, as_stored(dict(params or {}))))
        return id

    def add(
        self, topic: str, params: Params | None = None, payload: object = b"", **options: Any
    ) -> str:
        return self._add_many([dict(options, topic=topic, params=params, payload=payload)])[0]

    def add_workflow(self, workflow: WorkflowSpec) -> str:
        self._live()
        self._checks.add_workflow(workflow)
        root = self._make_workflow(workflow)
        self._follow_ups.append(root)
        return root.id

    def parts(self, timeout: Seconds | None = 30.0) -> PartReader:
        _to_seconds(0 if timeout is None else timeout, "timeout")
        return self._live()._part_reader()

    def _add_many(self, jobs: list[dict[str, Any]]) -> list[str]:
        self._live()
        self._checks.add_many(jobs)
        made = [make_job(job, self._find_task) for job in jobs]
        self._follow_ups += made
        return [job.id for job in made]

    def _live(self) -> QueuedJob:
        if self._is_over:
            raise Closed(f"this attempt at job {self.id} is over")
        return self._job
