"""What becomes of the events that wait for an action when another takes its place."""

from __future__ import annotations

import pathlib
import signal
from collections.abc import Callable

import pytest
from processes import Daemon, closed_port
from receiving_servers import Hook
from registrations import publish, register, row, table
from waiting import wait_for


def command(folder: pathlib.Path, name: str) -> str:
    """Notes that it begins and, once there is a file `go`, that it ends."""
    wait = f"until [ -e {folder}/go ]; do sleep 0.01; done"
    return f"command=echo {name} >>{folder}/began; {wait}; echo {name} >>{folder}/ended"


def words(file: pathlib.Path) -> list[str]:
    return file.read_text().split() if file.exists() else []


Again = Callable[[Daemon, str, pathlib.Path], int]


def in_another_order(node: Daemon, first: str, _: pathlib.Path) -> int:
    return register(node, "a", "exec", "timeout=100", "sink=true", first)


def with_a_count(node: Daemon, first: str, _: pathlib.Path) -> int:
    return register(node, "a", "exec", "timeout=100", "sink=true", first, "count=3")


@pytest.mark.parametrize("again", [in_another_order, with_a_count])
def test_the_same_words_again_disturb_no_event(tmp_path: pathlib.Path, again: Again) -> None:
    with Daemon("--data", str(tmp_path / "data"), "--allow-exec") as node:
        first = command(tmp_path, "first")
        number = register(node, "a", "exec", first, "sink=true", "timeout=100")
        for _ in range(3):
            publish(node, "a")
        wait_for(lambda: words(tmp_path / "began") and row(node, number)["offered"] == 3)
        assert again(node, first, tmp_path) == number
        assert (row(node, number)["dropped"], row(node, number)["failed"]) == (0, 0)
        (tmp_path / "go").touch()
        wait_for(lambda: len(words(tmp_path / "ended")) == 3)
    assert len(words(tmp_path / "began")) == 3


def test_a_new_command_gets_what_waits_and_lets_the_old_one_end(tmp_path: pathlib.Path) -> None:
    with Daemon("--data", str(tmp_path / "data"), "--allow-exec") as node:
        number = register(node, "a", "exec", command(tmp_path, "old"), "name=x")
        for _ in range(3):
            publish(node, "a")
        wait_for(lambda: words(tmp_path / "began") and row(node, number)["offered"] == 3)
        assert register(node, "b", "exec", command(tmp_path, "new"), "name=x") == number
        publish(node, "a")  # not any more
        publish(node, "b")
        wait_for(lambda: row(node, number)["offered"] == 4)
        (tmp_path / "go").touch()
        wait_for(lambda: row(node, number)["acted"] == 4)
    assert words(tmp_path / "ended") == ["old", "new", "new", "new"]


def test_what_waits_for_a_server_that_is_down_goes_to_the_corrected_one(
    tmp_path: pathlib.Path,
) -> None:
    with Daemon("--data", str(tmp_path)) as node, Hook(200) as hook:
        wrong, right = (
            f"url=http://127.0.0.1:{port}/" for port in (closed_port(), hook.server_port)
        )
        number = register(node, "a", "webhook", wrong, "name=x", "backoff=60")
        for _ in range(3):
            publish(node, "a")
        wait_for(lambda: row(node, number)["offered"] == 3 and row(node, number)["error"])
        register(node, "a", "webhook", right, "name=x")
        wait_for(lambda: row(node, number)["acted"] == 3)
        assert row(node, number)["failed"] == 0
    assert len(hook.posts) == 3


def test_so_does_what_waits_for_an_entry_of_the_file(tmp_path: pathlib.Path) -> None:
    config = tmp_path / "node.toml"
    with Hook(200) as hook:
        wrong, right = (f"http://127.0.0.1:{port}/" for port in (closed_port(), hook.server_port))
        config.write_text(table("a", action="webhook", url=wrong, backoff="60"))
        with Daemon("--config", str(config), "--data", str(tmp_path / "data")) as node:
            for _ in range(3):
                publish(node, "a")
            wait_for(lambda: row(node, None)["offered"] == 3 and row(node, None)["error"])
            config.write_text(table("b", action="null") + table("a", action="webhook", url=right))
            node.send_signal(signal.SIGHUP)
            assert "2 registrations started, 1 stopped" in node.stderr.line_with("read again")
            wait_for(lambda: len(hook.posts) == 3)
