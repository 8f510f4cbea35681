"""Databases for the tests of headrace.outbox, as fixtures."""

from __future__ import annotations

import importlib
import sqlite3
import uuid
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import postgres
import pytest
from headrace import outbox


class Database:
    """One with an outbox. `url` is as the daemon takes it."""

    def __init__(self, driver: str, url: str) -> None:
        self.driver, self.url = driver, url
        self.own = self.connect()
        if driver == "sqlite3":
            self.own.execute("PRAGMA journal_mode = WAL")
        outbox.create(self.own)
        self.own.commit()

    def connect(self) -> Any:
        if self.driver == "sqlite3":
            file = self.url.removeprefix("sqlite:")
            return sqlite3.connect(file, timeout=60, check_same_thread=False)
        return importlib.import_module(self.driver).connect(self.url)

    def sql(self, statement: str) -> list[Any]:
        """Commits, with what the test has written to `own` before."""
        with closing(self.own.cursor()) as cursor:
            cursor.execute(statement)
            rows = cursor.fetchall() if cursor.description else []
        self.own.commit()
        return list(rows)

    def states(self) -> list[str]:
        return [state for (state,) in self.sql("SELECT state FROM headrace_outbox ORDER BY seq")]


@pytest.fixture(scope="session")
def server() -> Iterator[postgres.Server]:
    if postgres.PROGRAMS is None:
        pytest.skip(postgres.MISSING)
    with postgres.Server("fsync=off", "max_connections=250") as started:
        yield started


def case(driver: str, *more: Any) -> Any:
    """The parameters of a test with `db`. Only CI has a PostgreSQL server."""
    return pytest.param(driver, *more, marks=() if driver == "sqlite3" else pytest.mark.ci)


@pytest.fixture(params=[case("sqlite3"), case("psycopg")])
def db(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Database]:
    url = f"sqlite:{tmp_path}/shop.db"
    if request.param != "sqlite3":
        at, name = request.getfixturevalue("server"), f"shop_{uuid.uuid4().hex}"
        with importlib.import_module("psycopg").connect(at.url(), autocommit=True) as first:
            first.execute(f"CREATE SCHEMA {name}")
        url = f"{at.url()}&options=-csearch_path%3D{name}"
    made = Database(request.param, url)
    with closing(made.own):
        yield made


def only(*drivers: str) -> pytest.MarkDecorator:
    return pytest.mark.parametrize("db", [case(driver) for driver in drivers], indirect=True)
