"""Checks the journals of a replica test against the guarantees: replica_ledger.py JOURNALS.

The ledger uses no code of Headrace. replica_journal.py describes its input.
"""

import collections
import itertools
import pathlib
import statistics
import sys

from replica_journal import Reader


def none(problem, cases):
    cases = list(cases)
    assert not cases, f"{problem}: {len(cases)} cases, for example {cases[:3]}"


def repeated(values):
    return [value for value, count in collections.Counter(values).items() if count > 1]


def by_call(records):
    return {(record["stream"], record["n"]): record for record in records}


class Ledger:
    def __init__(self, records):
        self.of = collections.defaultdict(list)
        for record in sorted(records, key=lambda record: record["at"]):
            self.of[record["what"]].append(record)
        self.calls, self.acks = by_call(self.of["call"]), by_call(self.of["ack"])
        self.jobs = {job["id"]: job for job in self.of["job"]}
        self.runs = {run["id"]: run for run in self.of["begin"]}
        self.ends = {end["run"]: end for end in self.of["end"]}

    def acked(self, *streams):
        return [ack for (stream, _), ack in sorted(self.acks.items()) if stream in streams]

    def check(self, every_tick=True):
        """Raises AssertionError, or returns a summary. `every_tick`: no time may be missing."""
        self.check_calls()
        self.check_jobs()
        self.check_keys()
        self.check_runs()
        self.check_order()
        self.check_events()
        self.check_schedule(every_tick)
        return self.summary()

    def check_calls(self):
        none("calls failed", self.of["error"])
        none("calls were never answered", self.calls.keys() - self.acks.keys())
        streams = ("plain", "again", "client", "ordered", "event")
        none("streams made no call", (stream for stream in streams if not self.acked(stream)))

    def check_jobs(self):
        none("jobs are listed twice", repeated(job["id"] for job in self.of["job"]))
        acks = self.acked("plain", "client", "ordered")
        none("calls were given one ID", repeated(ack["id"] for ack in acks))
        none("acknowledged jobs are lost", (ack for ack in acks if ack["id"] not in self.jobs))
        for ack in acks:
            job, call = self.jobs[ack["id"]], self.calls[ack["stream"], ack["n"]]
            added = (f"load.{call['stream']}", call["n"], call["key"], "SUCCEEDED")
            assert (job["topic"], job["n"], job["key"], job["state"]) == added, (call, job)
        known = {ack["id"] for ack in acks}
        unknown = (job for id, job in self.jobs.items() if id not in known)
        none("jobs came from no call", (job for job in unknown if job["topic"] != "load.tick"))
        owner = self.of["set"][-1]["id"]
        none("jobs are outside the set", (j for j in self.jobs.values() if j["owner"] != owner))

    def check_keys(self):
        firsts = self.acked("plain", "client", "ordered")
        none("new jobs were reported as earlier ones", (ack for ack in firsts if ack["existed"]))
        holders = {self.calls["plain", ack["n"]]["key"]: ack["id"] for ack in self.acked("plain")}
        for ack in self.acked("again"):
            key = self.calls["again", ack["n"]]["key"]
            assert ack["existed"] and ack["id"] == holders[key], f"{key} was forgotten: {ack}"

    def check_runs(self):
        none("jobs ran twice", repeated(run["id"] for run in self.of["begin"]))
        dumped = self.of["dump"][-1]["at"]
        early = (run for run in self.runs.values() if run["at"] < dumped)
        none("jobs ran and are lost", (run for run in early if run["id"] not in self.jobs))
        for job in self.jobs.values():
            if job["state"] == "SUCCEEDED":
                run = self.runs.get(job["id"])
                assert run and run["run"] in self.ends, f"no handler has finished {job}"
                assert job["result"] == {"run": run["run"]}, (job, run)
                assert (job["n"], job["due"]) == (run["n"], run["due"]), (job, run)
        told = by_call(self.of["result"])
        for ack in self.acked("plain", "again", "client", "ordered"):
            result = told.get((ack["stream"], ack["n"]), {}).get("result")
            assert result == self.jobs[ack["id"]]["result"], f"{ack} was given {result}"

    def check_order(self):
        runs = [run for run in self.of["begin"] if run["topic"] == "load.ordered"]
        pairs = list(itertools.pairwise(runs))
        none("ordered jobs ran out of order", ((a, b) for a, b in pairs if b["n"] != a["n"] + 1))
        overlaps = ((a, b) for a, b in pairs if b["at"] < self.ends[a["run"]]["at"])
        none("ordered jobs overlapped", overlaps)

    def check_events(self):
        sent = [(ack["n"], ack["id"]) for ack in self.acked("event")]
        received = [(event["n"], event["id"]) for event in self.of["event"]]
        none("acknowledged events are lost", sorted(set(sent) - set(received)))
        none("events arrived twice", repeated(n for n, _ in received))
        pairs = itertools.zip_longest(sent, received)
        none("events arrived out of order", ((a, b) for a, b in pairs if a != b))

    def check_schedule(self, every_tick):
        ticks = [job for job in self.jobs.values() if job["topic"] == "load.tick"]
        times = sorted(job["due"] for job in ticks)
        assert times, "the schedule never fired"
        none("times have two jobs", repeated(times))
        none("times ran twice", repeated(run["due"] for run in self.of["begin"] if run["due"]))
        unfinished = ("QUEUED", "ACTIVE")
        none("ticks failed", (j for j in ticks if j["state"] not in ("SUCCEEDED", *unfinished)))
        if every_tick:
            gaps = ((a, b) for a, b in itertools.pairwise(times) if round(b - a, 3) != 1)
            none("times were skipped", gaps)

    def failovers(self):
        """For each kill, the seconds until a job that was added afterwards began."""
        starts = [
            (self.calls["plain", run["n"]]["at"], run["at"])
            for run in self.of["begin"]
            if run["topic"] == "load.plain"
        ]
        return [
            next(begun for called, begun in starts if called > kill["at"]) - kill["at"]
            for kill in self.of["killed"]
        ]

    def summary(self):
        counts = collections.Counter(stream for stream, _ in self.acks)
        calls = ", ".join(f"{count} {stream}" for stream, count in sorted(counts.items()))
        ticks = sum(job["topic"] == "load.tick" for job in self.jobs.values())
        text = (
            f"acknowledged calls: {calls}; {ticks} schedule times; {len(self.runs)} runs\n"
            "no call failed, and nothing was lost, repeated or out of order"
        )
        if times := self.failovers():
            text += (
                f"\n{len(times)} kills; seconds until the next job: least {min(times):.1f}, "
                f"median {statistics.median(times):.1f}, most {max(times):.1f}"
            )
        return text


def read(folder):
    return Ledger(Reader(pathlib.Path(folder)).new_records())


if __name__ == "__main__":
    print(read(sys.argv[1]).check())
