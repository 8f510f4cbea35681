"""What is kept, shown and logged of an exception that ended an attempt at a job."""

from __future__ import annotations

import json
import logging
import os
import sys
import traceback

import headrace
import pytest
from headrace._failure import describe

MOST = 16_000


def read(text: str) -> object:
    return json.loads(text)


def test_a_failed_job_keeps_the_whole_traceback(
    node: headrace.Node, caplog: pytest.LogCaptureFixture
) -> None:
    @node.consumer("work")
    def handler(job: headrace.RunningJob) -> object:
        try:
            return read("{")
        except ValueError as error:
            raise RuntimeError("no such picture") from error

    job = node.jobs.add("work", max_attempts=1)
    with pytest.raises(headrace.JobFailed) as failed:
        job.result(30)
    told = failed.value
    assert (told.id, told.state, told.attempts) == (job.id, "GIVEN_UP", 1)
    info = job.info()
    assert info.traceback == told.traceback
    for part in ("in handler", "in read", "in raw_decode", "The above exception was the direct"):
        assert part in info.traceback
    assert info.traceback.endswith("RuntimeError: no such picture\n")
    assert "\n" not in info.error
    assert info.error.endswith("in handler)")
    assert [found.traceback for found in node.jobs.find()] == [""]
    later = job.future().exception(30)
    assert isinstance(later, headrace.JobFailed)
    assert later.traceback == told.traceback
    if sys.version_info >= (3, 11):
        assert "in raw_decode" in "".join(traceback.format_exception(told))
    attempt, record = [one for one in caplog.records if one.name == "headrace"]
    assert (attempt.levelno, record.levelno) == (logging.WARNING, logging.ERROR)
    assert record.exc_info is not None
    assert job.id in record.getMessage()
    assert "no such picture" in record.getMessage()


def test_the_failure_of_a_job_that_another_waits_for_is_one_line(node: headrace.Node) -> None:
    node.consume("inner", lambda job: read("{"))
    node.consume("outer", lambda job: node.jobs.add("inner", max_attempts=1).result(30))
    outer = node.jobs.add("outer", max_attempts=1)
    with pytest.raises(headrace.JobFailed) as failed:
        outer.result(30)
    error = outer.info().error
    assert "\n" not in error
    assert error.startswith("headrace.JobFailed: job ")
    assert "in raw_decode" in str(failed.value.traceback) or sys.version_info < (3, 11)


NO_UTF8 = os.fsdecode(b"gr\xfc\xdfe.txt")  # as os.listdir() gives it


def test_a_failure_may_name_any_file(node: headrace.Node) -> None:
    @node.consumer("work.*")
    def handler(job: headrace.RunningJob) -> None:
        kind = headrace.Cancel if job.topic == "work.cancelled" else ValueError
        raise kind(f"{NO_UTF8} is no picture")

    cancelled, failed = (
        node.jobs.add(f"work.{how}", max_attempts=1) for how in ("cancelled", "failed")
    )
    for job, state in (cancelled, "ERROR"), (failed, "GIVEN_UP"):
        with pytest.raises(headrace.JobFailed):
            job.result(30)
        info = job.info()
        assert info.state == state
        assert "gr??e.txt is no picture" in info.error
        assert "in handler" in info.traceback


def test_the_line_names_the_programs_own_frame() -> None:
    with pytest.raises(json.JSONDecodeError) as raised:
        read("{")
    line, _ = describe(raised.value, MOST)
    assert line.endswith(f"({__file__}:{read.__code__.co_firstlineno + 1}, in read)")


def test_a_long_traceback_loses_the_frames_of_libraries_first() -> None:
    def deeper(levels: int) -> object:
        return json.loads("{") if levels == 0 else deeper(levels - 1)

    with pytest.raises(json.JSONDecodeError) as raised:
        deeper(2)
    _, whole = describe(raised.value, MOST)
    assert "in raw_decode" in whole
    _, short = describe(raised.value, len(whole) - 1)
    assert "in raw_decode" not in short
    assert "in deeper" in short
    assert short.endswith(whole.splitlines()[-1] + "\n")
    _, shorter = describe(raised.value, 120)
    assert len(shorter.encode()) <= 120
    assert "..." in shorter


def test_what_a_handler_asks_for_is_no_warning(
    node: headrace.Node, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO)

    @node.consumer("work")
    def handler(job: headrace.RunningJob) -> None:
        raise headrace.Cancel("not a picture")

    with pytest.raises(headrace.JobFailed, match="not a picture"):
        node.jobs.add("work").result(30)
    (record,) = [one for one in caplog.records if "not a picture" in one.getMessage()]
    assert max(one.levelno for one in caplog.records) == record.levelno == logging.INFO


@pytest.mark.parametrize(
    ("statement", "expected"),
    [
        ("Retry(after=0)", "its handler asked for another attempt; caused by OSError: refused"),
        ("Retry('no mail') from error", "no mail; caused by OSError: refused"),
        ("Retry('no mail') from None", "no mail"),
        ("GiveUp('no mail') from error", "no mail; caused by OSError: refused"),
        pytest.param(
            "Retry('x' * 9000)",
            f"{'x' * 982}\n  ...\n{'x' * 982}; caused by OSError: refused",
            id="long",
        ),
        pytest.param(
            "ExceptionGroup('all', [Retry('no mail')]) from error",
            "no mail; caused by OSError: refused",
            marks=pytest.mark.skipif("sys.version_info < (3, 11)"),
        ),
        ("TimeoutError from error", "TimeoutError; caused by OSError: refused"),
        ("TimeoutError(error) from error", "TimeoutError: refused"),
    ],
)
def test_the_final_error_keeps_its_cause(
    node: headrace.Node, statement: str, expected: str
) -> None:
    @node.consumer("work")
    def handler(job: headrace.RunningJob) -> None:
        try:
            raise OSError("refused")
        except OSError as error:
            exec(f"from headrace import GiveUp, Retry\nraise {statement}", {"error": error})

    job = node.jobs.add("work", max_attempts=1)
    with pytest.raises(headrace.JobFailed):
        job.result(30)
    assert job.info().error.partition(" (")[0] == expected
