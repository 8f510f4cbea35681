"""What a daemon logs about members, joins and changes, and in which forms."""

import json
import os
import re
from contextlib import ExitStack

import pytest
from commands import complaint
from credentials import environment, keygen
from processes import Daemon, Program, closed_port, run


class Logged(Daemon):
    """A daemon whose log is read by code."""

    def __init__(self, folder, name, *arguments, form="json", **options):
        place = ("--name", name, "--data", str(folder / name), "--log-format", form)
        super().__init__(*place, *arguments, **options)

    def messages(self, code):
        rows = map(json.loads, self.stderr.lines())
        return [row["message"] for row in rows if row["code"] == code]

    def first(self, code):
        return self.wait_until(lambda: self.messages(code), code)[0]

    def command(self, *words, **options):
        return run(*words, "--node", self.endpoint, **options)


def test_a_member_that_leaves_returns_and_dies_is_logged(tmp_path):
    with Logged(tmp_path, "head") as head:
        with Logged(tmp_path, "cedar", "--join", head.endpoint) as cedar:
            assert head.first("member.met").startswith("met cedar (")
            cedar.first("member.met")
        assert head.first("member.left").startswith("cedar (")
        with Logged(tmp_path, "cedar", "--join", head.endpoint) as cedar:
            assert head.first("member.back").startswith("cedar (")
            cedar.kill()
        assert head.first("member.dead").startswith("cedar (")
        row = next(
            row for row in map(json.loads, head.stderr.lines()) if row["code"] == "member.dead"
        )
        assert list(row) == ["time", "level", "code", "node", "message"]
        assert (row["level"], row["node"]) == ("warning", "head")


@pytest.mark.slow
def test_a_failed_join_says_why_once_and_its_end_is_logged(tmp_path):
    """The cases share one test, because a join counts as failed only after six seconds."""
    nobody = f"tcp://127.0.0.1:{closed_port()}"
    with ExitStack() as stack:

        def start(name, *arguments):
            return stack.enter_context(Logged(tmp_path, name, *arguments))

        frozen = start("frozen")
        frozen.pause()
        late = start("late", "--join", frozen.endpoint)
        lonely = start("lonely", "--join", nobody)
        head = start("head", "--cluster", "farm")
        slip = start("slip", "--cluster", "frm", "--join", head.endpoint)

        refusal = slip.first("member.join_refused")
        assert "belongs to the cluster 'farm', and this node to 'frm'" in refusal
        assert lonely.first("member.join_failed").startswith(f"cannot join {nobody}: no node")
        assert len(slip.messages("member.join_refused")) == 1
        assert head.messages("member.met") == []

        late.first("member.join_failed")
        frozen.resume()
        assert late.first("member.joined") == f"joined {frozen.endpoint}"


def test_a_killed_worker_is_logged_without_a_warning(tmp_path):
    with Logged(tmp_path, "head") as head:
        with Program("job", "run", "render", "--node", head.endpoint, "--", "true") as worker:
            name = head.first("member.met").split()[1]
            worker.kill()
        assert head.first("member.lost").startswith(f"{name} (")
        assert head.messages("member.dead") == []


def test_each_change_is_logged_with_its_author_and_without_values(tmp_path):
    alice = {"env": os.environ | {"USER": "root", "SUDO_USER": "alice"}}
    with Logged(tmp_path, "head") as head:
        job = head.command("job", "add", "render", **alice).stdout.strip()
        for words in (
            "queue set render concurrency=2",
            "queue suspend render",
            f"job stop {job}",
            "settings set token=hunter2",
            "schedule set nightly @daily --job backup",
            "schedule suspend nightly",
            "register add alarm null",
            "queue list",
        ):
            head.command(*words.split(), **alice)
    authors, changes = zip(
        *(text.split(": ", 1) for text in head.messages("change.made")), strict=True
    )
    assert set(authors) == {f"by alice@{os.uname().nodename}"}
    assert changes == (
        "set the queue render: concurrency=2",
        "set the queue render: suspended=true",
        "stop 1 job of head",
        "set the setting token",
        "set the schedule nightly",
        "suspend the schedule nightly",
        "register the action null at alarm",
    )
    assert "hunter2" not in head.log()


def test_a_secure_node_names_the_verified_credential_and_logs_a_refusal(tmp_path):
    home = tmp_path / "home"
    admin, screen = keygen(home, "admin"), keygen(home, "screen", "viewer")
    pretends = environment(home) | {"SUDO_USER": "x (credential admin)\nforged"}
    with Logged(tmp_path, "head", "--credential", str(admin), env=environment(home)) as head:
        change = ("queue", "set", "render", "concurrency=2", "--credential")
        head.command(*change, str(screen), env=pretends, code=1)
        head.command(*change, str(admin), env=environment(home))
    (refused,), (made,) = head.messages("change.refused"), head.messages("change.made")
    assert re.match(r"by \S+ \(credential screen\): set the queue render", refused)
    assert re.match(r"by \S+ \(credential admin\): set the queue render", made)


@pytest.mark.parametrize(
    ("level", "codes"),
    [("DEBUG", ["change.made", "change.failed"]), ("info", ["change.made"]), ("Warn", [])],
)
def test_the_level_selects_the_lines(tmp_path, level, codes):
    with Logged(tmp_path, "head", "--log-level", level, form="text") as head:
        head.command("queue", "set", "render", "concurrency=2")
        head.command("schedule", "suspend", "unknown", code=1)
    rows = [re.fullmatch(r"\d{4}-\S+Z [A-Z]+ ([a-z_.]+): .+", line) for line in head.stderr.lines()]
    assert [row[1] for row in rows if row[1].startswith("change.")] == codes


def test_the_journal_gets_priorities_instead_of_times(tmp_path):
    with (tmp_path / "journal").open("w") as journal:
        about = os.fstat(journal.fileno())
        variables = os.environ | {"JOURNAL_STREAM": f"{about.st_dev}:{about.st_ino}"}
        with Daemon("--data", tmp_path / "data", stderr=journal, env=variables) as node:
            run("settings", "set", "a=b", "--node", node.endpoint)
    assert re.search(r"^<6>change\.made: by ", (tmp_path / "journal").read_text(), re.MULTILINE)


@pytest.mark.parametrize(
    ("option", "words"),
    [("--log-level", "is not debug, info, warning or error"), ("--log-format", "text nor json")],
)
def test_an_unknown_level_or_format_is_refused(tmp_path, option, words):
    assert words in complaint("node", "--data", str(tmp_path), option, "loud", code=2)
