"""Registrations that a daemon keeps: `headrace register`, the daemon's file, and each action for real."""

from __future__ import annotations

import email
import email.policy
import json
import os
import pathlib
import re
import signal
import socket
from collections.abc import Iterator
from typing import Any

import pytest

import headrace
from commands import at, complaint
from processes import ANY_PORT, PROGRAM, Daemon, closed_port, is_running, reserved_port, run
from receiving_servers import Hook
from registrations import kept, lines_of, publish, register, restarted, row
from waiting import wait_for

ROOT = pathlib.Path(__file__).resolve().parents[3]


@pytest.fixture(scope="module")
def daemon(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Daemon]:
    data = str(tmp_path_factory.mktemp("keeper"))
    with Daemon("--name", "keeper", "--data", data) as node:
        yield node


@pytest.fixture(scope="module")
def runner(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Daemon]:
    """One that runs commands for its clients."""
    data = str(tmp_path_factory.mktemp("runner"))
    with Daemon("--name", "runner", "--allow-exec", "--data", data) as node:
        yield node


def test_a_registration_outlives_a_killed_daemon_until_it_is_removed(
    tmp_path: pathlib.Path,
) -> None:
    data = tmp_path / "data"
    log = data / "log" / "seen"
    with Daemon("--data", str(data)) as first:
        number = register(first, "a.>", "log", "file=seen")
        publish(first, "a.b", "-p", "n:=1", "--payload", "-", input="one\ntwo")
        wait_for(lambda: len(lines_of(log)) == 1)
        assert row(first, number) == {
            "number": number,
            "topic": "a.>",
            "action": "log",
            "settings": {"file": "seen"},
            "values": {"file": "seen"},
            "offered": 1,
            "acted": 1,
            "failed": 0,
            "dropped": 0,
            "error": None,
        }
        heading, line = run("register", "list", *at(first)).stdout.splitlines()
        assert heading.split()[:4] == ["NUMBER", "TOPIC", "ACTION", "OFFERED"]
        assert line.split()[:4] == [str(number), "a.>", "log", "1"]
        with restarted(first) as second:
            publish(second, "a.c")
            wait_for(lambda: len(lines_of(log)) == 2)
            run("register", "remove", str(number), *at(second))
            assert kept(second) == []
            assert f"no registration {number}" in complaint(
                "register", "remove", str(number), *at(second), code=1
            )
            with restarted(second) as third:
                assert kept(third) == []
                assert register(third, "a.>", "null") > number
    events = lines_of(log)
    assert [event["topic"] for event in events] == ["a.b", "a.c"]
    assert (events[0]["params"], events[0]["payload"]) == ({"n": 1}, "one\ntwo")


def test_what_was_offered_before_the_end_is_done(tmp_path: pathlib.Path) -> None:
    with Daemon("--data", str(tmp_path)) as node:
        register(node, "a", "log", "file=seen")
        for _ in range(5):
            publish(node, "a")
        assert node.stop() == 0
    assert len(lines_of(tmp_path / "log" / "seen")) == 5


def test_a_registration_takes_the_place_of_its_like(daemon: Daemon) -> None:
    first = register(daemon, "like", "log", "file=like", "sink=true")
    assert register(daemon, "like", "log", "sink=true", "file=like") == first
    named = register(daemon, "like", "log", "file=before", "name=mine")
    publish(daemon, "like")
    wait_for(lambda: row(daemon, named)["acted"] == 1)
    assert register(daemon, "like", "log", "file=after", "name=mine") == named
    publish(daemon, "like")
    wait_for(lambda: row(daemon, first)["acted"] == 2)  # it went on
    wait_for(lambda: row(daemon, named)["acted"] == 2)
    log = pathlib.Path(daemon.data) / "log"
    assert [len(lines_of(log / name)) for name in ("like", "before", "after")] == [2, 1, 1]
    assert "file" in complaint("register", "add", "like", "log", "name=mine", *at(daemon), code=2)
    (log / "folder").mkdir()
    what = ["like", "log", "name=mine", "file=folder"]
    assert "Is a directory" in complaint("register", "add", *what, *at(daemon), code=2)
    assert row(daemon, named)["settings"]["file"] == "after"


def test_a_registration_with_a_count_ends_by_itself(tmp_path: pathlib.Path) -> None:
    log = tmp_path / "log" / "seen"
    with Daemon("--data", str(tmp_path)) as node:
        alarm = ["alarm", "log", "file=seen"]
        number = register(node, *alarm, "count=3", "where=level > 1")
        for level in (1, 2, 3):
            publish(node, "alarm", "-p", f"level:={level}")
        wait_for(lambda: row(node, number)["settings"]["count"] == "1")
        with restarted(node, signum=signal.SIGTERM) as again:
            for level in (4, 5):
                publish(again, "alarm", "-p", f"level:={level}")
            wait_for(lambda: kept(again) == [])
            with restarted(again, signum=signal.SIGTERM) as third:
                assert kept(third) == []
                assert register(third, *alarm, "count=1") > number
    assert [event["params"]["level"] for event in lines_of(log)] == [2, 3, 4]


def test_udp_sends_a_datagram(daemon: Daemon) -> None:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as receiver:
        receiver.bind(("127.0.0.1", 0))
        receiver.settimeout(30)
        register(daemon, "udp", "udp", f"to=127.0.0.1:{receiver.getsockname()[1]}")
        publish(daemon, "udp", "-p", "k=v")
        event = json.loads(receiver.recv(65536))
    assert (event["topic"], event["params"]) == ("udp", {"k": "v"})


def test_a_webhook_tries_again_until_the_server_takes_the_event(daemon: Daemon) -> None:
    with Hook(503, 429, 200) as hook:
        url = f"http://me:secret@127.0.0.1:{hook.server_port}/hook?token=secret"
        number = register(daemon, "hook", "webhook", f"url={url}", "backoff=0.01")
        publish(daemon, "hook", "-p", "k=a\r\nX-Forged: yes", "--payload", "-", input="hi")
        wait_for(lambda: row(daemon, number)["acted"] == 1)
        assert "secret" not in run("register", "list", *at(daemon)).stdout
    assert row(daemon, number)["settings"]["url"] == (
        f"http://***@127.0.0.1:{hook.server_port}/***"
    )
    assert len(hook.posts) == 3
    assert len({headers["Headrace-Event"] for headers, _ in hook.posts}) == 1
    headers, body = hook.posts[-1]
    assert headers["Content-Type"] == "application/json"
    assert headers["Authorization"].startswith("Basic ")
    assert "X-Forged" not in headers
    event = json.loads(body)
    assert (event["params"], event["payload"]) == ({"k": "a\r\nX-Forged: yes"}, "hi")


def test_a_webhook_that_is_refused_for_good_is_not_tried_again(daemon: Daemon) -> None:
    with Hook(404) as hook:
        number = register(daemon, "gone", "webhook", f"url=http://127.0.0.1:{hook.server_port}/")
        publish(daemon, "gone")
        wait_for(lambda: row(daemon, number)["failed"] == 1)
    assert len(hook.posts) == 1
    assert "404" in row(daemon, number)["error"]


def test_trouble_is_listed_before_the_last_attempt(daemon: Daemon) -> None:
    url = f"url=http://127.0.0.1:{closed_port()}/"
    number = register(daemon, "down", "webhook", url, "backoff=60")
    publish(daemon, "down")
    wait_for(lambda: row(daemon, number)["error"])
    assert "retrying" in row(daemon, number)["error"]
    assert row(daemon, number)["failed"] == 0
    run("register", "remove", str(number), *at(daemon))


def test_email_reaches_a_mail_server(daemon: Daemon) -> None:
    from aiosmtpd.controller import Controller

    mails: list[Any] = []

    class Handler:
        async def handle_DATA(self, server: object, session: object, envelope: Any) -> str:
            mails.append(envelope)
            return "250 taken"

    controller = Controller(Handler(), hostname="127.0.0.1", port=0)
    controller.port = reserved_port()
    controller.start()
    try:
        smtp = f"smtp=127.0.0.1:{controller.port}"
        to = "to=me@example.org, you@example.org"
        register(daemon, "mail.>", "email", smtp, to, "from=headrace@example.org")
        payload = "hi\r\n.\r\nMAIL FROM:<forged@example.org>\r\n"
        publish(daemon, "mail.grüße", "-p", "k=v", "--payload", "-", input=payload.encode(), text=False)
        wait_for(lambda: mails)
    finally:
        controller.stop()
    assert len(mails) == 1
    assert mails[0].mail_from == "headrace@example.org"
    assert mails[0].rcpt_tos == ["me@example.org", "you@example.org"]
    mail = email.message_from_bytes(mails[0].content, policy=email.policy.default)
    assert mail["Subject"] == "Event mail.grüße"
    assert [address.addr_spec for address in mail["To"].addresses] == mails[0].rcpt_tos
    assert not mail.defects
    event = json.loads(mail.get_content())
    assert (event["params"], event["payload"]) == ({"k": "v"}, payload)


def test_email_goes_through_sendmail_where_no_server_is_named(tmp_path: pathlib.Path) -> None:
    sendmail = tmp_path / "sendmail"
    sendmail.write_text(
        f'#!/bin/sh\nprintf "%s\\n" "$@" >{tmp_path}/arguments\ncat >{tmp_path}/part\n'
        f"mv {tmp_path}/part {tmp_path}/mail\n"
    )
    sendmail.chmod(0o755)
    options = ["--data", str(tmp_path / "data"), "--sendmail", str(sendmail)]
    with Daemon(*options) as node:
        register(node, "a", "email", "to=root", "from=me@example.org", "subject=Hello")
        publish(node, "a", "-p", "k=v")
        wait_for((tmp_path / "mail").exists)
    arguments = (tmp_path / "arguments").read_text().split()
    assert arguments == ["-i", "-f", "me@example.org", "--", "root"]
    content = (tmp_path / "mail").read_bytes()
    assert b"\r" not in content
    mail = email.message_from_bytes(content, policy=email.policy.default)
    assert mail["Subject"] == "Hello"
    assert json.loads(mail.get_content())["params"] == {"k": "v"}


def test_a_command_gets_the_event_and_prints_into_the_daemons_log(runner: Daemon) -> None:
    command = 'echo "$HEADRACE_TOPIC $HEADRACE_PARAM_word"; cat; echo "$0"'
    number = register(runner, "run", "exec", f"command={command}")
    word = "$(id)\n; `id`"
    publish(runner, "run", "-p", f"word={word}", "--payload", "-", input="in\x1b[31m\nput\n")
    prefix = re.compile(rf"\S+Z .*daemon\.command_output: registration {number} \(exec run\) prints: (.*)")
    printed: list[str] = []
    while len(printed) < 5:
        if found := prefix.fullmatch(runner.stderr.line()):
            printed.append(found[1])
    assert printed == ["run $(id)", "; `id`", "in\\x1b[31m", "put", "/bin/sh"]
    wait_for(lambda: row(runner, number)["acted"] == 1)


def test_a_command_gets_an_event_of_any_size_whole(runner: Daemon, tmp_path: pathlib.Path) -> None:
    part, whole = tmp_path / "part", tmp_path / "whole"
    command = f'command=cat "$HEADRACE_EVENT" >{part}; mv {part} {whole}'
    register(runner, "big", "exec", command, "allow-omitted=true")
    strict = register(runner, "big", "exec", f"command=touch {tmp_path / 'ran'}")
    text = "x" * 300_000  # more than the system takes in a variable
    with headrace.Node(join=[runner.endpoint]) as node:
        wait_for(lambda: node.match_count("big"))
        node.publish("big", {"k": text}, text.encode(), headers={"trace": "7"})
        wait_for(whole.exists)
    assert "HEADRACE_PARAM_k" in wait_for(lambda: row(runner, strict)["error"])
    assert not (tmp_path / "ran").exists()
    event = json.loads(whole.read_text())
    assert (event["params"], event["payload"]) == ({"k": text}, text)
    assert event["headers"] == {"trace": "7"}


def test_a_command_can_publish_by_the_daemon_that_runs_it(runner: Daemon) -> None:
    program = pathlib.Path(PROGRAM)
    register(runner, "ask", "exec", f"command={program} pub answer")
    number = register(runner, "answer", "null")
    publish(runner, "ask")
    wait_for(lambda: row(runner, number)["acted"] == 1)


def test_a_command_that_takes_too_long_is_killed(runner: Daemon) -> None:
    number = register(runner, "slow", "exec", "command=sleep 600", "timeout=0.5")
    publish(runner, "slow")
    wait_for(lambda: row(runner, number)["failed"] == 1)
    assert "took longer" in row(runner, number)["error"]


def test_a_running_command_ends_with_its_registration_and_so_does_what_it_started(
    runner: Daemon, tmp_path: pathlib.Path
) -> None:
    pids = tmp_path / "pids"
    command = f"sleep 600 & echo $$ $! >{pids}.part; mv {pids}.part {pids}; wait"
    number = register(runner, "long", "exec", f"command={command}")
    publish(runner, "long")
    wait_for(pids.exists)
    run("register", "remove", str(number), *at(runner))
    for pid in pids.read_text().split():
        wait_for(lambda: not is_running(int(pid)))


def test_commands_run_only_where_the_operator_allows_them(tmp_path: pathlib.Path) -> None:
    ran = tmp_path / "ran"
    what = ["a", "exec", f"command=echo x >>{ran}"]
    with Daemon("--data", str(tmp_path / "data")) as node:
        assert "--allow-exec" in complaint("register", "add", *what, *at(node), code=1)
        elsewhere = f"file={tmp_path}/log"
        assert "file" in complaint("register", "add", "a", "log", elsewhere, *at(node), code=2)
        assert kept(node) == []
        with restarted(node, "--allow-exec") as allowed:
            number = register(allowed, *what)
            publish(allowed, "a")
            wait_for(ran.exists)
            with restarted(allowed) as refusing:
                assert "--allow-exec" in row(refusing, number)["error"]
                counted = register(refusing, "a", "null")
                publish(refusing, "a")
                wait_for(lambda: row(refusing, counted)["acted"] == 1)
                assert row(refusing, number)["offered"] == 0
    assert ran.read_text() == "x\n"


def test_an_event_is_published_again_and_no_loop_goes_on(daemon: Daemon) -> None:
    register(daemon, "old", "republish", "to=new")
    heard = register(daemon, "new", "log", "file=new")
    publish(daemon, "old", "-p", "k=v", "--payload", "-", input="hi")
    wait_for(lambda: row(daemon, heard)["acted"] == 1)
    [event] = lines_of(pathlib.Path(daemon.data) / "log" / "new")
    assert (event["params"], event["payload"]) == ({"$hops": 1, "k": "v"}, "hi")

    assert "loop forever" in complaint("register", "add", "x", "republish", "to=x", *at(daemon), code=2)
    ping = register(daemon, "ping", "republish", "to=pong")
    pong = register(daemon, "pong", "republish", "to=ping")
    publish(daemon, "ping")
    wait_for(lambda: row(daemon, ping)["failed"] + row(daemon, pong)["failed"] == 1)
    assert row(daemon, ping)["offered"] + row(daemon, pong)["offered"] == 9


def test_an_event_becomes_a_job(daemon: Daemon) -> None:
    register(daemon, "uploaded", "job", "to=resize", "priority=7")
    publish(daemon, "uploaded", "-p", "file=a.png")
    listing = ["job", "list", "--topic", "resize", "--json", *at(daemon)]
    wait_for(lambda: json.loads(run(*listing).stdout))
    [job] = json.loads(run(*listing).stdout)
    assert (job["state"], job["priority"]) == ("QUEUED", 7)


@pytest.mark.slow
def test_an_action_that_hangs_or_fails_holds_up_no_other(daemon: Daemon) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:  # takes connections, never answers
        url = f"url=http://127.0.0.1:{silent.getsockname()[1]}/"
        hangs = [
            register(daemon, "busy", "webhook", f"{url}{number}")
            for number in range(4)  # more than there are workers for events
        ]
        closed = f"url=http://127.0.0.1:{closed_port()}/"
        fails = register(daemon, "busy", "webhook", closed, "attempts=1")
        works = register(daemon, "busy", "null")
        for _ in range(3):
            publish(daemon, "busy")
        wait_for(lambda: row(daemon, works)["acted"] == 3)
        wait_for(lambda: row(daemon, fails)["failed"] == 3)
        assert row(daemon, fails)["error"]
        for number in hangs:
            assert (row(daemon, number)["offered"], row(daemon, number)["acted"]) == (3, 0)
            run("register", "remove", str(number), *at(daemon))


def test_a_node_that_is_no_daemon_says_so() -> None:
    with headrace.Node() as node:
        for command in (["list"], ["add", "a", "null"], ["remove", "1"]):
            line = complaint("register", *command, "--node", node.endpoint, code=1)
            assert "does not store registrations" in line


# --- The daemon's file.


def documented_file() -> str:
    """With each of its keys in use."""
    text = (ROOT / "docs/reference/node.toml").read_text()
    return re.sub(r"^#(?=[^\s])", "", text, flags=re.MULTILINE)


def test_the_documented_file_is_taken_whole(tmp_path: pathlib.Path) -> None:
    text, joined = re.subn(r"^join = .*$", "", documented_file(), flags=re.MULTILINE)
    assert joined == 1  # nobody outside of this machine is asked for anything
    text = re.sub(r"^[\w-]*(password|url|header|body)-file = .*$", "", text, flags=re.MULTILINE)  # alternatives
    text = re.sub(r"^(credential|ca) = .*$", "", text, flags=re.MULTILINE)  # this machine may lack the files
    text = text.replace('"/usr/sbin/sendmail"', '"/bin/true"').replace("/var/lib/shop", str(tmp_path))
    config = tmp_path / "node.toml"
    config.write_text(text)
    config.chmod(0o600)  # The file holds passwords.
    with Daemon("--config", str(config), "--no-beacon", "--data", str(tmp_path / "data")) as node:
        assert node.ready["name"] == "hall"
        registrations = kept(node)
        assert {entry["action"] for entry in registrations} == {
            "null", "log", "udp", "email", "webhook", "exec", "republish", "job",
        }  # fmt: skip
        assert all(entry["number"] is None for entry in registrations)
        assert all(entry["error"] is None for entry in registrations)
        assert "secret" not in run("register", "list", *at(node)).stdout


def test_the_documented_file_has_each_option_of_the_command() -> None:
    head = documented_file().split("[[register]]")[0]
    keys = set(re.findall(r"^([\w-]+) = ", head, re.MULTILINE))
    options = set(re.findall(r"^  (?:-\w \[ )?--([\w-]+)", run("node", "--help").stdout, re.MULTILINE))
    assert keys == options - {"config", "json", "help", "version", "retire", "check"}


def test_the_command_line_goes_before_the_file(tmp_path: pathlib.Path) -> None:
    config = tmp_path / "node.toml"
    config.write_text(f'name = "file"\ndata = "{tmp_path}/data"\n')
    with Daemon("--config", str(config)) as node:
        assert node.ready["name"] == "file"
        assert (tmp_path / "data").is_dir()
    with Daemon("--config", str(config), "--name", "line") as node:
        assert node.ready["name"] == "line"


WRONG = [
    ('colour = "red"', 1, "'colour'"),
    ('name = "a"\nconfig = "x"', 2, "'config'"),
    ("name = true", 1, "name"),
    ('lan = "yes"', 1, "lan"),
    ("beacon-port = 'x'", 1, "beacon-port"),
    ("name = ", 1, ""),
    ('[[register]]\ntopic = "a"\naction = "fly"', 3, "'fly'"),
    ('[[register]]\ntopic = "a..b"\naction = "null"', 2, "'a..b'"),
    ('[[register]]\ntopic = "a"\naction = "null"\nfile = "x"', 4, "'file'"),
    ('[[register]]\ntopic = "a"\naction = "null"\nsink = 1', 4, "sink"),
    ('[[register]]\ntopic = "a"\naction = "udp"', 1, "to"),
]


@pytest.mark.parametrize("text,line,named", WRONG)
def test_a_wrong_line_of_the_file_is_named(
    text: str, line: int, named: str, tmp_path: pathlib.Path
) -> None:
    config = tmp_path / "node.toml"
    config.write_text(text + "\n")
    options = ["--config", str(config), "--listen", ANY_PORT, "--data", str(tmp_path / "data")]
    said = complaint("node", *options, code=2, env={**os.environ})
    assert f"{config}:{line}: " in said
    assert named in said
