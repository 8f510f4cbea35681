"""The daemon's file as people write it."""

from __future__ import annotations

import pathlib

import pytest
from commands import at, complaint
from processes import ANY_PORT, Daemon, run
from registrations import kept, publish
from waiting import wait_for


def test_usual_spellings_and_forms_are_accepted(tmp_path: pathlib.Path) -> None:
    config, made = tmp_path / "node.toml", tmp_path / "it's $HOME"
    config.write_text(f"""
        Name = "Living Room"
        no_beacon = true
        tags = {{ gpu = "a100" }}

        [[register]]
        Topic = "log"
        action = "LOG"
        file = "seen"
        every = "5s"
        max_bytes = "10MB"

        [[register]]
        topic = "run"
        action = "exec"
        command = ["touch", "{made}"]
        timeout = "1m"

        [[register]]
        topic = "never.published"
        action = "email"
        to = ["Me <a@example.org>", "c@example.org"]
        smtp = "127.0.0.1"

        [[consume]]
        topic = "echo"
        command = ["echo", "a  b"]
    """)
    with Daemon("--config", str(config), "--data", str(tmp_path / "data")) as node:
        assert node.ready["name"] == "Living-Room"
        assert '"gpu":"a100"' in run("members", "--json", *at(node)).stdout
        log, command, mail = kept(node)
        assert log["values"] == {"file": "seen", "every": 5, "max_bytes": 10_000_000}
        assert (log["action"], command["values"]["timeout"], mail["error"]) == ("log", 60, None)
        publish(node, "run")
        wait_for(made.exists)
        assert "a  b" in run("job", "add", "echo", "--wait", "20", *at(node)).stdout


REGISTER = '[[register]]\ntopic = "a"\n'
SCHEDULE = '[[schedule]]\nname = "a"\n'


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("[[registers]]", "did you mean [[register]]?"),
        ("[[consumer]]", "did you mean [[consume]]?"),
        ("[queues.a]", "did you mean [queue.NAME]?"),
        ("[node]", "at the top of the file"),
        ("name = hall", "in quotes"),
        ("lan = yes", "true or false"),
        ("name: hall", "KEY = VALUE"),
        ('name\u00a0= "hall"', "no-break space"),
        ("```toml", "Markdown"),
        ('name = "a"\rlan = false', "line ends"),
        ("no-beacon = true\nno_beacon = true", "given twice"),
        ('nmae = "a"', "did you mean 'name'?"),
        ('\nname = "a\\tb"', "name"),
        ('\njoin = "udp://a"', "udp://a"),
        ('\ndrain = "soon"', "soon"),
        ('\nkeep-results = "soon"', "soon"),
        (REGISTER + 'action = "lgo"', "did you mean 'log'?"),
        (REGISTER + 'acton = "log"', "did you mean 'action'?"),
        (REGISTER + 'action = "log"\nfiel = "a"', "did you mean 'file'?"),
        (REGISTER + 'action = "log"\nfile = "a"\nmax-bytes = "big"', "10MiB"),
        (REGISTER + 'action = "null"\nwhere = "c == 40"', "write ="),
        (REGISTER + 'action = "webhook"\nurl = "127.0.0.1:1/h"', "begin with http://"),
        ((REGISTER + 'action = "null"\ndurable = "x"\n') * 2, "durable name"),
        ('[[consume]]\ntopic = "a"\ncommand = "true"\ntimeout = 5', "time_limit"),
        ('[[consume]]\ntopic = "a"\ncommand = ["touch", "$HEADRACE_ID"]', "without a shell"),
        ("[queue.a]\npriority = 4\nconcurrency = -1", "concurrency"),
        (SCHEDULE + 'timezone = "UTC"', "write tz"),
        (SCHEDULE + 'cron = "0 3 * * *"', "write when"),
        (SCHEDULE + 'command = "backup"', "[[consume]]"),
    ],
)
def test_a_mistake_is_explained_at_its_line(tmp_path: pathlib.Path, text: str, words: str) -> None:
    config = tmp_path / "node.toml"
    config.write_text(text)
    options = [
        "--check",
        "--listen",
        ANY_PORT,
        "--config",
        str(config),
        "--data",
        str(tmp_path / "data"),
    ]
    said = complaint("node", *options, code=2)
    last_line = text.rstrip().count("\n") + 1
    assert f"{config}:{last_line}: " in said
    assert words in said


@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-le", "utf-16-be", "latin-1"])
def test_another_encoding_is_named(tmp_path: pathlib.Path, encoding: str) -> None:
    config = tmp_path / "node.toml"
    config.write_text('name = "Küche"\n', encoding=encoding)
    options = [
        "--check",
        "--listen",
        ANY_PORT,
        "--config",
        str(config),
        "--data",
        str(tmp_path / "data"),
    ]
    assert "as UTF-8" in complaint("node", *options, code=2)
