"""Schedules in processes that are killed and stopped, and whose clock jumps.

What ran and arrived is noted in a plain file. Times are milliseconds since 1970.
HEADRACE_ROUNDS: how many kills. HEADRACE_SEED: when.
"""

import collections
import contextlib
import itertools
import os
import sys
import time
from datetime import datetime, timedelta, timezone
from zoneinfo import ZoneInfo

import pytest
from cronsim import CronSim
from harness import Programs, Refused, Scripted, seeded
from waiting import wait_for

DEADLINE = 60
ROUNDS = int(os.environ.get("HEADRACE_ROUNDS", "3"))
UTC, BERLIN = timezone.utc, ZoneInfo("Europe/Berlin")

NODE = """
import dataclasses, datetime, os, sys, threading, time, headrace
folder, options = sys.argv[1], eval(sys.argv[2])
node = headrace.Node(**options)
schedules, gate = node.schedules, threading.Event()
ledger = os.open(f"{folder}/ledger", os.O_WRONLY | os.O_APPEND | os.O_CREAT)

def ms(moment):
    return round(moment.timestamp() * 1000)

def note(made, what="ran"):
    line = f"{what} {made.params['$schedule']} {ms(made.params['$due'])} {made.id}"
    os.write(ledger, b"%127s\\n" % line.encode())  # never across two pages

def hold(job):
    note(job, "began")
    while not job.stopping and not gate.wait(0.005):
        pass
    time.sleep(0.15)  # longer than to the next time, also when it was told to stop
    note(job, "ended")

def plain(value):
    if dataclasses.is_dataclass(value):
        return {name: plain(part) for name, part in vars(value).items()}
    if isinstance(value, list):
        return [plain(part) for part in value]
    return ms(value) if isinstance(value, datetime.datetime) else value

def jobs(name):
    found, cursor = [], None
    while True:
        page = node.jobs.find(tag=f"schedule:{name}", limit=5000, after=cursor, timeout=60)
        found += [(ms(job.params["$due"]), job.id, job.state, ms(job.added)) for job in page]
        if not (cursor := page.cursor):
            return found

print(repr(node.endpoint), flush=True)
for line in sys.stdin:
    try:
        print(repr(plain(eval(line))), flush=True)
    except headrace.Error as error:
        print("!", repr(error), flush=True)
"""

Job = collections.namedtuple("Job", "due id state added")
Note = collections.namedtuple("Note", "what schedule due id")


def ms(moment):
    return round(moment.timestamp() * 1000)


def now():
    return time.time_ns() // 1_000_000


class Program(Scripted):
    def set(self, name, when, **options):
        return self.ask(f"schedules.set({name!r}, {when!r}, **{options!r})")

    def info(self, name):
        return self.ask(f"schedules[{name!r}].info(30)")

    def jobs(self, name):
        """Of its own store, the oldest first."""
        return [Job(*row) for row in self.ask(f"jobs({name!r})")]

    def until(self, expression):
        def holds():
            with contextlib.suppress(Refused):  # until it has heard of a schedule, or met a node
                return self.ask(f"bool({expression})")

        wait_for(holds, DEADLINE, lambda: f"{expression}: {self.ask('schedules.list(30)')}")

    def sees(self, name, condition):
        """Until that holds of the schedule, which is `it`."""
        self.until(f"(it := schedules[{name!r}].info()) and ({condition})")

    def sees_fired(self, name, due):
        self.sees(name, f"it.last_firing and ms(it.last_firing.due) >= {due}")

    def rests(self):
        self.until("not node.jobs.count(state=['QUEUED', 'DELAYED', 'ACTIVE'])")


class Site(Programs):
    def __init__(self, folder):
        super().__init__(folder)
        self.prefix = ()

    def start(self, name, *others, store=True, called=None):
        options = {"name": called or name, "join": [other.endpoint for other in others]}
        if store:
            options |= {"data": str(self.folder / name), "keep_results": 1000 * 86400}
        return self.keep(Program(NODE, self.folder, name, options, self.prefix))

    def two(self):
        home = self.start("home")
        other = self.start("other", home)
        other.do("node.wait_ready(30)")
        return home, other

    def notes(self, schedule=None):
        rows = map(str.split, (self.folder / "ledger").read_text().splitlines())
        notes = [Note(what, name, int(due), id) for what, name, due, id in rows]
        return [note for note in notes if schedule in (None, note.schedule)]

    def ran(self, schedule):
        return [note.due for note in self.notes(schedule)]

    def runs_all(self, schedule, times):
        def missing():
            return sorted(set(times) - set(self.ran(schedule)))

        wait_for(lambda: not missing(), DEADLINE, lambda: f"{schedule} misses {missing()[:9]}")


@pytest.fixture
def site(tmp_path):
    with Site(tmp_path) as opened:
        yield opened


def twice(values):
    return [value for value, count in collections.Counter(values).items() if count > 1]


# A year

BEGIN, END = datetime(2028, 1, 1, 0, 7, tzinfo=UTC), datetime(2029, 1, 1, 0, 7, tzinfo=UTC)


def day(month, number):
    """A moment of that day which is far from all times."""
    return ms(BEGIN.replace(month=month, day=number, hour=12))


def by_cronsim(line, zone):
    times = CronSim(line, BEGIN.astimezone(zone))
    return [ms(one) for one in itertools.takewhile(lambda one: one < END, times)]


def nightly():
    days = [datetime(2028, 1, 1, 2, 30, tzinfo=BERLIN) + timedelta(n) for n in range(366)]
    assert days[85].date() == datetime(2028, 3, 26).date()
    days[85] = datetime(2028, 3, 26, 3, tzinfo=BERLIN)  # which has no 02:30
    return [ms(one) for one in days]  # of two, zoneinfo takes the first


def every(step, after, until):
    return list(range((after // step + 1) * step, until + 1, step))


def calendar():
    """By name: when, options, and the times."""
    new_york, hours = ZoneInfo("America/New_York"), 3_600_000
    job, allow = {"job": "work"}, {"job": "work", "overlap": "allow"}
    return {
        "nightly": ("daily 02:30", job | {"tz": BERLIN.key}, nightly()),
        "weekly": (
            "weekly sun 01:30",
            job | {"tz": new_york.key, "catch_up": "none"},
            by_cronsim("30 1 * * sun", new_york),
        ),
        "monthly": (
            "monthly last",
            job | {"tz": BERLIN.key, "catch_up": "all"},
            by_cronsim("0 0 L * *", BERLIN),
        ),
        "interval": (
            "every 61h",
            allow | {"catch_up": "all"},
            every(61 * hours, ms(BEGIN), ms(END)),
        ),
        "leap": ("at 2028-02-29 09:00", job, [ms(datetime(2028, 2, 29, 9, tzinfo=UTC))]),
        "homely": (
            "0 6 * * tue,fri",
            job | {"failover": False, "catch_up": "all"},
            by_cronsim("0 6 * * tue,fri", UTC),
        ),
        "event": (
            "0 18 1,15 * wed",
            {"event": "news", "catch_up": "all"},
            by_cronsim("0 18 1,15 * wed", UTC),
        ),
    }


class Year:
    """Moves the clock of all nodes, and keeps what the manual wants to have been fired by then."""

    def __init__(self, site):
        self.site, self.calendar = site, calendar()
        self.clock = site.enter_context((site.folder / "clock").open("w+b"))
        site.prefix = [
            "env",
            f"LD_PRELOAD={os.environ['HEADRACE_SHIM']}",
            f"CLOCK_OFF_BY={self.clock.name}",
        ]
        self.reached, self.away = ms(BEGIN), False
        self.wanted = {name: [] for name in self.calendar}
        self.late = set()
        self.show(self.reached)

    def show(self, moment):
        """That, or up to a second more."""
        off_by = moment // 1000 - int(time.time())
        os.pwrite(self.clock.fileno(), off_by.to_bytes(8, sys.byteorder, signed=True), 0)

    def between(self, name, after, until):
        return [due for due in self.calendar[name][2] if after < due <= until]

    def settle(self, firing):
        wanted = sorted((name, due) for name, times in self.wanted.items() for due in times)

        def noted():
            return sorted((note.schedule, note.due) for note in self.site.notes())

        def there():
            firing.do("schedules.list(30)")  # else it looks at its clock once a second
            return len(noted()) >= len(wanted)

        wait_for(there, DEADLINE, lambda: f"missing: {set(wanted) - set(noted())}", interval=0.002)
        assert noted() == wanted
        firing.rests()

    def live(self, firing, until):
        """From time to time, with a look at the clock half a minute before each."""
        due = collections.defaultdict(list)
        for name, (_, options, _) in self.calendar.items():
            if options.get("failover", True) or not self.away:
                for moment in self.between(name, self.reached, until):
                    due[moment].append(name)
        for moment in sorted(due):
            self.show(moment - 30_000)
            firing.do("schedules.list(30)")
            if self.away:  # A node that has been absent at the time would wait for the home.
                self.show(moment - 3_000)
                firing.do("schedules.list(30)")
            self.show(moment)
            for name in due[moment]:
                self.wanted[name].append(moment)
            self.settle(firing)
        self.show(until)
        self.reached = until

    def catch_up(self, name, after, until):
        missed = self.between(name, after, until)
        rule = self.calendar[name][1].get("catch_up", "one")
        caught = {"none": [], "one": missed[-1:], "all": missed}[rule]
        self.wanted[name] += caught
        self.late |= {(name, due) for due in caught}

    def pause(self, firing, until):
        for name in self.calendar:
            self.catch_up(name, self.reached, until)
        self.show(until)
        self.reached = until
        self.settle(firing)

    def repeat(self, firing, since):
        for moment in self.between("nightly", since, self.reached):
            self.show(moment)
            self.settle(firing)


@pytest.mark.regular
def test_each_time_of_a_year_fires_once(site):
    year = Year(site)
    home, other = site.two()
    other.do("node.consume('work', note)")
    other.do("node.register('news', note, durable='reader')")
    home.until("node.outbox.info().destinations")
    for name, (when, options, times) in year.calendar.items():
        assert home.set(name, when, keep=True, **options)["next"] == times[:12]

    year.live(home, day(4, 10))
    year.pause(home, day(4, 21))
    year.live(home, day(5, 20))
    year.repeat(home, since=day(5, 5))
    year.live(home, day(6, 20))

    home.kill()
    other.sees("nightly", "it.fires_at_name == 'other'")
    year.away = True
    year.live(other, day(7, 10))
    home = site.start("home", other)
    for one in home, other:
        one.sees("nightly", "it.fires_at_name == 'home'")
    year.away = False
    year.catch_up("homely", day(6, 20), day(7, 10))
    year.settle(home)

    year.live(home, day(8, 1))
    year.pause(home, day(10, 5))
    year.live(home, day(11, 20))
    year.pause(home, day(11, 21))
    year.live(home, ms(END))

    for name, (_, options, times) in year.calendar.items():
        wanted = year.wanted[name]
        assert site.ran(name) == wanted
        late = sum(one == name for one, _ in year.late)
        counts = dict(fired=len(wanted), caught_up=late, missed=len(times) - len(wanted))
        assert other.info(name)["counts"] == dict(counts, skipped=0, refused=0), name
        if "job" in options:
            jobs = sorted(home.jobs(name) + other.jobs(name))
            assert [(job.due, job.state) for job in jobs] == [(due, "SUCCEEDED") for due in wanted]
            for job in jobs:
                assert 0 <= job.added - job.due < 60_000 or (name, job.due) in year.late
    assert other.info("leap")["state"] == "finished"


# The home is killed, stands still, or retires

STEP = 50


def set_fast(home, name, **options):
    """Returns its first time."""
    first = now() // STEP * STEP + 6 * STEP
    options = {"catch_up": "all", "overlap": "allow", "keep": True, **options}
    # On a slow machine that may have passed, and is then not caught up.
    since = datetime.fromtimestamp(first / 1000, UTC)
    return home.set(name, f"every {STEP}ms", first=since, **options)["next"][0]


def until_now(first):
    return list(range(first, now(), STEP))


def dues(jobs, times):
    return sorted(job.due for job in jobs if times[0] <= job.due <= times[-1])


def test_without_failover_each_time_has_one_job_and_one_event_however_the_home_is_killed(site):
    chance = seeded()
    home, other = site.two()
    other.do("node.consume('work', note)")
    other.do("node.register('news', note, durable='reader')")
    home.until("node.outbox.info().destinations")
    first_job = set_fast(home, "job", job="work", failover=False)
    first_event = set_fast(home, "event", event="news", failover=False)
    for round in range(ROUNDS):
        if round % 3 != 1:  # else while it starts or catches up
            home.sees_fired("job", now())
        time.sleep(chance.uniform(0, 3 * STEP / 1000))
        home.kill()
        if round % 6 == 0:
            time.sleep(1.2)  # so that times are missed, and not only late
        home = site.start("home", other)
    jobs, events = until_now(first_job), until_now(first_event)
    site.runs_all("job", jobs)
    site.runs_all("event", events)
    assert dues(home.jobs("job"), jobs) == jobs
    assert other.jobs("job") == [] and home.info("job")["counts"]["caught_up"]
    assert [due for due in site.ran("event") if events[0] <= due <= events[-1]] == events
    print(f"{len(jobs)} times: {home.info('job')['counts']}")


def test_with_failover_each_time_has_a_job_and_no_node_has_two_however_the_home_is_killed(site):
    chance = seeded()
    home, other = site.two()
    other.do("node.consume('work', note)")
    first = set_fast(home, "job", job="work")
    other.until("'job' in schedules")
    for round in range(ROUNDS):
        if round % 3 != 1:  # else while it takes over again
            home.sees("job", "it.fires_at_name == 'home'")
            home.sees_fired("job", now())
        time.sleep(chance.uniform(0, 3 * STEP / 1000))
        home.kill()
        if round % 3 == 0:  # else it is back before it is taken for dead
            other.sees_fired("job", now())
            time.sleep(chance.uniform(0, 3 * STEP / 1000))
        home = site.start("home", other)
    home.sees("job", "it.last_firing and it.last_firing.node == node.id")
    times = until_now(first)
    site.runs_all("job", times)
    here, there = home.jobs("job"), other.jobs("job")
    assert there and twice(job.due for job in here) == twice(job.due for job in there) == []
    assert twice(due for due, _ in {(job.due, job.id) for job in here + there}) == []
    both = twice(job.due for job in here + there)
    print(f"{len(times)} times, {len(there)} at the other node, {len(both)} at both")


def test_a_home_that_stood_still_catches_up_nothing_that_was_fired_for_it(site):
    home, other = site.two()
    other.do("node.consume('work', note)")
    firsts = {
        "all": set_fast(home, "all", job="work"),
        "one": set_fast(home, "one", job="work", catch_up="one"),
        "homely": set_fast(home, "homely", job="work", failover=False),
    }
    other.sees_fired("homely", firsts["homely"])
    home.pause()
    stopped = now()
    wait_for(lambda: min(len(other.jobs(n)) for n in ("all", "one")) > 5, DEADLINE, "it stands in")
    home.resume()
    for name in firsts:
        home.sees(name, f"it.last_firing.node == node.id and ms(it.last_firing.due) > {now()}")
    for name in "all", "homely":
        site.runs_all(name, until_now(firsts[name]))
    assert other.jobs("homely") == []
    for name in firsts:
        # What it had fired and not yet told when it was stopped may be at both.
        both = twice(job.due for job in home.jobs(name) + other.jobs(name))
        assert [due for due in both + twice(site.ran(name)) if due > stopped] == [], name


def test_the_heir_of_a_home_that_retires_goes_on_and_fires_no_time_again(site):
    home, other = site.two()
    heir = site.start("heir", home, other)
    firsts = {
        "failover": set_fast(home, "failover", job="work"),
        "homely": set_fast(home, "homely", job="work", failover=False),
    }
    heir.sees_fired("homely", firsts["homely"] + 4 * STEP)
    home.do("node.hand_over('heir', retire=True, drain=30)")
    home.do("node.close()")
    for name in firsts:
        other.sees(name, "it.home_name == it.fires_at_name == 'heir'")
    other.do("node.consume('work', note)")  # only now: results would have gone with the home
    for name, first in firsts.items():
        times = until_now(first)
        site.runs_all(name, times)
        assert dues(heir.jobs(name) + other.jobs(name), times) == times, name
        assert twice(site.ran(name)) == []


# Overlap and queues


def in_queue_elsewhere(home, other):
    other.do("node.queues['work'].set(topics='work', scope='cluster')")
    home.until("node.queues['work'].info().home == 'other'")


def one_by_one(notes):
    """The times that ran."""
    began = [note.due for note in notes if note.what == "began"]
    steps = [(what, due) for due in began for what in ("began", "ended")]
    assert [(note.what, note.due) for note in notes] == steps[: len(notes)]
    assert began == sorted(set(began))
    return began


@pytest.mark.parametrize("elsewhere", [False, True], ids=["own", "cluster"])
def test_jobs_that_skip_queue_or_cancel_never_run_side_by_side(site, elsewhere):
    home, other = site.two()
    if elsewhere:
        in_queue_elsewhere(home, other)
    for one in home, other:
        one.do("node.consume('work', hold, parallel=4)")
    owner = other if elsewhere else home
    for rule in "skip", "queue", "cancel":
        home.set(rule, "every 100ms", job="work", overlap=rule)

    def began(rule):
        return one_by_one(site.notes(rule))

    # No handler ends unless it is told to stop.
    wait_for(lambda: len(began("cancel")) > 3, DEADLINE, "the older are cancelled")
    home.sees("queue", "it.counts.fired > 3")
    home.sees("skip", "it.counts.fired > 3" if elsewhere else "it.counts.skipped > 3")
    wait_for(lambda: began("skip") and began("queue"), DEADLINE, "the first begin")
    assert len(began("skip")) == len(began("queue")) == 1
    if elsewhere:
        # A time counts as skipped only while the previous job has not left for the queue's home.
        wait_for(
            lambda: "DROPPED" in [job.state for job in home.jobs("skip") + other.jobs("skip")],
            DEADLINE,
            "skipped times end DROPPED",
        )
        home.do("node.schedules['skip'].suspend()")
        wait_for(
            lambda: home.info("skip")["counts"]["fired"] == len(other.jobs("skip")),
            DEADLINE,
            "each fired time has one job at the queue's home",
        )
        home.do("node.schedules['skip'].resume()")
    else:
        assert home.info("skip")["counts"]["fired"] == len(home.jobs("skip")) == 1

    for one in home, other:
        one.do("gate.set()")
    wait_for(lambda: len(began("skip")) > 2 and len(began("queue")) > 3, DEADLINE, "they go on")
    queued = began("queue")
    assert queued == sorted(job.due for job in owner.jobs("queue"))[: len(queued)]
    began("cancel")


def test_the_times_that_a_queue_refuses_are_caught_up_by_the_rule_of_the_schedule(site):
    home = site.start("home")
    home.do("node.queues['full'].set(topics='full', max_length=2)")
    home.do("node.queues['draining'].set(topics='draining.*')")
    home.do("node.queues['draining'].drain()")
    set_fast(home, "full", job="full", catch_up="none")
    set_fast(home, "absent", job="absent", queue="absent", catch_up="none")
    for rule in "all", "none":
        set_fast(home, rule, job=f"draining.{rule}", catch_up=rule)
    for name, fired in ("full", 2), ("absent", 0), ("none", 0):
        home.sees(name, "it.counts.refused > 2")
        assert home.info(name)["counts"]["fired"] == len(home.jobs(name)) == fired
        home.wait_for_log(f"schedule {name} ")
    home.sees("all", "it.state == 'waiting' and 'draining' in it.remark")
    refused = home.info("none")["counts"]["refused"]
    home.do("node.queues['draining'].resume()")
    for rule in "all", "none":
        home.sees(rule, "it.counts.fired")
    home.sees("all", f"it.counts.caught_up >= {refused}")
    assert home.info("all")["counts"]["refused"] == home.info("none")["counts"]["caught_up"] == 0
    assert home.jobs("all")[0].due <= home.jobs("none")[0].due - refused * STEP


# Who declares


def test_two_instances_that_declare_the_same_at_once_share_one_schedule(site):
    left = site.start("left", called="shop")
    right = site.start("right", left, called="shop")
    right.do("node.wait_ready(30)")
    for one in left, right:
        one.tell("node.schedule('every 100ms', name='tick', overlap='allow')(note) is None")
    for one in left, right:
        one.answer()
    wait_for(lambda: left.info("tick")["home"] == right.info("tick")["home"], DEADLINE, "one home")
    wait_for(lambda: len(site.ran("tick")) > 10, DEADLINE, "it fires")
    assert left.ask("list(schedules)") == right.ask("list(schedules)") == ["tick"]
    assert twice(site.ran("tick")) == []
    assert left.ask("schedules.prune()") == right.ask("schedules.prune()") == []

    home, rest = (
        (left, right) if left.info("tick")["home"] == left.ask("node.id") else (right, left)
    )
    home.do("node.close()")
    rest.sees_fired("tick", now())
    assert not rest.info("tick")["orphan"]
    assert twice(site.ran("tick")) == []


@pytest.mark.parametrize("store", [True, False], ids=["store", "no store"])
def test_what_a_program_declares_no_more_is_an_orphan_and_fires_until_it_is_pruned(site, store):
    other = site.start("other")
    other.set("foreign", "@yearly", job="work")
    shop = site.start("shop", other, store=store)
    for name in "old", "stays":
        shop.set(name, "every 100ms", job="work", overlap="allow")
    shop.set("kept", "@yearly", job="work", keep=True)
    other.until("len(schedules.list()) == 4")
    assert not other.info("old")["orphan"]
    shop.do("node.close()")
    other.sees("stays", "it.orphan")

    shop = site.start("shop", other, store=store)
    shop.set("stays", "every 100ms", job="work", overlap="allow")
    other.sees("stays", "not it.orphan")
    other.sees_fired("old", now())
    orphans = [one for one in other.ask("schedules.list()") if one["orphan"]]
    assert [(one["name"], one["declarer"]["node_name"]) for one in orphans] == [("old", "shop")]
    (shop if store else other).wait_for_log(" old")
    assert other.ask("schedules.prune()") == []
    assert shop.ask("schedules.prune()") == ["old"]
    other.until("list(schedules) == ['foreign', 'kept', 'stays']")

    shop.kill()
    shop = site.start("shop", other, store=store)
    shop.until("list(schedules) == ['foreign', 'kept', 'stays']")
    assert shop.set("old", "every 100ms", job="work", overlap="allow")["state"] == "active"
