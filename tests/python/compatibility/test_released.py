"""The data of releases 0.1 and 0.2 opens whole. tests/golden/released describes it."""

import datetime
import json

import headrace
import pytest
from processes import Daemon, run
from releases import RELEASES
from waiting import wait_for

# These stores dial the loopback ports of their former peers, where another test may listen by now.
CLUSTER = "released"


@pytest.fixture
def data(tmp_path):
    return RELEASES["0.1"].unpack(tmp_path) / "data"


def test_a_data_directory_of_the_release_opens_whole(data):
    with headrace.Node(data=data, cluster=CLUSTER, beacon=False) as node:
        counts = {"part.drill": 300, "part.paint": 1, "part.weigh": 1, "part.polish": 1}
        for topic, count in counts.items():
            assert len(node.jobs.find(topic=topic, limit=1000)) == count, topic
        painted = node.jobs.get("ab" * 16)
        assert (painted.topic, painted.priority) == ("part.paint", 9)
        (shipped,) = node.jobs.find(topic="part.ship")
        assert (shipped.state, shipped.max_attempts) == ("DELAYED", 3)
        assert shipped.not_before.year == 2999
        assert dict(node.settings.items()) == {
            "furnace.limit": 1250,
            "colours": {"names": ["red", "grün"], "raw": b"\x00\xff"},
        }

        # The job that ran when the daemon was killed is not given to others before its lease ends.
        assert [job.state for job in node.jobs.find(topic="part.polish")] == ["ACTIVE"]
        del counts["part.polish"]
        seen = {topic: [] for topic in counts}

        @node.consumer("part.*")
        def work(job):
            if job.topic in seen:
                seen[job.topic].append((job.params, bytes(job.payload)))

        wait_for(lambda: {topic: len(jobs) for topic, jobs in seen.items()} == counts)
        assert sorted(params["n"] for params, _ in seen["part.drill"]) == list(range(300))
        assert seen["part.paint"] == [({"colour": "grün"}, b"p" * 400_000)]
        assert seen["part.weigh"] == [({"grams": 1.5}, b"")]


def test_a_daemon_keeps_the_registrations_of_the_release(data):
    with Daemon("--data", data, "--cluster", CLUSTER, "--no-beacon") as daemon:
        listed = run("register", "list", "--json", "--node", daemon.endpoint)
    (row,) = json.loads(listed.stdout)
    assert (row["number"], row["topic"], row["action"]) == (1, "alarm.>", "log")
    settings = {"file": "alarms.log", "where": "celsius > 40", "sink": "true"}
    assert row["settings"] == settings
    assert row["error"] is None


@pytest.fixture
def format_2(tmp_path):
    """The node of tests/golden/released/0.2.0/make_data.py, as it was killed."""
    RELEASES["0.2"].unpack(tmp_path)
    century = 100 * 365 * 86400
    with headrace.Node(
        name="kept", cluster=CLUSTER, data=tmp_path / "data", moved=True, keep_results=century
    ) as node:
        yield node


@pytest.mark.slow
def test_the_queues_and_jobs_of_a_format_2_store_open_whole(format_2):
    node = format_2
    assert node.settings["colours"] == {"names": ["red", "grün"], "raw": b"\x00\xff"}
    queues = node.queues.info().queues
    assert (queues["ledger"].type, queues["ledger"].queued) == ("ordered", 300)
    assert (queues["images"].options["concurrency"], queues["images"].queued) == (2, 30)
    assert (queues["render"].home, queues["paused"].options["suspended"]) == ("kept", True)
    (paused,) = node.jobs.find(tag="old")
    assert (paused.title, paused.priority, paused.not_before.year) == ("Grün", 9, 2999)
    assert node.jobs.handle("cd" * 16).result(0) == {"holes": 4}
    later = node.jobs.get("cf" * 16)
    # The release shortened the delay of 50 years to 49.7 days.
    due = datetime.datetime(2027, 2, 14, 1, 26, 14, 30726, tzinfo=datetime.timezone.utc)
    waits = datetime.datetime.now(datetime.timezone.utc) < due
    assert (later.state, later.kept, later.attempt) == (
        "DELAYED" if waits else "QUEUED",
        {"page": 7},
        1,
    )
    assert not waits or later.not_before == due
    assert node.jobs.add("render.frame", unique="frame-1").id == "ab" * 16

    booked, resized = [], {f"camera-{n}": [] for n in range(3)}
    node.consume("ledger.book", lambda job: booked.append(job.params["n"]), parallel=4)
    node.consume("image.resize", lambda job: resized[job.key].append(job.params["n"]), parallel=4)
    node.consume("render.frame", lambda job: bytes(job.payload) == b"p" * 400_000)
    node.consume("part.polish", lambda job: job.params["grit"])  # it ran at the kill
    assert node.jobs.handle("ab" * 16).result(30) is True
    assert node.jobs.handle("ef" * 16).result(30) == 400
    wait_for(lambda: len(booked) + sum(map(len, resized.values())) == 330, 60)
    assert booked == list(range(300))
    assert resized == {f"camera-{n}": list(range(n, 30, 3)) for n in range(3)}


def test_the_schedules_of_a_format_2_store_open_whole(format_2):
    beat, nightly, once = format_2.schedules.list()
    assert (nightly.when, nightly.tz, nightly.catch_up) == (["0 3 * * *"], "Europe/Berlin", "none")
    assert (nightly.job["params"], nightly.next[0].hour) == ({"kind": "full"}, 3)
    assert (once.event["topic"], once.next[0].year) == ("year.begun", 2999)
    assert (beat.state, beat.home) == ("suspended", format_2.id)
    assert beat.counts.fired == format_2.jobs.count(tag="schedule:beat") >= 3
    format_2.schedules["beat"].resume()
    wait_for(lambda: format_2.jobs.count(tag="schedule:beat") > beat.counts.fired)


@pytest.mark.slow
def test_the_durable_events_of_a_format_2_store_open_whole(format_2, tmp_path):
    node, billed, archived, prices = format_2, [], [], []
    (dead,) = node.outbox.rows("billing")
    assert (dead.id, dead.params) == ("da" * 16, {"order": -1})
    node.register("price.gold", lambda event: prices.append(event.params), latest=True)
    node.register("order.>", lambda event: billed.append(event.params["order"]), durable="billing")
    with headrace.Node(
        data=tmp_path / "away", cluster=CLUSTER, join=node.endpoint, moved=True
    ) as away:
        away.register(
            "order.>", lambda event: archived.append(event.params["order"]), durable="archive"
        )
        wait_for(lambda: len(billed) == len(archived) == 50 and prices)
    assert billed == archived == list(range(50))
    assert prices == [{"euro": 71.5}]
