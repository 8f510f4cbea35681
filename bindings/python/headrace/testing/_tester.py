"""Takes the place of the node for all apps during a test."""

from __future__ import annotations

import asyncio
import tempfile
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from typing import TYPE_CHECKING, Any, Literal, TypeVar

from .. import _headrace
from .._headrace import JobFailed, Node, RunningJob, Timeout
from .._job_context import running
from .._reports import WorkflowCounts
from .._sql.workflow_row import make_workflow_row
from .._task_info import TaskInfo
from .._tasks import interception
from .._tasks.interception import LocalApp
from .._tasks.jobs import JobRef
from .._tasks.names import import_modules
from .._tasks.outbox import check_db, job_row
from .._tasks.routes import Call, FollowUpRoute, Options, Route, _specs
from .._types import Params, Seconds
from .._workflow_spec import WorkflowSpec
from ._client import CollectedJobs, IsolatedNode
from ._job import QueuedJob, as_result
from ._runner import Runner
from ._store import MemoryStore
from ._transactions import Watch, awatch, watch
from ._workflows import is_tolerated, parts_first

if TYPE_CHECKING:
    from typing_extensions import Self

_native: Any = _headrace
_Node = TypeVar("_Node", bound=Node)


class AppTester:
    """Collects the jobs that any `App` enqueues inside a `with` block, and runs them on request.

    Values are converted and job hooks run as in a worker. Delays, deadlines, priorities, time
    limits, schedules and worker hooks have no effect.

    A job with `db=` is collected at once instead of
    being written to the outbox, and a rollback removes it. Waiting for a handle's result runs
    that job, and for a workflow all its jobs.
    """

    def __init__(self) -> None:
        self._store = MemoryStore()
        self._runner = Runner(self._store)
        self._cleanup = ExitStack()

    def __enter__(self) -> Self:
        self._cleanup.callback(setattr, interception, "of_test", interception.of_test)
        self._cleanup.callback(self._runner.close)
        interception.of_test = _Interceptor(self._store, self._runner, self._cleanup)
        return self

    def __exit__(self, *exception: object) -> None:
        self._cleanup.close()

    @property
    def jobs(self) -> list[QueuedJob]:
        """The jobs that have not run yet, oldest first, and then the parents that wait."""
        return self._store.queued()

    def run_all(self, *, retry: bool = True) -> list[QueuedJob]:
        """Runs the queued jobs and the jobs that they enqueue on this thread, and returns them.

        A failed attempt is repeated at once, up to `max_attempts`, unless `retry` is `False`. If a
        job does not succeed, the call raises the task's own exception and later jobs stay queued.
        A failure that a parent with `on_failure="run"` receives is not raised.
        """
        jobs = []
        while job := self._store.next_runnable():
            with _passing_failure(job, is_tolerated):
                self._runner.run(job, retry)
            jobs.append(job)
        return jobs

    async def arun_all(self, *, retry: bool = True) -> list[QueuedJob]:
        """The form of `run_all()` for async tests.

        Async tasks run on the test's loop, and other tasks on a thread.
        """
        jobs = []
        await self._store.refresh()
        while job := self._store.next_runnable():
            with _passing_failure(job, is_tolerated):
                await self._runner.arun(job, retry)
            jobs.append(job)
        return jobs


class _Interceptor:
    def __init__(self, store: MemoryStore, runner: Runner, cleanup: ExitStack) -> None:
        self.store = store
        self.runner = runner
        self.cleanup = cleanup
        self._node: Node | None = None
        self._node_lock = threading.Lock()

    def include(self, app: LocalApp) -> None:
        if app not in self.store.apps:
            import_modules(app._include)
        self.store.apps[app] = max(self.store.apps.values(), default=0) + 1

    def route(self, app: LocalApp, db: object, parent: RunningJob | None) -> Route:
        self.include(app)
        return self.new_route(app, db) if parent is None else FollowUpRoute(parent, self.find)

    def new_route(self, app: LocalApp, db: object) -> Route:
        return _MemoryRoute(self, app, db)

    def find(self, id: str) -> JobRef:
        return _MemoryJob(self, id)

    def node(self) -> Node:
        """Opens an isolated node, so that `app.client` cannot reach a developer's daemon."""
        with self._node_lock:
            if self._node is None:
                node = self._open(IsolatedNode)
                real = super(IsolatedNode, node).jobs
                node.collected = CollectedJobs(
                    real, self.store, self.find, lambda: self._open(Node)
                )
                self._node = node
            return self._node

    def _open(self, kind: type[_Node]) -> _Node:
        data = self.cleanup.enter_context(tempfile.TemporaryDirectory(prefix="headrace-"))
        node = kind(data=data, beacon=False)
        self.cleanup.enter_context(node)
        return node


class _MemoryRoute(Route):
    def __init__(self, interceptor: _Interceptor, app: LocalApp, db: object) -> None:
        self._interceptor = interceptor
        self._app = app
        self._db = db

    def add(self, topic: str, params: Params, options: Options) -> JobRef:
        return self.add_many(topic, [(params, options)])[0]

    async def aadd(self, topic: str, params: Params, options: Options) -> JobRef:
        return (await self.aadd_many(topic, [(params, options)]))[0]

    def add_many(self, topic: str, calls: list[Call]) -> list[JobRef]:
        return self._store(self._checked_jobs(topic, calls, is_async=False))

    async def aadd_many(self, topic: str, calls: list[Call]) -> list[JobRef]:
        return await self._astore(self._checked_jobs(topic, calls, is_async=True))

    def add_workflow(self, workflow: WorkflowSpec) -> JobRef:
        return self._store([self._checked_root(workflow, is_async=False)])[0]

    async def aadd_workflow(self, workflow: WorkflowSpec) -> JobRef:
        return (await self._astore([self._checked_root(workflow, is_async=True)]))[0]

    def _checked_jobs(self, topic: str, calls: list[Call], is_async: bool) -> list[QueuedJob]:
        if self._db is None:
            # In a worker, a task has a node instead of a client.
            _native._check_jobs(_specs(topic, calls), running.get() is None)
        else:
            check_db(self._db, is_async, "enqueue")
            for call in calls:
                job_row(topic, *call)
        return [QueuedJob(topic, self._app.tasks[topic], *call) for call in calls]

    def _checked_root(self, workflow: WorkflowSpec, is_async: bool) -> QueuedJob:
        if self._db is not None:
            check_db(self._db, is_async, "enqueue")
            make_workflow_row(workflow)
        return self._interceptor.store.make_workflow(workflow)

    def _store(self, jobs: list[QueuedJob]) -> list[JobRef]:
        db, cleanup = self._db, self._interceptor.cleanup
        return [self._add(job, None if db is None else watch(db, cleanup)) for job in jobs]

    async def _astore(self, jobs: list[QueuedJob]) -> list[JobRef]:
        db, cleanup = self._db, self._interceptor.cleanup
        return [self._add(job, None if db is None else await awatch(db, cleanup)) for job in jobs]

    def _add(self, job: QueuedJob, transaction: Watch | None) -> JobRef:
        stored = self._interceptor.store.add(job, transaction)
        return _MemoryJob(self._interceptor, stored.id, stored is not job and self._db is None)


class _MemoryJob:
    """As with a real handle, a failure arrives as JobFailed. Its cause is the task's exception."""

    def __init__(self, interceptor: _Interceptor, id: str, existed: bool = False) -> None:
        self.id = id
        self.existed = existed
        self._store = interceptor.store
        self._runner = interceptor.runner
        self._find = interceptor.find

    def result(self, timeout: Seconds | None) -> Any:
        job = self._store.get(self.id)
        for each in _runnable_jobs(job):
            with _passing_failure(each):
                self._runner.run(each)
        return _result_of(job)

    async def aresult(self, timeout: Seconds | None) -> Any:
        await self._store.refresh()
        job = self._store.get(self.id)
        while True:
            for each in _runnable_jobs(job):
                with _passing_failure(each):
                    await self._runner.arun(each)
            if job._finished is not None:
                return _result_of(job)
            await asyncio.sleep(0.001)  # Another coroutine is running the job or one of its parts.

    def locate(self, is_late: bool) -> Literal[True]:
        self.result(None)
        return True

    async def alocate(self, is_late: bool) -> Literal[True]:
        await self.aresult(None)
        return True

    def info(self, timeout: Seconds) -> TaskInfo:
        return self._store.get(self.id)._info()

    async def ainfo(self, timeout: Seconds) -> TaskInfo:
        await self._store.refresh()
        return self.info(timeout)

    def stop(self, timeout: Seconds, kill_after: Seconds | None) -> bool:
        return self._store.stop(self._store.get(self.id), "STOPPED", kill_after)

    def change(self, timeout: Seconds, priority: int | None, run_now: bool) -> bool:
        return self._store.change(self._store.get(self.id), priority, run_now)

    def retry(self, timeout: Seconds) -> JobRef:
        return self._find(self._store.retry_one(self._store.get(self.id)).id)

    def latest(self, timeout: Seconds) -> JobRef:
        return self._find(self._store.latest(self._store.get(self.id)).id)

    def workflow_counts(self, timeout: Seconds) -> WorkflowCounts:
        return self._store.workflow_counts(self._store.get(self.id))


def _runnable_jobs(root: QueuedJob) -> Iterator[QueuedJob]:
    """Yields `root` and the jobs that it waits for, as the caller's runs make them ready."""
    while True:
        jobs = list(parts_first(root, lambda job: job._finished is None))
        if not any(job.state == "QUEUED" for job in jobs):
            return
        yield from (job for job in jobs if job.state == "QUEUED")


@contextmanager
def _passing_failure(
    job: QueuedJob, is_handled: Callable[[QueuedJob], bool] = lambda _: True
) -> Iterator[None]:
    """Suppresses the exception with which `job` has failed, if somebody else reports it."""
    try:
        yield
    except Exception as error:
        if error is not job._exception or not is_handled(job):
            raise


def _result_of(job: QueuedJob) -> Any:
    if job.state == "SUCCEEDED":
        return as_result(job._result)
    if job._finished is None:
        what = "is already running" if job.state == "ACTIVE" else "waits for a running part"
        raise Timeout(f"job {job.id} {what}, so this test cannot wait for it")
    failure = JobFailed(f"job {job.id} finished as {job.state}: {job.error}")
    failure.id, failure.state, failure.attempts = job.id, job.state, job.attempts
    raise failure from job._exception
