"""Turns a URL or a SQLAlchemy engine into a function that connects a relay to its database."""

from __future__ import annotations

import importlib
import importlib.util
import os
from collections.abc import Callable
from typing import Any, Protocol
from urllib.parse import quote, urlencode

from .. import _headrace
from .._headrace import Invalid

_native: Any = _headrace
_ASYNCPG_ONLY = ("ssl", "prepared_statement_cache_size", "statement_cache_size", "async_fallback")


class Engine(Protocol):
    """SQLAlchemy's Engine or AsyncEngine."""

    @property
    def url(self) -> Any: ...
    @property
    def pool(self) -> Any: ...


Source = str | Engine | Callable[[], Any]
"""A relay's database: a URL, a SQLAlchemy engine, or a function that returns a new connection."""


def to_connect(
    source: Any, password_file: str | os.PathLike[str] | None = None
) -> Callable[[], Any]:
    """Returns a function that makes a new connection. Nothing is opened yet."""
    file = None if password_file is None else os.fsencode(password_file)
    if isinstance(source, str):
        return _from_url(source, file)
    if hasattr(source, "render_as_string"):
        return _from_url(_to_url(source), file)
    if file is not None:
        raise Invalid("password_file: this option needs a URL, not an engine or a function")
    if hasattr(source, "url") and hasattr(source, "pool"):
        return _from_engine(source)
    if callable(source) and not hasattr(source, "cursor"):
        return source  # type: ignore[no-any-return]
    raise Invalid(
        "connect: give a URL, a SQLAlchemy engine, or a function that makes a new connection each "
        f"time, not a {type(source).__name__}"
    )


def sqlite_file(url: str) -> str:
    """Returns the absolute path that a SQLite URL names at this moment."""
    _, target = _native._parse_url(url)
    return str(os.path.abspath(_native._sqlite_file(target)))


def _from_engine(engine: Any) -> Callable[[], Any]:
    dialect, url = engine.dialect, engine.url
    if dialect.name not in ("sqlite", "postgresql"):
        raise Invalid(f"connect: the outbox works with SQLite and PostgreSQL, not {dialect.name}")
    if dialect.driver in ("pysqlite", "psycopg", "psycopg2") and not dialect.is_async:
        if url.database == ":memory:":
            raise Invalid("connect: a relay cannot share an in-memory database. Use a file")
        # A second pool has the engine's settings and events, and none of its connections.
        return lambda: engine.pool.recreate().connect()
    return _from_url(_to_url(url))


def _to_url(url: Any) -> str:
    """Converts SQLAlchemy's URL object to the form that the daemon accepts."""
    if url.get_backend_name() == "sqlite":
        return f"sqlite:{url.database or ''}"
    if "ssl" in url.query:
        url = url.update_query_dict({"sslmode": url.query["ssl"]})
    url = url.difference_update_query(_ASYNCPG_ONLY)
    # SQLAlchemy writes a space in the query as `+`, which libpq does not decode.
    place = url.set(query={}).render_as_string(hide_password=False)
    return f"{place}?{urlencode(url.query, doseq=True, quote_via=quote)}".rstrip("?")


def _from_url(url: str, password_file: bytes | None = None) -> Callable[[], Any]:
    sqlite, target = _native._parse_url(url)
    if sqlite and password_file is not None:
        raise Invalid(f"password_file: {_native._SQLITE_HAS_NO_PASSWORD}")
    if sqlite:
        return _SqliteFile(target)
    if importlib.util.find_spec("psycopg"):
        driver = importlib.import_module("psycopg")
        parse = importlib.import_module("psycopg.conninfo").conninfo_to_dict
    elif importlib.util.find_spec("psycopg2"):
        driver = importlib.import_module("psycopg2")
        parse = importlib.import_module("psycopg2.extensions").parse_dsn
    else:
        raise Invalid(
            "connect: a relay in Python reaches PostgreSQL through psycopg or psycopg2. Install "
            "one of them, or run the relay with `headrace node --database URL`"
        )
    try:
        settings = {"connect_timeout": 10, "fallback_application_name": "headrace", **parse(target)}
    except (driver.Error, UnicodeError):  # The driver's message may quote the password.
        raise Invalid(f"connect: {_native._UNREADABLE_URL}") from None
    if password_file is None:
        return lambda: driver.connect(**settings)
    if settings.pop("password", None):
        raise Invalid(f"password_file: {_native._PASSWORD_TWICE}")
    _native._read_secret_file(password_file)  # An unusable file raises Invalid at once.
    path = os.path.abspath(os.path.expanduser(password_file))  # The program may call chdir().
    return lambda: driver.connect(**settings, password=_native._read_secret_file(path))


class _SqliteFile:
    """Connects to a file that exists. Driver reads `sqlite_path` afterwards."""

    def __init__(self, target: str) -> None:
        self._target, self.sqlite_path = target, ""

    def __call__(self) -> Any:
        self.sqlite_path = file = os.path.abspath(_native._sqlite_file(self._target))
        os.stat(file)  # Unlike SQLite's error, this error names the missing file.
        return importlib.import_module("sqlite3").connect(f"file://{quote(file)}?mode=rw", uri=True)
