"""The parent process, from its command line to its exit code."""

from __future__ import annotations

import contextlib
import json
import os
import signal
import sys
import traceback
from collections.abc import Callable

from .. import _log
from .._connect import connect
from .._headrace import (
    Error,
    Forbidden,
    Invalid,
    Node,
    Timeout,
    Unreachable,
    _check_may_consume,
    _hide_urls_in_process_list,
    _write_or_drop,
)
from .._tasks.app import App
from .._tasks.queues import create_missing
from .._tasks.schedules import define_missing
from . import logs, reloader
from .backlog import BacklogSurvey
from .burst import Burst
from .channel import Assignment
from .cpu_quota import warn_of_cpu_quota
from .errors import UsageError, WorkerError
from .exit_limit import limit_exit
from .file_limit import raise_file_limit
from .foreground import Foreground
from .key_checks import warn_of_several_stores, warn_of_short_retention
from .launcher import Launcher
from .leaves import LeafAdvice, show_stores_to_tasks, with_current_stores
from .loading import load_app
from .new_stores import NewStoreWatch
from .nodes import open_node
from .options import Options, parse
from .outcomes import Outcomes
from .printable import printable
from .queue_names import warn_of_unused_queues
from .relays import relaying
from .service import Service
from .signals import Signals, reset_signals
from .streams import DroppedLines, abandon_blocked_streams, guard_streams
from .supervisor import Supervisor


def main(argv: list[str]) -> int:
    """Runs `headrace worker` with these arguments on the main thread, and returns the exit code."""
    return run(lambda: parse(argv), prepare=lambda node: None, json_errors="--json" in argv)


def run(
    read_options: Callable[[], Options], prepare: Callable[[Node], None], json_errors: bool = False
) -> int:
    """Runs a worker like `main()`. Calls `prepare` with the parent's node before any job runs."""
    _hide_urls_in_process_list()
    code = 1  # Python exits with this code after an unexpected exception.
    try:
        code = _start(read_options, prepare, json_errors)
    except SystemExit as request:
        code = request.code if isinstance(request.code, int) else int(request.code is not None)
        raise
    finally:
        limit_exit(code)
    return code


def _start(
    read_options: Callable[[], Options], prepare: Callable[[Node], None], json_errors: bool
) -> int:
    is_under_reloader = reloader.is_under_reloader()
    try:
        options = read_options()
        guard_streams()
        if is_under_reloader:
            reloader.follow_reloader()
        elif options.reload:
            logs.configure(options.log_level)
            with Signals(signal.SIGCHLD) as signals:
                return reloader.Reloader(options.app, signals).run()
        file_limit = raise_file_limit()
        service = Service(options.http)
        launcher = Launcher(options)
        reset_signals()
        app = _load(options)
        reset_signals()
        logs.configure(options.log_level)
        with service.serving():
            _run(launcher.anchor(options), app, prepare, service, launcher, file_limit)
    except (WorkerError, Error) as error:
        code = _report(error, json_errors)
        is_offline = any(
            isinstance(one, (Unreachable, Timeout)) for one in (error, error.__context__)
        )
        return os.EX_TEMPFAIL if is_offline and is_under_reloader else code
    except KeyboardInterrupt:  # No job has started yet.
        return 128 + signal.SIGINT
    return 0


def _report(error: Exception, as_json: bool) -> int:
    """Prints the error as the other commands of `headrace` do, and returns the exit code."""
    usage = isinstance(error, (UsageError, Invalid))
    if as_json:
        cause = error if isinstance(error, Error) else error.__context__
        other = type(cause).__name__ if isinstance(cause, Error) else "Internal"
        fields = {"code": "Invalid" if usage else other, "message": str(error)}
        line = json.dumps({"error": fields}, ensure_ascii=False, separators=(",", ":"))
    else:
        line = f"headrace worker: {error}" + ("; see: headrace worker --help" if usage else "")
    _write(2, line + "\n")
    return 2 if usage else 1


def _write(descriptor: int, text: str) -> None:
    """Bypasses `sys.stdout` and `sys.stderr`, which the application may have replaced."""
    for stream in (sys.__stdout__, sys.__stderr__):
        with contextlib.suppress(AttributeError, OSError, ValueError):
            stream.flush()  # type: ignore[union-attr]
    with contextlib.suppress(OSError):
        _write_or_drop(descriptor, printable(text).encode(errors="backslashreplace"))


def _load(options: Options) -> App:
    try:
        return load_app(options.app)
    except WorkerError:
        raise
    except Exception:
        _write(2, traceback.format_exc())
        raise WorkerError(f"cannot import {options.app}; see the traceback above") from None


def _run(
    options: Options,
    app: App,
    prepare: Callable[[Node], None],
    service: Service,
    launcher: Launcher,
    first_file_limit: int,
) -> None:
    if options.has_default_processes:
        warn_of_cpu_quota(options.processes)
    for queue in options.repeated_limits:
        _log.warning(
            "worker.limit_repeated",
            "--limit names the queue %s with different numbers, and only the last one, %d, "
            "applies; remove the others",
            queue,
            options.limit[queue],
        )
    if app.eager:
        _log.warning(
            "worker.app_is_eager",
            "%s has eager=True, so enqueue() in other programs runs each job itself and sends none "
            "to this worker; turn off eager in those programs",
            options.app,
        )
    node, child_keywords, stores = open_node(options, app)
    endpoint = (
        node.endpoint if options.data is not None else child_keywords["join"][0].split("@")[-1]
    )
    assignment = Assignment(
        app=options.app,
        folder=launcher.folder,
        path=[str(folder) for folder in sys.path],
        argv=sys.argv,
        environment=_client_environment(options, app, endpoint, child_keywords["migrate"]),
        seeds=stores.seeds if stores else None,
        node_keywords=child_keywords,
        threads=options.threads,
        async_jobs=options.async_jobs,
        max_jobs=options.max_jobs,
        max_memory=options.max_memory,
        limits=options.limit,
        reports_edits=not options.reload,
        drain=options.drain,
        log_level=options.log_level,
        # A leaf needs few files, and some programs that tasks start fail with a high limit.
        file_limit=first_file_limit if child_keywords["leaf"] else None,
    )
    dropped = DroppedLines()
    advice = LeafAdvice(node, uses_leaves=child_keywords["leaf"])

    def assign() -> Assignment:
        return with_current_stores(assignment, node)

    def declare_again() -> None:
        _create_queues(options, app, node)
        app.declare_tasks(node)
        define_missing(app._all_schedules(), node)

    def check() -> None:
        # In the foreground, a task that holds the GIL also holds up this thread.
        service.renew(expires=not options.foreground)
        dropped.report(runner.dropped_lines)
        node._check_credential()
        advice.check()
        new_stores.check()
        if stores is not None and child_keywords["leaf"]:
            stores.save(node)
        if options.foreground:
            show_stores_to_tasks(assignment, node)

    at_end = contextlib.ExitStack()
    at_end.callback(abandon_blocked_streams)
    with Signals(signal.SIGCHLD) as signals, node, service.watching(node), at_end:
        service.set_trouble("the worker has not started its processes yet")
        node._check_authority()
        for topic in app._consumed_tasks:  # Otherwise each child would fail with a traceback.
            _check_may_consume(node, topic)
        if options.burst and child_keywords["leaf"]:
            _check_may_count_jobs(node)
        warn_of_unused_queues(options, app, node)
        _create_queues(options, app, node)
        app.declare_tasks(node)
        warn_of_short_retention(app, node)
        warn_of_several_stores(app, node)
        prepare(node)
        app.declare_schedules(node)
        new_stores = NewStoreWatch(node, declare_again)
        outcomes = Outcomes(node, app, options.drain)
        runner: Foreground | Supervisor
        if options.foreground:
            runner = Foreground(assign(), app, node, signals)
        else:
            # Generated names coincide by chance, and the processes of two workers must differ.
            name = options.name or f"{node.name}-{node.id[:4]}"
            runner = Supervisor(launcher, assign, options.processes, name, signals, outcomes)
        burst = Burst(
            BacklogSurvey(node, app._consumed_tasks, options.queues), options.max_wait, signals
        )

        def on_ready() -> None:
            _announce(options, app, node, endpoint, service)
            if options.burst:
                burst.start(lambda: runner.node_ids)

        with (
            relaying(options, app.table, node),
            contextlib.closing(outcomes),
            contextlib.closing(burst),
        ):
            runner.run(
                on_ready=on_ready,
                on_stop=service.stopping,
                set_trouble=service.set_trouble,
                check=check,
            )
            dropped.report(runner.dropped_lines, at_once=True)
            service.renew(expires=False)
    if options.burst:
        burst.conclude()
    _log.info("worker.stopped", "the worker has stopped")


def _client_environment(
    options: Options, app: App, endpoint: str, migrates: bool
) -> dict[str, str]:
    """Points the clients in a child, such as those of other apps and of forks, at the same node."""
    environment = {}
    if options.node is not None:
        environment["HEADRACE_NODE"] = connect(options.node).endpoint
    elif options.data is not None and app.endpoint is None:
        environment["HEADRACE_NODE"] = endpoint
    elif migrates and app.endpoint is None and not os.environ.get("HEADRACE_NODE"):
        # A client that migrates does not use saved endpoints by itself.
        environment["HEADRACE_NODE"] = connect(credential=options.credential).endpoint
    if options.credential is not None:
        environment["HEADRACE_CREDENTIAL"] = os.path.abspath(options.credential)
    if migrates:
        environment["HEADRACE_MIGRATE"] = "1"
    return environment


def _check_may_count_jobs(node: Node) -> None:
    try:
        node.queues.info()
    except Forbidden:
        raise WorkerError(
            "--burst must count the waiting jobs, which the role worker may not do; leave out "
            "--burst, or use a credential with the role node"
        ) from None
    except Error:  # The burst waits for an owner that is offline.
        pass


def _create_queues(options: Options, app: App, node: Node) -> None:
    """Creates the missing queues that a task or an option names, because a job needs its queue."""
    topics: dict[str, list[str]] = {name: [] for name in (*options.queues, *options.limit)}
    for topic, task in app.tasks.items():
        topics.setdefault(task.options.get("queue") or "default", []).append(topic)
    named = topics.keys() - {"default", *app.queues}  # The app creates its own.
    for name in create_missing(named, node, topics):
        _log.info("worker.queue_created", "created the queue %s with the default options", name)


def _announce(options: Options, app: App, node: Node, endpoint: str, service: Service) -> None:
    tasks = sorted(app._consumed_tasks)
    place = f"has joined {endpoint}" + ("" if node.endpoint else " as a leaf")
    if options.data is not None:
        place = f"stores jobs in {options.data} and listens on {endpoint}"
    sizes = "in the foreground" if options.foreground else f"processes: {options.processes}"
    if not all(task.is_async for task in app._consumed_tasks.values()):
        sizes += f", threads: {options.threads}"
    if any(task.is_async for task in app._consumed_tasks.values()):
        sizes += f", async jobs: {options.async_jobs}"
    if options.queues:
        sizes += f", queues: {','.join(options.queues)}"
    sizes += "".join(f", limit: {queue}={most}" for queue, most in options.limit.items())
    if service.url is not None:
        sizes += f", metrics: {service.url}/metrics"
    service.ready(f"{node.name} {place}", has_store=options.data is not None)
    _log.info(
        "worker.ready",
        "the worker is ready and %s (%s); tasks: %s",
        place,
        sizes,
        ", ".join(tasks),
    )
    if options.json:
        ready = {"name": node.name, "id": node.id, "data": options.data, "listen": node.endpoint}
        if service.url is not None:
            ready["http"] = service.url
        _write(1, json.dumps(ready | {"tasks": tasks}) + "\n")
