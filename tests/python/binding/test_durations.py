"""Every public argument that is a duration takes seconds, a timedelta and text with a unit.

The tests find the arguments in the package's sources and stubs. A new argument is therefore called
without an edit here, and a new class fails until `open_instances()` has an instance of it.
"""

import asyncio
import inspect
import re
import sqlite3
import sys
from concurrent.futures import Future
from contextlib import AsyncExitStack, closing
from datetime import datetime, timedelta, timezone
from itertools import count
from pathlib import Path
from typing import NamedTuple

import aiosqlite
import headrace
import pytest
from headrace import aio, django, outbox, testing
from processes import DEADLINE
from waiting import wait_for

sys.path.append(str(Path(__file__).parents[3] / "tools/reference"))

import python_api

SYNC = python_api.read_package()
ASYNC = python_api.read_modules("aio/*.py")
NAME_OF_A_DURATION = re.compile(
    r"timeout|drain|delay|lease|every|jitter|expires|older_than|interval|ttl"
    r"|keep_(sent|results)|.*(backoff|time_limit|_for|_timeout|_seconds|_within)"
)
# A schedule's `when` is a rule, in which an interval is written "every 5m".
RULES = {"when", "whens", "schedule"}
# These methods wait for running jobs, and end the use of a node.
LAST_METHODS = {"hand_over": 1, "close": 2}


def members(definition, scope):
    found = {}
    for base in definition.bases:
        if inherited := scope.get(base) or SYNC.get(base):
            found |= members(inherited, scope)
    return found | definition.members


def arguments(function, scope):
    """Yields the name and annotation of each argument, and whether the argument is required."""
    for text, default in python_api.parameters(function):
        name, _, annotation = text.partition(": ")
        if options := re.fullmatch(r"Unpack\[(\w+)\]", annotation):
            keywords = members((SYNC | scope)[options[1]], scope)
            yield from ((key, keyword.type, False) for key, keyword in keywords.items())
        elif name.isidentifier():
            yield name, annotation, not default


def public_signatures():
    """Yields a module, a name in that module, a method's name or None, and the arguments."""
    for module in (headrace, outbox, testing, django, aio):
        scope = ASYNC if module is aio else SYNC
        for name in filter(scope.__contains__, module.__all__):
            for function in scope[name].overloads:
                yield module, name, None, list(arguments(function, scope))
            # An async class derives some methods from the class of the same name.
            derived = members(SYNC[name], SYNC) if module is aio and name in SYNC else {}
            for method, member in (derived | members(scope[name], scope)).items():
                is_public = method == "__init__" or not method.startswith("_")
                if is_public and hasattr(getattr(module, name), method):
                    for function in member.overloads:
                        yield module, name, method, list(arguments(function, scope))
    fields = [one for one in SYNC["Durable"].members.values() if one.name != "_"]
    yield headrace, "Durable", "__init__", [(one.name, one.type, not one.value) for one in fields]


def test_every_duration_has_the_same_annotation():
    wrong = [
        f"{module.__name__}.{name}.{method}: {argument}: {annotation}"
        for module, name, method, signature in public_signatures()
        for argument, annotation, _ in signature
        if "Seconds" not in annotation
        and argument not in RULES
        and (NAME_OF_A_DURATION.fullmatch(argument) or re.search("timedelta|float", annotation))
    ]
    assert wrong == []


class Tick(NamedTuple):
    number: int


def nothing():
    pass


async def open_instances(stack, folder, released):
    """Returns an instance of each class that has a duration in a method.

    The running jobs among them end when the future `released` is done.
    """
    node = stack.enter_context(headrace.Node(data=folder / "sync", beacon=False))
    async_node = await stack.enter_async_context(aio.Node(data=folder / "async", beacon=False))
    loop, running = asyncio.get_running_loop(), asyncio.Queue()

    def hold(job):
        loop.call_soon_threadsafe(running.put_nowait, job)
        return released

    async def hold_async(job):
        running.put_nowait(job)
        await asyncio.wrap_future(released)

    node.consume("held", hold)
    async_node.consume("held", hold_async)
    task = headrace.App("shop", node=node.endpoint).task(nothing)
    stack.callback(task.app.client.close)
    ticks = headrace.Channel("ticks", Tick)
    found = [task, task.app, task.enqueue(), task.bind(), ticks]
    for one, connect in (node, headrace.connect), (async_node, aio.connect):
        client = connect(one.endpoint)
        stack.push_async_callback(lambda client=client: settle(client.close()))
        await settle(one.schedules.set("nightly", "@daily", job="t"))
        found += [one, client, one.jobs, one.queues, one.settings, one.schedules, one.replicas]
        found += [one.schedules["nightly"], one.queues["missing"], one.subscribe("quiet")]
        found += [headrace.Channel("quiet", Tick).subscribe(one)]
        found += [await settle(one.jobs.add("waiting"))]  # A stop must not end the running job.
        await settle(one.jobs.add("held"))
        found.append(await asyncio.wait_for(running.get(), DEADLINE))
    return {type(one): one for one in found}


async def settle(result):
    is_wait = inspect.iscoroutine(result) or isinstance(result, (aio.Node, aio.Subscription))
    return await result if is_wait else result


class Caller:
    """Calls a public function with one duration, and with any arguments that it requires."""

    def __init__(self, instances, folder, connection, async_connection):
        self._instances = instances
        self._node = instances[headrace.Node]
        self._async_connection = async_connection
        self._names = (f"name{number}" for number in count())
        self._required = {
            "connect": f"sqlite:{folder / 'outbox.db'}",
            "connection": connection,
            "durable": True,
            "handles": [instances[headrace.TaskHandle]],
            "hosts": ["missing"],
            "id": "ab" * 16,
            "jobs": [{"topic": "t"}],
            "when": "@daily",
            "workflow": headrace.WorkflowSpec({"topic": "t"}),
        }

    async def call(self, module, name, method, required, keywords):
        given = {key: self._argument(key) for key in required} | keywords
        function = getattr(module, name)
        if name == "Transaction":  # A transaction serves only once.
            function = getattr(self._instances[module.Node].transaction(), method)
        elif method not in (None, "__init__"):
            function = getattr(self._instances[function], method)
        if name == "Channel":
            given |= {"target": self._node} | ({"value": Tick(1)} if "value" in given else {})
        if module is outbox and "node" in given:
            given["node"] = self._node
        if module is outbox and inspect.iscoroutinefunction(function):
            given["connection"] = self._async_connection
        if (name, method) == ("Schedules", "set"):
            given["job"] = "t"
        if name == "Jobs" and method in ("stop", "remove", "retry", "change") and not required:
            given["topic"] = "missing"
        if method in ("change", "achange"):
            given["run_now"] = True
        if method == "hand_over":
            given.setdefault("drain", 0)
        if "unique_for" in given:
            given["unique"] = next(self._names)
        if "jitter" in given and "when" not in given:
            given["schedule"] = "@daily"
        by_position = [given.pop(key) for key in ("function", "hook") if key in given]
        if function is django.on_failure:  # Registering the hook would need Django's settings.
            function(**given)
            return
        await self._use(await settle(function(*by_position, **given)))

    def _argument(self, key):
        if key not in ("fn", "function", "hook"):
            return self._required.get(key) or next(self._names)

        def handler(job=None):
            pass

        handler.__name__ = handler.__qualname__ = next(self._names)
        return handler

    async def _use(self, made):
        """Uses what reads its durations only at that point, and closes what the call has opened."""
        if isinstance(made, headrace.Durable):
            self._node.register("t", print, durable=made)
        elif inspect.isroutine(made):  # The call has returned a decorator.
            made(self._argument("fn"))
        elif isinstance(made, (outbox.Relay, aio.Relay)):
            await settle(made.stop())
        elif isinstance(made, (headrace.Node, headrace.Client, aio.Node, aio.Client)):
            await settle(made.close())


def duration_arguments():
    """Returns the arguments of `Caller.call()`, with the name of a duration as the last item."""
    found = [
        (module, name, method, [key for key, _, required in signature if required], argument)
        for module, name, method, signature in public_signatures()
        for argument, annotation, _ in signature
        if "Seconds" in annotation
    ]
    return sorted(found, key=lambda one: LAST_METHODS.get(one[2], 0))


async def outcomes_with(folder, values):
    """Calls each argument with each value. Returns (call, argument, value, error or None)."""
    async with AsyncExitStack() as stack:
        connection = stack.enter_context(closing(sqlite3.connect(":memory:")))
        async_connection = await stack.enter_async_context(aiosqlite.connect(":memory:"))
        outbox.create(connection)
        await outbox.acreate(async_connection)
        released = Future()
        instances = await open_instances(stack, folder, released)
        caller = Caller(instances, folder, connection, async_connection)
        outcomes = []
        for *function, argument in duration_arguments():
            title = f"{function[0].__name__}.{function[1]}.{function[2]}"
            if function[2] in LAST_METHODS and not released.done():
                released.set_result(None)
            for value in values(argument):
                try:
                    await caller.call(*function, {argument: value})
                    outcomes.append((title, argument, value, None))
                except headrace.Error as error:
                    outcomes.append((title, argument, value, error))
        return outcomes


def test_every_duration_refuses_other_values_and_names_the_cause(tmp_path):
    causes = {"soon": "invalid duration '?soon", -1: "-1", b"1s": "found bytes"}
    outcomes = asyncio.run(outcomes_with(tmp_path, lambda _: causes))
    assert len(outcomes) > 200 * len(causes)
    assert [
        (title, argument, value, error)
        for title, argument, value, error in outcomes
        if not isinstance(error, headrace.Invalid)
        or not re.search(f"{argument}.*{causes[value]}", str(error))
    ] == []


@pytest.mark.slow
def test_every_duration_takes_seconds_a_timedelta_and_a_unit(tmp_path):
    def forms(argument):
        millis = 1 if argument in ("timeout", "drain") else 60_000
        return f"{millis}ms", millis / 1000, timedelta(milliseconds=millis)

    # A call may fail for another reason, such as its short timeout or a missing job.
    assert [
        (title, argument, value, error)
        for title, argument, value, error in asyncio.run(outcomes_with(tmp_path, forms))
        if isinstance(error, headrace.Invalid)
    ] == []


def test_a_test_refuses_the_durations_that_a_node_would_refuse():
    app = headrace.App("shop")

    @app.task
    def save(timeout: str) -> bool:
        return headrace.current_job().keep("step", 1, timeout)

    with testing.AppTester():
        assert save.enqueue("1s").result("30s") is True
        with pytest.raises(headrace.Invalid, match="timeout: invalid duration 'soon'"):
            save.enqueue("1s").result("soon")
        with pytest.raises(headrace.JobFailed, match="timeout: invalid duration 'soon'"):
            save.enqueue("soon").result()


@pytest.mark.parametrize("outcome", [headrace.Retry, headrace.HandBack])
@pytest.mark.parametrize(("after", "days"), [("60d", 60), (timedelta.max, 36_525)])
def test_a_delay_of_more_than_32_bits_reaches_the_store(tmp_path, outcome, after, days):
    def handler(job):
        raise outcome(after=after)

    with headrace.Node(data=tmp_path) as node:
        node.consume("t", handler)
        job = node.jobs.add("t")
        wait_for(lambda: job.info().state == "DELAYED")
    with headrace.Node(data=tmp_path) as node:
        left = node.jobs.get(job.id).not_before - datetime.now(timezone.utc)
    assert timedelta(days, hours=-1) < left <= timedelta(days)
