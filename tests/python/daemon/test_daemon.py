"""How a daemon lives: what signals do to it, its file while it runs, what it leaves undone."""

from __future__ import annotations

import fcntl
import os
import pathlib
import signal
import termios

import pytest
from commands import at, complaint
from processes import ANY_PORT, PROGRAM, Daemon, Process, controlled_by, is_running, run
from registrations import kept, publish, register, row, table
from waiting import wait_for


def topics(node: Daemon) -> dict[str, int]:
    """Of its registrations, with the events that each acted on."""
    return {registration["topic"]: registration["acted"] for registration in kept(node)}


def test_a_daemon_reads_the_registrations_of_its_file_again(
    tmp_path: pathlib.Path,
) -> None:
    config = tmp_path / "node.toml"
    config.write_text(table("stays", action="null") + table("goes", action="null"))
    with Daemon("--config", str(config), "--data", str(tmp_path / "data")) as node:
        register(node, "added", "null")
        publish(node, "stays")
        wait_for(lambda: topics(node)["stays"] == 1)

        config.write_text(
            'name = "new"\n' + table("comes", action="null") + table("stays", action="null")
        )
        node.send_signal(signal.SIGHUP)
        assert "1 registrations started, 1 stopped" in node.stderr.line_with("read again")
        assert f"{config}:1: name has changed" in node.stderr.line_with("has changed")
        assert topics(node) == {"added": 0, "comes": 0, "stays": 1}

        for wrong, named in (
            ("name = ", f"{config}:1: "),
            (table("x", action="fly"), "'fly'"),
        ):
            config.write_text(wrong)
            node.send_signal(signal.SIGHUP)
            assert named in node.stderr.line_with("is unchanged")
        assert topics(node) == {"added": 0, "comes": 0, "stays": 1}


def test_a_file_with_too_many_registrations_is_refused(tmp_path: pathlib.Path) -> None:
    config, data = tmp_path / "node.toml", tmp_path / "data"
    too_many = "".join(table(f"topic{n}", action="null") for n in range(257))
    config.write_text(table("stays", action="null"))
    with Daemon("--config", str(config), "--data", str(data)) as node:
        config.write_text(too_many)
        node.send_signal(signal.SIGHUP)
        assert "the limit is 256" in node.stderr.line_with("stay as they were")
        assert topics(node) == {"stays": 0}
    with Process(
        [PROGRAM, "node", "--config", config, "--data", data, "--listen", ANY_PORT]
    ) as again:
        assert again.wait() != 0 and "the limit is 256" in again.log()


def test_a_daemon_without_a_file_outlives_a_hang_up(tmp_path: pathlib.Path) -> None:
    with Daemon("--data", str(tmp_path)) as node:
        node.send_signal(signal.SIGHUP)
        assert "--config" in node.stderr.line_with("SIGHUP")
        assert node.stop() == 0


def test_what_a_file_registers_too_early_is_tried_again(tmp_path: pathlib.Path) -> None:
    later = tmp_path / "later"
    config = tmp_path / "node.toml"
    config.write_text(table("a", action="log", file=f"{later}/log"))
    with Daemon("--config", str(config), "--data", str(tmp_path / "data")) as node:
        assert str(later) in node.stderr.line_with("will retry")
        assert str(later) in row(node, None)["error"]
        later.mkdir()
        node.stderr.line_with("now receives events")
        publish(node, "a")
        wait_for(lambda: row(node, None)["acted"] == 1)
        assert (later / "log").exists()


def test_a_folder_is_no_file_of_a_daemon(tmp_path: pathlib.Path) -> None:
    options = [
        "--config",
        str(tmp_path),
        "--listen",
        ANY_PORT,
        "--data",
        str(tmp_path / "data"),
    ]
    assert f"cannot read {tmp_path}: Is a directory" in complaint("node", *options, code=2)


def test_two_signals_at_once_end_a_daemon_as_one_does(tmp_path: pathlib.Path) -> None:
    began, go, done = (tmp_path / name for name in ("began", "go", "done"))
    with Daemon("--data", str(tmp_path / "data"), "--allow-exec") as node:
        command = f"touch {began}; until [ -e {go} ]; do sleep 0.01; done; touch {done}"
        register(node, "a", "exec", f"command={command}")
        publish(node, "a")
        wait_for(began.exists)
        node.send_signal(signal.SIGINT)  # two of one kind may become one
        node.send_signal(signal.SIGTERM)
        go.touch()
        assert node.wait() == 0
    assert done.exists()


def test_a_later_signal_ends_a_daemon_on_the_spot_and_what_it_runs(tmp_path: pathlib.Path) -> None:
    pids = tmp_path / "pids"
    with Daemon("--data", str(tmp_path / "data"), "--allow-exec") as node:
        command = f"sleep 600 & echo $$ $! >{pids}.part; mv {pids}.part {pids}; wait"
        register(node, "a", "exec", f"command={command}")
        publish(node, "a")
        wait_for(pids.exists)

        def ended() -> bool:
            node.send_signal(signal.SIGTERM)
            return node.returncode is not None

        wait_for(ended)
        assert node.returncode == -signal.SIGTERM  # 0 after the whole drain
        for pid in pids.read_text().split():
            wait_for(lambda pid=pid: not is_running(int(pid)))


@pytest.mark.parametrize("behind", ["", " &"])
def test_a_daemon_ends_with_its_terminal(tmp_path: pathlib.Path, behind: str) -> None:
    ours, theirs = os.openpty()
    pid = tmp_path / "pid"
    node = f"exec {PROGRAM} node --listen {ANY_PORT} --data {tmp_path}/data"
    script = f"echo $$ >{pid}.part; mv {pid}.part {pid}; {node}"
    streams = {"prefix": controlled_by(theirs), "stdout": theirs, "stderr": theirs}
    with Process(["bash", "--norc", "--noprofile", "-i"], **streams) as shell:
        os.set_blocking(ours, False)
        with open(ours, "r+b", buffering=0) as terminal:
            terminal.write(f"sh -c '{script}'{behind}\n".encode())
            screen = bytearray()
            shell.wait_until(lambda: screen.extend(terminal.read() or b"") or b"listen=" in screen)
        os.close(theirs)
        shell.wait()
        wait_for(lambda: not is_running(int(pid.read_text())))


def test_a_daemon_outlives_its_terminal_if_it_is_told_to(tmp_path: pathlib.Path) -> None:
    def ignore() -> None:
        signal.signal(signal.SIGHUP, signal.SIG_IGN)
        fcntl.ioctl(0, termios.TIOCSCTTY, 0)

    ours, theirs = os.openpty()
    options = {"stdin": theirs, "preexec_fn": ignore}
    with Daemon("--data", str(tmp_path), **options) as node:
        os.close(theirs)
        os.close(ours)  # the kernel tells the leader of the session, which it is
        assert "--config" in node.stderr.line_with("SIGHUP")
        assert node.stop() == 0


def test_what_a_registration_leaves_undone_is_told(tmp_path: pathlib.Path) -> None:
    began = tmp_path / "began"
    with Daemon("--data", str(tmp_path / "data"), "--allow-exec") as node:
        number = register(node, "a", "exec", f"command=touch {began}; exec sleep 600")
        for _ in range(3):
            publish(node, "a")
        wait_for(began.exists)
        wait_for(lambda: row(node, number)["offered"] == 3)
        run("register", "remove", str(number), *at(node))
        line = node.stderr.line_with("abandoned an event")
    assert f"registration {number} (exec a) stopped" in line
    assert "dropped 2 buffered events" in line


def test_a_daemon_that_inherited_ignored_signals_sees_its_commands_end(
    tmp_path: pathlib.Path,
) -> None:
    def ignore() -> None:
        signal.signal(signal.SIGCHLD, signal.SIG_IGN)

    with Daemon("--data", str(tmp_path), "--allow-exec", preexec_fn=ignore) as node:
        number = register(node, "a", "exec", "command=exit 3", "timeout=60")
        publish(node, "a")
        wait_for(lambda: row(node, number)["error"] == "the command returned 3")


@pytest.mark.slow
def test_a_daemon_ends_though_an_action_does_not_stop(tmp_path: pathlib.Path) -> None:
    pipe, config = tmp_path / "pipe", tmp_path / "node.toml"
    os.mkfifo(pipe)
    config.write_text(table("t", action="log", file=str(pipe)))
    reader = os.open(pipe, os.O_RDONLY | os.O_NONBLOCK)  # that never reads
    with Daemon("--config", str(config), "--data", str(tmp_path / "data")) as node:
        publish(node, "t", "--payload", "-", input="x" * 200_000)  # more than a pipe holds
        wait_for(lambda: kept(node)[0]["offered"] == 1)
        node.send_signal(signal.SIGTERM)
        assert "exiting without it" in node.stderr.line_with("did not stop")
        assert node.wait() == 0
    os.close(reader)
