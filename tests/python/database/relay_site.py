"""An application's database with relays, each of which is a daemon or a Python thread."""

from __future__ import annotations

import importlib
import itertools
import json
import logging
import sqlite3
import traceback
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing

import headrace
import pgbouncer
import postgres
import psycopg
import pytest
from headrace import outbox
from outbox_support import add, examples
from processes import Daemon
from waiting import wait_for

POSTGRESQL = ["psycopg", "psycopg2", "daemon-libpq"]
SQLITE = ["sqlite3", "daemon-sqlite"]
with_pooler = pytest.mark.skipif(pgbouncer.PROGRAM is None, reason=pgbouncer.MISSING)


class Relay(ExitStack):
    """A running relay in the given form, with a node of its own."""

    def __init__(self, form, folder, url, *, store=True, owner=None, **options):
        super().__init__()
        name = uuid.uuid4().hex
        data, join = folder / name if store else None, [owner.endpoint] if owner else []
        with ExitStack() as stack:
            if form.startswith("daemon"):
                self._start_daemon(stack, folder / f"{name}.toml", data, url, options)
            else:
                lines = []
                self.lines = lines.copy
                handler = logging.Handler(logging.WARNING)
                handler.addFilter(lambda record: name in record.getMessage())
                handler.emit = lambda record: lines.append(record.getMessage())
                logging.getLogger("headrace").addHandler(handler)
                stack.callback(logging.getLogger("headrace").removeHandler, handler)
                self.node = stack.enter_context(headrace.Node(name=name, data=data, join=join))
                source = url if form == "url" else lambda: connect(form, url)
                self.relay = self.node.relay(source, **options)
                self.stop = self._stop_thread
            self.push(stack.pop_all())

    def _start_daemon(self, stack, file, data, url, options):
        assert data, "a daemon always has a store"
        arguments = ["--data", str(data)]
        if options:
            pairs = {"database": url, **options}.items()
            keys = [f"{key.replace('_', '-')} = {json.dumps(value)}" for key, value in pairs]
            file.write_text("\n".join(["[[relay]]", *keys]))
            file.chmod(0o600)  # The URL may hold a password.
        arguments += ["--config", str(file)] if options else ["--database", url]
        self.daemon = stack.enter_context(Daemon(*arguments))
        stack.callback(self.daemon.close)
        self.lines = self.daemon.stderr.lines
        self.node = stack.enter_context(headrace.Node(join=[self.daemon.endpoint]))
        self.node.wait_ready(20)
        self.stop = self._stop_daemon

    def _stop_thread(self):
        self.relay.stop()
        assert not self.relay.is_running

    def _stop_daemon(self):
        assert self.daemon.stop(timeout=30) == 0

    def jobs(self):
        return [job.params["n"] for job in self.node.jobs.find(limit=1000)]

    def has(self, *numbers):
        """Waits for exactly these jobs, in this order."""
        wait_for(lambda: len(self.jobs()) >= len(numbers))
        assert self.jobs() == list(numbers)

    def said(self, words):
        return any(words in line for line in self.lines())

    def says(self, words):
        """The manual promises about five seconds. The rest is for a loaded machine."""
        wait_for(lambda: self.said(words))


def connect(form, url):
    if url.startswith("sqlite:"):
        return sqlite3.connect(f"file:{url.removeprefix('sqlite:')}?mode=rw", uri=True, timeout=30)
    return importlib.import_module(form).connect(url)


class Shop(ExitStack):
    """An application and its database, which create() makes."""

    def __init__(self, form, folder, server):
        super().__init__()
        self.form, self.folder, self.server, self.relays = form, folder, server, []
        self.sqlite, self.name = form in SQLITE, f"shop_{uuid.uuid4().hex}"
        self.url = f"sqlite:{folder}/shop.db"
        if not self.sqlite:
            self.url = f"{server.url()}&options=-csearch_path%3D{self.name}"
        folder.mkdir()

    def new_database(self, name, options):
        self.admin(f"CREATE DATABASE {name} {options}")
        self.callback(self.admin, f"DROP DATABASE {name} WITH (FORCE)")
        return self.server.url().replace("/postgres?", f"/{name}?")

    def admin(self, statement):
        with psycopg.connect(self.server.url(), autocommit=True) as connection:
            connection.execute(statement)

    def create(self, *, database=None, tables=True, journal="WAL", **options):
        """In PostgreSQL a schema, or a whole database if `database` gives its options."""
        if self.sqlite:
            (self.folder / "shop.db").touch()
            self.sql(f"PRAGMA journal_mode = {journal}")
        elif database is None:
            self.admin(f"CREATE SCHEMA {self.name}")
            self.admin(f"GRANT USAGE ON SCHEMA {self.name} TO PUBLIC")
            self.callback(self.admin, f"DROP SCHEMA {self.name} CASCADE")
        else:
            self.url = self.new_database(self.name, database)
        if tables:
            with closing(self.connect()) as connection:
                outbox.create(connection, **options)
                connection.commit()

    def connect(self, url=None):
        return connect(
            "psycopg", url or self.url + ("" if self.sqlite else "&client_encoding=UTF8")
        )

    def session(self, url=None):
        """A connection that stays open until the case ends."""
        return self.enter_context(closing(self.connect(url)))

    def sql(self, *statements):
        """Runs the statements in one transaction, and returns the rows of the last."""
        with closing(self.connect()) as connection:
            for statement in statements:
                cursor = connection.execute(statement)
                rows = cursor.fetchall() if cursor.description else []
            connection.commit()
        return rows

    def add(self, *numbers):
        with closing(self.connect()) as connection:
            add(connection, *numbers)

    def states(self):
        return [state for (state,) in self.sql("SELECT state FROM headrace_outbox ORDER BY seq")]

    def drained(self):
        wait_for(lambda: "PENDING" not in self.states())

    def relay(self, url=None, **options):
        self.relays.append(Relay(self.form, self.folder, url or self.url, **options))
        return self.enter_context(self.relays[-1])

    def role(self, role):
        """Makes a role with the manual's grants for `role`. Returns its name and URL."""
        name = f"{role}_{self.name}"
        self.admin(f"CREATE ROLE {name} LOGIN PASSWORD '{postgres.PASSWORD}'")
        [block] = [block for block in examples("sql") if block.startswith("GRANT")]
        lines = [line for line in block.splitlines() if f"TO {role};" in line]
        self.sql(*[line.replace(f"TO {role};", f"TO {name};") for line in lines])
        return name, self.url.replace("//shop:", f"//{name}:")


@pytest.fixture(scope="module")
def quiet_server():
    if postgres.PROGRAMS is None:
        pytest.skip(postgres.MISSING)
    settings = "fsync=off", "autovacuum=off", "max_prepared_transactions=10", "max_connections=200"
    with postgres.Server(*settings) as started:
        yield started


@pytest.fixture
def each(request, tmp_path):
    """each(forms, *choices) is a decorator that runs case(shop, *chosen) for all combinations."""

    def run(forms, *choices):
        assert forms == SQLITE or request.node.get_closest_marker("ci"), "PostgreSQL needs `ci`"
        server = request.getfixturevalue("quiet_server") if forms != SQLITE else None
        cases = list(itertools.product(forms, *choices))

        def one(case, number):
            form, *chosen = cases[number]
            shop = Shop(form, tmp_path / str(number), server)
            try:
                with shop:
                    case(shop, *chosen)
            except Exception:
                logs = [relay.lines() for relay in shop.relays]
                return f"{cases[number]} failed\n{traceback.format_exc()}logs: {logs}\n\n"
            return ""

        def decorate(case):
            with ThreadPoolExecutor(len(cases)) as pool:
                failures = "".join(pool.map(one, itertools.repeat(case), range(len(cases))))
            if failures:
                pytest.fail(failures, pytrace=False)

        return decorate

    return run
