"""The process harness shows why a wait has failed, and leaves no process behind."""

import signal
import socket
import sys
from pathlib import Path

import processes
import pytest
from processes import Daemon, Process, Terminal, is_running, reserved_port, run, run_command
from waiting import wait_for

WITH_A_CHILD = ["sh", "-c", "sleep 300 & echo $!; wait"]


def test_a_wait_fails_with_the_output_as_soon_as_the_process_has_ended():
    with Process(["sh", "-c", "echo first; echo why >&2; exit 3"], timeout=3600) as process:
        assert process.line() == "first"
        with pytest.raises(AssertionError, match=r"(?s)has exit code 3.*stderr:\nwhy"):
            process.line()


def test_a_wait_fails_at_its_deadline():
    with Process(["cat"]) as process, pytest.raises(AssertionError, match="cat is running"):
        process.line(timeout=0.01)


def test_all_output_is_there_when_the_process_has_ended():
    with Process(["sh", "-c", "seq 100000; printf end"]) as process:
        assert process.wait() == 0
        assert process.stdout.text().endswith("\n100000\nend")
        assert len(process.stdout.lines()) == 100_000


def test_lines_are_taken_in_their_order():
    with Process(["printf", r"a\nb1\nb2\nc"]) as process:
        assert process.wait() == 0
        assert process.stdout.line_with("b") == "b1"
        assert process.stdout.rest() == "b2\nc"


def test_a_terminal_controls_its_process():
    with Terminal(["env", "--default-signal", "sh", "-c", "echo ready; exec cat"]) as terminal:
        assert terminal.line() == "ready\r"
        terminal.type("\x03")
        assert terminal.wait() == -signal.SIGINT


def test_a_paused_process_can_be_stopped():
    with Process(["cat"]) as process:
        process.pause()
        assert processes.thread_states(process.pid) == {"T"}
        assert process.stop() == -signal.SIGTERM


def test_the_children_of_a_killed_process_end_with_the_block():
    with Process(WITH_A_CHILD) as process:
        child = int(process.line())
        process.kill()
        assert is_running(child)
    wait_for(lambda: not is_running(child))


def test_a_test_that_is_killed_leaves_no_process_behind():
    code = f"import processes; print(processes.Process({WITH_A_CHILD}).line(), flush=True); input()"
    with Process([sys.executable, "-c", code], cwd=Path(processes.__file__).parent) as test:
        child = int(test.line())
        test.kill()
        wait_for(lambda: not is_running(child))


def test_a_command_that_fails_its_test_takes_its_children_with_it(tmp_path):
    def interrupt(*_):
        raise TimeoutError

    script = "sleep 300 & echo $! >child; cat; kill -USR1 $PPID; wait"
    before = signal.signal(signal.SIGUSR1, interrupt)  # pytest-timeout also raises in a handler.
    try:
        with pytest.raises(TimeoutError):
            run_command(["sh", "-c", script], cwd=tmp_path, input="")
    finally:
        signal.signal(signal.SIGUSR1, before)
    wait_for(lambda: not is_running(int((tmp_path / "child").read_text())))


def test_a_child_with_its_own_environment_inherits_the_sanitizer_options(monkeypatch):
    monkeypatch.setenv("TSAN_OPTIONS", "exitcode=66")
    assert "TSAN_OPTIONS=exitcode=66" in run_command(["/usr/bin/env"], env={}).stdout


def test_a_daemon_can_listen_on_a_reserved_port_and_no_plain_socket_can(tmp_path):
    port = reserved_port()
    with Daemon("--data", tmp_path, listen=f"tcp://127.0.0.1:{port}") as daemon:
        run("members", "--node", daemon.endpoint)
    assert daemon.returncode == 0
    with socket.socket() as other, pytest.raises(OSError, match="in use"):
        other.bind(("127.0.0.1", port))
