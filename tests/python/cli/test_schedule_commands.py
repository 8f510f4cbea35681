"""Schedules from a shell: `headrace schedule`, and a daemon's file."""

from __future__ import annotations

import json
import shlex
import signal
import time

import headrace
import pytest
from commands import ID, TIME, ask, at, complaint, consume, say, with_file
from processes import ANY_PORT, Daemon
from schedule_support import NEVER_SOON, names, rows, table
from waiting import wait_for


def test_a_schedule_shows_the_next_times_in_the_zone_with_their_offsets(node):
    # Summer time begins there on the last Sunday of March: in 2096 the 25th.
    words = "nightly '0 3 * * *' --tz Europe/Berlin --first 2096-03-24 --job report.make kind=full"
    text = say(node, "schedule set", *shlex.split(words)).stdout
    days = "25 Sun", "26 Mon", "27 Tue", "28 Wed", "29 Thu"
    assert text.splitlines() == [
        "schedule nightly is active; next: 2096-03-24T03:00:00+01:00 Sat",
        *(f"  then: 2096-03-{day[:2]}T03:00:00+02:00 {day[3:]}" for day in days),
    ]
    shown = rows(say(node, "schedule show nightly").stdout)
    assert shown["next"][:2] == ["2096-03-24T03:00:00+01:00 Sat", "2096-03-25T03:00:00+02:00 Sun"]
    assert len(shown["next"]) == 12
    assert (shown["job"], shown["params"]) == (["report.make"], ['{"kind":"full"}'])
    assert shown["declared by"][0].startswith("person ")
    assert ask(node, "schedule show nightly")["next"][0] == "2096-03-24T02:00:00.000000Z"

    words = "nightly 'daily 09:00' 'daily 21:00' --tz America/St_Johns --job a"
    words += " --first '2096-01-01 10:00' --last 2096-01-02"
    say(node, "schedule add", *shlex.split(words))
    assert rows(say(node, "schedule show nightly").stdout)["next"] == [
        f"2096-01-{time}:00:00-03:30 {day}"
        for time, day in (("01T21", "Sun"), ("02T09", "Mon"), ("02T21", "Mon"))
    ]
    assert names(node) == ["nightly"]


def test_the_local_zone_is_that_of_the_command_in_any_letter_case(node, monkeypatch):
    monkeypatch.setenv("TZ", "Asia/Tokyo")
    for word in "local", "Local":
        told = ask(node, "schedule set a @daily --job a --first 2096-01-01 --tz", word)
        assert (told["tz"], told["next"][0]) == ("Asia/Tokyo", "2095-12-31T15:00:00.000000Z")


def test_the_options_of_a_job_or_an_event_reach_it(node):
    words = "--job work n:=1 -p t=x --priority 9 --max-attempts unlimited --key k --time-limit 1m"
    words += " --title \x1b[2J --payload - --catch-up none --overlap allow --jitter 2s"
    words += " --suspended --no-failover"
    told = ask(node, "schedule set a", NEVER_SOON, *words.split(), input="load")
    job = dict(topic="work", params={"n": 1, "t": "x"}, priority=9, max_attempts="unlimited")
    assert told["job"] == dict(job, key="k", time_limit=60, title="\x1b[2J", payload_bytes=4)
    expected = dict(catch_up="none", overlap="allow", jitter=2, state="suspended", failover=False)
    assert {name: told[name] for name in expected} == expected
    assert "title=\\x1b[2J" in say(node, "schedule show a").stdout.replace("x1B", "x1b")
    made = node.jobs.get(say(node, "schedule run a").stdout.strip())
    assert (made.priority, node.jobs.payload(made.id)) == (9, b"load")

    words = "--event e n:=1 -H h=x --retain"
    told = ask(node, "schedule set b", NEVER_SOON, *words.split())
    assert told["event"] == dict(topic="e", params={"n": 1}, headers={"h": "x"}, retain=True)
    assert ask(node, "schedule run b")["event"]


def test_an_operator_suspends_runs_resumes_and_removes(node):
    say(node, "schedule set a", NEVER_SOON, "--job", "work")
    assert ask(node, "schedule suspend a")["state"] == "suspended"
    made = ask(node, "schedule run a")
    assert ID.fullmatch(made["id"]) and not made["skipped"]
    again = say(node, "schedule run a")
    assert again.stdout == made["id"] + "\n" and "skipped" in again.stderr
    assert ask(node, "schedule resume a")["state"] == "active"
    assert ask(node, "schedule remove a") == {"removed": "a"}
    assert names(node) == []
    assert [job["id"] for job in ask(node, "job list --tag schedule:a")] == [made["id"]]


@pytest.mark.slow
def test_the_list_tells_what_became_of_each_and_whose_orphan_it_is(node):
    node.consume("work", lambda job: None)
    with headrace.Node(name="gone", join=[node.endpoint]) as gone:
        gone.schedules.set("left", NEVER_SOON, job="other")
    node.schedules.set("ticks", "* * * * * *", job="work")
    wait_for(lambda: node.schedules["ticks"].info().outcome)
    wait_for(lambda: node.schedules["left"].info().orphan)
    last = node.schedules["ticks"].suspend().last_firing  # or a new job may be unfinished below
    wait_for(lambda: node.schedules["ticks"].info().outcome.job == last.id)
    head, left, ticks, *below = say(node, "schedule list").stdout.splitlines()
    assert head.split() == ["SCHEDULE", "STATE", "WHEN", "NEXT", "LAST", "OUTCOME", "COUNTS"]
    assert "(orphan)" in left and "2096-01-01T00:00:00+00:00" in left
    assert "SUCCEEDED" in ticks and " fired" in ticks and "refused" not in ticks
    assert any("an orphan of program" in line and "gone" in line for line in below)


def test_wrong_words_are_named_in_one_line_and_change_nothing(node):
    for words, named, code in [
        ("set a --job j", "WHEN", 2),
        ("set a @daily", "--job", 2),
        ("set a @daily --job j --event e", "either", 2),
        ("set a '0 0 30 2 *' --job j", "0 0 30 2", 2),
        ("set a @daily --job j --tz Europe/Atlantis", "Atlantis", 2),
        ("set a @daily --job j --overlap never", "--overlap", 2),
        ("set a @daily --job j --first soon", "--first", 2),
        ("set a @daily --job j --priority 10", "--priority", 2),
        ("set a @daily --job j n:=x", "JSON", 2),
        ("set a @daily --job j --retain", "--event", 2),
        ("set a @daily --event e --priority 1", "--job", 2),
        ("set a @daily --job j --payload /nowhere", "/nowhere", 1),
        *((f"{word} typo", "typo", 1) for word in ("show", "suspend", "resume", "run", "remove")),
    ]:
        assert named in complaint("schedule", *shlex.split(words), *at(node), code=code)
    assert names(node) == []


# --- The daemon's file.


def test_a_file_gives_its_schedules_with_the_dates_and_times_of_toml(tmp_path):
    text = """
        [[schedule]]
        name = "a"
        when = [2096-01-01T12:00:00Z, 2096-01-01T14:00:00, 2096-01-02, 06:30:00, "0 23 2 1 *"]
        first = 2096-01-01T07:00:00
        last = 2096-01-02
        tz = "Europe/Berlin"
        max-attempts = 3
        time_limit = "1m"
        job = "work.a"
        queue = "work"
        params = { n = 1, deep = { list = [true, 1.5] } }
        [queue.work]
    """
    with Daemon(*with_file(tmp_path, text)) as node:
        times = [one.split()[0] for one in rows(say(node, "schedule show a").stdout)["next"]]
        expected = "01T13:00", "01T14:00", "02T00:00", "02T06:30", "02T23:00"
        assert times == [f"2096-01-{when}:00+01:00" for when in expected]
        told = ask(node, "schedule show a")
        params = {"n": 1, "deep": {"list": [True, 1.5]}}
        assert told["job"] == dict(
            topic="work.a", queue="work", params=params, max_attempts=3, time_limit=60
        )


def test_a_command_is_told_its_schedule_and_the_time_that_it_is_for(tmp_path):
    command = 'echo "$HEADRACE_SCHEDULE $HEADRACE_DUE $HEADRACE_OMITTED $HEADRACE_PARAMS"'
    with Daemon(*with_file(tmp_path, table("a") + consume("exec", command=command))) as node:
        job = ask(node, "job wait", ask(node, "schedule run a")["id"])
        name, due, omitted, params = job["result"].split()
        assert (name, omitted) == ("a", "0") and TIME.fullmatch(due)
        assert json.loads(params) == {"$schedule": "a", "$due": due}


@pytest.mark.slow
def test_a_schedule_that_is_dropped_from_the_file_is_ended(tmp_path):
    with Daemon(*with_file(tmp_path, table("a") + table("b") + table("c"))) as node:
        say(node, "schedule set own", NEVER_SOON, "--job", "work")
        with_file(tmp_path, table("b") + table("c") + table("d"))
        node.send_signal(signal.SIGHUP)
        wait_for(lambda: names(node) == ["b", "c", "d", "own"])
        with_file(tmp_path, table("b", when="soon"))
        node.send_signal(signal.SIGHUP)
        assert "node.toml:3: " in node.stderr.line_with("is unchanged")
        assert names(node) == ["b", "c", "d", "own"]
    with_file(tmp_path, table("b"))
    with Daemon("--config", "./node.toml", "--data", "data", cwd=tmp_path) as node:
        assert names(node) == ["b", "own"]
        declarer = ask(node, "schedule show b")["declarer"]
        assert (declarer["kind"], declarer["source"]) == ("file", str(tmp_path / "node.toml"))
    with Daemon(*with_file(tmp_path, "")) as node:
        assert names(node) == ["own"]


@pytest.mark.slow
def test_a_schedule_of_two_files_is_ended_by_the_last_that_drops_it(tmp_path):
    folders = tmp_path / "a", tmp_path / "b"
    for folder in folders:
        folder.mkdir()
    with Daemon(*with_file(folders[0], table("both") + table("a")), "--name", "a") as a:
        options = with_file(folders[1], table("both") + table("b"))
        with Daemon(*options, "--name", "b", "--join", a.endpoint) as b:
            # Once that is no orphan for longer than a declarer is waited for, a has b's advert.
            time.sleep(3.2)
            assert not ask(a, "schedule show b")["orphan"]
            with_file(folders[0], "")
            a.send_signal(signal.SIGHUP)
            wait_for(lambda: ask(b, "schedule show both")["declarer"]["node_name"] == "b")
            wait_for(lambda: names(b) == ["b", "both"])
            with_file(folders[1], table("b"))
            b.send_signal(signal.SIGHUP)
            wait_for(lambda: names(a) == ["b"])


@pytest.mark.slow
def test_the_schedule_of_an_offline_daemon_is_no_orphan_until_the_daemon_is_forgotten(
    node, tmp_path
):
    (tmp_path / "b").mkdir()
    options = with_file(tmp_path / "b", table("of-file"))
    with Daemon(*options, "--name", "b", "--join", node.endpoint) as daemon:
        wait_for(lambda: names(node) == ["of-file"])
        # The schedule of a program that ends later shows when the time for an orphan has come.
        with headrace.Node(join=[node.endpoint]) as program:
            program.schedules.set("of-program", NEVER_SOON, job="work")
            daemon.stop()
    wait_for(lambda: "of-program" in names(node) and node.schedules["of-program"].info().orphan)
    assert not node.schedules["of-file"].info().orphan
    say(node, "host forget b --yes")
    wait_for(lambda: node.schedules["of-file"].info().orphan)


@pytest.mark.slow
def test_a_schedule_that_was_removed_does_not_come_back_from_the_same_file(tmp_path):
    options = with_file(tmp_path, table("nightly") + table("weekly"))
    with Daemon(*options) as node:
        say(node, "schedule remove nightly")
        say(node, "schedule suspend weekly")
    with Daemon(*options) as node:
        assert "removed" in node.stderr.line_with("nightly")
        assert [(s["name"], s["state"]) for s in ask(node, "schedule list")] == [
            ("weekly", "suspended")
        ]
        assert ask(node, "schedule resume nightly")["state"] == "active"
        say(node, "schedule remove nightly")
    with Daemon(*with_file(tmp_path, table("nightly", when="at 2097-01-01 00:00"))) as node:
        assert names(node) == ["nightly"]


@pytest.mark.slow
def test_a_wrong_line_of_a_schedule_is_named_before_anything_starts(tmp_path):
    good = table("a")
    for text, line, named in [
        ('[schedule]\nname = "a"', 1, "[[schedule]]"),
        ('[[schedule]]\nname = "a"\njob = "a"', 1, "when"),
        (good + 'event = "e"', 1, "either"),
        (good + good, 5, "'a'"),
        (table("a", when="0 0 30 2 *"), 3, "0 0 30 2"),
        (table(""), 2, "name"),
        (good.replace(f'"{NEVER_SOON}"', "5"), 3, "every 5m"),
        (good.replace("work.a", "a..b"), 4, "a..b"),
        (good + 'colour = "red"', 5, "'colour'"),
        (good + 'tz = "Europe/Atlantis"', 5, "Atlantis"),
        (good + "priority = 10", 5, "priority"),
        (good + 'not-before = "2096-01-01T00:00:00Z"', 5, "time"),
        (good + "retain = true", 5, "'retain'"),
        (good + 'failover = "maybe"', 5, "maybe"),
        (good + "first = 09:00:00", 5, "'first'"),
        (good + 'params = "x"', 5, "'params'"),
        (good + 'catch-up = "all"\ncatch_up = "one"', 6, "twice"),
    ]:
        said = complaint("node", *with_file(tmp_path, text), "--listen", ANY_PORT, code=2)
        assert f"node.toml:{line}: " in said and named in said
    assert not (tmp_path / "data").exists()
