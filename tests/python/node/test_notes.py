"""What a node has to say reaches the program's log."""

from __future__ import annotations

import logging
import sys
import threading
from collections.abc import Callable

import headrace
import pytest
from expectations import records
from processes import run_script
from waiting import wait_for


def test_two_nodes_of_one_name_are_a_warning_and_a_meeting_is_information(
    caplog: pytest.LogCaptureFixture,
) -> None:
    caplog.set_level(logging.INFO)
    with headrace.Node(name="same") as one, headrace.Node(name="same", join=one.endpoint) as two:
        wait_for(lambda: len(records(caplog, logging.WARNING)) == 2)
        wait_for(lambda: len(records(caplog, logging.INFO)) == 2)
        ids = {one.id, two.id}
    for text in records(caplog, logging.WARNING):
        assert text.startswith("same: node ") and "has this node's name" in text
    assert {text.split("(")[1].split(")")[0] for text in records(caplog, logging.INFO)} == ids


def test_records_of_the_node_and_of_the_package_carry_a_code(
    caplog: pytest.LogCaptureFixture, pair: tuple[headrace.Node, headrace.Node]
) -> None:
    caplog.set_level(logging.INFO)
    owner, joined = pair
    joined.consume("work", lambda job: 1 / 0)
    owner.jobs.add("work", max_attempts=1)
    expected = {
        ("member.met", logging.INFO),
        ("member.duplicate_name", logging.WARNING),
        ("job.handler_failed", logging.WARNING),
    }

    def codes() -> set[tuple[str, int]]:
        ours = [one for one in caplog.records if one.name == "headrace"]
        return {(vars(one)["headrace_code"], one.levelno) for one in ours}

    with headrace.Node(name="owner", join=owner.endpoint):
        wait_for(lambda: codes() >= expected)


def test_warnings_show_by_default_and_information_does_not() -> None:
    ran = run_script(
        """
        import headrace
        with headrace.Node(name="same") as one:
            with headrace.Node(name="same", join=one.endpoint) as two:
                two.wait_ready(20)
                one.wait_ready(20)
        """
    )
    assert ran.returncode == 0, ran.stderr
    lines = ran.stderr.splitlines()
    assert len(lines) == 2, ran.stderr
    assert all(line.startswith("same: node ") for line in lines)


class Handler(logging.Handler):
    def __init__(self, act: Callable[[], None]) -> None:
        super().__init__()
        self.act = act

    def emit(self, record: logging.LogRecord) -> None:
        self.act()


def test_a_log_that_hangs_holds_up_no_node() -> None:
    entered, go = threading.Event(), threading.Event()

    def hang() -> None:
        entered.set()
        go.wait(60)

    handler = Handler(hang)
    logging.getLogger("headrace").addHandler(handler)
    try:
        with (
            headrace.Node(name="same") as one,
            headrace.Node(name="same", join=one.endpoint) as two,
        ):
            assert entered.wait(20)
            heard = threading.Event()
            two.register("t", lambda event: heard.set())
            one.wait_listener("t", 20)
            one.publish("t")
            assert heard.wait(20)
            go.set()
    finally:
        go.set()
        logging.getLogger("headrace").removeHandler(handler)


def test_a_filter_of_the_log_that_raises_is_reported_and_harms_no_node(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    reported: list[str] = []
    monkeypatch.setattr(sys, "unraisablehook", lambda args: reported.append(str(args.exc_value)))

    def refuse(record: logging.LogRecord) -> bool:
        raise LookupError("no filter")

    logging.getLogger("headrace").addFilter(refuse)
    try:
        with (
            headrace.Node(name="same") as one,
            headrace.Node(name="same", join=one.endpoint) as two,
        ):
            wait_for(lambda: reported == ["no filter"] * 2)
            two.wait_ready(20)
    finally:
        logging.getLogger("headrace").removeFilter(refuse)


def test_the_failure_of_an_event_callback_is_told_once(
    caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    reported: list[object] = []
    monkeypatch.setattr(sys, "unraisablehook", reported.append)
    with headrace.Node() as node:
        node.register("t", lambda event: 1 // 0)
        node.publish("t")
        wait_for(lambda: reported)
    assert [one for one in caplog.records if one.name == "headrace"] == []


@pytest.mark.slow
@pytest.mark.parametrize("handler", ["logging.StreamHandler()", "Slow()", "Publishing()"])
def test_a_program_may_end_while_notes_come(handler: str) -> None:
    ran = run_script(
        f"""
        import logging, sys, threading, time
        import headrace

        class Slow(logging.Handler):
            def emit(self, record):
                time.sleep(0.3)

        class Publishing(logging.Handler):
            def emit(self, record):
                try:
                    nodes[0].publish("log", {{"text": record.getMessage()}})
                except headrace.Closed:
                    pass

        log = logging.getLogger("headrace")
        log.setLevel(logging.INFO)
        nodes = [headrace.Node(name="same")]
        log.addHandler({handler})
        for _ in range(6):
            nodes.append(headrace.Node(name="same", join=nodes[0].endpoint))
        sys.exit(3)
        """,
        timeout=40,
    )
    assert ran.returncode == 3, ran.stderr
    assert "Traceback" not in ran.stderr


@pytest.mark.slow
def test_a_program_that_restarts_after_a_kill_does_not_warn_of_its_own_name(node) -> None:
    code = """
        import os, signal, sys
        import headrace
        with headrace.Node(name="scanner", join=sys.argv[1]) as scanner:
            scanner.wait_ready(20)
            if sys.argv[2] == "killed":
                os.kill(os.getpid(), signal.SIGKILL)
        """
    assert run_script(code, node.endpoint, "killed").returncode == -9
    restarted = run_script(code, node.endpoint, "closed")
    assert (restarted.returncode, restarted.stderr) == (0, "")
