# mypy: disable-error-code="import-untyped"
"""Django's system checks for the settings of a backend."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from django.apps import apps
from django.core import checks
from django.db import connections, router

from .._headrace import Invalid
from .._hints import hint
from .._task_options import checked_queues, merge_job_options
from .._tasks.app import App
from ._declarations import default_options

_OPTIONS = (
    "DATABASE",
    "NODE",
    "CREDENTIAL",
    "SECRET_CREDENTIAL",
    "OWNER",
    "MAX_ATTEMPTS",
    "TASK_OPTIONS",
    "QUEUE_OPTIONS",
    "IMPORTS",
    "PREFIX",
)
_CREDENTIAL_PREFIX = "hrc1_"


def check(alias: str, options: Mapping[str, Any], prefix: str, database: str) -> Iterator[Any]:
    if not apps.is_installed("headrace.django"):
        yield checks.Error(
            "The app headrace.django is not installed, so its migration and worker are missing.",
            hint='Add "headrace.django" to INSTALLED_APPS.',
            id="headrace.E001",
        )
    where = f'TASKS["{alias}"]'
    yield from _check_options(options, prefix, where)
    yield from _check_database(database, where)


def _check_options(options: Mapping[str, Any], prefix: str, where: str) -> Iterator[Any]:
    for name in options:
        if name not in _OPTIONS:
            advice = hint(name.lower(), map(str.lower, _OPTIONS))
            for known in sorted(_OPTIONS, key=len, reverse=True):  # One name contains another.
                advice = advice.replace(known.lower(), known)
            yield checks.Error(
                f"{where} has the unknown option {name!r}.", hint=advice, id="headrace.E002"
            )
    try:
        App(prefix)
        merge_job_options({}, {"max_attempts": options.get("MAX_ATTEMPTS")})
        default_options(options)
        checked_queues(options.get("QUEUE_OPTIONS", {}), "QUEUE_OPTIONS")
        if isinstance(options.get("IMPORTS"), str):
            raise Invalid("IMPORTS: expected a list of module names, found a string")
        if options.get("CREDENTIAL") and options.get("SECRET_CREDENTIAL"):
            raise Invalid("set CREDENTIAL or SECRET_CREDENTIAL, but not both")
    except Invalid as error:
        yield checks.Error(f"{where} has an invalid option: {error}.", id="headrace.E003")
    if _CREDENTIAL_PREFIX in str(options.get("CREDENTIAL")):
        yield checks.Warning(
            f"{where} has a secret key in the option CREDENTIAL, which Django's error mails and "
            "debug pages show.",
            hint="Rename the option to SECRET_CREDENTIAL, which Django hides. If a report has "
            "shown the key, revoke the credential.",
            id="headrace.W003",
        )


def _check_database(alias: str, where: str) -> Iterator[Any]:
    if alias not in connections or connections[alias].vendor not in ("sqlite", "postgresql"):
        yield checks.Error(
            f"{where} keeps its outbox in the database {alias!r}, which is not a SQLite or "
            "PostgreSQL database in DATABASES.",
            hint="Name such a database in the option DATABASE.",
            id="headrace.E004",
        )
        return
    if not router.allow_migrate(alias, "headrace"):
        yield checks.Warning(
            f"A database router keeps the outbox tables out of the database {alias!r}.",
            hint='Let allow_migrate() accept the app label "headrace" for this database.',
            id="headrace.W001",
        )
    database = connections[alias]
    mode = database.settings_dict["OPTIONS"].get("transaction_mode") or "DEFERRED"
    if database.vendor == "sqlite" and mode.upper() == "DEFERRED":
        yield checks.Warning(
            f'A transaction in the database {alias!r} can fail with "database is locked", because '
            "the relay of the outbox also writes to this file.",
            hint='Add "OPTIONS": {"transaction_mode": "IMMEDIATE"} to the database\'s settings.',
            id="headrace.W002",
        )
