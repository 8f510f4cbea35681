# mypy: allow-subclassing-any, disable-error-code="import-untyped"
"""Creates the outbox tables in each SQLite or PostgreSQL database that the routers allow."""

from __future__ import annotations

import sys
from typing import Any

from django.core.management import CommandError
from django.db import migrations

from headrace import _log, outbox


def _confirm_loss(connection: Any) -> None:
    """Warns of rows that no node has received, and asks first if a person runs `migrate`."""
    with connection.cursor() as cursor:
        if outbox.TABLE not in connection.introspection.table_names(cursor):
            return
        cursor.execute(f"SELECT count(*) FROM {outbox.TABLE} WHERE state IN ('PENDING', 'DEAD')")
        (rows,) = cursor.fetchone()
    if rows == 0:
        return
    _log.warning(
        "django.outbox_dropped",
        "reversing this migration deletes the jobs and events that have not been relayed (rows: "
        "%d); to keep them, first run `manage.py headrace_worker --burst`",
        rows,
    )
    may_ask = sys.argv[1:2] == ["migrate"] and not {"--noinput", "--no-input"} & set(sys.argv)
    at_terminal = all(stream and stream.isatty() for stream in (sys.stdin, sys.stdout))
    if may_ask and at_terminal and input("Delete them? [y/N] ").lower() not in ("y", "yes"):
        raise CommandError("the outbox tables were kept")


class OutboxTables(migrations.RunSQL):
    """Chooses the SQL by the vendor. Unlike RunPython, the operation works with `sqlmigrate`."""

    def __init__(self) -> None:
        super().__init__(sql=[], reverse_sql=[])

    def describe(self) -> str:
        return "Create the outbox tables of Headrace"

    def database_forwards(self, app_label: str, schema_editor: Any, *states: Any) -> None:
        self._for(schema_editor).database_forwards(app_label, schema_editor, *states)

    def database_backwards(self, app_label: str, schema_editor: Any, *states: Any) -> None:
        if not schema_editor.collect_sql:  # The command sqlmigrate changes nothing.
            _confirm_loss(schema_editor.connection)
        self._for(schema_editor).database_backwards(app_label, schema_editor, *states)

    def _for(self, schema_editor: Any) -> Any:
        vendor = schema_editor.connection.vendor
        if vendor not in ("sqlite", "postgresql"):
            return migrations.RunSQL([], [])
        tables = [outbox.TABLE + suffix for suffix in ("", "_lease", "_processed")]
        drops = [f"DROP TABLE IF EXISTS {table}" for table in tables]
        return migrations.RunSQL(outbox.schema(vendor), drops)


class Migration(migrations.Migration):
    initial = True
    operations = [OutboxTables()]
