"""Durable registrations of a daemon, the alarm for failed jobs, and `sub --durable`."""

from __future__ import annotations

import json
import pathlib
from collections.abc import Iterator
from typing import Any

import headrace
import pytest
from commands import at, complaint
from processes import Daemon, Program, run
from receiving_servers import SmtpServer, WebServer
from registrations import kept, lines_of, publish, register, row
from waiting import wait_for


@pytest.fixture(scope="module")
def daemon(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Daemon]:
    with Daemon("--name", "head", "--data", str(tmp_path_factory.mktemp("head"))) as node:
        yield node


def inbox(node: Daemon, name: str) -> dict[str, Any]:
    info = json.loads(run("outbox", "list", f"{name}/inbox", "--json", *at(node)).stdout)
    return info["destinations"][0]


def store(node: Daemon, topic: str, number: int) -> None:
    publish(node, topic, "--durable", "--require", "1", "-p", f"n:={number}")


def fail_job(job: headrace.RunningJob) -> None:
    raise headrace.GiveUp("no renderer")


def test_an_action_handles_its_kept_events_again(daemon: Daemon) -> None:
    register(daemon, "replayed", "log", "file=replayed", "durable=replayed", "keep-sent=1h")
    log = pathlib.Path(daemon.data) / "log/replayed"
    store(daemon, "replayed", 1)
    wait_for(lambda: inbox(daemon, "replayed")["sent"] == 1)
    assert (
        run("outbox", "replay", "replayed", "--since", "1h", *at(daemon)).stdout == "replayed 1\n"
    )
    wait_for(lambda: [event["params"]["n"] for event in lines_of(log)] == [1, 1])
    adding = ["register", "add", "x", "job", "to=y", "durable=z", "keep-sent=1h", *at(daemon)]
    assert "job retry" in complaint(*adding, code=2)


def test_an_alarm_outlasts_its_daemon_and_the_mail_server(tmp_path: pathlib.Path) -> None:
    smtp = SmtpServer()
    config = tmp_path / "node.toml"
    config.write_text(f"""
        [[register]]
        topic = "$sys.alarm.job"
        durable = "failed-jobs"
        backoff = "10ms"
        action = "email"
        to = "admin@example.org"
        smtp = "{smtp.address}"
        subject = "{{topic}} {{params.frame}} is {{state}} on {{worker}}: {{error}}"
    """)
    tags = {"headrace.host": "birch"}
    with headrace.Node(name="cedar", data=tmp_path / "cedar", tags=tags) as owner:
        owner.consume("render", fail_job)
        owner.consume("fine", lambda job: None)
        options = ["--config", str(config), "--data", str(tmp_path / "a"), "--join", owner.endpoint]
        with Daemon(*options) as first:
            wait_for(lambda: owner.outbox.info().destinations)
            owner.jobs.add("fine").result(20)
            owner.jobs.stop(owner.jobs.add("unwanted").id)
            owner.jobs.add("render", {"frame": 1})
            wait_for(lambda: "retrying" in (row(first, None)["error"] or ""))
            first.kill()
        owner.jobs.add("render", {"frame": 2})
        wait_for(lambda: owner.jobs.count(state="GIVEN_UP") == 2)
        with Daemon(*options) as second:
            wait_for(lambda: inbox(second, "failed-jobs")["pending"] == 2)
            assert second.stop() == 0
        with smtp, Daemon(*options) as third:
            wait_for(lambda: inbox(third, "failed-jobs")["sent"] == 2)
    assert [mail["Subject"] for _, mail in smtp.mails] == [
        f"render {frame} is GIVEN_UP on birch/cedar: no renderer" for frame in (1, 2)
    ]


def test_a_job_that_is_given_up_at_start_up_raises_an_alarm(tmp_path: pathlib.Path) -> None:
    config, started = tmp_path / "node.toml", tmp_path / "started"
    config.write_text(f"""
        queue.fragile = {{ topics = ["crash"], max_crashes = 1 }}
        consume = [{{ topic = "crash", command = "touch {started}; exec sleep 600" }}]
        register = [{{ topic = "$sys.alarm.job", durable = "a", action = "log", file = "seen" }}]
    """)
    log = tmp_path / "data/log/seen"
    for start in range(30):  # A kill counts only if the job's start has reached the store.
        started.unlink(missing_ok=True)
        with Daemon("--config", str(config), "--data", str(tmp_path / "data")) as node:
            if start == 0:
                run("job", "add", "crash", *at(node))
            wait_for(lambda: started.exists() or lines_of(log))
            node.kill()
        if lines_of(log):
            break
    assert [event["params"]["state"] for event in lines_of(log)] == ["GIVEN_UP"]


@pytest.mark.parametrize("topic", ["$sys.alarm.job", "$sys.job.cancelled"])
def test_failing_alarm_jobs_do_not_loop(tmp_path: pathlib.Path, topic: str) -> None:
    config = tmp_path / "node.toml"
    config.write_text('[[consume]]\ntopic = "fails.*"\ncommand = "exit 1"\n')
    with Daemon("--config", str(config), "--data", str(tmp_path / "data")) as node:
        numbers = [
            register(
                node, topic, "job", f"to=fails.{name}", *[f"durable={name}"] * ("alarm" in topic)
            )
            for name in ("mail", "page")
        ]
        run("job", "add", "fails.render", *at(node))
        # Each registration hears of the first job and of both alarm jobs.
        wait_for(lambda: all(row(node, number)["acted"] >= 3 for number in numbers))
        jobs = json.loads(run("job", "list", "--json", *at(node)).stdout)
    assert sorted(job["topic"] for job in jobs) == ["fails.mail", "fails.page", "fails.render"]


def test_a_refused_event_is_a_dead_letter_and_an_outage_is_not(daemon: Daemon) -> None:
    with WebServer() as web:
        web.status = 404
        hook = ["order", "webhook", f"url={web.url}/{{n}}", "url-template=true"]
        hook += ["durable=shop", "backoff=1ms"]
        number = register(daemon, *hook)
        store(daemon, "order", 1)
        wait_for(lambda: inbox(daemon, "shop")["dead"] == 1)
        web.status = 503
        store(daemon, "order", 2)
        wait_for(lambda: inbox(daemon, "shop")["attempts"] >= 3)
        assert "--yes" in complaint("register", "remove", "shop", *at(daemon), code=2)
        # A change of the filter keeps the inbox.
        assert register(daemon, *hook, "where=n > 0") == number
        web.status = 200
        wait_for(lambda: inbox(daemon, "shop")["sent"] == 1)
        (dead,) = json.loads(run("outbox", "rows", "shop", "--json", *at(daemon)).stdout)
        assert "404" in dead["error"]
        shown = run("outbox", "show", dead["id"][-8:], "shop", "--json", *at(daemon)).stdout
        assert json.loads(shown)["params"] == {"n": 1}
        run("outbox", "retry", "shop", "--id", dead["id"][:8], *at(daemon))
        wait_for(lambda: inbox(daemon, "shop")["sent"] == 2)
    assert [request.path for request in web.requests[-2:]] == ["/2", "/1"]
    removed = run("register", "remove", "shop", "--yes", "--json", *at(daemon))
    assert json.loads(removed.stdout) == {"removed": number}
    complaint("pub", "order", "--durable", "--require", "1", *at(daemon), code=1)


def test_a_retry_goes_only_to_the_recipients_that_are_left(daemon: Daemon) -> None:
    with SmtpServer() as smtp:
        smtp.busy.add("b@example.org")
        mail = ["email", "to=a@example.org,b@example.org", f"smtp={smtp.address}"]
        register(daemon, "note", *mail, "durable=notes", "backoff=1ms")
        publish(daemon, "note")
        wait_for(lambda: inbox(daemon, "notes")["attempts"] >= 2)
        smtp.busy.clear()
        wait_for(lambda: inbox(daemon, "notes")["sent"] == 1)
    assert [to for to, _ in smtp.mails] == [["a@example.org"], ["b@example.org"]]


def test_events_wait_while_the_entry_is_not_in_the_file(tmp_path: pathlib.Path) -> None:
    entry = '[[register]]\ntopic = "a"\naction = "log"\nfile = "seen"\ndurable = "audit"\n'
    config, log = tmp_path / "node.toml", tmp_path / "data/log/seen"
    config.write_text(entry)
    with Daemon("--config", str(config), "--data", str(tmp_path / "data")) as node:
        assert "daemon's file" in complaint("register", "remove", "audit", *at(node), code=1)
        config.write_text("")
        run("reload", *at(node))
        assert kept(node) == []
        store(node, "a", 1)
        config.write_text(entry)
        run("reload", *at(node))
        wait_for(lambda: [event["params"] for event in lines_of(log)] == [{"n": 1}])
        node.stop()
        assert "outbox remove audit@" in node.log()


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        (["a", "null", "durable=true"], "give the registration a name"),
        (["a", "null", "durable=x", "count=1"], "count"),
        (["a", "null", "durable=x y"], "white space"),
        (["$sys.job.cancelled", "null", "durable=x"], "$sys.alarm.job"),
        (["$sys.alarm.job", "null"], "durable="),
    ],
)
def test_what_cannot_be_durable_is_refused(
    daemon: Daemon, arguments: list[str], words: str
) -> None:
    assert words in complaint("register", "add", *arguments, *at(daemon), code=2)


def test_sub_continues_where_it_has_ended(daemon: Daemon) -> None:
    sub = ["sub", "stock", "--durable", "reader", "--where", "n > 0", "--json", *at(daemon)]

    def numbers(count: int) -> list[int]:
        lines = run(*sub, "--count", str(count)).stdout.splitlines()
        return [json.loads(line)["params"]["n"] for line in lines]

    with Program(*sub) as first:
        assert first.stderr.line() == "subscribed"
        store(daemon, "stock.in", 1)
        assert json.loads(first.line())["params"] == {"n": 1}
        assert first.stop() == 0
    for number in (2, 0, 3, 4):
        publish(daemon, "stock.in", "--durable", "-p", f"n:={number}")
    assert numbers(2) == [2, 3]
    assert numbers(1) == [4]
    wait_for(lambda: inbox(daemon, "reader")["pending"] == 0)


def test_a_second_sub_takes_over(daemon: Daemon) -> None:
    sub = ["sub", "turn", "--durable", "turns", *at(daemon)]
    with Program(*sub) as first:
        assert first.stderr.line() == "subscribed"
        with Program(*sub) as second:
            assert "another client" in first.stderr.line()
            store(daemon, "turn", 1)
            assert second.line().endswith('turn {"n":1}')
    assert "excludes --group" in complaint(*sub, "--group", "g", code=2)


def test_outbox_list_can_ask_every_node(tmp_path: pathlib.Path) -> None:
    with Daemon("--name", "anvil", "--data", str(tmp_path / "anvil")) as anvil:

        def everywhere() -> dict[str, Any]:
            done = run("outbox", "list", "--everywhere", "--json", *at(anvil))
            return {node["name"]: node for node in json.loads(done.stdout)}

        with headrace.Node(name="birch", data=tmp_path / "birch", join=[anvil.endpoint]) as birch:
            birch.wait_ready(20)
            birch.subscribe("order", print, durable="billing")
            wait_for(lambda: "birch" in everywhere())
            table = run("outbox", "list", "--everywhere", *at(anvil)).stdout
            assert ["birch", "billing/inbox"] in [line.split()[:2] for line in table.splitlines()]
        wait_for(lambda: everywhere()["birch"]["error"] == "it is offline")
        assert "birch is missing" in run("outbox", "list", "--everywhere", *at(anvil)).stderr
