"""A second checker for the fault test that kills a replica set's primary and deletes its disk.

Usage: python3 tests/fault/replica_audit.py DIRECTORY

DIRECTORY holds the journals of one cluster, in the format that replica_journal.py describes. The
rules come from docs/guarantees.md and docs/guides/replication.md alone. This file shares no code
with the other checker, so that one mistake cannot blind both. Keep it that way.

The rules assume that a quorum survives each fault, and that producers, workers and the subscriber
keep running. They do not fit a test with a partition, a lost quorum or a recovery.

Each violation begins with its kind:

    journal    A journal is missing, malformed or contradicts itself.
    unproven   The run is too empty to prove the guarantees.
    call       A call failed or was never answered, although calls wait through a failover.
    lost       An acknowledged job, a started job, an event or a scheduled time is missing.
    phantom    A job, run or event has no call that explains it.
    identity   The ID, key, parameters or owner of a job or event changed, or an ID was reused.
    duplicate  One call, key or scheduled time made two jobs, or an event arrived twice.
    rerun      A job began more than once.
    outcome    A job did not succeed, or its run, its stored result and a reported result disagree.
    order      Ordered jobs overlapped, or ordered jobs or events left the order of their calls.
"""

import argparse
import json
import math
import sys
from collections import Counter, defaultdict
from itertools import pairwise
from pathlib import Path

STREAMS = ("plain", "again", "client", "ordered", "event")
TICK = "load.tick"
# A tick that was due less than this many seconds before the dump may be unfinished or absent.
TICK_GRACE = 15

NUMBER, NULL = (int, float), type(None)
CALL = {"stream": str, "n": int}
JOB = {"id": str, "topic": str, "n": (int, NULL), "due": (*NUMBER, NULL)}
STORED = {"key": (str, NULL), "state": str, "result": object, "deliveries": int, "owner": str}
PRODUCER = {
    "call": {**CALL, "key": (str, NULL)},
    "ack": {**CALL, "id": str, "existed": (bool, NULL)},
    "result": {**CALL, "id": str, "result": object},
    "error": {**CALL, "during": str, "error": object},
    "idle": {},
}
WORKER = {"begin": {**JOB, "run": str}, "end": {"id": str, "run": str}}
# For each journal, the kinds of record and the types of their fields.
FORMAT = {
    "producer-node": PRODUCER,
    "producer-client": PRODUCER,
    "worker-1": WORKER,
    "worker-2": WORKER,
    "subscriber": {"event": {"id": str, "n": int}},
    "operator": {
        "fault": {"fault": str, "host": object},
        "killed": {"host": str},
        "healthy": {"primary": str, "term": int},
        "dump": {},
    },
    "final-jobs": {"job": {**JOB, **STORED}, "set": {"id": str}},
}


def parse(line, kinds):
    """Returns the record on a line, or None if the line breaks the format."""
    try:
        record = json.loads(line)
        fields = {"at": NUMBER, **kinds[record["what"]]}
        typed = all(isinstance(record[name], types) for name, types in fields.items())
    except (ValueError, KeyError, TypeError):
        return None
    if not typed or record.get("stream", STREAMS[0]) not in STREAMS:
        return None
    if "topic" in fields and record["due" if record["topic"] == TICK else "n"] is None:
        return None
    return record


def call_of(record):
    return f"{record['stream']} {record['n']}"


def origin_of(job):
    """Names the call or the scheduled time that a job or a run says it comes from."""
    if job["topic"] == TICK:
        return f"tick {round(job['due'])}"
    return f"{job['topic'].removeprefix('load.')} {job['n']}"


class Audit:
    """Checks one directory, and holds the `violations` and the `counts`."""

    def __init__(self, directory):
        self.violations = []
        self.counts = Counter()
        self.records = defaultdict(list)
        self.read(Path(directory))
        if self.violations:
            return  # Conclusions from broken journals would mislead.

        self.dump = self.records["dump"][-1]["at"]
        self.calls = self.index("call", call_of, "journal")
        self.acks = self.index("ack", call_of, "journal")
        self.jobs = self.index("job", lambda job: job["id"], "duplicate")
        self.runs = self.index("begin", lambda run: run["id"], "rerun")
        self.ends = self.index("end", lambda end: (end["id"], end["run"]), "journal")
        self.kills = self.check_faults()
        self.check_calls()
        self.check_acks()
        self.check_origins()
        self.check_outcomes()
        self.check_ordered_queue()
        self.check_events()
        self.check_ticks()
        self.check_coverage()

    def report(self, kind, text):
        self.violations.append(f"{kind}: {text}")

    def read(self, directory):
        for name, kinds in FORMAT.items():
            path = directory / f"{name}.jsonl"
            try:
                # A running process may be writing the text after the last newline.
                lines = path.read_bytes().split(b"\n")[:-1]
            except OSError as error:
                self.report("journal", f"cannot read {path}: {error.strerror}")
                continue
            for number, line in enumerate(lines, 1):
                if record := parse(line, kinds):
                    self.records[record["what"]].append(record)
                    self.records[name].append(record)
                    self.counts[f"{record['what']} records"] += 1
                else:
                    self.report("journal", f"line {number} of {path.name} is malformed")
        final, dumps = self.records["final-jobs"], self.records["dump"]
        if not (
            dumps and final and final[-1]["what"] == "set" and final[0]["at"] > dumps[-1]["at"]
        ):
            self.report("journal", "no complete final-jobs.jsonl follows the last dump record")

    def index(self, what, key_of, kind):
        """Maps keys to the records of one kind, and reports each key that is repeated."""
        found = {}
        for record in self.records[what]:
            key = key_of(record)
            if found.setdefault(key, record) is not record:
                self.report(kind, f"{key} has a second {what} record at {record['at']:.3f}")
        return found

    def check_faults(self):
        """Returns the times at which a primary died, lost its disk and was then replaced."""
        kills, healthy, killed, deleted = [], None, None, False
        for record in self.records["operator"]:
            if record["at"] > self.dump:
                break
            if record["what"] == "healthy":
                if healthy and record["term"] < healthy["term"]:
                    self.report("journal", f"the term went back to {record['term']}")
                if deleted and record["term"] > healthy["term"]:
                    kills.append(killed["at"])
                healthy, killed, deleted = record, None, False
            elif healthy and record.get("host") == healthy["primary"]:
                if record["what"] == "killed":
                    killed = record
                elif killed and record["fault"].startswith("delete"):
                    deleted = True
        self.counts["primaries killed, deleted and replaced"] = len(kills)
        if not kills:
            self.report("unproven", "no primary was killed, lost its disk and was replaced")
        return kills

    def check_calls(self):
        failed = set()
        for error in self.records["error"]:
            failed.add(call_of(error))
            self.report("call", f"the {error['during']} of {call_of(error)}: {error['error']}")
        for name, call in self.calls.items():
            if call["n"] != 0 and f"{call['stream']} {call['n'] - 1}" not in self.calls:
                self.report("journal", f"the call before {name} is not recorded")
            if name not in self.acks and name not in failed:
                self.report("call", f"{name} was never answered")

    def check_acks(self):
        """Each acknowledged job is in the set under its ID, and each key leads to its first job."""
        name_by_id, id_by_key, repeats = {}, {}, []
        for name, ack in self.acks.items():
            call = self.calls.get(name)
            if not call:
                self.report("journal", f"{name} was acknowledged but never called")
                continue
            if ack["stream"] == "again":
                repeats.append((name, call["key"], ack))
                continue
            if name_by_id.setdefault(ack["id"], name) != name:
                self.report("identity", f"{name} has the ID of {name_by_id[ack['id']]}")
            if ack["stream"] == "event":
                continue
            id_by_key[call["key"]] = ack["id"]
            if ack["existed"]:
                self.report("identity", f"{name} is new, but was acknowledged as an earlier job")
            job = self.jobs.get(ack["id"])
            if not job:
                self.report("lost", f"{name} was acknowledged as {ack['id']}, which the set lacks")
            elif (origin_of(job), job["key"]) != (name, call["key"]):
                self.report("identity", f"{name} is stored as {origin_of(job)}, key {job['key']}")
        for name, key, ack in repeats:
            if not ack["existed"] or ack["id"] != id_by_key.get(key):
                self.report("duplicate", f"{name} was not given the earlier job with the key {key}")

    def check_origins(self):
        """Each job that was stored or run comes from one call or time, which made no other job."""
        id_by_origin = {}
        for job in (*self.jobs.values(), *self.runs.values()):
            origin = origin_of(job)
            if id_by_origin.setdefault(origin, job["id"]) != job["id"]:
                self.report("duplicate", f"{origin} is {id_by_origin[origin]} and {job['id']}")
            call = self.calls.get(origin)
            if job["topic"] != TICK and not (
                call and call["stream"] not in ("again", "event") and call["at"] <= job["at"]
            ):
                self.report("phantom", f"no earlier call explains {origin}, job {job['id']}")
        for job in self.jobs.values():
            if job["owner"] != self.records["set"][-1]["id"]:
                self.report("identity", f"{origin_of(job)} is owned by {job['owner']}, not the set")
        for run in self.runs.values():
            job = self.jobs.get(run["id"])
            # The set starts only jobs that a quorum has synced, acknowledged or not.
            if not job and run["at"] < self.dump:
                self.report("lost", f"{origin_of(run)} began as {run['id']}, which the set lacks")
            elif job and origin_of(job) != origin_of(run):
                self.report("identity", f"{origin_of(job)} was run as {origin_of(run)}")

    def end_of(self, job_id):
        """Returns the time at which a job's run ended, or infinity."""
        run = self.runs.get(job_id)
        end = run and self.ends.get((job_id, run["run"]))
        return end["at"] if end else math.inf

    def explains(self, record):
        """Whether the result in a record comes from a run of that job that had ended by then."""
        if self.end_of(record["id"]) > record["at"]:
            return False
        return record["result"] == {"run": self.runs[record["id"]]["run"]}

    def check_outcomes(self):
        for job in self.jobs.values():
            name = origin_of(job)
            if job["state"] != "SUCCEEDED":
                # check_ticks() decides which ticks may still be unfinished.
                if job["topic"] != TICK or job["state"] in ("ERROR", "GIVEN_UP"):
                    self.report("outcome", f"{name} is {job['state']}")
            elif not self.explains(job):
                self.report("outcome", f"{name} has {job['result']}, which its run did not return")
            elif job["deliveries"] < 1:
                self.report("outcome", f"{name} ran, but the set counts no delivery")
        # A delivery can die with the primary before a worker has it, so this is no violation.
        self.counts["jobs delivered again"] = sum(j["deliveries"] > 1 for j in self.jobs.values())
        for result in self.records["result"]:
            name = call_of(result)
            if result["id"] != self.acks.get(name, {}).get("id"):
                self.report("identity", f"{name} was given the result of another job")
            elif not self.explains(result):
                self.report("outcome", f"{name} was given {result['result']}, not its run's result")
        begun = {(run["id"], run["run"]) for run in self.records["begin"]}
        for job_id, run in self.ends:
            if (job_id, run) not in begun:
                self.report("journal", f"run {run} of {job_id} ended but never began")

    def check_ordered_queue(self):
        by_origin = {origin_of(run): run for run in self.runs.values()}
        names = (f"ordered {n}" for n in range(len(self.calls)))
        for first, second in pairwise(by_origin[name] for name in names if name in by_origin):
            if second["at"] < self.end_of(first["id"]):
                self.report("order", f"{origin_of(second)} began before {origin_of(first)} ended")

    def check_events(self):
        """Only a subscriber's crash excuses a repeated event, and this subscriber never crashes."""
        seen, latest = set(), -1
        for event in self.records["event"]:
            name = f"event {event['n']}"
            if name not in self.calls or event["at"] < self.calls[name]["at"]:
                self.report("phantom", f"no earlier call explains {name}")
            elif name in self.acks and self.acks[name]["id"] != event["id"]:
                self.report("identity", f"{name} arrived with another ID, {event['id']}")
            if name in seen:
                self.report("duplicate", f"{name} arrived again")
            elif event["n"] < latest:
                self.report("order", f"{name} arrived after event {latest}")
            seen.add(name)
            latest = max(latest, event["n"])
        for name, ack in self.acks.items():
            if ack["stream"] == "event" and name not in seen:
                self.report("lost", f"{name} was acknowledged but never arrived")

    def check_ticks(self):
        runs = [run for run in self.runs.values() if run["topic"] == TICK]
        # Ticks are due on the wall clock. The most punctual run gives the offset of the journals'
        # clock. Its delay makes each tick seem due a little later, which only relaxes the checks.
        offset = min((run["at"] - run["due"] for run in runs), default=0)
        begun = [round(run["due"]) for run in runs if run["at"] < self.dump]
        if not begun or (self.kills and min(begun) + offset > self.kills[-1]):
            self.report("unproven", "no tick ran that was due before the last kill")
            return
        stored = {round(job["due"]): job for job in self.jobs.values() if job["topic"] == TICK}
        overdue = math.floor(self.dump - TICK_GRACE - offset)
        last = max(*begun, overdue)
        if self.kills:
            last = max(last, math.floor(self.kills[-1] - offset))
        present = [due for due in stored if due <= last]
        # Reports a gap once, at its beginning, so that the time does not depend on its length.
        for due in present:
            if due < last and due + 1 not in stored:
                self.report("lost", f"the schedule has no job for {due + 1}, which was due")
            if due <= overdue and stored[due]["state"] != "SUCCEEDED":
                self.report("outcome", f"tick {due} is still {stored[due]['state']}")

    def check_coverage(self):
        """Each stream must have had work to lose, and must have worked afterwards."""
        if not self.kills:
            return
        for stream in STREAMS:
            times = [ack["at"] for ack in self.acks.values() if ack["stream"] == stream]
            before = sum(at < self.kills[-1] for at in times)
            for side, count in (("before", before), ("after", len(times) - before)):
                self.counts[f"{stream} calls acknowledged {side} the last kill"] = count
                if not count:
                    self.report("unproven", f"no {stream} call succeeded {side} the last kill")

        # What a kill interrupts is a matter of chance, so these figures are only counted.
        def count_spans(label, spans):
            spans = (any(start < at < end for at in self.kills) for start, end in spans)
            self.counts[f"{label} across a kill"] = sum(spans)

        pairs = [(call, self.acks[name]) for name, call in self.calls.items() if name in self.acks]
        added = {ack["id"]: ack["at"] for _, ack in pairs if ack["existed"] is False}
        repeats = [ack for _, ack in pairs if ack["existed"] and ack["id"] in added]
        count_spans("calls open", ((call["at"], ack["at"]) for call, ack in pairs))
        count_spans("keys remembered", ((added[ack["id"]], ack["at"]) for ack in repeats))
        count_spans("jobs unfinished", ((at, self.end_of(job)) for job, at in added.items()))
        count_spans("handlers running", ((r["at"], self.end_of(j)) for j, r in self.runs.items()))


def audit(directory) -> list[str]:
    """Returns the violations in one cluster's journals, including too little evidence."""
    return Audit(directory).violations


def main(arguments=None):
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("directory", help="the directory that contains operator.jsonl")
    result = Audit(parser.parse_args(arguments).directory)
    for label, count in result.counts.items():
        print(f"{count:8} {label}")
    print(f"{len(result.violations):8} violations")
    for violation in result.violations:
        print(violation)
    return 1 if result.violations else 0


if __name__ == "__main__":
    sys.exit(main())
