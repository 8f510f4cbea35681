# mypy: allow-subclassing-any, disable-error-code="import-untyped"
"""Creates the outbox tables in each SQLite or PostgreSQL database that the routers allow."""

from __future__ import annotations

import sys
from typing import Any

from django.core.management import CommandError
from django.db import migrations

from headrace import outbox


def _confirm_loss(connection: Any) -> None:
    """Refuses to delete rows that no node has received, unless a person at a terminal agrees."""
    with connection.cursor() as cursor:
        if outbox.TABLE not in connection.introspection.table_names(cursor):
            return
        cursor.execute(f"SELECT count(*) FROM {outbox.TABLE} WHERE state IN ('PENDING', 'DEAD')")
        (rows,) = cursor.fetchone()
    if rows == 0:
        return
    loss = f"reversing this migration deletes jobs and events that are not relayed (rows: {rows})"
    may_ask = sys.argv[1:2] == ["migrate"] and not {"--noinput", "--no-input"} & set(sys.argv)
    at_terminal = all(stream and stream.isatty() for stream in (sys.stdin, sys.stdout))
    if may_ask and at_terminal and input(f"{loss}. Delete them? [y/N] ").lower() in ("y", "yes"):
        return
    raise CommandError(
        f"{loss}, so the outbox tables were kept; relay the rows with `manage.py headrace_worker "
        f"--burst`, or discard them with `DELETE FROM {outbox.TABLE}`"
    )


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
