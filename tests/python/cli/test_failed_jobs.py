"""Finding failed jobs, and the words and tables of `headrace job` and `headrace queue`."""

from __future__ import annotations

import re
import threading
from datetime import datetime, timezone

import headrace
import pytest
from commands import ask, at, in_terminal, say, watch_terminal
from processes import DEADLINE
from waiting import wait_for


def give_up(job):
    raise headrace.GiveUp("blender: not found")


def failed_jobs(node, count, topic="render", **options):
    jobs = [node.jobs.add(topic, {"frame": n}, **options) for n in range(count)]
    for job in jobs:
        with pytest.raises(headrace.JobFailed):
            job.result(DEADLINE)
    return [job.id for job in jobs]


def first_row(table):
    headings, row = (line.split() for line in table.splitlines()[:2])
    return dict(zip(headings, row, strict=False))


def listed(node, words):
    return [job["id"] for job in ask(node, "job list " + words)]


@pytest.mark.parametrize("level", ["disk", "memory"])
def test_a_failed_job_counts_as_unhandled_until_it_is_retried_or_removed(node, level):
    consumer = node.consume("render", give_up)
    retried, removed, left = failed_jobs(node, 3, level=level)
    consumer.stop()
    node.jobs.stop(node.jobs.add("other", level=level).id)
    table = say(node, "queue list").stdout
    assert first_row(table).items() >= {"RETRIED": "0", "FAILED": "3", "STOPPED": "1"}.items()
    assert "3 jobs failed" in table
    node.jobs.retry(retried)
    node.jobs.retry(retried)
    node.jobs.remove(removed)
    queue = ask(node, "queue show default")
    assert [queue[key] for key in ("failed", "cancelled", "failed_jobs", "unhandled")] == [
        0,
        4,
        3,
        1,
    ]
    assert listed(node, "--state failed") == [retried, left]
    assert listed(node, "--failed") == listed(node, "--state failed --not-retried") == [left]
    assert [job.id for job in node.jobs.find(retried=True)] == [retried]
    node.jobs.remove(retried)
    assert node.queues.info().unhandled == 1


def test_the_state_failed_says_that_it_leaves_out_missed_deadlines(node):
    late = node.jobs.add("late", deadline=0.001)
    wait_for(lambda: late.info().finished)
    by_state = say(node, "job list --state failed --json")
    assert late.id not in by_state.stdout and "--failed includes them" in by_state.stderr
    for words in "--failed", "--state failed --not-retried":
        found = say(node, f"job list {words} --json")
        assert late.id in found.stdout and found.stderr == ""


def test_a_job_beyond_the_retention_is_no_longer_unhandled(node):
    say(node, "queue set default keep_failed_count=2")
    node.consume("render", give_up)
    for _ in range(3):  # The third failure removes the first job, whose result must be read before.
        failed_jobs(node, 1)
    wait_for(lambda: node.queues.info().unhandled == node.jobs.count(failed=True) == 2)


def test_retry_by_default_covers_every_kind_of_failure_and_prints_the_new_ids(node):
    expired = failed_jobs(node, 1, "late", expires=0.001)
    node.jobs.stop(node.jobs.add("other").id)
    assert "1 job" in say(node, "job retry --everywhere", code=2).stderr
    printed = in_terminal("job", "retry", "--all", "-y", *at(node), columns=80)
    assert printed == ["retried 1", node.jobs.get(expired[0]).retried_as]
    assert say(node, "job retry --state stopped -y").stdout == "retried 1\n"
    with pytest.raises(headrace.Invalid, match="do not combine"):
        node.jobs.count(failed=True, state="QUEUED")


def test_the_worker_and_the_retry_of_a_failed_job_survive_a_restart(tmp_path):
    with headrace.Node(data=tmp_path, name="anvil") as owner:
        for name, tags in [("render", {"headrace.host": "cedar"}), ("birch", {})]:
            with headrace.Node(name=name, tags=tags, join=[owner.endpoint]) as worker:
                worker.consume(name, give_up)
                ids = failed_jobs(owner, 2, name)
        owner.jobs.retry(ids[0])
    with headrace.Node(data=tmp_path, name="anvil") as owner:
        assert owner.queues.info().unhandled == 3
        assert listed(owner, "--failed --worker birch") == ids[1:]
        for name in ("cedar", "render", "cedar/render"):
            assert [job.worker for job in owner.jobs.find(worker=name)] == ["cedar/render"] * 2
        shown = [line.split() for line in say(owner, "job show", ids[0]).stdout.splitlines()]
        assert ["consumer", "birch"] in shown and ["owner", "anvil"] in shown
        assert "did you mean 'anvil'" in say(owner, "job count --worker anvl").stderr


def test_the_worker_of_a_succeeded_job_is_named_and_found_after_a_restart(tmp_path):
    with headrace.Node(data=tmp_path, name="anvil") as owner:
        for host in ("birch", "cedar"):
            tags = {"headrace.host": host}
            with headrace.Node(name="render", tags=tags, join=[owner.endpoint]) as worker:
                worker.consume(host, lambda job: None)
                job = owner.jobs.add(host)
                job.result(timeout=20)
    with headrace.Node(data=tmp_path, name="anvil") as owner:
        assert listed(owner, "--worker cedar") == listed(owner, "--worker cedar/render") == [job.id]
        names = [one.worker for one in owner.jobs.find(worker="render")]
        assert names == ["birch/render", "cedar/render"]
        assert "cedar/render" in say(owner, "job list --worker cedar").stdout
        assert listed(owner, "--worker ceda") == []


@pytest.mark.slow
def test_the_jobs_of_a_cluster_queue_are_found_from_any_node(tmp_path):
    with (
        headrace.Node(data=tmp_path / "a", name="anvil") as home,
        headrace.Node(data=tmp_path / "b", name="birch", join=[home.endpoint]) as other,
    ):
        say(home, "queue set render topics=render scope=cluster")
        for node in (home, other):
            wait_for(
                lambda node=node: "render" in node.queues and node.queues["render"].info().home
            )
        wait_for(lambda: len(other.queues["render"].info().owners) == 2)
        consumer = home.consume("render", give_up)
        shared = failed_jobs(other, 2)
        consumer.stop()
        wait_for(lambda: other.jobs.count() == 0)  # The sender has recorded the transfer.
        elsewhere, local = home.jobs.add("local").id, other.jobs.add("local").id

        counted = say(other, "job count --queue render --failed")
        assert (counted.stdout, counted.stderr) == ("2\n", "")
        assert "--everywhere" in say(other, "job count").stderr
        assert sorted(listed(home, "")) == sorted([*shared, elsewhere])
        assert [job.id for job in other.jobs.find()] == [local]
        pages = [ask(other, "job list --page --limit 1")]
        while pages[-1]["more"]:
            pages.append(ask(other, "job list --page --limit 1 --after", pages[-1]["cursor"]))
        assert sorted(page["jobs"][0]["id"] for page in pages) == sorted([*shared, local])
        assert all(page["partial"] and page["away"] == [] for page in pages)

        removed = say(other, "job remove --failed -y")
        assert removed.stdout == "removed 0\n" and "--everywhere" in removed.stderr
        copies = ask(other, "job retry --failed -y")["ids"]
        assert sorted(other.jobs.get(copy).retry_of for copy in copies) == sorted(shared)

        home.close()
        wait_for(lambda: other.queues.info().away)
        counted = say(other, "job count --topic local")
        assert counted.stdout == "1\n" and "is offline" in counted.stderr
        assert say(other, "job retry --topic local -y").stdout == "retried 0\n"
        say(other, "job count --queue render", code=1)
        say(other, "job retry --everywhere -y", code=1)


def test_a_terminal_lists_unfinished_and_new_jobs_first_within_80_columns(node):
    waiting = node.jobs.add("nobody", title="Oldest").id
    node.consume("render", give_up)
    failed = failed_jobs(node, 3)
    with watch_terminal(node, "job list --limit 3") as read_until:
        lines = read_until("more jobs match").splitlines()[:4]
    assert max(map(len, lines)) <= 80
    short = [line.split()[0] for line in lines[1:]]
    assert max(map(len, short)) < 32 and "frame=2" in lines[2]
    assert [ask(node, "job show", part)["id"] for part in short] == [waiting, failed[2], failed[1]]


def test_a_terminal_shows_where_and_why_jobs_failed(node):
    node.consume("render.a.long.topic", give_up)
    failed_jobs(node, 2, "render.a.long.topic")
    with watch_terminal(node, "job list --failed --limit 1") as read_until:
        row = read_until("more jobs match").splitlines()[1]
    assert node.name in row and "blender: not found" in row


def test_a_successful_run_counts_as_an_attempt(node):
    node.consume("a", lambda job: None)
    say(node, "job add --wait a")
    assert first_row(say(node, "job list").stdout)["ATTEMPT"] == "1"


def test_a_list_shows_how_long_a_job_has_run(node):
    def run_time(topic):
        return first_row(say(node, f"job list --topic {topic}").stdout)["RUNTIME"]

    release = threading.Event()
    job = node.jobs.add("hangs.with.a.long.topic", title="A title that fills much of the terminal")
    assert run_time("hangs.>") == "-"
    node.consume("hangs.>", lambda job: release.wait(120))
    try:
        wait_for(lambda: re.fullmatch(r"[\d.]+s", run_time("hangs.>")))
        with watch_terminal(node, "job list") as read_until:
            assert "RUNTIME" in read_until("ACTIVE")
    finally:
        release.set()
    job.result(120)
    shown, info = float(run_time("hangs.>").removesuffix("s")), job.info()
    assert shown == pytest.approx((info.finished - info.started).total_seconds(), rel=0.1)


def test_jobs_take_the_words_that_people_type(node):
    job = ask(node, "job add a x=1 n:=2 --not-before 2099-01-01 --expires 2099-01-02")["id"]
    info = node.jobs.get(job)
    assert info.params == {"x": "1", "n": 2}
    assert info.not_before == datetime(2099, 1, 1, tzinfo=timezone.utc)
    assert ask(node, "job count --since 2020-12-26 --until 2099-01-01T09:00")["count"] == 1
    assert "hint" in say(node, "job list --where x=1").stderr
    assert ask(node, "job cancel", job) == {"id": job}
    say(node, "job add a --wait 10ms", code=3)


def test_queues_take_the_words_that_people_type(node):
    assert say(node, "queue add render topics=render").stdout.startswith("made queue render")
    changed = say(node, "queue set render --concurrency 2 --max-attempts=3").stdout
    assert changed == "changed queue render concurrency=2 max_attempts=3 topics=render\n"
    assert "did you mean 'render'" in say(node, "queue set rendr concurrency=2").stderr
    assert "did you mean 'concurrency'" in say(node, "queue set q concurency=2", code=2).stderr
    assert "quotes" in say(node, "queue set q nodes=gpu=a100").stderr
    assert ask(node, "queue pause render") == {"suspended": "render"}
    assert "host drain" in say(node, "queue suspend --at", node.name).stderr


def test_a_queue_shows_only_its_own_consumers_with_their_failures(node):
    say(node, "queue set render topics=render")
    node.consume("render", give_up)
    node.consume("other", lambda job: None)
    node.jobs.add("other").result(DEADLINE)
    failed_jobs(node, 2)
    assert [one["topics"] for one in ask(node, "queue show default")["consumers"]] == ["other"]
    assert "last 2 attempts failed: blender: not found" in say(node, "queue show render").stdout
