"""In each way to add a job, each option takes effect, is refused, or causes a warning."""

from __future__ import annotations

import re
import uuid
import warnings
from collections.abc import Callable, Collection, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from dataclasses import dataclass, field
from datetime import datetime, timedelta, timezone
from typing import Any

import headrace
import pytest
from headrace._task_options import TASK_KEYWORDS, USING_KEYWORDS
from processes import DEADLINE
from waiting import first_that, wait_for
from ways_to_add import WAYS, Options, Services, Trial, running_services

Check = Callable[[Trial], None]

FAR = datetime(2096, 1, 1, tzinfo=timezone.utc)
HOUR = timedelta(hours=1)

EAGER = {"eager"}
SCHEDULE = {"schedule"}
OUTBOX = {"outbox", "outbox_root"}
GATEWAY = {"gateway", "gateway_root"}
NESTED = {"part", "returned"}
ROOTS = {"root", "returned", "outbox_root", "gateway_root"}


@dataclass(frozen=True)
class Row:
    """`check` adds the job and sees the effect, in each way that neither refuses nor warns."""

    options: Options
    check: Check
    refused: Collection[str] = ()
    warns: Collection[str] = ()
    of_task: Options = field(default_factory=dict)


def is_stored(name: str) -> Check:
    def check(trial: Trial) -> None:
        assert getattr(trial.stored(), name) == trial.options[name]

    return check


def is_an_hour_after_the_add(name: str) -> Check:
    def check(trial: Trial) -> None:
        began = datetime.now(timezone.utc)
        job = trial.stored()
        if trial.way in OUTBOX:  # The hour counts from the enqueue, which precedes the relay's add.
            assert began - timedelta(milliseconds=1) <= getattr(job, name) - HOUR <= job.added
        else:
            assert getattr(job, name) - job.added == HOUR

    return check


def is_in_the_schedule(name: str) -> Check:
    def check(trial: Trial) -> None:
        trial.add()
        assert getattr(trial.node.schedules[trial.topic].info(), name) == trial.options[name]

    return check


def has_the_times(trial: Trial) -> None:
    trial.add()
    assert trial.node.schedules[trial.topic].next == [FAR + HOUR]


def has_the_tag(trial: Trial) -> None:
    assert "urgent" in trial.stored().tags


def has_the_id(trial: Trial) -> None:
    assert trial.finish().id == trial.options["id"]


def has_the_topic(trial: Trial) -> None:
    job = trial.finish()
    assert (job.topic, job.state) == (f"{trial.name}.renamed", "SUCCEEDED")


def is_at_least_as_durable(trial: Trial) -> None:
    """A job in an added workflow, a schedule or a row has the level disk."""
    is_as_given = trial.way in ("plain", "batch", "returned", "gateway")
    assert trial.stored().level == (trial.options["level"] if is_as_given else "disk")


def gives_the_headers(trial: Trial) -> None:
    trial.behave = lambda: headrace.current_job().headers["user"]
    assert trial.finish().result == "ada"


def raising(exception: Exception) -> Callable[[], None]:
    def behave() -> None:
        raise exception

    return behave


def gives_up_after(runs: int, exception: Exception) -> Check:
    def check(trial: Trial) -> None:
        trial.behave = raising(exception)
        assert (trial.finish().state, trial.runs) == ("GIVEN_UP", runs)

    return check


def retries_in_about_an_hour(trial: Trial) -> None:
    trial.behave = raising(OSError())
    job = first_that(lambda job: job.error, trial.node.jobs.handle(trial.add()).info)
    assert HOUR / 2 < job.not_before - job.added < 2 * HOUR


def retries_without_doubling(trial: Trial) -> None:
    """A doubled pause would be hours long at the last attempt."""
    trial.task_options["max_attempts"] = 25
    gives_up_after(25, headrace.Retry())(trial)


def asks_to_stop(reason: str) -> Check:
    def check(trial: Trial) -> None:
        reasons = []
        trial.behave = lambda: reasons.append(wait_for(lambda: headrace.current_job().stop_reason))
        trial.add()
        assert wait_for(lambda: reasons, DEADLINE)[0] == reason

    return check


def is_duplicate(trial: Trial) -> bool:
    """Adds from another thread, because a task passes its key on to the jobs that it enqueues."""
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(trial.task.using(unique="once").enqueue, False).result().existed


def holds_unique_while_running(holds: bool) -> Check:
    def check(trial: Trial) -> None:
        trial.behave = lambda: is_duplicate(trial)
        assert trial.finish().result is holds

    return check


def holds_unique_after_a_failure(holds: bool) -> Check:
    def check(trial: Trial) -> None:
        trial.behave = raising(headrace.GiveUp())
        assert (trial.finish().state, is_duplicate(trial)) == ("GIVEN_UP", holds)

    return check


def holds_the_key_for_its_workflow(trial: Trial) -> None:
    trial.behave = trial.other.using(delay="1h").bind
    first_that(lambda job: job.parts, trial.node.jobs.handle(trial.add()).info)
    same_key = trial.other.using(key=trial.options["key"]).enqueue()
    trial.other.enqueue().result(DEADLINE)
    assert same_key.info().state == "QUEUED"


def waits_for_the_commit(trial: Trial) -> None:
    id = trial.send()
    assert trial.services.db.in_transaction and trial.stored_jobs() == []
    trial.services.db.commit()
    assert wait_for(trial.stored_jobs, DEADLINE)[0] == id


def outlives_a_failed_task(trial: Trial) -> None:
    def add_and_fail() -> None:
        trial.send()
        raise headrace.GiveUp

    with suppress(headrace.JobFailed):
        trial.in_task(add_and_fail).result(DEADLINE)
    wait_for(lambda: trial.runs, DEADLINE)


def reaches_another_program(trial: Trial) -> None:
    consumer = trial.node.consume(trial.topic, lambda job: "from outside")
    assert trial.finish().result == "from outside"
    consumer.stop()


def stored_row(name: str, value: Any, **outcomes: Any) -> Row:
    return Row({name: value}, is_stored(name), **{"warns": EAGER, **outcomes})


def schedule_row(name: str, value: Any, check: Check | None = None) -> Row:
    return Row({name: value}, check or is_in_the_schedule(name), refused=WAYS.keys() - SCHEDULE)


def unique_row(options: Options, check: Check) -> Row:
    return Row({"unique": "once", **options}, check, refused=NESTED)


def task_row(options: Options, check: Check, warns: Collection[str] = ()) -> Row:
    return Row({}, check, warns=warns, of_task=options)


def own_key(trial: Trial) -> str:
    return trial.name


# A name with a second word is a further kind of value for the same option.
TABLE = {
    "priority": stored_row("priority", 9),
    "queue": stored_row("queue", "other"),
    "key": stored_row("key", own_key),
    "title": stored_row("title", "Emma"),
    "correlation_id": stored_row("correlation_id", "request 7"),
    "tags": Row({"tags": ["urgent"]}, has_the_tag, warns=EAGER),
    "headers": Row({"headers": {"user": "ada"}}, gives_the_headers),
    "id": Row({"id": lambda _: uuid.uuid4().hex}, has_the_id, {"batch", *NESTED, *SCHEDULE}),
    "max_attempts": Row({"max_attempts": 2}, gives_up_after(2, headrace.Retry(after=0))),
    "level": Row({"level": "os"}, is_at_least_as_durable, warns=EAGER),
    "level memory": Row(
        {"level": "memory"}, is_at_least_as_durable, {*ROOTS, *NESTED, *OUTBOX}, EAGER
    ),
    "delay": Row({"delay": "1h"}, is_an_hour_after_the_add("not_before"), warns=EAGER),
    "not_before": stored_row("not_before", FAR, refused=SCHEDULE),
    "expires": Row({"expires": "1h"}, is_an_hour_after_the_add("expires"), warns=EAGER),
    "expires time": stored_row("expires", FAR, refused=SCHEDULE),
    "deadline": Row({"deadline": "1h"}, is_an_hour_after_the_add("deadline"), warns=EAGER),
    "deadline time": stored_row("deadline", FAR, refused=SCHEDULE),
    "time_limit": Row({"time_limit": 0.01}, asks_to_stop("time_limit"), warns=EAGER),
    "soft_time_limit": Row({"soft_time_limit": 0.01}, asks_to_stop("soft_time_limit"), warns=EAGER),
    "key_until": Row(
        {"key": own_key, "key_until": "done"}, holds_the_key_for_its_workflow, ROOTS, EAGER
    ),
    "unique": unique_row({}, holds_unique_while_running(True)),
    "unique_until": unique_row({"unique_until": "Started"}, holds_unique_while_running(False)),
    "unique_for": unique_row({"unique_for": "1h"}, holds_unique_after_a_failure(False)),
    "unique_after": unique_row(
        {"unique_for": "1h", "unique_after": "any"}, holds_unique_after_a_failure(True)
    ),
    # Only using() has these options.
    "db": Row(
        {"db": lambda trial: trial.services.db},
        waits_for_the_commit,
        refused=NESTED | SCHEDULE | GATEWAY | EAGER,
    ),
    "now": Row({"now": True}, outlives_a_failed_task, NESTED | SCHEDULE | GATEWAY | OUTBOX),
    # These options belong to the task, and apply to each job of its topic.
    "name": task_row({"name": lambda trial: f"{trial.name}.renamed"}, has_the_topic),
    "external": task_row({"external": True}, reaches_another_program, EAGER),
    "retry_on": task_row({"retry_on": [KeyError]}, gives_up_after(1, OSError())),
    "backoff": task_row({"backoff": "1h", "max_backoff": "9h"}, retries_in_about_an_hour, EAGER),
    "max_backoff": task_row(
        {"backoff": 0.001, "max_backoff": 0.001}, retries_without_doubling, EAGER
    ),
    # These options belong to the task's schedule.
    "schedule": schedule_row("schedule", FAR + HOUR, has_the_times),
    "tz": schedule_row("tz", "Europe/Berlin"),
    "catch_up": schedule_row("catch_up", "all"),
    "overlap": schedule_row("overlap", "queue"),
    "jitter": schedule_row("jitter", 5),
    "failover": schedule_row("failover", False),
}


def option_of(row_name: str) -> str:
    return row_name.partition(" ")[0]


@pytest.fixture(scope="module")
def services(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Services]:
    with running_services(tmp_path_factory.mktemp("pairs")) as running:
        yield running


def test_each_option_has_a_row() -> None:
    """USING_KEYWORDS has the options of core/call/job/job_options.cc."""
    assert {option_of(name) for name in TABLE} == {*USING_KEYWORDS, *TASK_KEYWORDS}
    for name, row in TABLE.items():
        assert option_of(name) in {*row.options, *row.of_task}
        assert {*row.refused, *row.warns} <= WAYS.keys()


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize("name", TABLE)
def test_an_option_takes_effect_or_is_refused_or_warns(
    name: str, way: str, services: Services, caplog: pytest.LogCaptureFixture
) -> None:
    row = TABLE[name]
    with (
        closing(Trial(services, way, row.options, row.of_task)) as trial,
        warnings.catch_warnings(record=True) as caught,
    ):
        warnings.simplefilter("always", RuntimeWarning)

        def warnings_of_option() -> list[str]:
            logged = [*caplog.messages, *services.gateway.log().splitlines()]
            texts = [*logged, *(str(one.message) for one in caught)]
            option = re.compile(rf"\b{option_of(name)}(=|,| \(first noticed)")
            return [text for text in texts if trial.topic in text and option.search(text)]

        if way in row.refused:
            errors = headrace.Invalid, headrace.JobFailed, TypeError
            with pytest.raises(errors, match=rf"\b({'|'.join(row.options)})\b"):
                trial.add()
            assert trial.stored_jobs() == []
        elif way in row.warns:
            trial.add()
            wait_for(warnings_of_option, DEADLINE, "a warning")
        else:
            row.check(trial)
            assert warnings_of_option() == []
