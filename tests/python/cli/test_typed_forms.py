"""The forms of commands, addresses and parameters that people type first."""

from __future__ import annotations

import json
import socket
from collections.abc import Iterator
from pathlib import Path

import headrace
import pytest
from commands import complaint, in_terminal
from processes import DEADLINE, closed_port, run


@pytest.fixture(autouse=True)
def anvil(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[headrace.Node]:
    """The node that all commands of a test use."""
    with headrace.Node(name="anvil", data=tmp_path / "anvil", listen="tcp://127.0.0.1:0") as node:
        monkeypatch.setenv("HEADRACE_NODE", node.endpoint)
        monkeypatch.chdir(tmp_path)
        yield node


def test_help_and_the_version_have_their_usual_names() -> None:
    assert run("help").stdout == run("--help").stdout == run(code=2).stderr
    assert run("help", "job").stdout == run("job", code=2).stderr
    assert run("help", "job", "add").stdout == run("job", "add", "-h").stdout
    assert len({run(word).stdout for word in ("version", "-V", "-v", "--version")}) == 1


@pytest.mark.parametrize(
    ("typed", "meant"),
    [
        ("publish", "pub"),
        ("subscribe", "sub"),
        ("jobs add", "job add"),
        ("ls", "job list"),
        ("rm", "job remove"),
        ("queues --json", "queue list"),
        ("schedule ls", "schedule list"),
        ("schedule info", "schedule show"),
        ("schedule pause", "schedule suspend"),
        ("settings delete", "settings remove"),
    ],
)
def test_a_command_has_other_names(typed: str, meant: str) -> None:
    assert run(*typed.split(), "--help").stdout.startswith(f"usage: headrace {meant} ")


@pytest.mark.parametrize(
    ("typed", "advice"),
    [
        ("memebrs", "did you mean 'members'?"),
        ("job lsit", "did you mean 'list'?"),
        ("job list --stat QUEUED", "did you mean '--state'?"),
        ("--retain pub a", "write the command first"),
        ("pub a --durable --require x", "'x' is not a whole number between 0 and 4294967295"),
        ("pub a --retain --retain", "--retain is given more than once"),
        ("pub a b --payload -", "one payload"),
        ("settings set a b c", "in quotes"),
    ],
)
def test_a_mistake_gets_advice(typed: str, advice: str) -> None:
    assert advice in complaint(*typed.split(), code=2)


def test_an_address_may_be_incomplete_and_stand_before_the_command(
    anvil: headrace.Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    port = anvil.endpoint.rpartition(":")[2]
    monkeypatch.setenv("HEADRACE_NODE", f"127.0.0.1:{closed_port()}")
    for address in (port, f":{port}", f"localhost:{port}", f"TCP://127.0.0.1:{port}/"):
        assert run("--node", address, "--json", "settings", "ls", "--prefix=x").stdout == "[]\n"


def test_errors_are_json_with_a_code() -> None:
    def code_of(*arguments: str, code: int) -> str:
        error = json.loads(complaint("--json", *arguments, code=code))["error"]
        assert error["message"]
        return str(error["code"])

    assert code_of("fly", code=2) == "Invalid"
    assert code_of("pub", "a", "--fly", code=2) == "Invalid"
    assert code_of("settings", "get", "missing", code=1) == "NotFound"
    assert code_of("topics", "--node", str(closed_port()), code=1) == "Unreachable"


def test_a_frozen_node_is_not_taken_for_a_stopped_one() -> None:
    with socket.create_server(("127.0.0.1", 0)) as frozen:
        client = headrace.connect(f"tcp://127.0.0.1:{frozen.getsockname()[1]}", timeout=0.5)
        with client, pytest.raises(headrace.Unreachable, match="may be frozen"):
            client.members(timeout=DEADLINE)


@pytest.mark.slow
def test_a_node_that_outlasts_the_handshake_is_reported_as_frozen() -> None:
    with socket.create_server(("127.0.0.1", 0)) as frozen:
        port = str(frozen.getsockname()[1])
        assert "may be frozen" in run("members", "--node", port, code=1).stderr


def test_listen_takes_an_address_without_the_scheme() -> None:
    assert "valid" in run("node", "--check", "--data", "new", "--listen", "127.0.0.1:*").stdout


@pytest.mark.parametrize(
    ("words", "params", "payload"),
    [
        (["hello world"], {}, b"hello world"),
        (["x=1", '{"y": "a=b"}', "z:=2"], {"x": "1", "z": 2}, b'{"y": "a=b"}'),
        (["-p", "a=1", "b=2"], {"a": "1", "b": "2"}, b""),
        (["-"], {}, b'{"from": "input"}'),
        (["-p", "x=@all.json"], {"x": "@all.json"}, b""),
        (["-p", "x@all.json"], {"x": '{"frame": 7}\n'}, b""),
        (["-p", "x:=@all.json"], {"x": {"frame": 7}}, b""),
        (["-p", "@all.json", "x=1"], {"frame": 7, "x": "1"}, b""),
        (["--params", ' {"a": [1]}'], {"a": [1]}, b""),
        (["--params", "@-"], {"from": "input"}, b""),
    ],
)
def test_pub_takes_parameters_and_a_payload_in_many_forms(
    anvil: headrace.Node, words: list[str], params: dict[str, object], payload: bytes
) -> None:
    Path("all.json").write_text('{"frame": 7}\n')
    events = anvil.subscribe("a")
    run("pub", "a", *words, input='{"from": "input"}')
    event = events.next(DEADLINE)
    assert event is not None
    assert (event.params, event.payload) == (params, payload)


@pytest.mark.parametrize(
    ("contents", "argument", "fault"),
    [
        (b"[1]", "@file", "is not a JSON object"),
        (b"{\n", "@file", "invalid JSON in 'file'"),
        (b'{"x": 1}', "@file", "'x' is given twice"),
        (b"\xff", "y@file", "is not UTF-8"),
        (b"", "y:=@missing", "cannot read parameter file 'missing'"),
    ],
)
def test_a_bad_parameter_file_is_refused(contents: bytes, argument: str, fault: str) -> None:
    Path("file").write_bytes(contents)
    assert fault in complaint("pub", "a", "-p", argument, "x=1", code=2)


def test_a_reply_names_its_node(anvil: headrace.Node) -> None:
    anvil.on("echo")(lambda event: event.reply(payload=event.payload))
    request = ("request", "echo", "hello", "--timeout", "1m")
    assert in_terminal(*request, columns=80) == ["anvil hello"]
    assert run(*request).stdout == f"{anvil.id} hello\n"


def test_a_key_in_braces_is_not_a_json_object(anvil: headrace.Node) -> None:
    job = run("job", "add", "a", "-p", "{a}=1", "--params", '{"b": {"c": "}="}}').stdout.strip()
    assert anvil.jobs.get(job).params == {"{a}": "1", "b": {"c": "}="}}


def test_a_setting_takes_its_value_as_a_second_word() -> None:
    run("settings", "set", "engine", "a=b")
    assert run("settings", "get", "engine").stdout == "a=b\n"


def test_a_schedule_takes_the_zone_of_a_crontab_but_not_its_command() -> None:
    when = "CRON_TZ=Asia/Tokyo 0 3 * * *"
    answer = run("schedule", "set", "n", when, "--job", "a").stdout
    assert answer.startswith("schedule n is active; next: ")
    assert answer[:-5].endswith("T03:00:00+09:00")
    assert run("schedule", "suspend", "n").stdout == "schedule n is suspended\n"
    both = ("schedule", "set", "n", when, "--job", "a", "--tz", "UTC")
    assert "one time zone" in complaint(*both, code=2)
    for line in ("0 3 * * * /usr/bin/backup", "0 3 * * * backup --to=tape"):
        assert "--job TOPIC" in complaint("schedule", "set", "n", line, code=2)


def test_a_table_fits_a_terminal_and_is_whole_elsewhere() -> None:
    run("settings", "set", "long", "x" * 70)
    run("settings", "set", "wide", "日" * 20)
    listing = ("settings", "list", "--prefix")
    whole = run(*listing, "long").stdout.splitlines()
    assert whole[1].endswith("x" * 70)
    assert in_terminal(*listing, "long", "--wide", columns=40) == whole
    heading, row = in_terminal(*listing, "long", columns=40)
    assert heading.split() == ["NAME", "VERSION", "VALUE"]
    assert row.endswith("xxx...")
    assert len(row) <= 40
    assert in_terminal(*listing, "wide", columns=25) == ["NAME  VALUE", f"wide  {'日' * 8}..."]


@pytest.mark.parametrize(
    ("where", "hint"), [("frame = 7", "frame = '7'"), ("scene = intro", "scene = 'intro'")]
)
def test_a_selector_that_finds_nothing_gets_a_hint(where: str, hint: str) -> None:
    run("job", "add", "render", "-p", "frame=7", "-p", "scene=intro")
    assert hint in run("job", "count", "--where", where).stderr
    counted = run("job", "count", "--where", hint)
    assert (counted.stdout, counted.stderr) == ("1\n", "")
