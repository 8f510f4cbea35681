"""Transactions beside each other that commit late or roll back, two relays of which one is killed
again and again, and a ledger that the same transactions write.

HEADRACE_RELAY_KILLS says how often one is killed, HEADRACE_SEED repeats the choices of a run.
"""

from __future__ import annotations

import os
import random
import signal
import sys
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path

import headrace
import pytest
from databases import Database
from headrace import outbox
from processes import ANY_PORT, PROGRAM, Process
from waiting import wait_for

KILLS = int(os.environ.get("HEADRACE_RELAY_KILLS", "3"))
SEED = int(os.environ.get("HEADRACE_SEED", random.randrange(10**9)))
BATCH, LEASE, PATIENCE = 20, 0.5, 120
BACKLOG = 500  # Writers pause at this many unhandled rows, or a loaded machine never catches up.
PYTHON_RELAY = f"""
import importlib, os, sys, headrace, headrace._sql.drivers
data, seed, driver, url, doom = sys.argv[1:]
def run(self, sql, texts, run=headrace._sql.drivers.Driver.run):
    if sql.startswith("DELETE") and os.path.exists(doom + str(os.getpid())):
        os.kill(os.getpid(), 9)
    return run(self, sql, texts)
headrace._sql.drivers.Driver.run = run
node = headrace.Node(data=data or None, join=[seed])
connect = lambda: importlib.import_module(driver).connect(url.removeprefix("sqlite:"))
node.relay(connect, batch={BATCH}, lease={LEASE})
node.run()
"""


class Relays:
    """Each a process: with stores a daemon and a Python program, without them two of the latter."""

    def __init__(self, db: Database, seed: str, folder: Path, stores: bool) -> None:
        def in_python(data: object) -> list[object]:
            return [sys.executable, "-c", PYTHON_RELAY, data, seed, db.driver, db.url, self.doom]

        self.doom = f"{folder}/doom-"
        config = folder / "node.toml"
        config.write_text(f'[[relay]]\ndatabase = "{db.url}"\nbatch = {BATCH}\nlease = {LEASE}')
        config.chmod(0o600)  # The URL may hold a password.
        daemon = [PROGRAM, "node", "--data", folder / "a", "--join", seed, "--listen", ANY_PORT]
        self.commands = [[*daemon, "--config", config], in_python(folder / "b")]
        if not stores:
            self.commands = [in_python("")] * 2
        self.processes = [self.start(0), self.start(1)]

    def start(self, which: int) -> Process:
        return Process(self.commands[which])

    def kill(self, which: int, patience: float) -> None:
        """One in Python, if it relays within that time, between the node's answer and the mark."""
        with self.processes[which] as process:
            Path(f"{self.doom}{process.pid}").touch()
            latest = time.monotonic() + patience
            wait_for(lambda: not process.running or time.monotonic() > latest)
            assert process.kill() == -signal.SIGKILL

    def close(self) -> None:
        for process in self.processes:
            process.close()


def write(
    db: Database, writer: int, writers: int, enough: threading.Event, unhandled: set[str]
) -> None:
    """Numbers its rows in the order of its commits."""
    chance, n = random.Random(f"{SEED} {writer}"), 0
    with closing(db.connect()) as connection:
        while not enough.wait(chance.expovariate(150 / writers)):
            if len(unhandled) >= BACKLOG:
                continue
            ids = set()
            for _ in range(chance.randint(1, 4)):
                n += 1
                put = chance.choice([outbox.publish, outbox.publish, outbox.add])
                id = put(connection, "order", {"writer": writer, "n": n})
                connection.cursor().execute(f"INSERT INTO ledger VALUES ('{id}')")
                ids.add(id)
            if chance.random() < 0.3:  # late
                time.sleep(chance.random() * (0.005 if db.driver == "sqlite3" else 0.4))
            if chance.random() < 0.2:
                connection.rollback()
            else:
                unhandled.update(ids)
                connection.commit()


@pytest.mark.parametrize(
    "stores",
    [True, pytest.param(False, marks=pytest.mark.regular)],
    ids=["own stores", "one owner"],
)
def test_each_committed_row_has_one_effect(
    db: Database, node: headrace.Node, tmp_path: Path, stores: bool
) -> None:
    print(f"HEADRACE_SEED={SEED}")
    chance, writers = random.Random(SEED), 4 if db.driver == "sqlite3" else 100
    db.sql("CREATE TABLE ledger (id text)")
    books = Database("sqlite3", f"sqlite:{tmp_path}/books.db")
    books.sql("PRAGMA synchronous = OFF")
    books.sql("CREATE TABLE effects (id text)")
    lock, enough = threading.Lock(), threading.Event()
    handled: Counter[str] = Counter()
    unhandled: set[str] = set()
    events: list[headrace.Event] = []

    def handle(one: headrace.Event | headrace.RunningJob) -> None:
        with lock, books.own:
            if outbox.first_time(books.own, one.id):
                books.own.execute("INSERT INTO effects VALUES (?)", (one.id,))
            handled[one.id] += 1
            unhandled.discard(one.id)
            if isinstance(one, headrace.Event):
                events.append(one)

    def goes_on() -> None:
        """With rows that are written from now on."""
        fresh = outbox.publish(db.own, "order", {"writer": -1, "n": len(handled)})
        db.sql(f"INSERT INTO ledger VALUES ('{fresh}')")
        wait_for(lambda: fresh in handled, PATIENCE)

    node.register("order", handle, durable="books")
    node.consume("order", handle)
    with ExitStack() as stack:
        stack.callback(books.own.close)
        stack.callback(node.close)
        relays = stack.enter_context(closing(Relays(db, node.endpoint, tmp_path, stores)))
        pool = stack.enter_context(ThreadPoolExecutor(writers))
        stack.callback(enough.set)
        writing = [
            pool.submit(write, db, writer, writers, enough, unhandled) for writer in range(writers)
        ]
        for kill in range(KILLS):
            goes_on()
            which = kill % 2 if kill < 2 else chance.randrange(2)  # so the holder is among them
            relays.kill(which, chance.random() * 0.5)
            if kill < 2 or chance.random() < 0.7:  # else it is back before the other takes over
                goes_on()
            relays.processes[which] = relays.start(which)
        enough.set()
        for one in writing:
            one.result()
        ledger = {id for (id,) in db.sql("SELECT id FROM ledger")}
        wait_for(lambda: db.states() == [] and len(handled) >= len(ledger), PATIENCE)
        node.close()
        assert sorted(id for (id,) in books.sql("SELECT id FROM effects")) == sorted(ledger)

    repeats = sum(handled.values()) - len(ledger)
    print(f"{len(ledger)} rows, {KILLS} kills, {repeats} handled again")
    last: dict[object, int] = {}
    for event in events:
        line = event.node, event.params["writer"]
        assert event.params["n"] > last.get(line, -1)
        last[line] = event.params["n"]
    assert stores or len({event.node for event in events}) == 1
    assert repeats <= (KILLS * BATCH if stores else 0)
