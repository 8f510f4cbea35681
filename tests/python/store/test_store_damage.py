"""`store check`, `dump` and `repair` on real data directories. HEADRACE_SWEEP=N tries N places."""

import base64
import json
import os
import random
import shutil
import subprocess
from pathlib import Path

import headrace
import pytest
from commands import complaint
from processes import ANY_PORT, DEADLINE, Daemon, run
from waiting import wait_for

sweep = pytest.mark.parametrize("seed", range(int(os.environ.get("HEADRACE_SWEEP", "1"))))


def payload_of(n):
    return n.to_bytes(2, "big") * (n % 3 * 200)


def as_after_a_crash(data):
    """Copies an idle store. A closed one would have nothing in its log."""
    return shutil.copytree(
        data, data.with_suffix(".copy"), ignore=shutil.ignore_patterns("ballast")
    )


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    """Jobs 0 to 299 in two tables and a log; every second one has ended."""
    data = tmp_path_factory.mktemp("original")
    for first in (0, 100, 200):
        with headrace.Node(data=data) as node:
            node.consume("now", lambda job: job.params["n"])
            for start in range(first, first + 100, 20):
                jobs = node.jobs.add_many(
                    [
                        {
                            "topic": ("now", "later")[n % 2],
                            "params": {"n": n},
                            "payload": payload_of(n),
                        }
                        for n in range(start, start + 20)
                    ]
                )
                for job in jobs[::2]:
                    job.result(DEADLINE)
            if first == 200:
                data = as_after_a_crash(data)
    return data


@pytest.fixture
def data(original, tmp_path):
    return shutil.copytree(original, tmp_path / "data")


def state_of(data):
    return {
        path: (path.stat().st_mtime_ns, path.is_file() and path.read_bytes())
        for path in [data, *data.rglob("*")]
    }


def repair(data):
    return json.loads(run("store", "repair", f"{data}.new", "--data", data, "--json").stdout)


def damage(data, kind, cut, seed):
    chance = random.Random(seed)
    file = chance.choice(sorted((data / "db").glob(kind)))
    content = bytearray(file.read_bytes())
    at = chance.randrange(len(content))
    content[at] ^= chance.randrange(1, 256)
    file.write_bytes(content[:at] if cut else content)


@sweep
@pytest.mark.parametrize("cut", [False, True])
@pytest.mark.parametrize("kind", ["CURRENT", "MANIFEST-*", "*.log", "*.ldb"])
def test_what_a_repair_counts_is_there_and_runs(data, kind, cut, seed):
    damage(data, kind, cut, seed)
    before = state_of(data)
    told = repair(data)
    code = 0 if told["before"]["sound"] else 1
    checked = run("store", "check", "--data", data, "--json", code=code)
    assert json.loads(checked.stdout) == told["before"]
    dumped = run("store", "dump", "--data", data, "--json", code=code)
    assert len([json.loads(row) for row in dumped.stdout.splitlines()]) == told["before"]["rows"]
    assert state_of(data) == before

    jobs = told["jobs"]
    like_a_crash = cut and kind == "*.log"
    if kind[0] != "*" or not (told["before"]["lost"] or like_a_crash):
        assert (jobs["unfinished"], jobs["ended"], jobs["lost"]) == (150, 150, 0)
    count = jobs["unfinished"] + jobs["ended"]
    assert count >= 200
    with headrace.Node(data=told["dir"], moved=True) as node:
        right = []
        for topic in ("now", "later"):
            node.consume(
                topic, lambda job: right.append(job.payload == payload_of(job.params["n"]))
            )
        good = count - jobs["without_payload"]
        wait_for(lambda: len(node.jobs.find(state="SUCCEEDED", limit=999)) == good)
        assert right == [True] * (good - jobs["ended"])


@pytest.fixture(scope="module")
def with_events(tmp_path_factory):
    """Events 0 to 299 in tables and a log: in the inbox `bill`, and in the stream to `audit`."""
    data = tmp_path_factory.mktemp("events")
    for first in (0, 100, 200):
        with headrace.Node(name="shop", data=data) as node:
            for name in ("bill", "audit"):
                node.register("order", print, durable=name).unregister()
            node.outbox.pause("audit@shop")
            for n in range(first, first + 100):
                node.publish("order", {"n": n}, payload_of(n), durable=True, require=2)
            if first == 200:
                data = as_after_a_crash(data)
    return data


@sweep
@pytest.mark.parametrize("cut", [False, True])
@pytest.mark.parametrize("kind", ["*.log", "*.ldb"])
def test_events_that_a_repair_keeps_come_whole_and_in_order(with_events, tmp_path, kind, cut, seed):
    data = shutil.copytree(with_events, tmp_path / "data")
    damage(data, kind, cut, seed)
    told = repair(data)
    heard = {"bill": [], "audit": []}
    with headrace.Node(name="shop", data=told["dir"], moved=True) as node:
        for name, events in heard.items():
            node.register("order", events.append, durable=name)
        node.outbox.resume("audit")
        node.publish("order", {"n": 300}, payload_of(300), durable=True, require=2)
        wait_for(lambda: all(one and one[-1].params["n"] == 300 for one in heard.values()))
    for events in heard.values():
        numbers = [event.params["n"] for event in events]
        assert [event.payload for event in events] == [payload_of(n) for n in numbers]
        assert numbers == sorted(set(numbers))
        assert len(numbers) > (200 if told["before"]["lost"] or cut else 300)


def test_a_refusal_names_the_repair_whose_result_is_the_same_node(data):
    with Daemon("--data", data) as daemon:
        for command in (["check"], ["dump"], ["repair", f"{data}.new"]):
            assert "is in use" in complaint("store", *command, "--data", data, code=1)
    assert run("store", "check", "--data", data).stdout.endswith("is sound\n")
    (data / "db/CURRENT").unlink()
    assert "`headrace store repair`" in complaint(
        "node", "--data", data, "--listen", ANY_PORT, code=1
    )
    assert "outside" in complaint("store", "repair", data / "in", "--data", data, code=2)
    assert "no store" in complaint("store", "check", "--data", data / "db", code=2)
    assert "150 unfinished" in run("store", "repair", f"{data}.new", "--data", data).stdout
    assert "already exists" in complaint("store", "repair", f"{data}.new", "--data", data, code=2)
    with Daemon("--data", f"{data}.new") as repaired:
        assert repaired.ready["id"] == daemon.ready["id"]


def test_without_its_key_a_repaired_store_keeps_its_jobs(data):
    (data / "identity.key").write_text("damaged")
    told = repair(data)
    assert "new identity" in told["before"]["damage"][0]
    with headrace.Node(data=told["dir"], moved=True) as node:
        assert len(node.jobs.find(limit=999)) == 300


def test_a_released_store_is_dumped_without_secrets_and_repaired(tmp_path):
    archive = Path(__file__).parents[2] / "golden/released/data.tar.gz"
    subprocess.run(["tar", "xzf", archive, "-C", tmp_path], check=True)
    data = tmp_path / "data"
    dump = run("store", "dump", "--data", data, "--json").stdout
    rows = [json.loads(row) for row in dump.splitlines()]
    assert {row["body_base64"] for row in rows if row["space"] == "R"} == {None}
    bodies = b"".join(base64.b64decode(row["body_base64"] or "") for row in rows)
    assert (data / "identity.key").read_bytes().split()[-1] not in bodies + dump.encode()
    found = []
    for directory in (repair(data)["dir"], data):
        with headrace.Node(data=directory, moved=True) as node:
            found.append([job.id for job in node.jobs.find()])
    assert found[0] == found[1] != []
