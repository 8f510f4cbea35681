"""No command prints a C1 control character, which a terminal would act on."""

import json
import re

import headrace
import pytest
from commands import ask, at, in_terminal, say
from processes import Daemon, Program, run
from waiting import wait_for

# U+009B begins an escape sequence. The UTF-8 of the letters also has bytes from 0x80 to 0x9F.
HOSTILE = "\x80Û€\x9b2J\x9f\xa0"
C1 = re.compile("[\x80-\x9f]")


@pytest.fixture(scope="module")
def daemon(tmp_path_factory):
    with Daemon("--data", str(tmp_path_factory.mktemp("data"))) as started:
        yield started


@pytest.fixture(scope="module")
def job(daemon):
    """The ID of a failed job with control characters in all of its texts."""
    with headrace.Node(join=[daemon.endpoint]) as worker:

        @worker.consumer("work")
        def work(job):
            raise headrace.GiveUp(HOSTILE)

        with headrace.connect(daemon.endpoint) as client:
            added = client.jobs.add(
                "work", {HOSTILE: [HOSTILE]}, payload=HOSTILE.encode(), title=HOSTILE
            )
            wait_for(lambda: added.info().finished)
            client.settings.set("colour", {"name": HOSTILE})
            return added.id


def assert_escaped(text):
    assert "Û€" in text and not C1.search(text), ascii(text)


@pytest.mark.parametrize("form", [(), ("--json",)], ids=["text", "json"])
def test_jobs_and_settings_are_escaped(daemon, job, form):
    for words in f"job show {job}", "job list --failed", "settings list", "settings get colour":
        assert_escaped(say(daemon, words, *form).stdout)


def test_json_keeps_its_values(daemon, job):
    shown = ask(daemon, f"job show {job}")
    assert (shown["params"], shown["title"]) == ({HOSTILE: [HOSTILE]}, HOSTILE)


def test_a_payload_is_exact_in_a_pipe_and_escaped_in_a_terminal(daemon, job):
    assert say(daemon, f"job show {job} --payload", text=False).stdout == HOSTILE.encode()
    shown = in_terminal("job", "show", job, "--payload", *at(daemon), columns=80)
    assert shown == ["\\xc2\\x80Û€\\xc2\\x9b2J\\xc2\\x9f\xa0"]


@pytest.mark.parametrize("form", [(), ("--json",)], ids=["text", "json"])
def test_events_are_escaped(daemon, form):
    with Program("sub", "news", *form, *at(daemon)) as subscriber:
        subscriber.wait_for_log("subscribed")
        say(daemon, "pub news -p", f"text={HOSTILE}")
        line = subscriber.line()
    assert_escaped(line)
    assert not form or json.loads(line)["params"] == {"text": HOSTILE}


def test_paths_in_results_and_errors_are_escaped(daemon, tmp_path):
    target = tmp_path / HOSTILE
    assert_escaped(say(daemon, "store backup", str(target)).stdout)
    for form in (), ("--json",):
        assert_escaped(run("node", "--config", f"{target}.toml", *form, code=2).stderr)


def test_a_byte_that_is_no_utf8_is_escaped(daemon, tmp_path):
    printed = say(daemon, "store backup", f"{tmp_path}/a\udc9b", text=False).stdout
    assert b"/a\\x9b" in printed
