"""Plants one fault at a time in synthetic journals, and expects replica_audit.py to report it."""

import json

import pytest
from replica_audit import FORMAT, audit, main

EPOCH = 1_800_000_000


def clean_run():
    """Two calls in each stream, a kill at 15 s between them, 40 ticks and a dump at 40 s."""
    records = []

    def add(file, what, at, **fields):
        records.append({"file": file, "what": what, "at": at, **fields})

    def job(name, at, topic, n=None, due=None, key=None):
        worker, about = f"worker-{1 + (n or 0)}", {"id": name, "topic": topic, "n": n, "due": due}
        add(worker, "begin", at, run=name, **about)
        add(worker, "end", at + 0.5, id=name, run=name)
        outcome = {"state": "SUCCEEDED", "result": {"run": name}, "deliveries": 1}
        add("final-jobs", "job", 41, key=key, owner="set", **about, **outcome)

    for n, at in enumerate((10, 20)):
        for stream in ("plain", "again", "client", "ordered", "event"):
            file = "producer-client" if stream == "client" else "producer-node"
            name = f"{stream}{n}" if stream != "again" else "plain0"
            key = None if stream in ("ordered", "event") else name
            existed = None if stream == "event" else stream == "again"
            add(file, "call", at, stream=stream, n=n, key=key)
            add(file, "ack", at + 1, stream=stream, n=n, id=name, existed=existed)
            if stream == "event":
                add("subscriber", "event", at + 2, id=name, n=n)
                continue
            add(file, "result", at + 3, stream=stream, n=n, id=name, result={"run": name})
            if stream != "again":
                job(name, at + 2, f"load.{stream}", n=n, key=key)
    for second in range(40):
        job(f"tick{second}", second, "load.tick", due=EPOCH + second)
    add("operator", "healthy", 1, primary="alder", term=1)
    add("operator", "fault", 14.9, fault="kill", host="alder")
    add("operator", "killed", 15, host="alder")
    add("operator", "fault", 16, fault="delete the replica", host="alder")
    add("operator", "healthy", 19, primary="birch", term=2)
    add("operator", "dump", 40)
    add("final-jobs", "set", 42, id="set")
    return records


def write(directory, *edits):
    """Writes a clean run after applying each edit: (verb, fields to match, fields to set)."""
    records = clean_run()
    for verb, where, fields in edits:
        found = [record for record in records if where.items() <= record.items()]
        assert found, where
        for record in found:
            if verb == "drop":
                records.remove(record)
            elif verb == "copy":
                records.append({**record, **fields})
            else:
                record.update(fields)
    records.sort(key=lambda record: record["at"])
    for name in FORMAT:
        lines = [json.dumps(record) + "\n" for record in records if record["file"] == name]
        (directory / f"{name}.jsonl").write_text("".join(lines))
    return directory


def drop(what=None, **where):
    return "drop", {"what": what, **where} if what else where, {}


def change(what, job_id=None, /, **fields):
    return "change", {"what": what, "id": job_id} if job_id else {"what": what}, fields


def copy(what, job_id, /, **fields):
    return "copy", {"what": what, "id": job_id}, fields


FAILED = {"what": "error", "during": "call", "error": "Unreachable"}
PLANTS = {
    "journal: line 1 of subscriber.jsonl": [change("event", "event0", n="0")],
    "journal: no complete final-jobs": [drop("set")],
    "journal: the call before plain 1": [drop("call", stream="plain", n=0)],
    "journal: client 1 was acknowledged but never": [drop("call", stream="client", n=1)],
    "journal: run plain0 of plain0 ended": [drop("begin", id="plain0")],
    "journal: the term went back": [("change", {"term": 2}, {"term": 0})],
    "unproven: no primary (no kill)": [drop("killed")],
    "unproven: no primary (a backup)": [change("healthy", primary="cedar")],
    "unproven: no primary (no deletion)": [drop(fault="delete the replica")],
    "unproven: no primary (no election)": [change("healthy", term=1)],
    "unproven: no again call succeeded after": [drop(stream="again", n=1)],
    "unproven: no event call succeeded before": [change("ack", "event0", at=18)],
    "unproven: no tick": [drop(id=f"tick{second}") for second in range(40)],
    "call: client 1 was never answered": [drop("ack", id="client1")],
    "call: the call of event 1: Unreachable": [change("ack", "event1", **FAILED)],
    "lost: plain 0 was acknowledged": [drop("job", id="plain0")],
    "lost: tick 1800000039 began": [drop("job", id="tick39")],
    "lost: event 0": [drop("event", n=0)],
    "lost: the schedule has no job for 1800000030": [drop(id="tick30")],
    "lost: the schedule has no job for 1800000020": [drop(id=f"tick{s}") for s in range(20, 40)],
    "phantom: no earlier call explains plain 7": [copy("job", "plain0", id="new", n=7)],
    "phantom: no earlier call explains plain 1": [change("begin", "plain1", at=5)],
    "phantom: no earlier call explains event 7": [copy("event", "event1", n=7)],
    "identity: event 1 has the ID of event 0": [change("ack", "event1", id="event0")],
    "identity: plain 1 is new": [change("ack", "plain1", existed=True)],
    "identity: plain 0 is stored as": [change("job", "plain0", key=None)],
    "identity: plain 0 is owned by": [change("job", "plain0", owner="alder")],
    "identity: plain 1 was run as": [change("begin", "plain1", n=0)],
    "identity: plain 1 was given the result": [change("result", "plain1", id="client1")],
    "identity: event 1 arrived with another": [change("event", "event1", id="new")],
    "duplicate: plain0 has a second job": [copy("job", "plain0")],
    "duplicate: ordered 0 is": [copy("job", "ordered0", id="new")],
    "duplicate: tick 1800000014 is": [copy("begin", "tick14", id="new")],
    "duplicate: again 1": [("change", {"what": "ack", "stream": "again", "n": 1}, {"id": "new"})],
    "duplicate: again 0": [change("ack", "plain0", existed=False)],
    "duplicate: event 0 arrived again": [copy("event", "event0", at=19)],
    "rerun: plain0": [copy("begin", "plain0", at=19, run="second", file="worker-2")],
    "outcome: plain 0 is QUEUED": [change("job", "plain0", state="QUEUED")],
    "outcome: plain 0 has (another result)": [change("job", "plain0", result={"run": "other"})],
    "outcome: plain 1 has (no end)": [drop("end", id="plain1")],
    "outcome: plain 0 ran, but": [change("job", "plain0", deliveries=0)],
    "outcome: plain 1 was given (another result)": [change("result", "plain1", result=None)],
    "outcome: plain 1 was given (too early)": [change("result", "plain1", at=22.1)],
    "outcome: tick 1800000014 is still": [change("job", "tick14", state="QUEUED")],
    "outcome: tick 1800000039 is GIVEN_UP": [change("job", "tick39", state="GIVEN_UP")],
    "order: ordered 1 began (overlap)": [change("end", "ordered0", at=22.2)],
    "order: ordered 1 began (swap)": [
        change("begin", "ordered0", at=24),
        change("end", "ordered0", at=25),
    ],
    "order: event 0 arrived after": [change("event", "event0", at=30)],
}


@pytest.mark.parametrize("plant", PLANTS)
def test_a_planted_fault_is_reported(tmp_path, plant):
    violations = audit(write(tmp_path, *PLANTS[plant]))
    assert any(text.startswith(plant.split(" (")[0]) for text in violations), violations


def test_a_clean_run_passes(tmp_path):
    assert audit(write(tmp_path)) == []


def test_what_the_guarantees_allow_passes(tmp_path):
    write(
        tmp_path,
        change("job", "plain0", deliveries=2),
        change("job", "tick38", state="QUEUED", result=None),
        change("begin", "tick39", at=43),
        drop("end", id="tick39"),
        drop("job", id="tick39"),
    )
    with (tmp_path / "worker-1.jsonl").open("a") as journal:
        journal.write('{"what": "en')
    assert audit(tmp_path) == []


def test_the_command_prints_counts_and_violations(tmp_path, capsys):
    assert main([str(tmp_path)]) == 1
    assert "journal: cannot read" in capsys.readouterr().out
    assert main([str(write(tmp_path))]) == 0
    assert "10 ack records" in capsys.readouterr().out
    for journal in tmp_path.iterdir():
        journal.write_text("")
    assert main([str(tmp_path)]) == 1
