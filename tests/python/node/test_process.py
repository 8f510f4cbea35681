"""What a node does to the process that it is in: its signals, its limits."""

from __future__ import annotations

import resource
import signal
from pathlib import Path

import headrace
from processes import Process, run_script


def test_what_a_handler_starts_can_be_terminated(node: headrace.Node) -> None:
    def run(job: headrace.RunningJob) -> int:
        with Process(["sleep", "30"]) as process:
            return process.stop(timeout=20)

    node.consume("work", run)
    assert node.jobs.add("work").result(25) == -signal.SIGTERM


def test_handlers_have_the_signal_mask_of_the_program(node: headrace.Node) -> None:
    def mask(job: headrace.RunningJob) -> list[int]:
        return sorted(int(number) for number in signal.pthread_sigmask(signal.SIG_BLOCK, []))

    node.consume("work", mask)
    mine = sorted(int(number) for number in signal.pthread_sigmask(signal.SIG_BLOCK, []))
    assert node.jobs.add("work").result(20) == mine


def test_a_signal_that_a_handler_got_ends_a_wait_of_the_main_thread(tmp_path: Path) -> None:
    done = run_script(
        """
        import signal, sys, threading, time, headrace
        sent = 0.0
        def handler(job):
            global sent
            sent = time.monotonic()
            signal.pthread_kill(threading.get_ident(), signal.SIGINT)
        with headrace.Node(data=sys.argv[1]) as node:
            other = node.jobs.add("nobody.runs.this")
            node.consume("work", handler)
            try:
                node.jobs.add("work")
                other.result()
            except KeyboardInterrupt:
                print(time.monotonic() - sent)
        """,
        tmp_path,
    )
    assert done.returncode == 0, done.stderr
    assert float(done.stdout) < 2  # 0.05 on a machine that is not busy


def test_a_node_leaves_the_limit_of_open_files_as_it_is() -> None:
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (soft - 100, hard))
    try:
        with headrace.Node():
            assert resource.getrlimit(resource.RLIMIT_NOFILE) == (soft - 100, hard)
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))
