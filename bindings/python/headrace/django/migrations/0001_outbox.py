# mypy: allow-subclassing-any, disable-error-code="import-untyped"
"""Creates the outbox tables in each SQLite or PostgreSQL database that the routers allow."""

from __future__ import annotations

from typing import Any

from django.db import migrations

from headrace import outbox


class OutboxTables(migrations.RunSQL):
    """Chooses the SQL by the vendor. Unlike RunPython, the operation works with `sqlmigrate`."""

    def __init__(self) -> None:
        super().__init__(sql=[], reverse_sql=[])

    def describe(self) -> str:
        return "Create the outbox tables of Headrace"

    def database_forwards(self, app_label: str, schema_editor: Any, *states: Any) -> None:
        self._for(schema_editor).database_forwards(app_label, schema_editor, *states)

    def database_backwards(self, app_label: str, schema_editor: Any, *states: Any) -> None:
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
