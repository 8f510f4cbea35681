"""Durable events between processes that are killed and stopped, and on disks that are full.

What was published and handled is noted in plain files, of which Headrace knows nothing.
HEADRACE_ROUNDS: how many kills. HEADRACE_SEED: which, and when.
"""

import contextlib
import errno
import os
import shutil
import subprocess
import time

import pytest
from fault import at_rest, occupy
from harness import LIBC, Programs, Refused, Scripted, seeded
from processes import run
from waiting import wait_for

CLONE_NEWNS = 0x20000

# Says where it is, then does what it is told, line by line.
NODE = """
import itertools, os, sys, threading, time, headrace
folder, options = sys.argv[1], eval(sys.argv[2])
node = headrace.Node(**options)
box, ending = node.outbox, threading.Event()

def ledger(name):
    file = os.open(f"{folder}/{name}", os.O_WRONLY | os.O_APPEND | os.O_CREAT)
    return lambda n: os.write(file, b"%15d\\n" % n)  # never across two pages

def listen(name, fatal=None, **options):
    note = ledger(name)
    def callback(event):
        n = event.params["n"]
        note(n)
        if n == fatal:
            os.kill(os.getpid(), 9)
    return node.register("order.>", callback, durable=headrace.Durable(name, **options))

def send(*numbers, size=0, job=False):
    with node.transaction() as tx:
        for n in numbers:
            tx.publish("order.paid", {"n": n}, os.urandom(size), require=1)
        if job:
            tx.jobs.add("invoice", {"n": numbers[0]})

def flow(first):
    note = ledger("acked")
    def run():
        for n in itertools.count(first, 3):
            send(n, n + 1, n + 2, size=300_000 if n % 200 == 9 else 100, job=n % 10 == 0)
            note(n)
            if ending.wait(0.002):
                return
    global flowing
    flowing = threading.Thread(target=run)
    flowing.start()

def taken(n, size=0):
    try:
        send(n, size=size)
    except headrace.Full:
        return False
    return True

print(repr(node.endpoint), flush=True)
for line in sys.stdin:
    try:
        print(repr(eval(line)), flush=True)
    except headrace.Error as error:
        print("!", repr(error), flush=True)
"""


class Program(Scripted):
    def lines_kept(self):
        return self.ask("[vars(one) for one in box.info().destinations]")

    def until(self, expression, timeout=30):
        def holds():
            with contextlib.suppress(Refused):  # as while its store is opened anew
                return self.ask(f"bool({expression})")

        wait_for(holds, timeout, lambda: f"{expression}: {self.lines_kept()}", interval=0.02)

    def settle(self, timeout=30):
        self.until(
            "not ((i := box.info()).unrouted or any(d.pending for d in i.destinations))", timeout
        )


class Site(Programs):
    def __init__(self, folder):
        super().__init__(folder)
        self.disks = {}

    def start(self, name, *others):
        data = str(self.disks.get(name, self.folder) / name)
        options = {"name": name, "data": data, "join": [o.endpoint for o in others if o.running]}
        return self.keep(Program(NODE, self.folder, name, options))

    def two(self, *names):
        """A publisher, and a node whose registrations have no callbacks yet."""
        shop = self.start("shop")
        bank = self.start("bank", shop)
        for name in names:
            bank.do(f"listen({name!r}).unregister()")
        shop.until(f"len(box.info().destinations) == {len(names)}")
        return shop, bank

    def noted(self, name):
        return [int(word) for word in (self.folder / name).read_text().split()]

    def grows(self, name):
        size = (self.folder / name).stat().st_size
        wait_for(lambda: (self.folder / name).stat().st_size > size, 30, f"{name} goes on")

    def small_disk(self, *names):
        """For these nodes. Only this thread and its children see it, and it ends with them."""

        def works(*words):
            return shutil.which(words[0]) and subprocess.run(words, check=False).returncode == 0

        if LIBC.unshare(CLONE_NEWNS) != 0 or not works("mount", "--make-rprivate", "/"):
            pytest.skip("a small disk of its own needs root")
        disk, image = self.folder / "disk", self.folder / "image"
        disk.mkdir()
        image.touch()
        os.truncate(image, 160 << 20)
        looped = works("mkfs.ext4", "-q", "-m0", image) and works("mount", "-oloop", image, disk)
        image.unlink()
        if not looped and not works("mount", "-t", "tmpfs", "-osize=160m", "headrace-test", disk):
            pytest.skip("no file system can be mounted")
        self.callback(works, "umount", "--lazy", disk)
        self.disks = dict.fromkeys(names, disk)
        return disk


@pytest.fixture
def site(tmp_path):
    with Site(tmp_path) as opened:
        yield opened


def check_ledgers(site, shop, bank, crashes):
    """`audit` gets its callback only now, and so shows what was stored; `bill` was handled live."""
    assert shop.ask("flowing.is_alive()")
    shop.do("ending.set(), flowing.join()")
    bank.do("listen('audit')")
    shop.settle()
    bank.settle()
    stored, handled, acked = map(site.noted, ("audit", "bill", "acked"))
    firsts = stored[::3]
    assert stored == sorted(set(stored)), "stored twice, or out of order"
    assert stored == [n + i for n in firsts for i in range(3)], "a part of a transaction"
    assert acked and not set(acked) - set(firsts), "lost"
    jobs, after = [], None
    while True:
        shop.do(f"page := node.jobs.find(topic='invoice', limit=5000, after={after!r})")
        jobs += shop.ask("[job.params['n'] for job in page]")
        if not (after := shop.ask("page.cursor")):
            break
    assert sorted(jobs) == [n for n in firsts if n % 10 == 0], "jobs and events have parted"
    assert list(dict.fromkeys(handled)) == stored
    assert sum(b <= a for a, b in zip(handled, handled[1:], strict=False)) <= crashes
    assert [line["sent"] for line in shop.lines_kept()] == [len(stored)] * 2
    for line in shop.lines_kept() + bank.lines_kept():
        assert not any(line[n] for n in ("dead", "dropped", "skipped", "diverged", "lost")), line
    print(f"{3 * len(acked)} acknowledged, {len(stored)} stored, {len(handled)} handled")


def test_kills_at_either_end_lose_nothing_and_store_nothing_twice(site):
    dice, crashes = seeded(), 0
    shop, bank = site.two("bill", "audit")
    bank.do("listen('bill')")
    shop.do("flow(0)")
    for round in range(1, int(os.environ.get("HEADRACE_ROUNDS", "8")) + 1):
        if dice.random() < 0.7:  # else while they are still finding each other
            site.grows("bill")
        time.sleep(dice.uniform(0, 0.15))
        for victim in dice.choice([[shop], [bank], [shop, bank], [bank, shop]]):
            assert victim.running
            victim.kill()
        if not shop.running:
            shop = site.start("shop", bank)
            shop.do(f"flow({round * 3_000_000})")
        if not bank.running:
            bank, crashes = site.start("bank", shop), crashes + 1
            bank.do("listen('bill')")
    site.grows("acked")
    check_ledgers(site, shop, bank, crashes)


def test_an_end_that_stands_still_costs_no_attempt_and_repeats_nothing(site):
    shop, bank = site.two("bill", "audit")
    bank.do("listen('bill', max_attempts=1)")
    shop.do("flow(0)")
    site.grows("bill")
    bank.pause()
    shop.until("box.info('bill').destinations[0].why")
    site.grows("acked")
    shop.pause()
    bank.resume()
    time.sleep(1)
    shop.resume()
    check_ledgers(site, shop, bank, crashes=0)


def test_an_event_that_kills_its_program_is_dead_and_its_neighbours_are_not(site):
    shop, bank = site.two("bill")
    shop.do("send(*range(40))")
    shop.settle()
    for _ in range(7):
        bank.tell("listen('bill', fatal=20) is None")
        wait_for(lambda bank=bank: not bank.running or 39 in site.noted("bill"), 30, "an end")
        if bank.running:
            break
        bank = site.start("bank", shop)
    bank.line()
    assert bank.ask("[row.params['n'] for row in box.rows()]") == [20]
    assert list(dict.fromkeys(site.noted("bill"))) == list(range(40))
    assert site.noted("bill").count(20) in (5, 6)  # the first end is among others, and nobody's


def fill_up(disk):
    """To the last byte. A running node could release its ballast, which this would take too."""
    with (disk / "filler").open("ab", buffering=0) as file:
        for size in (1 << 20, 1024, 1):
            with pytest.raises(OSError) as full:
                while True:
                    os.posix_fallocate(file.fileno(), os.fstat(file.fileno()).st_size, size)
            assert full.value.errno == errno.ENOSPC
    return disk / "filler"


@pytest.mark.parametrize("restart", [False, True])
def test_a_publisher_on_a_full_disk_opens_sends_and_drops(site, restart):
    disk = site.small_disk("shop")
    shop, bank = site.two("bill", "audit")
    bank.do("listen('bill')")
    shop.do("box.pause('bill'), box.pause('audit'), send(*range(100), size=10_000)")
    shop.kill() if restart else shop.pause()
    filler = fill_up(disk)
    if restart:
        shop = site.start("shop", bank)
    else:
        shop.resume()
    shop.until("box.resume('bill') is None")
    assert shop.ask("box.drop('audit')") == 100
    shop.settle()
    assert not shop.ask("taken(-1)")
    filler.unlink()
    shop.until("taken(100)")
    wait_for(lambda: 100 in site.noted("bill"), 30, "the last one")
    assert site.noted("bill") == list(range(101))


@pytest.mark.parametrize("restart", [False, True])
def test_a_destination_on_a_full_disk_opens_handles_and_drops(site, restart):
    disk = site.small_disk("bank")
    shop, bank = site.two("bill", "audit")
    shop.do("send(*range(100), size=10_000)")
    shop.settle()
    bank.kill() if restart else bank.pause()
    filler = fill_up(disk)
    if restart:
        bank = site.start("bank", shop)
    else:
        bank.resume()
    bank.until("box.drop('audit') >= 0")
    bank.do("listen('bill')")
    bank.settle()
    shop.do("send(100)")
    shop.until("'full' in box.info('bill').destinations[0].why")
    assert [(line["pending"], line["attempts"]) for line in shop.lines_kept()] == [(1, 0)] * 2
    filler.unlink()
    wait_for(lambda: 100 in site.noted("bill"), 30, "the last one")
    assert site.noted("bill") == list(range(101))


def filled_by_rows(site):
    """A full node that would have room without its rows for itself, and how many they are."""
    disk = site.small_disk("shop")
    shop = site.start("shop")
    shop.do("listen('bill'), box.stop()")
    shop.do("[send(n, size=500_000) for n in range(40)]")
    wait_for(lambda: at_rest(disk), 30, "no compaction is under way")
    occupy(disk / "filler", (shutil.disk_usage(disk).free >> 20) - 10)  # of a reserve of some 15
    count = shop.ask("next(n for n in range(40, 9999) if not taken(n))")
    return shop, count


def test_dropping_the_rows_that_filled_a_disk_makes_room(site):
    shop, count = filled_by_rows(site)
    assert shop.ask("box.drop('bill')") == count
    shop.until("taken(0)", 10)


def test_rows_that_filled_a_disk_reach_a_callback_of_their_own_node(site):
    shop, count = filled_by_rows(site)
    shop.do("box.start()")
    shop.settle(10)
    assert site.noted("bill") == list(range(count))


def test_a_full_backlog_refuses_its_own_events_and_loses_none(site):
    site.small_disk("shop", "bank")
    shop, bank = site.two("bill")
    bank.do("listen('bill', disk_percent=1).unregister()")
    shop.do("node.register('stock', id, durable='stock') and None")
    # The inbox fills first, and then the publisher's stream.
    shop.do("globals().update(numbers=itertools.count(), sent=[])")
    shop.until(
        "(taken(n := next(numbers), 200_000) and sent.append(n))"
        " or 'disk_percent' in (to := box.info('bill').destinations[0]).why"
        " and to.backlog_percent == 100"
    )
    with pytest.raises(Refused, match="Full.*bill@bank"):
        shop.do("send(-1)")
    assert shop.ask("node.publish('stock', durable=True).destinations") == 1
    bank.do("listen('bill', disk_percent=1)")
    shop.settle()
    bank.settle()
    assert site.noted("bill") == shop.ask("sent")
    assert shop.ask("taken(0)")


RELAYED = """
import sqlite3
from headrace import outbox
db, heard = sqlite3.connect(f"{folder}/shop.db"), []
outbox.create(db)
for n in range(12):
    outbox.publish(db, f"order.t{n % 3}", {"n": n}, os.urandom(300_000))
outbox.publish(db, "stock")
outbox.add(db, "invoice")
db.commit()
node.register("stock", heard.append, durable="stock")
listen("bill", disk_percent=1).unregister()
node.relay(f"sqlite:{folder}/shop.db", batch=2)
"""


def test_a_relay_passes_by_the_rows_of_a_full_backlog(site):
    site.small_disk("shop")
    shop = site.start("shop")
    shop.do(f"exec({RELAYED!r}, globals())")
    shop.until("heard and node.jobs.count() == 1")
    assert shop.ask("sum(one.pending for one in box.info('bill').destinations)") < 12
    status = run("status", "--json", "--node", shop.endpoint, code=None)
    assert '"durable.backlog"' in status.stdout
    shop.do("listen('bill', disk_percent=1)")
    wait_for(lambda: len(site.noted("bill")) == 12, 30, "all rows")
    assert site.noted("bill") == list(range(12))


RELAYED_UNMATCHED = """
import sqlite3
from headrace import outbox
db, heard = sqlite3.connect(f"{folder}/shop.db"), []
outbox.create(db)
for n in range(45):
    outbox.publish(db, f"order.t{n % 3}", {"n": n}, os.urandom(1 << 20))
outbox.publish(db, "stock")
outbox.add(db, "invoice")
db.commit()
node.register("stock", heard.append, durable="stock")
node.relay(f"sqlite:{folder}/shop.db")
"""


def test_a_relay_passes_by_unmatched_rows_beyond_their_limit(site):
    site.small_disk("shop")
    shop = site.start("shop")
    shop.do(f"exec({RELAYED_UNMATCHED!r}, globals())")
    shop.until("heard and node.jobs.count() == 1")
    assert shop.ask("box.info().unmatched_percent == 100 and box.info().unmatched < 45")
    shop.do("listen('bill')")
    wait_for(lambda: len(site.noted("bill")) == 45, 60, "all rows")
    assert site.noted("bill") == list(range(45))
